// The producer state that survives a restart: Kafka's snapshot, and the windows in our side file.
#include <gtest/gtest.h>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/limits/producers.h"
#include "core/storage/log/tests/files/log_files_testing.h"
#include "core/storage/log/tests/producer_testing.h"

namespace ottla {
namespace {

using log_testing::error_of;
using producer_testing::Partition;

std::string snapshot_of(const ProducerState& state) {
  return log_testing::written_by([&](BytesBuffer& out) { state.encode_snapshot(out); });
}
std::string windows_of(const ProducerState& state) {
  return log_testing::written_by([&](BytesBuffer& out) { state.encode_windows(out); });
}
FormatResult<ProducerState> read(const std::string& bytes, Offset offset = Offset(INT64_MAX)) {
  return ProducerState::decode_snapshot(offset, BytesView::of(bytes));
}

Partition busy() {
  Partition p;
  for (int i = 0; i < 7; ++i) {
    p.now = 100 + i;
    p.send(1, 0, i * 2, 2);
    p.send(2, 4, i, 1, true);
  }
  p.send(3, 1, 0, 1);
  p.now = 200;
  p.mark(3, 1, true);
  p.mark(4, 9, false, {.coordinator_epoch = 5});
  return p;
}

TEST(ProducerSnapshot, is_read_and_written_as_kafka_does) {
  for (const char* name : {"producer-snapshot", "producer-snapshot-empty"}) {
    const auto golden = log_testing::golden_file(name);
    const auto state = read(golden.bytes, Offset(200));
    ASSERT_TRUE(state.ok()) << error_of(state);
    std::vector<ProducerView> expected;
    for (const auto& entry : golden.expected["entries"]) {
      ProducerView view;
      view.producer_id = ProducerId(entry["producerId"]);
      view.epoch = ProducerEpoch(entry["epoch"]);
      view.last_sequence = Sequence(entry["lastSequence"]);
      view.last_offset = Offset(entry["lastOffset"]);
      view.last_timestamp = Timestamp::from_ms(entry["timestamp"]);
      view.coordinator_epoch = entry["coordinatorEpoch"];
      if (entry["transactionFirstOffset"] >= 0) view.transaction_first_offset = Offset(entry["transactionFirstOffset"]);
      expected.push_back(view);
    }
    EXPECT_EQ(state->producers(), expected);
    EXPECT_EQ(state->map_end(), Offset(200));
    EXPECT_EQ(producer_testing::sorted_by_producer(snapshot_of(*state)), golden.bytes);
  }
}

TEST(ProducerSnapshot, brings_back_last_batches_and_open_transactions) {
  Partition p = busy();
  const Offset open = *p.state.first_unstable_offset(p.end());
  Partition after;
  after.state = read(snapshot_of(p.state), p.end()).value();
  EXPECT_EQ(after.state.producers(), p.state.producers());
  EXPECT_EQ(after.end(), p.end());
  EXPECT_EQ(after.state.first_unstable_offset(after.end()), open);
  EXPECT_EQ(after.send(1, 0, 12, 2), "again 18-19");
  EXPECT_EQ(after.send(1, 0, 10, 2), "sequence out of order") << "Kafka's format has no room for more";
  EXPECT_EQ(p.send(1, 0, 10, 2), "again 15-16");
}

TEST(ProducerSnapshot, and_its_windows_hold_everything) {
  Partition p = busy();
  Partition after;
  after.state = read(snapshot_of(p.state), p.end()).value();
  const auto all = after.state.restore_windows(BytesView::of(windows_of(p.state)));
  ASSERT_TRUE(all.ok());
  EXPECT_TRUE(*all);
  for (const auto& [sequence, where] : {std::pair{4, "again 6-7"}, {6, "again 9-10"}, {12, "again 18-19"}}) {
    EXPECT_EQ(after.send(1, 0, sequence, 2), where);
    EXPECT_EQ(p.send(1, 0, sequence, 2), where);
  }
  EXPECT_EQ(after.send(1, 0, 2, 2), "sequence out of order");
  const auto time_of = [](const Partition& of) {
    return of.state.check(of.data(3, 1, 0, 1), BatchOrigin::client)->duplicate->timestamp;
  };
  EXPECT_EQ(time_of(after), Timestamp::from_ms(106)) << "the batch's time, not that of the marker after it";
  EXPECT_EQ(time_of(p), time_of(after));
  EXPECT_EQ(windows_of(after.state), windows_of(p.state));
}

TEST(ProducerWindows, of_a_later_snapshot_give_the_batches_below_this_one) {
  Partition p = busy();
  Partition after;
  after.state = read(snapshot_of(p.state), p.end()).value();
  const std::string later = p.send(1, 0, 14, 1);
  ASSERT_TRUE(after.state.restore_windows(BytesView::of(windows_of(p.state))).ok());
  EXPECT_EQ(after.send(1, 0, 10, 2), "again 15-16");
  EXPECT_EQ(after.send(1, 0, 14, 1), later);
}

TEST(ProducerWindows, of_another_snapshot_are_ignored) {
  Partition p = busy();
  const std::string windows = windows_of(p.state);
  p.send(1, 0, 14, 1);
  Partition after;
  after.state = read(snapshot_of(p.state), p.end()).value();
  const auto all = after.state.restore_windows(BytesView::of(windows));
  ASSERT_TRUE(all.ok());
  EXPECT_FALSE(*all);
  EXPECT_EQ(after.send(1, 0, 12, 2), "sequence out of order") << "its window was from another moment";
  EXPECT_EQ(after.send(1, 0, 14, 1), p.send(1, 0, 14, 1));
  Partition nobody;
  EXPECT_FALSE(*nobody.state.restore_windows(BytesView::of(windows)));
  EXPECT_TRUE(nobody.state.empty());
}

TEST(ProducerSnapshot, is_rejected_if_it_is_truncated_or_any_bit_is_flipped) {
  const std::string bytes = snapshot_of(busy().state);
  const auto decode = [](BytesView view) { return ProducerState::decode_snapshot(Offset(1000), view); };
  log_testing::expect_truncations_rejected(bytes, decode);
  log_testing::expect_flips_rejected(bytes, decode);
}

TEST(ProducerWindows, are_rejected_if_they_are_truncated_or_a_flipped_bit_makes_them_invalid) {
  const Partition p = busy();
  const std::string bytes = windows_of(p.state);
  const auto decode = [&](BytesView view) -> FormatResult<ProducerState> {
    ProducerState state = read(snapshot_of(p.state), p.end()).value();
    const auto restored = state.restore_windows(view);
    if (!restored.ok()) {
      EXPECT_EQ(windows_of(state), windows_of(read(snapshot_of(p.state), p.end()).value()))
          << "it was rejected, and still changed the state";
      return Failure(restored.error());
    }
    if (!*restored) return Failure(FormatError::bad_identity);
    return state;
  };
  log_testing::expect_truncations_rejected(bytes, decode);
  const size_t rejected = log_testing::flips_rejected_or_round_trip(bytes, decode, windows_of);
  EXPECT_GT(rejected, bytes.size() * 8 / 3);
}

TEST(ProducerSnapshot, with_impossible_content_is_rejected_despite_a_right_checksum) {
  Partition p;
  p.send(1, 3, 0, 4);
  p.send(2, 3, 0, 4, true);
  p.send(3, 3, 0, 4, true);
  const std::string good = snapshot_of(p.state);
  constexpr size_t kSecond = 10 + 46;
  const auto with = [&](size_t at, std::string_view bytes) {
    BytesBuffer out;
    out.append(BytesView::of(good));
    std::copy(bytes.begin(), bytes.end(), out.data() + at);
    store_be(out.data() + 2, crc32c(out.view().from(6)));
    return error_of(ProducerState::decode_snapshot(p.end(), out.view()));
  };
  using std::string_view_literals::operator""sv;
  EXPECT_EQ(with(0, "\0\1"sv), "accepted");
  EXPECT_EQ(with(0, "\0\2"sv), text(FormatError::bad_version));
  EXPECT_EQ(with(6, "\x7f\xff\xff\xff"sv), text(FormatError::size_mismatch)) << "a count beyond the bytes";
  EXPECT_EQ(with(9, "\2"sv), text(FormatError::size_mismatch));
  EXPECT_EQ(with(10, "\x80"sv), text(FormatError::bad_number));
  EXPECT_EQ(with(18, "\x80"sv), text(FormatError::bad_number)) << "the epoch";
  EXPECT_EQ(with(20, "\x80"sv), text(FormatError::bad_number)) << "the sequence";
  EXPECT_EQ(with(24, "\x80"sv), text(FormatError::bad_number)) << "the last offset";
  EXPECT_EQ(with(24, "\1"sv), text(FormatError::beyond_log));
  EXPECT_EQ(with(35, "\4"sv), text(FormatError::bad_number)) << "it starts below 0";
  EXPECT_EQ(with(48, "\0"sv), text(FormatError::beyond_log)) << "a transaction from the future";
  EXPECT_EQ(with(kSecond + 7, "\1"sv), text(FormatError::bad_identity)) << "the same producer twice";
  EXPECT_EQ(with(kSecond + 45, "\x08"sv), text(FormatError::bad_identity))
      << "two transactions begin at the same offset";
  EXPECT_EQ(error_of(read(std::string(limits::kProducerSnapshotSizeMax + 1, '\0'))), text(FormatError::too_large));
}

}  // namespace
}  // namespace ottla
