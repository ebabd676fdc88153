// Positions in a partition as the command line takes them: those of cluster/clients/admin, and the forms of kcat and rpk.
// Both functions throw an error that names the option.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/offset_spec.h"

namespace ottla::cli {

// It adds start, beginning, end, and @ before a Unix time in seconds or milliseconds.
admin::OffsetSpec read_position(const std::string& option, const std::string& text);

struct PositionRange {
  std::optional<admin::OffsetSpec> start;
  std::optional<admin::OffsetSpec> end;
  int64_t shift = 0;  // offsets to add to the start
};
inline constexpr const char* kOffsetOptionHelp =
    "beginning, end, an offset, -N before the end, +N after the beginning, FIRST:END, or s@MS and e@MS for the start "
    "and stop times";
// The values of --offset.
PositionRange read_offset_options(const std::vector<std::string>& values);

}  // namespace ottla::cli
