// Members of the classic protocol in a consumer group, during an upgrade or a downgrade.
#include <algorithm>

#include "core/group/classic/embedded_protocol.h"
#include "core/group/consumer/consumer_groups.h"

namespace ottla {
namespace {

bool differs(const wire::Nullable<wire::String>& received, std::string_view is) {
  return received && received->view() != is;
}

}  // namespace

// --- JoinGroup

// The response is sent at once, without waiting for other members. A member that has to revoke partitions keeps the
// rest of its assignment, and rejoins when it has revoked them.
void ConsumerGroups::classic_join(const wire::JoinGroupRequest& request, const GroupClient& client,
                                  GroupReplyPtr reply) {
  const std::string new_id = new_member_id(request, client, *context_.entropy);
  if (requires_known_member_id(request, reply->version())) {
    return send_join_error(writer_, std::move(reply), new_id, ErrorCode::member_id_required);
  }
  MemberUpdate update;
  update.client = reply.get();
  if (const ErrorCode error = apply_classic_join(request, client, new_id, update); error != ErrorCode::none) {
    return send_join_error(writer_, std::move(reply), request.member_id.view(), error);
  }
  const bool is_static = !request.group_instance_id.is_null();
  wire::JoinGroupResponse response;
  response.generation_id = update.current.epoch;
  response.protocol_type = request.protocol_type;
  response.protocol_name = request.protocols[0].name;
  response.member_id = std::string_view(update.id);
  respond_with(response, writer_, std::move(reply));
  // A static member may have been the last one of the consumer protocol, and have rejoined with the classic one.
  if (is_static) (void)downgrade_(update.group, {});
}

ErrorCode ConsumerGroups::apply_classic_join(const wire::JoinGroupRequest& request, const GroupClient& client,
                                             std::string_view new_id, MemberUpdate& update) {
  if (!supports_protocols(request.group_id.view(), request)) return ErrorCode::inconsistent_group_protocol;
  const auto subscription = read_subscription(request.protocols[0].metadata.view().text(), *context_.image);
  if (!subscription) return ErrorCode::inconsistent_group_protocol;
  update.group = request.group_id.view();
  load_group_epoch(update);
  if (const ErrorCode error = find_classic_member(request, new_id, update); error != ErrorCode::none) return error;
  // It was a member until its session timed out. Others may own its partitions now, so it has to begin with none.
  if (update.old_member == nullptr && !request.member_id.empty() && !subscription->owned.empty()) {
    return ErrorCode::unknown_member_id;
  }
  update.old_assignment = update.current;

  ConsumerMember& member = update.member;
  if (request.group_instance_id) member.instance = std::string(request.group_instance_id->view());
  member.rack = subscription->rack;
  member.client_id = client.id;
  member.client_host = client.host;
  member.topics = subscription->topics;
  member.pattern.reset();
  member.assignor.reset();
  member.rebalance_timeout = rebalance_timeout_of(request);
  ClassicMemberMetadata& classic = member.classic.emplace();
  classic.session_timeout = Duration::from_ms(request.session_timeout_ms);
  for (const auto& protocol : request.protocols) {
    classic.protocols.push_back({std::string(protocol.name.view()), std::string(protocol.metadata.view().text())});
  }
  return update_assignment(update, subscription->owned);
}

// The member must have a protocol that every other classic member supports too.
bool ConsumerGroups::supports_protocols(std::string_view group, const wire::JoinGroupRequest& request) const {
  if (request.protocol_type != "consumer") return false;
  return std::any_of(request.protocols.begin(), request.protocols.end(), [&](const auto& offered) {
    bool all = true;
    hard_state_.consumer_members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& member) {
      if (key.group != group) return false;
      if (!member.classic || key.member == request.member_id.view()) return true;
      const auto& protocols = member.classic->protocols;
      all = std::any_of(protocols.begin(), protocols.end(),
                        [&](const auto& one) { return one.name == offered.name.view(); });
      return all;
    });
    return all;
  });
}

ErrorCode ConsumerGroups::find_classic_member(const wire::JoinGroupRequest& request, std::string_view new_id,
                                              MemberUpdate& update) const {
  const bool is_new = request.member_id.empty();
  update.id = is_new ? new_id : request.member_id.view();
  if (request.group_instance_id) {
    const std::string* static_member_id = static_member(update.group, request.group_instance_id->view());
    if (static_member_id == nullptr && !is_new) return ErrorCode::unknown_member_id;
    if (static_member_id != nullptr && *static_member_id != update.id) {
      if (!is_new) return ErrorCode::fenced_instance_id;
      replace_static_member(update, *static_member_id);
      return ErrorCode::none;
    }
  }
  const MemberKeyView key(update.group, update.id);
  update.old_member = hard_state_.consumer_members.find(key);
  if (update.old_member == nullptr) {
    const bool is_full = member_count(update.group) >= context_.settings.consumer_size_max;
    return is_full ? ErrorCode::group_max_size_reached : ErrorCode::none;
  }
  update.member = *update.old_member;
  if (const CurrentAssignment* current = hard_state_.current_assignments.find(key)) update.current = *current;
  return ErrorCode::none;
}

// --- SyncGroup and Heartbeat

ErrorCode ConsumerGroups::check_classic_member(std::string_view group, std::string_view member,
                                               const wire::Nullable<wire::String>& instance, int32_t generation) const {
  if (instance) {
    const std::string* static_member_id = static_member(group, instance->view());
    if (static_member_id == nullptr) return ErrorCode::unknown_member_id;
    if (*static_member_id != member) return ErrorCode::fenced_instance_id;
  }
  const ConsumerMember* known = hard_state_.consumer_members.find(MemberKeyView(group, member));
  const CurrentAssignment* current = hard_state_.current_assignments.find(MemberKeyView(group, member));
  if (known == nullptr || !known->classic || current == nullptr) return ErrorCode::unknown_member_id;
  return current->epoch == generation ? ErrorCode::none : ErrorCode::illegal_generation;
}

// The member must rejoin. Its rebalance timeout runs from the first REBALANCE_IN_PROGRESS that it gets.
void ConsumerGroups::schedule_join_timeout(std::string_view group, std::string_view member) {
  Session& session = soft_state_.sessions[MemberKey(MemberKeyView(group, member))];
  if (session.rebalance_deadline != Instant::never()) return;
  session.rebalance_deadline =
      now_ + hard_state_.consumer_members.find(MemberKeyView(group, member))->rebalance_timeout;
  schedule(session);
}

ErrorCode ConsumerGroups::check_sync(const wire::SyncGroupRequest& request) const {
  const std::string_view group = request.group_id.view();
  const std::string_view id = request.member_id.view();
  const ErrorCode error = check_classic_member(group, id, request.group_instance_id, request.generation_id);
  if (error != ErrorCode::none) return error;
  const auto& protocols = hard_state_.consumer_members.find(MemberKeyView(group, id))->classic->protocols;
  if (protocols.empty() || differs(request.protocol_type, "consumer") ||
      differs(request.protocol_name, protocols.front().name)) {
    return ErrorCode::inconsistent_group_protocol;
  }
  return ErrorCode::none;
}

void ConsumerGroups::classic_sync(const wire::SyncGroupRequest& request, GroupReplyPtr reply) {
  const std::string_view group = request.group_id.view();
  const std::string_view id = request.member_id.view();
  if (const ErrorCode error = check_sync(request); error != ErrorCode::none) {
    return send_sync_error(writer_, std::move(reply), error);
  }
  const ConsumerMember& member = *hard_state_.consumer_members.find(MemberKeyView(group, id));
  const CurrentAssignment& current = *hard_state_.current_assignments.find(MemberKeyView(group, id));
  // A member that has to revoke partitions has joined already. It rejoins when it has revoked them.
  const bool is_behind = hard_state_.consumer_groups.find(group)->epoch > current.epoch;
  if (is_behind && current.state != CurrentAssignment::State::unrevoked) {
    schedule_join_timeout(group, id);
    return send_sync_error(writer_, std::move(reply), ErrorCode::rebalance_in_progress);
  }
  Session& session = soft_state_.sessions[MemberKey(MemberKeyView(group, id))];
  session = {.expires = now_ + member.classic->session_timeout};
  schedule(session);

  const ClassicMemberMetadata::Protocol& protocol = member.classic->protocols.front();
  const auto subscription = read_subscription(protocol.metadata, *context_.image);
  const std::string assignment =
      write_assignment(current.assigned, subscription ? subscription->version : int16_t{0}, *context_.image);
  wire::SyncGroupResponse response;
  response.protocol_type = wire::String("consumer");
  response.protocol_name = wire::String(std::string_view(protocol.name));
  response.assignment = BytesView::of(assignment);
  respond_with(response, writer_, std::move(reply));
}

// The member must rejoin when the group has a newer epoch, when it has to revoke partitions, and when partitions that
// it waits for have been released.
void ConsumerGroups::classic_heartbeat(const wire::HeartbeatRequest& request, GroupReplyPtr reply) {
  const std::string_view group = request.group_id.view();
  const std::string_view id = request.member_id.view();
  if (const ErrorCode error = check_classic_member(group, id, request.group_instance_id, request.generation_id);
      error != ErrorCode::none) {
    return send_heartbeat_response(writer_, std::move(reply), error);
  }
  const ConsumerMember& member = *hard_state_.consumer_members.find(MemberKeyView(group, id));
  const CurrentAssignment& current = *hard_state_.current_assignments.find(MemberKeyView(group, id));
  Session& session = soft_state_.sessions[MemberKey(MemberKeyView(group, id))];
  session.expires = now_ + member.classic->session_timeout;
  schedule(session);
  const bool is_behind = hard_state_.consumer_groups.find(group)->epoch > current.epoch;
  const bool may_have_more =
      current.state == CurrentAssignment::State::unreleased && !waits_on_unreleased_partitions(group, id);
  const bool must_rejoin = is_behind || current.state == CurrentAssignment::State::unrevoked || may_have_more;
  if (must_rejoin) schedule_join_timeout(group, id);
  send_heartbeat_response(writer_, std::move(reply), must_rejoin ? ErrorCode::rebalance_in_progress : ErrorCode::none);
}

// --- LeaveGroup

void ConsumerGroups::classic_leave(const wire::LeaveGroupRequest& request, GroupReplyPtr reply) {
  const auto response =
      build_leave_group_response(request, *reply, [&](const wire::LeaveGroupRequest::Member& leaving) {
        return remove_classic_member(request.group_id.view(), leaving);
      });
  respond_with(response, writer_, std::move(reply));
}

ErrorCode ConsumerGroups::remove_classic_member(std::string_view group,
                                                const wire::LeaveGroupRequest::Member& leaving) {
  std::string id(leaving.member_id.view());
  if (leaving.group_instance_id) {
    const std::string* static_member_id = static_member(group, leaving.group_instance_id->view());
    if (static_member_id == nullptr) return ErrorCode::unknown_member_id;
    if (!id.empty() && *static_member_id != id) return ErrorCode::fenced_instance_id;
    id = *static_member_id;
  }
  const ConsumerMember* member = hard_state_.consumer_members.find(MemberKeyView(group, id));
  if (member == nullptr || !member->classic) return ErrorCode::unknown_member_id;
  return remove(group, id) ? ErrorCode::none : ErrorCode::coordinator_not_available;
}

bool ConsumerGroups::has_only_classic_members_except(std::string_view group, std::string_view leaving) const {
  size_t others = 0;
  bool only = true;
  hard_state_.consumer_members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& member) {
    if (key.group != group) return false;
    if (key.member == leaving) {
      only = !member.classic;  // a classic member that leaves causes no downgrade
    } else {
      ++others;
      only = only && member.classic.has_value();
    }
    return only;
  });
  return only && others > 0;
}

}  // namespace ottla
