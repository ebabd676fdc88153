#include "core/storage/log/tests/faults/scripted_run_testing.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

namespace ottla::log_testing {
namespace {

std::string key_of(const std::string& value) { return value.substr(0, value.find('=')); }

std::map<std::string, std::string> newest(const std::map<int64_t, std::string>& values) {
  std::map<std::string, std::string> found;
  for (const auto& [offset, value] : values) found[key_of(value)] = value;
  return found;
}

}  // namespace

void ScriptedRun::plan(sim::FaultRule fault) {
  syncs_fail_ = fault.operation == IoOperation::sync || fault.operation == IoOperation::sync_all;
  permanent_ = fault.permanent;
  // A test that reads slices itself would meet the fault instead of the log.
  verifies_reads_ = !permanent_ && fault.operation != IoOperation::read;
  world_.disk.faults().add(std::move(fault));
}

void ScriptedRun::run() {
  for (const char* topic : {"t", "compacted", "gone", "unread", "sound"}) create(topic);
  for (int i = 0; i < 6; ++i) {
    append_to_all("early " + std::to_string(i), i);
    if (i == 1) run_until_idle();  // segments roll only after this
  }
  run_until_idle();
  append("gone", {"soon"});
  for (int i = 0; i < 3; ++i) append("unread", {"u" + std::to_string(i)});
  advance_one_minute();
  truncate("t", 5);
  truncate("unread", 1);  // in place, because no reader holds its bytes
  append("unread", {"other"});
  for (int i = 0; i < 6; ++i) append_to_all("later " + std::to_string(i), i);
  run_until_idle();
  remove("gone");
  raise_log_start("t", 4);
  compact("compacted");
  advance_one_minute();
  stop_and_start();
  for (int i = 0; i < 3; ++i) append_to_all("after " + std::to_string(i), i);
  run_until_idle();
  scrub("t");
  append("t", {"not synced"});
  power_cut();
  append_to_all("last", 0);
  run_until_idle();
}

void ScriptedRun::expect_acknowledged_records() {
  world_.disk.faults().clear();
  world_.crash();
  begin();
  for (auto& [topic, acked] : acknowledged_) {
    SCOPED_TRACE(topic);
    if (world_.directory().find({topic, PartitionIndex(0)}) == nullptr) {
      EXPECT_TRUE(acked.removed || acked.durable_end == 0) << "is gone";
      continue;
    }
    Log& log = world_.load(topic);
    ASSERT_EQ(text(log.state()), "ready") << log.failure_reason() << "\n" << diagnostics();
    reconcile_model(log, acked);
    expect_values(topic, log, acked, true);
  }
}

void ScriptedRun::expect_healthy_partition_unaffected() {
  const Acknowledged& acked = acknowledged_.at("sound");
  EXPECT_EQ(acked.log_end, acked.durable_end);
  EXPECT_EQ(acked.log_end, 16);
}

LogSettings ScriptedRun::settings() {
  LogSettings settings;
  settings.segment_size_max = 300;
  settings.index_interval = 100;
  settings.file_delete_delay = Duration();
  settings.compacts = true;
  settings.deletes = false;
  settings.min_cleanable_dirty_ratio = 0;
  settings.preallocate = true;
  return settings;
}

Log* ScriptedRun::ready(const std::string& topic) {
  Log* log = world_.directory().find({topic, PartitionIndex(0)});
  if (log == nullptr) return nullptr;
  for (int attempt = 0; attempt < 2; ++attempt) {
    log->loader.load();
    world_.run_jobs();
  }
  return log->state() == LogState::ready ? log : nullptr;
}

void ScriptedRun::create(const std::string& topic) {
  const TopicPartition partition{topic, PartitionIndex(0)};
  for (int attempt = 0; attempt < 2; ++attempt) {
    if (world_.directory().create(partition, LogWorld::topic_id(topic), world_.settings()).ok()) break;
  }
  if (!permanent_) {
    ASSERT_NE(world_.directory().find(partition), nullptr) << topic << " cannot be made\n" << diagnostics();
  }
  acknowledged_[topic];
}

void ScriptedRun::append_to_all(const std::string& value, int i) {
  append("t", {value, "of two"});
  append("compacted", {"k" + std::to_string(i % 3) + "=" + value});
  append("sound", {value});
}

void ScriptedRun::append(const std::string& topic, const std::vector<std::string>& values) {
  Acknowledged& acked = acknowledged_[topic];
  for (int attempt = 0; attempt < 2; ++attempt) {
    Log* log = ready(topic);
    if (log == nullptr) continue;
    const auto appended = world_.try_append(*log, values);
    if (appended.ok()) {
      ASSERT_EQ(appended->first_offset.value(), acked.log_end) << topic << "\n" << diagnostics();
      for (const std::string& value : values) acked.values[acked.log_end++] = value;
      return;
    }
    if (log->state() != LogState::ready && acked.indeterminate.empty()) acked.indeterminate = values;
  }
}

void ScriptedRun::run_until_idle() {
  world_.run_until_idle();
  for (auto& [topic, acked] : acknowledged_) {
    Log* log = world_.directory().find({topic, PartitionIndex(0)});
    if (log == nullptr || log->state() != LogState::ready) continue;
    acked.durable_end = std::max(acked.durable_end, log->durable_end().value());
    ASSERT_LE(acked.durable_end, acked.log_end);
    if (topic == "unread") continue;
    if (verifies_reads_ || (permanent_ && topic == "sound")) expect_values(topic, *log, acked, false);
  }
}

void ScriptedRun::advance_one_minute() {
  world_.now = world_.now + Duration::from_s(61);
  world_.directory().tick(world_.now, world_.wall);
  world_.run_until_idle();
}

void ScriptedRun::truncate(const std::string& topic, int64_t end) {
  Log* log = ready(topic);
  Acknowledged& acked = acknowledged_[topic];
  if (log == nullptr || acked.log_end <= end) return;
  ASSERT_TRUE(log->loader.truncate_to(Offset(end)).ok());
  for (int i = 0; i < 20 && log->state() == LogState::loading; ++i) {
    world_.run_jobs();
    world_.now = world_.now + Duration::from_s(2);  // time for failed frames to be written again
    world_.directory().tick(world_.now, world_.wall);
  }
  if (log->state() == LogState::ready) {
    truncate_model(acked, log->log_end().value());
  } else {
    acked.durable_end = std::min(acked.durable_end, end - 1);  // the truncation was half done
  }
}

void ScriptedRun::truncate_model(Acknowledged& acked, int64_t end) {
  acked.log_end = std::min(acked.log_end, end);
  acked.durable_end = std::min(acked.durable_end, end);
  acked.values.erase(acked.values.lower_bound(end), acked.values.end());
}

void ScriptedRun::remove(const std::string& topic) {
  const TopicPartition partition{topic, PartitionIndex(0)};
  if (world_.directory().find(partition) == nullptr) return;
  for (int attempt = 0; attempt < 2 && !acknowledged_[topic].removed; ++attempt) {
    acknowledged_[topic].removed = world_.directory().remove(partition).ok();
  }
  world_.run_jobs();
}

void ScriptedRun::raise_log_start(const std::string& topic, int64_t start) {
  Log* log = ready(topic);
  if (log == nullptr || log->log_end().value() < start) return;
  acknowledged_[topic].log_start = start;
  ASSERT_TRUE(log->segments.raise_log_start(Offset(start)).ok());
  log->segments.release_below_log_start(world_.now);
}

void ScriptedRun::compact(const std::string& topic) {
  if (Log* log = ready(topic); log != nullptr) {
    const Compactor::Candidate candidate{{topic, PartitionIndex(0)}, log->log_end()};
    for (int tick = 0; tick < 10 && compactor_->passes_count() == 0; ++tick) {
      world_.now = world_.now + Duration::from_s(20);
      compactor_->compact(candidate, world_.wall, world_.now);
      world_.run_until_idle();
    }
  }
  compactor_->stop();
  world_.run_until_idle();
}

void ScriptedRun::stop_and_start() {
  run_until_idle();
  world_.directory().stop();
  for (int turn = 0; turn < 100 && !world_.directory().stopped(); ++turn) world_.run_jobs();
  ASSERT_TRUE(world_.directory().stopped()) << diagnostics();
  // After a failed sync the page cache still shows the next process bytes that never reached the disk. Only a power
  // loss shows what is really there.
  if (syncs_fail_ && fault_fired()) return power_cut();
  start();
}

void ScriptedRun::power_cut() {
  reconcile_acknowledged();
  world_.jobs.drop_all();
  world_.disk.crash();
  start();
}

void ScriptedRun::reconcile_acknowledged() {
  for (auto& [topic, acked] : acknowledged_) {
    Log* log = world_.directory().find({topic, PartitionIndex(0)});
    if (log != nullptr && log->state() == LogState::ready) {
      acked.durable_end = std::max(acked.durable_end, log->durable_end().value());
    }
  }
}

void ScriptedRun::start() {
  bool started = false;
  for (int attempt = 0; attempt < 2 && !started; ++attempt) started = world_.start().ok();
  ASSERT_TRUE(started) << diagnostics();
  begin();
  for (auto& [topic, acked] : acknowledged_) {
    if (Log* log = ready(topic); log != nullptr) reconcile_model(*log, acked);
  }
}

void ScriptedRun::reconcile_model(const Log& log, Acknowledged& acked) {
  const int64_t end = log.log_end().value();
  EXPECT_GE(end, acked.durable_end) << "acknowledged records are lost\n" << diagnostics();
  if (end > acked.log_end) {
    for (const std::string& value : acked.indeterminate) acked.values[acked.log_end++] = value;
  }
  acked.indeterminate.clear();
  EXPECT_LE(end, acked.log_end) << "records come from nowhere\n" << diagnostics();
  EXPECT_LE(log.log_start().value(), acked.log_start);
  truncate_model(acked, end);
  acked.durable_end = std::max(acked.durable_end, end);
}

void ScriptedRun::expect_values(const std::string& topic, Log& log, const Acknowledged& acked, bool must_be_readable) {
  const auto all = world_.read(log);
  if (all.error.has_value()) {
    EXPECT_FALSE(must_be_readable) << text(all.error->code());
    return;
  }
  std::map<int64_t, std::string> expected = acked.values;
  expected.erase(expected.begin(), expected.lower_bound(log.log_start().value()));
  if (topic != "compacted") {
    EXPECT_EQ(all.values, expected) << diagnostics();
    return;
  }
  EXPECT_EQ(newest(all.values), newest(expected)) << diagnostics();
  for (const auto& [offset, value] : all.values) EXPECT_EQ(value, expected[offset]);
}

}  // namespace ottla::log_testing
