// Routes this node's requests to the leader of __schemas, and the leader's responses back. Messages to this node itself
// take the same way, but never leave it. The router also asks the controller about the topic.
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

  // Null if this node's image does not have the topic.
  [[nodiscard]] const PartitionImage* partition() const;
  // Does nothing while an earlier attempt lasts, or while there are too few brokers.
  void create_topic();
  // The callback gets true when this node's image shows whether the topic existed at the time of this call.
  void confirm_topic(Duration timeout, std::function<void(bool)> callback);

  // Returns the request's id, or 0 if no leader is known. The router has no timers: the caller cancels the request
  // after `timeout`. If the link or the leadership ends before that, the response is request_timed_out.
  uint64_t send(decltype(RegistryRequest::what) what, Duration timeout, Callback callback);
  void cancel(uint64_t id);
  // The same, and the leader stops working on it.
  void withdraw(uint64_t id);
  void on_leader_changed();

 private:
  void ask_controller(bool validate_only, Duration timeout, std::function<void(bool)> callback);

  const BrokerState& broker_;
  PeerRequests& peers_;
  Purgatory& purgatory_;
  std::set<uint64_t> pending_;  // their correlation ids
  bool is_creating_ = false;
};

}  // namespace ottla
