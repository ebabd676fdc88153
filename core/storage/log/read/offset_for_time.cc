#include "core/storage/log/read/offset_for_time.h"

#include <algorithm>

#include "core/foundation/base/crc32c.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/files/segment_files.h"

namespace ottla {

Job::Step OffsetForTime::step() {
  if (part_ == parts_.size()) return Step::done;
  Part& part = parts_[part_];
  const Step step = checksums_.has_value() ? search_chunk(part) : begin_part(part);
  if (step == Step::more || search_.is_over() || has_failed()) return step;
  part.file.reset();
  ++part_;
  checksums_.reset();
  return part_ < parts_.size() ? Step::more : Step::done;
}

Timestamp OffsetForTime::latest_indexed_timestamp(const SegmentIndexes& indexes, Offset start, Offset end) {
  // If the segment begins below `start`, the entry may be about a record that is also below.
  return indexes.times.base() < start ? Timestamp::none() : indexes.times.below(end).timestamp;
}

int64_t OffsetForTime::search_start(const SegmentIndexes& indexes, Timestamp timestamp) {
  return indexes.offsets.floor(indexes.times.before(timestamp).offset).position;
}

Job::Step OffsetForTime::begin_part(Part& part) {
  if (part.summary.largest_timestamp < search_.timestamp()) return Step::done;
  if (part.file == nullptr) {
    auto file = disk_.open(segment_file_path(directory_, part.summary.base, kLogSuffix), Access::read);
    if (!file.ok()) {
      error_ = file.error();
      return Step::done;
    }
    part.file = std::move(*file);
  }
  checksums_ = ChunkChecksums::of(part.summary.chunks);
  if (!part.start.has_value()) {
    // Without indexes the search begins at the front, which is slower and just as right.
    auto indexes = read_indexes(disk_, marks_, directory_, part.summary);
    if (!indexes.ok()) {
      error_ = indexes.error();
      return Step::done;
    }
    part.start = 0;
    if (*indexes != nullptr) {
      search_.note_timestamp(latest_indexed_timestamp(**indexes, search_.start(), search_.end()));
      part.start = search_start(**indexes, search_.timestamp());
    }
  }
  position_ = *part.start;
  return position_ < part.summary.size ? Step::more : Step::done;
}

Job::Step OffsetForTime::search_chunk(const Part& part) {
  const auto chunk = checksums_->chunk_at(position_);
  const std::string path = segment_file_path(directory_, part.summary.base, kLogSuffix);
  if (!chunk.has_value()) {
    damage_ = "no checksum for " + path + " at " + std::to_string(position_);
    return Step::done;
  }
  buffer_.resize(static_cast<size_t>(chunk->end - chunk->start));
  const auto count = part.file->read(chunk->start, {buffer_.data(), buffer_.size()});
  if (!count.ok()) {
    error_ = count.error();
    return Step::done;
  }
  if (*count < buffer_.size() || crc32c(buffer_.view()) != chunk->crc) {
    damage_ = "checksum does not match in " + path + " after byte " + std::to_string(chunk->start);
    return Step::done;
  }
  search_.search(buffer_.view().from(static_cast<size_t>(position_ - chunk->start)), scratch_, is_cancelled());
  if (search_.failed() == RecordSearch::Failed::malformed) damage_ = "batch malformed in " + directory_;
  if (search_.is_over()) return Step::done;
  position_ = chunk->end;
  return position_ < part.summary.size ? Step::more : Step::done;
}

}  // namespace ottla
