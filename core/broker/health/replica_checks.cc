// The checks for replicas that are damaged, are offline, or differ from each other.
#include "core/broker/health/health_module.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

void check_replicas(const HealthModule& node, ConditionSet& found) {
  for (size_t directory = 0; directory < node.replicas.logs().directories().size(); ++directory) {
    for (const auto& [partition, state, reason] : node.replicas.repair().reports(directory)) {
      switch (state) {
        case DamageState::lost: found.raise(Condition::records_lost, partition, reason); break;
        case DamageState::damaged: found.raise(Condition::replica_damaged, partition, reason); break;
        case DamageState::ahead: found.raise(Condition::replica_ahead, partition, reason); break;
        case DamageState::copying: found.raise(Condition::replica_copying, partition, reason); break;
        case DamageState::repaired: break;
      }
    }
  }
  for (const std::unique_ptr<Replica>& replica : node.replicas.table().all()) {
    if (replica->state() == ReplicaState::failed && replica->log().state() != LogState::quarantined)
      found.raise(Condition::logs_offline, replica->partition().text(), replica->failure_reason());
  }
  for (const auto& [key, finding] : node.comparisons.findings()) {
    found.raise(finding.differs ? Condition::replicas_differ : Condition::replicas_not_compared,
                finding.partition.text(), finding.reason);
  }
}

}  // namespace ottla
