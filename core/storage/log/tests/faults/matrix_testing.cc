#include "core/storage/log/tests/faults/matrix_testing.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "core/foundation/base/hex.h"
#include "core/foundation/io/whole_file.h"
#include "core/storage/log/read/offset_for_time.h"
#include "core/storage/log/tests/load/recovery_testing.h"

namespace ottla::log_testing {

namespace {

// The result of a search by timestamp. Nothing when the search failed.
std::optional<std::optional<Offset>> search(LogWorld& world, Log& log, Timestamp timestamp) {
  const auto begun = log.reader.start_offset_for_time(timestamp, log.log_end());
  if (!begun.ok()) return std::nullopt;
  while (true) {
    auto done = world.jobs.step();
    if (!done.has_value()) continue;
    const bool ours = done->first == *begun;
    std::optional<Offset> found;
    if (ours) {
      const auto& job = finished<OffsetForTime>(*done->second);
      if (job.found().has_value()) found = job.found()->offset;
    }
    world.directory().completed(done->first, std::move(done->second));
    if (!ours) continue;
    if (log.state() != LogState::ready) return std::nullopt;
    return found;
  }
}

std::optional<std::vector<AbortedTransaction>> aborted_of(LogWorld& world, Log& log) {
  while (true) {
    const auto read = log.reader.aborted_in(log.log_start(), log.log_end());
    if (!read.ok()) return std::nullopt;
    if (!read->needs_cold_read) return read->aborted;
    const auto begun = log.reader.start_cold_read({.offset = read->cold_offset, .end = log.log_end(), .size_max = 1});
    if (!begun.ok()) return std::nullopt;
    world.run_jobs();
  }
}

}  // namespace

std::vector<size_t> batch_bounds(std::string_view segment) {
  std::vector<size_t> bounds{0};
  while (bounds.back() < segment.size()) {
    const auto batch = BatchView::first_of(BytesView::of(segment.substr(bounds.back())));
    OTTLA_ASSERT(batch.ok());
    bounds.push_back(bounds.back() + batch->size());
  }
  return bounds;
}

std::optional<LogView> LogView::of(LogWorld& world, Log& log, const std::vector<Timestamp>& times) {
  LogView view;
  auto all = world.read(log);
  auto aborted = aborted_of(world, log);
  if (all.error.has_value() || !aborted.has_value() || log.state() != LogState::ready) return std::nullopt;
  view.values = std::move(all.values);
  view.aborted = std::move(*aborted);
  for (const Timestamp time : times) {
    const auto found = search(world, log, time);
    if (!found.has_value()) return std::nullopt;
    view.by_time.push_back(*found);
  }
  view.log_start = log.log_start();
  view.log_end = log.log_end();
  view.last_stable_offset = log.last_stable_offset(log.log_end());
  view.epochs = log.epochs().lines();
  BytesBuffer bytes;
  log.producers().encode_snapshot(bytes);
  view.producers = std::string(bytes.view().text());
  return view;
}

std::string describe(const LogView& view) {
  std::string text = "[" + std::to_string(view.log_start.value()) + ", " + std::to_string(view.log_end.value()) +
                     ") stable to " + std::to_string(view.last_stable_offset.value()) + ", aborted";
  for (const AbortedTransaction& transaction : view.aborted) {
    text +=
        " " + std::to_string(transaction.first_offset.value()) + "-" + std::to_string(transaction.last_offset.value());
  }
  text += ", epochs";
  for (const EpochStart& line : view.epochs) {
    text += " " + std::to_string(line.epoch.value()) + "@" + std::to_string(line.start_offset.value());
  }
  text += ", by time";
  for (const auto& found : view.by_time) text += " " + (found ? std::to_string(found->value()) : std::string("none"));
  text += ", producers " + hex_encode(BytesView::of(view.producers)) + ", values";
  for (const auto& [offset, value] : view.values) text += " " + std::to_string(offset) + ":" + value;
  return text;
}

// --- Writing

RecordedLog::RecordedLog(const LogSettings& settings, uint64_t seed)
    : world(seed, settings, recovery_testing::small_journal()), settings_(settings) {
  Log& healthy = world.create("sound");
  for (int i = 0; i < 3; ++i) world.append(healthy, {"sound " + std::to_string(i)});
  world.create();
  healthy_ = *LogView::of(world, healthy, {});
  checkpoint();
  note(0);
}

void RecordedLog::append(const std::vector<std::string>& values, const ProducerFields& producer_fields) {
  world.wall = world.wall + Duration::from_ms(10);
  times_.push_back(world.wall);
  const Offset base = log().segments.active().base();
  const auto start = static_cast<size_t>(log().segments.active().size());
  world.append(log(), values, producer_fields);
  note(log().segments.active().base() == base ? start : 0);
}

void RecordedLog::produce(int64_t id, const std::vector<std::string>& values, bool transactional) {
  int32_t& sequence = sequences_[id];
  append(values, {.id = ProducerId(id),
                  .epoch = ProducerEpoch(0),
                  .sequence = Sequence(sequence),
                  .transactional = transactional});
  sequence += static_cast<int32_t>(values.size());
}

void RecordedLog::end_transaction(int64_t id, bool commit) {
  world.wall = world.wall + Duration::from_ms(10);
  const Offset base = log().segments.active().base();
  const auto start = static_cast<size_t>(log().segments.active().size());
  world.end_transaction(log(), commit, ProducerId(id), ProducerEpoch(0));
  note(log().segments.active().base() == base ? start : 0);
}

void RecordedLog::truncate(Offset end) {
  world.truncate(log(), end);
  std::erase_if(batch_records_,
                [&](const BatchRecord& batch_record) { return batch_record.view.log_end > log().log_end(); });
  for (auto& [id, sequence] : sequences_) {
    const auto producer = log().producers().find(ProducerId(id));
    sequence = producer.has_value() ? producer->last_sequence.value() + 1 : 0;
  }
}

void RecordedLog::checkpoint() {
  recovery_testing::checkpoint(world);
  acknowledged_end_ = log().log_end();
}

void RecordedLog::sync() {
  world.directory().sync();
  world.run_jobs();
  ASSERT_EQ(log().durable_end(), log().log_end());
  acknowledged_end_ = log().log_end();
}

void RecordedLog::stop() {
  recovery_testing::stop(world);
  acknowledged_end_ = log().log_end();
}

void RecordedLog::reset_baseline() {
  checkpoint();
  batch_records_.clear();
  note(static_cast<size_t>(log().segments.active().size()));
  past_.files.clear();
  for (auto& [path, bytes] : image().files) {
    if (path.starts_with(kPartitionDirectory) && path.ends_with(kLogSuffix))
      past_.files.emplace(path, std::move(bytes));
  }
}

std::vector<Timestamp> RecordedLog::sample_timestamps() const {
  if (times_.empty()) return {};
  return {times_.front(), times_[times_.size() / 2], times_.back()};
}

void RecordedLog::note(size_t start) {
  BatchRecord batch_record{.path = std::string(kPartitionDirectory) + log().segments.active().file_name(),
                           .start = start,
                           .bytes = {},
                           .times = sample_timestamps(),
                           .view = {}};
  const auto file = read_whole_file(world.disk, batch_record.path, size_t{1} << 24);
  ASSERT_TRUE(file.ok());
  batch_record.bytes = std::string(file->view().text().substr(start));
  auto view = LogView::of(world, log(), batch_record.times);
  ASSERT_TRUE(view.has_value()) << log().failure_reason();
  batch_record.view = std::move(*view);
  batch_records_.push_back(std::move(batch_record));
}

std::optional<Offset> RecordedLog::intact_end(const DiskImage& image) const {
  const auto has = [&](const std::string& path, std::string_view bytes, size_t start) {
    const auto file = image.files.find(path);
    if (file == image.files.end() || file->second.size() < start) return bytes.empty() && start == 0;
    return std::string_view(file->second).substr(start, bytes.size()) == bytes;
  };
  for (const auto& [path, bytes] : past_.files) {
    if (!has(path, bytes, 0)) return std::nullopt;
  }
  std::optional<Offset> end;
  for (const BatchRecord& batch_record : batch_records_) {
    if (!has(batch_record.path, batch_record.bytes, batch_record.start)) break;
    end = batch_record.view.log_end;
  }
  return end;
}

// --- What is found

void RecordedLog::expect_healthy(LogWorld& again) const {
  Log& healthy = again.load("sound");
  ASSERT_EQ(text(healthy.state()), "ready") << healthy.failure_reason();
  const auto view = LogView::of(again, healthy, {});
  ASSERT_TRUE(view.has_value()) << healthy.failure_reason();
  EXPECT_EQ(view->values, healthy_.values);
  EXPECT_EQ(view->log_end, healthy_.log_end);
}

Found RecordedLog::start_on(const DiskImage& image) {
  // With the seed of `world`, its journal would use the same salts again.
  LogWorld again(1007, settings_, recovery_testing::small_journal());
  image.write_to(again.disk);
  again.wall = world.wall;
  again.epoch = world.epoch;
  const auto started = again.start();
  EXPECT_TRUE(started.ok());
  if (!started.ok()) return {Found::quarantined, Offset(-1), "the directory does not start"};
  expect_healthy(again);

  Log& log = again.load();
  std::optional<LogView> view;
  if (log.state() == LogState::ready) {
    const auto batch_record =
        std::find_if(batch_records_.begin(), batch_records_.end(),
                     [&](const BatchRecord& record) { return record.view.log_end == log.log_end(); });
    EXPECT_NE(batch_record, batch_records_.end()) << "ends at " << log.log_end().value() << ", inside a batch";
    if (batch_record == batch_records_.end()) return {Found::served, log.log_end(), ""};
    view = LogView::of(again, log, batch_record->times);
    if (view.has_value()) {
      EXPECT_EQ(*view, batch_record->view)
          << "\nfound   " << describe(*view) << "\nwritten " << describe(batch_record->view);
      std::string lines = again.lines.text();
      expect_appends_continue(again, view->values);
      expect_healthy(again);
      return {Found::served, view->log_end, "", std::move(lines)};
    }
  }
  EXPECT_EQ(text(log.state()), "quarantined") << log.failure_reason();
  EXPECT_EQ(log.reader.read({.offset = log.log_start(), .end = log.log_end(), .size_max = 1}).error(),
            LogError::quarantined);
  EXPECT_EQ(again.try_append(log, {"x"}).error(), LogError::quarantined);
  return {Found::quarantined, Offset(-1), log.failure_reason()};
}

void RecordedLog::expect_appends_continue(LogWorld& again, std::map<int64_t, std::string> expected) {
  const auto load = [&]() -> Log& { return again.load(); };
  Log* log = &load();
  for (const ProducerView& producer : log->producers().producers()) {
    if (producer.last_sequence < Sequence(0)) continue;
    const auto appended = again.append(*log, {"next"},
                                       {.id = producer.producer_id,
                                        .epoch = producer.epoch,
                                        .sequence = Sequence(producer.last_sequence.value() + 1),
                                        .transactional = producer.transaction_first_offset.has_value()});
    EXPECT_FALSE(appended.duplicate);
    expected[appended.first_offset.value()] = "next";
  }
  expected[again.append(*log, {"and on"}).first_offset.value()] = "and on";
  again.run_until_idle();
  again.crash();
  log = &load();
  ASSERT_EQ(text(log->state()), "ready") << log->failure_reason();
  EXPECT_EQ(again.read(*log).values, expected);
}

}  // namespace ottla::log_testing
