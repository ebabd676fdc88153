// Members of the classic protocol in a consumer group, during an upgrade or a downgrade.
#include <algorithm>

#include "core/coordinators/group/classic/embedded_protocol.h"
#include "core/coordinators/group/consumer/consumer_groups.h"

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
  if (!context_.settings.upgrade_enabled && !context_.settings.downgrade_enabled)
    return send_join_error(writer_, std::move(reply), {}, ErrorCode::inconsistent_group_protocol);
  const std::string new_id = new_member_id(request, client, *context_.entropy);
  if (requires_known_member_id(request, reply->version())) {
    return send_join_error(writer_, std::move(reply), new_id, ErrorCode::member_id_required);
  }
  Update update;
  update.client = reply.get();
  if (const ErrorCode error = apply_classic_join(request, client, new_id, update); error != ErrorCode::none) {
    return send_join_error(writer_, std::move(reply), {}, error);
  }
  // The member has to sync within its rebalance timeout.
  sessions_.cancel_rebalance_timeout({update.group, update.id});
  sessions_.start_rebalance_timeout({update.group, update.id}, now_ + update.member.rebalance_timeout);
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
                                             std::string_view new_id, Update& update) {
  if (!supports_protocols(request.group_id.view(), request)) return ErrorCode::inconsistent_group_protocol;
  const auto subscription = read_subscription(request.protocols[0].metadata.view().text(), *context_.image);
  if (!subscription) return ErrorCode::inconsistent_group_protocol;
  update.group = request.group_id.view();
  if (const ErrorCode error = find_classic_member(request, new_id, update); error != ErrorCode::none) return error;
  // It was a member until its session timed out. Others may own its partitions now, so it has to begin with none.
  if (update.old_member == nullptr && !request.member_id.empty() && !subscription->owned.empty()) {
    return ErrorCode::unknown_member_id;
  }
  update.owned = subscription->owned;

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
  return update_assignment(update);
}

// The member must have a protocol that every other classic member supports too.
bool ConsumerGroups::supports_protocols(std::string_view group, const wire::JoinGroupRequest& request) const {
  if (request.protocol_type != "consumer") return false;
  return std::ranges::any_of(request.protocols, [&](const auto& offered) {
    const auto lacks_it = [&](const std::string& id, const ConsumerMember& member) {
      return member.classic && id != request.member_id.view() &&
             std::ranges::count(member.classic->protocols, offered.name.view(),
                                &ClassicMemberMetadata::Protocol::name) == 0;
    };
    return find_member_if(state_.members, group, lacks_it) == nullptr;
  });
}

ErrorCode ConsumerGroups::find_classic_member(const wire::JoinGroupRequest& request, std::string_view new_id,
                                              Update& update) const {
  const bool is_new = request.member_id.empty();
  update.id = is_new ? new_id : request.member_id.view();
  if (!is_new) {
    if (const GroupError failure = check_instance({update.group, update.id}, request.group_instance_id))
      return failure.error;
  } else if (request.group_instance_id) {
    if (const std::string* holder = static_member(update.group, *request.group_instance_id)) update.replaced = *holder;
  }
  return load_member(update) ? ErrorCode::none : ErrorCode::group_max_size_reached;
}

// --- SyncGroup and Heartbeat

ErrorCode ConsumerGroups::check_classic_member(const MemberKeyView& key, const wire::Nullable<wire::String>& instance,
                                               int32_t generation) const {
  if (const GroupError failure = check_instance(key, instance)) return failure.error;
  const ConsumerMember* known = state_.members.find(key);
  if (known == nullptr || !known->classic) return ErrorCode::unknown_member_id;
  return assignment_of(key).epoch == generation ? ErrorCode::none : ErrorCode::illegal_generation;
}

ErrorCode ConsumerGroups::check_sync(const wire::SyncGroupRequest& request) const {
  const MemberKeyView key(request.group_id.view(), request.member_id.view());
  const ErrorCode error = check_classic_member(key, request.group_instance_id, request.generation_id);
  if (error != ErrorCode::none) return error;
  const auto& protocols = state_.members.find(key)->classic->protocols;
  if (protocols.empty() || differs(request.protocol_type, "consumer") ||
      differs(request.protocol_name, protocols.front().name)) {
    return ErrorCode::inconsistent_group_protocol;
  }
  return ErrorCode::none;
}

void ConsumerGroups::classic_sync(const wire::SyncGroupRequest& request, GroupReplyPtr reply) {
  const MemberKeyView key(request.group_id.view(), request.member_id.view());
  if (const ErrorCode error = check_sync(request); error != ErrorCode::none) {
    return send_sync_error(writer_, std::move(reply), error);
  }
  const ConsumerMember& member = *state_.members.find(key);
  const Assignment& current = assignment_of(key);
  // A member that has to revoke partitions has joined already. It rejoins when it has revoked them.
  const bool is_behind = state_.groups.find(key.group)->epoch > current.epoch;
  if (is_behind && current.state != ReconciliationState::unrevoked) {
    sessions_.start_rebalance_timeout(key, now_ + member.rebalance_timeout);
    return send_sync_error(writer_, std::move(reply), ErrorCode::rebalance_in_progress);
  }
  sessions_.renew(key, now_ + member.classic->session_timeout);
  sessions_.cancel_rebalance_timeout(key);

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
// it waits for have been released. Its rebalance timeout runs from the first REBALANCE_IN_PROGRESS that it gets.
void ConsumerGroups::classic_heartbeat(const wire::HeartbeatRequest& request, GroupReplyPtr reply) {
  const MemberKeyView key(request.group_id.view(), request.member_id.view());
  if (const ErrorCode error = check_classic_member(key, request.group_instance_id, request.generation_id);
      error != ErrorCode::none) {
    return send_heartbeat_response(writer_, std::move(reply), error);
  }
  const ConsumerMember& member = *state_.members.find(key);
  const Assignment& current = assignment_of(key);
  sessions_.renew(key, now_ + member.classic->session_timeout);
  const bool is_behind = state_.groups.find(key.group)->epoch > current.epoch;
  const bool may_have_more = current.state == ReconciliationState::unreleased &&
                             unreleased(difference(target_of(key), current.assigned), key, member).empty();
  const bool must_rejoin = is_behind || current.state == ReconciliationState::unrevoked || may_have_more;
  if (must_rejoin) sessions_.start_rebalance_timeout(key, now_ + member.rebalance_timeout);
  send_heartbeat_response(writer_, std::move(reply), must_rejoin ? ErrorCode::rebalance_in_progress : ErrorCode::none);
}

// --- LeaveGroup

// A downgrade comes last, or the request's other members would not be found here any more.
void ConsumerGroups::classic_leave(const wire::LeaveGroupRequest& request, GroupReplyPtr reply) {
  const std::string_view group = request.group_id.view();
  const bool had_only_classic_members = has_only_classic_members_except(group, {});
  // The request may name far more members than the group has.
  std::set<std::string, std::less<>> members;
  std::map<std::string, std::string, std::less<>> by_instance;
  for_each_member(state_.members, group, [&](const std::string& id, const ConsumerMember& member) {
    members.insert(members.end(), id);
    if (member.instance) by_instance.emplace(*member.instance, id);
  });
  context_.spend(members.size() / 4);
  const auto response =
      build_leave_group_response(request, *reply, [&](const wire::LeaveGroupRequest::Member& leaving) {
        std::string_view id = leaving.member_id.view();
        if (leaving.group_instance_id) {
          const auto holder = by_instance.find(leaving.group_instance_id->view());
          if (holder == by_instance.end() || !members.contains(holder->second)) return ErrorCode::unknown_member_id;
          if (!id.empty() && id != holder->second) return ErrorCode::fenced_instance_id;
          id = holder->second;
        }
        const auto member = members.find(id);
        if (member == members.end()) return ErrorCode::unknown_member_id;
        if (!this->ReconcilingGroups::remove_member({group, id})) return ErrorCode::coordinator_not_available;
        members.erase(member);
        return ErrorCode::none;
      });
  if (!had_only_classic_members) (void)downgrade_(group, {});
  respond_with(response, writer_, std::move(reply));
}

bool ConsumerGroups::has_only_classic_members_except(std::string_view group, std::string_view leaving) const {
  size_t others = 0;
  bool only = true;
  state_.members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& member) {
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
