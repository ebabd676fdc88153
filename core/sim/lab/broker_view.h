// Read-only access to the internals of a broker, so that a lab can explain what it does and why.
//
// All pointers are valid until the broker's next turn. They are null if this broker has no such thing in use.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/broker/broker.h"
#include "core/coordinators/group/group_coordinator.h"
#include "core/coordinators/transaction/transaction_coordinator.h"
#include "core/replication/replica/replica.h"

namespace ottla::sim {

class BrokerView {
 public:
  explicit BrokerView(const Broker& broker) : broker_(broker) {}

  [[nodiscard]] const Replica* replica(const TopicPartition& partition) const;
  // As ReplicaManager::full_disk_of().
  [[nodiscard]] std::string full_disk_of(const Replica& leader) const;
  // The coordinator of groups or of transactions, if there is one that can serve now. It is the only one where the
  // coordinators' topics have one partition.
  [[nodiscard]] const GroupCoordinator* groups() const;
  [[nodiscard]] const TransactionCoordinator* transactions() const;

  // --- Timers, by the broker's own clock. The broker is ready.
  struct BrokerSession {
    Instant end;
    Duration timeout;
  };
  // Nothing unless this node is the active controller, and waits for heartbeats of that node.
  [[nodiscard]] std::optional<BrokerSession> broker_session(BrokerId node) const;
  struct MemberSession {
    std::string client_id;
    Instant end;
  };
  [[nodiscard]] std::vector<MemberSession> member_sessions(const std::string& group) const;
  [[nodiscard]] Instant election_deadline() const;
  // Never if the follower has caught up.
  [[nodiscard]] Instant leaves_isr_at(const Replica& leader, BrokerId follower) const;

  // The candidate for which it has voted in its epoch of the quorum; kNoBroker if there is none.
  [[nodiscard]] BrokerId vote() const;
  [[nodiscard]] size_t voter_count() const;
  [[nodiscard]] int32_t min_isr(const TopicImage& topic) const;  // as min_isr_of()

 private:
  const Broker& broker_;
};

// All replicas of a partition as its leader knows them. The first is the leader itself, on `node`.
std::vector<std::pair<BrokerId, KnownReplica>> known_replicas(BrokerId node, const Replica& leader);

}  // namespace ottla::sim
