// A member that speaks the consumer protocol (KIP-848). Its heartbeats say which topics it wants and which partitions
// it has; the answers say which it should have.
#pragma once

#include "core/sim/world/workloads/group_member.h"
#include "core/wire/messages/68_consumer_group_heartbeat.h"

namespace ottla::sim {

class ConsumerMember final : public GroupMember {
 public:
  using GroupMember::GroupMember;
  [[nodiscard]] bool settled() const override { return epoch_ > 0 && !whole_ && owned() == wanted_; }

 private:
  void begin() override;
  void speak() override;
  void say_goodbye() override;
  void beat();
  void hear(ErrorCode error, const wire::ConsumerGroupHeartbeatResponse& told, Instant sent);
  void take_assignment(const wire::ConsumerGroupHeartbeatResponse::Assignment& told);
  void obey();
  void join();

  bool whole_ = true;     // the next heartbeat says everything, because the last one may have been lost
  bool changed_ = false;  // its partitions are others than it said last
  Instant next_;
  PartitionSet wanted_;  // its assignment
};

}  // namespace ottla::sim
