// Routes requests to the controller. This node's requests go to the leader of the metadata quorum, and wait until there
// is one. The controller on this node serves the requests of others.
//
// A client's request is sent again if the receiver was not the controller, or if the link ends before the response is
// there, as in Kafka. After a lost link the first attempt may have been executed. If the second one then changes
// nothing, the response is request_timed_out: the client must not learn that the topic which it created exists already.
// The response is the same if the controller is replaced and then stays silent for a second. It may be paused, and the
// client would wait for its whole timeout.
//
// A controller that stops leaves no client with that doubt. It refuses new requests of clients, responds to the others,
// and then sends not_controller with no correlation id. So a request without a response was not executed.
//
// A broker's own requests are idempotent. So they go to a new controller at once, even if the old one has not
// responded. The old one may be paused, and the new one elects only brokers whose heartbeat it has received. But the
// first attempt must not be executed after the second was refused: a follower would join the ISR when its leader no
// longer waits for it. So a controller refuses requests for an earlier epoch.
//
// In a single-node cluster the controller is local. Its requests and responses pass through, and cost nothing more.
#pragma once

#include <map>
#include <span>
#include <utility>
#include <vector>

#include "core/broker/peers/peer_requests.h"
#include "core/foundation/base/log_sink.h"
#include "core/replication/controller/channel.h"

namespace ottla {

// Serves the controller requests of this node and of others, as long as this node leads the metadata quorum.
class LocalController : public ControllerChannel {
 public:
  [[nodiscard]] virtual BrokerId leader() const = 0;    // of the quorum; kNoBroker if this node knows none
  [[nodiscard]] virtual LeaderEpoch epoch() const = 0;  // of that leadership
  [[nodiscard]] virtual bool is_active() const = 0;     // it can serve requests
  // The responses that can be sent now. Valid until the next call.
  virtual std::span<const ControllerReply> take_responses() = 0;
};

class ControllerRouter final : public ControllerChannel {
 public:
  struct Options {
    BrokerId self = kNoBroker;
    bool single_node = true;                // no other node can ever be the controller
    LocalController* controller = nullptr;  // outlives the route
    PeerRequests* peers = nullptr;          // the same
    LogSink* sink = nullptr;                // the same; null: nothing is logged
  };
  ControllerRouter(const Options& options, Instant now);

  void tick(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  ControllerRequestId send(ControllerRequest request) override;
  // The node that a request would be sent to at once; kNoBroker if no active controller is known.
  [[nodiscard]] BrokerId controller() const;

  // Sends what can be sent now. Returns true if the controller on this node has something to do.
  bool turn();
  // The responses to this node's requests. Valid until the next call.
  std::span<const ControllerReply> take_responses();

  // The controller on this node is about to resign, and executes no more requests of clients. Returns true when it has
  // responded to all, and has told the other nodes so.
  bool stop_serving();
  [[nodiscard]] bool is_stopping() const { return is_stopping_; }
  [[nodiscard]] bool serves_a_client() const;

 private:
  struct PendingRequest {
    ControllerRequest request;
    Instant deadline;
    Instant next_try;
    BrokerId sent_to = kNoBroker;  // the node that may have received it
    uint64_t attempt = 0;          // its correlation id, if that is another node
    // Of the wait for that node, once it is not the controller any more.
    Instant attempt_deadline = Instant::never();
    bool may_be_done = false;  // by an attempt whose link was lost
  };

  struct Sender {
    Requester requester;
    bool is_client = false;
  };

  void serve(const Requester& requester, ControllerRequest request);
  void on_controller_stopping(const Requester& controller);
  void send_to(BrokerId controller, uint64_t id, PendingRequest& pending);
  void take(uint64_t id, ControllerResponse response);
  void complete_request(uint64_t id, ControllerResponse response);

  const Options options_;
  Instant now_;
  uint64_t last_id_ = 0;
  std::map<uint64_t, PendingRequest> pending_;  // of this node
  // Of the requests to the local controller. This node's own have their key in pending_ as the correlation id.
  std::map<ControllerRequestId, Sender> senders_;
  bool is_stopping_ = false;
  LeaderEpoch stopped_epoch_ = kNoLeaderEpoch;  // whose controller takes no requests of clients
  std::vector<ControllerReply> replies_;
  std::vector<ControllerReply> returned_;
};

}  // namespace ottla
