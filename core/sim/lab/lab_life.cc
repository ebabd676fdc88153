// Lives of the simulator's own tests, and what happened in them or in the lab.
#include "core/sim/lab/lab.h"
#include "core/sim/world/lives.h"

namespace ottla::sim {

LabResult<std::string> Lab::live(Step& step) {
  WorkloadRun life{.name = step.word("the name of a life"), .replication_factor = 1};
  const size_t count = world_.node_count();
  life.replication_factor = static_cast<int>(step.whole("copies", default_replication_factor(count), 1, static_cast<int64_t>(count)));
  const RunFunction live = find_workload(life.name);
  if (live == nullptr) {
    std::vector<std::string> names;
    for (const Workload& one : all_workloads()) names.emplace_back(one.name);
    step.refuse("there is no life " + life.name + "; there is " + listed(names));
  }
  OTTLA_TRY_DONE(step.end());
  const RunOutcome outcome =
      live(options_.seed, {.machine_count = count, .replication_factor = life.replication_factor, .trace = options_.trace});
  workload_run_ = std::move(life);
  if (outcome.violation.empty()) return "Every promise was kept: " + outcome.text() + ".";
  return "A promise was broken: " + outcome.violation + "\n" + outcome.diagnostics;
}

// Everything is lived once more, because a lab keeps no such lines by itself.
LabResult<Table> Lab::events(Step& step) {
  const bool all = step.yes("all", false);
  OTTLA_TRY_DONE(step.end());
  Table table({{"ms", Table::Kind::decimal}, {"who", Table::Kind::text}, {"what", Table::Kind::text}});
  LabOptions options = options_;
  const Lab* again = nullptr;
  bool is_over = false;
  options.trace = [&](const TraceLine& line) {
    if (is_over || (!all && is_message(line))) return;
    const Duration at = workload_run_ ? line.at - Instant() : again == nullptr ? Duration() : again->now();
    table.add(ms_of(at), line.who, line.what);
  };
  if (workload_run_) {
    (void)find_workload(workload_run_->name)(
        options.seed, {.machine_count = world_.node_count(), .replication_factor = workload_run_->replication_factor, .trace = options.trace});
    return table;
  }
  const auto then = replay(options, now(), [&](const Lab& opened) { again = &opened; });
  OTTLA_ASSERT(then.ok());
  for (const Taken& taken : taken_) {  // replay() stops before the steps of this very moment
    if (!taken.before_begin && taken.at == now()) (void)(*then)->act(taken.line);
  }
  is_over = true;  // the other lab tells how it ends
  return table;
}

}  // namespace ottla::sim
