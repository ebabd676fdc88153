// A running history: the directory, its world, and the model. run_testing.cc lets time pass and checks what must hold
// at any time; restarts_testing.cc has crashes and recovery; recovery_check_testing.cc checks what must be there after
// a restart; operations_testing.cc and appends_testing.cc do what a log's owner does; reads_testing.cc has the readers.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/base/prng.h"
#include "core/protocol/record/batch_builder.h"
#include "core/sim/seeded_entropy.h"
#include "core/sim/sim_clock.h"
#include "core/sim/sim_disk.h"
#include "core/sim/sim_jobs.h"
#include "core/sim/sim_log.h"
#include "core/storage/cleanup/compactor.h"
#include "core/storage/log/log_directory.h"
#include "core/storage/log/tests/histories/compaction_testing.h"
#include "core/storage/log/tests/histories/history_testing.h"
#include "core/storage/log/tests/histories/model_testing.h"

namespace ottla::log_testing {

class HistoryRun {
 public:
  HistoryRun(const History& history, Marks& marks);
  ~HistoryRun();

  Outcome run();

 private:
  enum class Shutdown : uint8_t { power, kill, stop };
  struct Damage {
    bool log = false;  // to batches; otherwise to the files beside them
    uint32_t a = 0;
    uint32_t b = 0;
  };
  // A slice that a reader got and has not read yet.
  struct HeldSlice {
    FileSlice slice;
    std::string bytes;
  };
  struct Search {
    JobId job;
    Timestamp timestamp;
    uint64_t changes;
  };
  struct Expected {
    enum class Result : uint8_t { appended, duplicate, not_appended } result = Result::appended;
    bool rejection_allowed = false;  // of a duplicate whose offsets may be forgotten
    Offset first_offset{};
    Offset last_offset{};
    std::optional<LogError::Code> code = std::nullopt;
  };

  // --- run_testing.cc, restarts_testing.cc
  void begin();
  void end_process(Shutdown shutdown, std::optional<Damage> damage);
  // Starts and loads until that succeeds: the power may be cut in the middle of it.
  void recover(bool exact);
  bool start_and_load(bool exact);
  bool start();
  void drop_all();
  void make_log();
  bool run_to_stop();
  void save_caches();
  void damage_files(const Damage& damage, bool was_stopped);
  bool step();
  bool step_until(const std::function<bool()>& done, int events_max = 4'000);
  void wait_for(JobId job);
  // Lets time pass while `busy`, for at most `events_max` events.
  void run_while(const std::function<bool()>& busy, int events_max);
  void completed(JobId id, JobResult result);
  void observe();
  void changed(Log& log);
  bool compare_all(Log& log);
  void find_every_batch();
  void advance(uint32_t draw);
  void violate(std::string what);
  [[nodiscard]] bool over() const { return !outcome_.violation.empty() || outcome_.quarantined > 0; }
  [[nodiscard]] bool had_fault();
  [[nodiscard]] Log* log();
  [[nodiscard]] Timestamp now() const { return epoch_time_ + (clock_.now() - Instant()); }
  Log* ready_log();  // null unless the log is ready and the power is on
  // The log is sometimes unloaded between two operations, whatever else is running. After reload() it must know all
  // that it knew.
  void maybe_unload(uint32_t draw);
  void reload();

  // --- recovery_check_testing.cc
  // Checks that the log has what it must have after a restart, and adjusts the model. False when the power was cut
  // meanwhile.
  bool adopt(Log& log);
  bool check_recovered_offsets(Offset start, Offset end, Offset needed);
  // Every batch's bytes, from the log start on. None when the power was cut or an invariant was violated.
  std::optional<std::vector<std::string>> read_all(Log& log);
  // Finds the model's batch for every stored one, and adds those that compaction removed. None when an invariant was
  // violated.
  std::optional<std::vector<ModelBatch>> match(const std::vector<std::string>& stored, Offset start, Offset end,
                                               Offset needed);

  // --- operations_testing.cc, appends_testing.cc, reads_testing.cc
  void apply(const Operation& operation);
  void append(Log& log, const Operation& operation);
  void append_idempotent(Log& log, const Operation& operation);
  void append_transactional(Log& log, const Operation& operation);
  void end_transaction(Log& log, ProducerId id, bool commit, ModelBatch batch);
  void end_transactions(uint32_t draw);
  void append_replicated(Log& log, const Operation& operation);
  void append_invalid(Log& log, const Operation& operation);
  void append_leader(Log& log, ModelBatch batch, const Expected& expected);
  ModelBatch draw_batch(uint32_t draw);
  void sequence(ModelBatch& batch, ProducerId id, ProducerEpoch epoch, Sequence first);
  Bytes build(ModelBatch& batch, Offset base);
  void read(Log& log, const Operation& operation);
  std::optional<LogRead> read_warm(Log& log, const ReadRequest& request);
  bool check_read(const LogRead& read, const ReadRequest& request, bool hold);
  void read_held(bool all);
  std::optional<std::vector<AbortedTransaction>> aborted_warm(Log& log, Offset start, Offset end);
  void read_aborted(Log& log, const Operation& operation);
  void find_time(Log& log, const Operation& operation);
  void check_found(const Search& search, Job& job);
  void truncate(Log& log, const Operation& operation);
  void release(Log& log);
  // Without `persisted` this is ahead of the disk, and compaction must not be.
  [[nodiscard]] Offset high_watermark() const { return settings_.persisted ? model_.acknowledged : model_.log_end; }
  void retain(Log& log);
  void compact(const Operation& operation);

  const TopicPartition partition_{"t", PartitionIndex(0)};
  const History& history_;
  Marks& marks_;
  Prng prng_;
  sim::SimClock clock_;
  LogSettings settings_;
  LogDirectoryOptions options_;
  sim::SimDisk disk_;
  sim::SimLog lines_;
  sim::SeededEntropy entropy_;
  std::unique_ptr<sim::SimJobs> jobs_;
  std::unique_ptr<LogDirectory> directory_;
  std::unique_ptr<Compactor> cleaner_;
  BatchBuilder builder_;

  LogModel model_;
  LeaderEpoch epoch_{0};
  LogNumber number_{0};
  bool directory_durable_ = false;
  bool recovering_ = false;
  bool sync_failed_ = false;  // in this process; then the page cache cannot be trusted, and a kill proves nothing
  bool disk_full_ = false;
  bool was_full_ = false;  // in this process
  bool quarantine_allowed_ = false;
  bool is_journal_damaged_ = false;  // since a crash, and not recovered yet
  int64_t journal_size_ = 0;
  std::map<std::string, Bytes> saved_caches_;
  std::optional<Offset> kept_end_;  // after a kill, when the machine continued: everything written below this is there
  uint64_t hits_at_start_ = 0;
  uint64_t changes_ = 0;  // of the log's content, apart from appends
  uint64_t serial_ = 0;
  uint32_t sync_one_in_ = 1;
  Timestamp epoch_time_ = Timestamp::from_ms(1'700'000'000'000);
  std::deque<HeldSlice> held_;
  std::vector<Search> searches_;
  std::vector<JobId> jobs_done_;  // while wait_for() runs
  Outcome outcome_;
};

}  // namespace ottla::log_testing
