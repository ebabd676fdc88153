// Groups of the consumer protocol (KIP-848). Members subscribe to topics, and the coordinator assigns their partitions.
// reconciling_groups.h describes epochs, reconciliation and sessions.
//
// A group may also have members of the classic protocol during a migration (migration.cc). For them a heartbeat returns
// REBALANCE_IN_PROGRESS, JoinGroup reconciles their assignment, and SyncGroup returns it. Their generation is their
// member epoch.
//
//   consumer_groups.cc     ConsumerGroupHeartbeat and ConsumerGroupDescribe, subscriptions
//   target_assignment.cc   the target assignment
//   classic_members.cc     requests of the classic protocol
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/coordinators/group/classic/classic_protocol.h"
#include "core/coordinators/group/reconciling_groups.h"
#include "core/foundation/base/pattern.h"
#include "core/foundation/model/limits/patterns.h"
#include "core/protocol/wire/messages/69_consumer_group_describe.h"

namespace ottla {

// These bounds apply to the regular expressions that members subscribe with.
inline constexpr Pattern::Bounds kPatternBounds{.text_size_max = limits::kPatternSizeMax,
                                                .program_size_max = limits::kPatternProgramMax,
                                                .depth_max = limits::kPatternDepthMax};

class ConsumerGroups final : public ReconcilingGroups<ConsumerProtocol> {
 public:
  // The callback runs before a member is removed. It returns true if it has downgraded the group to the classic
  // protocol, without that member.
  using Downgrade = std::function<bool(std::string_view group, std::string_view leaving)>;

  ConsumerGroups(GroupContext& context, CoordinatorWriter& writer, const GroupState& hard_state, Downgrade downgrade)
      : ReconcilingGroups(context, writer, hard_state.consumers),
        patterns_(hard_state.consumer_patterns),
        downgrade_(std::move(downgrade)) {}

  // Checks the parts of a heartbeat that do not depend on the state of the group.
  [[nodiscard]] GroupError validate_request(const Request& request, const GroupReply& client) const;
  // Handles a valid heartbeat. No group of another kind may have the request's group id.
  void heartbeat(const Request& request, const GroupClient& client, GroupReplyPtr reply);

  // --- Requests of classic members in a consumer group
  void classic_join(const wire::JoinGroupRequest& request, const GroupClient& client, GroupReplyPtr reply);
  void classic_sync(const wire::SyncGroupRequest& request, GroupReplyPtr reply);
  void classic_heartbeat(const wire::HeartbeatRequest& request, GroupReplyPtr reply);
  // Administrators also use LeaveGroup to remove members of the consumer protocol.
  void classic_leave(const wire::LeaveGroupRequest& request, GroupReplyPtr reply);

  // --- For the rest of the coordinator
  // Returns whether the group has members other than `member`, and all of those use the classic protocol.
  [[nodiscard]] bool has_only_classic_members_except(std::string_view group, std::string_view member) const;
  void describe(std::string_view group, wire::Arena& arena, wire::ConsumerGroupDescribeResponse::Group& out) const;
  void drop_soft_state(std::string_view group) override;
  [[nodiscard]] OffsetUsage offset_usage(std::string_view group) const override;
  void on_loaded(Instant now, Timestamp wall) override;
  void check_invariants(const InvariantCheck& check) const override;

 private:
  // The sorted names of the topics that a regular expression matches, before any member's permissions are applied.
  struct Matches {
    // GroupContext::topics_changed had this value when the topics were listed.
    std::optional<Offset> topics_changed;
    std::vector<std::string> topics;
    // These topic names have yet to be matched against the expression.
    std::vector<std::string> candidates;
    CoordinatorMemory::Charge charge;
    // This member's permissions were the last to filter the group's list of matching topics.
    std::string resolver;

    [[nodiscard]] size_t memory_size(std::string_view pattern) const {
      return sizeof(*this) + pattern.size() + owned_size(topics) + owned_size(candidates);
    }
  };
  // The soft state of a group that has members.
  struct SoftState {
    // GroupContext::topics_changed had this value when the group's subscriptions were last compared with the topics.
    std::optional<Offset> topics_changed;
    // Maps each regular expression that a member subscribes with to the topics that it matches.
    std::map<std::string, Matches> matches;
  };
  struct Update : MemberUpdate {
    // The reply to the heartbeat also checks which topics its client may access.
    const GroupReply* client = nullptr;
    // Maps the regular expression of every member of the group to the topics that it matches.
    std::map<std::string, std::vector<std::string>, std::less<>> patterns;
    // If a regular expression is not fully resolved yet, a later heartbeat continues the work.
    bool has_unresolved_patterns = false;
  };

  // --- ConsumerGroupHeartbeat
  static void apply_request(const Request& request, ConsumerMember& member);
  ErrorCode update_assignment(Update& update);
  void maybe_bump_group_epoch(Update& update);
  void send_response(const Request& request, const Update& update, GroupReplyPtr reply);

  // --- Subscriptions
  bool resolve_patterns(Update& update, bool topics_changed, std::map<std::string, Matches>& matches) const;
  bool update_matches(std::string_view pattern, Matches& matches, int64_t& steps_left) const;
  [[nodiscard]] std::vector<std::span<const std::string>> different_subscriptions(const Update& update) const;
  [[nodiscard]] bool has_too_many_subscriptions(const Update& update) const;
  [[nodiscard]] std::set<std::string> patterns_in_use(std::string_view group, std::string_view except) const;
  void drop_unused_patterns(CoordinatorRecords& records, std::string_view group,
                            const std::set<std::string>& used) const;
  [[nodiscard]] std::set<std::string_view> subscribed(const Update& update) const;
  [[nodiscard]] bool is_subscribed_to(std::string_view group, std::string_view topic) const;

  // --- Defined in target_assignment.cc
  [[nodiscard]] std::vector<Partitions> assign(const Update& update) const;

  // --- Defined in group_invariants.cc
  void check_target_is_complete(const InvariantCheck& check, std::string_view group) const;

  // --- Defined in classic_members.cc
  ErrorCode apply_classic_join(const wire::JoinGroupRequest& request, const GroupClient& client,
                               std::string_view new_id, Update& update);
  ErrorCode find_classic_member(const wire::JoinGroupRequest& request, std::string_view new_id, Update& update) const;
  [[nodiscard]] ErrorCode check_classic_member(const MemberKeyView& key, const wire::Nullable<wire::String>& instance,
                                               int32_t generation) const;
  [[nodiscard]] ErrorCode check_sync(const wire::SyncGroupRequest& request) const;
  [[nodiscard]] bool supports_protocols(std::string_view group, const wire::JoinGroupRequest& request) const;

  // --- ReconcilingGroups
  bool remove_member(const MemberKeyView& key) override {
    return downgrade_(key.group, key.member) || ReconcilingGroups::remove_member(key);
  }
  [[nodiscard]] GroupTimeouts timeouts(std::string_view group, const ConsumerMember& member) const override;
  [[nodiscard]] size_t size_max() const override { return context_.settings.consumer_size_max; }
  [[nodiscard]] bool is_classic(const ConsumerMember& member) const override { return member.classic.has_value(); }
  [[nodiscard]] Partitions conflicts(const ConsumerMember&, const Partitions& wanted, const ConsumerMember&,
                                     const Partitions& held) const override {
    return intersection(wanted, held);
  }
  [[nodiscard]] UnitFinder unit_finder(std::string_view) const override {
    return [](const TopicImage& topic, PartitionIndex partition) { return AssignedPartition{topic.id, partition}; };
  }
  void add_own_member_tombstones(CoordinatorRecords& records, const MemberKeyView& key) const override {
    if (const ConsumerMember* member = state_.members.find(key); member != nullptr && !member->pattern) return;
    drop_unused_patterns(records, key.group, patterns_in_use(key.group, key.member));
  }
  void add_own_group_tombstones(CoordinatorRecords& records, std::string_view group) const override {
    drop_unused_patterns(records, group, {});
  }

  const TimelineMap<PatternKey, ConsumerPattern, PatternKeyLess>& patterns_;
  Downgrade downgrade_;
  std::map<std::string, SoftState, std::less<>> soft_state_;
};

}  // namespace ottla
