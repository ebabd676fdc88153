// The metrics of the logs, the disks and the replication.
#include "core/broker/partitions/partition_module.h"

#include <algorithm>

#include "core/broker/runtime/metrics.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/foundation/model/handles/node.h"

namespace ottla {
namespace {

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
      listed.emplace_back(PrometheusPage::label("topic", partition.topic) + "," +
                              PrometheusPage::label("partition", std::to_string(partition.partition.value())),
                          log);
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
  known("ottla_log_start_offset", "First offset of a log, which may be in the bucket.", [&](const Log& log) {
    const RemoteLogPtr remote = replicas.applier().image().remote_log(log.topic_id(), log.partition().partition);
    return (remote != nullptr ? remote->start : log.log_start()).value();
  });
  known("ottla_log_local_start_offset", "First offset of a log that is on this node's disk.",
        [](const Log& log) { return log.log_start().value(); });
  known("ottla_log_end_offset", "End offset of a log.", [](const Log& log) { return log.log_end().value(); });
  known("ottla_log_high_watermark", "High watermark of a log: consumers read up to it.",
        [](const Log& log) { return log.last_high_watermark().value(); });
}

void write_disks(PrometheusPage& page, const ReplicaManager& replicas) {
  std::vector<std::pair<std::string, DiskSpace>> disks;
  for (const OpenDirectory& directory : replicas.logs().directories()) {
    Disk& disk = directory.logs->disk;
    if (const auto space = disk.space(); space.ok())
      disks.emplace_back(PrometheusPage::label("directory", disk.name()), *space);
  }
  page.describe("ottla_disk_free_bytes", "gauge",
                "Space that the node can still use on a data directory's file system.");
  for (const auto& [labels, space] : disks) page.value("ottla_disk_free_bytes", labels, space.available);
  page.describe("ottla_disk_size_bytes", "gauge", "Size of a data directory's file system.");
  for (const auto& [labels, space] : disks) page.value("ottla_disk_size_bytes", labels, space.capacity);
}

void write_replication(PrometheusPage& page, const BrokerRuntime& broker, const ReplicaManager& replicas) {
  const ClusterCounts& counts = broker.image->counts();
  const ReplicationStats stats = replicas.replication_stats();
  const PartitionChangeMetrics& changes = broker.metrics->partition_changes();
  page.one("ottla_partitions_led", "gauge", "Partitions that this node leads.", counts.of(broker.self).leaders);
  page.one("ottla_partitions_under_replicated", "gauge",
           "Partitions that this node leads, and whose ISR lacks a replica.", stats.under_replicated_count);
  page.one("ottla_partitions_under_min_isr", "gauge",
           "Partitions that this node leads, and whose ISR is smaller than min.insync.replicas.",
           stats.under_min_isr_count);
  page.one("ottla_isr_shrinks_total", "counter", "Times that the ISR shrank, for partitions that this node leads.",
           changes.isr_shrinks);
  page.one("ottla_isr_expands_total", "counter", "Times that the ISR grew, for partitions that this node leads.",
           changes.isr_expands);
  const auto each = [&](std::string_view name, std::string_view help, auto ReplicationStats::Follower::* number) {
    page.describe(name, "gauge", help);
    for (const auto& [id, follower] : stats.followers)
      page.value(name, PrometheusPage::label("follower", std::to_string(id.value())), follower.*number);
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

void write_storage(PrometheusPage& page, const BrokerRuntime& broker, ReplicaManager& replicas) {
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
  page.one("ottla_directories_failed", "gauge", "Data directories whose disk has failed.", failed_count);
  const LogMaintenance::CompactionStats cleaner = replicas.maintenance().compaction_stats();
  page.one("ottla_cleaner_backlog_logs", "gauge", "Logs that need compaction, or are being compacted.",
           cleaner.backlog.log_count);
  page.one("ottla_cleaner_backlog_bytes", "gauge", "Size of the dirty segments of logs that need compaction.",
           cleaner.backlog.dirty_size);
  page.one("ottla_cleaner_backlog_seconds", "gauge", "The longest time that a log has needed compaction.",
           broker.now - std::min(cleaner.backlog.oldest_since, broker.now));
  page.one("ottla_cleaner_passes_total", "counter", "Completed compaction passes.", cleaner.passes_count);
  page.one("ottla_cleaner_failures_total", "counter", "Compaction passes that failed, and are retried.",
           cleaner.failed_passes_count);
  page.one("ottla_scrub_bytes_total", "counter", "Bytes that scrubs have checked.", scrubbed_size);
  page.one("ottla_scrub_passes_total", "counter", "Periodic scrubs of a whole data directory.", scrub_count);
  page.one("ottla_replicas_damaged_total", "counter", "Replicas in which this node has found damage.",
           replicas.repair().damaged_count());
  page.one("ottla_replicas_repaired_total", "counter", "Damaged replicas that are back in service.",
           replicas.repair().repaired_count());
  page.one(
      "ottla_loss_reports", "gauge",
      "Ranges of offsets that no replica had intact, or that a leader lacked. Each counts until its file is deleted.",
      loss_count);
}

}  // namespace

void PartitionModule::write_metrics(std::string& text) {
  PrometheusPage page(text);
  write_logs(page, replicas, static_cast<size_t>(broker_.settings->get(settings::kMetricsPartitionsMax)));
  write_disks(page, replicas);
  write_replication(page, broker_, replicas);
  write_storage(page, broker_, replicas);
  write_mirror_metrics(text, broker_, mirror_reports, replicas);
}

}  // namespace ottla
