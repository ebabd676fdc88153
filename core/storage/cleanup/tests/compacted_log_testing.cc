#include "core/storage/cleanup/tests/compacted_log_testing.h"

#include <gtest/gtest.h>

#include <set>

namespace ottla::log_testing {

void CompactedLog::send(int64_t id, const std::vector<std::string>& values, bool transactional) {
  int32_t& sequence = sequences_[id];
  const auto appended = world.append(log(), values, producer_fields(id, sequence, transactional));
  EXPECT_FALSE(appended.duplicate);
  last_sent_[id] = {values, sequence, appended.first_offset};
  sequence += static_cast<int32_t>(values.size());
}

void CompactedLog::expect_producers_continue() {
  for (const auto& [id, last] : last_sent_) {
    const auto again = world.append(log(), last.values, producer_fields(id, last.sequence, false));
    EXPECT_TRUE(again.duplicate) << "producer " << id;
    EXPECT_EQ(again.first_offset, last.offset) << "producer " << id;
  }
  const auto ids = last_sent_;
  for (const auto& [id, last] : ids) send(id, {"next=of " + std::to_string(id)});
}

void CompactedLog::compact(Duration after) {
  world.wall = world.wall + after;
  const Compactor::Candidate candidate{{"t", PartitionIndex(0)}, log().log_end()};
  const uint64_t passes = compactor_->passes_count();
  for (int tick = 0; tick < 60 && compactor_->passes_count() == passes && world.disk.has_power(); ++tick) {
    compactor_->compact(candidate, world.wall, world.now);
    world.run_until_idle();
  }
}

bool CompactedLog::begin_pass(int steps) {
  const Compactor::Candidate candidate{{"t", PartitionIndex(0)}, log().log_end()};
  for (int tick = 0; tick < 10 && !compactor_->compacting(); ++tick) {
    world.run_jobs();
    compactor_->compact(candidate, world.wall, world.now);
  }
  for (int step = 0; step < steps && world.jobs.count() > 0; ++step) {
    auto done = world.jobs.step();
    if (!done.has_value()) continue;
    if (!compactor_->completed(done->first, *done->second, world.now)) {
      world.directory().completed(done->first, std::move(done->second));
    }
  }
  return compactor_->compacting();
}

ByKey CompactedLog::committed() {
  Log& log = ready();
  std::map<std::string, std::string> values;
  for (const auto& [offset, value] : committed_by_offset(log)) {
    const size_t equals = value.find('=');
    values[value.substr(0, equals)] = value.substr(equals + 1);
  }
  return values;
}

std::map<int64_t, bool> CompactedLog::markers() {
  Log& log = ready();
  std::map<int64_t, bool> found;
  for_each_batch(log, [&](const BatchView& batch) {
    if (!batch.attributes().control()) return;
    const auto info = ProducerBatch::of(batch);
    ASSERT_TRUE(info.ok() && info->marker.has_value());
    found[batch.base_offset().value()] = info->marker->commit;
  });
  return found;
}

void CompactedLog::for_each_batch(Log& log, const std::function<void(const BatchView&)>& visit) {
  for (Offset at = log.log_start(); at < log.log_end();) {
    const auto read = world.read_once(log, {.offset = at, .end = log.log_end(), .size_max = 1 << 20});
    ASSERT_TRUE(read.ok() && read->records.size > 0);
    BytesBuffer bytes;
    bytes.resize(static_cast<size_t>(read->records.size));
    ASSERT_TRUE(read_exactly(*read->records.file, read->records.position, {bytes.data(), bytes.size()}).ok());
    for (BytesView rest = bytes.view(); !rest.empty();) {
      const BatchView batch = BatchView::first_of(rest).value();
      visit(batch);
      at = batch.next_offset();
      rest = rest.from(batch.size());
    }
  }
}

std::map<int64_t, std::string> CompactedLog::committed_by_offset(Log& log) {
  auto all = world.read(log);
  EXPECT_FALSE(all.error.has_value());
  auto aborted = log.reader.aborted_in(log.log_start(), log.log_end());
  for (int i = 0; i < 100 && aborted.ok() && aborted->needs_cold_read; ++i) {
    EXPECT_TRUE(log.reader.start_cold_read({.offset = aborted->cold_offset, .end = log.log_end(), .size_max = 1}).ok());
    world.run_jobs();
    aborted = log.reader.aborted_in(log.log_start(), log.log_end());
  }
  EXPECT_TRUE(aborted.ok() && !aborted->needs_cold_read);
  // Like a consumer, leaves out a producer's records from an aborted transaction's first offset to its marker.
  std::set<int64_t> left_out;
  for_each_batch(log, [&](const BatchView& batch) {
    if (batch.attributes().control() || !batch.attributes().transactional()) return;
    for (const AbortedTransaction& transaction : aborted->aborted) {
      if (transaction.producer_id != batch.producer_id()) continue;
      if (batch.base_offset() < transaction.first_offset || batch.base_offset() > transaction.last_offset) continue;
      for (Offset at = batch.base_offset(); at < batch.next_offset(); at = at + 1) left_out.insert(at.value());
    }
  });
  std::erase_if(all.values, [&](const auto& value) { return left_out.contains(value.first); });
  return all.values;
}

void write_transactions(CompactedLog& compacted) {
  for (int round = 0; round < 6; ++round) {
    const std::string number = std::to_string(round);
    compacted.put({"a=" + number, "b=" + number});
    compacted.send(1, {"idempotent=" + number, "b=by 1 " + number});
    compacted.send(2, {"a=never " + number, "never=" + number}, true);
    compacted.send(3, {"c=" + number}, true);
    for (int i = 0; i < 8; ++i) compacted.put({"filler=" + number + std::string(60, '.')});
    compacted.send(3, {"d=" + number}, true);
    compacted.end_transaction(3, true);
    compacted.end_transaction(2, false);
  }
  ASSERT_TRUE(compacted.log().appender.roll().ok());
  compacted.put({"last=one"});
  compacted.world.run_until_idle();
}

ByKey after_write_transactions() {
  return {{"a", "5"},
          {"b", "by 1 5"},
          {"c", "5"},
          {"d", "5"},
          {"idempotent", "5"},
          {"last", "one"},
          {"filler", "5" + std::string(60, '.')}};
}

}  // namespace ottla::log_testing
