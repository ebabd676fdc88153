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
  nothing,  // no batch there below the end, or it is larger than what was asked for
  cold,     // the bytes must be fetched or checked first: a ColdRead does that
};

struct SegmentSlice {
  int64_t position = 0;
  int64_t size = 0;
  Offset first_base;  // of the first batch
};

// The segment has its indexes. `end` is the request's, and at most the log end. Fails with short_read where headers are
// damaged.
IoResult<Lookup> find_slice(Segment& segment, const File& file, const ReadRequest& request, Offset end,
                            SegmentSlice& out);

}  // namespace ottla
