#include "core/broker/control/quorum_recovery.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "core/broker/control/feature_check.h"
#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/replicas.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/delta.h"
#include "core/metadata/features.h"
#include "core/metadata/snapshot.h"
#include "core/replication/raft/snapshot_file.h"
#include "core/replication/replica/data_directories.h"
#include "core/storage/log/files/checkpoints.h"

namespace ottla {
namespace {

// The lost voters may have handed out epochs, producer ids and offsets that this node has never seen, so a recovery
// skips far ahead. The epoch skip applies to the quorum's epoch and to each partition's leader epoch. Offsets matter
// because those of the metadata log also serve as broker epochs.
constexpr int32_t kRecoveryEpochSkip = 100'000;
constexpr int64_t kRecoveryProducerIdSkip = 1'000'000'000;
constexpr int64_t kRecoveryOffsetSkip = 1'000'000'000;

// A locked data directory, and the cluster metadata that it stores.
struct StoredMetadata : MetadataLogContent {
  std::unique_ptr<DirectoryLock> lock;
  MetaProperties properties;
  Voter self;
  // The epoch that the file quorum-state records.
  LeaderEpoch vote_epoch = kNoLeaderEpoch;
};

// The replacement for a damaged metadata log is built in this folder, which is renamed when it is complete.
constexpr std::string_view kSalvagedFolder = "ottla.salvaged";

Failure<std::string> recovery_error(const Disk& disk, const std::string& what) {
  return Failure(std::string(disk.name()) + ": " + what);
}

std::string metadata_log_folder() { return TopicPartition{std::string(kMetadataTopic), PartitionIndex(0)}.text(); }

Result<void, std::string> lock_and_identify(Disk& disk, StoredMetadata& stored) {
  // A recovery was interrupted after it had set the damaged log aside.
  if (!disk.status(metadata_log_folder()).ok() && disk.status(kSalvagedFolder).ok()) {
    return recovery_error(disk, "a recovery was interrupted. Rename the newest folder " + metadata_log_folder() +
                                    ".*-stray to " + metadata_log_folder() + ", and run the command again");
  }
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

Result<StoredMetadata, std::string> read_stored_metadata(Disk& disk) {
  StoredMetadata stored{};
  OTTLA_TRY_DONE(lock_and_identify(disk, stored));
  QuorumFilesRead files(disk, metadata_log_folder());
  run_to_completion(files);
  if (files.error().has_value()) return recovery_error(disk, describe(*files.error(), metadata_log_folder()));
  if (const auto& state = files.state(); state.has_value()) {
    stored.vote_epoch = state->epoch;
    // If the node has voted for itself, the vote names its directory id as a voter. A normal start uses that id too
    // (core/replication/raft/startup.cc).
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
  const auto image = delta.finish();
  if (!image.ok()) return recovery_error(disk, image.error().text);
  stored.image = *image;
  if (const auto replayed = replay_metadata_log(disk, stored); !replayed.ok())
    return recovery_error(disk, replayed.error());
  return Result<StoredMetadata, std::string>(std::move(stored));
}

// Like read_stored_metadata(), but also calls make_up_for_loss() if records are lost.
Result<StoredMetadata, std::string> salvage_stored_metadata(Disk& disk, std::span<Disk* const> others) {
  OTTLA_TRY(StoredMetadata stored, read_stored_metadata(disk));
  if (stored.damage.lost.empty()) return Result<StoredMetadata, std::string>(std::move(stored));
  std::map<Uuid, Disk*> disks{{stored.properties.directory, &disk}};
  for (Disk* const& other : others) {
    const auto found = find_meta_properties(std::span(&other, 1));
    if (!found.ok()) return Failure(found.error().text);
    if (!found->has_value() || (*found)->cluster_id != stored.properties.cluster_id || (*found)->node != stored.self.id)
      return recovery_error(*other, "is not a data directory of this node");
    disks.emplace((*found)->directory, other);
  }
  const BrokerImage* broker = stored.image->find_broker(stored.self.id);
  if (broker != nullptr && disks.size() < broker->directories.size()) {
    return recovery_error(disk, "records of its metadata log are lost, so all " +
                                    std::to_string(broker->directories.size()) +
                                    " data directories of the node are needed; list them in --data, as in log.dirs");
  }
  if (const auto made = make_up_for_loss(disks, stored.self.id, stored); !made.ok())
    return recovery_error(disk, made.error());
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
  plan.is_needed = !is_only_voter || stored.damage.is_found || image.end() < stored.properties.recovery;
  // The last digits of the recovery id are the node's id. So if two nodes are both recovered by mistake, they cannot
  // open a link to each other.
  const int64_t round_offset = (image.end().value() / kRecoveryOffsetSkip + 2) * kRecoveryOffsetSkip;
  plan.id = Offset(round_offset + plan.node.value() % kRecoveryOffsetSkip);
  plan.log_end = image.end();
  plan.log_epoch = image.epoch();
  plan.has_unreadable_tail = stored.has_torn_tail;
  plan.damage = stored.damage;
  plan.has_other_nodes =
      std::ranges::any_of(image.brokers(), [&](const auto& each) { return each.first != plan.node; });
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

// Returns a partition's state after the recovery. It has no leader, so that a broker that the controller fences next
// stays in the ELR. If this node has all committed records, it becomes the only ISR member. The partition then waits
// for no other replica, even if a power loss takes this one out of the ELR.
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
  // The new leader epoch counts as an unclean election, because the ISR that this node knows may be outdated.
  partition.last_unclean_epoch = partition.leader_epoch;
  return partition;
}

MetadataResult<ImagePtr> recovered_image(const ImagePtr& image, const RecoveryPlan& plan) {
  RecordList records;
  if (plan.raises_version) add_feature_level(kOttlaVersion, ottla_version::kQuorumRecovery, records);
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

// A stub host for a log directory that is opened only to change its journal. It runs no jobs and logs nothing.
struct OfflineHost final : Jobs, LogSink, Entropy {
  JobId start(std::unique_ptr<Job>) override { return JobId(1); }
  void write(LogLevel, std::string_view, std::span<const LogField>) override {}
  [[nodiscard]] bool is_enabled(LogLevel) const override { return false; }
  void fill(std::span<uint8_t> bytes) override { std::ranges::fill(bytes, uint8_t{0}); }
};

// The damaged log keeps its name until its replacement is durable. The journal has to forget the damaged log, or the
// next start would report its files as missing.
IoResult<> replace_metadata_log(Disk& disk, const SnapshotId& id, BytesView snapshot) {
  OfflineHost host;
  Marks marks;
  OTTLA_TRY(const auto logs, LogDirectory::start(disk, host, host, marks, host, {}, Instant()));
  if (!disk.status(kSalvagedFolder).ok()) OTTLA_TRY_DONE(disk.make_directory(kSalvagedFolder));
  OTTLA_TRY_DONE(replace_file(disk, std::string(kSalvagedFolder) + "/" + snapshot_file_name(id), snapshot));
  const TopicPartition partition{std::string(kMetadataTopic), PartitionIndex(0)};
  OTTLA_TRY_DONE(disk.rename(
      partition.text(), stray_directory_name(partition, unique_of_log(static_cast<uint64_t>(id.end.value()), Uuid()))));
  logs->journal.append_removal(logs->find(partition)->manifest());
  OTTLA_TRY_DONE(logs->journal.write_frame_now());
  OTTLA_TRY_DONE(disk.rename(kSalvagedFolder, partition.text()));
  return disk.sync_directory("");
}

}  // namespace

Result<RecoveryPlan, std::string> plan_quorum_recovery(Disk& disk, std::span<Disk* const> others) {
  OTTLA_TRY(const StoredMetadata stored, salvage_stored_metadata(disk, others));
  return make_recovery_plan(disk, stored);
}

Result<void, std::string> recover_quorum(Disk& disk, const RecoveryPlan& plan, Timestamp now,
                                         std::span<Disk* const> others) {
  OTTLA_TRY(StoredMetadata stored, salvage_stored_metadata(disk, others));
  OTTLA_TRY(const RecoveryPlan current, make_recovery_plan(disk, stored));
  if (current != plan) return recovery_error(disk, "has changed in the meantime; run the command again");
  if (!plan.is_needed) return {};
  const auto image = recovered_image(stored.image, plan);
  if (!image.ok()) return recovery_error(disk, image.error().text);
  // The next start takes the quorum's epoch from the snapshot, and restarts the log at the snapshot's end.
  const SnapshotId id{.end = plan.id, .epoch = std::max(stored.vote_epoch, plan.log_epoch) + kRecoveryEpochSkip};
  const ReplicatedLog::Snapshot recovered{
      .end = id.end, .epoch = id.epoch, .last_timestamp = now, .batches = snapshot_batches(**image, now)};
  BytesBuffer bytes;
  encode_snapshot(recovered, {.voters = VoterSet{stored.self}}, now, bytes);
  // The recovery id is written before the snapshot. With the snapshot alone, this node would lead the old voters and
  // replace their metadata.
  OTTLA_TRY_DONE(write_recovery_id(disk, stored.properties, plan.id));
  if (!plan.damage.is_found)
    return write_recovery_file(disk, metadata_log_folder() + "/" + snapshot_file_name(id), bytes);
  stored.lock.reset();
  const auto replaced = replace_metadata_log(disk, id, bytes.view());
  if (!replaced.ok()) return recovery_error(disk, describe(replaced.error(), metadata_log_folder()));
  return {};
}

Result<void, std::string> follow_quorum_recovery(Disk& disk, Offset id, bool is_dry_run) {
  if (id < Offset(2 * kRecoveryOffsetSkip)) {
    return Failure(
        std::to_string(id.value()) +
        " is not the id of a recovery; use the id that `ottla quorum recover` printed on the recovered node");
  }
  OTTLA_TRY(const StoredMetadata stored, read_stored_metadata(disk));
  // The recovery id is also the end offset of the recovery's snapshot. A node whose log reaches that offset would
  // appear to have the snapshot, and would start elections with the wrong voters.
  if (stored.properties.recovery != id && stored.image->end() >= id) {
    return recovery_error(disk, "its metadata log is newer than recovery " + std::to_string(id.value()) +
                                    "; this node can join that cluster only with an empty directory");
  }
  if (is_dry_run) return {};
  return write_recovery_id(disk, stored.properties, id);
}

}  // namespace ottla
