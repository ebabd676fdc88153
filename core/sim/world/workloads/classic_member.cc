#include "core/sim/world/workloads/classic_member.h"

#include <algorithm>

#include "core/wire/messages/12_heartbeat.h"
#include "core/wire/messages/13_leave_group.h"

namespace ottla::sim {

namespace {

constexpr Duration kBeat = Duration::from_ms(150);
constexpr Duration kPause = Duration::from_ms(50);
constexpr std::string_view kType = "consumer";

}  // namespace

void ClassicMember::begin() {
  id_.clear();
  epoch_ = given_in_ = -1;
  given_.clear();
  confirmed_.reset();
  step_ = Step::joins;
  next_ = now();
}

void ClassicMember::start_over(bool keeps_id) {
  lose_everything();
  const std::string id = id_;
  begin();
  if (keeps_id) id_ = id;
}

void ClassicMember::speak() {
  if (step_ == Step::member) obey();
  if (talking_ || now() < next_) return;
  switch (step_) {
    case Step::joins: return join();
    case Step::syncs: return sync();
    case Step::member: return beat();
  }
}

void ClassicMember::join() {
  if (!options_.cooperative && !give_up(owned())) return;
  MemberSubscription wish{.topics = options_.topics, .owned = owned(), .generation = given_in_};
  ask<wire::JoinGroupRequest, wire::JoinGroupResponse>(
      talking_,
      [this, bytes = encode(wish)](wire::JoinGroupRequest& request, wire::Arena& arena) {
        const auto protocols = arena.array<wire::JoinGroupRequest::Protocol>(1);
        protocols[0].name = options_.cooperative ? "cooperative" : "eager";
        protocols[0].metadata = BytesView::of(arena.copy(bytes).view());
        request.group_id = arena.copy(options_.group);
        request.member_id = arena.copy(id_);
        if (options_.instance) request.group_instance_id = arena.copy(*options_.instance);
        request.session_timeout_ms = static_cast<int32_t>(options_.session.ms());
        request.rebalance_timeout_ms = static_cast<int32_t>(options_.rebalance.ms());
        request.protocol_type = kType;
        request.protocols = protocols;
      },
      [this](ErrorCode error, const wire::JoinGroupResponse& told, Instant sent) { joined(error, told, sent); });
}

void ClassicMember::joined(ErrorCode error, const wire::JoinGroupResponse& told, Instant sent) {
  if (error == ErrorCode::none) error = error_from_wire(told.error_code);
  next_ = now();
  if (is_worth_a_retry(error) || error == ErrorCode::rebalance_in_progress) {
    next_ = now() + kPause;
    return;
  }
  switch (error) {
    case ErrorCode::none: break;
    case ErrorCode::member_id_required: id_ = told.member_id.view(); return;
    case ErrorCode::unknown_member_id: return start_over(false);
    // A static member got a new id while others were still joining, and then the coordinator's memory was lost. The
    // last record of the group has the old id, so the new one is fenced, as in Kafka. The process ends, as a client's
    // would.
    case ErrorCode::fenced_instance_id: return crash();
    default: return refused("JoinGroup", error);
  }
  id_ = told.member_id.view();
  epoch_ = told.generation_id;
  groups_.is_member_until(options_.group, holder(), sent + options_.session);
  if (std::exchange(has_leader_, !told.leader.empty()) == told.leader.empty()) ++protocol_changes_;
  shares_.clear();
  if (told.leader.view() == id_ && !told.skip_assignment) {
    std::map<std::string, MemberSubscription> members;
    for (const auto& member : told.members)
      members[std::string(member.member_id.view())] = decode_subscription(member.metadata.view().text());
    std::map<std::string, int32_t> counts;
    for (const std::string& topic : options_.topics)
      counts[topic] = static_cast<int32_t>(client_.client().metadata().find(topic)->partitions.size());
    shares_ = assign_partitions(members, counts);
  }
  step_ = Step::syncs;
}

void ClassicMember::sync() {
  ask<wire::SyncGroupRequest, wire::SyncGroupResponse>(
      talking_,
      [this](wire::SyncGroupRequest& request, wire::Arena& arena) {
        const auto assignments = arena.array<wire::SyncGroupRequest::Assignment>(shares_.size());
        size_t count = 0;
        for (const auto& [member, share] : shares_) {
          assignments[count].member_id = std::string_view(member);
          assignments[count++].assignment = BytesView::of(arena.copy(encode(share)).view());
        }
        request.group_id = arena.copy(options_.group);
        request.member_id = arena.copy(id_);
        if (options_.instance) request.group_instance_id = arena.copy(*options_.instance);
        request.generation_id = epoch_;
        request.assignments = assignments;
      },
      [this](ErrorCode error, const wire::SyncGroupResponse& told, Instant sent) { synced(error, told, sent); });
}

void ClassicMember::synced(ErrorCode error, const wire::SyncGroupResponse& told, Instant sent) {
  if (error == ErrorCode::none) error = error_from_wire(told.error_code);
  next_ = now();
  if (is_worth_a_retry(error)) {
    next_ = now() + kPause;
    return;
  }
  switch (error) {
    case ErrorCode::none: break;
    case ErrorCode::rebalance_in_progress: step_ = Step::joins; return;
    case ErrorCode::illegal_generation: return start_over(true);
    case ErrorCode::unknown_member_id: return start_over(false);
    case ErrorCode::fenced_instance_id: return crash();  // as in joined()
    default: return refused("SyncGroup", error);
  }
  groups_.is_member_until(options_.group, holder(), sent + options_.session);
  confirm();
  given_ = decode_assignment(told.assignment.view().text());
  step_ = Step::member;
  next_ = now() + kBeat;
  obey();
}

// In a group of the classic protocol everybody has the same generation, so earlier ones are over for all members. In
// one that changes its protocol each member has an epoch of its own, and only its own earlier epochs are over.
void ClassicMember::confirm() {
  if (!options_.mixed) return groups_.is_in_generation(credentials());
  if (confirmed_ && confirmed_->epoch != epoch_) groups_.is_over(*confirmed_);
  confirmed_ = credentials();
  groups_.is_in_epoch(credentials());
}

// A member that had to give up partitions joins again when it has done so, because only then may others get them.
void ClassicMember::obey() {
  const PartitionSet has = owned();
  if (has == given_) {
    given_in_ = epoch_;
    return;
  }
  PartitionSet lost;
  std::set_difference(has.begin(), has.end(), given_.begin(), given_.end(), std::inserter(lost, lost.end()));
  if (!give_up(lost)) return;
  for (const TopicPartition& partition : given_) {
    if (!has.contains(partition)) take(partition);
  }
  given_in_ = epoch_;
  if (lost.empty()) return;
  step_ = Step::joins;
  next_ = now();
}

void ClassicMember::beat() {
  ask<wire::HeartbeatRequest, wire::HeartbeatResponse>(
      talking_,
      [this](wire::HeartbeatRequest& request, wire::Arena& arena) {
        request.group_id = arena.copy(options_.group);
        request.member_id = arena.copy(id_);
        if (options_.instance) request.group_instance_id = arena.copy(*options_.instance);
        request.generation_id = epoch_;
      },
      [this](ErrorCode error, const wire::HeartbeatResponse& told, Instant sent) {
        if (error == ErrorCode::none) error = error_from_wire(told.error_code);
        next_ = now() + kBeat;
        if (is_worth_a_retry(error)) return;
        switch (error) {
          case ErrorCode::none: return groups_.is_member_until(options_.group, holder(), sent + options_.session);
          case ErrorCode::rebalance_in_progress:
            step_ = Step::joins;
            next_ = now();
            return;
          case ErrorCode::illegal_generation: return start_over(true);
          case ErrorCode::unknown_member_id: return start_over(false);
          case ErrorCode::fenced_instance_id: return crash();  // as in joined()
          default: return refused("heartbeat", error);
        }
      });
}

void ClassicMember::say_goodbye() {
  if (id_.empty()) return;
  lose_everything();
  ask<wire::LeaveGroupRequest, wire::LeaveGroupResponse>(
      talking_,
      [as = credentials()](wire::LeaveGroupRequest& request, wire::Arena& arena) {
        const auto members = arena.array<wire::LeaveGroupRequest::Member>(1);
        members[0].member_id = arena.copy(as.member);
        if (as.instance) members[0].group_instance_id = arena.copy(*as.instance);
        request.group_id = arena.copy(as.group);
        request.members = members;
      },
      [](ErrorCode, const wire::LeaveGroupResponse&, Instant) {});
}

}  // namespace ottla::sim
