// JoinGroup: a member comes, or joins again.
#include <algorithm>

#include "core/group/classic_groups.h"
#include "core/group/embedded_protocol.h"
#include "core/group/group_records.h"

namespace ottla {
namespace {

constexpr wire::Version kSkipAssignmentSince = 9;
// A new member cannot send heartbeats while its first JoinGroup waits. After this time it has gone, or will ask again.
constexpr Duration kNewMemberJoinTimeout = Duration::from_s(300);

std::vector<ClassicMember::Protocol> protocols_of(const wire::JoinGroupRequest& request) {
  std::vector<ClassicMember::Protocol> protocols;
  protocols.reserve(request.protocols.size());
  for (const auto& protocol : request.protocols) {
    protocols.push_back({std::string(protocol.name.view()), std::string(protocol.metadata.view().text())});
  }
  return protocols;
}

}  // namespace

void ClassicGroups::join(const wire::JoinGroupRequest& request, const GroupClient& client, GroupReplyPtr reply) {
  const std::string id(request.group_id.view());  // an answer may go out at once, and the request with it
  const std::string_view member = request.member_id.view();
  if (find(id) == nullptr && !member.empty()) {
    return refuse_join(journal_, std::move(reply), member, ErrorCode::unknown_member_id);
  }
  ClassicGroup& group = soft_.groups.try_emplace(id, id).first->second;
  if (!can_accept_member(group, member)) {
    group.remove(member);
    refuse_join(journal_, std::move(reply), {}, ErrorCode::group_max_size_reached);
  } else if (!group.supports_protocols(request.protocol_type.view(), request.protocols)) {
    refuse_join(journal_, std::move(reply), member, ErrorCode::inconsistent_group_protocol);
  } else if (member.empty()) {
    join_new(group, request, client, std::move(reply));
  } else {
    rejoin(group, request, client, std::move(reply));
  }
  schedule(group);
  drop_if_unused(id);
}

// While a group prepares, only members whose JoinGroup waits count: so a limit that was lowered turns away the last to
// join.
bool ClassicGroups::can_accept_member(const ClassicGroup& group, std::string_view member) const {
  const auto found = group.members.find(member);
  switch (group.state) {
    case ClassicGroupState::empty: return true;
    case ClassicGroupState::preparing:
      return (found != group.members.end() && found->second.joining != nullptr) ||
             group.joined_count() < context_.settings.size_max;
    case ClassicGroupState::completing:
    case ClassicGroupState::stable:
      return found != group.members.end() || group.members.size() < context_.settings.size_max;
  }
  OTTLA_UNREACHABLE("a state without a limit");
}

void ClassicGroups::join_new(ClassicGroup& group, const wire::JoinGroupRequest& request, const GroupClient& client,
                             GroupReplyPtr reply) {
  const std::string id = new_member_id(request, client, *context_.entropy);
  if (request.group_instance_id) {
    const auto known = group.static_members.find(request.group_instance_id->view());
    if (known == group.static_members.end()) return add_member(group, request, client, id, std::move(reply));
    return replace_static_member(group, request, std::string(known->second), id, std::move(reply));
  }
  if (!requires_known_member_id(request, reply->version()))
    return add_member(group, request, client, id, std::move(reply));
  group.pending[id] = now_ + Duration::from_ms(request.session_timeout_ms);
  refuse_join(journal_, std::move(reply), id, ErrorCode::member_id_required);
}

void ClassicGroups::rejoin(ClassicGroup& group, const wire::JoinGroupRequest& request, const GroupClient& client,
                           GroupReplyPtr reply) {
  const std::string_view id = request.member_id.view();
  if (group.pending.contains(id) && !request.group_instance_id) {
    return add_member(group, request, client, id, std::move(reply));
  }
  if (const ErrorCode error = group.check_member(id, request.group_instance_id); error != ErrorCode::none) {
    return refuse_join(journal_, std::move(reply), id, error);
  }
  ClassicMember& member = *group.find(id);
  renew_session(group, member);
  const bool changed = member.protocols != protocols_of(request);
  // The member missed the answer to its last JoinGroup, or only asks what holds: it hears the present generation. But
  // the leader of a stable group joins again to have everything assigned anew, for example because topics have changed.
  if ((group.state == ClassicGroupState::completing && !changed) ||
      (group.state == ClassicGroupState::stable && !changed && !group.is_leader(id))) {
    return send_join_response(group, member, std::move(reply), *group.leader, false);
  }
  update_member(member, request, std::move(reply));
  rebalance_or_complete(group, "a member joins again");
}

// Whether a cooperative member had to give up partitions and has not joined again since, so that others get them. If
// its process has ended before, nobody else does that, and these partitions have no reader.
bool ClassicGroups::has_unrevoked_partitions(const ClassicGroup& group, const ClassicMember& member) const {
  if (!group.uses_consumer_protocol()) return false;
  const auto received = read_subscription(member.metadata(*group.protocol), *context_.image);
  const auto assigned = read_assignment(member.assignment, *context_.image);
  return received && assigned && !difference(received->owned, *assigned).empty();
}

// A static member has come back, and takes the place of its former self under a new member id.
void ClassicGroups::replace_static_member(ClassicGroup& group, const wire::JoinGroupRequest& request,
                                          const std::string& old_id, const std::string& new_id, GroupReplyPtr reply) {
  const std::string old_leader = group.leader.value_or("");
  refuse_member(*group.find(old_id), old_id, ErrorCode::fenced_instance_id);
  ClassicMember& member = group.rename(old_id, new_id);
  renew_session(group, member);
  const auto old_protocols = member.protocols;
  const Duration old_rebalance = member.rebalance_timeout;
  const Duration old_session = member.session_timeout;
  const bool has_unrevoked = group.state == ClassicGroupState::stable && has_unrevoked_partitions(group, member);
  update_member(member, request, std::move(reply));
  if (group.state == ClassicGroupState::preparing) return complete_if_all_joined(group);
  // The assignment that the leader is making may name the member by its old id.
  if (group.state == ClassicGroupState::completing) return prepare_rebalance(group, "a static member came back");
  if (group.choose_protocol() != group.protocol) {
    return prepare_rebalance(group, "a static member changed its protocol");
  }

  if (has_unrevoked) return prepare_rebalance(group, "a static member came back that had partitions to give up");

  // Only the member's id changes, so no rebalance is needed.
  reply = std::move(member.joining);
  CoordinatorRecords records;
  add_classic_group(records, group.id(), group.record());
  if (const ErrorCode error = journal_.write(records); error != ErrorCode::none) {
    member.protocols = old_protocols;
    member.rebalance_timeout = old_rebalance;
    member.session_timeout = old_session;
    group.rename(new_id, old_id);
    return refuse_join(journal_, std::move(reply), {}, client_error_of_write(error));
  }
  // If the member leads, it must not assign anything now. Older clients cannot be told to skip the assignment, so we
  // name the previous leader's id, which no member has any more.
  const bool can_skip = reply->version() >= kSkipAssignmentSince;
  send_join_response(group, member, std::move(reply), can_skip ? *group.leader : old_leader,
                     can_skip && group.is_leader(new_id));
}

void ClassicGroups::add_member(ClassicGroup& group, const wire::JoinGroupRequest& request, const GroupClient& client,
                               std::string_view id, GroupReplyPtr reply) {
  ClassicMember member;
  member.id = id;
  if (request.group_instance_id) member.instance = std::string(request.group_instance_id->view());
  member.client_id = client.id;
  member.client_host = client.host;
  member.is_new = true;
  member.expires = now_ + kNewMemberJoinTimeout;
  update_member(member, request, std::move(reply));
  if (group.state == ClassicGroupState::preparing && group.initial) group.new_member_added = true;
  group.add(std::move(member), request.protocol_type.view());
  rebalance_or_complete(group, "a member joins");
}

// A JoinGroup of the member may be waiting already. The client has given up on it, probably with its connection, so it
// is refused and the new one waits in its place.
void ClassicGroups::update_member(ClassicMember& member, const wire::JoinGroupRequest& request, GroupReplyPtr reply) {
  member.rebalance_timeout = rebalance_timeout_of(request);
  member.session_timeout = Duration::from_ms(request.session_timeout_ms);
  member.protocols = protocols_of(request);
  if (member.joining != nullptr) {
    refuse_join(journal_, std::move(member.joining), member.id, ErrorCode::rebalance_in_progress);
  }
  member.joining = std::move(reply);
}

void ClassicGroups::send_join_response(const ClassicGroup& group, const ClassicMember& member, GroupReplyPtr reply,
                                       std::string_view leader, bool skip_assignment) {
  wire::JoinGroupResponse response;
  response.generation_id = group.generation;
  response.protocol_type = wire::String(std::string_view(*group.protocol_type));
  response.protocol_name = wire::String(std::string_view(*group.protocol));
  response.leader = leader;
  response.skip_assignment = skip_assignment;
  response.member_id = std::string_view(member.id);
  if (leader == member.id) {
    const auto members = reply->arena().array<wire::JoinGroupResponse::Member>(group.members.size());
    size_t at = 0;
    for (const auto& [id, other] : group.members) {
      members[at].member_id = std::string_view(id);
      if (other.instance) members[at].group_instance_id = wire::String(std::string_view(*other.instance));
      members[at].metadata = BytesView::of(other.metadata(*group.protocol));
      ++at;
    }
    response.members = members;
  }
  respond_with(response, journal_, std::move(reply));
}

}  // namespace ottla
