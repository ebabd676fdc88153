#include "core/log/files/checkpoints.h"

#include <gtest/gtest.h>
#include <rapidcheck.h>

#include "core/base/crc32c.h"
#include "core/base/endian.h"
#include "core/base/prng.h"
#include "core/log/tests/files/log_files_testing.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

using log_testing::error_of;
using log_testing::expect_truncations_rejected;
using log_testing::golden_file;
using log_testing::written_by;

using Lines = std::vector<OffsetCheckpointLine>;

std::string offsets_text(const Lines& lines) {
  return written_by([&](BytesBuffer& out) { encode_offset_checkpoint(lines, out); });
}
auto read_offsets(std::string_view text) { return decode_offset_checkpoint(BytesView::of(text)); }
OffsetCheckpointLine checkpoint_line(const std::string& topic, int32_t partition, int64_t offset) {
  return {{topic, PartitionIndex(partition)}, Offset(offset)};
}

TEST(OffsetCheckpoint, reads_and_writes_kafkas_text) {
  for (const char* name : {"offset-checkpoint", "offset-checkpoint-empty"}) {
    const auto golden = golden_file(name);
    const auto lines = read_offsets(golden.bytes);
    ASSERT_TRUE(lines.ok()) << error_of(lines);
    Lines expected;
    for (const auto& entry : golden.expected["entries"]) {
      expected.push_back(checkpoint_line(entry["topic"], entry["partition"], entry["offset"]));
    }
    EXPECT_EQ(*lines, expected);
    EXPECT_EQ(offsets_text(expected), golden.bytes);
  }
}

TEST(OffsetCheckpoint, may_have_any_order) {
  const Lines lines{checkpoint_line("t", 1, 5), checkpoint_line("a", 0, 0), checkpoint_line("t", 0, 7)};
  EXPECT_EQ(*read_offsets(offsets_text(lines)), lines);
}

TEST(OffsetCheckpoint, is_rejected_when_the_text_is_impossible) {
  EXPECT_EQ(error_of(read_offsets("0\n1\nt 0 5\n")), "accepted");
  EXPECT_EQ(error_of(read_offsets("")), text(FormatError::too_short));
  EXPECT_EQ(error_of(read_offsets("0\n")), text(FormatError::too_short));
  EXPECT_EQ(error_of(read_offsets("2\n1\nt 0 5\n")), text(FormatError::bad_version));
  EXPECT_EQ(error_of(read_offsets("0\n2\nt 0 5\n")), text(FormatError::size_mismatch));
  EXPECT_EQ(error_of(read_offsets("0\n0\nt 0 5\n")), text(FormatError::size_mismatch));
  EXPECT_EQ(error_of(read_offsets("0\n1\nt 0 5")), text(FormatError::size_mismatch));
  EXPECT_EQ(error_of(read_offsets("0\n1000001\n")), text(FormatError::too_large));
  EXPECT_EQ(error_of(read_offsets("0\n2\nt 0 5\nt 0 6\n")), text(FormatError::bad_identity));
  for (const char* bad : {"", "t", "t 0", " 0 5", ".. 0 5", "t/u 0 5"}) {
    EXPECT_EQ(error_of(read_offsets("0\n1\n" + std::string(bad) + "\n")), text(FormatError::bad_text)) << bad;
  }
  for (const char* bad : {"t  0 5", "t -1 5", "t 0 -5", "t 01 5", "t 0 05", "t 2147483648 5", "t 0 9223372036854775808",
                          "t 0 5 ", "t x 5", "t 0 "}) {
    EXPECT_EQ(error_of(read_offsets("0\n1\n" + std::string(bad) + "\n")), text(FormatError::bad_number)) << bad;
  }
}

TEST(OffsetCheckpoint, is_rejected_when_truncated_and_rejected_or_read_unchanged_when_flipped) {
  const std::string text = offsets_text(
      {checkpoint_line("orders", 0, 12), checkpoint_line("orders", 1, 0), checkpoint_line("__x", 49, 123'456'789'012)});
  expect_truncations_rejected(text, decode_offset_checkpoint);
  log_testing::flips_rejected_or_round_trip(text, decode_offset_checkpoint, offsets_text);
}

TEST(PartitionMetadata, reads_and_writes_kafkas_text) {
  const auto golden = golden_file("partition-metadata");
  EXPECT_EQ(golden.expected["file"], kPartitionMetadataFile);
  const auto id = decode_partition_metadata(BytesView::of(golden.bytes));
  ASSERT_TRUE(id.ok()) << error_of(id);
  EXPECT_EQ(golden.expected["topicId"], id->text());
  EXPECT_EQ(written_by([&](BytesBuffer& out) { encode_partition_metadata(*id, out); }), golden.bytes);
}

TEST(PartitionMetadata, is_rejected_when_it_is_impossible) {
  const auto read = [](std::string_view text) { return error_of(decode_partition_metadata(BytesView::of(text))); };
  const std::string id = "ASNFZ4mrze_-3LqYdlQyEA";
  EXPECT_EQ(read("version: 0\ntopic_id: " + id), "accepted");
  EXPECT_EQ(read("version: 0\ntopic_id: " + id + "\n"), "accepted") << "editors add a line end";
  EXPECT_EQ(read(""), text(FormatError::too_short));
  EXPECT_EQ(read("version: 1\ntopic_id: " + id), text(FormatError::bad_version));
  EXPECT_EQ(read("version: x\ntopic_id: " + id), text(FormatError::bad_number));
  EXPECT_EQ(read("topic_id: " + id + "\nversion: 0"), text(FormatError::bad_text));
  EXPECT_EQ(read("version: 0\ntopic: " + id), text(FormatError::bad_text));
  EXPECT_EQ(read("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAA"), text(FormatError::bad_identity))
      << "an id of zeros belongs to no topic";
  EXPECT_EQ(read("version: 0\ntopic_id: " + id.substr(1)), text(FormatError::bad_identity));
  EXPECT_EQ(read(std::string(limits::kPartitionMetadataSizeMax + 1, 'v')), text(FormatError::too_large));
  for (size_t size = 0; size < 43; ++size) {
    EXPECT_NE(read(("version: 0\ntopic_id: " + id).substr(0, size)), "accepted") << size;
  }
}

TEST(CleanShutdown, is_written_as_kafka_does) {
  for (const char* name : {"clean-shutdown--1", "clean-shutdown-0", "clean-shutdown-9223372036854775807"}) {
    const auto golden = golden_file(name);
    EXPECT_EQ(golden.expected["file"], kCleanShutdownFile);
    const int64_t epoch = golden.expected["brokerEpoch"];
    EXPECT_EQ(written_by([&](BytesBuffer& out) { encode_clean_shutdown(epoch, out); }), golden.bytes);
  }
}

std::string written(const DirectoryCheckpoint& checkpoint) {
  return written_by([&](BytesBuffer& out) { encode_directory_checkpoint(checkpoint, out); });
}

PartitionCheckpoint partition(const std::string& topic, int32_t index) {
  PartitionCheckpoint at;
  at.partition = {topic, PartitionIndex(index)};
  at.topic_id.bytes = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16};
  at.log_start = Offset(5);
  at.recovery_point = Offset(900);
  at.active_base = Offset(800);
  at.log_end = Offset(1000);
  at.high_watermark = Offset(950);
  at.active_size = 4096;
  at.total_size = 1'000'000;
  at.oldest = {.end = Offset(100), .size = 2'000, .largest_timestamp = Timestamp::from_ms(1'700'000'000'000)};
  return at;
}

// docs/internals/log-format.md shows the same bytes.
TEST(DirectoryCheckpoint, has_the_bytes_of_its_format) {
  DirectoryCheckpoint checkpoint{true, {partition("t", 3)}};
  const std::string bytes = written(checkpoint);
  EXPECT_EQ(hex_encode(BytesView::of(bytes)),
            "6f74636b"
            "491ddca0"
            "0003"
            "0001"
            "00000001"
            "0001"
            "74"
            "00000003"
            "0102030405060708090a0b0c0d0e0f10"
            "0000000000000005"
            "0000000000000384"
            "0000000000000320"
            "00000000000003e8"
            "00000000000003b6"
            "0000000000001000"
            "00000000000f4240"
            "0000000000000064"
            "00000000000007d0"
            "0000018bcfe56800");
  EXPECT_EQ(*decode_directory_checkpoint(BytesView::of(bytes)), checkpoint);
}

TEST(DirectoryCheckpoint, survives_a_round_trip) {
  EXPECT_TRUE(rc::check([] {
    Prng prng(*rc::gen::arbitrary<uint64_t>());
    DirectoryCheckpoint checkpoint;
    checkpoint.clean = prng.chance(1, 2);
    for (uint64_t i = prng.below(20); i > 0; --i) {
      PartitionCheckpoint at = partition(std::string(1 + prng.below(249), static_cast<char>('a' + prng.below(26))),
                                         static_cast<int32_t>(prng.below(INT32_MAX)));
      prng.fill(at.topic_id.bytes);
      at.log_end = Offset(prng.between(0, INT64_MAX));
      at.log_start = Offset(prng.between(0, at.log_end.value()));
      at.recovery_point = Offset(prng.between(0, at.log_end.value()));
      at.active_base = Offset(prng.between(0, at.log_end.value()));
      at.high_watermark = Offset(prng.between(0, at.log_end.value()));
      at.total_size = prng.between(0, INT64_MAX);
      at.active_size = prng.between(0, at.total_size);
      at.oldest.reset();
      if (prng.chance(1, 2)) {
        at.oldest = {.end = Offset(prng.between(0, at.log_end.value())),
                     .size = prng.between(0, at.total_size),
                     .largest_timestamp = Timestamp::from_ms(prng.between(-1, INT64_MAX))};
      }
      checkpoint.partitions.push_back(at);
    }
    const auto order = [](const auto& a, const auto& b) { return a.partition < b.partition; };
    std::sort(checkpoint.partitions.begin(), checkpoint.partitions.end(), order);
    const auto again = decode_directory_checkpoint(BytesView::of(written(checkpoint)));
    RC_ASSERT(again.ok());
    RC_ASSERT(*again == checkpoint);
  }));
}

TEST(DirectoryCheckpoint, is_rejected_when_truncated_or_flipped_anywhere) {
  const std::string bytes = written({false, {partition("orders", 0), partition("orders", 1)}});
  expect_truncations_rejected(bytes, decode_directory_checkpoint);
  log_testing::expect_flips_rejected(bytes, decode_directory_checkpoint);
}

// A right checksum proves that the bytes were written so, not that they make sense.
std::string resealed(std::string bytes) {
  BytesBuffer out;
  out.append(BytesView::of(bytes));
  store_be(out.data() + 4, crc32c(out.view().from(8)));
  return std::string(out.view().text());
}

TEST(DirectoryCheckpoint, is_rejected_when_it_is_impossible_though_its_checksum_is_right) {
  const std::string good = written({false, {partition("orders", 0), partition("orders", 1)}});
  const auto read = [](const std::string& bytes) {
    return error_of(decode_directory_checkpoint(BytesView::of(resealed(bytes))));
  };
  const auto with = [&](size_t at, char value) {
    std::string bytes = good;
    bytes[at] = value;
    return read(bytes);
  };
  EXPECT_EQ(read(good), "accepted");
  EXPECT_EQ(with(9, 1), text(FormatError::bad_version));
  EXPECT_EQ(with(11, 2), text(FormatError::bad_version)) << "a flag of a later version";
  EXPECT_EQ(with(15, 3), text(FormatError::size_mismatch));
  EXPECT_EQ(with(12, '\xff'), text(FormatError::size_mismatch)) << "a count beyond the bytes allocates nothing";
  EXPECT_EQ(with(15, 1), text(FormatError::size_mismatch)) << "one entry too many";
  EXPECT_EQ(with(18, '/'), text(FormatError::bad_text));
  EXPECT_EQ(with(18, 'p'), text(FormatError::not_ascending));
  EXPECT_EQ(with(24, '\x80'), text(FormatError::bad_number));
  EXPECT_EQ(with(44, '\x7f'), text(FormatError::bad_number)) << "it starts above its end";
  EXPECT_EQ(with(76, '\x7f'), text(FormatError::bad_number)) << "readers would see more than there is";
  EXPECT_EQ(with(100, '\x7f'), text(FormatError::bad_number)) << "its oldest segment ends above its end";
  EXPECT_EQ(with(108, '\x7f'), text(FormatError::bad_number)) << "its oldest segment is larger than all of them";
  EXPECT_EQ(read(good + '\0'), text(FormatError::size_mismatch));
}

TEST(CleanerSum, has_the_checksum_and_is_rejected_when_truncated_or_flipped) {
  const BytesView checkpoint = BytesView::of("0\n1\norders 7 4711\n");
  const std::string bytes = written_by([&](BytesBuffer& out) { encode_cleaner_checksum(checkpoint, out); });
  EXPECT_EQ(*decode_cleaner_checksum(BytesView::of(bytes)), crc32c(checkpoint));
  expect_truncations_rejected(bytes, decode_cleaner_checksum);
  log_testing::expect_flips_rejected(bytes, decode_cleaner_checksum);
  EXPECT_FALSE(decode_cleaner_checksum(BytesView::of(bytes + "x")).ok());
}

}  // namespace
}  // namespace ottla
