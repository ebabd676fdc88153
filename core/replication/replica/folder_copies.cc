#include "core/replication/replica/folder_copies.h"

#include <algorithm>

#include "core/foundation/model/limits/log.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/load/partition_directory.h"

namespace ottla {
namespace {

// Returns -1 if the file is missing.
int64_t size_in(const FolderCopy& folder, const std::string& name) {
  const auto found = folder.sizes.find(name);
  return found == folder.sizes.end() ? -1 : found->second;
}

// The files beside the segments are replaced as a whole, so their sizes say nothing.
bool has_files_of(const FolderCopy& folder, const FolderCopy& part) {
  return std::ranges::all_of(part.sizes, [&](const auto& file) {
    const auto& [name, size] = file;
    return size == 0 || size_in(folder, name) >= (name.ends_with(kLogSuffix) ? size : 0);
  });
}

// Segments below the manifest's first one have been deleted since `part` was copied.
bool has_segments_of(const FolderCopy& folder, const FolderCopy& part, const LogManifest& manifest) {
  const std::string first =
      offset_file_name(manifest.needs_import() ? Offset(0) : manifest.segments.front().base, kLogSuffix);
  return std::ranges::all_of(part.sizes, [&](const auto& file) {
    const auto& [name, size] = file;
    return size == 0 || !name.ends_with(kLogSuffix) || name < first || size_in(folder, name) >= size;
  });
}

// A power cut may have taken bytes of which the journal has copies, and a file that was never synced. But if the other
// folder has that file, it has been moved.
bool is_intact(const FolderCopy& own, const LogManifest& manifest, const FolderCopy& other) {
  return std::ranges::all_of(manifest.segments, [&](const SegmentEntry& entry) {
    const std::string name = offset_file_name(entry.base, kLogSuffix);
    const auto copy = std::ranges::find(manifest.copies, entry.base, &JournalCopy::base);
    const int64_t synced_size = copy == manifest.copies.end() ? entry.size : copy->position;
    return size_in(own, name) >= synced_size || (synced_size == 0 && size_in(other, name) <= 0);
  });
}

}  // namespace

IoResult<FolderCopy> FolderCopy::read(Disk& disk, const TopicPartition& partition) {
  const std::string prefix = partition.text() + "/";
  FolderCopy folder;
  OTTLA_TRY(const std::vector<DirectoryEntry> entries, disk.list(partition.text()));
  for (const DirectoryEntry& entry : entries) {
    if (entry.is_directory) continue;
    OTTLA_TRY(const FileStatus status, disk.status(prefix + entry.name));
    folder.sizes[entry.name] = status.size;
  }
  OTTLA_TRY(const auto metadata,
            read_if_readable(disk, prefix + std::string(kPartitionMetadataFile), limits::kPartitionMetadataSizeMax));
  if (const auto id = decode_partition_metadata(metadata.value_or(Bytes())); id.ok()) folder.topic_id = *id;
  OTTLA_TRY(const auto side_file, read_if_readable(disk, prefix + std::string(kSideFile), limits::kSideFileSizeMax));
  if (const auto content = decode_side_file(side_file.value_or(Bytes())); content.ok())
    folder.change_count = content->change_count;
  return folder;
}

bool FolderCopy::is_current(const LogManifest& manifest) const {
  const uint32_t known_count = manifest.status.change_count;
  if (change_count.value_or(known_count) != known_count) return *change_count > known_count;
  return std::ranges::all_of(manifest.segments, [&](const SegmentEntry& entry) {
    return entry.size == 0 || size_in(*this, offset_file_name(entry.base, kLogSuffix)) >= entry.size;
  });
}

FolderChoice compare_folders(const LogManifest& manifest, const FolderCopy& own, const FolderCopy& other) {
  const TopicId& topic_id = manifest.topic_id.is_zero() ? own.topic_id : manifest.topic_id;
  if (!topic_id.is_zero() && !other.topic_id.is_zero() && topic_id != other.topic_id) return FolderChoice::by_metadata;
  if (has_files_of(own, other)) return FolderChoice::own;
  const bool is_settled = manifest.copies.empty() && manifest.status.intent == Intent::none;
  if (is_settled && has_files_of(other, own) && other.is_current(manifest)) return FolderChoice::other;
  if (!is_intact(own, manifest, other)) return is_settled ? FolderChoice::in_doubt : FolderChoice::moved_after_crash;
  if (has_segments_of(own, other, manifest)) return FolderChoice::own;
  return manifest.needs_import() ? FolderChoice::in_doubt : FolderChoice::by_metadata;
}

}  // namespace ottla
