// The metrics of the conditions, and of the faults that leave a node running.
#include "core/broker/health/health_module.h"

#include <algorithm>

#include "core/broker/groups/group_coordinators.h"
#include "core/broker/health/memory_check.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/replication/replica/replica_manager.h"

namespace ottla {

void HealthModule::write_metrics(std::string& text) {
  PrometheusPage page(text);
  const BrokerImage* self = broker.image->find_broker(broker.self);
  page.describe(
      "ottla_condition", "gauge",
      "The number of partitions, directories or nodes to which a condition of this node applies. It is 0 while "
      "the node does not have that condition.");
  const std::vector<ConditionReport> reports = conditions.reports();
  for (const ConditionInfo& info : kConditions) {
    const auto found = std::ranges::find(reports, info.code, &ConditionReport::code);
    page.value("ottla_condition", PrometheusPage::label("code", info.code), found == reports.end() ? 0 : found->count);
  }
  page.one("ottla_directories_restored", "gauge", "Data directories that were older copies when this node started.",
           self == nullptr ? 0 : self->restored.size());
  page.one("ottla_truncations_refused_total", "counter",
           "Times that a replica on this node had committed records which its leader lacked, and kept them.",
           replicas.repair().refused_count());
  page.one("ottla_directories_stalled", "gauge", "Data directories whose syncs hang, or did a moment ago.",
           std::ranges::count_if(directories.stalls(), &StallCheck::is_stalled));
  Instant oldest = broker.now;
  for (const OpenDirectory& directory : replicas.logs().directories())
    oldest = std::min(oldest, directory.logs->oldest_sync_began());
  page.one("ottla_sync_oldest_seconds", "gauge", "Age of the oldest unfinished sync that something is waiting for.",
           broker.now - oldest);
  page.one("ottla_isolated", "gauge", "Whether this node is cut off from its cluster, and is redirecting its clients.",
           isolation.is_isolated() ? 1 : 0);
  page.one("ottla_foreign_nodes", "gauge", "Nodes of other clusters whose links this node recently refused.",
           foreign_nodes.list().size());
  page.one("ottla_clock_skew_seconds", "gauge",
           "How far this node's clock is ahead of the majority's, or has jumped. Up to a minute counts as 0. When it "
           "is not 0, time-based deletion is suspended on this node.",
           clock.skew().s());
  size_t full_count = 0;
  for (size_t at = 0; at < replicas.logs().directories().size(); ++at) full_count += directories.is_full(at) ? 1 : 0;
  page.one("ottla_directories_full", "gauge", "Data directories that have only their reserve left.", full_count);
  page.one("ottla_scrub_digest_bytes_total", "counter", "Bytes that this node has read to compare replicas.",
           digests_.read_size());
  page.describe("ottla_scrub_comparisons_total", "counter",
                "Partitions whose replicas this node has tried to compare.");
  const ReplicaComparisons::Counts& compared = comparisons.counts();
  for (const auto& [outcome, count] : {std::pair("equal", compared.equal), std::pair("different", compared.different),
                                       std::pair("not_compared", compared.not_compared)})
    page.value("ottla_scrub_comparisons_total", PrometheusPage::label("outcome", outcome), count);
  const MemoryCheck memory = MemoryCheck::of(broker, replicas, groups.memory_size());
  page.describe("ottla_memory_failover_bytes", "gauge",
                "An estimate of what a share would hold if another broker failed.");
  page.value("ottla_memory_failover_bytes", PrometheusPage::label("share", "coordinators"), memory.failover_size);
  page.one("ottla_memory_producers", "gauge",
           "Producers that the replicas remember, counted once per partition, as if every data directory had as many "
           "as the fullest.",
           memory.producer_count);
  page.one("ottla_memory_producers_max", "gauge", "The number of producers at which leaders start refusing new ones.",
           memory.producers_max);
}

}  // namespace ottla
