// The durable state of share-partitions at their group's coordinator. Their leaders load and save it, and
// administrators reset and delete it. core/coordinators/share/fencing.h has the rules.
//
// A group has state for all partitions of a topic, from its first subscription or reset on. The state never expires.
// It ends with its group or its topic.
#pragma once

#include <string_view>

#include "core/coordinators/group/group_context.h"
#include "core/coordinators/group/group_reply.h"
#include "core/coordinators/group/state/share_state.h"
#include "core/protocol/wire/messages/91_alter_share_group_offsets.h"
#include "core/protocol/wire/messages/92_delete_share_group_offsets.h"

namespace ottla {

class ShareOffsets {
 public:
  ShareOffsets(const GroupContext& context, CoordinatorWriter& writer, const ShareState& hard_state)
      : context_(context), writer_(writer), hard_state_(hard_state) {}

  // --- For partition leaders. A result must not reach anybody before respond() has sent its reply.
  Result<StoredShareState, ErrorCode> load(const SharePartitionKey& key, LeaderEpoch leader_epoch);
  ErrorCode save(const SharePartitionKey& key, ShareToken token, int64_t sequence, std::string_view snapshot);
  void respond(ReplyPtr reply) { writer_.respond(std::move(reply)); }

  // Creates share state for those partitions of the topic in which the group has none. Returns the error of the write.
  ErrorCode initialize(std::string_view group, const TopicImage& topic);

  // --- For a share group that exists and has no members
  void alter(const wire::AlterShareGroupOffsetsRequest& request, GroupReplyPtr reply);
  void remove(const wire::DeleteShareGroupOffsetsRequest& request, GroupReplyPtr reply);
  ErrorCode remove_group(std::string_view group);

  // Makes tick() remove the share state of deleted topics, beginning at the time `start`.
  void schedule_cleanup(Instant start);
  void tick(Instant now);
  [[nodiscard]] Instant next_deadline() const { return cleanup_at_; }
  void check_invariants(const InvariantCheck& check) const;

 private:
  class Write;

  [[nodiscard]] const StoredShareState* find(std::string_view group, const TopicId& topic, int32_t partition) const;
  [[nodiscard]] Result<const TopicImage*, ErrorCode> find_topic(std::string_view name, const GroupReply& client) const;
  ErrorCode store(const SharePartitionKey& key, const Result<StoredShareState, ErrorCode>& state);
  ErrorCode reset(Write& write, std::string_view group, const TopicImage& topic, int32_t partition, Offset next) const;
  // Returns the number of partitions that had state.
  size_t remove_topic(Write& write, std::string_view group, const TopicId& topic) const;

  const GroupContext& context_;
  CoordinatorWriter& writer_;
  const ShareState& hard_state_;
  CoordinatorRecords records_;
  Instant cleanup_at_ = Instant::never();
  SharePartitionKey cleanup_from_{};
};

}  // namespace ottla
