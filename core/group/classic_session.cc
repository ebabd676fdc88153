// How a member stays in its group, and how it goes: heartbeats, LeaveGroup, and members that fall silent.
#include <algorithm>

#include "core/group/classic_groups.h"

namespace ottla {

void ClassicGroups::renew_session(ClassicGroup& group, ClassicMember& member) {
  member.expires = now_ + member.session_timeout;
  if (member.expires < group.wake) schedule(group);
}

void ClassicGroups::heartbeat(const wire::HeartbeatRequest& request, GroupReplyPtr reply) {
  const std::string_view member = request.member_id.view();
  if (request.group_id.empty()) return send_heartbeat_response(journal_, std::move(reply), ErrorCode::invalid_group_id);
  if (is_empty(request.group_id.view())) {
    return send_heartbeat_response(journal_, std::move(reply), ErrorCode::unknown_member_id);
  }
  ClassicGroup& group = *find_mutable(request.group_id.view());
  ErrorCode error = group.check_member(member, request.group_instance_id);
  if (error == ErrorCode::none && request.generation_id != group.generation) error = ErrorCode::illegal_generation;
  if (error == ErrorCode::none) {
    renew_session(group, *group.find(member));
    if (group.state == ClassicGroupState::preparing) error = ErrorCode::rebalance_in_progress;
  }
  send_heartbeat_response(journal_, std::move(reply), error);
}

// --- Commits of offsets

ErrorCode ClassicGroups::check_commit(const Committer& by) const {
  const ClassicGroup& group = *find(by.group);
  if (by.is_standalone()) {
    if (!by.in_transaction) return ErrorCode::unknown_member_id;
  } else {
    if (const ErrorCode error = group.check_member(by.member, by.instance); error != ErrorCode::none) return error;
    if (by.generation != group.generation) return ErrorCode::illegal_generation;
  }
  // The member knows the new generation, but not yet what it reads in it.
  if (!by.in_transaction && group.state == ClassicGroupState::completing) return ErrorCode::rebalance_in_progress;
  return ErrorCode::none;
}

void ClassicGroups::on_offset_commit(std::string_view of, std::string_view id) {
  ClassicGroup* group = find_mutable(of);
  if (group == nullptr || (group->state != ClassicGroupState::stable && group->state != ClassicGroupState::preparing))
    return;
  if (ClassicMember* member = group->find(id)) renew_session(*group, *member);
}

// --- Leaving

void ClassicGroups::leave(const wire::LeaveGroupRequest& request, GroupReplyPtr reply) {
  const std::string id(request.group_id.view());  // an answer may go out at once, and the request with it
  ClassicGroup* group = find_mutable(id);
  if (group == nullptr) {
    wire::LeaveGroupResponse response;
    if (id.empty()) {
      response.error_code = static_cast<int16_t>(ErrorCode::invalid_group_id);
    } else {
      response = leave_each(request, *reply, [](const auto&) { return ErrorCode::unknown_member_id; });
    }
    return respond_with(response, journal_, std::move(reply));
  }
  bool any_left = false;
  const auto response = leave_each(request, *reply, [&](const wire::LeaveGroupRequest::Member& leaving) {
    const ErrorCode error = leave_one(*group, leaving);
    any_left |= error == ErrorCode::none;
    return error;
  });
  if (any_left && group->state != ClassicGroupState::empty) rebalance_or_complete(*group, "members left");
  schedule(*group);
  respond_with(response, journal_, std::move(reply));
  drop_if_unused(id);
}

ErrorCode ClassicGroups::leave_one(ClassicGroup& group, const wire::LeaveGroupRequest::Member& leaving) {
  std::string id(leaving.member_id.view());
  if (id.empty()) {  // an administrator removes a static member by its instance id
    const auto known = group.static_members.find(leaving.group_instance_id.or_empty().view());
    if (!leaving.group_instance_id || known == group.static_members.end()) return ErrorCode::unknown_member_id;
    id = known->second;
  } else if (group.pending.contains(id)) {
    group.remove(id);
    return ErrorCode::none;
  } else if (const ErrorCode error = group.check_member(id, leaving.group_instance_id); error != ErrorCode::none) {
    return error;
  }
  refuse_member(*group.find(id), {}, ErrorCode::unknown_member_id);
  group.remove(id);
  return ErrorCode::none;
}

void ClassicGroups::refuse_member(ClassicMember& member, std::string_view member_id, ErrorCode error) {
  if (member.joining != nullptr) refuse_join(journal_, std::move(member.joining), member_id, error);
  if (member.syncing != nullptr) refuse_sync(journal_, std::move(member.syncing), error);
}

// --- Silence

void ClassicGroups::check_timeouts(ClassicGroup& group) {
  if (group.join_deadline <= now_) group.initial ? on_initial_delay_elapsed(group) : complete_join(group);
  if (group.sync_deadline <= now_) on_sync_timeout(group);

  std::vector<std::string> expired;
  for (const auto& [id, until] : group.pending) {
    if (until <= now_) expired.push_back(id);
  }
  const bool pending_gone = !expired.empty();
  bool member_gone = false;
  for (auto& [id, member] : group.members) {
    if (member.expires > now_) continue;
    if (!member.is_new && (member.joining != nullptr || member.syncing != nullptr)) {
      member.expires = now_ + member.session_timeout;  // it is silent because it waits for our answer
      continue;
    }
    expired.push_back(id);
    member_gone = true;
    context_.sink->debug("removes a silent member", {{"group", group.id()}, {"member", id}});
    refuse_member(member, {}, ErrorCode::unknown_member_id);  // if it is there after all, it joins anew
  }
  for (const std::string& id : expired) group.remove(id);
  if (member_gone) {
    rebalance_or_complete(group, "a member is silent");
  } else if (pending_gone) {
    complete_if_all_joined(group);
  }
}

}  // namespace ottla
