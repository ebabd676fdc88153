// The sticky task assignor of streams groups (KIP-1071), as a pure function.
//
// Every task is active on one member, and the members' numbers of active tasks differ by at most one. Within that share
// a task stays with its owner. Otherwise it goes to a process that has its state, and else to the process with the
// least load for each member.
//
// A stateful task also has standby tasks, as far as there are processes for them. A process never has a task twice,
// because its members share one state directory.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace ottla::assignor {

struct Subtopology {
  int32_t task_count = 0;
  bool is_stateful = false;
};

struct Task {
  uint32_t subtopology = 0;  // a place in the caller's array
  int32_t partition = 0;
  friend auto operator<=>(const Task&, const Task&) = default;
};

struct MemberTasks {
  std::vector<Task> active;
  std::vector<Task> standby;
  friend bool operator==(const MemberTasks&, const MemberTasks&) = default;
};

struct TaskMember {
  std::string_view process;
  MemberTasks previous;  // in any order; tasks that do not exist are ignored
};

// The tasks of each member, ascending. Ties go to the member that stands first.
std::vector<MemberTasks> sticky_tasks(std::span<const Subtopology> subtopologies, std::span<const TaskMember> members,
                                      size_t standby_replicas);

}  // namespace ottla::assignor
