#include "core/broker/groups/group_module.h"

#include <algorithm>

#include "core/broker/partitions/partition_module.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/foundation/model/handles/node.h"

namespace ottla {
namespace {

void write_streams_group_metrics(PrometheusPage& page, GroupCoordinators& coordinators) {
  std::vector<ListedGroup> groups;
  for (const GroupCoordinators::Access& access : coordinators.all()) {
    if (access.coordinator != nullptr) access.coordinator->streams().list(groups);
  }
  page.describe("ottla_streams_groups", "gauge",
                "Streams groups that this node coordinates. A group is NotReady if its topics are missing or do not "
                "match its topology.");
  for (const std::string_view state : {"Empty", "NotReady", "Assigning", "Reconciling", "Stable"}) {
    page.value("ottla_streams_groups", PrometheusPage::label("state", state),
               std::ranges::count(groups, state, &ListedGroup::state));
  }
}

}  // namespace

GroupModule::GroupModule(BrokerRuntime& broker, PartitionModule& partitions)
    : broker_(broker),
      coordinators({.self = broker.self,
                    .node = broker.settings,
                    .replicas = &partitions.replicas,
                    .purgatory = broker.purgatory.get(),
                    .entropy = broker.entropy,
                    .sink = broker.sink,
                    .turn_work_max = broker.options.turn_work_max,
                    .memory_size_max = broker.memory.of(MemoryShare::coordinators),
                    .request_budget = &broker.budget},
                   broker.now, broker.wall),
      lag_(broker, coordinators, partitions.log_bounds,
           broker.settings->find(settings::kMetricsListener).value_or("off") != "off", broker.options.turn_work_max) {}

void GroupModule::tick_background() {
  if (broker_.is_ready()) lag_.tick();
}

Instant GroupModule::next_deadline() {
  return std::min(coordinators.shards().next_deadline(), broker_.is_ready() ? lag_.next_deadline() : Instant::never());
}

void GroupModule::write_metrics(std::string& text) {
  const GroupLagMonitor::Result& lags = lag_.result();
  using Lag = GroupLagMonitor::Lag;
  PrometheusPage page(text);
  const auto each = [&](std::string_view name, std::string_view help, const std::vector<Lag>& all, auto Lag::* number) {
    page.describe(name, "gauge", help);
    for (const Lag& lag : all) page.value(name, lag.labels, lag.*number);
  };
  each("ottla_group_lag_records",
       "The gap between a group's committed offsets and the high watermarks, as reported by its coordinator.",
       lags.topics, &Lag::records);
  each("ottla_group_lag_seconds", "A lower bound for the age of the oldest record that the group has not committed.",
       lags.topics, &Lag::time);
  if (broker_.settings->get(settings::kMetricsPartitionsMax) > 0)
    each("ottla_group_partition_lag_records", "The lag of a group in one partition.", lags.partitions, &Lag::records);
  page.one("ottla_group_rebalances_total", "counter", "Rebalances of the groups that this node coordinates.",
           coordinators.rebalance_count());
  write_streams_group_metrics(page, coordinators);
}

}  // namespace ottla
