#include "core/client/membership/consumer_group_protocol.h"

#include <algorithm>
#include <utility>

#include "core/client/partitions_by_topic.h"

namespace ottla {
namespace {

constexpr int32_t kStaticLeaveGroupEpoch = -2;  // a static member that will rejoin
constexpr Duration kAssignmentPollInterval = Duration::from_ms(200);
constexpr Duration kUnreleasedBackoff = Duration::from_ms(500);
constexpr int kReleaseAttemptsMax = 3;

}  // namespace

void ConsumerGroupProtocol::tick() {
  if (!in_flight_ && !has_left_ && !is_unsupported_ && next_heartbeat_ <= coordinator_.now()) send_heartbeat();
}

Instant ConsumerGroupProtocol::next_deadline() const {
  return in_flight_ || has_left_ || is_unsupported_ ? Instant::never() : next_heartbeat_;
}

void ConsumerGroupProtocol::on_owned_changed() {
  owned_changed_ = true;
  next_heartbeat_ = coordinator_.now();
}

void ConsumerGroupProtocol::on_subscription_changed() {
  needs_full_request_ = true;
  next_heartbeat_ = coordinator_.now();
}

void ConsumerGroupProtocol::leave() {
  if (std::exchange(leaving_, true)) return;
  if (membership_.epoch == kJoinGroupEpoch && !in_flight_) has_left_ = true;
  next_heartbeat_ = coordinator_.now();
}

void ConsumerGroupProtocol::join(bool was_lost) {
  membership_.begin(was_lost);
  membership_.epoch = kJoinGroupEpoch;
  needs_full_request_ = true;
  next_heartbeat_ = coordinator_.now();
}

void ConsumerGroupProtocol::send_heartbeat() {
  in_flight_ = true;
  const Instant sent = coordinator_.now();
  const bool is_full = std::exchange(needs_full_request_, false);
  const bool sends_owned = std::exchange(owned_changed_, false) || is_full;
  const bool leaves = leaving_;
  coordinator_.send<wire::ConsumerGroupHeartbeatRequest, wire::ConsumerGroupHeartbeatResponse>(
      [this, is_full, sends_owned, leaves](wire::ConsumerGroupHeartbeatRequest& request, wire::Arena& arena) {
        request.group_id = std::string_view(coordinator_.options.group);
        request.member_id = std::string_view(membership_.id);
        request.member_epoch = !leaves                         ? membership_.epoch
                               : coordinator_.options.instance ? kStaticLeaveGroupEpoch
                                                               : kLeaveGroupEpoch;
        if (membership_.instance) request.instance_id = std::string_view(*membership_.instance);
        if (!leaves && sends_owned) fill_request(request, arena, is_full);
      },
      [this, leaves, sent](ErrorCode error, const wire::ConsumerGroupHeartbeatResponse& response) {
        in_flight_ = false;
        if (leaves) {
          has_left_ = true;
          return;
        }
        if (error == ErrorCode::none) error = error_from_wire(response.error_code);
        // Only the coordinator knows the session timeout, but it is always longer than the heartbeat interval.
        if (error == ErrorCode::none)
          membership_.session_valid_until = sent + Duration::from_ms(response.heartbeat_interval_ms);
        on_response(error, response);
      });
}

void ConsumerGroupProtocol::fill_request(wire::ConsumerGroupHeartbeatRequest& request, wire::Arena& arena,
                                         bool is_full) const {
  if (is_full) {
    request.rebalance_timeout_ms = static_cast<int32_t>(coordinator_.options.rebalance_timeout.ms());
    coordinator_.fill_subscription(request, arena);
    if (const auto& assignor = coordinator_.options.remote_assignor)
      request.server_assignor = std::string_view(*assignor);
  }
  const auto topics = arena.array<wire::ConsumerGroupHeartbeatRequest::TopicPartitions>(membership_.owned.size());
  size_t count = 0;
  for_each_topic(membership_.owned, [&](const std::string& name, auto first, auto end) {
    const ClientTopic* known = coordinator_.metadata.find(name);
    if (known == nullptr) return;
    topics[count].topic_id = known->id;
    topics[count++].partitions = partition_numbers(first, end, arena);
  });
  request.topic_partitions = topics.first(count);
}

void ConsumerGroupProtocol::retry_after(Duration backoff) {
  needs_full_request_ = true;
  next_heartbeat_ = coordinator_.now() + backoff;
}

void ConsumerGroupProtocol::on_response(ErrorCode error, const wire::ConsumerGroupHeartbeatResponse& response) {
  switch (error) {
    case ErrorCode::none: break;
    case ErrorCode::group_id_not_found:
      // A joining member gets this if the group is a classic group that cannot be upgraded.
      if (membership_.epoch == kJoinGroupEpoch) {
        is_unsupported_ = true;
        return;
      }
      [[fallthrough]];
    case ErrorCode::unknown_member_id:
    case ErrorCode::fenced_member_epoch: return join(membership_.epoch > kJoinGroupEpoch);
    case ErrorCode::unsupported_version: is_unsupported_ = true; return;
    case ErrorCode::unreleased_instance_id: return on_unreleased_instance();
    case ErrorCode::fenced_instance_id: return on_instance_taken();
    default:
      if (coordinator_.should_retry(error)) return retry_after(coordinator_.retry_backoff());
      membership_.fatal_error = error;
      return;
  }
  membership_.epoch = response.member_epoch;
  membership_.is_joined = true;
  membership_.may_take_over = false;
  release_attempts_ = 0;
  // A little early, so that the response arrives while the session is known to be valid.
  next_heartbeat_ = membership_.session_valid_until - Duration::from_ms(response.heartbeat_interval_ms) / 4;
  if (response.assignment) {
    if (!coordinator_.read_assignment(*response.assignment, membership_.assigned))
      return retry_after(coordinator_.retry_backoff());
    membership_.has_assignment = !membership_.assigned.empty();
  }
  if (membership_.assigned.empty()) check_empty_assignment();
  if (owned_changed_ || needs_full_request_ || leaving_) next_heartbeat_ = coordinator_.now();
}

// Whether this member's empty assignment is final.
bool ConsumerGroupProtocol::is_assignment_final(const wire::ConsumerGroupDescribeResponse::Group& group) const {
  if (group.assignment_epoch != group.group_epoch) return false;
  bool others_have_some = false;
  for (const auto& member : group.members) {
    if (member.target_assignment.topic_partitions.empty()) continue;
    if (member.member_id.view() == membership_.id) return false;
    others_have_some = true;
  }
  // The coordinator may not know yet that the topics exist.
  return others_have_some || std::ranges::none_of(coordinator_.options.topics, [this](const std::string& name) {
           const ClientTopic* known = coordinator_.metadata.find(name);
           return known == nullptr || !known->partitions.empty();
         });
}

// An empty assignment may mean that there are more members than partitions. Or the coordinator computes the assignment
// later: Kafka does that once a second. Then the member sends its next heartbeat early to get it.
void ConsumerGroupProtocol::check_empty_assignment() {
  if (membership_.has_assignment || std::exchange(describe_in_flight_, true)) return;
  describe_group([this](ErrorCode, const wire::ConsumerGroupDescribeResponse::Group* group) {
    describe_in_flight_ = false;
    if (!membership_.assigned.empty()) return;
    membership_.has_assignment = group == nullptr || is_assignment_final(*group);
    if (!membership_.has_assignment)
      next_heartbeat_ = std::min(next_heartbeat_, coordinator_.now() + kAssignmentPollInterval);
  });
}

void ConsumerGroupProtocol::describe_group(
    std::function<void(ErrorCode, const wire::ConsumerGroupDescribeResponse::Group*)> done) {
  using Response = wire::ConsumerGroupDescribeResponse;
  coordinator_.send<wire::ConsumerGroupDescribeRequest, Response>(
      [this](wire::ConsumerGroupDescribeRequest& request, wire::Arena& arena) {
        request.group_ids = arena.single<wire::String>(std::string_view(coordinator_.options.group));
      },
      [done = std::move(done)](ErrorCode error, const Response& response) {
        if (error != ErrorCode::none || response.groups.size() != 1) return done(error, nullptr);
        error = error_from_wire(response.groups[0].error_code);
        done(error, error == ErrorCode::none ? &response.groups[0] : nullptr);
      });
}

void ConsumerGroupProtocol::on_instance_taken() {
  if (membership_.drop_takeover_id(coordinator_.options)) return join(membership_.is_joined);
  membership_.fatal_error = ErrorCode::fenced_instance_id;
}

// Another member has the instance id: most likely this worker before its crash. The newer process wins, as in the
// classic protocol. If it may not describe the group, the other member stays until its session times out.
void ConsumerGroupProtocol::on_unreleased_instance() {
  if (release_attempts_ == kReleaseAttemptsMax || leaving_)
    return retry_after(membership_.drop_takeover_id(coordinator_.options) ? Duration() : kUnreleasedBackoff);
  ++release_attempts_;
  in_flight_ = true;
  describe_group([this](ErrorCode error, const wire::ConsumerGroupDescribeResponse::Group* group) {
    in_flight_ = false;
    if (coordinator_.should_retry(error)) --release_attempts_;
    retry_after(coordinator_.retry_backoff());
    if (group == nullptr || leaving_) return;
    for (const auto& member : group->members) {
      if (member.instance_id.or_empty().view() != membership_.instance) continue;
      const std::string_view holder = member.member_id.view();
      return membership_.may_take_over || holder == membership_.id ? release_instance(std::string(holder))
                                                                   : on_instance_taken();
    }
  });
}

// Sends the heartbeat that the holder would have sent at its close. The group then keeps its partitions for this
// member, whereas a LeaveGroup would give them to others.
void ConsumerGroupProtocol::release_instance(std::string holder) {
  in_flight_ = true;
  coordinator_.send<wire::ConsumerGroupHeartbeatRequest, wire::ConsumerGroupHeartbeatResponse>(
      [this, holder = std::move(holder)](wire::ConsumerGroupHeartbeatRequest& request, wire::Arena&) {
        request.group_id = std::string_view(coordinator_.options.group);
        request.member_id = std::string_view(holder);
        request.member_epoch = kStaticLeaveGroupEpoch;
        request.instance_id = std::string_view(*membership_.instance);
      },
      [this](ErrorCode error, const wire::ConsumerGroupHeartbeatResponse& response) {
        in_flight_ = false;
        if (error == ErrorCode::none) error = error_from_wire(response.error_code);
        if (coordinator_.should_retry(error)) --release_attempts_;
        retry_after(error == ErrorCode::none ? Duration() : coordinator_.retry_backoff());
      });
}

}  // namespace ottla
