#include "core/coordinators/group/classic/classic_groups.h"

#include <algorithm>

#include "core/coordinators/group/classic/embedded_protocol.h"
#include "core/coordinators/group/state/group_records.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/groups.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla {

const ClassicGroup* ClassicGroups::find(std::string_view group) const {
  const auto found = soft_state_.groups.find(group);
  return found == soft_state_.groups.end() ? nullptr : &found->second;
}

ClassicGroup* ClassicGroups::find_mutable(std::string_view group) {
  const auto found = soft_state_.groups.find(group);
  return found == soft_state_.groups.end() ? nullptr : &found->second;
}

bool ClassicGroups::is_empty(std::string_view group) const {
  const ClassicGroup* found = find(group);
  return found == nullptr || found->state == ClassicGroupState::empty;
}

bool ClassicGroups::may_expire(std::string_view group) const { return is_empty(group) && find(group)->pending.empty(); }

void ClassicGroups::list(std::vector<ListedGroup>& groups) const {
  for (const auto& [id, group] : soft_state_.groups)
    groups.push_back({id, group.protocol_type.value_or(""), text(group.state), type()});
}

void ClassicGroups::describe(const ClassicGroup& group, wire::Arena& arena, wire::DescribeGroupsResponse::Group& out) {
  const bool stable = group.state == ClassicGroupState::stable;
  out.group_state = text(group.state);
  if (group.protocol_type) out.protocol_type = std::string_view(*group.protocol_type);
  if (stable) out.protocol_data = std::string_view(*group.protocol);
  const auto members = arena.array<wire::DescribeGroupsResponse::Member>(group.members.size());
  size_t at = 0;
  for (const auto& [id, member] : group.members) {
    auto& stored = members[at++];
    stored.member_id = std::string_view(id);
    if (member.instance) stored.group_instance_id = wire::String(std::string_view(*member.instance));
    stored.client_id = std::string_view(member.client_id);
    stored.client_host = std::string_view(member.client_host);
    if (!stable) continue;
    stored.member_metadata = BytesView::of(member.metadata(*group.protocol));
    stored.member_assignment = BytesView::of(member.assignment);
  }
  out.members = members;
}

// --- Creation, deletion, upgrade and downgrade

ErrorCode ClassicGroups::create_empty(const std::set<std::string>& ids) {
  constexpr size_t kGroupsPerBatch = 50;  // so many of the longest ids fit
  const ClassicGroupRecord empty;
  for (auto next = ids.begin(); next != ids.end();) {
    auto id = next;
    CoordinatorRecords records;
    records.admission.growth = StateGrowth::deletion;
    for (; next != ids.end() && records.size() < kGroupsPerBatch; ++next) add_classic_group(records, *next, empty);
    if (const ErrorCode error = writer_.write(records); error != ErrorCode::none) return error;
    for (; id != next; ++id) schedule(soft_state_.groups.try_emplace(*id, *id, empty, now_).first->second);
  }
  return ErrorCode::none;
}

ErrorCode ClassicGroups::remove(std::string_view group) {
  const std::string id(group);
  if (hard_state_.classic.find(id) != nullptr) {
    CoordinatorRecords records;
    add_classic_tombstone(records, id);
    if (const ErrorCode error = writer_.write(records); error != ErrorCode::none) return error;
  }
  if (find(id) != nullptr) drop(id);
  return ErrorCode::none;
}

void ClassicGroups::on_upgrade(std::string_view group) {
  const std::string id(group);
  for (auto& [member_id, member] : find_mutable(id)->members) {
    fail_member_requests(member, member_id, ErrorCode::rebalance_in_progress);
  }
  drop(id);
}

void ClassicGroups::on_downgrade(ClassicGroup group) {
  const std::string id = group.id();
  ClassicGroup& added = soft_state_.groups.insert_or_assign(id, std::move(group)).first->second;
  prepare_rebalance(added, "the group changed to the classic protocol");
  schedule(added);
}

void ClassicGroups::drop_if_unused(const std::string& id) {
  const ClassicGroup* group = find(id);
  if (group == nullptr || !group->members.empty() || !group->pending.empty()) return;
  if (hard_state_.classic.find(id) == nullptr) drop(id);
}

void ClassicGroups::drop(const std::string& id) {
  const ClassicGroup& group = *find(id);
  if (group.next_timeout_check != Instant::never()) soft_state_.timer_queue.erase({group.next_timeout_check, id});
  soft_state_.groups.erase(id);
}

// --- Soft state

void ClassicGroups::on_loaded(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  soft_state_ = SoftState();
  hard_state_.classic.for_each([&](const std::string& id, const ClassicGroupRecordPtr& written) {
    schedule(soft_state_.groups.try_emplace(id, id, *written, now_).first->second);
    return true;
  });
}

void ClassicGroups::fail_pending_requests(ErrorCode reason) {
  for (auto& [id, group] : soft_state_.groups) {
    for (auto& [member_id, member] : group.members) {
      if (member.awaiting_join != nullptr) std::exchange(member.awaiting_join, nullptr)->refuse(reason);
      if (member.awaiting_sync != nullptr) std::exchange(member.awaiting_sync, nullptr)->refuse(reason);
    }
  }
}

void ClassicGroups::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  for (size_t count = 0; count < limits::kSessionTimeoutsPerTurnMax && next_deadline() <= now_; ++count) {
    const std::string id = soft_state_.timer_queue.begin()->second;
    ClassicGroup& group = *find_mutable(id);
    soft_state_.timer_queue.erase(soft_state_.timer_queue.begin());
    group.next_timeout_check = Instant::never();
    check_timeouts(group);
    schedule(group);
    drop_if_unused(id);
  }
}

// A deadline that moved to a later time stays in the list. The group is then checked too early, and scheduled again.
void ClassicGroups::schedule(ClassicGroup& group) {
  group.charge = {writer_.memory(), group.memory_size(), group.owner};
  context_.spend((group.members.size() + group.pending.size()) / 16);
  const Instant at = group.next_deadline();
  if (at >= group.next_timeout_check) return;
  if (group.next_timeout_check != Instant::never())
    soft_state_.timer_queue.erase({group.next_timeout_check, group.id()});
  group.next_timeout_check = at;
  soft_state_.timer_queue.emplace(at, group.id());
}

// --- JoinGroup

namespace {

constexpr wire::Version kSkipAssignmentMinVersion = 9;
// A new member cannot send heartbeats while its first JoinGroup waits. After this time it has gone, or will retry.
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
  const std::string id(request.group_id.view());  // an immediate response frees the request
  const std::string_view member = request.member_id.view();
  if (find(id) == nullptr && !member.empty()) {
    return send_join_error(writer_, std::move(reply), member, ErrorCode::unknown_member_id);
  }
  ClassicGroup& group = soft_state_.groups.try_emplace(id, id).first->second;
  if (!can_accept_member(group, member)) {
    group.remove(member);
    send_join_error(writer_, std::move(reply), {}, ErrorCode::group_max_size_reached);
    complete_if_all_joined(group);
  } else if (!group.supports_protocols(request.protocol_type.view(), request.protocols)) {
    send_join_error(writer_, std::move(reply), member, ErrorCode::inconsistent_group_protocol);
  } else if (const ErrorCode error = admit_member(group, request, *reply); error != ErrorCode::none) {
    send_join_error(writer_, std::move(reply), member, error);
  } else if (member.empty()) {
    join_new(group, request, client, std::move(reply));
  } else {
    rejoin(group, request, client, std::move(reply));
  }
  schedule(group);
  drop_if_unused(id);
}

// A member is soft state until its generation is complete, so the writer does not see it in time.
ErrorCode ClassicGroups::admit_member(ClassicGroup& group, const wire::JoinGroupRequest& request, const Reply& client) {
  group.owner = client.owner();
  const auto holder = request.group_instance_id ? group.static_members.find(request.group_instance_id->view())
                                                : group.static_members.end();
  const ClassicMember* known =
      group.find(holder == group.static_members.end() ? request.member_id.view() : holder->second);
  const auto size_of = [](const auto& protocols) {
    size_t size = 0;
    for (const auto& [name, metadata] : protocols)
      size += sizeof(ClassicMember::Protocol) + name.size() + metadata.size();
    return size;
  };
  const size_t before = known == nullptr ? 0 : size_of(known->protocols);
  const size_t after = size_of(request.protocols);
  if (after <= before) return ErrorCode::none;
  if (group.charge.size() + after - before > limits::kClassicGroupSizeMax) {
    report_limit(*context_.sink, Limit::coordinator_memory, client.user());
    return ErrorCode::group_max_size_reached;
  }
  const bool exists =
      known != nullptr || hard_state_.classic.find(group.id()) != nullptr || hard_state_.has_offsets(group.id());
  return writer_.admit({exists ? StateGrowth::progress : StateGrowth::creation, &client}, after - before);
}

// In PreparingRebalance only members whose JoinGroup waits count. So a limit that was lowered rejects the last to join.
bool ClassicGroups::can_accept_member(const ClassicGroup& group, std::string_view member) const {
  const auto found = group.members.find(member);
  switch (group.state) {
    case ClassicGroupState::empty: return true;
    case ClassicGroupState::preparing_rebalance:
      return (found != group.members.end() && found->second.awaiting_join != nullptr) ||
             group.joined_count() < context_.settings.size_max;
    case ClassicGroupState::completing_rebalance:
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
  send_join_error(writer_, std::move(reply), id, ErrorCode::member_id_required);
}

void ClassicGroups::rejoin(ClassicGroup& group, const wire::JoinGroupRequest& request, const GroupClient& client,
                           GroupReplyPtr reply) {
  const std::string_view id = request.member_id.view();
  if (group.pending.contains(id) && !request.group_instance_id) {
    return add_member(group, request, client, id, std::move(reply));
  }
  if (const ErrorCode error = group.check_member(id, request.group_instance_id); error != ErrorCode::none) {
    return send_join_error(writer_, std::move(reply), id, error);
  }
  ClassicMember& member = *group.find(id);
  renew_session(group, member);
  const bool changed = member.protocols != protocols_of(request);
  // The member missed its last JoinGroup response, or rejoins unchanged: it gets the current generation. But the leader
  // of a stable group rejoins to trigger a rebalance, for example because topics have changed.
  if ((group.state == ClassicGroupState::completing_rebalance && !changed) ||
      (group.state == ClassicGroupState::stable && !changed && !group.is_leader(id))) {
    return send_join_response(group, member, std::move(reply), *group.leader, false);
  }
  update_member(member, request, std::move(reply));
  rebalance_or_complete(group, "a member rejoined");
}

// Whether a cooperative member had to revoke partitions and has not rejoined since. Only its rejoin starts the
// rebalance that assigns them. If its process has ended before that, these partitions have no owner.
bool ClassicGroups::has_unrevoked_partitions(const ClassicGroup& group, const ClassicMember& member) const {
  if (!group.uses_consumer_protocol()) return false;
  const auto received = read_subscription(member.metadata(*group.protocol), *context_.image);
  const auto assigned = read_assignment(member.assignment, *context_.image);
  return received && assigned && !difference(received->owned, *assigned).empty();
}

// A static member has rejoined, and replaces its previous incarnation under a new member id.
void ClassicGroups::replace_static_member(ClassicGroup& group, const wire::JoinGroupRequest& request,
                                          const std::string& old_id, const std::string& new_id, GroupReplyPtr reply) {
  const std::string old_leader = group.leader.value_or("");
  fail_member_requests(*group.find(old_id), old_id, ErrorCode::fenced_instance_id);
  ClassicMember& member = group.rename(old_id, new_id);
  renew_session(group, member);
  const auto old_protocols = member.protocols;
  const Duration old_rebalance = member.rebalance_timeout;
  const Duration old_session = member.session_timeout;
  const bool has_unrevoked = group.state == ClassicGroupState::stable && has_unrevoked_partitions(group, member);
  update_member(member, request, std::move(reply));
  if (group.state == ClassicGroupState::preparing_rebalance) return complete_if_all_joined(group);
  // The assignment that the leader is computing may name the member by its old id.
  if (group.state == ClassicGroupState::completing_rebalance)
    return prepare_rebalance(group, "a static member rejoined");
  if (group.choose_protocol() != group.protocol) {
    return prepare_rebalance(group, "a static member changed its protocol");
  }

  if (has_unrevoked) return prepare_rebalance(group, "a static member with partitions to revoke rejoined");

  // Only the member's id changes, so no rebalance is needed.
  reply = std::move(member.awaiting_join);
  CoordinatorRecords records;
  add_classic_group(records, group.id(), group.record());
  if (const ErrorCode error = writer_.write(records); error != ErrorCode::none) {
    member.protocols = old_protocols;
    member.rebalance_timeout = old_rebalance;
    member.session_timeout = old_session;
    group.rename(new_id, old_id);
    return send_join_error(writer_, std::move(reply), {}, client_error_of_write(error));
  }
  // If the member is the leader, it must not assign anything now. Older clients do not support skip_assignment, so we
  // name the previous leader's id, which no member has any more.
  const bool can_skip = reply->version() >= kSkipAssignmentMinVersion;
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
  if (group.state == ClassicGroupState::preparing_rebalance && group.is_initial_rebalance)
    group.new_member_added = true;
  group.add(std::move(member), request.protocol_type.view());
  rebalance_or_complete(group, "a member joined");
}

// A JoinGroup of the member may be waiting already. The client has given up on it, probably with its connection, so it
// is refused and the new one waits in its place.
void ClassicGroups::update_member(ClassicMember& member, const wire::JoinGroupRequest& request, GroupReplyPtr reply) {
  member.rebalance_timeout = rebalance_timeout_of(request);
  member.session_timeout = Duration::from_ms(request.session_timeout_ms);
  member.protocols = protocols_of(request);
  if (member.awaiting_join != nullptr) {
    send_join_error(writer_, std::move(member.awaiting_join), member.id, ErrorCode::rebalance_in_progress);
  }
  member.awaiting_join = std::move(reply);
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
  respond_with(response, writer_, std::move(reply));
}

// --- Rebalance: the group waits for its members, then a new generation begins

void ClassicGroups::rebalance_or_complete(ClassicGroup& group, std::string_view reason) {
  if (group.state == ClassicGroupState::preparing_rebalance) return complete_if_all_joined(group);
  prepare_rebalance(group, reason);
}

ErrorCode ClassicGroups::force_rebalance(std::string_view id) {
  ClassicGroup& group = *find_mutable(id);
  rebalance_or_complete(group, "a fault was injected");
  schedule(group);
  return ErrorCode::none;
}

void ClassicGroups::prepare_rebalance(ClassicGroup& group, std::string_view reason) {
  if (group.state == ClassicGroupState::completing_rebalance)
    fail_pending_syncs(group, ErrorCode::rebalance_in_progress);
  group.pending_sync_members.clear();
  group.sync_deadline = Instant::never();
  group.is_initial_rebalance = group.state == ClassicGroupState::empty;
  group.state = ClassicGroupState::preparing_rebalance;
  group.since = wall_;
  context_.sink->debug("starting a rebalance",
                       {{"group", group.id()}, {"generation", group.generation}, {"why", reason}});
  if (!group.is_initial_rebalance) {
    group.join_deadline = now_ + group.rebalance_timeout();
    return complete_if_all_joined(group);
  }
  // The other members of a new group are likely to join in a moment (group.initial.rebalance.delay.ms).
  const Duration delay = context_.settings.initial_delay;
  group.new_member_added = false;
  group.join_deadline = now_ + delay;
  group.initial_delay_remaining = std::max(group.rebalance_timeout() - delay, Duration());
}

// The delay is extended while new members keep joining, up to the rebalance timeout.
void ClassicGroups::on_initial_delay_elapsed(ClassicGroup& group) {
  if (!group.new_member_added || group.initial_delay_remaining == Duration()) return complete_join(group);
  const Duration delay = std::min(context_.settings.initial_delay, group.initial_delay_remaining);
  group.new_member_added = false;
  group.join_deadline = now_ + delay;
  group.initial_delay_remaining = std::max(group.initial_delay_remaining - delay, Duration());
}

void ClassicGroups::complete_if_all_joined(ClassicGroup& group) {
  if (group.state == ClassicGroupState::preparing_rebalance && !group.is_initial_rebalance && group.all_joined())
    complete_join(group);
}

void ClassicGroups::complete_join(ClassicGroup& group) {
  group.join_deadline = Instant::never();
  std::vector<std::string> missing;
  for (const auto& [id, member] : group.members) {
    if (member.awaiting_join == nullptr && !member.instance) missing.push_back(id);
  }
  for (const std::string& id : missing) group.remove(id);
  if (!group.members.empty() && !group.elect_joined_leader()) {
    // Only static members are left and none of them has rejoined. They may still do so until their sessions time out.
    group.join_deadline = now_ + std::max(group.rebalance_timeout(), Duration::from_s(1));
    return;
  }
  group.begin_generation(wall_);
  context_.spend(group.charge.size() / 256);
  ++context_.rebalance_count;
  if (group.state == ClassicGroupState::empty) {
    CoordinatorRecords records;
    add_classic_group(records, group.id(), group.record());
    if (const ErrorCode error = writer_.write(records); error != ErrorCode::none) {
      // A load restores the previous generation. Its members' sessions then time out.
      context_.sink->warn("could not write that a group is empty", {{"group", group.id()}, {"why", error_name(error)}});
    }
    return;
  }
  for (auto& [id, member] : group.members) {
    member.is_new = false;
    member.assignment.clear();
    group.pending_sync_members.insert(id);
    if (member.awaiting_join == nullptr) continue;
    renew_session(group, member);
    send_join_response(group, member, std::move(member.awaiting_join), *group.leader, false);
  }
  group.sync_deadline = now_ + group.rebalance_timeout();
}

void ClassicGroups::on_sync_timeout(ClassicGroup& group) {
  group.sync_deadline = Instant::never();
  if (group.pending_sync_members.empty()) return;
  for (const std::string& id :
       std::vector<std::string>(group.pending_sync_members.begin(), group.pending_sync_members.end()))
    group.remove(id);
  prepare_rebalance(group, "members did not sync");
}

// --- SyncGroup: the leader's assignment is written, and each member gets its part once that is committed

namespace {

bool contradicts(const wire::Nullable<wire::String>& received, const std::optional<std::string>& is) {
  return received && is && received->view() != *is;
}

}  // namespace

void ClassicGroups::sync(const wire::SyncGroupRequest& request, GroupReplyPtr reply) {
  const std::string_view id = request.member_id.view();
  if (request.group_id.empty()) return send_sync_error(writer_, std::move(reply), ErrorCode::invalid_group_id);
  if (is_empty(request.group_id.view())) {
    return send_sync_error(writer_, std::move(reply), ErrorCode::unknown_member_id);
  }
  ClassicGroup& group = *find_mutable(request.group_id.view());
  ErrorCode error = group.check_member(id, request.group_instance_id);
  if (error == ErrorCode::none && request.generation_id != group.generation) error = ErrorCode::illegal_generation;
  if (error == ErrorCode::none &&
      (contradicts(request.protocol_type, group.protocol_type) || contradicts(request.protocol_name, group.protocol))) {
    error = ErrorCode::inconsistent_group_protocol;
  }
  if (error == ErrorCode::none && group.state == ClassicGroupState::preparing_rebalance)
    error = ErrorCode::rebalance_in_progress;
  if (error != ErrorCode::none) return send_sync_error(writer_, std::move(reply), error);

  group.pending_sync_members.erase(std::string(id));
  ClassicMember& member = *group.find(id);
  renew_session(group, member);
  if (group.state == ClassicGroupState::stable) {
    send_sync_response(group, member, std::move(reply));
  } else {
    if (member.awaiting_sync != nullptr) {
      send_sync_error(writer_, std::move(member.awaiting_sync), ErrorCode::rebalance_in_progress);
    }
    member.awaiting_sync = std::move(reply);
    if (group.is_leader(id)) store_assignment(group, request);
  }
  schedule(group);
}

void ClassicGroups::store_assignment(ClassicGroup& group, const wire::SyncGroupRequest& request) {
  size_t size = 0;
  for (const auto& assigned : request.assignments) size += assigned.assignment.size();
  for (const auto& assigned : request.assignments) {
    if (size > limits::kMaxMessageBytesDefault) break;
    ClassicMember* member = group.find(assigned.member_id.view());
    if (member != nullptr) std::string(assigned.assignment.view().text()).swap(member->assignment);
  }
  group.state = ClassicGroupState::stable;
  group.since = wall_;
  CoordinatorRecords records;
  add_classic_group(records, group.id(), group.record());
  records.admission.client = group.find(request.member_id.view())->awaiting_sync.get();
  const ErrorCode error =
      size > limits::kMaxMessageBytesDefault ? ErrorCode::message_too_large : writer_.write(records);
  if (error != ErrorCode::none) {
    context_.sink->warn("could not write an assignment", {{"group", group.id()}, {"why", error_name(error)}});
    fail_pending_syncs(group, client_error_of_write(error));
    return prepare_rebalance(group, "the assignment could not be written");
  }
  for (auto& [id, member] : group.members) {
    if (member.awaiting_sync == nullptr) continue;
    renew_session(group, member);
    send_sync_response(group, member, std::move(member.awaiting_sync));
  }
}

void ClassicGroups::send_sync_response(const ClassicGroup& group, const ClassicMember& member, GroupReplyPtr reply) {
  wire::SyncGroupResponse response;
  response.protocol_type = wire::String(std::string_view(*group.protocol_type));
  response.protocol_name = wire::String(std::string_view(*group.protocol));
  response.assignment = BytesView::of(member.assignment);
  respond_with(response, writer_, std::move(reply));
}

void ClassicGroups::fail_pending_syncs(ClassicGroup& group, ErrorCode error) {
  for (auto& [id, member] : group.members) {
    std::string().swap(member.assignment);
    if (member.awaiting_sync == nullptr) continue;
    renew_session(group, member);
    send_sync_error(writer_, std::move(member.awaiting_sync), error);
  }
}

// --- Heartbeat

void ClassicGroups::renew_session(ClassicGroup& group, ClassicMember& member) {
  member.expires = now_ + member.session_timeout;
  if (member.expires < group.next_timeout_check) schedule(group);
}

void ClassicGroups::heartbeat(const wire::HeartbeatRequest& request, GroupReplyPtr reply) {
  const std::string_view member = request.member_id.view();
  if (request.group_id.empty()) return send_heartbeat_response(writer_, std::move(reply), ErrorCode::invalid_group_id);
  if (is_empty(request.group_id.view())) {
    return send_heartbeat_response(writer_, std::move(reply), ErrorCode::unknown_member_id);
  }
  ClassicGroup& group = *find_mutable(request.group_id.view());
  ErrorCode error = group.check_member(member, request.group_instance_id);
  if (error == ErrorCode::none && request.generation_id != group.generation) error = ErrorCode::illegal_generation;
  if (error == ErrorCode::none) {
    renew_session(group, *group.find(member));
    if (group.state == ClassicGroupState::preparing_rebalance) error = ErrorCode::rebalance_in_progress;
  }
  send_heartbeat_response(writer_, std::move(reply), error);
}

// --- Offset commits

ErrorCode ClassicGroups::check_commit(const Committer& committer) const {
  if (is_empty(committer.group)) return committer.generation < 0 ? ErrorCode::none : ErrorCode::unknown_member_id;
  const ClassicGroup& group = *find(committer.group);
  if (committer.is_standalone()) {
    if (!committer.in_transaction) return ErrorCode::unknown_member_id;
  } else {
    if (const ErrorCode error = group.check_member(committer.member, committer.instance); error != ErrorCode::none)
      return error;
    if (committer.generation != group.generation) return ErrorCode::illegal_generation;
  }
  // The member knows the new generation, but not yet its assignment.
  if (!committer.in_transaction && group.state == ClassicGroupState::completing_rebalance)
    return ErrorCode::rebalance_in_progress;
  return ErrorCode::none;
}

void ClassicGroups::on_offset_commit(const Committer& committer) {
  ClassicGroup& group = *find_mutable(committer.group);
  if (group.state != ClassicGroupState::stable && group.state != ClassicGroupState::preparing_rebalance) return;
  if (ClassicMember* member = group.find(committer.member)) renew_session(group, *member);
}

// Only consumers have subscriptions that we can read. Any offset of another group may be in use.
ErrorCode ClassicGroups::check_offset_delete(std::string_view group) const {
  return is_empty(group) || find(group)->uses_consumer_protocol() ? ErrorCode::none : ErrorCode::non_empty_group;
}

OffsetUsage ClassicGroups::offset_usage(std::string_view id) const {
  const ClassicGroup* group = find(id);
  return {.is_subscribed_to = [group](std::string_view topic) { return group->is_subscribed_to(topic); },
          .may_expire = group->offsets_may_expire(),
          .empty_since = group->empty_since()};
}

// --- LeaveGroup

void ClassicGroups::leave(const wire::LeaveGroupRequest& request, GroupReplyPtr reply) {
  const std::string id(request.group_id.view());  // an immediate response frees the request
  ClassicGroup* group = find_mutable(id);
  if (group == nullptr) {
    wire::LeaveGroupResponse response;
    if (id.empty()) {
      response.error_code = static_cast<int16_t>(ErrorCode::invalid_group_id);
    } else {
      response = build_leave_group_response(request, *reply, [](const auto&) { return ErrorCode::unknown_member_id; });
    }
    return respond_with(response, writer_, std::move(reply));
  }
  bool any_left = false;
  const auto response =
      build_leave_group_response(request, *reply, [&](const wire::LeaveGroupRequest::Member& leaving) {
        const ErrorCode error = remove_leaving_member(*group, leaving);
        any_left |= error == ErrorCode::none;
        return error;
      });
  if (any_left && group->state != ClassicGroupState::empty) rebalance_or_complete(*group, "members left");
  schedule(*group);
  respond_with(response, writer_, std::move(reply));
  drop_if_unused(id);
}

ErrorCode ClassicGroups::remove_leaving_member(ClassicGroup& group, const wire::LeaveGroupRequest::Member& leaving) {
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
  fail_member_requests(*group.find(id), {}, ErrorCode::unknown_member_id);
  group.remove(id);
  return ErrorCode::none;
}

void ClassicGroups::fail_member_requests(ClassicMember& member, std::string_view member_id, ErrorCode error) {
  if (member.awaiting_join != nullptr) send_join_error(writer_, std::move(member.awaiting_join), member_id, error);
  if (member.awaiting_sync != nullptr) send_sync_error(writer_, std::move(member.awaiting_sync), error);
}

// --- Timeouts

void ClassicGroups::check_timeouts(ClassicGroup& group) {
  if (group.join_deadline <= now_) group.is_initial_rebalance ? on_initial_delay_elapsed(group) : complete_join(group);
  if (group.sync_deadline <= now_) on_sync_timeout(group);

  std::vector<std::string> expired;
  for (const auto& [id, until] : group.pending) {
    if (until <= now_) expired.push_back(id);
  }
  const bool pending_expired = !expired.empty();
  bool member_expired = false;
  for (auto& [id, member] : group.members) {
    if (member.expires > now_) continue;
    if (!member.is_new && (member.awaiting_join != nullptr || member.awaiting_sync != nullptr)) {
      member.expires = now_ + member.session_timeout;  // it cannot send heartbeats while its request waits
      continue;
    }
    expired.push_back(id);
    member_expired = true;
    context_.sink->debug("removing a member whose session timed out", {{"group", group.id()}, {"member", id}});
    fail_member_requests(member, {}, ErrorCode::unknown_member_id);  // if it is still alive, it rejoins
  }
  for (const std::string& id : expired) group.remove(id);
  if (member_expired) {
    rebalance_or_complete(group, "a member's session timed out");
  } else if (pending_expired) {
    complete_if_all_joined(group);
  }
}

}  // namespace ottla
