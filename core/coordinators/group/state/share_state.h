// The hard state of share groups, and its records. Groups and members use Kafka's record types. The state of a
// share-partition has a record type of Ottla's own.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "core/coordinators/group/state/consumer_state.h"
#include "core/coordinators/share/fencing.h"
#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/internal_records.h"
#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla {

struct ShareGroup {
  int32_t epoch = 0;
  // The hash covers the subscribed topics as they were when the group epoch began.
  int64_t metadata_hash = 0;
};

struct ShareMember {
  std::optional<std::string> rack;
  std::string client_id;
  std::string client_host;
  // The topic names are sorted.
  std::vector<std::string> topics;
  friend bool operator==(const ShareMember&, const ShareMember&) = default;
  [[nodiscard]] auto owned_parts() const { return std::tie(rack, client_id, client_host, topics); }
};

inline size_t owned_size(const SharePartitionKey& key) { return owned_size(key.group); }
inline size_t owned_size(const StoredShareState& state) { return owned_size(state.snapshot); }

struct SharePartitionKeyView {
  std::string_view group;
  TopicId topic;
  PartitionIndex partition;

  SharePartitionKeyView(const SharePartitionKey& key)  // NOLINT(google-explicit-constructor): a view of itself
      : group(key.group), topic(key.topic), partition(key.partition) {}
  SharePartitionKeyView(std::string_view of_group, const TopicId& of_topic, PartitionIndex index)
      : group(of_group), topic(of_topic), partition(index) {}
  explicit operator SharePartitionKey() const { return {std::string(group), topic, partition}; }
};
struct SharePartitionKeyLess {
  using is_transparent = void;
  bool operator()(const SharePartitionKeyView& a, const SharePartitionKeyView& b) const {
    return std::tie(a.group, a.topic, a.partition) < std::tie(b.group, b.topic, b.partition);
  }
};

struct ShareState {
  explicit ShareState(Timeline& timeline) : groups(timeline, 1), members(timeline, 1), partitions(timeline) {}

  // Returns false if the record is of another type or cannot be decoded.
  bool replay(const wire::RecordEnvelope& key, const ReplayedRecord& record, wire::Arena& arena);
  // Returns the whole state as text. Equal states give equal texts.
  [[nodiscard]] std::string dump() const;

  // Returns the first share-partition at or after `from`, or null if there is none.
  [[nodiscard]] const SharePartitionKey* first_partition_from(const SharePartitionKeyView& from) const;
  // These list the topics in which the group has state, and the partitions of one such topic.
  [[nodiscard]] std::vector<TopicId> topics_of(std::string_view group) const;
  [[nodiscard]] std::vector<PartitionIndex> partitions_of(std::string_view group, const TopicId& topic) const;

  TimelineMap<std::string, ShareGroup> groups;
  TimelineMap<MemberKey, ShareMember, MemberKeyLess> members;
  TimelineMap<SharePartitionKey, StoredShareState, SharePartitionKeyLess> partitions;
};

void add_share_group(CoordinatorRecords& records, std::string_view id, const ShareGroup& group);
void add_share_member(CoordinatorRecords& records, const MemberKeyView& key, const ShareMember& member);
void add_share_partition(CoordinatorRecords& records, const SharePartitionKeyView& key, const StoredShareState& state);
void add_share_group_tombstone(CoordinatorRecords& records, std::string_view id);
void add_share_member_tombstone(CoordinatorRecords& records, const MemberKeyView& key);
void add_share_partition_tombstone(CoordinatorRecords& records, const SharePartitionKeyView& key);

}  // namespace ottla
