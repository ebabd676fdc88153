// Routes this node's requests to the leader of __schemas, and the leader's responses back. Messages to this node itself
// take the same way, but never leave it. The router also asks the controller about the topic.
#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "core/broker/peers/peer_message.h"
#include "core/broker/services.h"

namespace ottla {

class RegistryRouter {
 public:
  using Callback = std::function<void(RegistryResponse)>;

  // The services outlive the router.
  explicit RegistryRouter(Services& services) : services_(services) {}

  // Null if this node's image does not have the topic.
  [[nodiscard]] const PartitionImage* partition() const;
  // Does nothing while an earlier attempt lasts, or while there are too few brokers.
  void create_topic();
  // The callback gets true when this node's image shows whether the topic existed at the time of this call.
  void confirm_topic(Duration timeout, std::function<void(bool)> callback);

  // Returns the request's id, or 0 if no leader is known. The router has no timers: the caller cancels the request
  // after `timeout`. If the link or the leadership ends before that, the response is request_timed_out.
  uint64_t send(decltype(RegistryRequest::what) what, Duration timeout, Callback callback);
  void cancel(uint64_t id) { pending_.erase(id); }
  // The same, and the leader stops working on it.
  void withdraw(uint64_t id);
  void respond(BrokerId to, uint64_t correlation_id, RegistryResponse response);

  void on_response(BrokerId from, uint64_t correlation_id, RegistryResponse response);
  void on_leader_changed();
  void peer_closed(BrokerId peer);
  // The messages for this node itself.
  std::vector<PeerEnvelope> take_local() { return std::exchange(local_, {}); }
  [[nodiscard]] bool has_local() const { return !local_.empty(); }
  // Appends what has to be sent to other nodes.
  void collect(std::vector<PeerEnvelope>& messages);

 private:
  struct PendingRequest {
    BrokerId sent_to = kNoBroker;
    Callback callback;
  };

  void post(BrokerId to, PeerMessage message);
  void give_up(const std::function<bool(const PendingRequest&)>& is_lost);
  void ask_controller(bool validate_only, Duration timeout, std::function<void(bool)> callback);

  Services& services_;
  uint64_t last_correlation_id_ = 0;
  std::map<uint64_t, PendingRequest> pending_;  // by correlation id
  std::vector<PeerEnvelope> outgoing_;
  std::vector<PeerEnvelope> local_;
  bool is_creating_ = false;
};

}  // namespace ottla
