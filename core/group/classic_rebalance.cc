// A rebalance: the group waits for its members, then a generation begins.
#include <algorithm>

#include "core/group/classic_groups.h"
#include "core/group/group_records.h"

namespace ottla {

void ClassicGroups::rebalance_or_complete(ClassicGroup& group, std::string_view why) {
  if (group.state == ClassicGroupState::preparing) return complete_if_all_joined(group);
  prepare_rebalance(group, why);
}

void ClassicGroups::prepare_rebalance(ClassicGroup& group, std::string_view why) {
  if (group.state == ClassicGroupState::completing) refuse_syncing(group, ErrorCode::rebalance_in_progress);
  group.unsynced.clear();
  group.sync_deadline = Instant::never();
  group.initial = group.state == ClassicGroupState::empty;
  group.state = ClassicGroupState::preparing;
  group.since = wall_;
  context_.sink->debug("begins a rebalance", {{"group", group.id()}, {"generation", group.generation}, {"why", why}});
  if (!group.initial) {
    group.join_deadline = now_ + group.rebalance_timeout();
    return complete_if_all_joined(group);
  }
  // The other members of a new group are likely to come in the next moment.
  const Duration delay = context_.settings.initial_delay;
  group.new_member_added = false;
  group.join_deadline = now_ + delay;
  group.initial_left = std::max(group.rebalance_timeout() - delay, Duration());
}

// The wait goes on while new members keep coming, up to the rebalance timeout.
void ClassicGroups::on_initial_delay_elapsed(ClassicGroup& group) {
  if (!group.new_member_added || group.initial_left == Duration()) return complete_join(group);
  const Duration delay = std::min(context_.settings.initial_delay, group.initial_left);
  group.new_member_added = false;
  group.join_deadline = now_ + delay;
  group.initial_left = std::max(group.initial_left - delay, Duration());
}

void ClassicGroups::complete_if_all_joined(ClassicGroup& group) {
  if (group.state == ClassicGroupState::preparing && !group.initial && group.all_joined()) complete_join(group);
}

void ClassicGroups::complete_join(ClassicGroup& group) {
  group.join_deadline = Instant::never();
  std::vector<std::string> missing;
  for (const auto& [id, member] : group.members) {
    if (member.joining == nullptr && !member.instance) missing.push_back(id);
  }
  for (const std::string& id : missing) group.remove(id);
  if (!group.members.empty() && !group.elect_joined_leader()) {
    // Only static members are left and none of them has joined. They may still do so until their sessions end.
    group.join_deadline = now_ + std::max(group.rebalance_timeout(), Duration::from_s(1));
    return;
  }
  group.begin_generation(wall_);
  if (group.state == ClassicGroupState::empty) {
    CoordinatorRecords records;
    add_classic_group(records, group.id(), group.record());
    if (const ErrorCode error = journal_.write(records); error != ErrorCode::none) {
      // After a load the previous generation holds again. Its members are silent then, and are removed for that.
      context_.sink->warn("could not write that a group is empty", {{"group", group.id()}, {"why", error_name(error)}});
    }
    return;
  }
  for (auto& [id, member] : group.members) {
    member.is_new = false;
    member.assignment.clear();
    group.unsynced.insert(id);
    if (member.joining == nullptr) continue;
    renew_session(group, member);
    send_join_response(group, member, std::move(member.joining), *group.leader, false);
  }
  group.sync_deadline = now_ + group.rebalance_timeout();
}

void ClassicGroups::on_sync_timeout(ClassicGroup& group) {
  group.sync_deadline = Instant::never();
  if (group.unsynced.empty()) return;
  for (const std::string& id : std::vector<std::string>(group.unsynced.begin(), group.unsynced.end())) group.remove(id);
  prepare_rebalance(group, "members did not sync");
}

}  // namespace ottla
