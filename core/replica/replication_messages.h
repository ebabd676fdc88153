// What the leaders of partitions and their followers say to each other. One message speaks of many partitions. The host
// carries messages in order between two brokers, or not at all.
//
//   ReplicationRequest    a follower asks to be sent a partition, and tells where its log ends
//   ReplicationResponse     the leader sends it from there on, or says what the follower has to do first, or when to ask again
//   ReplicationBatches  batches, the high watermark, and where the leader's log starts
//   ReplicationProgress   what the follower has; and how many bytes it has taken, so that the leader may send more
//
// Each request begins a stream, whose number the follower chooses: a new one each time. Everything that is said later
// has that number, and belongs to the leader epoch of the request. Both sides forget the stream when they hear of
// another epoch, and all streams when the link ends. Messages of an
// older stream are dropped.
//
// The window. A follower takes bytes in two accounts: one for partitions in which it is in sync, and one for those in
// which it catches up, so that a new copy never holds back a producer. In each account the leader sends nothing more
// while the window's bytes are under way. It keeps no queue, only a position for each stream.
#pragma once

#include <array>
#include <cstdint>
#include <variant>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/uuid.h"
#include "core/replica/replication_rules.h"

namespace ottla {

using StreamNumber = StrongId<struct StreamNumberTag, uint64_t>;  // 0: none

struct ReplicationStream {
  TopicId topic;
  PartitionIndex index;
  StreamNumber number;

  friend bool operator==(const ReplicationStream&, const ReplicationStream&) = default;
};

struct ReplicationRequest {
  struct Partition {
    ReplicationStream stream;
    LeaderEpoch leader_epoch = kNoLeaderEpoch;  // in which it wants to follow
    int32_t partition_epoch = -1;               // the version of the partition that it knows
    Offset log_start;
    Offset log_end;
    LeaderEpoch last_epoch = kNoLeaderEpoch;  // of its last batch
  };
  int64_t broker_epoch = -1;  // the follower's registration
  std::vector<Partition> partitions;
};

struct ReplicationResponse {
  enum class Verdict : uint8_t {
    accepted,      // batches follow
    diverged,     // the follower cuts its log, and asks again (truncation_point())
    needs_full_truncation,  // the follower drops its log, and asks again at the leader's log start
    not_ready,      // this broker does not lead in that epoch, knows less of the partition, or its log is not ready
    offset_out_of_range,  // the stream has ended, because retention or compaction has removed what comes next
  };
  struct Partition {
    ReplicationStream stream;
    Verdict verdict = Verdict::not_ready;
    EpochEnd epoch_end;  // where the follower's last epoch ends in the leader's log
    Offset log_start;
  };
  std::vector<Partition> partitions;
};

// The accounts of a window.
enum class ReplicationWindow : uint8_t { in_sync, catching_up };
inline constexpr size_t kReplicationWindowCount = 2;

struct ReplicationBatches {
  struct Partition {
    ReplicationStream stream;
    Offset start;   // the follower's log end when this arrives
    Bytes batches;  // none: only the rest is news
    Offset high_watermark;
    Offset log_start;
    uint64_t leadership_check = 0;  // whether the follower still follows in this epoch; 0: none so far
  };
  ReplicationWindow window = ReplicationWindow::in_sync;
  std::vector<Partition> partitions;
};

struct ReplicationProgress {
  struct Partition {
    ReplicationStream stream;
    ReplicaEnds ends;
    uint64_t leadership_check = 0;  // the latest that came, while it still followed this leader
  };
  std::vector<Partition> partitions;
  std::array<uint64_t, kReplicationWindowCount> received{};  // bytes since the link was opened
};

using ReplicationMessage =
    std::variant<ReplicationRequest, ReplicationResponse, ReplicationBatches, ReplicationProgress>;

struct ReplicationEnvelope {
  BrokerId to = kNoBroker;
  ReplicationMessage message;
};

}  // namespace ottla
