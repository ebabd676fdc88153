// Routes requests to the controller. This node's requests go to the leader of the metadata quorum, and wait until there
// is one. The controller on this node serves the requests of others.
//
// As in Kafka, a client's request is sent again if the receiver was not the controller, or if the link ends before the
// response arrives. After a lost link the first attempt may have been executed. If the second attempt then changes
// nothing, the response is request_timed_out, so that a client is not told that the topic it has just created already
// exists. The response is also request_timed_out if the controller is replaced and then stays silent for a second. The
// old controller may be paused, and the client would otherwise wait for its whole timeout.
//
// A controller that shuts down cleanly leaves no doubt about what it has executed. It refuses new client requests,
// responds to those in progress, and then sends not_controller without a correlation id. So a request that has no
// response by then was not executed.
//
// A broker's own requests are idempotent, so they go to a new controller at once, even if the old one has not
// responded. The old controller may be paused, and the new one elects only brokers whose heartbeat it has received. But
// the first attempt must not be executed after the second was refused, or a follower could join the ISR when its leader
// no longer waits for it. So a controller refuses requests that were meant for an earlier epoch.
//
// In a single-node cluster the controller is local, and requests and responses pass through at no extra cost.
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
  // Returns the leader of the metadata quorum, or kNoBroker if this node knows of none.
  [[nodiscard]] virtual BrokerId leader() const = 0;
  // Returns the current epoch of the metadata quorum.
  [[nodiscard]] virtual LeaderEpoch epoch() const = 0;
  // Returns whether this node's controller can serve requests.
  [[nodiscard]] virtual bool is_active() const = 0;
  // Returns the responses that can be sent now. They are valid until the next call.
  virtual std::span<const ControllerReply> take_responses() = 0;
};

class ControllerRouter final : public ControllerChannel {
 public:
  struct Options {
    BrokerId self = kNoBroker;
    // In a single-node cluster no other node can ever be the controller.
    bool single_node = true;
    // The controller, the peers and the sink must outlive the router.
    LocalController* controller = nullptr;
    PeerRequests* peers = nullptr;
    // If the sink is null, nothing is logged.
    LogSink* sink = nullptr;
  };
  ControllerRouter(const Options& options, Instant now);

  void tick(Instant now);
  [[nodiscard]] Instant next_deadline() const;

  ControllerRequestId send(ControllerRequest request) override;
  // Returns the node that a request would be sent to now, or kNoBroker if no active controller is known.
  [[nodiscard]] BrokerId controller() const;

  // Sends what can be sent now. Returns true if the controller on this node has something to do.
  bool turn();
  // Returns the responses to this node's requests. They are valid until the next call.
  std::span<const ControllerReply> take_responses();

  // Stops executing client requests, because the controller on this node is about to resign. Returns true once all
  // client requests in progress are answered and the other nodes have been notified.
  bool stop_serving();
  [[nodiscard]] bool is_stopping() const { return is_stopping_; }
  [[nodiscard]] bool serves_a_client() const;

 private:
  struct PendingRequest {
    ControllerRequest request;
    Instant deadline;
    Instant next_try;
    // The node to which the current attempt was sent, or kNoBroker.
    BrokerId sent_to = kNoBroker;
    // This is the correlation id of the current attempt, if the request was sent to another node.
    uint64_t attempt = 0;
    // Once the receiver is no longer the controller, its response is awaited only until this time.
    Instant attempt_deadline = Instant::never();
    // An earlier attempt lost its link, so the request may already have been executed.
    bool may_be_done = false;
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
  // The controller requests that this node has made and that have not ended.
  std::map<uint64_t, PendingRequest> pending_;
  // The sender of each request that the local controller is handling. For this node's own requests, the correlation id
  // is the key in pending_.
  std::map<ControllerRequestId, Sender> senders_;
  bool is_stopping_ = false;
  // The controller of this epoch is stopping, and accepts no more client requests.
  LeaderEpoch stopped_epoch_ = kNoLeaderEpoch;
  std::vector<ControllerReply> replies_;
  std::vector<ControllerReply> returned_;
};

}  // namespace ottla
