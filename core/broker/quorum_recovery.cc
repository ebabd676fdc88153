#include "core/broker/quorum_recovery.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "core/broker/feature_check.h"
#include "core/io/whole_file.h"
#include "core/log/files/checkpoints.h"
#include "core/metadata/delta.h"
#include "core/metadata/features.h"
#include "core/metadata/snapshot.h"
#include "core/model/limits.h"
#include "core/model/topic_name.h"
#include "core/raft/snapshot_file.h"
#include "core/replica/data_directories.h"

namespace ottla {
namespace {

// The lost voters may have given out numbers that this node has never seen. A recovery skips far more than that.
constexpr int32_t kRecoveryEpochSkip = 100'000;  // of the quorum, and of each partition's leaders
constexpr int64_t kRecoveryProducerIdSkip = 1'000'000'000;
constexpr int64_t kRecoveryOffsetSkip = 1'000'000'000;  // offsets of the metadata log are also the brokers' epochs

// A locked data directory, and what it knows of the cluster.
struct StoredMetadata {
  std::unique_ptr<DirectoryLock> lock;
  MetaProperties properties;
  Voter self;
  VoterSet voters;
  ImagePtr image;                           // with all records of the log, whether they are committed or not
  LeaderEpoch vote_epoch = kNoLeaderEpoch;  // of quorum-state
  bool has_unreadable_tail = false;
};

Failure<std::string> recovery_error(const Disk& disk, const std::string& what) {
  return Failure(std::string(disk.name()) + ": " + what);
}

std::string metadata_log_folder() { return TopicPartition{std::string(kMetadataTopic), PartitionIndex(0)}.text(); }

Result<void, std::string> lock_and_identify(Disk& disk, StoredMetadata& stored) {
  if (const auto found = disk.status(metadata_log_folder()); !found.ok()) {
    if (found.error() != IoError::not_found) return recovery_error(disk, describe(found.error(), ""));
    return recovery_error(disk, "has no metadata log; expects the first data directory of a node");
  }
  auto lock = disk.lock();
  if (!lock.ok()) {
    if (lock.error() != IoError::locked) return recovery_error(disk, describe(lock.error(), ""));
    return recovery_error(disk, "is in use; stop its node first");
  }
  stored.lock = std::move(*lock);
  const auto bytes = read_whole_file(disk, kMetaPropertiesFile, limits::kMetaPropertiesSizeMax);
  if (!bytes.ok()) return recovery_error(disk, describe(bytes.error(), kMetaPropertiesFile));
  const auto properties = decode_meta_properties(*bytes);
  if (!properties.ok()) return recovery_error(disk, std::string(kMetaPropertiesFile) + ": " + properties.error());
  stored.properties = *properties;
  stored.self = {.id = properties->node,
                 .directory = properties->voter.is_zero() ? properties->directory : properties->voter};
  if (const auto checked = check_finalized_features(disk); !checked.ok()) return Failure(checked.error().text);
  return {};
}

// Applies the batches after the snapshot. Like a start, it stops at a torn batch.
Result<void, std::string> replay_metadata_log(Disk& disk, MetadataDelta& delta, StoredMetadata& stored) {
  const std::string folder = metadata_log_folder();
  const auto entries = disk.list(folder);
  if (!entries.ok()) return recovery_error(disk, describe(entries.error(), folder));
  std::map<Offset, std::string> segments;
  for (const DirectoryEntry& entry : *entries) {
    const auto name = parse_offset_file_name(entry.name);
    if (name.has_value() && entry.name.ends_with(".log")) segments[name->base] = folder + "/" + entry.name;
  }
  if (segments.empty()) return {};
  auto next = segments.upper_bound(delta.end());
  if (next == segments.begin()) return recovery_error(disk, "no good snapshot reaches the start of the metadata log");
  DecompressionScratch scratch;
  for (--next; next != segments.end();) {
    const std::string& path = (next++)->second;
    const auto bytes = read_whole_file(disk, path, limits::kSegmentSizeMax);
    if (!bytes.ok()) return recovery_error(disk, describe(bytes.error(), path));
    // A segment ends where the next one begins. Its file may still have batches that were truncated.
    const Offset segment_end = next == segments.end() ? Offset(INT64_MAX) : next->first;
    for (BytesView rest = *bytes; !rest.empty() && delta.end() < segment_end;) {
      const auto batch = BatchView::first_of(rest);
      stored.has_unreadable_tail = !batch.ok() || !batch->crc_matches() || batch->base_offset() > delta.end();
      if (stored.has_unreadable_tail) return {};
      rest = rest.from(batch->size());
      if (batch->next_offset() <= delta.end()) continue;
      if (batch->attributes().control()) {
        const auto members = voters_in(*batch, scratch);
        if (!members.ok()) return recovery_error(disk, "the voters in the metadata log cannot be read");
        if (members->has_value()) stored.voters = (*members)->voters;
      }
      const auto applied = delta.apply_batches(batch->bytes(), scratch);
      if (!applied.ok()) return recovery_error(disk, applied.error().text);
    }
  }
  return {};
}

Result<StoredMetadata, std::string> read_stored_metadata(Disk& disk) {
  StoredMetadata stored;
  OTTLA_TRY_DONE(lock_and_identify(disk, stored));
  QuorumFilesRead files(disk, metadata_log_folder());
  run_to_completion(files);
  if (files.error().has_value()) return recovery_error(disk, describe(*files.error(), metadata_log_folder()));
  if (const auto& state = files.state(); state.has_value()) {
    stored.vote_epoch = state->epoch;
    // A start takes the directory id from here, too (core/raft/startup.cc).
    const bool is_own_vote = state->voted == stored.self.id && !state->voted_directory.is_zero();
    if (is_own_vote) stored.self.directory = state->voted_directory;
  }
  stored.voters = files.members().voters;
  MetadataDelta delta(MetadataImage::empty());
  if (const auto newest = files.take_snapshot(); newest.has_value()) {
    DecompressionScratch scratch;
    const auto applied = delta.apply_snapshot(newest->batches, scratch);
    if (!applied.ok()) return recovery_error(disk, applied.error().text);
    delta.advance_to(newest->end, newest->epoch);
  }
  OTTLA_TRY_DONE(replay_metadata_log(disk, delta, stored));
  const auto image = delta.finish();
  if (!image.ok()) return recovery_error(disk, image.error().text);
  stored.image = *image;
  return Result<StoredMetadata, std::string>(std::move(stored));
}

bool has_committed_records(const PartitionImage& partition, BrokerId node) {
  return std::ranges::count(partition.isr(), node) + std::ranges::count(partition.elr(), node) > 0;
}

Result<RecoveryPlan, std::string> make_recovery_plan(const Disk& disk, const StoredMetadata& stored) {
  const MetadataImage& image = *stored.image;
  if (image.feature(kMetadataVersion) == 0) return recovery_error(disk, "its metadata log is empty");
  if (image.in_transaction()) return recovery_error(disk, "its metadata log ends inside a transaction");
  RecoveryPlan plan;
  plan.node = stored.self.id;
  const bool is_only_voter = stored.voters.empty() || stored.voters == VoterSet{stored.self};
  plan.is_needed = !is_only_voter || image.end() < stored.properties.recovery;
  // The last digits are the node's id. So two nodes that are recovered by mistake get no link to each other.
  const int64_t round_offset = (image.end().value() / kRecoveryOffsetSkip + 2) * kRecoveryOffsetSkip;
  plan.id = Offset(round_offset + plan.node.value() % kRecoveryOffsetSkip);
  plan.log_end = image.end();
  plan.log_epoch = image.epoch();
  plan.has_unreadable_tail = stored.has_unreadable_tail;
  plan.raises_version = image.feature(kOttlaVersion) < ottla_version::kQuorumRecovery;
  for (const Voter& voter : stored.voters) {
    if (voter.id == plan.node) continue;
    std::vector<ListenerImage>& listeners = plan.other_voters[voter.id];
    if (const BrokerImage* broker = image.find_broker(voter.id)) listeners = broker->listeners;
  }
  LeaderEpoch highest = std::max(stored.vote_epoch, image.epoch());
  image.for_each_topic([&](const TopicImage& topic) {
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      const PartitionImage& partition = topic.partitions[index];
      highest = std::max(highest, partition.leader_epoch);
      if (has_committed_records(partition, plan.node)) {
        ++plan.complete_count;
        continue;
      }
      auto& list = partition.has_replica(plan.node) ? plan.incomplete : plan.absent;
      list.push_back({topic.name, PartitionIndex(static_cast<int32_t>(index))});
    }
    return true;
  });
  if (highest.value() > INT32_MAX - 2 * kRecoveryEpochSkip) return recovery_error(disk, "the epochs are used up");
  return plan;
}

// No partition has a leader, so a broker that the controller fences next stays in the ELR. Where this node has all
// committed records, no other replica is waited for, even if a power loss takes this one out of the ELR.
PartitionImage recovered_partition(PartitionImage partition, BrokerId node) {
  if (has_committed_records(partition, node)) {
    ReplicaSets sets;
    for (const auto which : {ReplicaSets::replicas, ReplicaSets::isr, ReplicaSets::adding, ReplicaSets::removing,
                             ReplicaSets::elr, ReplicaSets::last_known_elr}) {
      if (which == ReplicaSets::isr) {
        sets.brokers.push_back(node);
      } else if (which < ReplicaSets::elr) {
        for (const BrokerId broker : partition.sets.list(which)) sets.brokers.push_back(broker);
      }
      sets.list_ends[which] = static_cast<uint16_t>(sets.brokers.size());
    }
    sets.directories.assign(partition.directories().begin(), partition.directories().end());
    partition.sets = SharedReplicaSets(sets);
  }
  partition.leader = kNoBroker;
  partition.leader_epoch += kRecoveryEpochSkip;
  partition.last_unclean_epoch = partition.leader_epoch;  // this node's ISR may be an old one
  return partition;
}

MetadataResult<ImagePtr> recovered_image(const ImagePtr& image, const RecoveryPlan& plan) {
  RecordList records;
  if (plan.raises_version) {
    wire::FeatureLevelRecord version;
    version.name = kOttlaVersion;
    version.feature_level = ottla_version::kQuorumRecovery;
    records.add(version);
  }
  wire::ProducerIdsRecord producer_ids;
  producer_ids.broker_id = -1;
  producer_ids.next_producer_id = image->next_producer_id().value() + kRecoveryProducerIdSkip;
  records.add(producer_ids);
  image->for_each_topic([&](const TopicImage& topic) {
    for (size_t index = 0; index < topic.partitions.size(); ++index) {
      add_partition(topic.id, PartitionIndex(static_cast<int32_t>(index)),
                    recovered_partition(topic.partitions[index], plan.node), records);
    }
    return true;
  });
  MetadataDelta delta(image);
  for (size_t index = 0; index < records.size(); ++index) {
    OTTLA_TRY_DONE(delta.apply(delta.end(), image->epoch(), records[index]));
  }
  return delta.finish();
}

Result<void, std::string> write_recovery_file(Disk& disk, std::string_view path, const BytesBuffer& bytes) {
  const auto written = replace_file(disk, path, bytes.view());
  if (!written.ok()) return recovery_error(disk, describe(written.error(), path));
  return {};
}

Result<void, std::string> write_recovery_id(Disk& disk, MetaProperties properties, Offset id) {
  properties.recovery = id;
  BytesBuffer bytes;
  encode_meta_properties(properties, bytes);
  return write_recovery_file(disk, kMetaPropertiesFile, bytes);
}

}  // namespace

Result<RecoveryPlan, std::string> plan_quorum_recovery(Disk& disk) {
  OTTLA_TRY(const StoredMetadata stored, read_stored_metadata(disk));
  return make_recovery_plan(disk, stored);
}

Result<void, std::string> recover_quorum(Disk& disk, const RecoveryPlan& plan, Timestamp now) {
  OTTLA_TRY(const StoredMetadata stored, read_stored_metadata(disk));
  OTTLA_TRY(const RecoveryPlan current, make_recovery_plan(disk, stored));
  if (current != plan) return recovery_error(disk, "has changed meanwhile; run the command again");
  if (!plan.is_needed) return {};
  const auto image = recovered_image(stored.image, plan);
  if (!image.ok()) return recovery_error(disk, image.error().text);
  // The next start takes the quorum's epoch from the snapshot, and restarts the log at its end.
  const SnapshotId id{.end = plan.id, .epoch = std::max(stored.vote_epoch, plan.log_epoch) + kRecoveryEpochSkip};
  const ReplicatedLog::Snapshot recovered{
      .end = id.end, .epoch = id.epoch, .last_timestamp = now, .batches = snapshot_batches(**image, now)};
  BytesBuffer bytes;
  encode_snapshot(recovered, {.voters = VoterSet{stored.self}}, now, bytes);
  // The id comes first. With the snapshot alone, this node would lead the old voters and replace their metadata.
  OTTLA_TRY_DONE(write_recovery_id(disk, stored.properties, plan.id));
  return write_recovery_file(disk, metadata_log_folder() + "/" + snapshot_file_name(id), bytes);
}

Result<void, std::string> follow_quorum_recovery(Disk& disk, Offset id, bool is_dry_run) {
  if (id < Offset(2 * kRecoveryOffsetSkip)) {
    return Failure(std::to_string(id.value()) + " is not the id of a recovery; expects what `ottla quorum recover` " +
                   "has printed on the recovered node");
  }
  OTTLA_TRY(const StoredMetadata stored, read_stored_metadata(disk));
  // The node would count as one that has the recovery's snapshot, and start elections with other voters.
  if (stored.properties.recovery != id && stored.image->end() >= id) {
    return recovery_error(disk, "its metadata log is newer than recovery " + std::to_string(id.value()) +
                                    "; this node can join that cluster only with an empty directory");
  }
  if (is_dry_run) return {};
  return write_recovery_id(disk, stored.properties, id);
}

}  // namespace ottla
