// The role of a node that knows the leader of its epoch. Voters and observers follow in the same way.
//
// The follower requests a stream with the position of its log. It truncates what diverges from the leader's log, and
// requests again until the logs match. If the leader has dropped what the follower lacks, the follower first fetches a
// snapshot, one chunk at a time. Then the leader pushes batches, and the follower reports what it has written and
// synced.
#pragma once

#include <optional>

#include "core/replication/raft/context.h"

namespace ottla::raft {

class Follower {
 public:
  // The leader's epoch must be on disk.
  Follower(Context& context, BrokerId leader);

  [[nodiscard]] BrokerId leader() const { return leader_; }
  // Whether the leader has sent something within the election timeout.
  [[nodiscard]] bool has_live_leader() const;
  // Returns the high watermark that the leader has reported, or 0 while this log is not known to match the leader's.
  [[nodiscard]] Offset leader_high_watermark() const { return stream_ == 0 ? Offset(0) : leader_high_watermark_; }
  // Whether a request for a stream or for a chunk is in flight, and has not timed out.
  [[nodiscard]] bool awaits_response() const { return stream_ == 0 && context_.now < request_at_; }
  [[nodiscard]] Instant next_deadline() const { return stream_ == 0 ? request_at_ : Instant::never(); }

  // Restarts the election timeout.
  void on_leader_contact();
  void postpone_timeouts(Duration time) { last_contact_ = last_contact_ + time; }

  void request_stream();
  // Delays the next stream request after a disk error.
  void request_stream_later() { request_at_ = context_.now + kRetryDelay; }
  // Reports progress if there is any, or repeats a request that has timed out. Called in each turn.
  void poll();

  // These messages come from leader(), in the current epoch.
  void on_stream_response(const StreamResponse& response);
  void on_append_entries(const AppendEntriesRequest& request);
  void on_snapshot_chunk(const SnapshotChunk& chunk);

 private:
  struct SnapshotDownload {
    SnapshotId id;
    BytesBuffer bytes;
  };

  void truncate_to(Offset end);
  void request_chunk(const SnapshotId& snapshot);

  Context& context_;
  const BrokerId leader_;
  const LeaderEpoch epoch_;
  Instant last_contact_;
  // The number of the stream on which the leader pushes batches, or 0 while there is none.
  uint64_t stream_ = 0;
  // The time at which a follower without a stream repeats its request.
  Instant request_at_;
  // True if the leader has answered both a stream request and its retry, which shows that the retry came too early. The
  // follower then waits longer before it retries.
  bool is_leader_slow_ = false;
  Offset leader_high_watermark_;
  // The number of the newest check by which the leader confirms that it still leads.
  uint64_t leadership_check_ = 0;
  bool is_response_due_ = false;
  Offset reported_log_end_;
  Offset reported_synced_end_;
  // A download ends with this role, because another leader's file of the same snapshot may have different bytes.
  std::optional<SnapshotDownload> download_;
};

}  // namespace ottla::raft
