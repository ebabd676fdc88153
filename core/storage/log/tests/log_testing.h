// A data directory on a simulated disk, whose jobs run when the test says so. For tests of the log and of what is built
// on it.
//
//   LogWorld world(seed);
//   Log& log = world.create("t", 0);
//   world.append(log, {"a", "b"});          // one batch of two records
//   world.run_until_idle();                         // syncs and jobs, until nothing is left to do
//   world.crash();                          // cuts the power, and starts a new directory on what is left
//   Log& again = world.ready("t", 0);       // loaded
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/protocol/record/batch_builder.h"
#include "core/sim/seeded_entropy.h"
#include "core/sim/sim_disk.h"
#include "core/sim/sim_log.h"
#include "core/storage/log/log_directory.h"

namespace ottla::log_testing {

// Runs jobs when the test asks for it: whole, or step by step in any order.
class TestJobs final : public Jobs {
 public:
  JobId start(std::unique_ptr<Job> job) override {
    const JobId id(next_id_++);
    waiting_.emplace_back(id, std::move(job));
    return id;
  }
  [[nodiscard]] size_t count() const { return waiting_.size(); }
  [[nodiscard]] std::string_view name_of(size_t index) const { return waiting_[index].second->name(); }
  // Runs one step of the job at `index`, and returns the job when it is done.
  std::optional<std::pair<JobId, JobResult>> step(size_t index = 0);
  void drop_all() { waiting_.clear(); }

 private:
  uint64_t next_id_ = 1;
  std::deque<std::pair<JobId, std::unique_ptr<Job>>> waiting_;
};

struct ProducerFields {
  ProducerId id = kNoProducer;
  ProducerEpoch epoch = kNoProducerEpoch;
  Sequence sequence = kNoSequence;
  bool transactional = false;
};

class LogWorld {
 public:
  explicit LogWorld(uint64_t seed, LogSettings settings = {}, LogDirectoryOptions options = {},
                    sim::SimDiskOptions disk_options = {});
  ~LogWorld();

  sim::SimDisk disk;
  Marks marks;
  sim::SimLog lines;
  TestJobs jobs;
  Instant now;
  Timestamp wall = Timestamp::from_ms(1'700'000'000'000);

  LogDirectory& directory() { return *directory_; }
  [[nodiscard]] LogSettingsPtr settings() const { return settings_; }
  void set_settings(const LogSettings& settings);

  // --- Starting and stopping the directory
  // Ends the directory as a killed process would, and starts it again. The constructor starts it the first time.
  IoResult<> start();
  // A clean shutdown and recovery.
  void restart();
  // Kills the process: the stop is not clean, and yet nothing is lost.
  void kill();
  // Cuts the power: everything that was not synced may be lost.
  void crash();
  // Runs jobs and sync rounds until everything is durable. Batches of persisted logs may be so only in the journal.
  void run_until_idle();
  // The same, and also syncs the segments that the journal has copies of.
  void sync_files();
  // Runs jobs, and begins no sync round.
  void run_jobs();
  // Another owner of jobs here (a compactor). It is called first, and returns whether the job was its own.
  std::function<bool(JobId, Job&)> external_job_handler;

  // --- Logs
  // Creates a log whose names are durable, as after its first sync round.
  Log& create(const std::string& topic = "t", int32_t partition = 0);
  Log& create_unsynced(const std::string& topic = "t", int32_t partition = 0);
  // Returns the log, and loads it if need be. It may be quarantined.
  Log& load(const std::string& topic = "t", int32_t partition = 0);
  // The same, but the log must be ready.
  Log& ready(const std::string& topic = "t", int32_t partition = 0);
  static TopicId topic_id(const std::string& topic);

  // --- Records
  // A batch of these values as a producer sends it, at the time of the world's wall clock.
  Bytes batch(const std::vector<std::string>& values, const ProducerFields& producer_fields = {},
              Offset base = Offset(0), LeaderEpoch epoch = kNoLeaderEpoch);
  Bytes marker(bool commit, ProducerId id, ProducerEpoch epoch);
  LogResult<AppendedBatch> try_append(Log& log, const std::vector<std::string>& values,
                                      const ProducerFields& producer_fields = {});
  AppendedBatch append(Log& log, const std::vector<std::string>& values, const ProducerFields& producer_fields = {});
  AppendedBatch end_transaction(Log& log, bool commit, ProducerId id, ProducerEpoch epoch);
  void truncate(Log& log, Offset end);
  // The leader epoch in which append() writes.
  LeaderEpoch epoch{0};

  // All that a reader gets from `from` on, with cold reads where they are needed: values by offset, without control
  // records. `error`: why the read stopped early.
  struct ReadResult {
    std::map<int64_t, std::string> values;
    std::optional<LogError> error;
  };
  ReadResult read(Log& log, Offset from, int64_t size_max = 1 << 20);
  ReadResult read(Log& log) { return read(log, log.log_start()); }
  // Reads once, with cold reads if they are needed.
  LogResult<LogRead> read_once(Log& log, const ReadRequest& request);
  // The values of a slice.
  static std::map<int64_t, std::string> values_of(const FileSlice& slice);

 private:
  void complete(std::pair<JobId, JobResult> done);

  LogSettingsPtr settings_;
  LogDirectoryOptions options_;
  sim::SeededEntropy entropy_;
  std::unique_ptr<LogDirectory> directory_;
  BatchBuilder builder_;
};

}  // namespace ottla::log_testing
