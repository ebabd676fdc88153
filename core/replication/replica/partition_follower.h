// The follower of one partition. It truncates its log until that is a prefix of the leader's, and then appends what the
// leader sends. Logs are compared by leader epochs and end offsets, never by the high watermark (replication_rules.h).
//
//   requesting  the follower has sent its log end offset, and waits for the response
//   truncating  the log is loading, because its tail is being removed
//   open        batches arrive
#pragma once

#include <memory>
#include <optional>

#include "core/foundation/base/backoff.h"
#include "core/foundation/base/time.h"
#include "core/replication/replica/replication_messages.h"
#include "core/storage/log/log.h"

namespace ottla {

// A truncation that the leader asks for, and that has to wait for ReplicaRepair.
struct BlockedTruncation {
  Offset offset;
  // The verdict becomes `truncate` once ReplicaRepair has copied the affected records into a separate folder.
  TruncationVerdict verdict = TruncationVerdict::refuse;
  Instant judged_at{};
};

class PartitionFollower {
 public:
  PartitionFollower(BrokerId leader, LeaderEpoch epoch, const TopicId& topic, PartitionIndex index)
      : leader_(leader), epoch_(epoch), topic_(topic), index_(index) {}

  [[nodiscard]] BrokerId leader() const { return leader_; }
  [[nodiscard]] bool follows(BrokerId leader, LeaderEpoch epoch) const { return leader == leader_ && epoch == epoch_; }

  // Returns the request that opens the stream `number`, if one is due. The log must be ready.
  std::optional<ReplicationRequest::Partition> take_request(Log& log, StreamNumber number, int32_t partition_epoch,
                                                            Instant now);
  // Returns false, and blocks the truncation, if the response would remove records that must be kept or copied first.
  bool may_truncate(const ReplicationResponse::Partition& response, const Log& log, Offset high_watermark,
                    LeaderEpoch last_unclean_epoch, Instant now);
  [[nodiscard]] const BlockedTruncation* blocked_truncation() const { return blocked_.get(); }
  // Unblocks the truncation, because the records from `offset` on have been copied.
  void allow_truncation(Offset offset) {
    if (blocked_ != nullptr) *blocked_ = {offset, TruncationVerdict::truncate};
  }
  void on_response(const ReplicationResponse::Partition& response, Log& log, Instant now);
  // Appends the batches. Returns false if they belong to an older stream, or if the follower has to send a new request.
  bool on_batches(const ReplicationBatches::Partition& data, Log& log, Timestamp wall, Instant now);
  // Returns the progress to report to the leader, if the log end or the synced end has changed.
  std::optional<ReplicationProgress::Partition> take_progress(const Log& log);
  // Call this when the log has changed, because an append that it refused as not_ready may succeed now.
  void on_log_notice(Instant now);
  // Call this when the connection to the leader has closed.
  void on_disconnect(Instant now);

  [[nodiscard]] Instant next_deadline() const { return is_open_ ? Instant::never() : send_at_; }

 private:
  [[nodiscard]] bool is_current(const ReplicationResponse::Partition& response) const {
    return response.stream.number == stream_ && stream_ != StreamNumber();
  }
  // The first offset at which the response would remove records that differ from the leader's, if there is one.
  [[nodiscard]] std::optional<Offset> find_divergence(const ReplicationResponse::Partition& response,
                                                      const Log& log) const;
  void retry_after(Instant now, Duration delay);
  // Schedules the next stream request after a backoff, which doubles with each call.
  void retry_with_backoff(Instant now);
  void truncate(const ReplicationResponse::Partition& response, Log& log, Instant now);
  void truncate_fully(const ReplicationResponse::Partition& response, Log& log, Instant now);
  // The offset from which the leader sends.
  [[nodiscard]] Offset next_offset(const Log& log) const { return start_inside_batch_.value_or(log.log_end()); }

  const BrokerId leader_;
  const LeaderEpoch epoch_;
  const TopicId topic_;
  const PartitionIndex index_;
  StreamNumber stream_;
  bool is_open_ = false;
  bool awaits_log_ = false;
  Instant send_at_;
  Backoff backoff_;
  std::optional<ReplicaEnds> reported_;
  // A leadership check is confirmed only when the log start that came with it is durable. So a confirmation also tells
  // the leader that no crash brings deleted records back here.
  struct Check {
    uint64_t number = 0;
    Offset log_start{};
  };
  Check latest_check_;
  // The leadership check that is confirmed next, once its log start is durable. Newer checks do not replace it, because
  // a log start that keeps rising would then delay every confirmation.
  Check awaited_check_;
  uint64_t confirmed_check_ = 0;
  uint64_t reported_check_ = 0;
  // This offset is set if the leader's log starts in the middle of a batch. The local log is then empty, and begins
  // where that batch does.
  std::optional<Offset> start_inside_batch_;
  std::unique_ptr<BlockedTruncation> blocked_;
};

}  // namespace ottla
