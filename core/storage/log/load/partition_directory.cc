#include "core/storage/log/load/partition_directory.h"

#include <algorithm>
#include <utility>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/log.h"
#include "core/storage/log/segment/segment_scan.h"

namespace ottla {
namespace {

// Kafka's compaction had made a segment durable and given it its ".swap" name. Some of its originals may be gone, so the
// replacement is finished. A file that is not whole was never durable, and replaces nothing.
IoResult<> finish_swap(Offset base, const PartitionDirectory& directory, PartitionFiles& files) {
  const std::string log = directory.path(base, kLogSuffix);
  const std::string swap = log + std::string(kSwapSuffix);
  OTTLA_TRY(const FilePtr file, directory.disk.open(swap, Access::read));
  SegmentScan scan(file, base, {}, nullptr);
  for (bool more = true; more;) {
    OTTLA_TRY(more, scan.step());
  }
  if (scan.stop() != SegmentScan::Stop::end) return {};
  directory.marks.hit(Mark::swap_to_finish);
  OTTLA_TRY_DONE(file->sync());
  // A process that was killed may have left the compacted file's name in the cache alone.
  OTTLA_TRY_DONE(directory.sync());
  // The originals must go, because they may hold a value whose tombstone is gone.
  const auto is_original = [&](Offset segment) { return segment > base && segment < scan.content().end(); };
  for (const Offset segment : files.segments) {
    if (is_original(segment)) OTTLA_TRY_DONE(unlink_segment(directory.disk, directory.name, segment));
  }
  std::erase_if(files.segments, is_original);
  std::erase_if(files.snapshots, is_original);
  OTTLA_TRY_DONE(directory.sync());
  const auto at = std::ranges::lower_bound(files.segments, base);
  if (at == files.segments.end() || *at != base) files.segments.insert(at, base);
  return directory.disk.rename(swap, log);
}

IoResult<std::optional<TopicId>> read_topic_id(const PartitionDirectory& directory) {
  OTTLA_TRY(const auto bytes, read_if_readable(directory.disk, directory.path(kPartitionMetadataFile),
                                               limits::kPartitionMetadataSizeMax));
  const auto id = decode_partition_metadata(bytes.value_or(Bytes()));
  if (!id.ok()) directory.marks.hit(bytes.has_value() ? Mark::metadata_damaged : Mark::metadata_missing);
  return id.ok() ? std::optional(*id) : std::nullopt;
}

}  // namespace

IoResult<std::optional<Bytes>> read_if_readable(Disk& disk, std::string_view path, size_t size_max) {
  auto bytes = read_whole_file(disk, path, size_max);
  if (bytes.ok()) return std::optional(std::move(*bytes));
  if (bytes.error() == IoError::not_found || is_unreadable(bytes.error())) return std::optional<Bytes>();
  return Failure(bytes.error());
}

IoResult<PartitionFiles> list_partition_directory(const PartitionDirectory& directory) {
  OTTLA_TRY(const std::vector<DirectoryEntry> entries, directory.disk.list(directory.name));
  PartitionFiles files;
  for (const DirectoryEntry& entry : entries) {
    if (entry.is_directory) continue;
    files.has_auxiliary_files |= !entry.name.ends_with(kLogSuffix) && entry.name != kPartitionMetadataFile;
    const auto name = parse_offset_file_name(entry.name);
    if (!name.has_value()) {
      if (entry.name.ends_with(kReplacementSuffix)) files.leftovers.push_back({OffsetFileName{}, entry.name});
    } else if (!name->state.empty()) {
      files.leftovers.push_back({*name, entry.name});
    } else if (name->suffix == kLogSuffix) {
      files.segments.push_back(name->base);
    } else if (name->suffix == kSnapshotSuffix) {
      files.snapshots.push_back(name->base);
    }
  }
  OTTLA_ASSERT(std::ranges::is_sorted(files.segments));  // the names have a fixed width
  return files;
}

IoResult<> resolve_leftovers(const PartitionDirectory& directory, bool is_import, PartitionFiles& files) {
  if (files.leftovers.empty()) return {};
  for (const Leftover& leftover : files.leftovers) {
    if (is_import && leftover.name.state == kSwapSuffix && leftover.name.suffix == kLogSuffix)
      OTTLA_TRY_DONE(finish_swap(leftover.name.base, directory, files));
  }
  // A new file counts only under its final name, and a ".deleted" one left the log before it got that name.
  for (const Leftover& leftover : std::exchange(files.leftovers, {})) {
    directory.marks.hit(Mark::leftover_removed);
    OTTLA_TRY_DONE(unlink_if_exists(directory.disk, directory.path(leftover.file)));
  }
  return directory.sync();
}

LoadResult<TopicId> identify_topic(const PartitionDirectory& directory, const TopicId& wanted, bool is_synced) {
  const std::string path = directory.path(kPartitionMetadataFile);
  OTTLA_TRY(const std::optional<TopicId> id, read_topic_id(directory));
  if (!id.has_value()) {
    if (wanted.is_zero()) return wanted;
    BytesBuffer encoded;
    encode_partition_metadata(wanted, encoded);
    OTTLA_TRY_DONE(replace_file(directory.disk, path, encoded.view()));
    return wanted;
  }
  if (!wanted.is_zero() && *id != wanted) {
    directory.marks.hit(Mark::foreign_partition_metadata);
    return Failure(Damage{path + " belongs to topic " + id->text()});
  }
  if (!is_synced) {
    OTTLA_TRY(const FilePtr file, directory.disk.open(path, Access::read));
    OTTLA_TRY_DONE(file->sync());
  }
  return *id;
}

IoResult<std::optional<SideFileContent>> read_side_file(const PartitionDirectory& directory, const TopicId& topic_id) {
  OTTLA_TRY(const auto bytes, read_if_readable(directory.disk, directory.path(kSideFile), limits::kSideFileSizeMax));
  auto content = decode_side_file(bytes.value_or(Bytes()));
  if (content.ok() && (topic_id.is_zero() || content->topic_id == topic_id)) return std::optional(std::move(*content));
  directory.marks.hit(bytes.has_value() ? Mark::side_file_damaged : Mark::side_file_missing);
  return std::optional<SideFileContent>();
}

IoResult<> write_side_file(const PartitionDirectory& directory, const SideFileContent& content) {
  BytesBuffer bytes;
  encode_side_file(content, bytes);
  return replace_file(directory.disk, directory.path(kSideFile), bytes.view());
}

IoResult<bool> has_changed_since(const PartitionDirectory& directory, const TopicId& topic_id, uint32_t change_count) {
  OTTLA_TRY(const std::optional<TopicId> id, read_topic_id(directory));
  if (!topic_id.is_zero() && id.value_or(topic_id) != topic_id) return true;
  OTTLA_TRY(const auto side_file, read_side_file(directory, topic_id));
  return side_file.has_value() && side_file->change_count >= change_count;
}

}  // namespace ottla
