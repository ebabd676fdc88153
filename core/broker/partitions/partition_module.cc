#include "core/broker/partitions/partition_module.h"

#include <algorithm>
#include <utility>

#include "core/broker/runtime/file_budget.h"
#include "core/broker/runtime/metrics.h"
#include "core/foundation/model/handles/broker.h"
#include "core/foundation/model/handles/replicas.h"

namespace ottla {
namespace {

// Returns whether a partition may have appeared that an earlier fetch did not find.
bool adds_partitions(const MetadataDelta& delta) {
  return std::ranges::any_of(delta.topics(), [](const TopicChange& change) {
    return change.after != nullptr &&
           (change.before == nullptr || change.before->partitions.size() != change.after->partitions.size());
  });
}

}  // namespace

StartError start_error(const DirectoryError& error) {
  return {error.text, error.cause ? code_of(*error.cause) : ErrorCode::bad_setting};
}

Result<OpenDirectories, StartError> open_directories(BrokerRuntime& broker) {
  const BrokerOptions& options = broker.options;
  const SettingValues& node = *broker.settings;
  DataDirectoryOptions directories;
  directories.disks = options.disks;
  directories.node = broker.self;
  directories.cluster_id = options.cluster_id;
  directories.joined = options.joined;
  directories.recovery = options.recovery;
  directories.founding = options.founding;
  directories.is_alone =
      options.known_nodes.empty() && options.voters.value_or(std::vector{broker.self}) == std::vector{broker.self};
  directories.logs.checkpoint_interval = broker.milliseconds(settings::kLogFlushOffsetCheckpointIntervalMs);
  directories.logs.journal_file_size_max = node.get(settings::kJournalFileBytes);
  directories.logs.expiry_interval = broker.milliseconds(settings::kProducerIdExpirationCheckIntervalMs);
  directories.logs.producers = {.count_max = options.memory.producers_max() / options.disks.size(),
                                .retry_window = broker.milliseconds(settings::kProducerRetryWindowMs)};
  const FileBudget files = FileBudget::of(options.files_open_max, options.disks.size());
  broker.jobs->set_throttled_max(files.reads_max);
  directories.logs.files_open_max = files.pool_max;
  directories.logs.loads_max = files.loads_max;
  directories.logs.many_logs_min = std::min(directories.logs.many_logs_min, options.files_open_max);
  directories.logs.turn_work_max = options.turn_work_max;
  auto opened =
      open_data_directories(directories, *broker.jobs, *broker.sink, *broker.marks, *options.entropy, broker.now);
  if (!opened.ok()) return Failure(start_error(opened.error()));
  for (const OpenDirectory& directory : opened->directories) directory.logs->time_advances = options.time_advances;
  return std::move(opened).value();
}

PartitionModule::PartitionModule(BrokerRuntime& broker, PeerRequests& peers, OpenDirectories opened)
    : broker_(broker),
      directories(std::move(opened)),
      replicas({.self = broker.self,
                .node = broker.settings,
                .replication_window_size = broker.options.replication_window_size,
                .fetch_from_follower = broker.fetch_from_follower,
                .turn_work_max = broker.options.turn_work_max,
                .memory = broker.memory},
               directories.directories, *broker.jobs, *broker.entropy, *broker.sink, broker.now),
      lookup(broker, replicas),
      confirmations(broker, replicas, *broker.purgatory),
      log_bounds(broker, peers, replicas),
      leaders(broker, peers),
      rejected_batches(*broker.sink, broker.now),
      internal_appends(broker, lookup, replicas, *broker.topics, *broker.purgatory),
      producer(broker, leaders, replicas, internal_appends, validator),
      remote_reader({.bucket = broker.options.bucket,
                     .layout = broker.options.remote_layout,
                     .memory_size_max = broker.memory.of(MemoryPart::remote_storage),
                     .codec_size_max = broker.memory.of_one_job(),
                     .wake =
                         [this](LogNumber log) {
                           if (Replica* replica = replicas.find(log)) replica->mark_changed();
                         }},
                    *broker.settings, *broker.jobs, *broker.sink, broker.now),
      fetch_sessions(static_cast<size_t>(broker.settings->get(settings::kMaxIncrementalFetchSessionCacheSlots)),
                     *broker.purgatory, *broker.entropy, *broker.sink, broker.memory.of(MemoryPart::fetch_sessions)) {
  broker.cluster_id = directories.cluster_id;
  if (broker.options.ephemeral) return;
  for (const OpenDirectory& directory : directories.directories)
    disk_monitors.emplace_back(*directory.logs, *broker.settings, *broker.jobs, broker.now);
}

Instant PartitionModule::next_deadline() const {
  if (broker_.is_closing()) return replicas.next_deadline();
  const Instant next = std::min(replicas.next_deadline(), leaders.next_deadline());
  return remote_reader.is_idle() ? next : std::min(next, remote_reader.next_deadline());
}

void PartitionModule::apply(const MetadataDelta& delta) {
  replicas.apply(broker_.image, delta);
  leaders.on_new_image();
  mirror_reports.changed(delta);
}

void PartitionModule::finish_apply(const MetadataDelta& delta) {
  if (adds_partitions(delta)) fetch_sessions.partitions_added();
}

// The request that waits for the job sees its result first. The log then takes the result over, and wakes the other
// requests that wait for that log.
void PartitionModule::completed(JobId id, JobResult result) {
  if (result->uses_bucket() && remote_reader.completed(id, *result)) return;
  cold_reads.ended(id);
  broker_.purgatory->job_ended(id, *result);
  replicas.completed(id, std::move(result));
}

void PartitionModule::sync() {
  for (const OpenDirectory& directory : directories.directories) {
    if (const auto took = directory.logs->take_round_time()) broker_.metrics->sync_round(*took);
  }
  replicas.sync();
}

void PartitionModule::collect(std::vector<PeerEnvelope>& messages) {
  replicas.drain_messages(messages_);
  for (ReplicationEnvelope& envelope : messages_)
    messages.push_back({.to = envelope.to, .message = {.what = std::move(envelope.message)}});
  messages_.clear();
}

void PartitionModule::stop() {
  leaders.stop();
  replicas.stop();
}

}  // namespace ottla
