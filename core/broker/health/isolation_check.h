// Notices that this broker is cut off from its cluster. Its clients may still reach it, and would wait for minutes at a
// leader that has long been replaced.
//
// If the controller has not confirmed a broker's metadata for one session timeout, the broker asks the other brokers
// whether it is fenced. It is isolated if one says so, or if at least half of all brokers have not responded for two
// election timeouts. So an ordinary election isolates no broker, and neither does the loss of the quorum alone.
//
// An isolated broker refuses requests for the partitions that a broker from which it is cut off could have taken over
// (ReplicaManager::is_leader_uncertain()).
#pragma once

#include <map>
#include <span>
#include <vector>

#include "core/broker/runtime/broker_state.h"

namespace ottla {

class PeerRequests;

class IsolationCheck {
 public:
  // Both arguments must outlive this object.
  IsolationCheck(const BrokerState& broker, PeerRequests& requests);

  // Returns whether cut_off_from() has changed. `confirmed_at` is when the metadata was last known to be current.
  // `may_be_replaced` says that the broker is serving clients and that other nodes could take over from it.
  bool tick(Instant confirmed_at, bool may_be_replaced, Duration election_timeout);
  // The arguments are those of tick(). They may have changed since the last tick in a way that ends the isolation at
  // once.
  [[nodiscard]] Instant next_deadline(Instant confirmed_at, bool may_be_replaced) const;

  [[nodiscard]] bool is_isolated() const { return !cut_off_from_.empty(); }
  // If this broker is isolated, returns the brokers that it cannot reach or that say it is fenced.
  [[nodiscard]] std::span<const BrokerId> cut_off_from() const { return cut_off_from_; }

 private:
  struct Peer {
    // The time of the peer's last response, or of the first request if it has not responded yet.
    Instant responded_at;
    bool says_fenced = false;
    bool is_asked = false;
  };

  void ask(BrokerId id, Peer& peer);
  bool set_cut_off_from(std::vector<BrokerId> brokers);

  const BrokerState& broker_;
  PeerRequests& requests_;
  const Duration session_timeout_;
  // The brokers that are being asked whether this one is fenced. There are none while this broker's metadata is
  // current.
  std::map<BrokerId, Peer> peers_;
  std::vector<BrokerId> cut_off_from_;
  Instant replaceable_since_;
  Instant next_round_ = Instant::never();
};

}  // namespace ottla
