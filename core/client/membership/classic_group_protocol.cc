#include "core/client/membership/classic_group_protocol.h"

#include <algorithm>
#include <utility>

#include "core/protocol/wire/messages/12_heartbeat.h"
#include "core/protocol/wire/messages/13_leave_group.h"

namespace ottla {
namespace {

constexpr std::string_view kType = "consumer";
constexpr int32_t kNoGeneration = -1;

bool is_cooperative(const std::vector<ClassicAssignor>& assignors) {
  return std::ranges::all_of(assignors, [](auto assignor) { return assignor == ClassicAssignor::cooperative_sticky; });
}

}  // namespace

ClassicGroupProtocol::ClassicGroupProtocol(CoordinatorClient& coordinator, Membership& membership)
    : coordinator_(coordinator),
      membership_(membership),
      cooperative_(is_cooperative(coordinator.options.assignors)),
      channel_(coordinator.network.open_channel()) {
  begin(false);
}

void ClassicGroupProtocol::begin(bool keeps_id) {
  membership_.begin(membership_.is_joined);
  membership_.epoch = owned_generation_ = kNoGeneration;
  if (!keeps_id) membership_.id.clear();
  must_rejoin_ = false;
  step_ = Step::joining;
  next_ = coordinator_.now();
}

void ClassicGroupProtocol::tick() {
  // The session does not expire while the coordinator holds the member's JoinGroup. But an expired session stays
  // expired: the process may have been paused.
  const bool is_joining = in_flight_ && blocks_on_rebalance_ && step_ == Step::joining;
  if (is_joining && coordinator_.now() < membership_.session_valid_until)
    membership_.session_valid_until = coordinator_.now() + coordinator_.options.session_timeout;
  if (in_flight_ || next_ > coordinator_.now()) return;
  switch (step_) {
    case Step::joining: return can_join() ? join() : send_heartbeat();
    case Step::assigning: return compute_assignment();
    case Step::syncing: return sync();
    case Step::stable:
      return topics_have_changed() || joined_topics_ != coordinator_.options.topics ? request_rejoin()
                                                                                    : send_heartbeat();
    case Step::leaving: return send_leave_group();
    case Step::left: return;
  }
}

Instant ClassicGroupProtocol::next_deadline() const {
  return in_flight_ || step_ == Step::left ? Instant::never() : next_;
}

void ClassicGroupProtocol::on_owned_changed() {
  if (membership_.owned == membership_.assigned) owned_generation_ = membership_.epoch;
  if (step_ == Step::joining && can_join()) next_ = coordinator_.now();
  if (step_ != Step::stable || !must_rejoin_ || !std::ranges::includes(membership_.assigned, membership_.owned)) return;
  must_rejoin_ = false;
  request_rejoin();
}

void ClassicGroupProtocol::on_subscription_changed() {
  if (step_ == Step::stable) next_ = coordinator_.now();
}

void ClassicGroupProtocol::leave() {
  if (step_ == Step::leaving || step_ == Step::left) return;
  ++request_count_;  // a JoinGroup may wait for long; its response does not matter any more
  // A first JoinGroup with an instance id makes it a member before it knows its member id.
  const bool may_be_member = !membership_.id.empty() || (in_flight_ && membership_.instance);
  in_flight_ = false;
  // A static member sends no LeaveGroup. It stays in the group until its session times out.
  step_ = !may_be_member || coordinator_.options.instance ? Step::left : Step::leaving;
  next_ = coordinator_.now();
}

template <class Request, class Response>
void ClassicGroupProtocol::send(std::function<void(Request&, wire::Arena&)> build,
                                std::function<void(ErrorCode, const Response&)> done, bool blocks_on_rebalance) {
  in_flight_ = true;
  blocks_on_rebalance_ = blocks_on_rebalance;
  const Instant sent = coordinator_.now();
  const Duration extra_timeout = blocks_on_rebalance ? coordinator_.options.rebalance_timeout : Duration();
  coordinator_.send<Request, Response>(
      [this, build = std::move(build)](Request& request, wire::Arena& arena) {
        request.group_id = std::string_view(coordinator_.options.group);
        if constexpr (requires { request.group_instance_id; }) {
          request.member_id = std::string_view(membership_.id);
          if (membership_.instance) request.group_instance_id = std::string_view(*membership_.instance);
        }
        build(request, arena);
      },
      [this, sent, request_id = ++request_count_, done = std::move(done)](ErrorCode error, const Response& response) {
        if (request_id != request_count_) return;
        in_flight_ = false;
        next_ = coordinator_.now();
        if (error == ErrorCode::none) error = error_from_wire(response.error_code);
        const bool is_alive = error == ErrorCode::none || error == ErrorCode::rebalance_in_progress;
        if (is_alive)
          membership_.session_valid_until =
              std::max(membership_.session_valid_until, sent + coordinator_.options.session_timeout);
        done(error, response);
      },
      wire::kVersionLast, blocks_on_rebalance ? channel_ : kGroupChannel, extra_timeout);
}

bool ClassicGroupProtocol::handle_error(ErrorCode error) {
  switch (error) {
    case ErrorCode::none: return false;
    case ErrorCode::rebalance_in_progress: request_rejoin(); return true;
    case ErrorCode::illegal_generation: begin(true); return true;
    case ErrorCode::unknown_member_id: begin(false); return true;
    case ErrorCode::fenced_instance_id:
      if (!membership_.drop_takeover_id(coordinator_.options)) break;
      begin(false);
      return true;
    default: break;
  }
  if (coordinator_.should_retry(error)) {
    next_ = coordinator_.now() + coordinator_.retry_backoff();
  } else {
    membership_.fatal_error = error;
  }
  return true;
}

// --- Joining

bool ClassicGroupProtocol::can_join() const { return cooperative_ || membership_.owned.empty(); }

void ClassicGroupProtocol::request_rejoin() {
  step_ = Step::joining;
  next_ = coordinator_.now();
  if (cooperative_) return;
  membership_.assigned.clear();
  membership_.has_assignment = false;
}

void ClassicGroupProtocol::join() {
  send<wire::JoinGroupRequest, wire::JoinGroupResponse>(
      [this](wire::JoinGroupRequest& request, wire::Arena& arena) {
        claimed_partitions_ = membership_.owned;
        joined_topics_ = coordinator_.options.topics;
        MemberSubscription subscription{.id = {},
                                        .topics = coordinator_.options.topics,
                                        .owned = claimed_partitions_,
                                        .generation = owned_generation_};
        subscription.rack = coordinator_.options.rack;
        const wire::String metadata = arena.copy(write_subscription(subscription));
        const auto protocols = arena.array<wire::JoinGroupRequest::Protocol>(coordinator_.options.assignors.size());
        for (size_t i = 0; i < protocols.size(); ++i) {
          protocols[i].name = name_of(coordinator_.options.assignors[i]);
          protocols[i].metadata = BytesView::of(metadata.view());
        }
        request.session_timeout_ms = static_cast<int32_t>(coordinator_.options.session_timeout.ms());
        request.rebalance_timeout_ms = static_cast<int32_t>(coordinator_.options.rebalance_timeout.ms());
        request.protocol_type = kType;
        request.protocols = protocols;
      },
      [this](ErrorCode error, const wire::JoinGroupResponse& response) { on_join_response(error, response); }, true);
}

void ClassicGroupProtocol::on_join_response(ErrorCode error, const wire::JoinGroupResponse& response) {
  if (error == ErrorCode::member_id_required) {
    membership_.id = response.member_id.view();
    return;
  }
  if (handle_error(error)) return;
  membership_.id = response.member_id.view();
  membership_.epoch = response.generation_id;
  membership_.is_joined = true;
  assignor_ = response.protocol_name.or_empty().view();
  members_.clear();
  assignments_.clear();
  partition_counts_.clear();
  step_ = Step::syncing;
  if (response.leader.view() != membership_.id) return;
  // With skip_assignment the group ignores the result, but its leader must still watch the partition counts (KIP-814).
  step_ = Step::assigning;
  for (const auto& member : response.members) {
    MemberSubscription subscription = read_subscription(member.metadata.view().text()).value_or(MemberSubscription());
    subscription.id = member.member_id.view();
    if (member.group_instance_id) subscription.instance = std::string(member.group_instance_id->view());
    for (const std::string& topic : subscription.topics) coordinator_.metadata.add_topic(topic);
    members_.push_back(std::move(subscription));
  }
}

void ClassicGroupProtocol::compute_assignment() {
  partition_counts_.clear();
  for (const MemberSubscription& member : members_) {
    for (const std::string& topic : member.topics) {
      const ClientTopic* known = coordinator_.metadata.find(topic);
      if (known == nullptr) {  // another member's topic, whose metadata this client lacks
        coordinator_.metadata.refresh();
        next_ = coordinator_.now() + coordinator_.retry_backoff();
        return;
      }
      partition_counts_[topic] = static_cast<int32_t>(known->partitions.size());
    }
  }
  const auto assignor = find_classic_assignor(assignor_);
  if (!assignor) {
    membership_.fatal_error = ErrorCode::inconsistent_group_protocol;
    return;
  }
  assignments_ = assign_partitions(*assignor, members_, partition_counts_);
  step_ = Step::syncing;
}

// The leader notices when a topic's partition count changes. It then rejoins, which starts a rebalance.
bool ClassicGroupProtocol::topics_have_changed() const {
  return std::ranges::any_of(partition_counts_, [&](const auto& entry) {
    const ClientTopic* known = coordinator_.metadata.find(entry.first);
    return known != nullptr && known->partitions.size() != static_cast<size_t>(entry.second);
  });
}

void ClassicGroupProtocol::sync() {
  send<wire::SyncGroupRequest, wire::SyncGroupResponse>(
      [this](wire::SyncGroupRequest& request, wire::Arena& arena) {
        const auto assignments = arena.array<wire::SyncGroupRequest::Assignment>(assignments_.size());
        for (size_t i = 0; i < assignments_.size(); ++i) {
          assignments[i].member_id = std::string_view(members_[i].id);
          assignments[i].assignment = BytesView::of(arena.copy(write_assignment(assignments_[i])).view());
        }
        request.generation_id = membership_.epoch;
        request.protocol_type = wire::String(kType);
        request.protocol_name = wire::String(std::string_view(assignor_));
        request.assignments = assignments;
      },
      [this](ErrorCode error, const wire::SyncGroupResponse& response) { on_sync_response(error, response); }, true);
}

void ClassicGroupProtocol::on_sync_response(ErrorCode error, const wire::SyncGroupResponse& response) {
  // The group has changed its protocol since the member joined, and has another assignor for it now.
  if (error == ErrorCode::inconsistent_group_protocol) return request_rejoin();
  if (handle_error(error)) return;
  auto assigned = read_assignment(response.assignment.view().text());
  if (!assigned) {
    membership_.fatal_error = ErrorCode::inconsistent_group_protocol;
    return;
  }
  membership_.assigned = std::move(*assigned);
  membership_.has_assignment = true;
  // Owned partitions that are missing from the new assignment have no new owner yet. The member revokes them and
  // rejoins, so that the next rebalance assigns them.
  must_rejoin_ = !std::ranges::includes(membership_.assigned, claimed_partitions_);
  step_ = Step::stable;
  next_ = coordinator_.now() + coordinator_.options.heartbeat_interval;
  on_owned_changed();
}

// --- Heartbeat and LeaveGroup

void ClassicGroupProtocol::send_heartbeat() {
  send<wire::HeartbeatRequest, wire::HeartbeatResponse>(
      [this](wire::HeartbeatRequest& request, wire::Arena&) { request.generation_id = membership_.epoch; },
      [this](ErrorCode error, const wire::HeartbeatResponse&) {
        // It must rejoin, but may have to wait until the caller's partitions are revoked.
        if (step_ == Step::joining && error == ErrorCode::rebalance_in_progress) error = ErrorCode::none;
        if (handle_error(error)) return;
        if (step_ == Step::stable || !can_join()) next_ = coordinator_.now() + coordinator_.options.heartbeat_interval;
      });
}

void ClassicGroupProtocol::send_leave_group() {
  send<wire::LeaveGroupRequest, wire::LeaveGroupResponse>(
      [this](wire::LeaveGroupRequest& request, wire::Arena& arena) {
        request.member_id = std::string_view(membership_.id);
        const auto members = arena.array<wire::LeaveGroupRequest::Member>(1);
        members[0].member_id = std::string_view(membership_.id);
        if (membership_.instance) members[0].group_instance_id = std::string_view(*membership_.instance);
        request.members = members;
      },
      [this](ErrorCode, const wire::LeaveGroupResponse&) { step_ = Step::left; });
}

}  // namespace ottla
