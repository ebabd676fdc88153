#include "core/coordinators/share/snapshot.h"

#include <gtest/gtest.h>

#include "core/coordinators/share/truncation.h"
#include "core/foundation/base/hex.h"
#include "core/foundation/model/limits/shares.h"

namespace ottla::share_snapshot_test {
namespace {

ShareSnapshot example() {
  return {.next = Offset(1000),
          .leader_epoch = LeaderEpoch(3),
          .unfinished = {{Offset(980), Offset(981), 5, DeadLetterCause::exhausted}, {Offset(990), Offset(1000), 1}},
          .dead_count = 7,
          .dead_letter_problem = "no",
          .epochs = {{LeaderEpoch(3), Offset(900)}}};
}

TEST(ShareSnapshot, has_golden_bytes) {
  for (const auto& [snapshot, hex] :
       {std::pair(example(), "d00f060e040014061202220206c801046e6f"), std::pair(ShareSnapshot(), "010100000000")}) {
    EXPECT_EQ(hex_encode(BytesView::of(encode_share_snapshot(snapshot))), hex);
    EXPECT_EQ(decode_share_snapshot(hex_decode(hex)->view().text()), snapshot);
  }
}

TEST(ShareSnapshot, is_refused_with_missing_or_further_bytes) {
  const std::string bytes = encode_share_snapshot(example());
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(decode_share_snapshot(bytes.substr(0, size))) << size;
  EXPECT_FALSE(decode_share_snapshot(bytes + '\0'));
}

TEST(ShareSnapshot, is_refused_with_a_range_that_is_empty_or_outside_the_delivered_offsets) {
  const auto is_accepted = [](const std::string& range) {
    return decode_share_snapshot(hex_decode("0a000002" + range + "060000")->view().text()).has_value();
  };
  EXPECT_TRUE(is_accepted("000a"));
  for (const char* range : {"0000", "000c", "0102"}) EXPECT_FALSE(is_accepted(range)) << range;
}

TEST(ShareSnapshot, takes_three_bytes_for_a_range_at_any_offset) {
  ShareSnapshot snapshot{.next = Offset(INT64_MAX / 2)};
  for (size_t i = 0; i < limits::kShareRangesMax; ++i, snapshot.next += 2)
    snapshot.unfinished.push_back({snapshot.next, snapshot.next + 1, 5});
  const std::string bytes = encode_share_snapshot(snapshot);
  EXPECT_LT(bytes.size(), 3 * limits::kShareRangesMax + 20);
  EXPECT_EQ(decode_share_snapshot(bytes), snapshot);
}

TEST(ShareSnapshot, has_a_lag_without_the_records_that_retention_took) {
  EXPECT_EQ(backlog_of(example(), Offset(0), Offset(1100)).lag(), 111);
  EXPECT_EQ(backlog_of(example(), Offset(995), Offset(1100)).lag(), 105);
  EXPECT_EQ(backlog_of(example(), Offset(1060), Offset(1100)).lag(), 40);
}

using Lines = std::vector<std::pair<int32_t, int64_t>>;

// The last leader of `saved` has delivered up to `next`, and a leader with the log `loaded` takes over.
int64_t divergence(const Lines& saved, int64_t next, const Lines& loaded) {
  const auto log_of = [](const Lines& lines) {
    LeaderEpochs log;
    for (const auto& [epoch, start] : lines) log.assign(LeaderEpoch(epoch), Offset(start));
    return log;
  };
  const ShareSnapshot snapshot{.next = Offset(next),
                               .leader_epoch = log_of(saved).latest(),
                               .epochs = epochs_below(Offset(next), log_of(saved))};
  return divergence_offset(snapshot, log_of(loaded)).value();
}

TEST(ShareTruncation, keeps_everything_after_a_clean_election) {
  EXPECT_EQ(divergence({{1, 0}, {2, 5}}, 12, {{1, 0}, {2, 5}, {3, 20}}), 12);
  EXPECT_EQ(divergence({{1, 0}, {2, 12}}, 12, {{1, 0}, {3, 12}}), 12) << "epoch 2 has no records";
  EXPECT_EQ(divergence({{1, 0}, {3, 20}}, 12, {{1, 0}, {2, 5}, {3, 20}, {4, 30}}), 12) << "compaction hid epoch 2";
}

TEST(ShareTruncation, finds_where_the_logs_diverge) {
  EXPECT_EQ(divergence({{1, 0}, {2, 5}}, 12, {{1, 0}, {2, 5}, {3, 8}}), 8);
  EXPECT_EQ(divergence({{1, 0}, {2, 5}}, 12, {{1, 0}, {3, 10}}), 5) << "the leader has missed an epoch";
  EXPECT_EQ(divergence({{1, 0}, {2, 5}, {3, 11}}, 12, {{1, 0}, {4, 10}}), 5) << "it has missed two";
  EXPECT_EQ(divergence({{1, 0}, {3, 9}}, 12, {{1, 0}, {2, 4}, {4, 20}}), 4) << "each has an epoch of its own";
  EXPECT_EQ(divergence({{2, 12}}, 12, {{1, 0}, {3, 7}}), 7) << "retention had emptied the first log";
}

}  // namespace
}  // namespace ottla::share_snapshot_test
