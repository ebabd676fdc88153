#include "core/broker/metrics_page.h"

#include <utility>
#include <vector>

#include "core/broker/connection/connections.h"
#include "core/broker/groups/group_coordinators.h"
#include "core/broker/health/clock_check.h"
#include "core/broker/health/condition_monitor.h"
#include "core/broker/health/digest_server.h"
#include "core/broker/health/directory_health.h"
#include "core/broker/health/foreign_nodes.h"
#include "core/broker/health/isolation_check.h"
#include "core/broker/health/memory_check.h"
#include "core/broker/health/replica_comparisons.h"
#include "core/broker/partitions/fetch_sessions.h"
#include "core/broker/registry/schema_lookup.h"
#include "core/broker/registry/schema_registry.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/broker/shares/share_manager.h"
#include "core/broker/transactions/transaction_coordinators.h"
#include "core/foundation/model/settings_handles.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/features.h"
#include "core/protocol/wire/registry.h"
#include "core/replication/controller/auto_balancer.h"

namespace ottla {
namespace {

std::string label(std::string_view name, std::string_view value) { return PrometheusPage::label(name, value); }

void write_requests(PrometheusPage& page, const Metrics& metrics) {
  const auto each = [&](std::string_view name, std::string_view type, std::string_view help, auto write) {
    page.describe(name, type, help);
    for (const wire::ApiInfo& row : wire::apis()) {
      if (metrics.api(row.key).requests == 0) continue;
      write(name, label("api", row.name), metrics.api(row.key));
    }
  };
  each("ottla_requests_total", "counter", "Requests whose header was read.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.value(name, labels, api.requests); });
  each("ottla_request_bytes_total", "counter", "Bytes of requests.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.value(name, labels, api.request_bytes); });
  each("ottla_response_bytes_total", "counter", "Bytes of responses.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.value(name, labels, api.response_bytes); });
  each("ottla_request_seconds", "histogram", "Time from a complete request to its response, including any wait.",
       [&](auto name, const auto& labels, const ApiMetrics& api) { page.histogram(name, labels, api.time); });
  page.describe("ottla_request_errors_total", "counter",
                "Error codes in responses. Topic and partition errors are counted individually.");
  for (const auto& [key, count] : metrics.errors()) {
    const std::string labels =
        label("api", wire::find_api(key.first)->name) + "," + label("error", error_name(error_from_wire(key.second)));
    page.value("ottla_request_errors_total", labels, count);
  }
  page.describe("ottla_fetch_service_seconds", "histogram",
                "Time spent on a fetch, excluding the wait for new records.");
  page.histogram("ottla_fetch_service_seconds", "", metrics.fetch_service());
}

void write_connections(PrometheusPage& page, const Metrics& metrics) {
  page.one("ottla_connections", "gauge", "Open client connections.", metrics.connections());
  page.one("ottla_connections_opened_total", "counter", "Client connections accepted.", metrics.connections_opened());
  page.one("ottla_connections_closed_idle_total", "counter", "Connections closed for being idle.",
           metrics.connections_closed_idle());
  page.one("ottla_connections_closed_expired_total", "counter",
           "Connections closed because their clients did not re-authenticate.", metrics.connections_closed_expired());
  page.one("ottla_reauthentications_total", "counter", "Successful re-authentications of open connections.",
           metrics.reauthentications());
  page.one("ottla_frames_refused_total", "counter", "Connections closed because of malformed or unknown requests.",
           metrics.frames_refused());
}

void write_topics(PrometheusPage& page, const Metrics& metrics) {
  const auto each = [&](std::string_view name, std::string_view help, uint64_t TopicMetrics::* number) {
    page.describe(name, "counter", help);
    for (const auto& [topic, counts] : metrics.topics()) page.value(name, label("topic", topic), counts.*number);
  };
  each("ottla_topic_bytes_in_total", "Bytes of batches that producers wrote.", &TopicMetrics::bytes_in);
  each("ottla_topic_records_in_total", "Records that producers wrote.", &TopicMetrics::records_in);
  each("ottla_topic_bytes_out_total", "Bytes of batches that consumers read.", &TopicMetrics::bytes_out);
  each("ottla_topic_failed_produces_total", "Partitions in produce requests that got an error.",
       &TopicMetrics::failed_produces);
  each("ottla_topic_failed_fetches_total", "Partitions in fetch requests that got an error.",
       &TopicMetrics::failed_fetches);
}

void write_metadata(PrometheusPage& page, const MetadataImage& image) {
  page.one("ottla_metadata_end_offset", "gauge", "End offset of the metadata in use.",
           static_cast<uint64_t>(image.end().value()));
  page.one("ottla_topics", "gauge", "Topics in the cluster.", image.topic_count());
  page.one("ottla_partitions", "gauge", "Partitions in the cluster.", image.partition_count());
  const auto is_down = [](const auto& each) { return each.second->fenced && !each.second->directories.empty(); };
  const auto is_up = [](const auto& each) { return !each.second->fenced; };
  page.one("ottla_brokers_up", "gauge", "Brokers in the cluster that are serving clients.",
           std::ranges::count_if(image.brokers(), is_up));
  page.one("ottla_brokers_fenced", "gauge", "Brokers that are registered, but down or starting.",
           std::ranges::count_if(image.brokers(), is_down));
  page.one("ottla_version_finalized", "gauge", "The cluster's level of the feature ottla.version.",
           image.feature(kOttlaVersion));
  page.one("ottla_version_supported", "gauge", "The highest level of ottla.version that this node supports.",
           highest_ottla_version());
}

void write_disks(PrometheusPage& page, const ReplicaManager& replicas) {
  std::vector<std::pair<std::string, DiskSpace>> disks;
  for (const OpenDirectory& directory : replicas.logs().directories()) {
    Disk& disk = directory.logs->disk;
    if (const auto space = disk.space(); space.ok()) disks.emplace_back(label("directory", disk.name()), *space);
  }
  page.describe("ottla_disk_free_bytes", "gauge",
                "Space that the node can still use on a data directory's file system.");
  for (const auto& [labels, space] : disks) page.value("ottla_disk_free_bytes", labels, space.available);
  page.describe("ottla_disk_size_bytes", "gauge", "Size of a data directory's file system.");
  for (const auto& [labels, space] : disks) page.value("ottla_disk_size_bytes", labels, space.capacity);
}

void write_logs(PrometheusPage& page, const ReplicaManager& replicas, size_t partitions_max) {
  size_t log_count = 0;
  size_t failed_count = 0;
  size_t waiting_count = 0;
  size_t open_count = 0;
  // Each listed log is paired with its Prometheus labels.
  std::vector<std::pair<std::string, const Log*>> listed;
  for (const OpenDirectory& directory : replicas.logs().directories()) {
    LogDirectory& logs = *directory.logs;
    log_count += logs.log_count;
    failed_count += logs.failed_log_count;
    waiting_count += logs.waiting_load_count();
    open_count += logs.files.open_count();
    for (const Log* log = logs.next_after({}); log != nullptr && listed.size() < partitions_max;
         log = logs.next_after(log->partition())) {
      const TopicPartition& partition = log->partition();
      if (partition.topic == kMetadataTopic) continue;
      listed.emplace_back(
          label("topic", partition.topic) + "," + label("partition", std::to_string(partition.partition.value())), log);
    }
  }
  // The count leaves out the metadata log.
  page.one("ottla_logs", "gauge", "Partitions that have a log here.", log_count - 1);
  page.one("ottla_logs_offline", "gauge", "Logs that are damaged or whose disk failed.", failed_count);
  page.one("ottla_replicas_in_use", "gauge", "Partitions in use; the others cost next to nothing.",
           replicas.table().all().size());
  page.one("ottla_logs_waiting", "gauge", "Logs that are waiting to be loaded.", waiting_count);
  page.one("ottla_segment_files_open", "gauge", "Segment files that are open.", open_count);
  if (partitions_max == 0) return;
  const auto known = [&](std::string_view name, std::string_view help, auto number) {
    page.describe(name, "gauge", help);
    for (const auto& [labels, log] : listed) {
      if (log->ends_known()) page.value(name, labels, static_cast<uint64_t>(number(*log)));
    }
  };
  known("ottla_log_size_bytes", "Bytes of a log's segments.", [](const Log& log) { return log.size(); });
  known("ottla_log_start_offset", "First offset of a log.", [](const Log& log) { return log.log_start().value(); });
  known("ottla_log_end_offset", "End offset of a log.", [](const Log& log) { return log.log_end().value(); });
  known("ottla_log_high_watermark", "High watermark of a log: consumers read up to it.",
        [](const Log& log) { return log.last_high_watermark().value(); });
}

}  // namespace

void write_metrics_page(std::string& text, const Metrics& metrics, const MetadataImage* image,
                        const ReplicaManager* replicas, size_t partitions_max) {
  PrometheusPage page(text);
  write_requests(page, metrics);
  write_connections(page, metrics);
  page.describe("ottla_sync_round_seconds", "histogram",
                "Duration of a sync round, which makes everything written before it durable.");
  page.histogram("ottla_sync_round_seconds", "", metrics.sync_rounds());
  page.one("ottla_fetch_partition_reads_total", "counter", "Times that a fetch read a partition.",
           metrics.fetch_reads());
  write_topics(page, metrics);
  if (image != nullptr) write_metadata(page, *image);
  if (image != nullptr && replicas != nullptr) write_logs(page, *replicas, partitions_max);
  if (replicas != nullptr) write_disks(page, *replicas);
  page.describe("ottla_turn_duration_seconds", "histogram",
                "Duration of one turn of the event loop, during which all clients wait.");
  page.histogram("ottla_turn_duration_seconds", "", metrics.turns());
  page.one("ottla_turn_longest_seconds", "gauge",
           "The longest turn since startup, or since a scrape of /metrics?reset=turn.", metrics.longest_turn());
}

void write_replication_metrics(std::string& text, const Services& services, bool is_controller) {
  PrometheusPage page(text);
  const ClusterCounts& counts = services.image->counts();
  const ReplicationStats stats = services.replicas->replication_stats();
  const PartitionChangeMetrics& changes = services.metrics->partition_changes();
  page.one("ottla_partitions_led", "gauge", "Partitions that this node leads.", counts.of(services.self).leaders);
  page.one("ottla_partitions_under_replicated", "gauge",
           "Partitions that this node leads, and whose ISR lacks a replica.", stats.under_replicated_count);
  page.one("ottla_partitions_under_min_isr", "gauge",
           "Partitions that this node leads, and whose ISR is smaller than min.insync.replicas.",
           stats.under_min_isr_count);
  page.one("ottla_partitions_offline", "gauge", "Partitions without a leader. It is 0 on all nodes but the controller.",
           is_controller ? counts.partitions().leaderless : 0);
  page.one("ottla_partitions_reassigning", "gauge",
           "Partitions whose replicas are being moved. It is 0 on all nodes but the controller.",
           is_controller ? counts.partitions().reassigning : 0);
  page.one("ottla_isr_shrinks_total", "counter", "Times that the ISR shrank, for partitions that this node leads.",
           changes.isr_shrinks);
  page.one("ottla_isr_expands_total", "counter", "Times that the ISR grew, for partitions that this node leads.",
           changes.isr_expands);
  page.one("ottla_leader_elections_total", "counter", "Partition leaders that this node has elected as the controller.",
           changes.elections);
  page.one("ottla_leader_elections_unclean_total", "counter", "Elected leaders that may lack acknowledged records.",
           changes.unclean_elections);
  const auto each = [&](std::string_view name, std::string_view help, auto ReplicationStats::Follower::* number) {
    page.describe(name, "gauge", help);
    for (const auto& [id, follower] : stats.followers)
      page.value(name, label("follower", std::to_string(id.value())), follower.*number);
  };
  each("ottla_replica_lag_records", "Records that a follower lacks, in all partitions that this node leads.",
       &ReplicationStats::Follower::lag_records);
  each("ottla_replica_lag_seconds",
       "The longest time that a follower has been behind, across the partitions that this node leads.",
       &ReplicationStats::Follower::lag_time);
  each("ottla_replica_catch_up_bytes",
       "Estimated bytes that a follower needs to rejoin its ISRs, after a restart or during a reassignment.",
       &ReplicationStats::Follower::catch_up_size);
  page.one("ottla_replica_throttled_seconds_total", "counter",
           "Time for which ottla.replication.catch.up.bytes.per.second has held batches back.", stats.throttled_time);
}

void write_storage_metrics(std::string& text, const Services& services, const AutoBalancer* balancer, Offset recovery) {
  PrometheusPage page(text);
  ReplicaManager& replicas = *services.replicas;
  size_t full_count = 0;
  size_t failed_count = 0;
  size_t loss_count = 0;
  int64_t scrubbed_size = 0;
  uint64_t scrub_count = 0;
  JournalMetrics journals;
  for (size_t at = 0; at < replicas.logs().directories().size(); ++at) {
    const JournalMetrics journal = replicas.logs().directories()[at].logs->journal.metrics();
    journals.size += journal.size;
    journals.frame_count += journal.frame_count;
    journals.written_size += journal.written_size;
    journals.copied_size += journal.copied_size;
    journals.checkpoint_count += journal.checkpoint_count;
    failed_count += replicas.logs().directories()[at].logs->has_failed() ? 1 : 0;
    full_count += services.directory_health->is_full(at) ? 1 : 0;
    loss_count += std::ranges::count(replicas.repair().reports(at), DamageState::lost, &DamageReport::state);
    scrubbed_size += replicas.scrubber(at).checked_size();
    scrub_count += replicas.scrubber(at).pass_count();
  }
  page.one("ottla_journal_bytes", "gauge", "Size of the journals' frames, which crash recovery would read.",
           journals.size);
  page.one("ottla_journal_rounds_total", "counter", "Frames written to the journals, each with one sync.",
           journals.frame_count);
  page.one("ottla_journal_written_bytes_total", "counter", "Size of the frames written to the journals.",
           journals.written_size);
  page.one("ottla_journal_batch_bytes_total", "counter", "Batches that became durable as copies in a journal.",
           journals.copied_size);
  page.one("ottla_journal_checkpoints_total", "counter", "Checkpoints, each of which frees a journal file.",
           journals.checkpoint_count);
  page.one("ottla_directories_full", "gauge", "Data directories that have only their reserve left.", full_count);
  page.one("ottla_directories_failed", "gauge", "Data directories whose disk has failed.", failed_count);
  const LogMaintenance::CompactionStats cleaner = replicas.maintenance().compaction_stats();
  page.one("ottla_cleaner_backlog_logs", "gauge", "Logs that need compaction, or are being compacted.",
           cleaner.backlog.log_count);
  page.one("ottla_cleaner_backlog_bytes", "gauge", "Size of the dirty segments of logs that need compaction.",
           cleaner.backlog.dirty_size);
  page.one("ottla_cleaner_backlog_seconds", "gauge", "The longest time that a log has needed compaction.",
           services.now - std::min(cleaner.backlog.oldest_since, services.now));
  page.one("ottla_cleaner_passes_total", "counter", "Completed compaction passes.", cleaner.passes_count);
  page.one("ottla_cleaner_failures_total", "counter", "Compaction passes that failed, and are retried.",
           cleaner.failed_passes_count);
  page.one("ottla_scrub_bytes_total", "counter", "Bytes that scrubs have checked.", scrubbed_size);
  page.one("ottla_scrub_passes_total", "counter", "Periodic scrubs of a whole data directory.", scrub_count);
  page.one("ottla_scrub_digest_bytes_total", "counter", "Bytes that this node has read to compare replicas.",
           services.digests->read_size());
  page.describe("ottla_scrub_comparisons_total", "counter",
                "Partitions whose replicas this node has tried to compare.");
  const ReplicaComparisons::Counts& compared = services.comparisons->counts();
  for (const auto& [outcome, count] : {std::pair("equal", compared.equal), std::pair("different", compared.different),
                                       std::pair("not_compared", compared.not_compared)})
    page.value("ottla_scrub_comparisons_total", PrometheusPage::label("outcome", outcome), count);
  page.one("ottla_replicas_damaged_total", "counter", "Replicas in which this node has found damage.",
           replicas.repair().damaged_count());
  page.one("ottla_replicas_repaired_total", "counter", "Damaged replicas that are back in service.",
           replicas.repair().repaired_count());
  page.one(
      "ottla_loss_reports", "gauge",
      "Ranges of offsets that no replica had intact, or that a leader lacked. Each counts until its file is deleted.",
      loss_count);
  page.one("ottla_balance_moves_total", "counter",
           "Automatic moves that this node has started since it became the controller.",
           balancer == nullptr ? 0 : balancer->started_count());
  page.one("ottla_nodes_dead", "gauge",
           "Nodes with replicas that have been down for ottla.balance.dead.node.ms. It is 0 on all nodes but the "
           "controller.",
           balancer == nullptr ? 0 : balancer->dead_count());
  page.one("ottla_quorum_recovery_id", "gauge", "The forced recovery that this node belongs to; 0 if there was none.",
           recovery.value());
}

void write_health_metrics(std::string& text, const Services& services) {
  PrometheusPage page(text);
  const BrokerImage* self = services.image->find_broker(services.self);
  page.describe(
      "ottla_condition", "gauge",
      "The number of partitions, directories or nodes to which a condition of this node applies. It is 0 while "
      "the node does not have that condition.");
  const std::vector<ConditionReport> conditions = services.conditions->reports();
  for (const ConditionInfo& info : kConditions) {
    const auto found = std::ranges::find(conditions, info.code, &ConditionReport::code);
    page.value("ottla_condition", PrometheusPage::label("code", info.code),
               found == conditions.end() ? 0 : found->count);
  }
  page.one("ottla_directories_restored", "gauge", "Data directories that were older copies when this node started.",
           self == nullptr ? 0 : self->restored.size());
  page.one("ottla_truncations_refused_total", "counter",
           "Times that a replica on this node had committed records which its leader lacked, and kept them.",
           services.replicas->repair().refused_count());
  page.one("ottla_directories_stalled", "gauge", "Data directories whose syncs hang, or did a moment ago.",
           std::ranges::count_if(services.directory_health->stalls(), &StallCheck::is_stalled));
  Instant oldest = services.now;
  for (const OpenDirectory& directory : services.replicas->logs().directories())
    oldest = std::min(oldest, directory.logs->oldest_sync_began());
  page.one("ottla_sync_oldest_seconds", "gauge", "Age of the oldest unfinished sync that something is waiting for.",
           services.now - oldest);
  page.one("ottla_isolated", "gauge", "Whether this node is cut off from its cluster, and is redirecting its clients.",
           services.isolation->is_isolated() ? 1 : 0);
  page.one("ottla_foreign_nodes", "gauge", "Nodes of other clusters whose links this node recently refused.",
           services.foreign_nodes->list().size());
  page.one("ottla_clock_skew_seconds", "gauge",
           "How far this node's clock is ahead of the majority's, or has jumped. Up to a minute counts as 0. When it "
           "is not 0, time-based deletion is suspended on this node.",
           services.clock->skew().s());
}

void write_streams_group_metrics(PrometheusPage& page, const Services& services) {
  std::vector<ListedGroup> groups;
  for (const GroupCoordinators::Access& access : services.groups->all()) {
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

void write_coordinator_metrics(std::string& text, const Services& services, const GroupLagMonitor::Result& lags) {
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
  if (services.settings->get(settings::kMetricsPartitionsMax) > 0)
    each("ottla_group_partition_lag_records", "The lag of a group in one partition.", lags.partitions, &Lag::records);
  page.one("ottla_group_rebalances_total", "counter", "Rebalances of the groups that this node coordinates.",
           services.groups->rebalance_count());
  write_streams_group_metrics(page, services);

  size_t open_count = 0;
  Duration oldest;
  for (const TransactionCoordinators::Access& access : services.transactions->all()) {
    if (access.coordinator == nullptr) continue;
    access.coordinator->for_each_open([&](const Transaction& transaction) {
      ++open_count;
      if (transaction.started_at != Timestamp::none())
        oldest = std::max(oldest, services.wall - transaction.started_at);
    });
  }
  page.one("ottla_transactions_open", "gauge", "Transactions that this node coordinates, and that are not complete.",
           open_count);
  page.one("ottla_transaction_oldest_seconds", "gauge",
           "Age of the oldest incomplete transaction. Consumers with read_committed wait for it.", oldest);
}

void write_quota_metrics(std::string& text, const Connections& connections) {
  PrometheusPage page(text);
  const QuotaManager& quotas = connections.quotas();
  page.describe("ottla_quota_throttled_seconds_total", "counter",
                "Throttle time that client quotas have imposed, summed over connections.");
  for (const QuotaType type : kQuotaTypes)
    page.value("ottla_quota_throttled_seconds_total", label("quota", quota_key(type)), quotas.throttled_time(type));
  page.one("ottla_quota_throttled_connections", "gauge", "Connections that are waiting because of a quota.",
           connections.throttled_count());
  page.one("ottla_quota_refused_connections_total", "counter",
           "Connections closed because of connection_creation_rate.", quotas.refused_connection_count());
  page.one("ottla_quota_buckets", "gauge", "Token buckets that the node keeps for clients with quotas.",
           quotas.bucket_count());
}

void write_memory_metrics(std::string& text, const Services& services, const Connections& connections) {
  SchemaRegistry* const registry = services.schema_registry.get();
  const size_t used[] = {connections.memory_size(),
                         services.jobs->running_for_users() * services.memory.of_one_job(),
                         (registry == nullptr ? 0 : registry->memory_size()) + services.schema_lookup->memory_size(),
                         services.groups->memory_size(),
                         services.fetch_sessions->memory_size() + services.shares->sessions().memory_size(),
                         registry == nullptr ? 0 : registry->requests_size(),
                         services.replicas->memory_size()};
  static_assert(std::size(used) == kMemoryShareNames.size());
  PrometheusPage page(text);
  page.describe("ottla_memory_budget_bytes", "gauge", "The shares of ottla.memory.budget.bytes.");
  for (size_t at = 0; at < std::size(used); ++at) {
    page.value("ottla_memory_budget_bytes", label("share", kMemoryShareNames[at]),
               services.memory.of(static_cast<MemoryShare>(at)));
  }
  page.describe("ottla_memory_used_bytes", "gauge",
                "What is charged to each share. A running job is charged the most that it may use. The http share "
                "includes only the registry's waiting requests, not the ports' buffers.");
  for (size_t at = 0; at < std::size(used); ++at)
    page.value("ottla_memory_used_bytes", label("share", kMemoryShareNames[at]), used[at]);
  const MemoryCheck check = MemoryCheck::of(services, *services.replicas, services.groups->memory_size());
  page.describe("ottla_memory_failover_bytes", "gauge",
                "An estimate of what a share would hold if another broker failed.");
  page.value("ottla_memory_failover_bytes", label("share", "coordinators"), check.failover_size);
  page.one("ottla_memory_producers", "gauge",
           "Producers that the replicas remember, counted once per partition, as if every data directory had as many "
           "as the fullest.",
           check.producer_count);
  page.one("ottla_memory_producers_max", "gauge", "The number of producers at which leaders start refusing new ones.",
           check.producers_max);
}

void write_load_metrics(std::string& text, const JobQueue& jobs, const LimitMonitor& monitor) {
  constexpr std::string_view kPriorities[kJobPriorityCount] = {"metadata", "sync", "request", "background"};
  PrometheusPage page(text);
  page.describe("ottla_jobs", "gauge", "Jobs that are running on a thread or waiting for one.");
  for (size_t at = 0; at < kJobPriorityCount; ++at) {
    page.value("ottla_jobs", label("priority", kPriorities[at]), jobs.count(static_cast<JobPriority>(at)));
  }
  page.describe("ottla_limit_reached_total", "counter", "Times that one of the node's fixed limits was reached.");
  for (size_t at = 0; at < kLimitCount; ++at) {
    page.value("ottla_limit_reached_total", label("limit", kLimitNames[at]), monitor.count(static_cast<Limit>(at)));
  }
}

void write_quorum_metrics(std::string& text, const Quorum& quorum, Timestamp now) {
  PrometheusPage page(text);
  const bool leads = quorum.leading().has_value();
  page.one("ottla_quorum_leads", "gauge", "Whether this node is the controller. Exactly one should be.", leads ? 1 : 0);
  page.one("ottla_quorum_leader_id", "gauge", "The node that is the controller; -1 if this one knows none.",
           quorum.leader().value());
  page.one("ottla_quorum_epoch", "gauge", "The epoch, which grows with each election.", quorum.epoch().value());
  page.one("ottla_quorum_voters", "gauge", "Nodes that vote.", quorum.voters().count());
  page.one("ottla_quorum_log_end_offset", "gauge", "End of the metadata log on this node.", quorum.log_end().value());
  page.one("ottla_quorum_committed_offset", "gauge",
           "The offset up to which this node knows the metadata log is committed.", quorum.committed_end().value());
  if (!leads) return;
  const std::vector<QuorumNode> nodes = quorum.nodes();
  const auto each = [&](std::string_view name, std::string_view help, auto write) {
    page.describe(name, "gauge", help);
    for (const QuorumNode& node : nodes) {
      // A node that has not contacted this leader has no known log end.
      if (node.log_end < Offset(0)) continue;
      write(name,
            label("node", std::to_string(node.node.id.value())) + (node.is_voter ? ",votes=\"yes\"" : ",votes=\"no\""),
            node);
    }
  };
  each("ottla_quorum_lag_records", "Records of the metadata log that a node lacks on its disk.",
       [&](auto name, const auto& labels, const QuorumNode& node) {
         page.value(name, labels, std::max<int64_t>(quorum.log_end() - node.log_end, 0));
       });
  each("ottla_quorum_last_contact_seconds", "Time since the controller last received a message from a node.",
       [&](auto name, const auto& labels, const QuorumNode& node) {
         page.value(name, labels, std::max(now - node.last_contact, Duration()));
       });
}

void write_registry_metrics(std::string& text, const SchemaRegistry& schemas) {
  PrometheusPage page(text);
  const RegistryRequests& requests = schemas.requests();
  page.describe("ottla_registry_responses_total", "counter", "Responses of the schema registry on this node.");
  for (const int32_t kind : {2, 4, 5}) {
    page.value("ottla_registry_responses_total", label("status", std::to_string(kind) + "xx"),
               requests.counts().responses[static_cast<size_t>(kind)]);
  }
  page.one("ottla_registry_stale_responses_total", "counter",
           "Reads that this node answered without a leader, from its local copy.", requests.counts().stale_responses);
  page.one("ottla_registry_waiting_requests", "gauge", "Requests to the schema registry that have no response yet.",
           requests.waiting_count());
  page.one("ottla_registry_leads", "gauge", "Whether this node leads the topic __schemas, and decides all writes.",
           schemas.leads() ? 1 : 0);
  const RegistryView& view = schemas.view();
  const auto counts = view.loaded_state() == nullptr ? registry::State::Counts() : view.loaded_state()->counts();
  page.one("ottla_registry_view_loads_total", "counter", "Times that this node has loaded all schemas from the leader.",
           view.load_count());
  page.one("ottla_registry_view_offset", "gauge",
           "The offset up to which this node has read the topic __schemas. It reads only when the registry is used.",
           view.position().value());
  page.one("ottla_registry_subjects", "gauge", "Subjects that this node has read, including soft-deleted ones.",
           counts.subjects);
  page.one("ottla_registry_versions", "gauge", "Schema versions in those subjects.", counts.versions);
  page.one("ottla_registry_schemas", "gauge", "Distinct schema ids in those versions.", counts.schemas);
  page.one("ottla_registry_size_bytes", "gauge", "Total size of those versions.", counts.size);
}

}  // namespace ottla
