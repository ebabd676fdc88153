// A scripted life of a data directory, in which disk operations are made to fail. The script does something of
// everything that a directory can do, and repeats once what failed, as a broker would. It notes what was acknowledged,
// which must be there afterwards.
//
//   ScriptedLife life(seed);
//   life.plan({.operation = IoOperation::write, .nth = 7});
//   life.live();
//   life.expect_what_was_told();
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/cleanup/compactor.h"
#include "core/log/tests/log_testing.h"

namespace ottla::log_testing {

// The state of a partition that the log has acknowledged.
struct Told {
  std::map<int64_t, std::string> values;
  int64_t log_start = 0;
  int64_t log_end = 0;
  int64_t durable_end = 0;
  // Records of an append that failed because the log got into trouble. They may have been written all the same.
  std::vector<std::string> unanswered;
  bool removed = false;
};

class ScriptedLife {
 public:
  // `sync_all_above` is the option of the directory.
  explicit ScriptedLife(uint64_t seed, size_t sync_all_above = LogDirectoryOptions().sync_all_above)
      : world_(seed, settings(), options(sync_all_above)), entropy_(seed) {
    world_.other_owner = [this](JobId id, Job& job) { return compactor_->completed(id, job, world_.now); };
    begin();
  }

  void plan(sim::FaultRule fault);
  [[nodiscard]] bool struck() { return world_.disk.faults().hit_count() > 0; }

  // Plays the script.
  void live();

  // Cuts the power, ends all faults, starts again, and compares with what was acknowledged.
  void expect_what_was_told();
  // Checks the other partition while every operation on t-0 fails.
  void expect_the_sound_partition_never_noticed();
  [[nodiscard]] std::string story() const { return world_.lines.text() + "\n" + world_.disk.history(); }

 private:
  static LogSettings settings();
  static LogDirectoryOptions options(size_t sync_all_above) {
    LogDirectoryOptions options;
    options.sync_all_above = sync_all_above;
    return options;
  }

  void begin() {
    compactor_ = std::make_unique<Compactor>(world_.directory(), world_.jobs, entropy_, Compactor::Options{});
  }
  Log* ready(const std::string& topic);

  // --- The steps of the script

  void create(const std::string& topic);
  void append_to_all(const std::string& value, int i);
  void append(const std::string& topic, const std::vector<std::string>& values);
  void settle();
  void pass_a_minute();
  void truncate(const std::string& topic, int64_t end);
  static void cut(Told& told, int64_t end);
  void remove(const std::string& topic);
  void raise_log_start(const std::string& topic, int64_t start);
  void compact(const std::string& topic);
  void scrub(const std::string& topic) {
    if (Log* log = ready(topic); log != nullptr) (void)log->start_scrub(0).ok();
    world_.run_jobs();
  }
  void stop_and_start();
  void power_cut();
  void settle_for_what_is_known();
  void start();

  // --- What is found after a start

  void take_up(const Log& log, Told& told);
  void expect_values(const std::string& topic, Log& log, const Told& told, bool must_be_readable);

  LogWorld world_;
  sim::SeededEntropy entropy_;
  std::unique_ptr<Compactor> compactor_;
  std::map<std::string, Told> told_;
  bool syncs_lie_ = false;
  bool for_ever_ = false;
  bool looks_on_ = true;
};

}  // namespace ottla::log_testing
