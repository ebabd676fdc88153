// What consumer groups (KIP-848) and streams groups (KIP-1071) have in common. Members only send heartbeats, and the
// coordinator assigns the units of work, which are partitions or tasks.
//
//   1. The group epoch is bumped when a member joins or leaves, and when the work changes.
//   2. For each epoch an assignor computes a target assignment.
//   3. Each member reconciles on its own. It revokes the units that are not in its target, acknowledges that, and then
//      gets those that others have revoked.
//
// A member gets a unit only when no other member owns it any more. A member is fenced if it does not revoke within its
// rebalance timeout, or when its session times out.
//
// A derived class handles a heartbeat by calling the protected steps in order. The derived class decides when the epoch
// is bumped, runs its assignor, and builds the response.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/coordinators/group/group_context.h"
#include "core/coordinators/group/group_kind.h"
#include "core/coordinators/group/member_sessions.h"
#include "core/coordinators/group/state/group_state.h"
#include "core/protocol/wire/messages/68_consumer_group_heartbeat.h"
#include "core/protocol/wire/messages/88_streams_group_heartbeat.h"

namespace ottla {

struct ConsumerProtocol {
  using State = ConsumerState;
  using Request = wire::ConsumerGroupHeartbeatRequest;
  using Response = wire::ConsumerGroupHeartbeatResponse;
  static constexpr std::string_view kGroupType = "consumer";
  static constexpr std::string_view kProtocolType = "consumer";
};
struct StreamsProtocol {
  using State = StreamsState;
  using Request = wire::StreamsGroupHeartbeatRequest;
  using Response = wire::StreamsGroupHeartbeatResponse;
  static constexpr std::string_view kGroupType = "streams";
  static constexpr std::string_view kProtocolType = "streams";
};

template <class Protocol>
class ReconcilingGroups : public GroupKind {
 public:
  using Request = typename Protocol::Request;
  using Response = typename Protocol::Response;

  // Returns the group's state: "Empty", "Assigning", "Reconciling" or "Stable".
  [[nodiscard]] virtual std::string_view state(std::string_view group) const;
  // Adds tombstones for all records of the group, including those of its members.
  void add_tombstones(CoordinatorRecords& records, std::string_view group) const;
  // Called when the group has no members any more.
  virtual void drop_soft_state(std::string_view group);
  // Starts the sessions of all members after the group was loaded or converted from another kind.
  void start_sessions(std::string_view group);

  // --- GroupKind
  [[nodiscard]] std::string_view type() const override { return Protocol::kGroupType; }
  [[nodiscard]] bool has(std::string_view group) const override { return state_.groups.find(group) != nullptr; }
  void list(std::vector<ListedGroup>& groups) const override;
  [[nodiscard]] bool is_empty(std::string_view group) const override { return !has_members(state_.members, group); }
  ErrorCode remove(std::string_view group) override;
  // A new epoch alone would not change the assignment. So a forced rebalance makes each member revoke all its
  // partitions or tasks, and then gives it its target assignment again.
  ErrorCode force_rebalance(std::string_view group) override;
  // An older member epoch is accepted for partitions that the member has had ever since. A commit can be under way
  // while a heartbeat brings the next epoch, and refusing it would abort the member's transaction.
  [[nodiscard]] ErrorCode check_commit(const Committer& committer) const override;
  [[nodiscard]] ErrorCode check_offset_fetch(std::string_view group, std::string_view member,
                                             int32_t epoch) const override;
  void on_loaded(Instant now, Timestamp wall) override;
  void tick(Instant now, Timestamp wall) override;
  [[nodiscard]] Instant next_deadline() const override { return sessions_.next_deadline(); }
  void check_invariants(const InvariantCheck& check) const override;

 protected:
  using State = typename Protocol::State;
  using Group = typename State::Group;
  using Member = typename State::Member;
  using Units = std::vector<typename State::Unit>;
  using Assignment = CurrentAssignment<typename State::Unit>;

  // The change that one request makes to a member: the member's state before and after, and the records to write.
  struct MemberUpdate {
    std::string group;
    std::string id;
    // The member reports that it owns these partitions or tasks. A heartbeat may leave them out.
    std::optional<Units> owned;
    // If a static member has rejoined, this is its previous member id.
    std::optional<std::string> replaced;
    // The pointer to the member's old state is valid until the update's records are written.
    const Member* old_member = nullptr;
    Member member;
    Assignment old_assignment;
    Assignment current;
    int32_t group_epoch = kInitialGroupEpoch;
    std::optional<Units> new_target;
    CoordinatorRecords records;
    // The response must include the assignment if the member may not know its current assignment.
    bool needs_assignment = false;

    [[nodiscard]] bool has_id(std::string_view other) const { return other == id || (replaced && other == *replaced); }
    [[nodiscard]] const std::string& stored_id() const { return replaced ? *replaced : id; }
  };
  // A member as an assignor sees it.
  struct Assignee {
    const std::string& id;
    const Member& member;
    // This is the member's previous target assignment.
    const Units& target;
  };

  ReconcilingGroups(GroupContext& context, CoordinatorWriter& writer, const State& hard_state)
      : context_(context), writer_(writer), state_(hard_state) {}

  // --- The steps of a heartbeat
  // Checks the heartbeat fields that consumer and streams groups share, whatever the state of the group. A joining
  // member may have no id.
  [[nodiscard]] static GroupError validate_heartbeat(const Request& request);
  // Checks that the sender of a heartbeat belongs to the group, unless it is joining.
  [[nodiscard]] GroupError check_membership(const Request& request) const;
  // Handles a heartbeat with a negative member epoch, by which a member leaves. No further step follows.
  void leave(const Request& request, GroupReplyPtr reply);
  // Loads the member and checks its epoch, taking `update.owned` into account. Then applies the heartbeat fields that
  // consumer and streams groups share.
  [[nodiscard]] GroupError begin_update(const Request& request, const GroupClient& client, MemberUpdate& update) const;
  // Adds the member's records to the update. Call it when `update.member` is complete.
  void add_member_records(MemberUpdate& update) const;
  void bump_group_epoch(MemberUpdate& update, Group group);
  [[nodiscard]] bool needs_target(const MemberUpdate& update) const {
    return update.group_epoch > target_epoch(update.group);
  }
  // Returns the group's members as they will be after the update, with the updated member last. set_targets() takes
  // their target assignments in that order.
  [[nodiscard]] std::vector<Assignee> assignees(const MemberUpdate& update) const;
  void set_targets(MemberUpdate& update, std::vector<Units> targets) const;
  // Reconciles the member's assignment, writes all records, and renews the session. Returns the error of the write.
  ErrorCode finish_update(MemberUpdate& update);
  // Returns a response that has the member's id, epoch and heartbeat interval.
  [[nodiscard]] Response make_response(const MemberUpdate& update) const;
  void refuse(GroupReplyPtr reply, const GroupError& failure) {
    respond_with_error<Response>(failure, writer_, std::move(reply));
  }

  // Fills the fields that the descriptions of consumer and streams groups share. `describe_member(out, key, member)`
  // adds the remaining fields of a member. Returns false if the group does not exist.
  template <class Description, class DescribeMember>
  bool describe_group(std::string_view group, wire::Arena& arena, typename Description::Group& out,
                      DescribeMember&& describe_member) const {
    out.group_id = group;
    if (!has(group)) {
      out.error_code = static_cast<int16_t>(ErrorCode::group_id_not_found);
      return false;
    }
    out.group_state = state(group);
    out.group_epoch = state_.groups.find(group)->epoch;
    out.assignment_epoch = target_epoch(group);
    const auto members = arena.array<typename Description::Member>(count_members(state_.members, group));
    auto next = members.begin();
    for_each_member(state_.members, group, [&](std::string_view id, const Member& member) {
      next->member_id = id;
      next->member_epoch = assignment_of({group, id}).epoch;
      describe_member(*next++, MemberKeyView(group, id), member);
    });
    out.members = members;
    return true;
  }

  // --- Parts of the steps
  // Loads the member's state into an update whose ids are set. Returns false if the member is new and the group is
  // full.
  [[nodiscard]] bool load_member(MemberUpdate& update) const;
  [[nodiscard]] const std::string* static_member(std::string_view group, std::string_view instance) const;
  [[nodiscard]] GroupError check_instance(const MemberKeyView& key, const wire::Nullable<wire::String>& instance) const;
  [[nodiscard]] int32_t target_epoch(std::string_view group) const;
  // An unknown member has an empty target and an empty current assignment.
  [[nodiscard]] const Units& target_of(const MemberKeyView& key) const;
  [[nodiscard]] const Assignment& assignment_of(const MemberKeyView& key) const;
  // Returns the partitions or tasks among `wanted` that the member must wait for, because other members own them or
  // have yet to revoke them.
  [[nodiscard]] Units unreleased(const Units& wanted, const MemberKeyView& key, const Member& member) const;
  // Removes a member. Returns false if the records could not be written.
  virtual bool remove_member(const MemberKeyView& key);

  // --- Where the protocols differ
  [[nodiscard]] virtual GroupTimeouts timeouts(std::string_view group, const Member& member) const = 0;
  [[nodiscard]] virtual size_t size_max() const = 0;
  [[nodiscard]] virtual bool is_classic(const Member&) const { return false; }
  // Returns the partitions or tasks among `wanted` that `member` cannot have while `other` owns `held`.
  [[nodiscard]] virtual Units conflicts(const Member& member, const Units& wanted, const Member& other,
                                        const Units& held) const = 0;
  // Returns the units of work that can turn into the given ones without being revoked, as a standby task turns into an
  // active task. A member keeps such units until they change their role.
  [[nodiscard]] virtual Units precursors(const Units&) const { return {}; }
  // A UnitFinder returns the unit of work (a partition or a task) that reads a partition. It is valid until the group
  // changes.
  using UnitFinder = std::function<typename State::Unit(const TopicImage& topic, PartitionIndex partition)>;
  [[nodiscard]] virtual UnitFinder unit_finder(std::string_view group) const = 0;
  // These add tombstones for the record types that only one protocol has, when a member or the whole group is removed.
  virtual void add_own_member_tombstones(CoordinatorRecords&, const MemberKeyView&) const {}
  virtual void add_own_group_tombstones(CoordinatorRecords& records, std::string_view group) const = 0;

  GroupContext& context_;
  CoordinatorWriter& writer_;
  const State& state_;
  MemberSessions sessions_;
  Instant now_;
  Timestamp wall_;

 private:
  [[nodiscard]] GroupError check_epoch(int32_t epoch, const MemberUpdate& update) const;
  [[nodiscard]] ErrorCode check_member(const MemberKeyView& key, int32_t epoch) const;
  [[nodiscard]] bool may_own_any(const MemberUpdate& update, const Units& units) const;
  [[nodiscard]] bool must_revoke_all(const MemberUpdate& update) const;
  void reconcile(MemberUpdate& update) const;
  [[nodiscard]] Assignment next_assignment(const MemberUpdate& update, const Units& target) const;
  void renew_session(const MemberKeyView& key);
  bool leave_temporarily(const MemberKeyView& key);
  void on_epoch_bumped(std::string_view group);
  void check_reconciliation(const InvariantCheck& check, const MemberKeyView& key, const Member& member) const;
  void check_owners(const InvariantCheck& check, std::string_view group, bool of_targets) const;

  const Assignment no_assignment_ = {};
  std::map<std::string, Instant, std::less<>> epoch_bumped_at_;
  // Maps each group to the epoch that its last force_rebalance() began.
  std::map<std::string, int32_t, std::less<>> forced_epochs_;
};

extern template class ReconcilingGroups<ConsumerProtocol>;
extern template class ReconcilingGroups<StreamsProtocol>;

}  // namespace ottla
