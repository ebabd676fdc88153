// A member that uses the classic protocol. All members join; the group leader gets their subscriptions and assigns the
// partitions. When members come or go, heartbeat responses announce a rebalance, and all members rejoin. An eager
// member revokes all its partitions first; a cooperative one keeps them.
//
// In a group that was upgraded to the consumer protocol, the coordinator assigns the partitions: there is no leader.
#pragma once

#include "core/protocol/wire/messages/11_join_group.h"
#include "core/protocol/wire/messages/14_sync_group.h"
#include "core/sim/world/workloads/assignor.h"
#include "core/sim/world/workloads/group_member.h"

namespace ottla::sim {

class ClassicMember final : public GroupMember {
 public:
  using GroupMember::GroupMember;
  [[nodiscard]] bool is_stable() const override { return step_ == Step::member && owned() == assignment_; }

 private:
  enum class Step : uint8_t { joins, syncs, member };
  void begin() override;
  void send_next_request() override;
  void leave_group() override;
  void join();
  void on_join_response(ErrorCode error, const wire::JoinGroupResponse& response, Instant sent);
  void sync();
  void on_sync_response(ErrorCode error, const wire::SyncGroupResponse& response, Instant sent);
  void send_heartbeat();
  void confirm();
  void reconcile();
  void reset_and_rejoin(bool keeps_id);
  // Handles an error of SyncGroup or of a heartbeat that a retry would not fix.
  void on_error(const char* what, ErrorCode error);

  Step step_ = Step::joins;  // the next request
  Instant next_;
  PartitionSet assignment_;                          // from the last SyncGroup response
  int32_t assignment_generation_ = -1;               // the generation of that assignment
  std::map<std::string, PartitionSet> assignments_;  // what it assigns to all members, if it is the leader
  std::string assigned_id_;
  std::optional<MemberIdentity> confirmed_;  // at the last assignment
  bool has_leader_ = true;                   // its group had one when it last joined
};

}  // namespace ottla::sim
