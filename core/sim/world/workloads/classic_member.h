// A member that speaks the classic protocol. All members join; one of them, the leader, learns who the others are and
// shares out the partitions. When members come or go, the answers to heartbeats say so, and everybody joins again. An
// eager member gives up all its partitions first; a cooperative one keeps them.
//
// In a group that has changed to the consumer protocol, the coordinator shares out the partitions: there is no leader.
#pragma once

#include "core/sim/world/workloads/group_member.h"
#include "core/sim/world/workloads/assignor.h"
#include "core/wire/messages/11_join_group.h"
#include "core/wire/messages/14_sync_group.h"

namespace ottla::sim {

class ClassicMember final : public GroupMember {
 public:
  using GroupMember::GroupMember;
  [[nodiscard]] bool settled() const override { return step_ == Step::member && owned() == given_; }

 private:
  enum class Step : uint8_t { joins, syncs, member };
  void begin() override;
  void speak() override;
  void say_goodbye() override;
  void join();
  void joined(ErrorCode error, const wire::JoinGroupResponse& told, Instant sent);
  void sync();
  void synced(ErrorCode error, const wire::SyncGroupResponse& told, Instant sent);
  void beat();
  void confirm();
  void obey();
  void start_over(bool keeps_id);

  Step step_ = Step::joins;  // the next request
  Instant next_;
  PartitionSet given_;                          // its assignment
  int32_t given_in_ = -1;                       // the generation of that assignment
  std::map<std::string, PartitionSet> shares_;  // what it assigns to all members, if it is the leader
  std::optional<Credentials> confirmed_;        // those of the last assignment
  bool has_leader_ = true;                      // its group had one when it last joined
};

}  // namespace ottla::sim
