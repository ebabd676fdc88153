// A position in a partition, as a person names it.
#pragma once

#include <string>
#include <variant>

#include "core/base/time.h"
#include "core/model/ids.h"

namespace ottla::admin {

// An offset, or a timestamp as in ListOffsets, where earliest and latest are negative.
using OffsetSpec = std::variant<Timestamp, Offset>;

inline constexpr const char* kOffsetSpecHelp =
    "earliest, latest, an offset, a time ago (-1h; also s, m, d, w) or a date and time (2026-01-31T12:00, "
    "in local time or with Z).";

// Throws an Error that names the option if the text is not valid.
OffsetSpec parse_offset_spec(const std::string& option, const std::string& text);

}  // namespace ottla::admin
