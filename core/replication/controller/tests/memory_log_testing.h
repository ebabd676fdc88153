// A ReplicatedLog in memory. The test decides when batches commit, when the log leads, and what fails.
#pragma once

#include <deque>
#include <vector>

#include "core/storage/log/leadership_check.h"
#include "core/storage/log/replicated_log.h"

namespace ottla::controller_testing {

class MemoryLog final : public ReplicatedLog, public LeadershipCheck {
 public:
  LogResult<Appended> append(LeaderEpoch expected_epoch, Bytes batch) override;
  LogResult<std::optional<Records>> read(Offset offset, size_t size_max) override;
  [[nodiscard]] Offset log_start() const override { return start_; }
  [[nodiscard]] Offset log_end() const override { return end_; }
  [[nodiscard]] Offset durable_end() const override { return committed_; }
  [[nodiscard]] Offset committed_end() const override { return committed_; }
  [[nodiscard]] Offset last_stable_offset() const override { return committed_; }
  [[nodiscard]] std::optional<LeaderEpoch> leading() const override { return leader_epoch_; }
  LogResult<> drop_prefix(Offset end) override;
  std::optional<Snapshot> take_snapshot() override { return snapshot_; }
  [[nodiscard]] bool should_snapshot() const override { return wants_snapshot_; }
  LogResult<> save_snapshot(Snapshot snapshot) override;
  void observe(Observer* observer) override { observer_ = observer; }
  uint64_t request_leadership_check() override { return ++check_; }
  [[nodiscard]] uint64_t confirmed_leadership_check() const override {
    return leader_epoch_ && !is_partitioned_ ? check_ : 0;
  }
  [[nodiscard]] FormerLeader former_leader() const override { return former_; }
  [[nodiscard]] bool is_becoming_voter(BrokerId) const override { return false; }

  // Appends the control batch that a new leader writes, then notifies the observer.
  void lead(LeaderEpoch epoch);
  void lose();  // drops uncommitted batches, too
  // Another node leads: its batch replaces the uncommitted ones, and is committed. The observer learns that, and that
  // this node does not lead any more, in either order.
  void follow(LeaderEpoch epoch, Bytes batch, bool committed_first);
  void commit();
  void commit_up_to(Offset end);
  // Notifies a new observer of everything so far.
  void notify_observer();

  void fail_next_append(LogError error) { append_failure_ = error; }
  void fail_next_read(LogError error) { read_failure_ = error; }
  void hold_reads(bool held);
  // The other nodes do not respond.
  void set_partitioned(bool is_partitioned) { is_partitioned_ = is_partitioned; }
  void set_former_leader(FormerLeader former) { former_ = former; }
  void want_snapshot() { wants_snapshot_ = true; }
  [[nodiscard]] const std::optional<Snapshot>& snapshot() const { return snapshot_; }
  [[nodiscard]] size_t read_count() const { return read_count_; }
  [[nodiscard]] size_t batch_count() const { return batches_.size(); }
  [[nodiscard]] size_t byte_size() const;

 private:
  struct Batch {
    Offset first;
    Offset last;
    Bytes bytes;
  };

  void add(Bytes batch, LeaderEpoch epoch);
  void truncate();

  Observer* observer_ = nullptr;
  std::deque<Batch> batches_;
  Offset start_{0};
  Offset end_{0};
  Offset committed_{0};
  std::optional<LeaderEpoch> leader_epoch_;
  std::optional<Snapshot> snapshot_;
  bool wants_snapshot_ = false;
  uint64_t check_ = 0;
  bool is_partitioned_ = false;
  FormerLeader former_;
  bool reads_held_ = false;
  bool read_was_held_ = false;
  size_t read_count_ = 0;
  std::optional<LogError> append_failure_;
  std::optional<LogError> read_failure_;
};

}  // namespace ottla::controller_testing
