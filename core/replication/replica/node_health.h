// The verdicts of a broker's health checks (core/broker/health), which it passes to its replicas in every turn. The
// checks own the lists, and keep them unchanged until the next turn.
#pragma once

#include <cstddef>
#include <span>

#include "core/foundation/model/ids.h"

namespace ottla {

struct NodeHealth {
  // False while the other nodes contradict this node's wall clock. Nothing is deleted by age then.
  bool is_clock_trusted = true;
  // If this broker is isolated, the list has the brokers that it cannot reach or that say it is fenced. They may have
  // newer metadata. The list is sorted.
  std::span<const BrokerId> cut_off_from{};
  // True if cut_off_from has changed since the previous turn.
  bool has_isolation_changed = false;
  // The indexes of the data directories that have less than half of their reserve left (disk_monitor.h).
  std::span<const size_t> critical_directories{};
};

}  // namespace ottla
