#include "core/client/membership/share_group_protocol.h"

#include <algorithm>
#include <utility>

namespace ottla {

void ShareGroupProtocol::leave() {
  leaving_ = true;
  has_left_ |= epoch_ == kJoinGroupEpoch && !in_flight_;
  next_heartbeat_ = coordinator_.now();
}

void ShareGroupProtocol::tick() {
  if (next_deadline() > coordinator_.now()) return;
  in_flight_ = true;
  coordinator_.send<wire::ShareGroupHeartbeatRequest, wire::ShareGroupHeartbeatResponse>(
      [this, leaves = leaving_](wire::ShareGroupHeartbeatRequest& request, wire::Arena& arena) {
        const MemberOptions& options = coordinator_.options;
        request.group_id = std::string_view(options.group);
        request.member_id = std::string_view(options.id);
        request.member_epoch = leaves ? kLeaveGroupEpoch : epoch_;
        if (!leaves && needs_full_request_) coordinator_.fill_subscription(request, arena);
      },
      [this, leaves = leaving_](ErrorCode error, const wire::ShareGroupHeartbeatResponse& response) {
        in_flight_ = false;
        has_left_ = leaves;
        if (leaving_) return;
        if (error == ErrorCode::none) error = error_from_wire(response.error_code);
        next_heartbeat_ = coordinator_.now() + on_response(error, response);
      });
}

Duration ShareGroupProtocol::on_response(ErrorCode error, const wire::ShareGroupHeartbeatResponse& response) {
  needs_full_request_ = true;
  if (error != ErrorCode::none) {
    const bool was_removed = error == ErrorCode::unknown_member_id || error == ErrorCode::fenced_member_epoch ||
                             (error == ErrorCode::group_id_not_found && epoch_ != kJoinGroupEpoch);
    if (was_removed) epoch_ = kJoinGroupEpoch;
    if (!was_removed && !coordinator_.should_retry(error)) fatal_error_ = error;
    return coordinator_.retry_backoff();
  }
  epoch_ = response.member_epoch;
  if (response.assignment && !coordinator_.read_assignment(*response.assignment, assigned_))
    return coordinator_.retry_backoff();
  needs_full_request_ = false;
  const Duration interval = Duration::from_ms(response.heartbeat_interval_ms);
  if (!assigned_.empty()) return interval;
  // Apache Kafka assigns the partitions of a new group a moment after the join, so the member asks again soon.
  return std::exchange(unassigned_interval_, std::min(unassigned_interval_ * 2, interval));
}

}  // namespace ottla
