// What a follower does for one partition: it makes its log the beginning of the leader's, and then takes what the
// leader sends. Logs are compared by epochs and ends, never by the high watermark (rules.h).
//
//   asks        the leader hears where the log ends, and answers
//   cuts        the log is loading, because something was cut off
//   open        batches come
#pragma once

#include <optional>

#include "core/base/time.h"
#include "core/log/log.h"
#include "core/replica/replication_messages.h"

namespace ottla {

class PartitionFollower {
 public:
  PartitionFollower(BrokerId leader, LeaderEpoch epoch, const TopicId& topic, PartitionIndex index)
      : leader_(leader), epoch_(epoch), topic_(topic), index_(index) {}

  [[nodiscard]] BrokerId leader() const { return leader_; }

  // The question that is due, as the stream `number`. The log is ready.
  std::optional<ReplicationRequest::Partition> take_request(Log& log, StreamNumber number, int32_t partition_epoch,
                                                     Instant now);
  void on_response(const ReplicationResponse::Partition& response, Log& log, Instant now);
  // Appends what has come. Returns false if it belongs to an older stream, or if the follower has to ask again.
  bool on_batches(const ReplicationBatches::Partition& data, Log& log, Timestamp wall, Instant now);
  // What the leader has to hear: both ends, when either has moved.
  std::optional<ReplicationProgress::Partition> take_progress(const Log& log);
  // The link to the leader has ended.
  void on_disconnect(Instant now);

  [[nodiscard]] Instant next_deadline() const { return is_open_ ? Instant::never() : send_at_; }

 private:
  static constexpr Duration kBackoffMin = Duration::from_ms(10);

  void retry_after(Instant now, Duration pause);
  void retry_with_backoff(Instant now);  // after a pause that doubles each time
  void cut(const ReplicationResponse::Partition& response, Log& log, Instant now);
  // Where the leader sends from.
  [[nodiscard]] Offset next_offset(const Log& log) const { return start_inside_batch_.value_or(log.log_end()); }

  const BrokerId leader_;
  const LeaderEpoch epoch_;
  const TopicId topic_;
  const PartitionIndex index_;
  StreamNumber stream_;
  bool is_open_ = false;
  Instant send_at_;
  Duration backoff_ = kBackoffMin;
  std::optional<ReplicaEnds> reported_;
  uint64_t check_ = 0;  // the leader's latest
  uint64_t reported_check_ = 0;
  // The leader's log starts here, within a batch. The own log is empty, and begins where that batch does.
  std::optional<Offset> start_inside_batch_;
};

}  // namespace ottla
