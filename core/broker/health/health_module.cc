#include "core/broker/health/health_module.h"

#include <algorithm>

#include "core/broker/control/control_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/foundation/model/node_event.h"

namespace ottla {

HealthModule::HealthModule(BrokerRuntime& runtime, PeerRequests& peers, PartitionModule& partitions,
                           ControlModule& control, GroupCoordinators& group_coordinators,
                           TransactionCoordinators& transaction_coordinators, const TieringModule& tiering_module)
    : broker(runtime),
      replicas(partitions.replicas),
      groups(group_coordinators),
      transactions(transaction_coordinators),
      clock(control.clock),
      tiering(tiering_module),
      isolation(broker, peers),
      foreign_nodes(broker),
      directories(broker, partitions.directories, replicas, partitions.disk_monitors),
      comparisons(broker, peers, replicas),
      conditions(*this, peers),
      control_(control),
      digests_(broker, peers, replicas, comparisons, *broker.jobs) {}

NodeHealth HealthModule::check() {
  Registration& registration = control_.registration();
  if (!broker.is_closing()) directories.watch_disks(registration);
  if (!directories.fatal_error().empty()) broker.fail({directories.fatal_error()});
  if (broker.is_ready()) directories.watch_syncs(registration, control_.quorum, *control_.controller.latest());
  const bool may_be_replaced = has_peers() && !control_.quorum.has_lost_majority();
  const bool has_changed = isolation.tick(registration.confirmed_at(), may_be_replaced, raft::kElectionTimeout);
  // Digests for replica comparisons share the scrubber's rate limit. They go first, because a log's compaction is
  // suspended until its digest is done.
  digests_.tick();
  const TimeAdvances* advances = broker.options.time_advances;
  return {.is_clock_trusted = clock.is_trusted() || (advances != nullptr && advances->count() > 0),
          .cut_off_from = isolation.cut_off_from(),
          .has_isolation_changed = has_changed,
          .critical_directories = directories.critical_directories()};
}

void HealthModule::tick_background() {
  if (broker.is_ready()) {
    activity.tick(broker.wall, *broker.metrics, broker.quorum_leader);
    comparisons.tick();
  }
  if (broker.stage <= BrokerStage::ready) conditions.tick();
}

Instant HealthModule::next_deadline() const {
  Instant next = digests_.next_deadline();
  if (!broker.is_closing()) next = std::min(next, directories.next_disk_deadline());
  if (broker.is_ready()) next = std::min(next, comparisons.next_deadline());
  if (!has_peers()) return next;
  const bool has_majority = !control_.quorum.has_lost_majority();
  return std::min({next, isolation.next_deadline(control_.registration().confirmed_at(), has_majority),
                   directories.next_sync_deadline()});
}

void HealthModule::apply(const MetadataDelta& delta, bool is_first) {
  if (!is_first) {
    // The changes that a starting broker reads have happened earlier, so they are not recent activity.
    if (broker.is_ready()) activity.apply(delta, broker.wall);
    return;
  }
  for (const OpenDirectory& directory : replicas.logs().directories()) {
    if (!std::ranges::binary_search(broker.image->find_broker(broker.self)->restored, directory.id)) continue;
    report_event(*broker.sink, NodeEvent::older_copy_found, {{"directory", directory.logs->disk.name()}});
  }
}

// The node is not ready until it has become a voter, if it is meant to be one. A broker stays fenced until then anyway,
// but a node that is only a controller needs the explicit check.
Readiness HealthModule::readiness() {
  if (broker.stage > BrokerStage::ready || broker.failure.has_value()) return Readiness::stopping;
  if (broker.stage == BrokerStage::starting) return Readiness::starting;
  if (isolation.is_isolated() || foreign_nodes.is_claimed()) return Readiness::isolated;
  if (has_caught_up_) return Readiness::ready;
  if (control_.quorum.awaits_vote()) return Readiness::awaits_vote;
  has_caught_up_ = initial_catch_up_.is_done(*broker.image, broker.self);
  return has_caught_up_ ? Readiness::ready : Readiness::catching_up;
}

}  // namespace ottla
