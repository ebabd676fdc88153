#include "core/storage/log/files/segment_files.h"

#include <array>
#include <utility>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/log.h"
#include "core/storage/log/files/checkpoints.h"

namespace ottla {

std::string segment_file_path(const std::string& directory, Offset base, std::string_view suffix) {
  return directory + "/" + offset_file_name(base, suffix);
}

namespace {

// Reads an index file. Nothing where it is missing, or does not have the checksum that the side file gives.
IoResult<std::optional<Bytes>> read_checksummed(Disk& disk, Marks& marks, const std::string& path,
                                                const FileChecksum& sum, Mark damaged, size_t size_max) {
  if (sum.size == 0 && damaged == Mark::aborted_index_damaged) return std::optional<Bytes>(Bytes());
  auto bytes = read_whole_file(disk, path, size_max);
  if (!bytes.ok()) {
    if (bytes.error() == IoError::not_found) {
      marks.hit(Mark::missing_index);
    } else if (is_unreadable(bytes.error())) {
      marks.hit(damaged);
    } else {
      return Failure(bytes.error());
    }
    return std::optional<Bytes>();
  }
  if (EncodedIndexes::sum(*bytes) != sum) {
    marks.hit(damaged);
    return std::optional<Bytes>();
  }
  return std::optional<Bytes>(std::move(*bytes));
}

}  // namespace

IoResult<std::optional<AbortedIndex>> read_aborted_index(Disk& disk, Marks& marks, const std::string& directory,
                                                         const SegmentSummary& summary) {
  const Offset base = summary.base;
  OTTLA_TRY(const auto bytes,
            read_checksummed(disk, marks, segment_file_path(directory, base, kAbortedIndexSuffix),
                             summary.aborted_index, Mark::aborted_index_damaged, limits::kAbortedIndexSizeMax));
  if (!bytes.has_value()) return std::optional<AbortedIndex>();
  auto index = AbortedIndex::decode(base, summary.end, *bytes);
  if (index.ok()) return std::optional<AbortedIndex>(std::move(*index));
  marks.hit(Mark::aborted_index_damaged);
  return std::optional<AbortedIndex>();
}

IoResult<std::unique_ptr<SegmentIndexes>> read_indexes(Disk& disk, Marks& marks, const std::string& directory,
                                                       const SegmentSummary& summary) {
  const Offset base = summary.base;
  OTTLA_TRY(const auto index, read_checksummed(disk, marks, segment_file_path(directory, base, kIndexSuffix),
                                               summary.index, Mark::index_damaged, limits::kIndexFileSizeMax));
  if (!index.has_value()) return std::unique_ptr<SegmentIndexes>();
  OTTLA_TRY(const auto times,
            read_checksummed(disk, marks, segment_file_path(directory, base, kTimeIndexSuffix), summary.time_index,
                             Mark::time_index_damaged, limits::kIndexFileSizeMax));
  if (!times.has_value()) return std::unique_ptr<SegmentIndexes>();
  OTTLA_TRY(auto aborted, read_aborted_index(disk, marks, directory, summary));
  if (!aborted.has_value()) return std::unique_ptr<SegmentIndexes>();

  auto offsets = OffsetIndex::decode(base, summary.size, *index);
  auto timestamps = TimeIndex::decode(base, summary.end, *times);
  if (!offsets.ok() || !timestamps.ok()) {
    const bool ahead = (!offsets.ok() && offsets.error() == FormatError::beyond_log) ||
                       (!timestamps.ok() && timestamps.error() == FormatError::beyond_log);
    marks.hit(ahead ? Mark::index_ahead_of_log : Mark::index_damaged);
    return std::unique_ptr<SegmentIndexes>();
  }
  auto indexes = std::make_unique<SegmentIndexes>(base);
  indexes->offsets = std::move(*offsets);
  indexes->times = std::move(*timestamps);
  indexes->aborted = std::move(*aborted);
  return indexes;
}

EncodedIndexes EncodedIndexes::of(const SegmentIndexes& indexes) {
  EncodedIndexes encoded;
  BytesBuffer bytes;
  indexes.offsets.encode(bytes);
  encoded.index = bytes.freeze();
  indexes.times.encode(bytes);
  encoded.time_index = bytes.freeze();
  indexes.aborted.encode(bytes);
  encoded.aborted_index = bytes.freeze();
  return encoded;
}

FileChecksum EncodedIndexes::sum(const Bytes& bytes) {
  return {.size = static_cast<uint32_t>(bytes.size()), .crc = crc32c(bytes)};
}

IoResult<> unlink_if_exists(Disk& disk, const std::string& path) {
  const auto gone = disk.unlink(path);
  if (!gone.ok() && gone.error() != IoError::not_found) return gone;
  return {};
}

IoResult<> write_indexes(Disk& disk, const std::string& directory, Offset base, const EncodedIndexes& indexes,
                         bool durable) {
  const std::string aborted_path = segment_file_path(directory, base, kAbortedIndexSuffix);
  if (indexes.aborted_index.empty()) {
    OTTLA_TRY_DONE(unlink_if_exists(disk, aborted_path));
  } else {
    OTTLA_TRY_DONE(replace_file(disk, aborted_path, indexes.aborted_index));
  }
  const std::array<std::pair<std::string_view, const Bytes*>, 2> files{
      {{kIndexSuffix, &indexes.index}, {kTimeIndexSuffix, &indexes.time_index}}};
  for (const auto& [suffix, bytes] : files) {
    const std::string path = segment_file_path(directory, base, suffix);
    OTTLA_TRY_DONE(unlink_if_exists(disk, path));
    OTTLA_TRY(const FilePtr file, disk.create(path));
    OTTLA_TRY_DONE(file->write(0, *bytes));
    if (durable) OTTLA_TRY_DONE(file->sync());
  }
  return {};
}

IoResult<> unlink_segment(Disk& disk, const std::string& directory, Offset base) {
  // The .log file is deleted last, so that a crash half way leaves evidence of the segment.
  for (const std::string_view suffix :
       {kIndexSuffix, kTimeIndexSuffix, kAbortedIndexSuffix, kSnapshotSuffix, kLogSuffix}) {
    OTTLA_TRY_DONE(unlink_if_exists(disk, segment_file_path(directory, base, suffix)));
  }
  return {};
}

}  // namespace ottla
