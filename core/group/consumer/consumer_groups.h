// Groups of the consumer protocol (KIP-848). Members only send heartbeats, and the coordinator computes the assignment.
//
//   1. The group epoch is bumped when a member joins, leaves or changes its subscription, and when topics change.
//   2. For each epoch an assignor computes a target assignment.
//   3. Each member reconciles on its own. It revokes the partitions that are not in its target, acknowledges that, and
//      then gets those that others have revoked.
//
// A member gets a partition only when no other member owns it any more, so two never read it at the same time. A member
// is fenced if it does not revoke within its rebalance timeout, or when its session times out.
//
// A group may also have members of the classic protocol during a migration (migration.cc). For them a heartbeat returns
// REBALANCE_IN_PROGRESS, JoinGroup reconciles their assignment, and SyncGroup returns it. Their generation is their
// member epoch.
//
//   consumer_groups.cc     ConsumerGroupHeartbeat and ConsumerGroupDescribe, subscriptions, sessions
//   target_assignment.cc   the target assignment, and reconciliation
//   classic_members.cc     requests of the classic protocol
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/pattern.h"
#include "core/group/classic/classic_protocol.h"
#include "core/group/group_context.h"
#include "core/group/group_kind.h"
#include "core/group/state/group_state.h"
#include "core/model/limits.h"
#include "core/wire/messages/68_consumer_group_heartbeat.h"
#include "core/wire/messages/69_consumer_group_describe.h"

namespace ottla {

// For subscriptions by regular expression.
inline constexpr Pattern::Bounds kPatternBounds{.text_size_max = limits::kPatternSizeMax,
                                                .program_size_max = limits::kPatternProgramMax,
                                                .depth_max = limits::kPatternDepthMax};

class ConsumerGroups final : public GroupKind {
 public:
  // Called before a member is removed. True: the group was downgraded to the classic protocol, without that member.
  using Downgrade = std::function<bool(std::string_view group, std::string_view leaving)>;

  ConsumerGroups(GroupContext& context, CoordinatorWriter& writer, const GroupState& hard_state, Downgrade downgrade)
      : context_(context), writer_(writer), hard_state_(hard_state), downgrade_(std::move(downgrade)) {}

  // `conflict`: the error for a group id that belongs to another kind.
  void heartbeat(const wire::ConsumerGroupHeartbeatRequest& request, const GroupClient& client,
                 const GroupError& conflict, GroupReplyPtr reply);
  // False: the request is invalid whatever the state of the group.
  [[nodiscard]] bool is_valid(const wire::ConsumerGroupHeartbeatRequest& request, wire::Version version) const {
    return !validate_request(request, version);
  }

  // --- Requests of classic members in a consumer group
  void classic_join(const wire::JoinGroupRequest& request, const GroupClient& client, GroupReplyPtr reply);
  void classic_sync(const wire::SyncGroupRequest& request, GroupReplyPtr reply);
  void classic_heartbeat(const wire::HeartbeatRequest& request, GroupReplyPtr reply);
  void classic_leave(const wire::LeaveGroupRequest& request, GroupReplyPtr reply);

  // --- Upgrade and downgrade
  // Whether members remain without `member`, and all of them use the classic protocol.
  [[nodiscard]] bool has_only_classic_members_except(std::string_view group, std::string_view member) const;
  // Removes everything of the group, its members included.
  void add_all_tombstones(CoordinatorRecords& records, std::string_view group) const;
  // The group has become a classic group, or was removed.
  void drop_soft_state(std::string_view group);
  // The group was upgraded from a classic group. Its members' sessions start now.
  void start_sessions(std::string_view group);

  // --- For the rest of the coordinator
  [[nodiscard]] bool has(std::string_view group) const override {
    return hard_state_.consumer_groups.find(group) != nullptr;
  }
  [[nodiscard]] bool is_empty(std::string_view group) const override;
  [[nodiscard]] std::string_view type() const override { return "Consumer"; }
  void list(std::vector<ListedGroup>& groups) const override;
  ErrorCode remove(std::string_view group) override;
  [[nodiscard]] ErrorCode check_offset_fetch(std::string_view group, std::string_view member,
                                             int32_t epoch) const override {
    return member.empty() && epoch < 0 ? ErrorCode::none : check_member(group, member, epoch);
  }
  [[nodiscard]] OffsetUsage offset_usage(std::string_view group) const override {
    return {.is_subscribed_to = [this, group](std::string_view topic) { return is_subscribed_to(group, topic); }};
  }
  [[nodiscard]] size_t member_count(std::string_view group) const;
  [[nodiscard]] bool is_subscribed_to(std::string_view group, std::string_view topic) const;
  [[nodiscard]] std::string_view state(std::string_view group) const;
  void describe(std::string_view group, wire::Arena& arena, wire::ConsumerGroupDescribeResponse::Group& out) const;
  // Validates a member's id and epoch: none, unknown_member_id, stale_member_epoch, illegal_generation.
  [[nodiscard]] ErrorCode check_member(std::string_view group, std::string_view member, int32_t epoch) const;
  // Whether the client may commit offsets.
  [[nodiscard]] ErrorCode check_commit(const Committer& committer) const override;
  // Removes an empty group.
  void add_tombstones(CoordinatorRecords& records, std::string_view group) const;

  // --- Soft state: sessions
  void on_loaded(Instant now, Timestamp wall) override;
  void tick(Instant now, Timestamp wall) override;
  [[nodiscard]] Instant next_deadline() const override { return next_deadline_; }

 private:
  struct Session {
    Instant expires;
    Instant rebalance_deadline = Instant::never();  // to revoke partitions; for a classic member: to join, or to sync
  };
  // The names of the topics that an expression matches, sorted. They do not depend on a member's permissions.
  struct Matches {
    std::optional<Offset> topics_changed;  // GroupContext::topics_changed when they were found
    std::vector<std::string> topics;
  };
  struct SoftState {
    std::map<MemberKey, Session, MemberKeyLess> sessions;
    // For each group: the topics that its subscriptions were last compared with, and when its epoch last changed.
    struct GroupChanges {
      std::optional<Offset> topics_changed;
      Instant changed = Instant();
      bool epoch_bumped = false;
      std::map<std::string, Matches> matches;  // by expression
    };
    std::map<std::string, GroupChanges, std::less<>> groups;
  };
  using TopicsByPattern = std::map<std::string, std::vector<std::string>, std::less<>>;
  // One request of a member: its state before and after, and the records to write.
  struct MemberUpdate {
    const GroupReply* client = nullptr;  // for authorization
    std::string group;
    std::string id;
    std::optional<std::string> replaced;  // the previous id of a static member that rejoined
    const ConsumerMember* old_member = nullptr;
    ConsumerMember member;
    CurrentAssignment old_assignment;
    CurrentAssignment current;
    int32_t group_epoch = 0;
    TopicsByPattern patterns;  // of the whole group
    CoordinatorRecords records;

    [[nodiscard]] bool has_id(std::string_view other) const { return other == id || (replaced && other == *replaced); }
    [[nodiscard]] const std::string& stored_id() const { return replaced ? *replaced : id; }
  };

  // ConsumerGroupHeartbeat
  [[nodiscard]] GroupError validate_request(const wire::ConsumerGroupHeartbeatRequest& request,
                                            wire::Version version) const;
  [[nodiscard]] GroupError check(const wire::ConsumerGroupHeartbeatRequest& request, const GroupError& conflict,
                                 wire::Version version) const;
  GroupError find_member(const wire::ConsumerGroupHeartbeatRequest& request, MemberUpdate& update) const;
  void load_group_epoch(MemberUpdate& update) const;
  void replace_static_member(MemberUpdate& update, const std::string& static_member_id) const;
  void apply_request(const wire::ConsumerGroupHeartbeatRequest& request, const GroupClient& client,
                     MemberUpdate& update) const;
  ErrorCode update_assignment(MemberUpdate& update, const std::optional<Partitions>& owned);
  void maybe_bump_group_epoch(MemberUpdate& update);
  void send_response(const wire::ConsumerGroupHeartbeatRequest& request, const MemberUpdate& update,
                     GroupReplyPtr reply);
  void refuse(GroupReplyPtr reply, const GroupError& failure);
  [[nodiscard]] Duration heartbeat_interval_for(const MemberUpdate& update) const;

  // Subscriptions
  bool resolve_patterns(MemberUpdate& update, bool topics_changed, std::map<std::string, Matches>& matches) const;
  void update_matches(std::string_view pattern, Matches& matches) const;
  [[nodiscard]] std::set<std::string> patterns_in_use(std::string_view group, std::string_view except) const;
  void drop_unused_patterns(CoordinatorRecords& records, std::string_view group,
                            const std::set<std::string>& used) const;
  [[nodiscard]] std::set<std::string_view> subscribed(const MemberUpdate& update) const;

  // target_assignment.cc
  Partitions compute_target_assignment(MemberUpdate& update);
  void reconcile(MemberUpdate& update, const Partitions& target, int32_t target_epoch,
                 const std::optional<Partitions>& owned) const;
  [[nodiscard]] CurrentAssignment next_assignment(const MemberUpdate& update, const Partitions& target,
                                                  int32_t target_epoch, const std::optional<Partitions>& owned) const;
  // The partitions among `wanted` that members other than `is_member` own, or have yet to revoke.
  [[nodiscard]] Partitions owned_by_others(const Partitions& wanted, std::string_view group,
                                           const std::function<bool(std::string_view)>& is_member) const;
  [[nodiscard]] bool waits_on_unreleased_partitions(std::string_view group, std::string_view member) const;

  // Members and sessions
  void leave(const wire::ConsumerGroupHeartbeatRequest& request, GroupReplyPtr reply);
  bool remove(std::string_view group, std::string_view member);
  void add_member_tombstones(CoordinatorRecords& records, std::string_view group, std::string_view member) const;
  [[nodiscard]] const std::string* static_member(std::string_view group, std::string_view instance) const;
  void renew_session(const MemberUpdate& update);
  [[nodiscard]] Duration session_timeout(std::string_view group, const ConsumerMember& member) const;
  void schedule(const Session& session) {
    next_deadline_ = std::min({next_deadline_, session.expires, session.rebalance_deadline});
  }

  // classic_members.cc
  ErrorCode apply_classic_join(const wire::JoinGroupRequest& request, const GroupClient& client,
                               std::string_view new_id, MemberUpdate& update);
  ErrorCode find_classic_member(const wire::JoinGroupRequest& request, std::string_view new_id,
                                MemberUpdate& update) const;
  [[nodiscard]] ErrorCode check_classic_member(std::string_view group, std::string_view member,
                                               const wire::Nullable<wire::String>& instance, int32_t generation) const;
  [[nodiscard]] ErrorCode check_sync(const wire::SyncGroupRequest& request) const;
  [[nodiscard]] bool supports_protocols(std::string_view group, const wire::JoinGroupRequest& request) const;
  ErrorCode remove_classic_member(std::string_view group, const wire::LeaveGroupRequest::Member& leaving);
  void schedule_join_timeout(std::string_view group, std::string_view member);

  GroupContext& context_;
  CoordinatorWriter& writer_;
  const GroupState& hard_state_;
  Downgrade downgrade_;
  SoftState soft_state_;
  Instant next_deadline_ = Instant::never();
  Instant now_;
  Timestamp wall_;
};

// The owned partitions in a heartbeat.
Partitions partitions_of(const wire::Array<wire::ConsumerGroupHeartbeatRequest::TopicPartitions>& owned);

}  // namespace ottla
