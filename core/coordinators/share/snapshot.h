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

// The fencing token of one load. Only its holder may save.
using ShareToken = StrongId<struct ShareTokenTag, uint64_t>;
inline constexpr ShareToken kNoShareToken{0};

// Why a record waits for its dead letter. The numbers are stored.
enum class DeadLetterCause : uint8_t { none = 0, rejected = 1, exhausted = 2 };

struct UnfinishedRange {
  Offset first;
  Offset end;
  int16_t delivery_count = 0;
  DeadLetterCause dead_letter = DeadLetterCause::none;

  friend auto operator<=>(const UnfinishedRange&, const UnfinishedRange&) = default;
};

struct ShareSnapshot {
  // The group has no start yet. The first leader that loads the state applies share.auto.offset.reset.
  static constexpr Offset kUnsettled{-1};
  static constexpr size_t kEpochsMax = 4;
  struct Epoch {
    LeaderEpoch epoch;
    Offset start;
    friend auto operator<=>(const Epoch&, const Epoch&) = default;
  };

  // The first offset that was never delivered. Every record below it is finished, unless it is in `unfinished`.
  Offset next = kUnsettled;
  // The epoch of the leader that saved it. kNoLeaderEpoch: the coordinator chose `next`, as in a reset.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // Ascending, disjoint, not empty and below `next`. At most limits::kShareRangesMax.
  std::vector<UnfinishedRange> unfinished{};
  // The records that were finished as rejected or exhausted since the last reset, with or without a dead letter.
  // A revival takes one off.
  int64_t dead_count = 0;
  // Why dead letters cannot be written, as a sentence for operators. Empty: nothing is wrong. Only the first
  // limits::kDeadLetterProblemSizeMax bytes are stored.
  std::string dead_letter_problem{};
  // The log's last leader epochs that start below `next`, the newest first (truncation.h).
  std::vector<Epoch> epochs{};

  [[nodiscard]] Offset start() const { return unfinished.empty() ? next : unfinished.front().first; }

  friend auto operator<=>(const ShareSnapshot&, const ShareSnapshot&) = default;
};

// The records of a log that a group has not finished.
struct ShareBacklog {
  int64_t waiting = 0;     // never delivered
  int64_t unfinished = 0;  // delivered at least once

  [[nodiscard]] int64_t lag() const { return waiting + unfinished; }
};
// Records below the log's start do not count. `next` must be settled.
ShareBacklog backlog_of(const ShareSnapshot& snapshot, Offset log_start, Offset high_watermark);

// The bytes of a snapshot in the log and between nodes. docs/internals/share-groups.md describes them.
std::string encode_share_snapshot(const ShareSnapshot& snapshot);
// Returns nothing unless the bytes are exactly one snapshot that keeps the rules above.
std::optional<ShareSnapshot> decode_share_snapshot(std::string_view bytes);

}  // namespace ottla
