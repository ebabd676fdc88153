// How a pass of compaction treats transactions and the last batches of producers.
#include <gtest/gtest.h>

#include "core/sim/sim_disk.h"
#include "core/storage/cleanup/tests/compaction_pass_testing.h"

namespace ottla {
namespace {

using log_testing::at_ms;
using log_testing::FakeLog;
using log_testing::offsets;
using sim::SimDisk;

using Offsets = std::vector<int64_t>;

TEST(Compaction, removes_aborted_data_and_keeps_the_marker_until_its_horizon) {
  SimDisk disk(1);
  FakeLog log(disk);
  const ProducerId p(7);
  log.put("a", "old");
  log.write({.records = {{"a", "never"}}, .producer = p, .transactional = true});
  log.end_transaction(p, false);
  log.write({.records = {{"b", "yes"}}, .producer = p, .transactional = true});
  log.end_transaction(p, true);
  log.roll();
  LogSettings settings;
  settings.delete_retention_ms = 500;
  ASSERT_EQ(FakeLog::read(disk).uncommitted.size(), 1U);
  ASSERT_TRUE(log.compact(at_ms(10'000), settings));
  auto content = FakeLog::read(disk);
  EXPECT_EQ(offsets(content.records), (Offsets{0, 3})) << "an aborted write supersedes nothing";
  EXPECT_TRUE(content.uncommitted.empty());
  EXPECT_EQ(log.aborted().size(), 1U) << "this pass met data of it";
  EXPECT_EQ(content.batches.size(), 4U) << "both markers";
  ASSERT_TRUE(log.compact(at_ms(20'000), settings));
  EXPECT_TRUE(log.aborted().empty());
  EXPECT_EQ(FakeLog::read(disk).batches.size(), 4U) << "the abort marker has a horizon now";
  ASSERT_TRUE(log.compact(at_ms(20'499), settings));
  EXPECT_EQ(FakeLog::read(disk).batches.size(), 4U);
  ASSERT_TRUE(log.compact(at_ms(20'500), settings));
  content = FakeLog::read(disk);
  EXPECT_EQ(content.batches.size(), 3U);
  EXPECT_EQ(offsets(content.records), (Offsets{0, 3}));
  EXPECT_EQ(content.producers.first_unstable_offset(content.end), std::nullopt) << "no transaction is left open";
}

TEST(Compaction, finds_the_marker_of_an_abort_in_a_later_segment) {
  SimDisk disk(1);
  FakeLog log(disk);
  const ProducerId p(7), q(8);
  log.write({.records = {{"a", "1"}}});
  log.write({.records = {{"a", "never"}}, .producer = p, .transactional = true});
  log.write({.records = {{"b", "kept"}}, .producer = q, .transactional = true});
  log.roll();
  log.write({.records = {{"c", "never"}}, .producer = p, .transactional = true});
  log.end_transaction(q, true);
  log.end_transaction(p, false);
  log.put("d", "1");
  log.roll();
  LogSettings settings;
  settings.segment_size_max = 150;
  ASSERT_TRUE(log.compact(at_ms(10'000), settings));
  const auto content = FakeLog::read(disk);
  EXPECT_EQ(offsets(content.records), (Offsets{0, 2, 6}));
  EXPECT_TRUE(content.uncommitted.empty());
}

TEST(Compaction, keeps_the_last_batch_of_a_producer) {
  SimDisk disk(1);
  FakeLog log(disk);
  const ProducerId p(7);
  for (int i = 0; i < 4; ++i) log.write({.records = {{"a", std::to_string(i)}, {"b", "x"}}, .producer = p});
  log.put("a", "newer");
  log.put("b", "newer");
  log.roll();
  const auto before = FakeLog::read(disk).producers.find(p);
  ASSERT_TRUE(log.compact(at_ms(10'000)));
  const auto content = FakeLog::read(disk);
  EXPECT_EQ(offsets(content.records), (Offsets{8, 9}));
  EXPECT_EQ(content.producers.find(p), before);
  // After a restart that reads nothing but the log, a repetition of the last batch is still recognized.
  ProducerBatch again;
  again.producer_id = p;
  again.epoch = ProducerEpoch(0);
  again.first_sequence = Sequence(6);
  again.last_sequence = Sequence(7);
  again.first_offset = Offset(10);
  again.last_offset = Offset(11);
  const auto check_result = content.producers.check(again, BatchOrigin::client);
  ASSERT_TRUE(check_result.ok());
  ASSERT_TRUE(check_result->duplicate.has_value());
  EXPECT_EQ(check_result->duplicate->first_offset, Offset(6));
  again.first_sequence = Sequence(8);
  again.last_sequence = Sequence(9);
  EXPECT_TRUE(content.producers.check(again, BatchOrigin::client).ok()) << "and so is the next one";
}

TEST(Compaction, keeps_sequences_when_half_of_the_records_are_removed) {
  SimDisk disk(1);
  FakeLog log(disk);
  const ProducerId p(7);
  log.write({.records = {{"a", "1"}, {"b", "1"}, {"c", "1"}}, .compression = CompressionType::lz4, .producer = p});
  log.put("a", "2");
  log.put("c", "2");
  log.roll();
  const auto before = FakeLog::read(disk).producers.find(p);
  ASSERT_TRUE(log.compact(at_ms(10'000)));
  const auto content = FakeLog::read(disk);
  EXPECT_EQ(content.producers.find(p), before);
  EXPECT_EQ(offsets(content.records), (Offsets{1, 3, 4}));
}

}  // namespace
}  // namespace ottla
