// The committed offsets of groups: OffsetCommit, TxnOffsetCommit, OffsetFetch, OffsetDelete and expiration.
//
// This class knows nothing about members. The coordinator asks the group whether a client may commit and which topics
// are subscribed, and passes the results in. The class has no soft state either, so everything it returns is in the
// log.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/coordinators/group/group_context.h"
#include "core/coordinators/group/group_kind.h"
#include "core/coordinators/group/state/group_state.h"
#include "core/protocol/wire/messages/08_offset_commit.h"
#include "core/protocol/wire/messages/09_offset_fetch.h"
#include "core/protocol/wire/messages/28_txn_offset_commit.h"
#include "core/protocol/wire/messages/47_offset_delete.h"

namespace ottla {

// A commit names a topic by its id or by its name.
template <class Topic>
const TopicImage* find_committed_topic(const MetadataImage& image, const Topic& request) {
  return request.topic_id.is_zero() ? image.find_topic(request.name.view()) : image.find_topic(request.topic_id);
}

class CommittedOffsets {
 public:
  CommittedOffsets(const GroupContext& context, CoordinatorWriter& writer, const GroupState& hard_state)
      : context_(context), writer_(writer), hard_state_(hard_state) {}

  // `validation_error` is the result of the group's check of the client. If it is an error, every partition gets that
  // error in the response.
  void commit(const wire::OffsetCommitRequest& request, ErrorCode validation_error, Timestamp wall,
              GroupReplyPtr reply);
  void commit(const wire::TxnOffsetCommitRequest& request, ErrorCode validation_error, Timestamp wall,
              GroupReplyPtr reply);

  // Returns only offsets whose records are committed, as far as this node knows: a deposed leader that has not noticed
  // it would return stale offsets. `out` keeps views of the hard state (valid until the next turn) and of `arena`.
  void fetch(const wire::OffsetFetchRequest::Group& request, bool require_stable, wire::Arena& arena,
             wire::OffsetFetchResponse::Group& out) const;

  // Deletes offsets. If `validation_error` is an error, the whole request fails with it.
  void remove(const wire::OffsetDeleteRequest& request, ErrorCode validation_error, const OffsetUsage& use,
              GroupReplyPtr reply);
  // These two functions and expire() write tombstones in batches. They return false if a batch could not be written;
  // the remaining offsets then still exist.
  bool remove_group(std::string_view group) { return remove_all(hard_state_.offset_keys(group)); }
  bool remove_all(const std::vector<OffsetKey>& keys_to_delete);
  // Checks some offsets of one group from `from` on, and removes the expired ones. Advances `from` to the next
  // unchecked offset, or to the next group when this one is done.
  bool expire(OffsetKey& from, const OffsetUsage& use, Timestamp wall);

  // Returns whether the group has offsets, including those in open transactions.
  [[nodiscard]] bool has(std::string_view group) const { return hard_state_.has_offsets(group); }

 private:
  template <class Request, class Response>
  void commit(const Request& request, ErrorCode validation_error, const ProducerIdAndEpoch& transaction,
              std::optional<Timestamp> expires_at, Timestamp wall, GroupReplyPtr reply);
  // The sorted partitions in which a group may have an offset. known_partitions() returns nothing if the group has
  // `count_max` or more of them.
  using KnownPartitions = std::optional<std::vector<std::pair<std::string_view, int32_t>>>;
  [[nodiscard]] KnownPartitions known_partitions(std::string_view group, size_t count_max) const;
  void fetch_partition(const OffsetKeyView& key, bool require_stable, bool marks_copies,
                       wire::OffsetFetchResponse::Partition& out) const;
  void fetch_all(std::string_view group, bool require_stable, bool marks_copies, wire::Arena& arena,
                 wire::OffsetFetchResponse::Group& out) const;

  const GroupContext& context_;
  CoordinatorWriter& writer_;
  const GroupState& hard_state_;
};

}  // namespace ottla
