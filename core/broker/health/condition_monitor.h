// Detects the conditions of this node, which are the problems listed in core/foundation/model/conditions.inc, and logs
// when they begin and end.
//
// A check is a function that inspects the node and raises the conditions that it finds. It keeps no state, and a
// condition ends when its check no longer raises it. All checks run about once a second, and on request. A node with
// many replicas runs them less often, so that they take only a small part of its time however often they are requested.
#pragma once

#include <array>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/condition.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log_number.h"

namespace ottla {

class HealthModule;
class PeerRequests;

class ConditionSet {
 public:
  // Raises a condition. The first call for a condition provides the {subject} and the {detail} of its texts. Later
  // calls add to its count and its list of subjects.
  void raise(Condition condition, std::string_view subject = {}, std::string_view detail = {});
  // Returns how long a log has shown this symptom without interruption and with an unchanged `position`. Time in which
  // the process was paused does not count.
  Duration observe(Condition symptom, LogNumber log, Offset position);

 private:
  friend class ConditionMonitor;

  struct Raised {
    int64_t count = 0;
    std::vector<std::string> subjects;
    std::string detail;
  };
  struct Symptom {
    Offset position;
    Duration duration;
    bool is_observed = true;
  };

  std::array<Raised, std::size(kConditions)> raised_;
  std::map<std::pair<Condition, LogNumber>, Symptom> symptoms_;
  Duration since_last_run_;
};

#define OTTLA_CONDITION(code, check, severity, scope, problem, remedy) void check(const HealthModule&, ConditionSet&);
#include "core/foundation/model/conditions.inc"
#undef OTTLA_CONDITION

// Returns "8 days", "3 hours" or "90 seconds", for the details of conditions.
std::string rough_duration_text(Duration duration);

class ConditionMonitor {
 public:
  // Both arguments must outlive this object.
  ConditionMonitor(const HealthModule& node, PeerRequests& peers);

  // The monitor needs no deadline, because heartbeats wake the event loop often enough.
  void tick();
  // Returns the current conditions in the order of conditions.inc.
  std::vector<ConditionReport> reports();

 private:
  // Estimates how long one run of the checks takes.
  [[nodiscard]] Duration cost() const;
  [[nodiscard]] Duration interval() const;
  void refresh();
  [[nodiscard]] ConditionReport report_of(size_t row) const;

  const HealthModule& node_;
  ConditionSet found_;
  Instant checked_at_ = Instant::never();
  Instant next_log_;
  std::array<int64_t, std::size(kConditions)> logged_counts_{};
};

}  // namespace ottla
