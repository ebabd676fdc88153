// The checks of a node's disks, links, memory and clock. They report what the classes in core/broker/health observe.
#include <algorithm>

#include "core/broker/groups/group_coordinators.h"
#include "core/broker/health/health_module.h"
#include "core/broker/health/memory_check.h"
#include "core/foundation/model/settings_load.h"
#include "core/replication/replica/follower_lag.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {
namespace {

void check_syncs(const HealthModule& node, size_t directory, ConditionSet& found) {
  constexpr Duration kSyncAgeMax = Duration::from_s(3);
  const LogDirectory& logs = *node.replicas.logs().directories()[directory].logs;
  const StallCheck& syncs = node.directories.stalls()[directory];
  const Duration age = node.broker.now - std::min(logs.oldest_sync_began(), node.broker.now);
  if (syncs.is_stalled() || age >= kSyncAgeMax) {
    std::string detail =
        age < kSyncAgeMax ? "hung a moment ago" : "is hung: a sync has been running for " + rough_duration_text(age);
    if (syncs.is_stalled() && has_role(*node.broker.settings, "broker"))
      detail += ". Other nodes lead its partitions where possible";
    found.raise(Condition::syncs_hang, logs.disk.name(), detail);
  } else if (const Duration slow = syncs.slow_sync_time(node.broker.now); slow > Duration()) {
    found.raise(Condition::syncs_slow, logs.disk.name(), rough_duration_text(slow));
  }
}

std::string percent_text(size_t part, size_t whole) {
  return std::to_string(std::min(part, whole) * 100 / whole) + " %";
}

}  // namespace

void check_disks(const HealthModule& node, ConditionSet& found) {
  const BrokerImage* self = node.broker.image->find_broker(node.broker.self);
  const auto directories = node.replicas.logs().directories();
  for (size_t at = 0; at < directories.size(); ++at) {
    LogDirectory& logs = *directories[at].logs;
    const std::string_view path = logs.disk.name();
    if (logs.has_failed()) {
      found.raise(Condition::disk_failed, path);
      continue;
    }
    if (node.directories.is_full(at)) {
      found.raise(Condition::disk_full, path,
                  has_role(*node.broker.settings, "broker")
                      ? "Its partitions refuse writes, unless enough other replicas have space"
                      : "Only the reserve is left for the metadata log");
    }
    check_syncs(node, at, found);
    if (self != nullptr && std::ranges::binary_search(self->restored, directories[at].id))
      found.raise(Condition::directory_restored, path);
    if (const std::vector<std::string> strays = logs.folders().list_with_records(); !strays.empty()) {
      found.raise(Condition::stray_records, path,
                  strays.front() + (strays.size() > 1 ? ", and other folders that end in -stray" : ""));
    }
  }
}

void check_links(const HealthModule& node, ConditionSet& found) {
  // Isolation is not reported while syncs hang. Such a node cannot follow the metadata log, so it looks cut off
  // although its network works.
  if (node.isolation.is_isolated() && std::ranges::none_of(node.directories.stalls(), &StallCheck::is_stalled))
    found.raise(Condition::node_isolated);
  for (const std::string& other : node.foreign_nodes.list()) found.raise(Condition::foreign_node, other);

  // Reports the followers that hold up commits. One on a link that may be congested stays in the ISR for longer than
  // ottla.replica.stall.timeout.ms. One without a replication stream is reported sooner, because its link may already
  // have kept clients waiting under the previous leader.
  constexpr Duration kRemovalTime = Duration::from_s(1);
  const Duration stall = IsrTimeouts::of(*node.broker.settings).stall;
  for (const auto& [id, follower] : node.replicas.replication_stats().followers) {
    const bool has_extra_time = follower.lag_time > stall + kRemovalTime && follower.catch_up_size == 0;
    if (has_extra_time || follower.streamless_lag_time > stall / 2)
      found.raise(Condition::follower_awaited, "node " + std::to_string(id.value()));
  }
}

void check_memory(const HealthModule& node, ConditionSet& found) {
  const MemoryCheck check = MemoryCheck::of(node.broker, node.replicas, node.groups.memory_size());
  if (!check.has_room_for_producers())
    found.raise(Condition::producer_memory_short, {}, percent_text(check.producer_count, check.producers_max));
  if (check.could_take_failover()) return;
  const CoordinatorMemory::Holder holder = node.groups.memory().largest_holder();
  const bool are_groups = holder.kind == StateKind::groups;
  const std::string used = percent_text(check.size, check.size_max);
  const std::string after = percent_text(check.failover_size, check.size_max);
  found.raise(are_groups ? Condition::group_memory_short : Condition::transaction_memory_short, {},
              "fill " + used + " of their memory on node " + std::to_string(node.broker.self.value()) +
                  (after == used ? "" : ", and would fill " + after + " after a failover") +
                  ". At 75 % or more, new ones are refused. The " + (are_groups ? "groups" : "transactional ids") +
                  " of " + (holder.user.empty() ? "anonymous clients" : "user " + std::string(holder.user)) +
                  " use the most");
}

void check_clock(const HealthModule& node, ConditionSet& found) {
  const Duration skew = node.clock.skew();
  if (skew == Duration()) return;
  const bool is_ahead = skew > Duration();
  node.clock.has_jumped()
      ? found.raise(Condition::clock_jumped, {}, (is_ahead ? "ahead by " : "back by ") + rough_duration_text(skew))
      : found.raise(Condition::clock_skew, {}, rough_duration_text(skew) + (is_ahead ? " ahead of" : " behind"));
}

}  // namespace ottla
