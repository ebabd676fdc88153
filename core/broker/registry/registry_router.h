// Routes this node's requests to the leader of __schemas, and routes the responses back. If this node is the leader,
// the messages take the same path but never leave the node. The router also asks the controller to create or confirm
// the topic.
#pragma once

#include <functional>
#include <set>

#include "core/broker/peers/peer_requests.h"
#include "core/broker/runtime/broker_state.h"
#include "core/broker/runtime/purgatory.h"

namespace ottla {

class RegistryRouter {
 public:
  using Callback = std::function<void(RegistryResponse)>;

  // All arguments must outlive this object.
  RegistryRouter(const BrokerState& broker, PeerRequests& peers, Purgatory& purgatory)
      : broker_(broker), peers_(peers), purgatory_(purgatory) {}

  // Returns the partition of __schemas, or null if this node's image does not have the topic.
  [[nodiscard]] const PartitionImage* partition() const;
  // Asks the controller to create __schemas. Does nothing while an earlier attempt is in progress or there are too few
  // brokers.
  void create_topic();
  // Calls back with true once this node's image is recent enough to show whether __schemas existed at the time of this
  // call.
  void confirm_topic(Duration timeout, std::function<void(bool)> callback);

  // Sends a request to the leader and returns its id, or 0 if no leader is known. The router has no timers, so the
  // caller must cancel the request after `timeout`. If the link closes or the leader changes before then, the response
  // is request_timed_out.
  uint64_t send(decltype(RegistryRequest::what) what, Duration timeout, Callback callback);
  void cancel(uint64_t id);
  // Like cancel(), but also tells the leader to stop working on the request.
  void withdraw(uint64_t id);
  void on_leader_changed();

 private:
  void ask_controller(bool validate_only, Duration timeout, std::function<void(bool)> callback);

  const BrokerState& broker_;
  PeerRequests& peers_;
  Purgatory& purgatory_;
  // The correlation ids of the requests that have no response yet.
  std::set<uint64_t> pending_;
  bool is_creating_ = false;
};

}  // namespace ottla
