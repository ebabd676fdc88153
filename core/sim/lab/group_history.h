// Who read each partition of a topic for a group, and how far the group was, from the beginning until now.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/sim/lab/lab_member.h"

namespace ottla::sim {

using LabMembers = std::list<std::unique_ptr<LabMember>>;

class GroupHistory {
 public:
  // The members of all groups, which outlive this.
  GroupHistory(LabWorld& world, const LabMembers& members, std::string group)
      : world_(world), members_(members), group_(std::move(group)) {}

  [[nodiscard]] const std::string& group() const { return group_; }
  // Samples the current state. A row is kept if it differs from the last one.
  void sample();
  // A row for each change, and one from now for each partition.
  [[nodiscard]] Table table() const;
  // The member that has the partition; null: nobody reads it.
  [[nodiscard]] const LabMember* owner(const TopicPartition& partition) const;
  // The group's committed offset, as its coordinator has it; nothing if it has committed nothing there.
  [[nodiscard]] std::optional<Offset> committed(const TopicPartition& partition) const;
  [[nodiscard]] std::vector<TopicPartition> partitions() const;
  // The names of the members that the coordinator knows. One that has started again may be there twice.
  [[nodiscard]] std::vector<std::string> members() const;
  // Without a coordinator, members() is empty and committed() is unknown.
  [[nodiscard]] bool has_coordinator() const { return coordinator() != nullptr; }
  // Whether a running node is in charge of the group. It may still have to load it.
  [[nodiscard]] bool has_coordinating_node() const;
  // The member that has the partition, or else had it last; null if none ever had it.
  [[nodiscard]] const LabMember* last_owner(const TopicPartition& partition) const;

 private:
  struct State {
    const LabMember* member = nullptr;
    Offset committed{0};
    Offset end{0};
    friend bool operator==(const State&, const State&) = default;
  };
  struct Row {
    Duration at;
    TopicPartition partition;
    State state;
  };
  static void add(Table& table, const Row& row);
  [[nodiscard]] const GroupCoordinator* coordinator() const;

  LabWorld& world_;
  const LabMembers& members_;
  const std::string group_;
  std::vector<Row> rows_;
  std::map<TopicPartition, State> last_;
  std::map<TopicPartition, const LabMember*> last_owners_;
};

}  // namespace ottla::sim
