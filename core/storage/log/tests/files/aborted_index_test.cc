#include "core/storage/log/files/aborted_index.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>

#include "core/foundation/model/limits/log.h"
#include "core/storage/log/tests/files/log_files_testing.h"

namespace ottla {
namespace {

using log_testing::encoded;
using log_testing::error_of;
using log_testing::golden_file;

constexpr Offset kAbortedBase{1000};

std::vector<AbortedTransaction> entries_of(const AbortedIndex& index) {
  std::vector<AbortedTransaction> entries;
  for (size_t i = 0; i < index.count(); ++i) entries.push_back(index.at(i));
  return entries;
}

AbortedTransaction aborted(int64_t producer, int64_t first, int64_t last, int64_t stable) {
  return {ProducerId(producer), Offset(first), Offset(last), Offset(stable)};
}

TEST(AbortedIndex, finds_the_transactions_that_touch_a_range) {
  AbortedIndex index;
  index.append(aborted(1, 990, 1010, 995));
  index.append(aborted(2, 995, 1020, 1021));
  index.append(aborted(3, 1030, 1040, 1041));
  std::vector<AbortedTransaction> found;
  EXPECT_TRUE(index.collect(Offset(1000), Offset(1005), found));
  EXPECT_EQ(found, (std::vector{index.at(0), index.at(1)}));

  found.clear();
  EXPECT_TRUE(index.collect(Offset(1011), Offset(1021), found));
  EXPECT_EQ(found, (std::vector{index.at(1)}));

  found.clear();
  EXPECT_FALSE(index.collect(Offset(1041), Offset(1050), found))
      << "an open transaction may still be aborted in a later segment";
  EXPECT_TRUE(found.empty());

  found.clear();
  EXPECT_TRUE(index.collect(Offset(1040), Offset(1041), found));
  EXPECT_EQ(found, (std::vector{index.at(2)}));
}

TEST(AbortedIndex, forgets_markers_that_are_truncated) {
  AbortedIndex index;
  index.append(aborted(1, 990, 1010, 995));
  index.append(aborted(2, 995, 1020, 1021));
  EXPECT_DEATH(index.append(aborted(3, 995, 1020, 1021)), "last_offset");
  index.truncate(Offset(1021));
  EXPECT_EQ(index.count(), 2u);
  index.truncate(Offset(1020));
  EXPECT_EQ(entries_of(index), (std::vector{aborted(1, 990, 1010, 995)}));
}

TEST(AbortedIndex, reads_and_writes_kafkas_bytes) {
  const auto golden = golden_file("aborted-index");
  const auto index = AbortedIndex::decode(Offset(100), Offset(131), BytesView::of(golden.bytes));
  ASSERT_TRUE(index.ok()) << error_of(index);
  std::vector<AbortedTransaction> expected;
  for (const auto& entry : golden.expected["entries"]) {
    expected.push_back(
        aborted(entry["producerId"], entry["firstOffset"], entry["lastOffset"], entry["lastStableOffset"]));
  }
  EXPECT_EQ(entries_of(*index), expected);
  EXPECT_EQ(encoded(*index), golden.bytes);
  EXPECT_EQ(index->encoded_size(), golden.bytes.size());
}

TEST(AbortedIndex, rejects_impossible_entries) {
  const auto decode = [](const std::vector<AbortedTransaction>& entries) {
    std::string bytes;
    for (const AbortedTransaction& entry : entries) {
      AbortedIndex single;
      single.append(entry);
      bytes += encoded(single);
    }
    return error_of(AbortedIndex::decode(kAbortedBase, Offset(2000), BytesView::of(bytes)));
  };
  const AbortedTransaction good = aborted(1, 990, 1010, 995);
  EXPECT_EQ(decode({good}), "accepted");
  EXPECT_EQ(decode({good, good}), text(FormatError::not_ascending));
  EXPECT_EQ(decode({good, aborted(1, 1020, 1021, 1021), aborted(2, 1000, 1015, 1016)}),
            text(FormatError::not_ascending));
  EXPECT_EQ(decode({aborted(1, 990, 999, 995)}), text(FormatError::beyond_log))
      << "the marker lies in the segment before";
  EXPECT_EQ(decode({aborted(1, 990, 2000, 995)}), text(FormatError::beyond_log));
  EXPECT_EQ(decode({aborted(-1, 990, 1010, 995)}), text(FormatError::bad_number));
  EXPECT_EQ(decode({aborted(1, -1, 1010, 995)}), text(FormatError::bad_number));
  EXPECT_EQ(decode({aborted(1, 990, 1010, 1012)}), text(FormatError::bad_number));
  EXPECT_EQ(decode({aborted(1, 990, 1010, -1)}), text(FormatError::bad_number));

  AbortedIndex index;
  index.append(good);
  std::string bytes = encoded(index);
  std::swap(bytes[10], bytes[18]);
  bytes[10] = '\x7f';
  EXPECT_FALSE(AbortedIndex::decode(kAbortedBase, Offset(2000), BytesView::of(bytes)).ok())
      << "it ends before it begins";
  bytes = encoded(index);
  bytes[1] = 1;
  EXPECT_EQ(error_of(AbortedIndex::decode(kAbortedBase, Offset(2000), BytesView::of(bytes))),
            text(FormatError::bad_version));
  EXPECT_EQ(error_of(AbortedIndex::decode(
                kAbortedBase, Offset(2000),
                BytesView(std::make_unique_for_overwrite<uint8_t[]>(limits::kAbortedIndexSizeMax + 1).get(),
                          limits::kAbortedIndexSizeMax + 1))),
            text(FormatError::too_large));
}

TEST(AbortedIndex, is_rejected_or_read_unchanged_when_truncated_or_flipped_anywhere) {
  AbortedIndex index;
  index.append(aborted(1, 990, 1010, 995));
  index.append(aborted(2, 995, 1020, 1021));
  const std::string bytes = encoded(index);
  const auto read = [](BytesView view) { return AbortedIndex::decode(kAbortedBase, Offset(2000), view); };
  log_testing::expect_truncations_within_entries_rejected(bytes, AbortedIndex::kEntrySize, read);
  const auto write = [](const AbortedIndex& value) { return encoded(value); };
  EXPECT_GT(log_testing::flips_rejected_or_round_trip(bytes, read, write), bytes.size() * 8 / 4);
}

}  // namespace
}  // namespace ottla
