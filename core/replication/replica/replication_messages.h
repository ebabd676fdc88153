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
// For flow control, a follower has two windows: one for partitions in which it is in the ISR, and one for those in
// which it is catching up. So a new replica never delays a producer. The leader stops sending in a window while that
// window is full. It keeps no queue, only a position for each stream.
#pragma once

#include <array>
#include <cstdint>
#include <variant>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/replication/replica/replication_rules.h"

namespace ottla {

// Stream numbers begin at 1, and 0 means that there is no stream.
using StreamNumber = StrongId<struct StreamNumberTag, uint64_t>;

struct ReplicationStream {
  TopicId topic;
  PartitionIndex index;
  StreamNumber number;

  friend bool operator==(const ReplicationStream&, const ReplicationStream&) = default;
};

struct ReplicationRequest {
  struct Partition {
    ReplicationStream stream;
    // The epoch in which the follower wants to follow. A follower whose disk is full sends kNoLeaderEpoch, and asks
    // only for the log start.
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    // The latest partition epoch that the follower knows.
    int32_t partition_epoch = -1;
    Offset log_start;
    Offset log_end;
    // The leader epoch of the follower's last batch.
    LeaderEpoch last_epoch = kNoLeaderEpoch;
    // True if all the follower's batches are as durable as the topic requires.
    bool is_durable = false;
    // True if the follower's log is empty and has no producer state.
    bool lacks_producers = false;
  };
  // The follower's broker epoch.
  int64_t broker_epoch = -1;
  std::vector<Partition> partitions;
};

struct ReplicationResponse {
  enum class Verdict : uint8_t {
    // The stream is open, and batches follow.
    accepted,
    // The follower has to truncate its log (truncation_point()), and retry.
    diverged,
    // The follower has to drop its log, and retry at the leader's log start.
    needs_full_truncation,
    // The broker does not lead in the requested epoch, has older metadata, or its log is not ready.
    not_ready,
    // The stream has ended, because retention or compaction has removed the next records.
    offset_out_of_range,
  };
  struct Partition {
    ReplicationStream stream;
    Verdict verdict = Verdict::not_ready;
    // Where the follower's last epoch ends in the leader's log.
    EpochEnd epoch_end;
    Offset log_start;
    Offset high_watermark{};
    // The producer state below the log start (ProducerState::encode_below()). It comes with needs_full_truncation, if
    // the follower lacks producers. These bytes count against the catch-up window.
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
    // The offset at which the follower's log must end when this message arrives.
    Offset start;
    // The batches are empty if only the other fields have changed.
    Bytes batches;
    Offset high_watermark;
    Offset log_start;
    // The number of the leader's latest leadership check, or 0 if there has been none. The follower echoes it to
    // confirm that it still follows in this epoch.
    uint64_t leadership_check = 0;
    // No producer retries a batch below this offset of the leader's log anymore (core/storage/log/producer_limit.h).
    Offset retries_start{};
  };
  ReplicationWindow window = ReplicationWindow::in_sync;
  std::vector<Partition> partitions;
};

struct ReplicationProgress {
  struct Partition {
    ReplicationStream stream;
    ReplicaEnds ends;
    // The latest leadership check that the follower has received from this leader.
    uint64_t leadership_check = 0;
  };
  std::vector<Partition> partitions;
  // The bytes that the follower has received in each window since the connection was opened.
  std::array<uint64_t, kReplicationWindowCount> received{};
};

// A repair message belongs to no stream. The requester repeats it until the response arrives.
struct RepairMessage {
  TopicId topic;
  PartitionIndex index;
  Offset start;
  // The end of the offset range. A response may cover less than the requested range.
  Offset end;
  bool is_response = false;
  // All intact batches that the responding replica has between `start` and `end`.
  Bytes batches{};
  // True if the responding replica has no damage in the range, so it lacks only what compaction has removed.
  bool is_complete = false;
};

using ReplicationMessage =
    std::variant<ReplicationRequest, ReplicationResponse, ReplicationBatches, ReplicationProgress, RepairMessage>;

struct ReplicationEnvelope {
  BrokerId to = kNoBroker;
  ReplicationMessage message;
};

}  // namespace ottla
