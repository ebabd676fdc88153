// The messages between the leaders of partitions and their followers. One message covers many partitions. The host
// delivers messages between two brokers in order, or not at all.
//
//   ReplicationRequest   a follower subscribes to a partition, and reports where its log ends
//   ReplicationResponse  the leader accepts, or says what the follower has to do first, or that it has to retry
//   ReplicationBatches   batches, the high watermark, and the leader's log start offset
//   ReplicationProgress  where the follower's log ends, and how many bytes it has received, for flow control
//   RepairMessage        the last replica of a partition is damaged, and asks the others for the batches that it lacks
//
// Each request begins a stream, whose number the follower chooses: a new one each time. Every later message has that
// number, and belongs to the leader epoch of the request. Both sides drop the stream when they learn of another epoch,
// and all streams when the connection closes. Messages of an older stream are ignored.
//
// Flow control. A follower has two windows: one for partitions in which it is in the ISR, and one for those in which it
// catches up, so that a new replica never delays a producer. The leader sends nothing more in a window while its bytes
// are in flight. It keeps no queue, only a position for each stream.
#pragma once

#include <array>
#include <cstdint>
#include <variant>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/replication/replica/replication_rules.h"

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
    LeaderEpoch leader_epoch =
        kNoLeaderEpoch;  // in which it wants to follow; none: its disk is full, and it asks only for the log start
    int32_t partition_epoch = -1;  // the latest that it knows
    Offset log_start;
    Offset log_end;
    LeaderEpoch last_epoch = kNoLeaderEpoch;  // of its last batch
    bool is_durable = false;                  // all its batches are, as far as the topic needs that
    bool lacks_producers = false;             // its log is empty, and knows no producer
  };
  int64_t broker_epoch = -1;  // the follower's
  std::vector<Partition> partitions;
};

struct ReplicationResponse {
  enum class Verdict : uint8_t {
    accepted,               // batches follow
    diverged,               // the follower truncates its log, and retries (truncation_point())
    needs_full_truncation,  // the follower drops its log, and retries at the leader's log start
    not_ready,              // this broker does not lead in that epoch, has older metadata, or its log is not ready
    offset_out_of_range,    // the stream has ended, because retention or compaction has removed what comes next
  };
  struct Partition {
    ReplicationStream stream;
    Verdict verdict = Verdict::not_ready;
    EpochEnd epoch_end;  // where the follower's last epoch ends in the leader's log
    Offset log_start;
    Offset high_watermark{};
    // With needs_full_truncation, for a follower that lacks producers: ProducerState::encode_below() of the log start.
    // These bytes count in the window for catching up.
    Bytes producers{};
  };
  std::vector<Partition> partitions;
};

// The flow control windows of a follower.
enum class ReplicationWindow : uint8_t { in_sync, catching_up };
inline constexpr size_t kReplicationWindowCount = 2;

struct ReplicationBatches {
  struct Partition {
    ReplicationStream stream;
    Offset start;   // the follower's log end when this arrives
    Bytes batches;  // empty: only the other fields have changed
    Offset high_watermark;
    Offset log_start;
    uint64_t leadership_check = 0;  // the follower echoes it while it follows in this epoch; 0: none so far
    Offset retries_start{};         // of the leader's log (core/storage/log/producer_limit.h)
  };
  ReplicationWindow window = ReplicationWindow::in_sync;
  std::vector<Partition> partitions;
};

struct ReplicationProgress {
  struct Partition {
    ReplicationStream stream;
    ReplicaEnds ends;
    uint64_t leadership_check = 0;  // the latest that it received from this leader
  };
  std::vector<Partition> partitions;
  std::array<uint64_t, kReplicationWindowCount> received{};  // bytes since the connection was opened
};

// It belongs to no stream. The asking side repeats it until the response comes.
struct RepairMessage {
  TopicId topic;
  PartitionIndex index;
  Offset start;
  Offset end;  // a response may have a lower one than its request
  bool is_response = false;
  Bytes batches{};           // all that the replica has intact between the two
  bool is_complete = false;  // it has no damage there, so it lacks only what compaction has removed
};

using ReplicationMessage =
    std::variant<ReplicationRequest, ReplicationResponse, ReplicationBatches, ReplicationProgress, RepairMessage>;

struct ReplicationEnvelope {
  BrokerId to = kNoBroker;
  ReplicationMessage message;
};

}  // namespace ottla
