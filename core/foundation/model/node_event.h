// The log lines that programs read, too: the simulator's checkers judge and count them. Each is declared once, in
// node_events.inc, so its wording can change without turning a check off.
//
//   report_event(sink, NodeEvent::replica_repaired, {{"partition", partition.text()}});
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string_view>

#include "core/foundation/base/log_sink.h"

namespace ottla {

enum class NodeEvent : uint8_t {
#define OTTLA_EVENT(name, level, message) name,
#include "core/foundation/model/node_events.inc"
#undef OTTLA_EVENT
};

struct NodeEventInfo {
  std::string_view name;
  LogLevel level;
  std::string_view message;
};
inline constexpr NodeEventInfo kNodeEvents[] = {
#define OTTLA_EVENT(name, level, message) {#name, LogLevel::level, message},
#include "core/foundation/model/node_events.inc"
#undef OTTLA_EVENT
};

// The field `why` of stray_set_aside, if the metadata do not have the partition.
inline constexpr std::string_view kNoSuchPartition = "no such partition";
// The field `why` of isr_shrunk, if the leader has not asked for it.
inline constexpr std::string_view kRemovedByController = "its node or its disk is unavailable, or it was reassigned";

inline void report_event(LogSink& sink, NodeEvent event, std::initializer_list<LogField> fields = {}) {
  const NodeEventInfo& info = kNodeEvents[static_cast<size_t>(event)];
  if (sink.is_enabled(info.level)) sink.write(info.level, info.message, {fields.begin(), fields.size()});
}

// For a sink: the event that it has been given. Nothing for an ordinary log line.
constexpr std::optional<NodeEvent> find_node_event(std::string_view message) {
  for (size_t index = 0; index < std::size(kNodeEvents); ++index) {
    if (kNodeEvents[index].message == message) return static_cast<NodeEvent>(index);
  }
  return std::nullopt;
}

}  // namespace ottla
