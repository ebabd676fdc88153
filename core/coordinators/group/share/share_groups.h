// The members of share groups (KIP-932). Several members may have the same partition, so nobody has to revoke one, and
// nothing is reconciled. Each heartbeat gives a member the group's epoch. The assignment follows from the members and
// the topics by a formula, and is not stored.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/coordinators/group/group_context.h"
#include "core/coordinators/group/group_kind.h"
#include "core/coordinators/group/member_sessions.h"
#include "core/coordinators/group/share/share_offsets.h"
#include "core/protocol/wire/messages/76_share_group_heartbeat.h"
#include "core/protocol/wire/messages/77_share_group_describe.h"

namespace ottla {

// Returns the sorted partitions of a topic that one subscriber gets. `rank` is its index among the subscribers. If the
// topic has at most 64 partitions, every subscriber gets all, so that none is idle while there is a backlog. In a
// larger topic the subscribers' ranges overlap evenly and cover the topic.
std::vector<int32_t> share_assignment(size_t partition_count, size_t subscriber_count, size_t rank);

class ShareGroups final : public GroupKind {
 public:
  ShareGroups(GroupContext& context, CoordinatorWriter& writer, const ShareState& hard_state)
      : context_(context), writer_(writer), hard_state_(hard_state), offsets_(context, writer, hard_state) {}

  // `conflict` is the error to respond with if the group id belongs to another kind of group.
  void heartbeat(const wire::ShareGroupHeartbeatRequest& request, const GroupClient& client, const GroupError& conflict,
                 GroupReplyPtr reply);
  void alter_offsets(const wire::AlterShareGroupOffsetsRequest& request, const GroupError& conflict,
                     GroupReplyPtr reply);
  void delete_offsets(const wire::DeleteShareGroupOffsetsRequest& request, GroupReplyPtr reply);
  void describe(std::string_view group, wire::Arena& arena, wire::ShareGroupDescribeResponse::Group& out) const;
  [[nodiscard]] ShareOffsets& offsets() { return offsets_; }

  // --- GroupKind
  [[nodiscard]] std::string_view type() const override { return "share"; }
  [[nodiscard]] bool has(std::string_view group) const override { return hard_state_.groups.find(group) != nullptr; }
  void list(std::vector<ListedGroup>& groups) const override;
  [[nodiscard]] bool is_empty(std::string_view group) const override {
    return !has_members(hard_state_.members, group);
  }
  [[nodiscard]] bool may_expire(std::string_view) const override { return false; }
  ErrorCode remove(std::string_view group) override;
  [[nodiscard]] ErrorCode check_commit(const Committer&) const override { return ErrorCode::group_id_not_found; }
  [[nodiscard]] ErrorCode check_offset_delete(std::string_view) const override { return ErrorCode::group_id_not_found; }
  void on_loaded(Instant now, Timestamp wall) override;
  void tick(Instant now, Timestamp wall) override;
  [[nodiscard]] Instant next_deadline() const override {
    return std::min(sessions_.next_deadline(), offsets_.next_deadline());
  }
  void check_invariants(const InvariantCheck& check) const override;

 private:
  using Heartbeat = wire::ShareGroupHeartbeatRequest;

  [[nodiscard]] GroupError check_group_id(std::string_view group, const GroupError& conflict) const;
  [[nodiscard]] GroupError check_empty(std::string_view group) const;
  [[nodiscard]] GroupError check_room(std::string_view group, const std::set<std::string_view>& topics,
                                      const Reply& client) const;
  [[nodiscard]] GroupError check_member(const Heartbeat& request) const;
  [[nodiscard]] std::string_view state_of(std::string_view group) const { return is_empty(group) ? "Empty" : "Stable"; }
  [[nodiscard]] std::vector<int32_t> partitions_of(const MemberKeyView& key, const TopicImage& topic) const;
  template <class Topic>
  std::span<Topic> assignment_of(const MemberKeyView& key, wire::Arena& arena) const;

  ErrorCode update_member(const Heartbeat& request, const GroupClient& client, const Reply& reply);
  ErrorCode remove_member(const MemberKeyView& key);
  ErrorCode follow_topics(std::string_view group);
  ErrorCode write_with_next_epoch(CoordinatorRecords& records, std::string_view group,
                                  const std::set<std::string_view>& topics);
  [[nodiscard]] std::set<std::string_view> subscribed_topics(std::string_view group, std::string_view except) const;
  void renew_session(const MemberKeyView& key);
  void send_response(const Heartbeat& request, GroupReplyPtr reply);

  GroupContext& context_;
  CoordinatorWriter& writer_;
  const ShareState& hard_state_;
  ShareOffsets offsets_;
  MemberSessions sessions_;
  // Maps each group to the value of GroupContext::topics_changed at which all its subscribed partitions were last known
  // to have share state.
  std::map<std::string, Offset, std::less<>> topics_followed_;
  Instant now_;
};

}  // namespace ottla
