// Members of the classic protocol in a group that is changing from one protocol to the other.
#include <algorithm>

#include "core/group/consumer_groups.h"
#include "core/group/embedded_protocol.h"

namespace ottla {
namespace {

bool differs(const wire::Nullable<wire::String>& said, std::string_view is) { return said && said->view() != is; }

}  // namespace

// --- JoinGroup

// The answer comes at once, without waiting for other members. A member that has to give up partitions first keeps the
// rest of what it had, and joins again when it has given them up.
void ConsumerGroups::classic_join(const wire::JoinGroupRequest& asked, const GroupClient& client, GroupReplyPtr reply) {
  const std::string new_id = new_member_id(asked, client, *context_.entropy);
  if (needs_id_first(asked, reply->version())) {
    return refuse_join(journal_, std::move(reply), new_id, ErrorCode::member_id_required);
  }
  Visit visit;
  visit.client = reply.get();
  if (const ErrorCode error = take_classic(asked, client, new_id, visit); error != ErrorCode::none) {
    return refuse_join(journal_, std::move(reply), asked.member_id.view(), error);
  }
  const bool is_static = !asked.group_instance_id.is_null();
  wire::JoinGroupResponse response;
  response.generation_id = visit.current.epoch;
  response.protocol_type = asked.protocol_type;
  response.protocol_name = asked.protocols[0].name;
  response.member_id = std::string_view(visit.id);
  answer_with(response, journal_, std::move(reply));
  // A static member may have been the last one of the consumer protocol, and have come back with the classic one.
  if (is_static) (void)downgrade_(visit.group, {});
}

ErrorCode ConsumerGroups::take_classic(const wire::JoinGroupRequest& asked, const GroupClient& client,
                                       std::string_view new_id, Visit& visit) {
  if (!can_take(asked.group_id.view(), asked)) return ErrorCode::inconsistent_group_protocol;
  const auto subscription = read_subscription(asked.protocols[0].metadata.view().text(), *context_.image);
  if (!subscription) return ErrorCode::inconsistent_group_protocol;
  visit.group = asked.group_id.view();
  begin(visit);
  if (const ErrorCode error = find_classic(asked, new_id, visit); error != ErrorCode::none) return error;
  // It was a member until it fell silent. Others may have its partitions now, so it has to begin with none.
  if (visit.was == nullptr && !asked.member_id.empty() && !subscription->owned.empty()) {
    return ErrorCode::unknown_member_id;
  }
  visit.before = visit.current;

  ConsumerMember& member = visit.member;
  if (asked.group_instance_id) member.instance = std::string(asked.group_instance_id->view());
  member.rack = subscription->rack;
  member.client_id = client.id;
  member.client_host = client.host;
  member.topics = subscription->topics;
  member.pattern.reset();
  member.assignor.reset();
  member.rebalance_timeout = rebalance_timeout_of(asked);
  ClassicMemberMetadata& classic = member.classic.emplace();
  classic.session_timeout = Duration::from_ms(asked.session_timeout_ms);
  for (const auto& protocol : asked.protocols) {
    classic.protocols.push_back({std::string(protocol.name.view()), std::string(protocol.metadata.view().text())});
  }
  return settle(visit, subscription->owned);
}

// The member must offer a protocol that every other classic member offers too.
bool ConsumerGroups::can_take(std::string_view group, const wire::JoinGroupRequest& asked) const {
  if (asked.protocol_type != "consumer") return false;
  return std::any_of(asked.protocols.begin(), asked.protocols.end(), [&](const auto& offered) {
    bool all = true;
    hard_.consumer_members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& member) {
      if (key.group != group) return false;
      if (!member.classic || key.member == asked.member_id.view()) return true;
      const auto& protocols = member.classic->protocols;
      all = std::any_of(protocols.begin(), protocols.end(),
                        [&](const auto& one) { return one.name == offered.name.view(); });
      return all;
    });
    return all;
  });
}

ErrorCode ConsumerGroups::find_classic(const wire::JoinGroupRequest& asked, std::string_view new_id,
                                       Visit& visit) const {
  const bool is_new = asked.member_id.empty();
  visit.id = is_new ? new_id : asked.member_id.view();
  if (asked.group_instance_id) {
    const std::string* holder = static_member(visit.group, asked.group_instance_id->view());
    if (holder == nullptr && !is_new) return ErrorCode::unknown_member_id;
    if (holder != nullptr && *holder != visit.id) {
      if (!is_new) return ErrorCode::fenced_instance_id;
      replace(visit, *holder);
      return ErrorCode::none;
    }
  }
  const MemberKeyView key(visit.group, visit.id);
  visit.was = hard_.consumer_members.find(key);
  if (visit.was == nullptr) {
    const bool is_full = member_count(visit.group) >= context_.settings.consumer_size_max;
    return is_full ? ErrorCode::group_max_size_reached : ErrorCode::none;
  }
  visit.member = *visit.was;
  if (const CurrentAssignment* current = hard_.consumer_current.find(key)) visit.current = *current;
  return ErrorCode::none;
}

// --- SyncGroup and Heartbeat

ErrorCode ConsumerGroups::check_classic(std::string_view group, std::string_view member,
                                        const wire::Nullable<wire::String>& instance, int32_t generation) const {
  if (instance) {
    const std::string* holder = static_member(group, instance->view());
    if (holder == nullptr) return ErrorCode::unknown_member_id;
    if (*holder != member) return ErrorCode::fenced_instance_id;
  }
  const ConsumerMember* known = hard_.consumer_members.find(MemberKeyView(group, member));
  const CurrentAssignment* current = hard_.consumer_current.find(MemberKeyView(group, member));
  if (known == nullptr || !known->classic || current == nullptr) return ErrorCode::unknown_member_id;
  return current->epoch == generation ? ErrorCode::none : ErrorCode::illegal_generation;
}

// The member hears that it has to join. Its rebalance timeout runs from the first time that it hears so.
void ConsumerGroups::ask_to_join(std::string_view group, std::string_view member) {
  Session& session = soft_.sessions[MemberKey(MemberKeyView(group, member))];
  if (session.act_by != Instant::never()) return;
  session.act_by = now_ + hard_.consumer_members.find(MemberKeyView(group, member))->rebalance_timeout;
  note(session);
}

ErrorCode ConsumerGroups::check_sync(const wire::SyncGroupRequest& asked) const {
  const std::string_view group = asked.group_id.view();
  const std::string_view id = asked.member_id.view();
  const ErrorCode error = check_classic(group, id, asked.group_instance_id, asked.generation_id);
  if (error != ErrorCode::none) return error;
  const auto& protocols = hard_.consumer_members.find(MemberKeyView(group, id))->classic->protocols;
  if (protocols.empty() || differs(asked.protocol_type, "consumer") ||
      differs(asked.protocol_name, protocols.front().name)) {
    return ErrorCode::inconsistent_group_protocol;
  }
  return ErrorCode::none;
}

void ConsumerGroups::classic_sync(const wire::SyncGroupRequest& asked, GroupReplyPtr reply) {
  const std::string_view group = asked.group_id.view();
  const std::string_view id = asked.member_id.view();
  if (const ErrorCode error = check_sync(asked); error != ErrorCode::none) {
    return refuse_sync(journal_, std::move(reply), error);
  }
  const ConsumerMember& member = *hard_.consumer_members.find(MemberKeyView(group, id));
  const CurrentAssignment& current = *hard_.consumer_current.find(MemberKeyView(group, id));
  // A member that has to give up partitions has joined already. It joins again when it has given them up.
  const bool is_behind = hard_.consumer_groups.find(group)->epoch > current.epoch;
  if (is_behind && current.state != CurrentAssignment::State::unrevoked) {
    ask_to_join(group, id);
    return refuse_sync(journal_, std::move(reply), ErrorCode::rebalance_in_progress);
  }
  Session& session = soft_.sessions[MemberKey(MemberKeyView(group, id))];
  session = {.expires = now_ + member.classic->session_timeout};
  note(session);

  const ClassicMemberMetadata::Protocol& protocol = member.classic->protocols.front();
  const auto subscription = read_subscription(protocol.metadata, *context_.image);
  const std::string assignment =
      write_assignment(current.assigned, subscription ? subscription->version : int16_t{0}, *context_.image);
  wire::SyncGroupResponse response;
  response.protocol_type = wire::String("consumer");
  response.protocol_name = wire::String(std::string_view(protocol.name));
  response.assignment = BytesView::of(assignment);
  answer_with(response, journal_, std::move(reply));
}

// The member has to join when the group has a newer epoch, when the member has to give up partitions, and when
// partitions that it waits for have come free.
void ConsumerGroups::classic_heartbeat(const wire::HeartbeatRequest& asked, GroupReplyPtr reply) {
  const std::string_view group = asked.group_id.view();
  const std::string_view id = asked.member_id.view();
  if (const ErrorCode error = check_classic(group, id, asked.group_instance_id, asked.generation_id);
      error != ErrorCode::none) {
    return answer_heartbeat(journal_, std::move(reply), error);
  }
  const ConsumerMember& member = *hard_.consumer_members.find(MemberKeyView(group, id));
  const CurrentAssignment& current = *hard_.consumer_current.find(MemberKeyView(group, id));
  Session& session = soft_.sessions[MemberKey(MemberKeyView(group, id))];
  session.expires = now_ + member.classic->session_timeout;
  note(session);
  const bool is_behind = hard_.consumer_groups.find(group)->epoch > current.epoch;
  const bool may_have_more = current.state == CurrentAssignment::State::unreleased && !waits_for_others(group, id);
  const bool has_to_join = is_behind || current.state == CurrentAssignment::State::unrevoked || may_have_more;
  if (has_to_join) ask_to_join(group, id);
  answer_heartbeat(journal_, std::move(reply), has_to_join ? ErrorCode::rebalance_in_progress : ErrorCode::none);
}

// --- LeaveGroup

void ConsumerGroups::classic_leave(const wire::LeaveGroupRequest& asked, GroupReplyPtr reply) {
  const auto response = leave_each(asked, *reply, [&](const wire::LeaveGroupRequest::Member& leaving) {
    return leave_classic(asked.group_id.view(), leaving);
  });
  answer_with(response, journal_, std::move(reply));
}

ErrorCode ConsumerGroups::leave_classic(std::string_view group, const wire::LeaveGroupRequest::Member& leaving) {
  std::string id(leaving.member_id.view());
  if (leaving.group_instance_id) {
    const std::string* holder = static_member(group, leaving.group_instance_id->view());
    if (holder == nullptr) return ErrorCode::unknown_member_id;
    if (!id.empty() && *holder != id) return ErrorCode::fenced_instance_id;
    id = *holder;
  }
  const ConsumerMember* member = hard_.consumer_members.find(MemberKeyView(group, id));
  if (member == nullptr || !member->classic) return ErrorCode::unknown_member_id;
  return remove(group, id) ? ErrorCode::none : ErrorCode::coordinator_not_available;
}

bool ConsumerGroups::has_only_classic_but(std::string_view group, std::string_view leaving) const {
  size_t others = 0;
  bool only = true;
  hard_.consumer_members.for_each_from(MemberKeyView(group, {}), [&](const MemberKey& key, const auto& member) {
    if (key.group != group) return false;
    if (key.member == leaving) {
      only = !member.classic;  // a classic member that leaves gives no reason to change the protocol
    } else {
      ++others;
      only = only && member.classic.has_value();
    }
    return only;
  });
  return only && others > 0;
}

}  // namespace ottla
