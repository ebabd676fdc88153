#include "core/coordinators/group/reconciling_groups.h"

#include <algorithm>
#include <utility>

#include "core/coordinators/group/state/membership_records.h"
#include "core/foundation/model/limits/groups.h"

namespace ottla {
namespace {

// The heartbeat interval during a rebalance: other members wait for this one's revocations, or it waits for theirs.
constexpr Duration kRebalanceHeartbeatInterval = Duration::from_ms(500);
// A group that has just changed is likely to change again.
constexpr Duration kRecentChangeWindow = Duration::from_s(30);

}  // namespace

// --- The member of a heartbeat

template <class Protocol>
GroupError ReconcilingGroups<Protocol>::validate_heartbeat(const Request& request) {
  if (request.group_id.empty()) return GroupError::invalid("GroupId can't be empty.");
  if (std::max({request.group_id.size(), request.member_id.size(), request.instance_id.or_empty().size(),
                request.rack_id.or_empty().size()}) > limits::kGroupStringSizeMax) {
    return GroupError::invalid("A name is too long.");
  }
  if (request.member_id.empty() && request.member_epoch != 0) return GroupError::invalid("MemberId can't be empty.");
  if (request.instance_id && request.instance_id->empty()) return GroupError::invalid("InstanceId can't be empty.");
  if (request.rack_id && request.rack_id->empty()) return GroupError::invalid("RackId can't be empty.");
  if (request.member_epoch < kStaticLeaveEpoch) return GroupError::invalid("MemberEpoch is invalid.");
  if (request.member_epoch == kStaticLeaveEpoch && !request.instance_id)
    return GroupError::invalid("InstanceId can't be null.");
  if (request.member_epoch == 0 && request.rebalance_timeout_ms == -1)
    return GroupError::invalid("RebalanceTimeoutMs must be provided in first request.");
  return {};
}

template <class Protocol>
GroupError ReconcilingGroups<Protocol>::check_membership(const Request& request) const {
  if (request.member_epoch == 0) return {};
  const MemberKeyView key(request.group_id.view(), request.member_id.view());
  if (!has(key.group)) return GroupError::not_found(key.group);
  if (GroupError failure = check_instance(key, request.instance_id)) return failure;
  if (state_.members.find(key) == nullptr)
    return {ErrorCode::unknown_member_id, "The group does not know this member."};
  return {};
}

template <class Protocol>
GroupError ReconcilingGroups<Protocol>::check_instance(const MemberKeyView& key,
                                                       const wire::Nullable<wire::String>& instance) const {
  if (!instance) return {};
  const std::string* holder = static_member(key.group, instance->view());
  if (holder == nullptr) return {ErrorCode::unknown_member_id, "No member has this instance id."};
  if (*holder != key.member) return {ErrorCode::fenced_instance_id, "Another member has taken over this instance id."};
  return {};
}

template <class Protocol>
const std::string* ReconcilingGroups<Protocol>::static_member(std::string_view group, std::string_view instance) const {
  return find_member_if(state_.members, group,
                        [&](const auto&, const Member& member) { return member.instance == instance; });
}

template <class Protocol>
GroupError ReconcilingGroups<Protocol>::begin_update(const Request& request, const GroupClient& client,
                                                     MemberUpdate& update) const {
  const bool joins = request.member_epoch == 0;
  update.group = request.group_id.view();
  update.id = request.member_id.view();
  if (update.id.empty()) update.id = Uuid::random(*context_.entropy).text();
  const std::string* holder =
      joins && request.instance_id ? static_member(update.group, *request.instance_id) : nullptr;
  if (holder != nullptr && *holder != update.id) {
    const MemberKeyView held(update.group, *holder);
    if (assignment_of(held).epoch != kStaticLeaveEpoch && !is_classic(*state_.members.find(held)))
      return {ErrorCode::unreleased_instance_id, "Another member still holds this instance id."};
    // The two would become one member, and the units of the other would be in no target.
    if (state_.members.find(MemberKeyView(update.group, update.id)) != nullptr)
      return GroupError::invalid("A member cannot take over the instance id of another. Join with a new MemberId.");
    update.replaced = *holder;
  }
  if (!load_member(update)) return {ErrorCode::group_max_size_reached, "The group is full."};
  if (joins) update.current.epoch = 0;  // it has revoked everything, and starts again

  Member& member = update.member;
  if (request.instance_id) member.instance = std::string(request.instance_id->view());
  if (request.rack_id) member.rack = std::string(request.rack_id->view());
  if (request.rebalance_timeout_ms != -1) member.rebalance_timeout = Duration::from_ms(request.rebalance_timeout_ms);
  member.client_id = client.id.substr(0, limits::kGroupStringSizeMax);
  member.client_host = client.host;
  return check_epoch(request.member_epoch, update);
}

template <class Protocol>
bool ReconcilingGroups<Protocol>::load_member(MemberUpdate& update) const {
  if (const Group* group = state_.groups.find(update.group)) update.group_epoch = group->epoch;
  const MemberKeyView key(update.group, update.stored_id());
  update.old_member = state_.members.find(key);
  if (update.old_member == nullptr && !has(update.group)) update.records.admission.growth = StateGrowth::creation;
  if (update.old_member == nullptr) return count_members(state_.members, update.group) < size_max();
  update.member = *update.old_member;
  update.old_assignment = assignment_of(key);
  if (update.replaced) {  // a static member with a new member id takes over the units of the old one
    update.current.assigned = update.old_assignment.assigned;
  } else {
    update.current = update.old_assignment;
  }
  return true;
}

// The previous epoch is accepted as long as the member owns only assigned units: the response with the new epoch may be
// lost.
template <class Protocol>
GroupError ReconcilingGroups<Protocol>::check_epoch(int32_t epoch, const MemberUpdate& update) const {
  const Assignment& current = update.current;
  if (epoch == current.epoch) return {};
  if (epoch == current.previous_epoch && update.owned &&
      std::ranges::includes(union_of(current.assigned, precursors(current.assigned)), *update.owned)) {
    return {};
  }
  return {ErrorCode::fenced_member_epoch, "The member's epoch does not match the one that the group has for it."};
}

template <class Protocol>
void ReconcilingGroups<Protocol>::add_member_records(MemberUpdate& update) const {
  const MemberKeyView key(update.group, update.id);
  if (update.replaced) {
    add_member_tombstones<State>(update.records, {update.group, *update.replaced});
    add_target(update.records, key, target_of({update.group, *update.replaced}));
  }
  if (update.old_member == nullptr || update.replaced || *update.old_member != update.member)
    add_member(update.records, key, update.member);
}

// --- The target assignment

template <class Protocol>
void ReconcilingGroups<Protocol>::bump_group_epoch(MemberUpdate& update, Group group) {
  group.epoch = ++update.group_epoch;
  add_group(update.records, update.group, group);
}

template <class Protocol>
void ReconcilingGroups<Protocol>::on_epoch_bumped(std::string_view group) {
  ++context_.rebalance_count;
  epoch_bumped_at_[std::string(group)] = now_;
}

template <class Protocol>
int32_t ReconcilingGroups<Protocol>::target_epoch(std::string_view group) const {
  const TargetAssignmentMetadata* metadata = state_.target_metadata.find(group);
  return metadata == nullptr ? 0 : metadata->epoch;
}

template <class Protocol>
auto ReconcilingGroups<Protocol>::target_of(const MemberKeyView& key) const -> const Units& {
  const Units* target = state_.targets.find(key);
  return target == nullptr ? no_assignment_.assigned : *target;
}

template <class Protocol>
auto ReconcilingGroups<Protocol>::assignment_of(const MemberKeyView& key) const -> const Assignment& {
  const Assignment* current = state_.assignments.find(key);
  return current == nullptr ? no_assignment_ : *current;
}

template <class Protocol>
auto ReconcilingGroups<Protocol>::assignees(const MemberUpdate& update) const -> std::vector<Assignee> {
  std::vector<Assignee> all;
  for_each_member(state_.members, update.group, [&](const std::string& id, const Member& member) {
    if (!update.has_id(id)) all.push_back({id, member, target_of({update.group, id})});
  });
  all.push_back({update.id, update.member, target_of({update.group, update.stored_id()})});
  return all;
}

template <class Protocol>
void ReconcilingGroups<Protocol>::set_targets(MemberUpdate& update, std::vector<Units> targets) const {
  const std::vector<Assignee> members = assignees(update);
  for (size_t i = 0; i < members.size(); ++i) {
    const MemberKeyView key(update.group, members[i].id);
    context_.spend(1 + (owned_size(members[i].member) + owned_size(targets[i])) / 256);
    if (members[i].target != targets[i] || state_.targets.find(key) == nullptr)
      add_target(update.records, key, targets[i]);
  }
  add_target_metadata<State>(update.records, update.group, {.epoch = update.group_epoch, .computed_at = wall_});
  update.new_target = std::move(targets.back());
}

// --- Reconciliation

template <class Protocol>
ErrorCode ReconcilingGroups<Protocol>::finish_update(MemberUpdate& update) {
  const MemberKeyView key(update.group, update.id);
  reconcile(update);
  if (update.old_member == nullptr || update.replaced || update.current != update.old_assignment)
    add_current_assignment(update.records, key, update.current);
  context_.spend((update.records.size_in_batch() + owned_size(update.member) + owned_size(update.current)) / 256);
  const Group* before = state_.groups.find(update.group);
  const bool bumps_epoch = before == nullptr || before->epoch != update.group_epoch;
  if (const ErrorCode error = writer_.write(update.records); error != ErrorCode::none) return error;
  if (bumps_epoch) on_epoch_bumped(update.group);
  if (update.replaced) sessions_.erase({update.group, *update.replaced});
  renew_session(key);
  // An election may commit an assignment whose response was never sent. If the same node coordinates the group before and
  // after that, the member has no reason to ask.
  update.needs_assignment =
      sessions_.take_first_heartbeat(key) || update.current.assigned != update.old_assignment.assigned;
  return ErrorCode::none;
}

template <class Protocol>
bool ReconcilingGroups<Protocol>::may_own_any(const MemberUpdate& update, const Units& units) const {
  if (units.empty()) return false;
  return !update.owned || !intersection(*update.owned, union_of(units, precursors(units))).empty();
}

template <class Protocol>
ErrorCode ReconcilingGroups<Protocol>::force_rebalance(std::string_view id) {
  Group bumped = *state_.groups.find(id);
  ++bumped.epoch;
  CoordinatorRecords records;
  add_group(records, id, bumped);
  if (const ErrorCode error = writer_.write(records); error != ErrorCode::none) return error;
  forced_epochs_[std::string(id)] = bumped.epoch;
  on_epoch_bumped(id);
  return ErrorCode::none;
}

template <class Protocol>
bool ReconcilingGroups<Protocol>::must_revoke_all(const MemberUpdate& update) const {
  const auto forced = forced_epochs_.find(update.group);
  return forced != forced_epochs_.end() && update.current.epoch > 0 && update.current.epoch < forced->second &&
         may_own_any(update, update.current.assigned);
}

template <class Protocol>
void ReconcilingGroups<Protocol>::reconcile(MemberUpdate& update) const {
  const Assignment& current = update.current;
  if (current.state == ReconciliationState::stable && current.epoch == update.group_epoch) return;
  const bool joins = current.epoch == 0;
  if (!joins && may_own_any(update, current.revoking)) return;  // it has not acknowledged its revocation yet
  const Units& target = update.new_target ? *update.new_target : target_of({update.group, update.stored_id()});
  Assignment after = next_assignment(update, must_revoke_all(update) ? no_assignment_.assigned : target);
  after.previous_epoch = after.epoch == current.epoch ? current.previous_epoch : current.epoch;
  for (const auto& unit : union_of(after.assigned, after.revoking)) {
    const bool is_kept = !joins && std::ranges::binary_search(current.assigned, unit);
    after.assignment_epochs.emplace_back(unit, is_kept ? current.assignment_epoch(unit) : after.epoch);
  }
  update.current = std::move(after);
}

// One step. First the member revokes what is not in its target, then it gets the units that no other member owns.
template <class Protocol>
auto ReconcilingGroups<Protocol>::next_assignment(const MemberUpdate& update, const Units& target) const -> Assignment {
  Assignment after;
  after.assigned = intersection(update.current.assigned, union_of(target, precursors(target)));
  if (Units to_revoke = difference(update.current.assigned, after.assigned); may_own_any(update, to_revoke)) {
    after.epoch = update.current.epoch;
    after.state = ReconciliationState::unrevoked;
    after.revoking = std::move(to_revoke);
    return after;
  }
  const Units wanted = difference(target, after.assigned);
  const Units held = unreleased(wanted, {update.group, update.stored_id()}, update.member);
  const Units granted = difference(wanted, held);
  after.assigned = union_of(difference(after.assigned, precursors(granted)), granted);
  after.epoch = update.group_epoch;
  after.state = held.empty() ? ReconciliationState::stable : ReconciliationState::unreleased;
  return after;
}

template <class Protocol>
auto ReconcilingGroups<Protocol>::unreleased(const Units& wanted, const MemberKeyView& key, const Member& member) const
    -> Units {
  Units held;
  if (wanted.empty()) return held;
  for_each_member(state_.members, key.group, [&](const std::string& id, const Member& other) {
    if (id == key.member) return;
    const Assignment& theirs = assignment_of({key.group, id});
    for (const Units* units : {&theirs.assigned, &theirs.revoking})
      std::ranges::move(conflicts(member, wanted, other, *units), std::back_inserter(held));
  });
  return as_set(std::move(held));
}

template <class Protocol>
auto ReconcilingGroups<Protocol>::make_response(const MemberUpdate& update) const -> Response {
  const GroupTimeouts configured = timeouts(update.group, update.member);
  Duration interval = configured.heartbeat_interval;
  const auto bumped = epoch_bumped_at_.find(update.group);
  const bool has_changed = bumped != epoch_bumped_at_.end() && now_ - bumped->second < kRecentChangeWindow;
  if (!configured.is_interval_set && (has_changed || update.current.state != ReconciliationState::stable))
    interval = std::min(interval, kRebalanceHeartbeatInterval);
  Response response;
  response.member_id = std::string_view(update.id);
  response.member_epoch = update.current.epoch;
  response.heartbeat_interval_ms = static_cast<int32_t>(interval.ms());
  return response;
}

// --- Offsets

template <class Protocol>
ErrorCode ReconcilingGroups<Protocol>::check_member(const MemberKeyView& key, int32_t epoch) const {
  if (epoch < 0 && is_empty(key.group)) return ErrorCode::none;
  const Member* member = state_.members.find(key);
  if (member == nullptr) return ErrorCode::unknown_member_id;
  if (assignment_of(key).epoch == epoch) return ErrorCode::none;
  return is_classic(*member) ? ErrorCode::illegal_generation : ErrorCode::stale_member_epoch;
}

template <class Protocol>
ErrorCode ReconcilingGroups<Protocol>::check_offset_fetch(std::string_view group, std::string_view member,
                                                          int32_t epoch) const {
  return member.empty() && epoch < 0 ? ErrorCode::none : check_member({group, member}, epoch);
}

template <class Protocol>
ErrorCode ReconcilingGroups<Protocol>::check_commit(const Committer& committer) const {
  // Such a producer does not know the member.
  if (committer.in_transaction && committer.is_standalone()) return ErrorCode::none;
  const MemberKeyView key(committer.group, committer.member);
  // Only the newer versions can tell a member that its epoch is stale.
  const Member* member = state_.members.find(key);
  if (member != nullptr && !is_classic(*member) && !committer.in_transaction && !committer.supports_newer_errors())
    return ErrorCode::unsupported_version;
  const ErrorCode error = check_member(key, committer.generation);
  if (error != ErrorCode::stale_member_epoch) return error;
  const Assignment& current = assignment_of(key);
  const UnitFinder unit_of = unit_finder(key.group);
  const auto has_had_since = [&](const TopicImage& topic, PartitionIndex partition) {
    return current.assignment_epoch(unit_of(topic, partition)) <= committer.generation;
  };
  if (committer.generation < current.epoch && committer.all_partitions(has_had_since)) return ErrorCode::none;
  return committer.in_transaction && !committer.supports_newer_errors() ? ErrorCode::illegal_generation : error;
}

// --- Removal of members and groups

template <class Protocol>
void ReconcilingGroups<Protocol>::leave(const Request& request, GroupReplyPtr reply) {
  const MemberKeyView key(request.group_id.view(), request.member_id.view());
  const bool is_written = request.member_epoch == kStaticLeaveEpoch ? leave_temporarily(key) : remove_member(key);
  if (!is_written) return refuse(std::move(reply), {ErrorCode::coordinator_not_available});
  Response response;
  response.member_id = request.member_id;
  response.member_epoch = request.member_epoch;
  respond_with(response, writer_, std::move(reply));
}

// The member keeps its assignment until it rejoins, or until its session times out.
template <class Protocol>
bool ReconcilingGroups<Protocol>::leave_temporarily(const MemberKeyView& key) {
  Assignment left;
  left.epoch = kStaticLeaveEpoch;
  left.assigned = assignment_of(key).assigned;
  CoordinatorRecords records;
  add_current_assignment(records, key, left);
  if (writer_.write(records) != ErrorCode::none) return false;
  sessions_.cancel_rebalance_timeout(key);
  return true;
}

template <class Protocol>
bool ReconcilingGroups<Protocol>::remove_member(const MemberKeyView& key) {
  CoordinatorRecords records;
  add_member_tombstones<State>(records, key);
  add_own_member_tombstones(records, key);
  Group group = *state_.groups.find(key.group);
  ++group.epoch;
  add_group(records, key.group, group);
  if (writer_.write(records) != ErrorCode::none) return false;
  sessions_.erase(key);
  on_epoch_bumped(key.group);
  if (is_empty(key.group)) drop_soft_state(key.group);
  return true;
}

template <class Protocol>
void ReconcilingGroups<Protocol>::add_tombstones(CoordinatorRecords& records, std::string_view group) const {
  for_each_member(state_.members, group, [&](const std::string& id, const Member&) {
    add_member_tombstones<State>(records, MemberKeyView(group, id));
  });
  add_own_group_tombstones(records, group);
  add_group_tombstones<State>(records, group);
}

template <class Protocol>
ErrorCode ReconcilingGroups<Protocol>::remove(std::string_view group) {
  CoordinatorRecords records;
  add_tombstones(records, group);
  const ErrorCode error = writer_.write(records);
  if (error == ErrorCode::none) drop_soft_state(group);
  return error;
}

// --- Soft state

template <class Protocol>
void ReconcilingGroups<Protocol>::drop_soft_state(std::string_view group) {
  sessions_.erase_group(group);
  epoch_bumped_at_.erase(std::string(group));
  forced_epochs_.erase(std::string(group));
}

template <class Protocol>
void ReconcilingGroups<Protocol>::renew_session(const MemberKeyView& key) {
  const Member& member = *state_.members.find(key);
  sessions_.renew(key, now_ + timeouts(key.group, member).session_timeout);
  if (assignment_of(key).state != ReconciliationState::unrevoked) return sessions_.cancel_rebalance_timeout(key);
  sessions_.start_rebalance_timeout(key, now_ + member.rebalance_timeout);
}

template <class Protocol>
void ReconcilingGroups<Protocol>::start_sessions(std::string_view group) {
  for_each_member(state_.members, group, [&](const std::string& id, const Member&) { renew_session({group, id}); });
}

template <class Protocol>
void ReconcilingGroups<Protocol>::on_loaded(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  sessions_ = MemberSessions();
  epoch_bumped_at_.clear();
  forced_epochs_.clear();
  state_.groups.for_each([&](const std::string& id, const Group&) {
    start_sessions(id);
    return true;
  });
}

template <class Protocol>
void ReconcilingGroups<Protocol>::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  sessions_.expire(now, [this](const MemberKey& key) {
    context_.sink->debug("fencing a member after its session or rebalance timeout",
                         {{"group", key.group}, {"member", key.member}});
    return remove_member(key);
  });
}

// --- Lists

template <class Protocol>
std::string_view ReconcilingGroups<Protocol>::state(std::string_view group) const {
  if (is_empty(group)) return "Empty";
  const int32_t epoch = state_.groups.find(group)->epoch;
  if (target_epoch(group) < epoch) return "Assigning";
  const auto is_behind = [&](const std::string&, const Assignment& current) {
    return current.state != ReconciliationState::stable || current.epoch != epoch;
  };
  return find_member_if(state_.assignments, group, is_behind) == nullptr ? "Stable" : "Reconciling";
}

template <class Protocol>
void ReconcilingGroups<Protocol>::list(std::vector<ListedGroup>& groups) const {
  state_.groups.for_each([&](const std::string& id, const Group&) {
    groups.push_back({id, std::string(Protocol::kProtocolType), state(id), type()});
    return true;
  });
}

// --- Invariants

template <class Protocol>
void ReconcilingGroups<Protocol>::check_invariants(const InvariantCheck& check) const {
  for_each_entry(state_.groups, [&](const std::string& id, const Group& group) {
    const InvariantCheck of_group = check.about({"group", id});
    of_group(state_.target_metadata.find(id) != nullptr && target_epoch(id) <= group.epoch,
             "it must have a target assignment of its epoch or an earlier one");
    std::vector<std::string_view> instances;
    for_each_member(state_.members, id, [&](const std::string& member_id, const Member& member) {
      check_reconciliation(of_group.about({"member", member_id}), {id, member_id}, member);
      if (member.instance) instances.push_back(*member.instance);
    });
    std::ranges::sort(instances);
    of_group(is_sorted_set(instances), "an instance id must belong to only one member");
    check_owners(of_group, id, true);
    check_owners(of_group, id, false);
  });
  for_each_entry(state_.members,
                 [&](const MemberKey& key, const Member&) { check(has(key.group), "each member must have a group"); });
  check(state_.target_metadata.size() == state_.groups.size(), "a target assignment must end with its group");
  check(state_.targets.size() == state_.members.size() && state_.assignments.size() == state_.members.size(),
        "assignments must end with their members");

  sessions_.check_invariants(check, state_.members);
  const auto is_unused = [&](const auto& entry) { return is_empty(entry.first); };
  check(std::ranges::none_of(epoch_bumped_at_, is_unused) && std::ranges::none_of(forced_epochs_, is_unused),
        "only a group with members may have soft state");
}

template <class Protocol>
void ReconcilingGroups<Protocol>::check_reconciliation(const InvariantCheck& check, const MemberKeyView& key,
                                                       const Member& member) const {
  check(state_.targets.find(key) != nullptr && state_.assignments.find(key) != nullptr,
        "it must have a target and a current assignment");
  const Units& target = target_of(key);
  const Assignment& current = assignment_of(key);
  const int32_t newest_epoch = target_epoch(key.group);
  check(current.epoch <= newest_epoch, "its epoch must not be above that of the target assignment");
  check(current.epoch <= 0 || current.previous_epoch <= current.epoch, "its epoch must not go back");
  check(current.epoch >= 0 || (current.epoch == kStaticLeaveEpoch && member.instance),
        "only a static member that has left may have a negative epoch");
  check(intersection(current.assigned, current.revoking).empty(), "it must not keep what it has to revoke");
  check(current.assignment_epochs.size() == current.assigned.size() + current.revoking.size() &&
            std::ranges::all_of(current.assignment_epochs, [&](const auto& of) { return of.second <= current.epoch; }),
        "all that it owns must have been assigned in its epoch or an earlier one");

  const bool is_revoking = current.state == ReconciliationState::unrevoked;
  check(is_revoking == !current.revoking.empty(), "it must wait for a revocation exactly while it has one to make");
  // The timeout of a classic member begins when a response tells it to rejoin.
  check(is_classic(member) || is_revoking == sessions_.has_rebalance_timeout(key),
        "its rebalance timeout must run exactly while it has to revoke");
  if (current.epoch < newest_epoch || is_revoking) return;
  if (current.state == ReconciliationState::stable) {
    check(current.assigned == target, "a member that has reconciled must own exactly its target");
  } else {
    check(!std::ranges::includes(current.assigned, target), "it may wait for other members only while it lacks a part");
    check(std::ranges::includes(union_of(target, precursors(target)), current.assigned),
          "it may get the newest epoch only once it has revoked all that is not in its target");
  }
}

// Only members that have the same unit, in any role, are compared.
template <class Protocol>
void ReconcilingGroups<Protocol>::check_owners(const InvariantCheck& check, std::string_view group,
                                               bool of_targets) const {
  std::vector<std::pair<const Member*, Units>> owners;
  std::vector<std::pair<typename State::Unit, size_t>> claims;
  for_each_member(state_.members, group, [&](const std::string& id, const Member& member) {
    const Assignment& current = assignment_of({group, id});
    Units units = of_targets ? target_of({group, id}) : current.assigned;
    // What a member has to revoke after an upgrade comes from clients, and may belong to another member. Only such a
    // member has no earlier epoch.
    const bool is_upgraded = current.previous_epoch == current.epoch;
    if (!of_targets && !is_upgraded) units = union_of(units, current.revoking);
    for (const auto& unit : union_of(units, precursors(units))) claims.emplace_back(unit, owners.size());
    owners.emplace_back(&member, std::move(units));
  });
  std::ranges::sort(claims);
  for (auto first = claims.begin(); first != claims.end(); ++first) {
    for (auto second = first + 1; second != claims.end() && second->first == first->first; ++second) {
      const auto& [member, units] = owners[first->second];
      const auto& [other, held] = owners[second->second];
      check(conflicts(*member, units, *other, held).empty(),
            of_targets ? "a partition or task must not be in the targets of two members"
                       : "a partition or task must not have two owners");
    }
  }
}

template class ReconcilingGroups<ConsumerProtocol>;
template class ReconcilingGroups<StreamsProtocol>;

}  // namespace ottla
