// Caches the coordinators of the groups and transactional ids that a client uses. It sends FindCoordinator when one is
// needed, when a connection has failed, and after forget(). The caller calls that after NOT_COORDINATOR, because only
// it reads the responses.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "core/client/network/network.h"

namespace ottla {

struct CoordinatorKey {
  int8_t type;  // as in FindCoordinator
  std::string name;
  static CoordinatorKey of_group(std::string id) { return {0, std::move(id)}; }
  static CoordinatorKey of_transactions(std::string id) { return {1, std::move(id)}; }
  friend auto operator<=>(const CoordinatorKey&, const CoordinatorKey&) = default;
};

// A coordinator, on a given channel. Its response may take `extra_timeout` longer than the request timeout.
struct CoordinatorChannel {
  CoordinatorKey key;
  ClientChannel channel;
  Duration extra_timeout{};
};

class ClientCoordinators {
 public:
  explicit ClientCoordinators(ClientNetwork& network) : network_(network) {}
  ClientCoordinators(const ClientCoordinators&) = delete;
  ClientCoordinators& operator=(const ClientCoordinators&) = delete;

  // kNoBroker if it is not known yet. Then this call sends FindCoordinator.
  BrokerId find(const CoordinatorKey& key);
  void forget() { known_.clear(); }
  // The keys whose lookup failed with a non-retriable error since the last call.
  std::map<CoordinatorKey, ErrorCode> take_lookup_errors() { return std::exchange(lookup_errors_, {}); }
  [[nodiscard]] Instant next_deadline() const;

 private:
  void send_find_coordinator(const CoordinatorKey& key);

  ClientNetwork& network_;
  std::map<CoordinatorKey, BrokerId> known_;
  std::map<CoordinatorKey, ErrorCode> lookup_errors_;
  uint64_t last_failed_count_ = 0;  // connections that had failed when it last looked
  Instant response_deadline_;       // one request at a time, until then
  Instant not_before_;
};

}  // namespace ottla
