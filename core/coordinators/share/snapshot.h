// The durable state of a share-partition, which is one partition as one share group sees it. The partition's leader
// changes the state. The group's coordinator stores it, always whole, in the group's partition of __consumer_offsets.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/model/ids.h"

namespace ottla {

struct SharePartitionKey {
  std::string group;
  TopicId topic;
  PartitionIndex partition;

  friend auto operator<=>(const SharePartitionKey&, const SharePartitionKey&) = default;
};

// The fencing token that a leader gets when it loads a share-partition. Only the holder of the latest token may save.
using ShareToken = StrongId<struct ShareTokenTag, uint64_t>;
inline constexpr ShareToken kNoShareToken{0};

// The reason why a record goes to the dead-letter topic. The numbers are part of the stored format.
enum class DeadLetterCause : uint8_t { none = 0, rejected = 1, exhausted = 2 };

struct UnfinishedRange {
  Offset first;
  Offset end;
  int16_t delivery_count = 0;
  DeadLetterCause dead_letter = DeadLetterCause::none;

  friend auto operator<=>(const UnfinishedRange&, const UnfinishedRange&) = default;
};

struct ShareSnapshot {
  // `next` has this value while the group has no start offset yet. The first leader that loads the state applies
  // share.auto.offset.reset.
  static constexpr Offset kUnsettled{-1};
  static constexpr size_t kEpochsMax = 4;
  struct Epoch {
    LeaderEpoch epoch;
    Offset start;
    friend auto operator<=>(const Epoch&, const Epoch&) = default;
  };

  // `next` is the first offset that was never delivered. Every record below it is finished, unless it is in
  // `unfinished`.
  Offset next = kUnsettled;
  // The snapshot was saved by the leader of this epoch. kNoLeaderEpoch means that the coordinator chose `next`, as in a
  // reset.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // The ranges are sorted, disjoint, not empty and below `next`. There are at most limits::kShareRangesMax of them.
  std::vector<UnfinishedRange> unfinished{};
  // Counts the records that were rejected or ran out of attempts since the last offset reset, with or without a dead
  // letter. Making such a record available again lowers the count by one.
  int64_t dead_count = 0;
  // Tells operators why dead letters cannot be written, and is empty if nothing is wrong. Only the first
  // limits::kDeadLetterProblemSizeMax bytes are stored.
  std::string dead_letter_problem{};
  // Lists the log's last leader epochs that start below `next`, the newest first (truncation.h).
  std::vector<Epoch> epochs{};

  [[nodiscard]] Offset start() const { return unfinished.empty() ? next : unfinished.front().first; }

  friend auto operator<=>(const ShareSnapshot&, const ShareSnapshot&) = default;
};

// The records of a log that a group has not finished.
struct ShareBacklog {
  // Waiting records were never delivered. Unfinished records were delivered at least once.
  int64_t waiting = 0;
  int64_t unfinished = 0;

  [[nodiscard]] int64_t lag() const { return waiting + unfinished; }
};
// Counts a group's backlog, without the records below the log start. The snapshot's `next` must not be kUnsettled.
ShareBacklog backlog_of(const ShareSnapshot& snapshot, Offset log_start, Offset high_watermark);

// Encodes a snapshot for the log and for requests between nodes. docs/internals/share-groups.md describes the format.
std::string encode_share_snapshot(const ShareSnapshot& snapshot);
// Returns nothing unless the bytes are exactly one snapshot that keeps the invariants of ShareSnapshot.
std::optional<ShareSnapshot> decode_share_snapshot(std::string_view bytes);

}  // namespace ottla
