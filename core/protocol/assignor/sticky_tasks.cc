#include "core/protocol/assignor/sticky_tasks.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "core/foundation/base/assert.h"

namespace ottla::assignor {
namespace {

// The numbers of tasks of members and of their processes, kept in order.
class TaskLoads {
 public:
  explicit TaskLoads(std::span<const TaskMember> members) : loads_(members.size()) {
    std::map<std::string_view, size_t> by_name;
    for (const TaskMember& member : members)
      process_of_.push_back(by_name.try_emplace(member.process, by_name.size()).first->second);
    processes_.resize(by_name.size());
    for (size_t member = 0; member < members.size(); ++member)
      processes_[process_of_[member]].members.emplace(0, member);
    for (size_t process = 0; process < processes_.size(); ++process) by_load_.insert(rank(process));
  }

  [[nodiscard]] size_t process_count() const { return processes_.size(); }
  [[nodiscard]] size_t process_of(size_t member) const { return process_of_[member]; }
  [[nodiscard]] size_t of(size_t member) const { return loads_[member]; }
  [[nodiscard]] size_t least_loaded_in(size_t process) const { return processes_[process].members.begin()->second; }
  // Tries the least loaded member of each process, the least loaded process first. One of them must fit.
  template <class Fits>
  [[nodiscard]] size_t least_loaded(Fits&& fits) const {
    for (const auto& [load, process] : by_load_) {
      if (fits(least_loaded_in(process))) return least_loaded_in(process);
    }
    OTTLA_UNREACHABLE("no member can take the task");
  }

  void add(size_t member) {
    Process& process = processes_[process_of_[member]];
    by_load_.erase(rank(process_of_[member]));
    process.members.erase({loads_[member], member});
    process.members.emplace(++loads_[member], member);
    ++process.load;
    by_load_.insert(rank(process_of_[member]));
  }

 private:
  struct Process {
    size_t load = 0;
    std::set<std::pair<size_t, size_t>> members;  // load and member
  };
  // The load for each member, as a fixed-point number.
  [[nodiscard]] std::pair<uint64_t, size_t> rank(size_t process) const {
    return {(uint64_t{processes_[process].load} << 32) / processes_[process].members.size(), process};
  }

  std::vector<size_t> loads_;
  std::vector<size_t> process_of_;
  std::vector<Process> processes_;
  std::set<std::pair<uint64_t, size_t>> by_load_;
};

class TaskAssignor {
 public:
  TaskAssignor(std::span<const Subtopology> subtopologies, std::span<const TaskMember> members)
      : member_count_(members.size()), loads_(members) {
    for (uint32_t index = 0; index < subtopologies.size(); ++index) {
      for (int32_t partition = 0; partition < subtopologies[index].task_count; ++partition)
        tasks_.push_back({.id = {index, partition}, .is_stateful = subtopologies[index].is_stateful});
    }
    for (size_t member = 0; member < members.size(); ++member) {
      record_previous(member, members[member].previous.active, &Placement::was_active);
      record_previous(member, members[member].previous.standby, &Placement::was_standby);
    }
    for (Placement& task : tasks_) by_partition_.push_back(&task);
    std::ranges::stable_sort(by_partition_, {}, [](const Placement* task) { return task->id.partition; });
  }

  void assign_active() {
    const size_t share = tasks_.size() / member_count_;
    size_t remainder = tasks_.size() % member_count_;  // so many members get one task more
    const auto fits = [&](size_t member) { return loads_.of(member) < share + (remainder > 0 ? 1 : 0); };
    const auto offer = [&](Placement& task, size_t member) {
      if (!task.members.empty() || !fits(member)) return;
      if (loads_.of(member) == share) --remainder;
      place(task, member);
    };
    offer_to_previous(&Placement::was_active, &Placement::was_standby, offer);
    for (Placement& task : tasks_) {
      if (task.members.empty()) offer(task, loads_.least_loaded(fits));
    }
  }

  void assign_standby(size_t standby_replicas) {
    const size_t standbys = std::min(standby_replicas, loads_.process_count() - 1);
    const auto stateful_count = static_cast<size_t>(std::ranges::count_if(tasks_, &Placement::is_stateful));
    const size_t share = (tasks_.size() + standbys * stateful_count + member_count_ - 1) / member_count_;
    const auto needs_more = [&](const Placement& task) { return task.is_stateful && task.members.size() <= standbys; };
    offer_to_previous(&Placement::was_standby, &Placement::was_active, [&](Placement& task, size_t member) {
      if (needs_more(task) && loads_.of(member) < share && !is_in_process_of(task, member)) place(task, member);
    });
    for (Placement& task : tasks_) {
      while (needs_more(task))
        place(task, loads_.least_loaded([&](size_t member) { return !is_in_process_of(task, member); }));
    }
  }

  [[nodiscard]] std::vector<MemberTasks> result() const {
    std::vector<MemberTasks> all(member_count_);
    for (const Placement& task : tasks_) {
      all[task.members.front()].active.push_back(task.id);
      for (size_t i = 1; i < task.members.size(); ++i) all[task.members[i]].standby.push_back(task.id);
    }
    return all;
  }

 private:
  struct Placement {
    Task id;
    bool is_stateful = false;
    std::vector<size_t> was_active = {};
    std::vector<size_t> was_standby = {};
    std::vector<size_t> members = {};  // the task is active on the first
  };
  using Previous = std::vector<size_t> Placement::*;

  void record_previous(size_t member, const std::vector<Task>& tasks, Previous list) {
    for (const Task& id : tasks) {
      const auto found = std::ranges::lower_bound(tasks_, id, {}, &Placement::id);
      if (found != tasks_.end() && found->id == id) ((*found).*list).push_back(member);
    }
  }

  // Offers the tasks to the members that had them, and then to other members of their processes.
  template <class Offer>
  void offer_to_previous(Previous first, Previous second, Offer&& offer) {
    const auto offer_all = [&](Previous list, bool to_process) {
      for (Placement* task : by_partition_) {
        for (const size_t member : task->*list)
          offer(*task, to_process ? loads_.least_loaded_in(loads_.process_of(member)) : member);
      }
    };
    for (const bool to_process : {false, true}) {
      offer_all(first, to_process);
      offer_all(second, to_process);
    }
  }

  [[nodiscard]] bool is_in_process_of(const Placement& task, size_t member) const {
    return std::ranges::any_of(task.members,
                               [&](size_t other) { return loads_.process_of(other) == loads_.process_of(member); });
  }
  void place(Placement& task, size_t member) {
    task.members.push_back(member);
    loads_.add(member);
  }

  size_t member_count_;
  TaskLoads loads_;
  std::vector<Placement> tasks_;  // ascending: dealing them out in this order spreads each subtopology
  // A member that keeps only its first tasks in this order keeps some of each subtopology.
  std::vector<Placement*> by_partition_;
};

}  // namespace

std::vector<MemberTasks> sticky_tasks(std::span<const Subtopology> subtopologies, std::span<const TaskMember> members,
                                      size_t standby_replicas) {
  if (members.empty()) return {};
  TaskAssignor assignor(subtopologies, members);
  assignor.assign_active();
  assignor.assign_standby(standby_replicas);
  return assignor.result();
}

}  // namespace ottla::assignor
