// The hard state of a group coordinator: everything that its partition of __consumer_offsets says. Records have Kafka's
// schemas, so Kafka's tools can read the topic.
//
//   OffsetCommit       a group's committed offset in a partition; a tombstone removes the offset. In a transaction, an
//                      offset is pending until the transaction ends. A tombstone removes pending offsets too, so that
//                      a deleted group does not come back when a transaction is committed.
//   GroupMetadata      a group of the classic protocol: generation, members, assignment
//   ConsumerGroup...   a group of the consumer protocol, in six record types: the group, its assignment epoch, its
//                      resolved regular expressions, and each member's metadata, target assignment and current
//                      assignment (see consumer_state.h)
//   StreamsGroup...    a streams group. Its records are like those of a consumer group, with a topology in place of the
//                      regular expressions (see streams_state.h)
//   ShareGroup...      a share group, its members and its share-partitions (see share_state.h)
//
// A group exists when it has a record of any kind. A client that commits without being a member makes a "simple" group,
// which has only offsets.
//
// Only replay() and replay_end_transaction_marker() change this state.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "core/coordinators/group/state/consumer_state.h"
#include "core/coordinators/group/state/share_state.h"
#include "core/coordinators/group/state/streams_state.h"
#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/internal_records.h"
#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla {

struct OffsetKey {
  std::string group;
  std::string topic;
  PartitionIndex partition;
  [[nodiscard]] auto owned_parts() const { return std::tie(group, topic); }
};
// Returns a key that sorts before all keys of the group, and after those of earlier groups.
inline OffsetKey first_key_of(std::string group) { return {std::move(group), {}, PartitionIndex(INT32_MIN)}; }
// Returns a key that sorts after all keys of the group, and before those of later groups.
inline OffsetKey first_key_after(const std::string& group) { return first_key_of(group + '\0'); }

struct OffsetKeyView {
  std::string_view group;
  std::string_view topic;
  PartitionIndex partition{0};

  // NOLINTBEGIN(google-explicit-constructor): a key is a view of itself
  OffsetKeyView(const OffsetKey& key) : group(key.group), topic(key.topic), partition(key.partition) {}
  // NOLINTEND(google-explicit-constructor)
  OffsetKeyView(std::string_view of_group, std::string_view of_topic, PartitionIndex index)
      : group(of_group), topic(of_topic), partition(index) {}
  explicit operator OffsetKey() const { return {std::string(group), std::string(topic), partition}; }
};
struct OffsetKeyLess {
  using is_transparent = void;
  bool operator()(const OffsetKeyView& a, const OffsetKeyView& b) const {
    return std::tie(a.group, a.topic, a.partition) < std::tie(b.group, b.topic, b.partition);
  }
};

struct CommittedOffset {
  Offset offset;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  std::string metadata;
  Timestamp committed_at;
  // An offset has its own expiry time only if an OffsetCommit before version 5 gave a retention time.
  std::optional<Timestamp> expires_at;
  // The record of the commit has this offset in __consumer_offsets.
  Offset written_at;
  [[nodiscard]] auto owned_parts() const { return std::tie(metadata); }
};

// The key of an offset that takes effect once the producer's transaction is committed.
struct PendingKey {
  ProducerId producer;
  OffsetKey key;
  [[nodiscard]] auto owned_parts() const { return std::tie(key); }
};
struct PendingKeyLess {
  using is_transparent = void;
  bool operator()(const PendingKey& a, const PendingKey& b) const {
    if (a.producer != b.producer) return a.producer < b.producer;
    return OffsetKeyLess()(a.key, b.key);
  }
  bool operator()(const PendingKey& a, ProducerId b) const { return a.producer < b; }
  bool operator()(ProducerId a, const PendingKey& b) const { return a < b.producer; }
};

struct ClassicMemberRecord {
  std::string id;
  // Only a static member has an instance id.
  std::optional<std::string> instance;
  std::string client_id;
  std::string client_host;
  Duration rebalance_timeout;
  Duration session_timeout;
  // The subscription is stored as the member encoded it, and the assignment as the group's leader encoded it.
  std::string subscription;
  std::string assignment;
  [[nodiscard]] auto owned_parts() const {
    return std::tie(id, instance, client_id, client_host, subscription, assignment);
  }
};

struct ClassicGroupRecord {
  std::string protocol_type;
  int32_t generation = 0;
  // A group without members has no protocol.
  std::optional<std::string> protocol;
  std::optional<std::string> leader;
  // The group entered its current state at this time.
  Timestamp since = Timestamp::none();
  std::vector<ClassicMemberRecord> members;
  [[nodiscard]] auto owned_parts() const { return std::tie(protocol_type, protocol, leader, members); }
};
using ClassicGroupRecordPtr = std::shared_ptr<const ClassicGroupRecord>;

struct GroupState {
  explicit GroupState(Timeline& timeline)
      : offsets(timeline),
        pending(timeline),
        unstable(timeline),
        classic(timeline),
        consumers(timeline),
        consumer_patterns(timeline),
        streams(timeline),
        topologies(timeline),
        shares(timeline) {}

  bool replay(const ReplayedRecord& record, wire::Arena& arena);
  void replay_end_transaction_marker(const ProducerIdAndEpoch& transaction, bool committed);

  // Returns whether the group has any offset, including those in open transactions. If `committed` is set, only records
  // that are committed in the log count.
  [[nodiscard]] bool has_offsets(std::string_view group, bool committed = false) const;
  [[nodiscard]] bool has_pending(std::string_view group) const;
  // These return the keys that have a committed or a pending offset, for one group or for some topics. Deleting the
  // offsets takes a tombstone for each of these keys.
  [[nodiscard]] std::vector<OffsetKey> offset_keys(std::string_view group) const;
  [[nodiscard]] std::vector<OffsetKey> offset_keys_in(const std::set<std::string, std::less<>>& topics) const;
  // Returns the first group id at or after `from` that has a committed offset or a group record.
  [[nodiscard]] std::optional<std::string> first_group_from(const std::string& from) const;
  // Returns the whole state as text. Equal states give equal texts.
  [[nodiscard]] std::string dump() const;

  TimelineMap<OffsetKey, CommittedOffset, OffsetKeyLess> offsets;
  TimelineMap<PendingKey, CommittedOffset, PendingKeyLess> pending;
  // Maps each key to the producers that have an offset for it in an open transaction.
  TimelineMap<OffsetKey, std::vector<ProducerId>, OffsetKeyLess> unstable;
  TimelineMap<std::string, ClassicGroupRecordPtr> classic;
  ConsumerState consumers;
  TimelineMap<PatternKey, ConsumerPattern, PatternKeyLess> consumer_patterns;
  StreamsState streams;
  TimelineMap<std::string, TopologyPtr> topologies;
  ShareState shares;

 private:
  bool replay_reconciling(const wire::RecordEnvelope& key, const ReplayedRecord& record, wire::Arena& arena);
  void add_pending_offset(ProducerId producer, const OffsetKeyView& at, CommittedOffset offset);
  void remove_pending_offsets(const OffsetKeyView& at);
};

}  // namespace ottla
