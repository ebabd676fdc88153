#include "core/sim/world/workloads/classic_member.h"

#include <algorithm>

#include "core/protocol/wire/messages/12_heartbeat.h"
#include "core/protocol/wire/messages/13_leave_group.h"

namespace ottla::sim {

namespace {

constexpr Duration kHeartbeatInterval = Duration::from_ms(150);
constexpr Duration kRetryBackoff = Duration::from_ms(50);
constexpr std::string_view kType = "consumer";

}  // namespace

void ClassicMember::begin() {
  id_.clear();
  epoch_ = assignment_generation_ = -1;
  assignment_.clear();
  confirmed_.reset();
  step_ = Step::joins;
  next_ = now();
}

void ClassicMember::reset_and_rejoin(bool keeps_id) {
  lose_partitions();
  const std::string id = id_;
  begin();
  if (keeps_id) id_ = id;
}

void ClassicMember::on_error(const char* what, ErrorCode error) {
  switch (error) {
    case ErrorCode::rebalance_in_progress:
      step_ = Step::joins;
      next_ = now();
      return;
    case ErrorCode::illegal_generation: return reset_and_rejoin(true);
    case ErrorCode::unknown_member_id: return reset_and_rejoin(false);
    case ErrorCode::fenced_instance_id: return on_instance_fenced(!id_.empty() && id_ == assigned_id_);
    default: return on_fatal_error(what, error);
  }
}

void ClassicMember::send_next_request() {
  if (step_ == Step::member) reconcile();
  if (in_flight_ || now() < next_) return;
  switch (step_) {
    case Step::joins: return join();
    case Step::syncs: return sync();
    case Step::member: return send_heartbeat();
  }
}

void ClassicMember::join() {
  if (!options_.cooperative && !revoke(owned())) return;
  MemberSubscription subscription{.topics = options_.topics, .owned = owned(), .generation = assignment_generation_};
  send_request<wire::JoinGroupRequest, wire::JoinGroupResponse>(
      in_flight_,
      [this, bytes = encode(subscription)](wire::JoinGroupRequest& request, wire::Arena& arena) {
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
      [this](ErrorCode error, const wire::JoinGroupResponse& response, Instant sent) {
        on_join_response(error, response, sent);
      });
}

void ClassicMember::on_join_response(ErrorCode error, const wire::JoinGroupResponse& response, Instant sent) {
  if (error == ErrorCode::none) error = error_from_wire(response.error_code);
  next_ = now();
  if (should_retry(error) || error == ErrorCode::rebalance_in_progress) {
    next_ = now() + kRetryBackoff;
    return;
  }
  switch (error) {
    case ErrorCode::none: break;
    case ErrorCode::member_id_required: id_ = response.member_id.view(); return;
    case ErrorCode::unknown_member_id: return reset_and_rejoin(false);
    case ErrorCode::fenced_instance_id: return on_instance_fenced(!id_.empty() && id_ == assigned_id_);
    default: return on_fatal_error("JoinGroup", error);
  }
  id_ = response.member_id.view();
  epoch_ = response.generation_id;
  extend_session(wire::JoinGroupRequest::kApi.key, sent);
  if (std::exchange(has_leader_, !response.leader.empty()) == response.leader.empty()) ++protocol_changes_;
  assignments_.clear();
  if (response.leader.view() == id_ && !response.skip_assignment) {
    std::map<std::string, MemberSubscription> members;
    for (const auto& member : response.members)
      members[std::string(member.member_id.view())] = decode_subscription(member.metadata.view().text());
    std::map<std::string, int32_t> counts;
    for (const std::string& topic : options_.topics)
      counts[topic] = static_cast<int32_t>(client_.client().metadata().find(topic)->partitions.size());
    assignments_ = assign_partitions(members, counts);
  }
  step_ = Step::syncs;
}

void ClassicMember::sync() {
  send_request<wire::SyncGroupRequest, wire::SyncGroupResponse>(
      in_flight_,
      [this](wire::SyncGroupRequest& request, wire::Arena& arena) {
        const auto assignments = arena.array<wire::SyncGroupRequest::Assignment>(assignments_.size());
        size_t count = 0;
        for (const auto& [member, share] : assignments_) {
          assignments[count].member_id = std::string_view(member);
          assignments[count++].assignment = BytesView::of(arena.copy(encode(share)).view());
        }
        request.group_id = arena.copy(options_.group);
        request.member_id = arena.copy(id_);
        if (options_.instance) request.group_instance_id = arena.copy(*options_.instance);
        request.generation_id = epoch_;
        request.assignments = assignments;
      },
      [this](ErrorCode error, const wire::SyncGroupResponse& response, Instant sent) {
        on_sync_response(error, response, sent);
      });
}

void ClassicMember::on_sync_response(ErrorCode error, const wire::SyncGroupResponse& response, Instant sent) {
  if (error == ErrorCode::none) error = error_from_wire(response.error_code);
  next_ = now();
  if (should_retry(error)) {
    next_ = now() + kRetryBackoff;
    return;
  }
  if (error != ErrorCode::none) return on_error("SyncGroup", error);
  extend_session(wire::SyncGroupRequest::kApi.key, sent);
  confirm();
  assigned_id_ = id_;
  assignment_ = decode_assignment(response.assignment.view().text());
  step_ = Step::member;
  next_ = now() + kHeartbeatInterval;
  reconcile();
}

// In a group of the classic protocol all members have the same generation, so earlier ones are stale for all of them.
// In one that changes its protocol each member has an epoch of its own, and only its own earlier epochs are stale.
void ClassicMember::confirm() {
  if (!options_.mixed) return groups_.record_generation(identity());
  if (confirmed_ && confirmed_->epoch != epoch_) groups_.mark_stale(*confirmed_);
  confirmed_ = identity();
  groups_.mark_current(identity());
}

// A member that had to revoke partitions rejoins afterwards, because only then may others get them.
void ClassicMember::reconcile() {
  const bool keeps_all = std::ranges::includes(assignment_, owned());
  if (!take_assignment(assignment_)) return;
  assignment_generation_ = epoch_;
  if (keeps_all) return;
  step_ = Step::joins;
  next_ = now();
}

void ClassicMember::send_heartbeat() {
  send_request<wire::HeartbeatRequest, wire::HeartbeatResponse>(
      in_flight_,
      [this](wire::HeartbeatRequest& request, wire::Arena& arena) {
        request.group_id = arena.copy(options_.group);
        request.member_id = arena.copy(id_);
        if (options_.instance) request.group_instance_id = arena.copy(*options_.instance);
        request.generation_id = epoch_;
      },
      [this](ErrorCode error, const wire::HeartbeatResponse& response, Instant sent) {
        if (error == ErrorCode::none) error = error_from_wire(response.error_code);
        next_ = now() + kHeartbeatInterval;
        if (should_retry(error)) return;
        if (error != ErrorCode::none) return on_error("heartbeat", error);
        extend_session(wire::HeartbeatRequest::kApi.key, sent);
      });
}

void ClassicMember::leave_group() {
  if (id_.empty()) return;
  lose_partitions();
  send_request<wire::LeaveGroupRequest, wire::LeaveGroupResponse>(
      in_flight_,
      [as = identity()](wire::LeaveGroupRequest& request, wire::Arena& arena) {
        const auto members = arena.array<wire::LeaveGroupRequest::Member>(1);
        members[0].member_id = arena.copy(as.member);
        if (as.instance) members[0].group_instance_id = arena.copy(*as.instance);
        request.group_id = arena.copy(as.group);
        request.members = members;
      },
      [](ErrorCode, const wire::LeaveGroupResponse&, Instant) {});
}

}  // namespace ottla::sim
