#include "core/log/load/load_auxiliary_files.h"

#include <algorithm>
#include <utility>

#include "core/base/crc32c.h"
#include "core/io/whole_file.h"
#include "core/log/files/segment_files.h"
#include "core/model/limits.h"

namespace ottla {

LoadResult<TopicId> identify_topic(const PartitionDirectory& directory, const TopicId& wanted, bool is_synced) {
  const std::string path = directory.path(kPartitionMetadataFile);
  const auto bytes = read_whole_file(directory.disk, path, limits::kPartitionMetadataSizeMax);
  if (!bytes.ok() && bytes.error() != IoError::not_found && !is_unreadable(bytes.error())) {
    return Failure(bytes.error());
  }
  const auto id = decode_partition_metadata(bytes.ok() ? BytesView(*bytes) : BytesView());
  if (!id.ok()) {
    // Missing: the partition directory was made and the crash came before the file in it was durable, or somebody
    // deleted it. Damaged: the file's name survived the crash and its bytes did not, or they were corrupted.
    const bool missing = !bytes.ok() && bytes.error() == IoError::not_found;
    directory.marks.hit(missing ? Mark::metadata_missing : Mark::metadata_damaged);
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
    // A killed process may have left the file in the page cache alone. If a power loss took it and not the batches, a
    // later startup could assume that the log belongs to another topic.
    OTTLA_TRY(const FilePtr file, directory.disk.open(path, Access::read));
    OTTLA_TRY_DONE(file->sync());
  }
  return *id;
}

LoadResult<std::optional<SideFileContent>> read_side_file(const PartitionDirectory& directory, TopicId& topic_id) {
  using Content = std::optional<SideFileContent>;
  const auto bytes = read_whole_file(directory.disk, directory.path(kSideFile), limits::kSideFileSizeMax);
  if (!bytes.ok() && bytes.error() == IoError::not_found) {
    directory.marks.hit(Mark::side_file_missing);
    return Content();
  }
  if (!bytes.ok() && !is_unreadable(bytes.error())) return Failure(bytes.error());
  auto content = decode_side_file(bytes.ok() ? BytesView(*bytes) : BytesView());
  if (!content.ok()) {
    directory.marks.hit(Mark::side_file_damaged);
    return Content();
  }
  if (topic_id.is_zero()) topic_id = content->topic_id;
  if (!content->topic_id.is_zero() && content->topic_id != topic_id) {
    directory.marks.hit(Mark::foreign_partition_metadata);
    return Failure(Damage{directory.path(kSideFile) + " belongs to topic " + content->topic_id.text()});
  }
  return Content(std::move(*content));
}

// Epoch entries below the trusted end were durable before the recovery point passed them. Their file has no checksum,
// so the side file has it. If the checksum differs, the lines are rebuilt from the batches' own epochs.
IoResult<std::optional<LeaderEpochs>> read_epochs(const PartitionDirectory& directory,
                                                  const SideFileContent* side_file) {
  const auto bytes = read_whole_file(directory.disk, directory.path(kLeaderEpochFile), limits::kLeaderEpochFileSizeMax);
  if (!bytes.ok() && bytes.error() != IoError::not_found && !is_unreadable(bytes.error())) {
    return Failure(bytes.error());
  }
  const uint32_t crc = bytes.ok() ? crc32c(*bytes) : 0;
  if (side_file != nullptr && side_file->leader_epochs_crc == crc) {
    if (!bytes.ok()) return std::optional(LeaderEpochs());  // there were none
    if (auto lines = LeaderEpochs::decode(*bytes); lines.ok()) return std::optional(std::move(*lines));
  }
  if (side_file != nullptr) {
    directory.marks.hit(bytes.ok() ? Mark::epoch_checkpoint_damaged : Mark::epoch_checkpoint_missing);
  }
  return std::optional<LeaderEpochs>();
}

IoResult<std::unique_ptr<SegmentIndexes>> read_active_indexes(const PartitionDirectory& directory,
                                                              const PartitionCheckpoint& stop,
                                                              const SideFileContent& side_file) {
  const auto summary =
      std::find_if(side_file.segments.begin(), side_file.segments.end(), [&](const SegmentSummary& segment) {
        return segment.base == stop.active_base && segment.size == stop.active_size;
      });
  if (summary == side_file.segments.end()) return std::unique_ptr<SegmentIndexes>();
  return read_indexes(directory.disk, directory.marks, directory.name, *summary);
}

IoResult<std::optional<ProducerState>> read_snapshot(const PartitionDirectory& directory, Offset offset,
                                                     size_t producers_max) {
  const auto bytes =
      read_whole_file(directory.disk, directory.path(offset, kSnapshotSuffix), limits::kProducerSnapshotSizeMax);
  if (!bytes.ok() && !is_unreadable(bytes.error())) return Failure(bytes.error());
  auto state = ProducerState::decode_snapshot(offset, bytes.ok() ? BytesView(*bytes) : BytesView(), producers_max);
  return state.ok() ? std::optional(std::move(*state)) : std::nullopt;
}

}  // namespace ottla
