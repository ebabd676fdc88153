// The membership in a share group (KIP-932). Several members may have the same partition, so none is ever revoked. The
// locks on records do not depend on the membership, so a member keeps its assignment while it rejoins.
#pragma once

#include "core/client/membership/membership.h"
#include "core/protocol/wire/messages/76_share_group_heartbeat.h"

namespace ottla {

class ShareGroupProtocol {
 public:
  explicit ShareGroupProtocol(CoordinatorClient& coordinator) : coordinator_(coordinator) {}
  ShareGroupProtocol(const ShareGroupProtocol&) = delete;
  ShareGroupProtocol& operator=(const ShareGroupProtocol&) = delete;

  [[nodiscard]] const MemberPartitions& assigned() const { return assigned_; }
  // The error with which the coordinator rejected the member, or `none`.
  [[nodiscard]] ErrorCode fatal_error() const { return fatal_error_; }
  // has_left() becomes true when the request has succeeded or failed.
  void leave();
  [[nodiscard]] bool has_left() const { return has_left_ || fatal_error_ != ErrorCode::none; }

  void tick();
  [[nodiscard]] Instant next_deadline() const { return in_flight_ || has_left() ? Instant::never() : next_heartbeat_; }

 private:
  // Returns the time until the next heartbeat.
  Duration on_response(ErrorCode error, const wire::ShareGroupHeartbeatResponse& response);

  CoordinatorClient& coordinator_;
  MemberPartitions assigned_;
  int32_t epoch_ = kJoinGroupEpoch;
  ErrorCode fatal_error_ = ErrorCode::none;
  bool needs_full_request_ = true;  // its response has the assignment
  bool in_flight_ = false;
  bool leaving_ = false;
  bool has_left_ = false;
  Duration unassigned_interval_ = Duration::from_ms(50);
  Instant next_heartbeat_;
};

}  // namespace ottla
