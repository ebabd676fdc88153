// Finds which bytes of a segment serve a read: the sparse offset index gives a position nearby, and a walk over batch
// headers finds the exact one. Only bytes that this process wrote or checked are looked at.
#pragma once

#include <cstdint>

#include "core/foundation/io/file.h"
#include "core/storage/log/log_types.h"
#include "core/storage/log/segment/segment.h"

namespace ottla {

enum class Lookup : uint8_t {
  found,
  // The segment has no batch in the requested offset range, or the first one is larger than the request allows.
  nothing,
  // A ColdRead must first fetch or check the bytes.
  cold,
};

struct SegmentSlice {
  int64_t position = 0;
  int64_t size = 0;
  Offset first_base;
};

// The segment's indexes must be in memory. `end` is the request's end offset, capped at the log end. Fails with
// short_read if batch headers are damaged.
IoResult<Lookup> find_slice(Segment& segment, const File& file, const ReadRequest& request, Offset end,
                            SegmentSlice& out);

}  // namespace ottla
