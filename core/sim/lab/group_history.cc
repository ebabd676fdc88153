#include "core/sim/lab/group_history.h"

#include <set>

#include "core/foundation/model/topic_name.h"

namespace ottla::sim {

std::vector<TopicPartition> GroupHistory::partitions() const {
  std::set<std::string> topics;
  for (const auto& member : members_) {
    if (member->membership().group == group_) topics.insert(member->membership().topic);
  }
  std::vector<TopicPartition> found;
  for (const std::string& topic : topics) {
    const TopicImage* image = world_.image()->find_topic(topic);
    const size_t count = image == nullptr ? 0 : image->partitions.size();
    for (size_t i = 0; i < count; ++i) found.push_back({topic, PartitionIndex(static_cast<int32_t>(i))});
  }
  return found;
}

// A member that is paused may not know yet that another one has its partitions.
const LabMember* GroupHistory::owner(const TopicPartition& partition) const {
  const LabMember* paused_owner = nullptr;
  for (const auto& member : members_) {
    if (member->membership().group != group_ || member->consumer() == nullptr) continue;
    if (!member->consumer()->owns(partition)) continue;
    if (member->state() == LabMember::State::running) return member.get();
    paused_owner = member.get();
  }
  return paused_owner;
}

const GroupCoordinator* GroupHistory::coordinator() const {
  const Broker* leader = world_.leader_of({std::string(kOffsetsTopic), PartitionIndex(0)});
  return leader == nullptr ? nullptr : BrokerView(*leader).groups();
}

bool GroupHistory::has_coordinating_node() const {
  return world_.leader_of({std::string(kOffsetsTopic), PartitionIndex(0)}) != nullptr;
}

std::vector<std::string> GroupHistory::members() const {
  std::vector<std::string> found;
  const GroupCoordinator* group = coordinator();
  if (group == nullptr) return found;
  // The later processes of a worker have client ids such as billing-1'1.
  const auto add_name = [&](const std::string& id) { found.push_back(id.substr(0, id.find('\'', group_.size()))); };
  for_each_member(group->hard_state().consumers.members, group_,
                  [&](const std::string&, const ConsumerMember& member) { add_name(member.client_id); });
  const ClassicGroup* classic = group->classic_group(group_);
  if (classic == nullptr) return found;
  for (const auto& [id, member] : classic->members) add_name(member.client_id);
  return found;
}

const LabMember* GroupHistory::last_owner(const TopicPartition& partition) const {
  const auto found = last_owners_.find(partition);
  return found == last_owners_.end() ? nullptr : found->second;
}

std::optional<Offset> GroupHistory::committed(const TopicPartition& partition) const {
  const GroupCoordinator* group = coordinator();
  if (group == nullptr) return std::nullopt;
  const auto* found =
      group->hard_state().offsets.find_committed(OffsetKeyView(group_, partition.topic, partition.partition));
  return found == nullptr ? std::nullopt : std::optional(found->offset);
}

void GroupHistory::sample() {
  if (!world_.has_begun()) return;
  for (const TopicPartition& partition : partitions()) {
    const auto before = last_.find(partition);
    State now = before == last_.end() ? State() : before->second;
    now.member = owner(partition);
    if (now.member != nullptr) last_owners_[partition] = now.member;
    now.committed = committed(partition).value_or(now.committed);
    const Broker* leader = world_.leader_of(partition);
    const Replica* replica = leader == nullptr ? nullptr : BrokerView(*leader).replica(partition);
    if (replica != nullptr && replica->ready()) now.end = std::max(now.end, replica->high_watermark());
    if (before != last_.end() && before->second == now) continue;
    last_[partition] = now;
    rows_.push_back({world_.now(), partition, now});
  }
}

void GroupHistory::add(Table& table, const Row& row) {
  const State& state = row.state;
  table.add(ms_of(row.at), row.partition.topic, row.partition.partition,
            state.member == nullptr ? std::nullopt : std::optional(state.member->name()), state.committed, state.end,
            state.end - state.committed);
}

Table GroupHistory::table() const {
  using Kind = Table::Kind;
  Table table({{"ms", Kind::decimal},
               {"topic", Kind::text},
               {"partition", Kind::integer},
               {"member", Kind::text},
               {"committed", Kind::integer},
               {"end", Kind::integer},
               {"lag", Kind::integer}});
  for (const Row& row : rows_) add(table, row);
  for (const auto& [partition, state] : last_) add(table, {world_.now(), partition, state});
  return table;
}

}  // namespace ottla::sim
