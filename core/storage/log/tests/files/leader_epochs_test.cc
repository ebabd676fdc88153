#include "core/storage/log/files/leader_epochs.h"

#include <gtest/gtest.h>

#include <sstream>

#include "core/foundation/model/limits/log.h"
#include "core/storage/log/tests/files/log_files_testing.h"

namespace ottla {
namespace {

using log_testing::encoded;
using log_testing::error_of;
using log_testing::golden_file;

EpochStart epoch_start(int32_t epoch, int64_t start) { return {LeaderEpoch(epoch), Offset(start)}; }
EpochEnd epoch_end(int32_t epoch, int64_t offset) { return {LeaderEpoch(epoch), Offset(offset)}; }
LeaderEpochs epochs(const std::vector<EpochStart>& lines) {
  LeaderEpochs result;
  for (const EpochStart& at : lines) result.assign(at.epoch, at.start_offset);
  EXPECT_EQ(result.lines(), lines);
  return result;
}
FormatResult<LeaderEpochs> decode_bytes(BytesView bytes) { return LeaderEpochs::decode(bytes); }
FormatResult<LeaderEpochs> decode_epochs(std::string_view text) { return decode_bytes(BytesView::of(text)); }

TEST(LeaderEpochs, remember_where_each_epoch_began) {
  LeaderEpochs log;
  EXPECT_TRUE(log.empty());
  EXPECT_EQ(log.latest(), kNoLeaderEpoch);
  EXPECT_TRUE(log.assign(LeaderEpoch(2), Offset(10)));
  EXPECT_FALSE(log.assign(LeaderEpoch(2), Offset(15))) << "the epoch continues";
  EXPECT_TRUE(log.assign(LeaderEpoch(5), Offset(20)));
  EXPECT_EQ(log.lines(), (std::vector{epoch_start(2, 10), epoch_start(5, 20)}));
  EXPECT_EQ(log.latest(), LeaderEpoch(5));
  EXPECT_EQ(log.at(Offset(9)), kNoLeaderEpoch);
  EXPECT_EQ(log.at(Offset(10)), LeaderEpoch(2));
  EXPECT_EQ(log.at(Offset(19)), LeaderEpoch(2));
  EXPECT_EQ(log.at(Offset(1000)), LeaderEpoch(5));
}

TEST(LeaderEpochs, keep_the_newer_of_two_lines_that_contradict) {
  LeaderEpochs log = epochs({epoch_start(1, 0), epoch_start(3, 10), epoch_start(4, 20)});
  EXPECT_TRUE(log.assign(LeaderEpoch(3), Offset(12)));
  EXPECT_EQ(log.lines(), (std::vector{epoch_start(1, 0), epoch_start(3, 12)}))
      << "an older epoch appends: 4 never led here";
  EXPECT_TRUE(log.assign(LeaderEpoch(7), Offset(12)));
  EXPECT_EQ(log.lines(), (std::vector{epoch_start(1, 0), epoch_start(7, 12)})) << "epoch 3 had written nothing";
  EXPECT_TRUE(log.assign(LeaderEpoch(9), Offset(0)));
  EXPECT_EQ(log.lines(), (std::vector{epoch_start(9, 0)}));
}

TEST(LeaderEpochs, know_where_an_epoch_ended) {
  const LeaderEpochs log = epochs({epoch_start(2, 10), epoch_start(5, 20), epoch_start(6, 30)});
  const Offset log_end(42);
  EXPECT_EQ(log.end_of(LeaderEpoch(6), log_end), epoch_end(6, 42));
  EXPECT_EQ(log.end_of(LeaderEpoch(5), log_end), epoch_end(5, 30));
  EXPECT_EQ(log.end_of(LeaderEpoch(4), log_end), epoch_end(2, 20)) << "nothing was written in epochs 3 and 4";
  EXPECT_EQ(log.end_of(LeaderEpoch(1), log_end), epoch_end(1, 10)) << "the records of epoch 1 are gone";
  EXPECT_EQ(log.end_of(LeaderEpoch(7), log_end), EpochEnd()) << "not known yet";
  EXPECT_EQ(log.end_of(kNoLeaderEpoch, log_end), EpochEnd());
  EXPECT_EQ(LeaderEpochs().end_of(LeaderEpoch(0), log_end), EpochEnd());
}

TEST(LeaderEpochs, are_truncated_with_the_log) {
  LeaderEpochs log = epochs({epoch_start(2, 10), epoch_start(5, 20), epoch_start(6, 30)});
  EXPECT_FALSE(log.truncate_end(Offset(31)));
  EXPECT_TRUE(log.truncate_end(Offset(30)));
  EXPECT_EQ(log.lines(), (std::vector{epoch_start(2, 10), epoch_start(5, 20)}));
  EXPECT_FALSE(log.truncate_start(Offset(10)));
  EXPECT_TRUE(log.truncate_start(Offset(15)));
  EXPECT_EQ(log.lines(), (std::vector{epoch_start(2, 15), epoch_start(5, 20)}));
  EXPECT_TRUE(log.truncate_start(Offset(20)));
  EXPECT_EQ(log.lines(), (std::vector{epoch_start(5, 20)}));
  EXPECT_TRUE(log.truncate_start(Offset(1000)));
  EXPECT_EQ(log.lines(), (std::vector{epoch_start(5, 1000)})) << "the latest epoch outlives its records";
  EXPECT_TRUE(log.truncate_end(Offset(0)));
  EXPECT_TRUE(log.empty());
}

TEST(LeaderEpochs, drop_the_oldest_line_when_there_are_too_many) {
  LeaderEpochs log;
  const auto count = static_cast<int32_t>(limits::kLeaderEpochsMax);
  for (int32_t i = 0; i < count; ++i) log.assign(LeaderEpoch(INT32_MAX - count + i), Offset(INT64_MAX - count + i));
  const std::string longest = encoded(log);
  EXPECT_LE(longest.size(), limits::kLeaderEpochFileSizeMax);
  EXPECT_EQ(*decode_epochs(longest), log);
  log.assign(LeaderEpoch(INT32_MAX), Offset(INT64_MAX));
  EXPECT_EQ(log.lines().size(), limits::kLeaderEpochsMax);
  EXPECT_EQ(log.lines().front().epoch, LeaderEpoch(INT32_MAX - count + 1));
}

TEST(LeaderEpochs, give_the_same_results_as_kafkas_cache) {
  LeaderEpochs log;
  size_t lookup_count = 0;
  for (const auto& fields : log_testing::golden_lines("epochs.tsv")) {
    std::istringstream words(fields[0]);
    std::string operation;
    words >> operation;
    if (operation == "start") {
      log = LeaderEpochs();
      continue;
    }
    int64_t a = 0, b = 0, c = 0;
    words >> a >> b >> c;
    if (operation == "assign") log.assign(LeaderEpoch(static_cast<int32_t>(a)), Offset(b));
    if (operation == "truncate_end") log.truncate_end(Offset(a));
    if (operation == "truncate_start") log.truncate_start(Offset(a));
    if (operation == "ask") {
      ++lookup_count;
      const EpochEnd result = log.end_of(LeaderEpoch(static_cast<int32_t>(a)), Offset(b));
      std::ostringstream actual;
      actual << result.epoch.value() << ' ' << result.end_offset.value() << ' ' << log.at(Offset(c)).value();
      ASSERT_EQ(actual.str(), fields[1]) << fields[0];
    }
    std::string lines;
    for (const EpochStart& at : log.lines()) {
      if (!lines.empty()) lines += ' ';
      lines += std::to_string(at.epoch.value()) + ":" + std::to_string(at.start_offset.value());
    }
    ASSERT_EQ(lines, fields[2]) << fields[0];
  }
  EXPECT_GT(lookup_count, 100u);
}

TEST(LeaderEpochs, read_and_write_kafkas_text) {
  for (const char* name : {"leader-epochs", "leader-epochs-empty"}) {
    const auto golden = golden_file(name);
    const auto log = decode_epochs(golden.bytes);
    ASSERT_TRUE(log.ok()) << error_of(log);
    std::vector<EpochStart> expected;
    for (const auto& entry : golden.expected["entries"])
      expected.push_back(epoch_start(entry["epoch"], entry["startOffset"]));
    EXPECT_EQ(log->lines(), expected);
    EXPECT_EQ(encoded(*log), golden.bytes);
  }
  EXPECT_EQ(error_of(decode_epochs(golden_file("leader-epochs-none").bytes)), text(FormatError::too_short))
      << "Kafka creates the file before it has anything to write; the log is empty too, so nothing is lost";
}

TEST(LeaderEpochs, are_rejected_if_the_text_cannot_be_right) {
  EXPECT_EQ(error_of(decode_epochs("0\n1\n3 17\n")), "accepted");
  EXPECT_EQ(error_of(decode_epochs("1\n1\n3 17\n")), text(FormatError::bad_version));
  EXPECT_EQ(error_of(decode_epochs("x\n1\n3 17\n")), text(FormatError::bad_text));
  EXPECT_EQ(error_of(decode_epochs("0\n-1\n")), text(FormatError::bad_number));
  EXPECT_EQ(error_of(decode_epochs("0\n2\n3 17\n")), text(FormatError::size_mismatch));
  EXPECT_EQ(error_of(decode_epochs("0\n99999999\n3 17\n")), text(FormatError::too_large));
  EXPECT_EQ(error_of(decode_epochs("0\n1\n3\n")), text(FormatError::bad_text));
  for (const char* bad : {"3  17", "3 17 ", " 3 17", "3 017", "+3 17", "-1 17", "3 -1", "2147483648 17",
                          "3 9223372036854775808", "3 17\r", "3 17 18", "3.0 17"}) {
    EXPECT_EQ(error_of(decode_epochs("0\n1\n" + std::string(bad) + "\n")), text(FormatError::bad_number)) << bad;
  }
  EXPECT_EQ(error_of(decode_epochs("0\n2\n3 17\n3 18\n")), text(FormatError::not_ascending));
  EXPECT_EQ(error_of(decode_epochs("0\n2\n3 17\n4 17\n")), text(FormatError::not_ascending));
  EXPECT_EQ(error_of(decode_epochs(std::string(limits::kLeaderEpochFileSizeMax + 1, '0'))),
            text(FormatError::too_large));
}

TEST(LeaderEpochs, are_rejected_if_the_text_is_truncated_or_a_flipped_bit_makes_it_invalid) {
  const std::string text = encoded(epochs({epoch_start(0, 0), epoch_start(3, 17), epoch_start(12, 9'000'000'000)}));
  log_testing::expect_truncations_rejected(text, decode_bytes);
  const size_t rejected = log_testing::flips_rejected_or_round_trip(
      text, decode_bytes, [](const LeaderEpochs& log) { return encoded(log); });
  EXPECT_GT(rejected, text.size() * 8 / 2) << "only a digit that became another one passes";
}

}  // namespace
}  // namespace ottla
