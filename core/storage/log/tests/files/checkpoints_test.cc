#include "core/storage/log/files/checkpoints.h"

#include <gtest/gtest.h>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/model/limits/log.h"
#include "core/storage/log/tests/files/log_files_testing.h"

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

}  // namespace
}  // namespace ottla
