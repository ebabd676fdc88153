#include "core/storage/log/files/checksums.h"

#include <algorithm>

#include "core/foundation/base/crc32c.h"

namespace ottla {

void ChunkChecksums::append_batch(BytesView head, uint32_t crc, int64_t size) {
  const int64_t tail_size = size - static_cast<int64_t>(head.size());
  OTTLA_ASSERT(tail_size >= 0, size, head.size());
  extend(crc32c_combine(crc32c_extend(open_.crc, head), crc, static_cast<uint64_t>(tail_size)), size);
}

void ChunkChecksums::append_bytes(BytesView batch) {
  extend(crc32c_extend(open_.crc, batch), static_cast<int64_t>(batch.size()));
}

void ChunkChecksums::extend(uint32_t crc, int64_t size) {
  OTTLA_ASSERT(size <= UINT32_MAX - int64_t{open_.end}, size, open_.end);
  open_ = {static_cast<uint32_t>(open_.end + size), crc};
  if (open_.end - closed_end() < kChunkSize) return;
  close_chunk();
}

void ChunkChecksums::close_chunk() {
  closed_crc_ = crc();
  closed_.push_back(open_);
  open_.crc = 0;
}

std::optional<ChunkChecksums::Chunk> ChunkChecksums::chunk_at(int64_t position) const {
  OTTLA_ASSERT(position >= 0, position);
  if (position >= covered_end()) return std::nullopt;
  const auto chunk = std::partition_point(closed_.begin(), closed_.end(),
                                          [&](const ChunkChecksum& sum) { return int64_t{sum.end} <= position; });
  if (chunk == closed_.end()) return Chunk{closed_end(), open_.end, open_.crc};
  return Chunk{chunk == closed_.begin() ? 0 : std::prev(chunk)->end, chunk->end, chunk->crc};
}

uint32_t ChunkChecksums::crc() const {
  if (closed_.empty()) return open_.crc;
  return crc32c_combine(closed_crc_, open_.crc, static_cast<uint64_t>(open_.end - closed_end()));
}

std::vector<ChunkChecksum> ChunkChecksums::all() const {
  std::vector<ChunkChecksum> checksums = closed_;
  if (open_.end > closed_end()) checksums.push_back(open_);
  return checksums;
}

ChunkChecksums ChunkChecksums::of(const std::vector<ChunkChecksum>& checksums) {
  ChunkChecksums result;
  result.closed_.reserve(checksums.size());
  for (const ChunkChecksum& chunk : checksums) {
    result.open_ = chunk;
    if (&chunk != &checksums.back() || chunk.end - result.closed_end() >= kChunkSize) result.close_chunk();
  }
  return result;
}

}  // namespace ottla
