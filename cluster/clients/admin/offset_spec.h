// A position in a partition, as a person names it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla::admin {

// An offset, or a timestamp as in ListOffsets, where earliest and latest are negative.
using OffsetSpec = std::variant<Timestamp, Offset>;

inline constexpr const char* kOffsetSpecHelp =
    "earliest, latest, an offset, a relative time (-1h; also s, m, d, w) or a date and time (2026-01-31T12:00, in "
    "local time or with Z).";

// "90s", "5m", "1h", "30d" or "2w".
std::optional<Duration> parse_duration(std::string text);

inline constexpr const char* kMomentHelp =
    std::string_view(kOffsetSpecHelp).substr(std::string_view(kOffsetSpecHelp).find("a relative time")).data();
std::optional<Timestamp> parse_moment(const std::string& text);

// Throws an Error that names the option if the text is not valid.
OffsetSpec parse_offset_spec(const std::string& option, const std::string& text);

}  // namespace ottla::admin
