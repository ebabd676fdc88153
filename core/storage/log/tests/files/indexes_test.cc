// The offset index and the time index: their lookups, Kafka's bytes, and what they reject.
#include <gtest/gtest.h>
#include <rapidcheck.h>

#include "core/foundation/model/limits/log.h"
#include "core/storage/log/files/offset_index.h"
#include "core/storage/log/files/time_index.h"
#include "core/storage/log/tests/files/log_files_testing.h"

namespace ottla {
namespace {

using log_testing::encoded;
using log_testing::error_of;
using log_testing::golden_file;

constexpr Offset kBase{1000};

OffsetIndex offset_index(const std::vector<std::pair<int64_t, int64_t>>& entries, Offset base = kBase) {
  OffsetIndex index(base);
  for (const auto& [offset, position] : entries) index.append(Offset(offset), position);
  return index;
}
std::vector<IndexEntry> entries_of(const OffsetIndex& index) {
  std::vector<IndexEntry> entries;
  for (size_t i = 0; i < index.count(); ++i) entries.push_back(index.at(i));
  return entries;
}
std::vector<TimeEntry> entries_of(const TimeIndex& index) {
  std::vector<TimeEntry> entries;
  for (size_t i = 0; i < index.count(); ++i) entries.push_back(index.at(i));
  return entries;
}

TEST(OffsetIndex, returns_the_last_entry_at_or_below) {
  const OffsetIndex index = offset_index({{1009, 4100}, {1025, 9000}, {1400, 13'000}});
  EXPECT_EQ(index.floor(Offset(0)), (IndexEntry{kBase, 0}));
  EXPECT_EQ(index.floor(Offset(1008)), (IndexEntry{kBase, 0}));
  EXPECT_EQ(index.floor(Offset(1009)), (IndexEntry{Offset(1009), 4100}));
  EXPECT_EQ(index.floor(Offset(1399)), (IndexEntry{Offset(1025), 9000}));
  EXPECT_EQ(index.floor(Offset(INT64_MAX)), (IndexEntry{Offset(1400), 13'000}));
  EXPECT_EQ(index.floor_position(4099), (IndexEntry{kBase, 0}));
  EXPECT_EQ(index.floor_position(4100), (IndexEntry{Offset(1009), 4100}));
  EXPECT_EQ(index.floor_position(INT64_MAX), (IndexEntry{Offset(1400), 13'000}));
}

TEST(OffsetIndex, forgets_batches_that_are_truncated) {
  OffsetIndex index = offset_index({{1009, 4100}, {1025, 9000}, {1400, 13'000}});
  index.truncate(13'001);
  EXPECT_EQ(index.count(), 3u);
  index.truncate(9000);
  EXPECT_EQ(entries_of(index), (std::vector<IndexEntry>{{Offset(1009), 4100}}));
  index.append(Offset(1025), 9000);
  index.truncate(0);
  EXPECT_EQ(index.count(), 0u);
}

TEST(OffsetIndex, takes_only_rising_entries_that_fit_int32) {
  OffsetIndex index = offset_index({{1009, 4100}});
  EXPECT_DEATH(index.append(Offset(1009), 5000), "relative_offset");
  EXPECT_DEATH(index.append(Offset(1010), 4100), "position");
  EXPECT_DEATH(index.append(Offset(999), 5000), "relative");
  EXPECT_DEATH(index.append(kBase + (int64_t{INT32_MAX} + 1), 5000), "relative");
  EXPECT_DEATH(index.append(Offset(1010), int64_t{INT32_MAX} + 1), "position");
  index.append(kBase + int64_t{INT32_MAX}, INT32_MAX);
  EXPECT_EQ(index.at(1), (IndexEntry{kBase + int64_t{INT32_MAX}, INT32_MAX}));
}

TEST(OffsetIndex, reads_and_writes_kafkas_bytes) {
  for (const char* name : {"offset-index", "offset-index-preallocated"}) {
    const auto golden = golden_file(name);
    const Offset base(golden.expected["baseOffset"]);
    const auto index = OffsetIndex::decode(base, int64_t{1} << 31, BytesView::of(golden.bytes));
    ASSERT_TRUE(index.ok()) << error_of(index);
    std::vector<IndexEntry> expected;
    for (const auto& entry : golden.expected["entries"])
      expected.push_back({Offset(entry["offset"]), entry["position"]});
    EXPECT_EQ(entries_of(*index), expected);
    EXPECT_EQ(encoded(*index), golden_file("offset-index").bytes);
    EXPECT_EQ(index->encoded_size(), golden_file("offset-index").bytes.size());
  }
}

TEST(OffsetIndex, of_zeros_is_empty) {
  const auto index = OffsetIndex::decode(kBase, 0, BytesView::of(std::string(10'240, '\0')));
  ASSERT_TRUE(index.ok());
  EXPECT_EQ(index->count(), 0u);
}

TEST(OffsetIndex, rejects_impossible_entries) {
  const auto decode = [](const std::string& bytes, int64_t log_size = 10'000) {
    return error_of(OffsetIndex::decode(kBase, log_size, BytesView::of(bytes)));
  };
  const std::string good = encoded(offset_index({{1009, 4100}, {1025, 9000}}));
  EXPECT_EQ(decode(good), "accepted");
  EXPECT_EQ(decode(good, 9000), text(FormatError::beyond_log));
  EXPECT_EQ(decode(good.substr(1)), text(FormatError::size_mismatch));
  EXPECT_EQ(decode(good.substr(8) + good.substr(0, 8)), text(FormatError::not_ascending));
  EXPECT_EQ(decode(good + good.substr(8)), text(FormatError::not_ascending));
  EXPECT_EQ(decode(std::string(8, '\0') + good), "accepted") << "the first entry may be all zeros";
  EXPECT_EQ(decode(good + std::string(8, '\0') + good), text(FormatError::not_ascending)) << "zeros in the middle";
  EXPECT_EQ(decode("\x80" + good.substr(1)), text(FormatError::bad_number));
  EXPECT_EQ(error_of(OffsetIndex::decode(Offset(INT64_MAX), 10'000, BytesView::of(good))),
            text(FormatError::bad_number));
  EXPECT_EQ(decode(std::string(limits::kIndexFileSizeMax + 8, '\0')), text(FormatError::too_large));
}

TEST(OffsetIndex, survives_a_round_trip_and_finds_what_a_scan_finds) {
  EXPECT_TRUE(rc::check([] {
    OffsetIndex index(kBase);
    std::vector<IndexEntry> model;
    IndexEntry last{kBase, 0};
    for (int i = *rc::gen::inRange(0, 40); i > 0; --i) {
      last = {last.offset + *rc::gen::inRange(1, 9), last.position + *rc::gen::inRange(61, 5000)};
      index.append(last.offset, last.position);
      model.push_back(last);
    }
    const std::string bytes = encoded(index);
    const std::string padded = bytes + std::string(8 * *rc::gen::inRange(0, 5), '\0');
    const auto again = OffsetIndex::decode(kBase, last.position + 1, BytesView::of(padded));
    RC_ASSERT(again.ok());
    RC_ASSERT(entries_of(*again) == model);

    const Offset target = kBase + *rc::gen::inRange(-2, 400);
    IndexEntry expected{kBase, 0};
    for (const IndexEntry& entry : model) {
      if (entry.offset <= target) expected = entry;
    }
    RC_ASSERT(again->floor(target) == expected);
    const int64_t position = *rc::gen::inRange(0, 100'000);
    index.truncate(position);
    std::erase_if(model, [&](const IndexEntry& entry) { return entry.position >= position; });
    RC_ASSERT(entries_of(index) == model);
  }));
}

TimeEntry time(int64_t ms, int64_t offset) { return {Timestamp::from_ms(ms), Offset(offset)}; }

TimeIndex time_index(const std::vector<TimeEntry>& entries, Offset base = kBase) {
  TimeIndex index(base);
  for (const TimeEntry& entry : entries) index.append_if_later(entry.timestamp, entry.offset);
  return index;
}

TEST(TimeIndex, returns_the_last_entry_before_a_time) {
  const TimeIndex index = time_index({time(50, 1003), time(70, 1010), time(71, 1030)});
  const TimeEntry none{Timestamp::none(), kBase};
  EXPECT_EQ(index.before(Timestamp::from_ms(50)), none);
  EXPECT_EQ(index.before(Timestamp::from_ms(51)), time(50, 1003));
  EXPECT_EQ(index.before(Timestamp::from_ms(71)), time(70, 1010));
  EXPECT_EQ(index.before(Timestamp::from_ms(INT64_MAX)), time(71, 1030));
  EXPECT_EQ(index.last(), time(71, 1030));
  EXPECT_EQ(TimeIndex(kBase).last(), none);
}

TEST(TimeIndex, takes_only_entries_with_a_later_time_and_offset) {
  const TimeIndex index = time_index({time(50, 1003), time(50, 1004), time(49, 1005), time(60, 1003), time(60, 1006)});
  EXPECT_EQ(entries_of(index), (std::vector<TimeEntry>{time(50, 1003), time(60, 1006)}));
  EXPECT_EQ(time_index({{Timestamp::none(), Offset(1003)}}).count(), 0u)
      << "a record without a timestamp makes no entry";
  EXPECT_EQ(entries_of(time_index({time(0, 1000)})), (std::vector<TimeEntry>{time(0, 1000)}));
}

TEST(TimeIndex, forgets_what_is_truncated) {
  TimeIndex index = time_index({time(50, 1003), time(70, 1010), time(71, 1030)});
  index.truncate(Offset(1031));
  EXPECT_EQ(index.count(), 3u);
  index.truncate(Offset(1010));
  EXPECT_EQ(entries_of(index), (std::vector<TimeEntry>{time(50, 1003)}));
}

TEST(TimeIndex, reads_and_writes_kafkas_bytes) {
  for (const char* name : {"time-index", "time-index-preallocated"}) {
    const auto golden = golden_file(name);
    const Offset base(golden.expected["baseOffset"]);
    const auto index = TimeIndex::decode(base, base + (int64_t{1} << 31), BytesView::of(golden.bytes));
    ASSERT_TRUE(index.ok()) << error_of(index);
    std::vector<TimeEntry> expected;
    for (const auto& entry : golden.expected["entries"]) expected.push_back(time(entry["timestamp"], entry["offset"]));
    EXPECT_EQ(entries_of(*index), expected);
    EXPECT_EQ(encoded(*index), golden_file("time-index").bytes);
    EXPECT_EQ(index->encoded_size(), golden_file("time-index").bytes.size());
  }
}

TEST(TimeIndex, rejects_impossible_entries) {
  const auto decode = [](const std::string& bytes, Offset end = Offset(2000)) {
    return error_of(TimeIndex::decode(kBase, end, BytesView::of(bytes)));
  };
  const std::string good = encoded(time_index({time(50, 1003), time(70, 1010)}));
  EXPECT_EQ(decode(good), "accepted");
  EXPECT_EQ(decode(good, Offset(1010)), text(FormatError::beyond_log));
  EXPECT_EQ(decode(good.substr(4)), text(FormatError::size_mismatch));
  EXPECT_EQ(decode(good.substr(12) + good.substr(0, 12)), text(FormatError::not_ascending));
  EXPECT_EQ(decode("\xff" + good.substr(1)), text(FormatError::bad_number));
  EXPECT_EQ(decode(good.substr(0, 8) + "\x80" + good.substr(9)), text(FormatError::bad_number));
  EXPECT_EQ(decode(std::string(limits::kIndexFileSizeMax / 12 * 12 + 12, '\0')), text(FormatError::too_large));
}

TEST(TimeIndex, survives_a_round_trip_and_finds_what_a_scan_finds) {
  EXPECT_TRUE(rc::check([] {
    TimeIndex index(kBase);
    std::vector<TimeEntry> model;
    Offset offset = kBase;
    for (int i = *rc::gen::inRange(0, 40); i > 0; --i) {
      const TimeEntry entry = time(*rc::gen::inRange(-1, 500), offset.value());
      index.append_if_later(entry.timestamp, entry.offset);
      if (entry.timestamp > (model.empty() ? Timestamp::none() : model.back().timestamp)) model.push_back(entry);
      offset += *rc::gen::inRange(1, 9);
    }
    const std::string padded = encoded(index) + std::string(12 * *rc::gen::inRange(0, 5), '\0');
    const auto again = TimeIndex::decode(kBase, offset + 1, BytesView::of(padded));
    RC_ASSERT(again.ok());
    // A single entry for time 0 at the base is all zeros, and reads as an empty index.
    const bool is_all_zeros = model.size() == 1 && model[0] == time(0, kBase.value());
    RC_ASSERT(is_all_zeros || entries_of(*again) == model);

    const Timestamp target = Timestamp::from_ms(*rc::gen::inRange(-1, 510));
    TimeEntry expected{Timestamp::none(), kBase};
    for (const TimeEntry& entry : model) {
      if (entry.timestamp < target) expected = entry;
    }
    RC_ASSERT(index.before(target) == expected);
  }));
}

// A truncation between two entries does not show in the file itself, nor does a flipped bit that makes another valid
// index. The checksums in the side file are there for that.
TEST(Indexes, are_rejected_or_read_unchanged_when_truncated_or_flipped_anywhere) {
  const std::string offsets = encoded(offset_index({{1009, 4100}, {1025, 9000}, {1400, 13'000}}));
  const std::string times = encoded(time_index({time(50, 1003), time(70, 1010), time(71, 1030)}));
  const auto read_offsets = [](BytesView bytes) { return OffsetIndex::decode(kBase, 20'000, bytes); };
  const auto read_times = [](BytesView bytes) { return TimeIndex::decode(kBase, Offset(2000), bytes); };
  log_testing::expect_truncations_within_entries_rejected(offsets, OffsetIndex::kEntrySize, read_offsets);
  log_testing::expect_truncations_within_entries_rejected(times, TimeIndex::kEntrySize, read_times);

  const auto write = [](const auto& value) { return encoded(value); };
  EXPECT_GT(log_testing::flips_rejected_or_round_trip(offsets, read_offsets, write), offsets.size() * 8 / 2);
  EXPECT_GT(log_testing::flips_rejected_or_round_trip(times, read_times, write), times.size() * 8 / 4);
}

}  // namespace
}  // namespace ottla
