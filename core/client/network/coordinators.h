// Knows which brokers coordinate the groups and the transactional ids that a client uses. It asks when one is needed,
// when a connection has failed, and after forget(): an answer says that another broker coordinates a name by now, and
// only the caller reads it.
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

// A coordinator, on a connection of a lane. It may take so much longer than others to answer.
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

  // kNoBroker if it is not known yet. Then this call asks for it.
  BrokerId find(const CoordinatorKey& key);
  void forget() { known_.clear(); }
  // The keys that brokers have refused for good since the last call, with their errors.
  std::map<CoordinatorKey, ErrorCode> take_refusals() { return std::exchange(refusals_, {}); }
  [[nodiscard]] Instant next_deadline() const;

 private:
  void send_find_coordinator(const CoordinatorKey& key);

  ClientNetwork& network_;
  std::map<CoordinatorKey, BrokerId> known_;
  std::map<CoordinatorKey, ErrorCode> refusals_;
  uint64_t failed_seen_ = 0;   // connections that had failed when it last looked
  Instant response_deadline_;  // one question at a time, until then
  Instant not_before_;
};

}  // namespace ottla
