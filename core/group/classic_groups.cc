#include "core/group/classic_groups.h"

#include "core/group/group_records.h"

namespace ottla {

const ClassicGroup* ClassicGroups::find(std::string_view group) const {
  const auto found = soft_.groups.find(group);
  return found == soft_.groups.end() ? nullptr : &found->second;
}

ClassicGroup* ClassicGroups::find_mutable(std::string_view group) {
  const auto found = soft_.groups.find(group);
  return found == soft_.groups.end() ? nullptr : &found->second;
}

bool ClassicGroups::is_empty(std::string_view group) const {
  const ClassicGroup* found = find(group);
  return found == nullptr || found->state == ClassicGroupState::empty;
}

void ClassicGroups::describe(const ClassicGroup& group, wire::Arena& arena, wire::DescribeGroupsResponse::Group& out) {
  const bool stable = group.state == ClassicGroupState::stable;
  out.group_state = text(group.state);
  if (group.protocol_type) out.protocol_type = std::string_view(*group.protocol_type);
  if (stable) out.protocol_data = std::string_view(*group.protocol);
  const auto members = arena.array<wire::DescribeGroupsResponse::Member>(group.members.size());
  size_t at = 0;
  for (const auto& [id, member] : group.members) {
    auto& one = members[at++];
    one.member_id = std::string_view(id);
    if (member.instance) one.group_instance_id = wire::String(std::string_view(*member.instance));
    one.client_id = std::string_view(member.client_id);
    one.client_host = std::string_view(member.client_host);
    if (!stable) continue;
    one.member_metadata = BytesView::of(member.metadata(*group.protocol));
    one.member_assignment = BytesView::of(member.assignment);
  }
  out.members = members;
}

// --- Groups that go

ErrorCode ClassicGroups::remove(std::string_view group) {
  const std::string id(group);
  if (hard_.classic.find(id) != nullptr) {
    CoordinatorRecords records;
    add_classic_tombstone(records, id);
    if (const ErrorCode error = journal_.write(records); error != ErrorCode::none) return error;
  }
  if (find(id) != nullptr) drop(id);
  return ErrorCode::none;
}

void ClassicGroups::on_upgrade(std::string_view group) {
  const std::string id(group);
  for (auto& [member_id, member] : find_mutable(id)->members) {
    refuse_member(member, member_id, ErrorCode::rebalance_in_progress);
  }
  drop(id);
}

void ClassicGroups::on_downgrade(ClassicGroup group) {
  const std::string id = group.id();
  ClassicGroup& added = soft_.groups.insert_or_assign(id, std::move(group)).first->second;
  prepare_rebalance(added, "the group changed to the classic protocol");
  schedule(added);
}

void ClassicGroups::drop_if_unused(const std::string& id) {
  const ClassicGroup* group = find(id);
  if (group == nullptr || !group->members.empty() || !group->pending.empty()) return;
  if (hard_.classic.find(id) == nullptr) drop(id);
}

void ClassicGroups::drop(const std::string& id) {
  const ClassicGroup& group = *find(id);
  if (group.wake != Instant::never()) soft_.due.erase({group.wake, id});
  soft_.groups.erase(id);
}

// --- Soft state

void ClassicGroups::loaded(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  soft_ = Soft();
  hard_.classic.for_each([&](const std::string& id, const ClassicGroupRecordPtr& written) {
    schedule(soft_.groups.try_emplace(id, id, *written, now_).first->second);
    return true;
  });
}

void ClassicGroups::refuse_waiting(ErrorCode why) {
  for (auto& [id, group] : soft_.groups) {
    for (auto& [member_id, member] : group.members) {
      if (member.joining != nullptr) std::exchange(member.joining, nullptr)->refuse(why);
      if (member.syncing != nullptr) std::exchange(member.syncing, nullptr)->refuse(why);
    }
  }
}

void ClassicGroups::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  while (!soft_.due.empty() && soft_.due.begin()->first <= now_) {
    const std::string id = soft_.due.begin()->second;
    ClassicGroup& group = *find_mutable(id);
    soft_.due.erase(soft_.due.begin());
    group.wake = Instant::never();
    check_timeouts(group);
    schedule(group);
    drop_if_unused(id);
  }
}

// A deadline that moved to a later time stays in the list. The group is looked at too early then, and scheduled again.
void ClassicGroups::schedule(ClassicGroup& group) {
  const Instant at = group.next_deadline();
  if (at >= group.wake) return;
  if (group.wake != Instant::never()) soft_.due.erase({group.wake, group.id()});
  group.wake = at;
  soft_.due.emplace(at, group.id());
}

}  // namespace ottla
