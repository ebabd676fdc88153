// The coordinator of the groups that hash to one partition of __consumer_offsets. It is a coordinator shard: see
// core/replication/state_machine/coordinator_shard.h.
//
// It dispatches each request to one of its parts, which do not know each other:
//
//   offsets/committed_offsets.h   committed offsets
//   classic/classic_groups.h      groups of the classic protocol
//   consumer/consumer_groups.h    groups of the consumer protocol (KIP-848)
//   streams/streams_groups.h      groups of Kafka Streams (KIP-1071)
//   share/share_groups.h          share groups (KIP-932)
//
// A group is of one kind at a time (group_kind.h). The coordinator itself does the work that concerns several parts: a
// group is upgraded or downgraded (migration.cc), is deleted, or expires. All parts read the same hard state
// (state/group_state.h).
//
// Requests come decoded, each with a reply that is sent once, when everything written so far is committed. Read-only
// requests get their response at once.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/coordinators/group/classic/classic_groups.h"
#include "core/coordinators/group/consumer/consumer_groups.h"
#include "core/coordinators/group/group_context.h"
#include "core/coordinators/group/group_kind.h"
#include "core/coordinators/group/offsets/committed_offsets.h"
#include "core/coordinators/group/share/share_groups.h"
#include "core/coordinators/group/state/group_state.h"
#include "core/coordinators/group/streams/streams_groups.h"
#include "core/protocol/wire/messages/16_list_groups.h"

namespace ottla {

class GroupCoordinator final : public CoordinatorShard {
 public:
  GroupCoordinator(GroupContext& context, Timeline& timeline, CoordinatorWriter& writer)
      : context_(context),
        writer_(writer),
        hard_state_(timeline),
        offsets_(context, writer, hard_state_),
        classic_(context, writer, hard_state_),
        shares_(context, writer, hard_state_.shares),
        consumers_(
            context, writer, hard_state_,
            [this](std::string_view group, std::string_view leaving) { return downgrade_without(group, leaving); }),
        streams_(context, writer, hard_state_,
                 [this](std::string_view group, bool joins) { return claim_for_streams(group, joins); }) {}

  // --- Offsets
  void commit_offsets(const wire::OffsetCommitRequest& request, GroupReplyPtr reply);
  void commit_offsets(const wire::TxnOffsetCommitRequest& request, GroupReplyPtr reply);
  void delete_offsets(const wire::OffsetDeleteRequest& request, GroupReplyPtr reply);
  void on_topics_deleted(const std::set<std::string, std::less<>>& topics);

  // --- Members of groups
  void join(const wire::JoinGroupRequest& request, const GroupClient& client, GroupReplyPtr reply);
  void sync(const wire::SyncGroupRequest& request, GroupReplyPtr reply);
  void heartbeat(const wire::HeartbeatRequest& request, GroupReplyPtr reply);
  void leave(const wire::LeaveGroupRequest& request, GroupReplyPtr reply);
  void consumer_heartbeat(const wire::ConsumerGroupHeartbeatRequest& request, const GroupClient& client,
                          GroupReplyPtr reply);
  // Forces a rebalance, so that tests can see how an application reacts. Fails with group_id_not_found if the group has
  // no members.
  ErrorCode force_rebalance(std::string_view group);
  [[nodiscard]] StreamsGroups& streams() { return streams_; }

  // --- Share groups
  void share_heartbeat(const wire::ShareGroupHeartbeatRequest& request, const GroupClient& client,
                       GroupReplyPtr reply) {
    shares_.heartbeat(request, client, check_share_group(request.group_id.view()), std::move(reply));
  }
  void alter_share_offsets(const wire::AlterShareGroupOffsetsRequest& request, GroupReplyPtr reply) {
    shares_.alter_offsets(request, check_share_group(request.group_id.view()), std::move(reply));
  }
  void delete_share_offsets(const wire::DeleteShareGroupOffsetsRequest& request, GroupReplyPtr reply) {
    shares_.delete_offsets(request, std::move(reply));
  }
  [[nodiscard]] ShareOffsets& share_offsets() { return shares_.offsets(); }

  // --- Reads. They change nothing and return at once, with views that are valid until the next turn of the event loop.
  // To rule out stale results, the caller must first confirm that this node still leads the partition.
  void fetch_offsets(const wire::OffsetFetchRequest::Group& request, bool require_stable, wire::Arena& arena,
                     wire::OffsetFetchResponse::Group& out) const;
  void describe(std::string_view group, wire::Version version, wire::Arena& arena,
                wire::DescribeGroupsResponse::Group& out) const;
  void describe(std::string_view group, wire::Arena& arena, wire::ShareGroupDescribeResponse::Group& out) const {
    describe_as(shares_, group, arena, out);
  }
  void describe(std::string_view group, wire::Arena& arena, wire::ConsumerGroupDescribeResponse::Group& out) const {
    describe_as(consumers_, group, arena, out);
  }
  void describe(std::string_view group, wire::Arena& arena, wire::StreamsGroupDescribeResponse::Group& out) const {
    describe_as(streams_, group, arena, out);
  }
  // Returns all groups in the order of their ids.
  [[nodiscard]] std::vector<ListedGroup> list() const;

  // The reply is sent when the deletion is committed. After an error the caller still owns the reply. The group then
  // still exists, but may have lost some of its offsets.
  ErrorCode delete_group(std::string_view group, ReplyPtr& reply);

  [[nodiscard]] const GroupState& hard_state() const { return hard_state_; }
  [[nodiscard]] const ConsumerGroups& consumers() const { return consumers_; }
  [[nodiscard]] const ClassicGroup* classic_group(std::string_view id) const { return classic_.find(id); }

  // --- CoordinatorShard
  bool replay(const ReplayedRecord& record) override { return hard_state_.replay(record, arena_); }
  void replay_end_transaction_marker(const ProducerIdAndEpoch& transaction, bool committed) override {
    hard_state_.replay_end_transaction_marker(transaction, committed);
  }
  void on_loaded(Instant now, Timestamp wall) override;
  void on_rolled_back(ErrorCode reason) override;
  void on_unloaded(ErrorCode reason) override;
  void tick(Instant now, Timestamp wall) override;
  [[nodiscard]] Instant next_deadline() const override;
  void expire_now() override;
  [[nodiscard]] bool is_expiring() const override;
  void check_invariants(const InvariantCheck& check) const override;

 private:
  // Returns null if the group does not exist, or has only committed offsets.
  [[nodiscard]] GroupKind* kind_of(std::string_view group) const;
  // Fails with group_id_not_found if the group is not of the expected kind. A group that does not exist passes.
  [[nodiscard]] GroupError check_kind(std::string_view group, const GroupKind& expected) const;
  // Returns the error message for a request that describes a group that is missing or not of the expected kind.
  [[nodiscard]] std::string why_not_found(std::string_view group, const GroupKind& expected) const;
  void describe_as(const auto& kind, std::string_view group, wire::Arena& arena, auto& out) const {
    kind.describe(group, arena, out);
    if (!kind.has(group)) out.error_message = arena.copy(why_not_found(group, kind));
  }
  [[nodiscard]] GroupError check_share_group(std::string_view group) const;
  [[nodiscard]] bool exists(std::string_view group) const { return kind_of(group) != nullptr || offsets_.has(group); }
  [[nodiscard]] ErrorCode check_commit(const Committer& committer) const;
  template <class Request>
  void commit(const Request& request, const Committer& committer, GroupReplyPtr reply);
  [[nodiscard]] OffsetUsage offset_usage(std::string_view group) const;
  bool expire_some();

  // --- Defined in migration.cc
  GroupError convert_to_consumer_group(const std::string& group);
  GroupError claim_for_streams(std::string_view group, bool joins);
  GroupError upgrade(const ClassicGroup& group);
  bool downgrade_without(std::string_view group, std::string_view leaving);

  GroupContext& context_;
  CoordinatorWriter& writer_;
  GroupState hard_state_;
  CommittedOffsets offsets_;
  ClassicGroups classic_;
  ShareGroups shares_;
  ConsumerGroups consumers_;
  StreamsGroups streams_;
  std::vector<GroupKind*> kinds_{&classic_, &consumers_, &streams_, &shares_};
  // The next check for expired offsets and groups is due at `expire_at_`, and continues at `expire_from_`.
  Instant expire_at_;
  OffsetKey expire_from_ = first_key_of({});
  wire::Arena arena_;
  Instant now_;
  Timestamp wall_;
};

}  // namespace ottla
