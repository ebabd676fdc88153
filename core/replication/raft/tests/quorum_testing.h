// A quorum of one on a simulated disk. A consumer keeps all committed values, and a list of everything that was
// acknowledged survives every crash.
//
//   QuorumWorld world(seed);
//   world.settle();                   // it leads
//   world.append("a");
//   world.settle();                   // "a" is committed, and acknowledged
//   world.crash();                    // a power cut
//   world.lead();
//   EXPECT_EQ(world.check(), "");     // all that was acknowledged is there
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/prng.h"
#include "core/replication/raft/quorum.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::raft_testing {

using Values = std::map<int64_t, std::string>;  // by offset, without control records

// Stands for the state that is built on the log: it keeps all committed values.
class Consumer final : public ReplicatedLog::Observer {
 public:
  explicit Consumer(ReplicatedLog& log) : log_(log) {}

  void committed(Offset end) override;
  void leadership_gained(LeaderEpoch epoch, Offset start) override;
  void leadership_lost(LeaderEpoch epoch) override {
    lost.push_back(epoch);
    expected.clear();
  }
  void truncated(Offset) override { ++truncations; }
  void snapshot_needed(Offset start) override;
  void readable(Offset) override { catch_up(); }
  void failed(LogError) override { ++failures; }

  // Reads all committed records that it has not read, also after an earlier error.
  void catch_up();
  // A snapshot of the values that were applied.
  [[nodiscard]] ReplicatedLog::Snapshot snapshot(Timestamp now) const;

  Values values;
  Offset applied;
  Offset committed_end;
  LeaderEpoch applied_epoch{0};
  std::optional<LeaderEpoch> leads;
  Offset leads_from;
  std::vector<LeaderEpoch> lost;
  int failures = 0;
  int truncations = 0;
  size_t snapshots_taken = 0;
  std::optional<LogError> read_error;
  // What this node appended since it leads, if the test fills it in. Nothing else may be committed in its place before
  // the consumer is notified that the leadership is lost.
  Values expected;
  std::string violation;

 private:
  ReplicatedLog& log_;
};

class QuorumWorld {
 public:
  explicit QuorumWorld(uint64_t seed, QuorumOptions options = {}, sim::SimDiskOptions disk_options = {});
  ~QuorumWorld();

  sim::SimDisk disk;
  Marks marks;
  sim::SimLog lines;
  log_testing::TestJobs jobs;
  Prng prng;
  Instant now;
  Timestamp wall = Timestamp::from_ms(1'700'000'000'000);

  // --- Processes. start() may fail if the disk does; there is no quorum then.
  bool start();
  void kill();   // ends the process; the page cache stays
  void crash();  // cuts the power
  void restart();
  // From the next start on: as if meta.properties was lost, and made anew.
  void lose_directory_id() { options_.directory = Uuid::random(entropy_); }
  [[nodiscard]] bool running() const { return quorum_ != nullptr; }
  Quorum& quorum() { return *quorum_; }
  Consumer& consumer() { return *consumer_; }
  LogDirectory& directory() { return *directory_; }

  // --- Turns
  // Runs one turn, and perhaps a step of a random job. Returns false if nothing is left to do.
  bool step();
  void settle();
  void pass(Duration time);
  // Waits until the quorum leads. Returns false if that takes longer than a minute.
  bool lead();

  // --- Requests. Return false if they were refused.
  bool append(const std::string& value);
  bool save_snapshot();

  // --- Acknowledged values. check() compares the running quorum with them, and returns what is wrong, or nothing.
  Values acknowledged;
  std::vector<LeaderEpoch> epochs;  // all epochs in which it led, in order
  [[nodiscard]] std::string check();

 private:
  void stop_process();
  void record_observed();
  void complete(std::pair<JobId, JobResult> done);

  QuorumOptions options_;
  sim::SeededEntropy entropy_;
  std::unique_ptr<LogDirectory> directory_;
  std::unique_ptr<Quorum> quorum_;
  std::unique_ptr<Consumer> consumer_;
  LeaderEpoch epoch_seen_ = kNoLeaderEpoch;  // by this process
  std::string violation_;
};

// A batch with one record.
Bytes batch_of(const std::string& value, Timestamp now);

}  // namespace ottla::raft_testing
