#include "core/broker/control/metadata_salvage.h"

#include <algorithm>
#include <optional>

#include "core/access/authorizer.h"
#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/data_directory.h"
#include "core/foundation/model/limits/log.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/delta.h"
#include "core/metadata/features.h"
#include "core/metadata/records.h"
#include "core/metadata/snapshot.h"
#include "core/protocol/record/record_iterator.h"
#include "core/protocol/wire/records/metadata_security.h"
#include "core/replication/raft/control_batches.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/journal/journal_recovery.h"
#include "core/storage/log/salvage.h"

namespace ottla {
namespace {

using SalvageResult = Result<void, std::string>;

SalvageResult extend_image(ImagePtr& image, const RecordList& records) {
  MetadataDelta delta(image);
  for (size_t index = 0; index < records.size(); ++index) {
    if (const auto applied = delta.apply(delta.end(), image->epoch(), records[index]); !applied.ok())
      return Failure(applied.error().text);
  }
  const auto finished = delta.finish();
  if (!finished.ok()) return Failure(finished.error().text);
  image = *finished;
  return {};
}

// Removes an older topic of this name, because the record that deleted it may have been lost.
void remove_namesake(const MetadataImage& image, std::string_view name, RecordList& records) {
  const TopicImage* old = image.find_topic(name);
  if (old == nullptr) return;
  wire::RemoveTopicRecord removal;
  removal.topic_id = old->id;
  records.add(removal);
}

class MetadataLogReplay {
 public:
  MetadataLogReplay(Disk& disk, MetadataLogContent& content)
      : disk_(disk), content_(content), end_(content.image->end()) {}

  SalvageResult run() {
    OTTLA_TRY_DONE(read_manifest());
    const std::string folder = partition_.text();
    const auto entries = disk_.list(folder);
    if (!entries.ok()) return Failure(describe(entries.error(), folder));
    std::map<Offset, std::string> segments;
    for (const SegmentEntry& listed : manifest_.segments) segments[listed.base];
    for (const DirectoryEntry& entry : *entries) {
      const auto name = parse_offset_file_name(entry.name);
      if (name.has_value() && entry.name.ends_with(".log")) segments[name->base] = folder + "/" + entry.name;
    }
    if (!segments.empty() && segments.begin()->first > end_) lose_up_to(segments.begin()->first);
    for (auto next = segments.begin(); next != segments.end() && !content_.has_torn_tail;) {
      const auto& [base, path] = *next++;
      const auto bytes =
          path.empty() ? IoResult<Bytes>(Bytes()) : read_whole_file(disk_, path, limits::kSegmentSizeMax);
      if (!bytes.ok()) return Failure(describe(bytes.error(), path));
      // A segment ends where the next one begins. Its file may still have batches that were truncated.
      OTTLA_TRY_DONE(replay_segment(base, next == segments.end() ? Offset(INT64_MAX) : next->first, *bytes));
    }
    // Batches that exist only in the journal count as lost if the log is damaged. Only a start would copy them into the
    // segments, and a damaged log is never started.
    if (content_.damage.is_found) lose_up_to(manifest_.end());
    MetadataDelta delta(content_.image);
    delta.advance_to(end_, content_.damage.lost.empty() ? kNoLeaderEpoch : manifest_.epochs.latest());
    content_.image = delta.finish().value();
    return {};
  }

 private:
  SalvageResult read_manifest() {
    const auto entries = disk_.list("");
    if (!entries.ok()) return Failure(describe(entries.error(), ""));
    if (std::ranges::count(*entries, kOldCheckpointFile, &DirectoryEntry::name) > 0)
      return Failure(std::string(kOldFormatError));
    Marks marks;
    const auto journal =
        read_journal(disk_, marks, find_journal_files(*entries), disk_.status(kCleanShutdownFile).ok());
    if (!journal.ok()) return Failure(describe(journal.error(), "the journal"));
    for (const RecoveredLog& log : journal->logs) {
      if (log.manifest.partition == partition_)
        manifest_ = log.manifest.status.intent == Intent::none ? log.manifest : LogManifest();
    }
    return {};
  }

  SalvageResult replay_segment(Offset base, Offset segment_end, BytesView bytes) {
    const auto found = std::ranges::find(manifest_.segments, base, &SegmentEntry::base);
    SegmentEntry listed = found == manifest_.segments.end() ? SegmentEntry::empty(base) : *found;
    // After a power cut, some of a segment's bytes may exist only in the journal. The next start writes them back.
    const auto copy = std::ranges::find(manifest_.copies, base, &JournalCopy::base);
    const bool is_whole = copy == manifest_.copies.end();
    const size_t synced_size = is_whole ? static_cast<size_t>(listed.size) : copy->position;
    content_.damage.is_found |=
        bytes.size() < synced_size || (is_whole && synced_size > 0 && crc32c(bytes.first(synced_size)) != listed.crc);

    Offset offset = base;
    for (size_t at = 0; at < bytes.size() && offset < segment_end;) {
      const bool is_synced = at < synced_size;
      Bytes batch = is_synced ? restore_batch(bytes.from(at), offset) : intact_batch(bytes.from(at));
      if (batch.empty() && is_synced) {
        const size_t searched_size = is_whole ? std::min(bytes.size(), synced_size) : bytes.size();
        std::tie(at, offset) = find_next_batch(bytes.first(searched_size), at, offset, listed.end);
        lose_up_to(offset);
        continue;
      }
      if (batch.empty() || BatchView::only(batch)->base_offset() != offset) {
        content_.has_torn_tail = segment_end > end_;
        return {};
      }
      const BatchView view = BatchView::only(batch).value();
      at += batch.size();
      offset = view.next_offset();
      if (offset <= end_) continue;
      if (view.base_offset() > end_) {
        content_.has_torn_tail = true;
        return SalvageResult();
      }
      OTTLA_TRY_DONE(apply(view));
    }
    if (is_whole && offset < listed.end) lose_up_to(listed.end);
    return {};
  }

  static Bytes intact_batch(BytesView bytes) {
    const auto batch = BatchView::first_of(bytes);
    return batch.ok() && batch->crc_matches() ? Bytes::copy_of(batch->bytes()) : Bytes();
  }

  // Returns the batch with a flipped bit corrected, or no bytes if it is beyond repair. The log has no gaps, so the
  // batch's base offset is known and is restored too.
  Bytes restore_batch(BytesView bytes, Offset offset) {
    Bytes batch = intact_batch(bytes);
    if (batch.empty()) {
      content_.damage.is_found = true;
      batch = correct_flipped_bit(bytes);
    }
    if (batch.empty()) return batch;
    std::vector<uint8_t> placed(batch.view().begin(), batch.view().end());
    store_be(placed.data() + batch_format::kBaseOffset, offset.value());
    if (const LeaderEpoch epoch = manifest_.epochs.at(offset); epoch != kNoLeaderEpoch)
      store_be(placed.data() + batch_format::kLeaderEpoch, epoch.value());
    return Bytes::copy_of(BytesView(placed));
  }

  // Returns the position and the offset of the first intact batch after a damaged one. If there is none, it returns the
  // size of `bytes` and the segment's end offset.
  static std::pair<size_t, Offset> find_next_batch(BytesView bytes, size_t damaged, Offset offset, Offset end) {
    for (size_t at = damaged + 1; at < bytes.size(); ++at) {
      const auto batch = BatchView::first_of(bytes.from(at));
      if (batch.ok() && batch->base_offset() > offset && batch->base_offset() < end && batch->crc_matches())
        return {at, batch->base_offset()};
    }
    return {bytes.size(), end};
  }

  void lose_up_to(Offset end) {
    content_.damage.is_found = true;
    // Nothing is lost if the snapshot covers these offsets.
    if (end <= end_) return;
    content_.damage.lost.emplace_back(end_, end - 1);
    end_ = end;
  }

  SalvageResult apply(const BatchView& batch) {
    end_ = batch.next_offset();
    if (batch.attributes().control()) {
      const auto members = voters_in(batch, scratch_);
      if (!members.ok()) return Failure(std::string("the voters in the metadata log cannot be read"));
      if (members->has_value()) content_.voters = (*members)->voters;
    }
    // After a loss, the image's end offset no longer matches the log's, because records are dropped and added.
    const bool has_lost = !content_.damage.lost.empty();
    MetadataDelta delta(content_.image);
    const auto applied =
        has_lost ? delta.apply_snapshot(batch.bytes(), scratch_) : delta.apply_batches(batch.bytes(), scratch_);
    const auto image = applied.ok() ? delta.finish() : MetadataResult<ImagePtr>(Failure(applied.error()));
    if (image.ok()) {
      content_.image = *image;
      return SalvageResult();
    }
    if (!has_lost) return Failure(image.error().text);
    apply_each_record(batch);
    return {};
  }

  void apply_each_record(const BatchView& batch) {
    RecordIterator records(batch, scratch_);
    RecordView record;
    for (auto more = records.next(record); more.ok() && *more; more = records.next(record)) {
      const BytesView value = record.value().value_or(BytesView());
      RecordList list;
      const auto open = wire::parse_record_envelope(wire::RecordFamily::metadata, value);
      if (open.ok() && open->message == &wire::message_of<wire::TopicRecord>()) {
        wire::Arena arena;
        wire::TopicRecord topic;
        if (wire::decode(open->body, open->version, arena, topic).ok())
          remove_namesake(*content_.image, topic.name, list);
      }
      MetadataDelta delta(content_.image);
      const bool is_applied = (list.empty() || delta.apply(delta.end(), batch.leader_epoch(), list[0]).ok()) &&
                              delta.apply(delta.end(), batch.leader_epoch(), value).ok() && delta.finish().ok();
      if (is_applied) content_.image = delta.after();
      content_.damage.dropped_count += is_applied ? 0 : 1;
    }
  }

  Disk& disk_;
  MetadataLogContent& content_;
  const TopicPartition partition_{std::string(kMetadataTopic), PartitionIndex(0)};
  // The journal's description of the metadata log's files. It is empty if the journal does not know them.
  LogManifest manifest_;
  // All records below this offset have been applied or are lost.
  Offset end_;
  DecompressionScratch scratch_;
};

struct TopicFolders {
  std::string name;
  // Maps each partition index to the id of the data directory that has its folder.
  std::map<int32_t, Uuid> directories{};
};

Result<std::map<TopicId, TopicFolders>, std::string> find_topic_folders(const std::map<Uuid, Disk*>& disks) {
  std::map<TopicId, TopicFolders> topics;
  for (const auto& [directory, disk] : disks) {
    const auto entries = disk->list("");
    if (!entries.ok()) return Failure(describe(entries.error(), disk->name()));
    for (const DirectoryEntry& entry : *entries) {
      const auto partition = entry.is_directory ? parse_partition_directory(entry.name) : std::nullopt;
      if (!partition.has_value() || partition->text() != entry.name || partition->topic == kMetadataTopic) continue;
      const auto bytes = read_whole_file(*disk, entry.name + "/" + std::string(kPartitionMetadataFile),
                                         limits::kPartitionMetadataSizeMax);
      // A folder without a partition.metadata file has no records.
      if (!bytes.ok()) continue;
      const auto id = decode_partition_metadata(*bytes);
      if (id.ok())
        topics.try_emplace(*id, TopicFolders{partition->topic})
            .first->second.directories[partition->partition.value()] = directory;
    }
  }
  return topics;
}

void add_topic_from_folders(const MetadataImage& image, const TopicId& id, const TopicFolders& folders, BrokerId node,
                            RecordList& records) {
  const TopicImage* known = image.find_topic(id);
  if (known == nullptr) {
    remove_namesake(image, folders.name, records);
    wire::TopicRecord topic;
    topic.name = std::string_view(folders.name);
    topic.topic_id = id;
    records.add(topic);
    const bool is_compacted = is_internal_topic(folders.name) && folders.name != kAuditTopic;
    for (const auto& [name, value] :
         {std::pair<std::string_view, std::string_view>("cleanup.policy", is_compacted ? "compact" : "delete"),
          {"retention.bytes", "-1"},
          {"retention.ms", "-1"}}) {
      wire::ConfigRecord config;
      config.resource_type = static_cast<int8_t>(ConfigResource::Type::topic);
      config.resource_name = topic.name;
      config.name = name;
      config.value = wire::String(value);
      records.add(config);
    }
  }
  const std::vector<int32_t> replicas{node.value()};
  const auto first = static_cast<int32_t>(known == nullptr ? 0 : known->partitions.size());
  for (int32_t index = first; index <= folders.directories.rbegin()->first; ++index) {
    const std::vector<Uuid> directories{folders.directories.lower_bound(index)->second};
    wire::PartitionRecord partition;
    partition.topic_id = id;
    partition.partition_id = index;
    partition.replicas = replicas;
    partition.isr = replicas;
    partition.directories = directories;
    partition.leader = node.value();
    partition.leader_epoch = partition.partition_epoch = 0;
    records.add(partition);
  }
}

void add_denials(const MetadataImage& image, RecordList& records) {
  using enum ResourceType;
  for (const ResourceType type : {topic, group, cluster, transactional_id, delegation_token, user}) {
    wire::AccessControlEntryRecord denial;
    denial.id = Uuid{{0xde, static_cast<uint8_t>(type)}};
    store_be(denial.id.bytes.data() + sizeof(int64_t), image.end().value());
    denial.resource_type = static_cast<int8_t>(type);
    denial.resource_name = type == cluster ? kClusterResourceName : kAnyResourceName;
    denial.pattern_type = static_cast<int8_t>(PatternType::literal);
    denial.principal = "User:*";
    denial.host = "*";
    denial.operation = static_cast<int8_t>(AclOperation::all);
    denial.permission_type = static_cast<int8_t>(AclPermission::deny);
    records.add(denial);
  }
}

}  // namespace

Result<void, std::string> replay_metadata_log(Disk& disk, MetadataLogContent& content) {
  return MetadataLogReplay(disk, content).run();
}

Result<void, std::string> make_up_for_loss(const std::map<Uuid, Disk*>& disks, BrokerId node,
                                           MetadataLogContent& content) {
  const ImagePtr image = content.image;
  RecordList records;
  if (image->feature(kMetadataVersion) == 0) {
    for (const SupportedFeature& feature : supported_features()) add_feature_level(feature.name, feature.last, records);
  }
  const bool has_secrets =
      std::ranges::any_of(disks, [](const auto& each) { return each.second->status(kSecretsDirectoryName).ok(); });
  if (has_secrets && image->feature(kSecure) == 0) add_feature_level(kSecure, 1, records);
  content.damage.denies_access = has_secrets || image->feature(kSecure) != 0 || !read_acls(*image).empty();
  if (content.damage.denies_access) add_denials(*image, records);
  OTTLA_TRY_DONE(extend_image(content.image, records));

  // Topics are rebuilt from their folders only in a single-node cluster, because otherwise some of their partitions may
  // be on other nodes. The folders of unknown topics are then set aside, not deleted.
  if (std::ranges::any_of(image->brokers(), [&](const auto& each) { return each.first != node; })) return {};
  OTTLA_TRY(const auto topics, find_topic_folders(disks));
  for (const auto& [id, folders] : topics) {
    const TopicImage* namesake = content.image->find_topic(folders.name);
    if (namesake != nullptr && namesake->id != id && topics.contains(namesake->id)) continue;
    RecordList topic_records;
    add_topic_from_folders(*content.image, id, folders, node, topic_records);
    if (topic_records.empty()) continue;
    OTTLA_TRY_DONE(extend_image(content.image, topic_records));
    content.damage.rebuilt_topics.push_back(folders.name);
  }
  std::ranges::sort(content.damage.rebuilt_topics);
  return {};
}

}  // namespace ottla
