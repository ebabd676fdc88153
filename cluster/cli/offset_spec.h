// A place in a topic, as people write it on the command line.
#pragma once

#include <string>
#include <variant>

#include "core/base/time.h"
#include "core/model/ids.h"

namespace ottla::cli {

// An offset, or a moment as ListOffsets takes it: the start and the end of a partition have negative ones.
using Place = std::variant<Timestamp, Offset>;

inline constexpr const char* kPlaceHelp =
    "start, end, an offset, a time ago (-1h; also s, m, d, w) or a moment (2026-01-31T12:00, in local time or with Z).";

// Throws a Complaint that names the option if the text is no place.
Place read_place(const std::string& option, const std::string& text);

}  // namespace ottla::cli
