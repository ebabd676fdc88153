// Groups of the classic protocol. Their leader, which is a client, computes the assignment.
//
//   1. JoinGroup waits until every member has joined, or until the rebalance timeout expires. Then a generation begins,
//      and one member is its leader.
//   2. The leader sends the assignment with its SyncGroup. When that is written and committed, every member gets its
//      own part in its SyncGroup response.
//   3. Heartbeats keep a member's session alive. When a member joins or leaves, they return REBALANCE_IN_PROGRESS.
//
// A group is written when it is stable and when it becomes empty (ClassicGroupRecord in group_state.h). Members,
// sessions and waiting requests are soft state, one ClassicGroup for each group, and are rebuilt from the records.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "core/coordinators/group/classic/classic_group.h"
#include "core/coordinators/group/classic/classic_protocol.h"
#include "core/coordinators/group/group_context.h"
#include "core/coordinators/group/group_kind.h"
#include "core/coordinators/group/state/group_state.h"
#include "core/protocol/wire/messages/15_describe_groups.h"

namespace ottla {

class ClassicGroups final : public GroupKind {
 public:
  ClassicGroups(GroupContext& context, CoordinatorWriter& writer, const GroupState& hard_state)
      : context_(context), writer_(writer), hard_state_(hard_state) {}

  // --- Requests of members, for groups that are not consumer groups. join() needs a request that check_join() accepts.
  void join(const wire::JoinGroupRequest& request, const GroupClient& client, GroupReplyPtr reply);
  void sync(const wire::SyncGroupRequest& request, GroupReplyPtr reply);
  void heartbeat(const wire::HeartbeatRequest& request, GroupReplyPtr reply);
  void leave(const wire::LeaveGroupRequest& request, GroupReplyPtr reply);

  // --- For the rest of the coordinator
  [[nodiscard]] const ClassicGroup* find(std::string_view group) const;
  // Describes a group. `out` keeps views into the group, which are valid until the next turn of the event loop.
  static void describe(const ClassicGroup& group, wire::Arena& arena, wire::DescribeGroupsResponse::Group& out);
  // Writes the record of an empty classic group for each id. The ids must not be in use. Returns the error of the
  // write.
  ErrorCode create_empty(const std::set<std::string>& ids);

  // --- Upgrade and downgrade. The caller writes the records.
  // Called when a classic group has become a consumer group. Its waiting requests get REBALANCE_IN_PROGRESS.
  void on_upgrade(std::string_view group);
  // Called when a consumer group has become a classic group. The group begins with a rebalance, because some members
  // may not have reconciled their assignment.
  void on_downgrade(ClassicGroup group);

  // --- GroupKind
  [[nodiscard]] std::string_view type() const override { return "classic"; }
  [[nodiscard]] bool has(std::string_view group) const override { return find(group) != nullptr; }
  void list(std::vector<ListedGroup>& groups) const override;
  [[nodiscard]] bool is_empty(std::string_view group) const override;
  // A group does not expire while a client that was given a member id has yet to join with it.
  [[nodiscard]] bool may_expire(std::string_view group) const override;
  ErrorCode remove(std::string_view group) override;
  ErrorCode force_rebalance(std::string_view group) override;
  [[nodiscard]] ErrorCode check_commit(const Committer& committer) const override;
  // An offset commit renews the member's session.
  void on_offset_commit(const Committer& committer) override;
  [[nodiscard]] ErrorCode check_offset_delete(std::string_view group) const override;
  [[nodiscard]] OffsetUsage offset_usage(std::string_view group) const override;
  // Starts a new session for every member in the records.
  void on_loaded(Instant now, Timestamp wall) override;
  void fail_pending_requests(ErrorCode reason) override;
  void tick(Instant now, Timestamp wall) override;
  [[nodiscard]] Instant next_deadline() const override {
    return soft_state_.timer_queue.empty() ? Instant::never() : soft_state_.timer_queue.begin()->first;
  }
  void check_invariants(const InvariantCheck& check) const override;

 private:
  struct SoftState {
    std::map<std::string, ClassicGroup, std::less<>> groups;
    // Orders the groups by their ClassicGroup::next_timeout_check. Groups without a timeout are left out.
    std::set<std::pair<Instant, std::string>> timer_queue;
  };

  [[nodiscard]] ClassicGroup* find_mutable(std::string_view group);
  void drop(const std::string& id);
  // Drops a group that has no members and no record. Such a group exists only because a request mentioned its id.
  void drop_if_unused(const std::string& id);
  // Must be called when one of the group's deadlines may have become earlier, or its size has changed.
  void schedule(ClassicGroup& group);

  // --- JoinGroup
  ErrorCode admit_member(ClassicGroup& group, const wire::JoinGroupRequest& request, const Reply& client);
  void join_new(ClassicGroup& group, const wire::JoinGroupRequest& request, const GroupClient& client,
                GroupReplyPtr reply);
  void rejoin(ClassicGroup& group, const wire::JoinGroupRequest& request, const GroupClient& client,
              GroupReplyPtr reply);
  [[nodiscard]] bool has_unrevoked_partitions(const ClassicGroup& group, const ClassicMember& member) const;
  void replace_static_member(ClassicGroup& group, const wire::JoinGroupRequest& request, const std::string& old_id,
                             const std::string& new_id, GroupReplyPtr reply);
  void add_member(ClassicGroup& group, const wire::JoinGroupRequest& request, const GroupClient& client,
                  std::string_view id, GroupReplyPtr reply);
  void update_member(ClassicMember& member, const wire::JoinGroupRequest& request, GroupReplyPtr reply);
  void send_join_response(const ClassicGroup& group, const ClassicMember& member, GroupReplyPtr reply,
                          std::string_view leader, bool skip_assignment);
  [[nodiscard]] bool can_accept_member(const ClassicGroup& group, std::string_view member) const;

  // --- Rebalance
  void rebalance_or_complete(ClassicGroup& group, std::string_view reason);
  void prepare_rebalance(ClassicGroup& group, std::string_view reason);
  void complete_if_all_joined(ClassicGroup& group);
  void complete_join(ClassicGroup& group);
  void on_initial_delay_elapsed(ClassicGroup& group);
  void on_sync_timeout(ClassicGroup& group);

  // --- SyncGroup
  void store_assignment(ClassicGroup& group, const wire::SyncGroupRequest& request);
  void send_sync_response(const ClassicGroup& group, const ClassicMember& member, GroupReplyPtr reply);
  void fail_pending_syncs(ClassicGroup& group, ErrorCode error);

  // --- LeaveGroup and session timeouts
  ErrorCode remove_leaving_member(ClassicGroup& group, const wire::LeaveGroupRequest::Member& leaving);
  void fail_member_requests(ClassicMember& member, std::string_view member_id, ErrorCode error);
  void check_timeouts(ClassicGroup& group);
  void renew_session(ClassicGroup& group, ClassicMember& member);

  GroupContext& context_;
  CoordinatorWriter& writer_;
  const GroupState& hard_state_;
  SoftState soft_state_;
  Instant now_;
  Timestamp wall_;
};

}  // namespace ottla
