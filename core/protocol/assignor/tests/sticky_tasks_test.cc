#include "core/protocol/assignor/sticky_tasks.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

#include "core/foundation/base/prng.h"

namespace ottla::assignor::sticky_tasks_test {
namespace {

struct Application {
  std::vector<Subtopology> parts;
  std::vector<TaskMember> members = {};
  size_t standby_replicas = 0;

  void join(std::string_view process) { members.push_back({process, {}}); }
  // Returns how many active tasks were taken from their owners.
  size_t assign() {
    const std::vector<MemberTasks> given = sticky_tasks(parts, members, standby_replicas);
    size_t moved = 0;
    for (size_t i = 0; i < members.size(); ++i) {
      for (const Task& task : members[i].previous.active)
        moved += std::ranges::binary_search(given[i].active, task) ? 0 : 1;
      members[i].previous = given[i];
    }
    return moved;
  }
  [[nodiscard]] const MemberTasks& of(size_t member) const { return members[member].previous; }
};

void expect_valid(const Application& app) {
  std::map<Task, size_t> active;
  std::map<Task, std::set<std::string_view>> holders;
  std::set<std::string_view> processes;
  std::set<size_t> loads;
  for (const auto& [process, tasks] : app.members) {
    processes.insert(process);
    loads.insert(tasks.active.size());
    for (const Task& task : tasks.active) ++active[task];
    for (const auto* list : {&tasks.active, &tasks.standby}) {
      EXPECT_TRUE(std::ranges::is_sorted(*list));
      for (const Task& task : *list) EXPECT_TRUE(holders[task].insert(process).second) << "a process has a task twice";
    }
  }
  EXPECT_LE(*loads.rbegin() - *loads.begin(), 1U);
  for (uint32_t part = 0; part < app.parts.size(); ++part) {
    for (Task task{part, 0}; task.partition < app.parts[part].task_count; ++task.partition) {
      EXPECT_EQ(active[task], 1U);
      EXPECT_EQ(holders[task].size(),
                app.parts[part].is_stateful ? std::min(app.standby_replicas + 1, processes.size()) : 1);
      holders.erase(task);
    }
  }
  EXPECT_TRUE(holders.empty()) << "tasks that do not exist";
}

TEST(StickyTasks, random_changes_give_valid_assignments_and_move_only_what_the_balance_needs) {
  constexpr std::string_view kProcesses[] = {"p", "q", "r", "s"};
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    Application app{std::vector<Subtopology>(1 + prng.below(3))};
    app.join("p");
    for (int step = 0; step < 20; ++step) {
      if (step == 0 || prng.chance(1, 4)) {
        for (Subtopology& part : app.parts) part = {static_cast<int32_t>(prng.below(9)), prng.chance(2, 3)};
        app.standby_replicas = prng.below(3);
        app.assign();
      } else if (app.members.size() > 1 && prng.chance(1, 3)) {
        app.members.erase(app.members.begin() + static_cast<ptrdiff_t>(prng.below(app.members.size())));
        EXPECT_EQ(app.assign(), 0U);
      } else {
        app.join(kProcesses[prng.below(4)]);
        const size_t moved = app.assign();
        EXPECT_EQ(moved, app.members.back().previous.active.size());
      }
      expect_valid(app);
      EXPECT_EQ(Application(app).assign(), 0U);
    }
  }
}

TEST(StickyTasks, a_task_whose_owner_is_gone_goes_to_its_standby) {
  Application app{{{4, true}}, {{"p", {{{0, 0}}, {{0, 3}}}}, {"q", {{{0, 1}}, {{0, 2}}}}}, 1};
  app.assign();
  EXPECT_EQ(app.of(0).active, (std::vector<Task>{{0, 0}, {0, 3}}));
  EXPECT_EQ(app.of(1).active, (std::vector<Task>{{0, 1}, {0, 2}}));
}

TEST(StickyTasks, a_second_member_gets_half_of_each_subtopology) {
  Application app{{{2, false}, {2, true}}, {{"p", {}}}, 1};
  app.assign();
  app.join("q");
  app.assign();
  EXPECT_EQ(app.of(0), (MemberTasks{{{0, 0}, {1, 0}}, {{1, 1}}}));
  EXPECT_EQ(app.of(1), (MemberTasks{{{0, 1}, {1, 1}}, {{1, 0}}}));
}

TEST(StickyTasks, few_tasks_are_spread_over_the_processes) {
  Application app{{{2, false}}};
  for (const std::string_view process : {"p", "p", "q", "q"}) app.join(process);
  app.assign();
  EXPECT_EQ(app.of(0).active.size() + app.of(1).active.size(), 1U);
}

}  // namespace
}  // namespace ottla::assignor::sticky_tasks_test
