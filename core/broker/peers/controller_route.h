// The way to the controller, wherever it is. This node's questions go to the node that leads the metadata quorum, and
// wait until there is one. The controller on this node answers the questions of others.
//
// A client's request is sent again only if nobody can have acted on it: it was never sent, or the asked node was not
// the controller. If the link ends before the answer is there, the answer is request_timed_out, because the question
// may have arrived. A client that heard not_controller instead would repeat its request, and then hear that the topic
// which it created exists already.
//
// What a broker asks for itself may be done twice. So it goes to a new controller at once, even if the old one has not
// answered. The old one may stand still, and the new one elects only brokers that it has heard. But the first copy must
// not be carried out after the second was refused: a follower would join the in-sync set when its leader no longer
// waits for it. So a controller refuses what was meant for an earlier leadership of its node.
//
// A node that is alone has its controller here. Its questions and answers pass through, and cost nothing more.
#pragma once

#include <map>
#include <span>
#include <utility>
#include <vector>

#include "core/broker/peers/peer_message.h"
#include "core/controller/channel.h"

namespace ottla {

// Answers what other nodes and this one ask the controller, as long as this node leads the metadata quorum.
class LocalController : public ControllerChannel {
 public:
  [[nodiscard]] virtual BrokerId leader() const = 0;    // of the quorum; kNoBroker if this node knows none
  [[nodiscard]] virtual LeaderEpoch epoch() const = 0;  // of that leadership
  [[nodiscard]] virtual bool leads() const = 0;         // it can answer
  // The answers that can be sent now. Valid until the next call.
  virtual std::span<const ControllerReply> take_responses() = 0;
};

class ControllerRoute final : public ControllerChannel {
 public:
  struct Options {
    BrokerId self = kNoBroker;
    bool alone = true;                      // no other node can ever be the controller
    LocalController* controller = nullptr;  // outlives the route
  };
  ControllerRoute(const Options& options, Instant now) : options_(options), now_(now) {}

  void tick(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  ControllerRequestId send(ControllerRequest request) override;
  // The node that a question would be sent to at once; kNoBroker if none is known that can answer.
  [[nodiscard]] BrokerId controller() const;

  // A question or an answer of another node.
  void receive(BrokerId from, PeerMessage message);
  void peer_closed(BrokerId peer);

  // Asks what can be asked now. Returns true if the controller on this node has something to do.
  bool turn();
  // The answers to this node's questions. Valid until the next call.
  std::span<const ControllerReply> take_responses();
  // Appends what has to be sent to other nodes.
  void collect(std::vector<PeerEnvelope>& messages);

 private:
  struct PendingRequest {
    ControllerRequest request;
    Instant deadline;
    Instant next_try;
    BrokerId sent_to = kNoBroker;  // who may have it now
    LeaderEpoch sent_in = kNoLeaderEpoch;
  };
  struct Sender {
    BrokerId node = kNoBroker;
    uint64_t correlation_id = 0;
    LeaderEpoch epoch = kNoLeaderEpoch;  // that the question named
  };

  void take(uint64_t correlation_id, ControllerResponse response);
  void take_final(uint64_t correlation_id, ControllerResponse response);

  const Options options_;
  Instant now_;
  uint64_t last_correlation_id_ = 0;
  std::map<uint64_t, PendingRequest> pending_;     // of this node, by number
  std::map<ControllerRequestId, Sender> senders_;  // of what the controller on this node is asked
  std::vector<PeerEnvelope> outgoing_;
  std::vector<ControllerReply> replies_;
  std::vector<ControllerReply> returned_;
};

}  // namespace ottla
