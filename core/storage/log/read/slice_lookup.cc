#include "core/storage/log/read/slice_lookup.h"

#include <algorithm>
#include <optional>

#include "core/foundation/base/crc32c.h"
#include "core/storage/log/read/batch_header_iterator.h"

namespace ottla {

namespace {

struct Located {
  int64_t position = 0;
  // The size of the batch that was found, or 0 if the segment ended first.
  int64_t size = 0;
  Offset base;
};

// One lookup, which looks only at the bytes that are `trusted`.
struct SliceSearch {
  const Segment& segment;
  const File& file;
  const ReadRequest& request;
  const ByteRanges& trusted;
  bool may_block = false;

  // At or before the batch that holds `offset`.
  [[nodiscard]] int64_t floor(Offset offset) const {
    const auto known = segment.find_latest(offset);
    return known ? *known : segment.content().indexes()->offsets.floor(offset).position;
  }

  // The batch that holds `offset`, or the first after it. Nothing if it is not trusted.
  [[nodiscard]] IoResult<std::optional<Located>> locate(Offset offset, int64_t start) const {
    // The header is read even if the place is known: after a failed sync the file may have lost it.
    const int64_t trusted_end = trusted.covered_until(start);
    BatchHeaderIterator walk(file, start, trusted_end, may_block);
    BatchHeaderIterator::Header header;
    while (true) {
      OTTLA_TRY(const bool more, walk.next(header));
      if (!more) break;
      if (header.last >= offset) return std::optional(Located{header.position, header.size, header.base});
    }
    if (trusted_end < segment.size()) return std::optional<Located>();
    return std::optional(Located{.position = segment.size(), .size = 0, .base = segment.end()});
  }

  // The last boundary between two batches at or below `limit`, from the one at `from` on.
  [[nodiscard]] IoResult<int64_t> boundary_below(int64_t from, int64_t limit) const {
    const int64_t start = std::max(segment.content().indexes()->offsets.floor_position(limit).position, from);
    BatchHeaderIterator walk(file, start, trusted.covered_until(start), may_block);
    BatchHeaderIterator::Header header;
    int64_t boundary = start;
    while (boundary < limit) {
      OTTLA_TRY(const bool more, walk.next(header));
      if (!more || header.position + header.size > limit) break;
      boundary = header.position + header.size;
    }
    return boundary;
  }

  IoResult<Lookup> run(Offset end, SegmentSlice& out) const {
    OTTLA_TRY(const auto first, locate(request.offset, floor(request.offset)));
    if (!first.has_value()) return Lookup::cold;
    if (first->size == 0 || first->base >= end) return Lookup::nothing;

    int64_t last = trusted.covered_until(first->position);
    // The end matters only if the slice could reach it. No cold read would check the bytes of one that is further away.
    const int64_t end_floor = end < segment.end() ? floor(end) : last;
    if (end_floor < last && end_floor - first->position <= request.size_max) {
      OTTLA_TRY(const auto beyond, locate(end, end_floor));
      if (beyond.has_value()) last = beyond->position;
    }
    if (last <= first->position) return Lookup::nothing;
    if (last - first->position > request.size_max) {
      if (first->size >= request.size_max) {
        if (first->size > request.size_max && !request.at_least_one) return Lookup::nothing;
        last = first->position + first->size;
      } else {
        OTTLA_TRY(last, boundary_below(first->position, first->position + request.size_max));
      }
    }
    out = {.position = first->position, .size = last - first->position, .first_base = first->base};
    // Only headers were looked at so far. Batches that were just written are in memory. For the others, the socket that
    // sends them must not wait, and must not get them from the disk unchecked.
    const bool is_new = segment.dirty && segment.find_latest(request.offset).has_value();
    return may_block || is_new || is_cached(file, out.position, out.size) ? Lookup::found : Lookup::cold;
  }
};

// A cold read has checked this place. Since then its bytes have left memory, or another job has begun to read near them.
// A second cold read could end the same way, so the caller waits for the device, and the bytes are checked here. Damage
// counts as cold: the next cold read reports it.
IoResult<Lookup> find_and_check(Segment& segment, const File& file, const ReadRequest& request, Offset end,
                                SegmentSlice& out) {
  const SliceSearch search{segment, file, request, segment.verified(), true};
  const int64_t start = search.floor(request.offset);
  segment.expect_disk_read(start, request.size_max);
  OTTLA_TRY(const Lookup found, search.run(end, out));
  BytesBuffer bytes;
  for (int64_t position = start; found == Lookup::found && position < out.position + out.size;) {
    const ChunkChecksums::Chunk chunk = segment.content().checksums().chunk_at(position).value();
    bytes.resize(static_cast<size_t>(chunk.end - chunk.start));
    OTTLA_TRY_DONE(read_exactly(file, chunk.start, {bytes.data(), bytes.size()}));
    if (crc32c(bytes.view()) != chunk.crc) return Lookup::cold;
    segment.verify(chunk.start, chunk.end);
    position = chunk.end;
  }
  return found;
}

}  // namespace

IoResult<Lookup> find_slice(Segment& segment, const File& file, const ReadRequest& request, Offset end,
                            SegmentSlice& out) {
  const auto found = SliceSearch{segment, file, request, segment.resident()}.run(end, out);
  const bool is_cold = found.ok() ? *found == Lookup::cold : found.error() == IoError::would_block;
  if (!is_cold) return found;
  return request.may_block ? find_and_check(segment, file, request, end, out) : Lookup::cold;
}

}  // namespace ottla
