// Adapts a replica to the log interface that state machines use (replicated_log.h). The observer learns of changes
// through notify_observer(), which only ReplicaManager::take_change_events() calls.
#pragma once

#include <optional>
#include <utility>

#include "core/replication/replica/replica.h"
#include "core/storage/log/read/records_reader.h"
#include "core/storage/log/replicated_log.h"

namespace ottla {

class ReplicaLog final : public ReplicatedLog {
 public:
  explicit ReplicaLog(Replica& replica) : replica_(replica) {}

  LogResult<Appended> append(LeaderEpoch expected_epoch, Bytes batch) override {
    return append_marker(expected_epoch, std::move(batch), 0);
  }
  LogResult<Appended> append_marker(LeaderEpoch expected_epoch, Bytes marker, int16_t transaction_version) override;
  LogResult<std::optional<Records>> read(Offset offset, size_t size_max) override;

  [[nodiscard]] Offset log_start() const override { return replica_.log_start(); }
  [[nodiscard]] Offset log_end() const override { return replica_.log_end(); }
  [[nodiscard]] Offset durable_end() const override { return replica_.durable_end(); }
  [[nodiscard]] Offset committed_end() const override { return replica_.high_watermark(); }
  [[nodiscard]] Offset last_stable_offset() const override { return replica_.last_stable_offset(); }
  [[nodiscard]] std::optional<LeaderEpoch> leading() const override;

  LogResult<> drop_prefix(Offset end) override;
  void observe(Observer* observer) override;

  // Call this when a job of the replica's log has ended.
  void job_ended(JobId id) { reader_.job_ended(id); }
  // Notifies the observer of what has changed since the last call.
  void notify_observer();

 private:
  Replica& replica_;
  Observer* observer_ = nullptr;
  std::optional<LeaderEpoch> notified_epoch_;
  Offset notified_committed_;
  bool notified_failure_ = false;
  // The offset of a read that was requested while the log was not ready.
  std::optional<Offset> deferred_read_;
  // Describes the state machine's initial read of the log after this replica has become the leader.
  struct Load {
    Offset end;
    // When the state machine began to read, compaction had removed tombstones up to this offset.
    Offset removed_tombstones_end;
  };
  std::optional<Load> load_;
  RecordsReader reader_;
};

}  // namespace ottla
