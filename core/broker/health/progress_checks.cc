// The checks for work that has stalled. They look at what clients would notice, and so need not know the cause.
#include <algorithm>

#include "core/broker/groups/group_coordinators.h"
#include "core/broker/health/health_module.h"
#include "core/broker/transactions/transaction_coordinators.h"
#include "core/foundation/model/handles/transactions.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {
namespace {

constexpr Duration kStandstillMax = Duration::from_s(10);
constexpr Duration kCoordinatorLoadMax = Duration::from_s(30);

void check_high_watermark(const Replica& leader, ConditionSet& found) {
  const Offset committed = leader.high_watermark();
  // Below min.insync.replicas the high watermark is expected to stall, and clients can see that cause for themselves.
  if (committed == leader.log_end() || !leader.has_min_isr()) return;
  Offset shared_end = leader.log_end();
  if (leader.as_leader() != nullptr) {
    leader.as_leader()->for_each_lag(leader.local_state(), [&](BrokerId, const PartitionLeader::Lag& lag) {
      if (lag.in_sync) shared_end = std::min(shared_end, leader.log_end() - lag.records);
    });
  }
  if (shared_end <= committed) return;
  const Duration duration = found.observe(Condition::commits_stalled, leader.number(), committed);
  if (duration < kStandstillMax) return;
  found.raise(Condition::commits_stalled, leader.partition().text(),
              "its high watermark has been " + std::to_string(committed.value()) + " for " +
                  rough_duration_text(duration) + ", although all in-sync replicas have reached offset " +
                  std::to_string(shared_end.value()));
}

// A leader cannot ask a transaction's coordinator, because it does not know which one that is. But every coordinator
// ends its transactions within transaction.max.timeout.ms, so a transaction that stays open longer is hanging.
void check_last_stable_offset(const Replica& leader, Duration timeout_max, ConditionSet& found) {
  const Offset stable = leader.last_stable_offset();
  if (stable >= leader.high_watermark()) return;
  const Duration duration = found.observe(Condition::transaction_hanging, leader.number(), stable);
  if (duration < kStandstillMax) return;
  // A marker above the high watermark holds the last stable offset back until it is committed.
  const bool has_ended = leader.high_watermark() == leader.log_end() &&
                         std::ranges::none_of(leader.log().producers().producers(), [&](const ProducerView& producer) {
                           return producer.transaction_first_offset.value_or(leader.log_end()) <= stable;
                         });
  if (!has_ended && duration < timeout_max + kStandstillMax * 2) return;
  found.raise(Condition::transaction_hanging, leader.partition().text(),
              "its last stable offset has been " + std::to_string(stable.value()) + " for " +
                  rough_duration_text(duration) +
                  (has_ended ? ", although that transaction has ended"
                             : ", which is longer than transaction.max.timeout.ms allows"));
}

void check_coordinators(const CoordinatorShards& shards, ConditionSet& found) {
  for (const CoordinatorShards::Unavailable& shard : shards.unavailable()) {
    const Duration duration = found.observe(Condition::coordinator_not_loaded, shard.log, Offset(0));
    if (duration < (shard.failure.empty() ? kCoordinatorLoadMax : kStandstillMax)) continue;
    found.raise(Condition::coordinator_not_loaded, shard.partition.text(),
                shard.failure.empty() ? "has been loading for " + rough_duration_text(duration)
                                      : "cannot load: " + shard.failure);
  }
}

}  // namespace

void check_progress(const HealthModule& node, ConditionSet& found) {
  const Duration timeout_max = Duration::from_ms(node.broker.settings->get(settings::kTransactionMaxTimeoutMs));
  for (const std::unique_ptr<Replica>& replica : node.replicas.table().all()) {
    if (!replica->ready() || !replica->is_leader() || replica->is_leader_uncertain()) continue;
    check_high_watermark(*replica, found);
    check_last_stable_offset(*replica, timeout_max, found);
  }
  check_coordinators(node.groups.shards(), found);
  check_coordinators(node.transactions.shards(), found);
}

}  // namespace ottla
