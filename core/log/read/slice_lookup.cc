#include "core/log/read/slice_lookup.h"

#include <algorithm>

#include "core/log/read/batch_header_iterator.h"

namespace ottla {

namespace {

struct Located {
  int64_t position = 0;
  int64_t size = 0;  // of the batch found; 0: the segment ended before one was
  Offset base;
};

// How far the bytes from `position` on are known to be good.
int64_t readable_end(const Segment& segment, int64_t position) { return segment.verified().covered_until(position); }

// The batch that holds `offset`, or the first after it.
IoResult<Lookup> locate(const Segment& segment, const File& file, Offset offset, bool may_block, Located& out) {
  // The header is read even if the place is known: after a failed sync the file may have lost it.
  const auto known = segment.find_latest(offset);
  const int64_t start = known ? *known : segment.content().indexes()->offsets.floor(offset).position;
  const int64_t covered_until = readable_end(segment, start);
  BatchHeaderIterator walk(file, start, covered_until, may_block);
  BatchHeaderIterator::Header header;
  while (true) {
    OTTLA_TRY(const bool more, walk.next(header));
    if (!more) break;
    if (header.last < offset) continue;
    out = {.position = header.position, .size = header.size, .base = header.base};
    return Lookup::found;
  }
  if (covered_until < segment.size()) return Lookup::cold;
  out = {.position = segment.size(), .size = 0, .base = segment.end()};
  return Lookup::found;
}

// The last boundary between two batches at or below `limit`, from the one at `from` on.
IoResult<int64_t> boundary_below(const Segment& segment, const File& file, int64_t from, int64_t limit,
                                 bool may_block) {
  const int64_t start = std::max(segment.content().indexes()->offsets.floor_position(limit).position, from);
  BatchHeaderIterator walk(file, start, readable_end(segment, start), may_block);
  BatchHeaderIterator::Header header;
  int64_t boundary = start;
  while (boundary < limit) {
    OTTLA_TRY(const bool more, walk.next(header));
    if (!more || header.position + header.size > limit) break;
    boundary = header.position + header.size;
  }
  return boundary;
}

IoResult<Lookup> search(const Segment& segment, const File& file, const ReadRequest& request, Offset end,
                        SegmentSlice& out) {
  Located first;
  OTTLA_TRY(Lookup lookup, locate(segment, file, request.offset, request.may_block, first));
  if (lookup == Lookup::cold) return lookup;
  if (first.size == 0 || first.base >= end) return Lookup::nothing;

  int64_t last = readable_end(segment, first.position);
  if (end < segment.end()) {
    Located beyond;
    OTTLA_TRY(lookup, locate(segment, file, end, request.may_block, beyond));
    if (lookup == Lookup::cold) return lookup;
    last = std::min(last, beyond.position);
  }
  if (last <= first.position) return Lookup::nothing;
  if (last - first.position > request.size_max) {
    if (first.size >= request.size_max) {
      if (first.size > request.size_max && !request.at_least_one) return Lookup::nothing;
      last = first.position + first.size;
    } else {
      OTTLA_TRY(last,
                boundary_below(segment, file, first.position, first.position + request.size_max, request.may_block));
    }
  }
  out = {.position = first.position, .size = last - first.position, .first_base = first.base};
  // Only headers were looked at so far. Unsynced bytes are in memory; for the rest, the socket that sends them must not
  // wait.
  const bool in_memory = request.may_block || segment.dirty || is_cached(file, out.position, out.size);
  return in_memory ? Lookup::found : Lookup::cold;
}

}  // namespace

IoResult<Lookup> find_slice(const Segment& segment, const File& file, const ReadRequest& request, Offset end,
                            SegmentSlice& out) {
  const auto found = search(segment, file, request, end, out);
  if (!found.ok() && found.error() == IoError::would_block) return Lookup::cold;
  return found;
}

}  // namespace ottla
