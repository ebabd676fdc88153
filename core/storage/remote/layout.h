// The sizes with which a broker writes a remote log. A reader takes any. Tests make them tiny.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/foundation/model/limits/units.h"

namespace ottla::remote {

struct Layout {
  int64_t block_size = limits::kMiB;
  int64_t object_size = 8 * limits::kMiB;
  // A page has at least two entries.
  size_t page_entry_count = 1024;
};

}  // namespace ottla::remote
