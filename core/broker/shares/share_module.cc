#include "core/broker/shares/share_module.h"

#include "core/broker/partitions/partition_module.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/metadata/delta.h"

namespace ottla {

ShareModule::ShareModule(BrokerRuntime& broker, PartitionModule& partitions, GroupCoordinators& groups)
    : router_(broker, partitions.leaders, groups),
      context_({broker, partitions.lookup, *broker.topics, partitions.cold_reads, partitions.remote_reader,
                *broker.jobs, *broker.purgatory, router_, partitions.producer, *broker.metrics},
               broker.options.turn_work_max),
      sessions_(context_) {}

SharePartitionLeader& ShareModule::partition(const std::string& group, const ShareTopicPartition& id) {
  const SharePartitionKey key{group, id.first, id.second};
  return partitions_.try_emplace(key, context_, key).first->second;
}

// Only changes of group settings matter here, because a change of a replica arrives as a notification from its log.
void ShareModule::apply(const MetadataDelta& delta) {
  for (const ConfigResource& resource : delta.configs()) {
    if (resource.type != ConfigResource::Type::group) continue;
    ++context_.settings_version;
    auto at = partitions_.lower_bound({resource.name, {}, {}});
    for (; at != partitions_.end() && at->first.group == resource.name; ++at) at->second.request_poll();
  }
}

void ShareModule::on_log_advanced(LogNumber log) {
  for (auto [at, end] = context_.by_log.equal_range(log); at != end; ++at) at->second->request_poll();
}

void ShareModule::tick() {
  context_.budget.renew();
  auto& timers = context_.timers;
  while (!timers.empty() && timers.begin()->first <= context_.broker.now) timers.begin()->second->on_timer();
}

bool ShareModule::turn() {
  bool has_polled = false;
  while (!context_.due.empty() && context_.budget.has_left()) {
    SharePartitionLeader& next = *context_.due.front();
    context_.due.pop_front();
    next.poll();
    if (next.is_unused()) partitions_.erase(partitions_.find(next.key()));
    context_.budget.spend(2);
    has_polled = true;
  }
  return has_polled;
}

Instant ShareModule::next_deadline() const {
  if (!context_.due.empty()) return context_.broker.now;
  return context_.timers.empty() ? Instant::never() : context_.timers.begin()->first;
}

void ShareModule::write_metrics(std::string& text) const {
  constexpr std::string_view kOutcomes[] = {"delivered", "accepted",      "released", "rejected", "renewed", "expired",
                                            "exhausted", "dead_lettered", "skipped",  "deleted",  "revived"};
  static_assert(std::size(kOutcomes) == ShareOutcomeCounts().size());
  PrometheusPage page(text);
  page.describe("ottla_share_records_total", "counter", "Share group records, by outcome.");
  for (size_t at = 0; at < std::size(kOutcomes); ++at) {
    page.value("ottla_share_records_total", PrometheusPage::label("outcome", kOutcomes[at]), context_.outcomes[at]);
  }
  page.one("ottla_share_sessions", "gauge", "Open share sessions.", sessions_.count());
  page.one("ottla_share_partitions", "gauge", "Share-partitions that are in use at this node.", partitions_.size());
  page.one("ottla_share_loads_total", "counter", "Loads of share-partitions from their coordinators.",
           context_.metrics.share_loads());
  page.one("ottla_share_failed_saves_total", "counter",
           "Saves of share-partitions that were refused or timed out. Each releases the partition's locks.",
           context_.failed_save_count);
}

}  // namespace ottla
