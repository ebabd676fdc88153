// Sends a broker's own requests to the leader of a partition: the batches of an InternalProducer, and the loads and
// saves of share-partitions. A request for this node itself is a direct call.
//
// A request is retried, at a new leader if necessary, until it succeeds, is refused, or has taken
// offsets.commit.timeout.ms. After REQUEST_TIMED_OUT it may or may not have taken effect.
//
// Each callback is called once, from turn(), and may call the router. None is called when the broker is destroyed.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <ranges>
#include <utility>
#include <variant>
#include <vector>

#include "core/broker/peers/peer_requests.h"
#include "core/broker/runtime/broker_state.h"

namespace ottla {

class LeaderRouter {
 public:
  using Callback = std::function<void(const LeaderResponse::Outcome&)>;
  // A handler calls the responder once, possibly before it returns. It must not access the request after that call, or
  // after it has returned.
  using Responder = std::function<void(LeaderResponse)>;
  using Body = std::variant<ShareStateRequest, InternalProduceRequest>;
  struct Request {
    // The request goes to the leader of this topic and partition.
    TopicId topic{};
    PartitionIndex partition{0};
    Body what{};
    // A request may bundle several operations, and has one callback for each.
    std::vector<Callback> callbacks{};
  };

  // Both arguments must outlive this object.
  LeaderRouter(const BrokerState& broker, PeerRequests& peers);

  // Sets the handler for one kind of request, from this node and from others. It takes a const Kind& and a Responder.
  template <class Kind, class Handle>
  void serve(Handle handle) {
    handlers_[Body(Kind()).index()] = [handle](const Body& what, Responder respond) {
      handle(std::get<Kind>(what), std::move(respond));
    };
    peers_.serve<Kind>([this, handle](const Requester& requester, const Kind& request) {
      if (is_stopped_) return;
      handle(request, [this, requester](LeaderResponse response) { peers_.respond(requester, std::move(response)); });
    });
  }

  // Queues a request for the next turn(). The reference is valid until the next call of this object.
  Request& add(Request request) { return unsent_.emplace_back(std::move(request)); }
  // Returns the newest queued request of this kind for a partition, so that the caller can extend it, or null.
  template <class Kind>
  Request* find_unsent(const TopicId& topic, PartitionIndex partition) {
    for (Request& unsent : std::views::reverse(unsent_)) {
      if (unsent.partition == partition && unsent.topic == topic && std::holds_alternative<Kind>(unsent.what))
        return &unsent;
    }
    return nullptr;
  }

  // Sends the requests that are due, and calls the callbacks of those that have ended. Returns true if anything
  // happened.
  bool turn();
  [[nodiscard]] Instant next_deadline() const;
  // Rechecks the destinations of pending requests, because leaders may have changed.
  void on_new_image() { check_at_ = broker_.now; }
  // Requests of other nodes are ignored from now on.
  void stop() { is_stopped_ = true; }

 private:
  struct Attempt : Request {
    Instant deadline{};
    // The correlation id is set only if the attempt went to another node.
    uint64_t correlation_id = 0;
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    Instant retry_at{};
  };

  [[nodiscard]] const PartitionImage* destination_of(const Request& request) const;
  void send(Attempt attempt);
  void check_pending();
  void retry_later(Attempt& request);
  void on_response(uint64_t attempt, LeaderResponse response);
  void fail(Request& request, ErrorCode error);

  const BrokerState& broker_;
  PeerRequests& peers_;
  const Duration timeout_;
  std::array<std::function<void(const Body&, Responder)>, std::variant_size_v<Body>> handlers_;
  std::vector<Request> unsent_;
  // The pending requests are keyed by the number of their last attempt.
  std::map<uint64_t, Attempt> pending_;
  std::vector<std::pair<Callback, LeaderResponse::Outcome>> finished_;
  // The pending requests are checked at this time, which is no later than their earliest retry.
  Instant check_at_ = Instant::never();
  uint64_t last_attempt_ = 0;
  bool is_stopped_ = false;
};

}  // namespace ottla
