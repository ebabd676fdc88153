// A scripted run of a data directory, in which disk operations are made to fail. The script does something of
// everything that a directory can do, and repeats once what failed, as a broker would. It notes what was acknowledged,
// which must be there afterwards.
//
//   ScriptedRun scenario(seed);
//   scenario.plan({.operation = IoOperation::write, .nth = 7});
//   scenario.run();
//   scenario.expect_acknowledged_records();
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/storage/cleanup/compactor.h"
#include "core/storage/log/tests/load/recovery_testing.h"

namespace ottla::log_testing {

// The state of a partition that the log has acknowledged.
struct Acknowledged {
  std::map<int64_t, std::string> values;
  int64_t log_start = 0;
  int64_t log_end = 0;
  int64_t durable_end = 0;
  // Records of an append that failed because the log failed. They may have been written all the same.
  std::vector<std::string> indeterminate;
  bool removed = false;
};

class ScriptedRun {
 public:
  // `sync_all_above` is the option of the directory.
  explicit ScriptedRun(uint64_t seed, size_t sync_all_above = LogDirectoryOptions().sync_all_above)
      : world_(seed, settings(), options(sync_all_above)), entropy_(seed) {
    world_.external_job_handler = [this](JobId id, Job& job) { return compactor_->completed(id, job, world_.now); };
    begin();
  }

  void plan(sim::FaultRule fault);
  [[nodiscard]] bool fault_fired() { return world_.disk.faults().hit_count() > 0; }

  // Plays the script.
  void run();

  // Cuts the power, ends all faults, starts again, and compares with what was acknowledged.
  void expect_acknowledged_records();
  // Checks the other partition while every operation on t-0 fails.
  void expect_healthy_partition_unaffected();
  [[nodiscard]] std::string diagnostics() const { return world_.lines.text() + "\n" + world_.disk.history(); }

 private:
  static LogSettings settings();
  static LogDirectoryOptions options(size_t sync_all_above) {
    LogDirectoryOptions options = recovery_testing::small_journal();
    options.sync_all_above = sync_all_above;
    return options;
  }

  void begin() { compactor_ = std::make_unique<Compactor>(world_.directory(), entropy_, Compactor::Options{}); }
  Log* ready(const std::string& topic);

  // --- The steps of the script

  void create(const std::string& topic);
  void append_to_all(const std::string& value, int i);
  void append(const std::string& topic, const std::vector<std::string>& values);
  void run_until_idle();
  void advance_one_minute();
  void truncate(const std::string& topic, int64_t end);
  static void truncate_model(Acknowledged& acked, int64_t end);
  void remove(const std::string& topic);
  void raise_log_start(const std::string& topic, int64_t start);
  void compact(const std::string& topic);
  void scrub(const std::string& topic) {
    if (Log* log = ready(topic); log != nullptr) (void)log->reader.start_scrub(0).ok();
    world_.run_jobs();
  }
  void stop_and_start();
  void power_cut();
  void reconcile_acknowledged();
  void start();

  // --- What is found after a restart

  void reconcile_model(const Log& log, Acknowledged& acked);
  void expect_values(const std::string& topic, Log& log, const Acknowledged& acked, bool must_be_readable);

  LogWorld world_;
  sim::SeededEntropy entropy_;
  std::unique_ptr<Compactor> compactor_;
  std::map<std::string, Acknowledged> acknowledged_;
  bool syncs_fail_ = false;
  bool permanent_ = false;
  bool verifies_reads_ = true;
};

}  // namespace ottla::log_testing
