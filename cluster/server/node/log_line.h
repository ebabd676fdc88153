// Formats a line of the log, without the time.
//
//   logfmt   level=warn msg="segment quarantined" path=t-0/0.log offset=42
//   json     {"level":"warn","msg":"segment quarantined","path":"t-0/0.log","offset":42}
//
// In logfmt a text has quotes only where it would be ambiguous without them.
#pragma once

#include <string>
#include <string_view>

#include "core/foundation/base/log_sink.h"

namespace ottla {

enum class LogFormat : uint8_t { logfmt, json };

std::string log_line(LogFormat format, LogLevel level, std::string_view message, std::span<const LogField> fields);

// The level for a value of the setting ottla.log.level.
LogLevel log_level(std::string_view name);

}  // namespace ottla
