// A shutdown with many logs in use takes few syncs for all of them. A crash or a failure during it costs time at most.
#include <gtest/gtest.h>

#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

using Values = std::map<int64_t, std::string>;

constexpr int kLogs = 12;

LogDirectoryOptions together() {
  LogDirectoryOptions options;
  options.sync_all_above = 1;
  return options;
}

LogSettings seal_settings() {
  LogSettings settings;
  settings.segment_size_max = 400;
  return settings;
}

std::string topic_of(int log) { return "t" + std::to_string(log); }

// Fills some logs with one segment and some with more, with producers, and makes everything durable.
std::map<int, Values> fill_logs(LogWorld& world, int logs) {
  std::map<int, Values> expected;
  for (int i = 0; i < logs; ++i) {
    Log& log = world.create(topic_of(i));
    for (int32_t n = 0; n < 1 + i % 7; ++n) {
      const std::string value = topic_of(i) + " " + std::to_string(n) + std::string(50, 'x');
      world.append(log, {value}, {.id = ProducerId(100 + i), .epoch = ProducerEpoch(0), .sequence = Sequence(n)});
      expected[i][n] = value;
    }
  }
  world.run_until_idle();
  return expected;
}

void expect_all(LogWorld& world, const std::map<int, Values>& expected) {
  for (const auto& [log, values] : expected) {
    ASSERT_EQ(world.read(world.ready(topic_of(log))).values, values) << log;
  }
}

uint64_t syncs(const LogWorld& world) {
  const sim::SimCounters& counters = world.disk.counters();
  return counters.of(IoOperation::sync) + counters.of(IoOperation::sync_directory) + counters.of(IoOperation::sync_all);
}

TEST(SealAll, hundreds_of_logs_take_a_few_syncs) {
  LogWorld world(1, seal_settings());
  auto expected = fill_logs(world, 300);
  for (auto& [log, values] : expected) {
    const int64_t at = world.append(world.ready(topic_of(log)), {"last"}).first_offset.value();
    values[at] = "last";
  }
  const uint64_t before = syncs(world);
  world.directory().stop();
  world.run_jobs();
  ASSERT_TRUE(world.directory().stopped());
  EXPECT_LE(syncs(world) - before, 17U)
      << "one for the batches, three for each of two seal jobs, four for the journal, six for Kafka's files";
  world.kill();
  EXPECT_TRUE(world.directory().started_clean);
  const uint64_t bytes = world.disk.counters().bytes_read;
  world.ready(topic_of(6));
  EXPECT_LT(world.disk.counters().bytes_read - bytes, 2'000U) << "the auxiliary files were enough";
  expect_all(world, expected);
}

TEST(SealAll, producers_are_known_after_the_next_startup) {
  LogWorld world(2, {}, together());
  fill_logs(world, kLogs);
  world.restart();
  for (int i = 0; i < kLogs; ++i) {
    const ProducerFields again{.id = ProducerId(100 + i), .epoch = ProducerEpoch(0), .sequence = Sequence(i % 7)};
    EXPECT_TRUE(world.append(world.ready(topic_of(i)), {"again"}, again).duplicate) << i;
  }
}

// Cuts the power after each step of the shutdown.
TEST(SealAll, a_power_loss_at_any_step_loses_nothing) {
  size_t clean = 0;
  for (size_t steps = 0; clean < 20 && steps < 400; ++steps) {
    SCOPED_TRACE(steps);
    LogWorld world(steps + 1, seal_settings(), together());
    auto expected = fill_logs(world, kLogs);
    if (steps % 2 == 1) {  // an earlier shutdown left older files of every kind
      world.restart();
      for (int i = 0; i < kLogs; ++i) {
        const int64_t at = world.append(world.ready(topic_of(i)), {"second run"}).first_offset.value();
        expected[i][at] = "second run";
      }
      world.run_until_idle();
    }
    world.directory().stop();
    for (size_t i = 0; i < steps && world.jobs.count() > 0; ++i) {
      if (auto done = world.jobs.step()) world.directory().completed(done->first, std::move(done->second));
    }
    world.crash();
    clean += world.directory().started_clean ? 1 : 0;
    expect_all(world, expected);
    world.restart();
    expect_all(world, expected);
  }
  EXPECT_EQ(clean, 20U) << "only the last shutdown was complete";
}

TEST(SealAll, a_failure_of_any_operation_loses_nothing) {
  for (const IoOperation operation :
       {IoOperation::write, IoOperation::sync_all, IoOperation::rename, IoOperation::create, IoOperation::unlink}) {
    size_t failures = 0;
    for (uint64_t nth = 1; nth < 60; nth += operation == IoOperation::sync_all ? 1 : 4) {
      SCOPED_TRACE(std::string(text(operation)) + " " + std::to_string(nth));
      LogWorld world(nth, seal_settings(), together());
      const auto expected = fill_logs(world, kLogs);
      world.disk.faults().add({.operation = operation, .nth = nth});
      world.directory().stop();
      world.run_jobs();
      ASSERT_TRUE(world.directory().stopped());
      const bool failed = world.disk.faults().hit_count() > 0;
      failures += failed ? 1 : 0;
      world.disk.faults().clear();
      if (nth % 2 == 0) {
        world.kill();
      } else {
        world.crash();
      }
      expect_all(world, expected);
      if (!failed) break;
    }
    EXPECT_GE(failures, operation == IoOperation::sync_all ? 3U : 5U) << text(operation);
  }
}

// The first disk is like kernels before 5.8, which have no usable sync_all(). On the second it fails, perhaps because
// of an old error.
TEST(SealAll, logs_are_sealed_one_by_one_if_sync_all_does_not_work) {
  for (const IoError::Code code : {IoError::unsupported, IoError::io}) {
    for (uint64_t nth = 1; nth <= 3; ++nth) {
      LogWorld world(3, seal_settings(), together());
      const auto expected = fill_logs(world, kLogs);
      world.disk.faults().add({.operation = IoOperation::sync_all, .nth = nth, .code = code, .permanent = true});
      const uint64_t before = world.disk.counters().of(IoOperation::sync);
      world.directory().stop();
      world.run_jobs();
      ASSERT_TRUE(world.directory().stopped());
      EXPECT_GE(world.disk.counters().of(IoOperation::sync) - before, 3U * kLogs);
      EXPECT_EQ(world.lines.count_of("cannot write the index and checkpoint files of a log"), 0U);
      world.disk.faults().clear();
      world.crash();
      EXPECT_TRUE(world.directory().started_clean);
      expect_all(world, expected);
    }
  }
}

}  // namespace
}  // namespace ottla::log_testing
