// A member that uses the consumer protocol (KIP-848). Its heartbeats carry its subscription and the partitions that it
// owns; the responses carry its assignment.
#pragma once

#include "core/protocol/wire/messages/68_consumer_group_heartbeat.h"
#include "core/sim/world/workloads/group_member.h"

namespace ottla::sim {

class ConsumerMember final : public GroupMember {
 public:
  using GroupMember::GroupMember;
  [[nodiscard]] bool is_stable() const override { return epoch_ > 0 && !send_full_request_ && owned() == assignment_; }

 private:
  void begin() override;
  void send_next_request() override;
  void leave_group() override;
  void send_heartbeat();
  void on_heartbeat_response(ErrorCode error, const wire::ConsumerGroupHeartbeatResponse& response, Instant sent);
  void apply_assignment(const wire::ConsumerGroupHeartbeatResponse::Assignment& assignment);
  void reconcile();
  void join();

  bool send_full_request_ = true;  // the next heartbeat has all fields, because the last one may have been lost
  bool changed_ = false;           // its partitions have changed since the last heartbeat
  Instant next_;
  PartitionSet assignment_;  // its assignment
};

}  // namespace ottla::sim
