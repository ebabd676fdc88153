// Kafka's broker loggers: the resource of DescribeConfigs and IncrementalAlterConfigs by which an operator changes the
// log level of a running node. Ottla has one logger, root. As in Kafka, a change ends with the process.
#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "core/foundation/base/log_sink.h"

namespace ottla::broker_loggers {

inline constexpr int8_t kResourceType = 8;
inline constexpr int8_t kConfigSource = 6;
inline constexpr std::string_view kRoot = "root";
// The names are indexed by LogLevel.
inline constexpr std::string_view kLevelNames[] = {"DEBUG", "INFO", "WARN", "ERROR"};

// Parses any of Kafka's six log levels. TRACE maps to debug, and FATAL to error.
inline std::optional<LogLevel> read_level(std::string_view name) {
  if (name == "TRACE") return LogLevel::debug;
  if (name == "FATAL") return LogLevel::error;
  const auto* found = std::ranges::find(kLevelNames, name);
  return found == std::end(kLevelNames) ? std::nullopt : std::optional(static_cast<LogLevel>(found - kLevelNames));
}

}  // namespace ottla::broker_loggers
