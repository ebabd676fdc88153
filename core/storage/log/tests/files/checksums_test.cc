#include "core/storage/log/files/checksums.h"

#include <gtest/gtest.h>
#include <rapidcheck.h>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/base/prng.h"
#include "core/storage/log/tests/files/log_files_testing.h"

namespace ottla {
namespace {

using log_testing::error_of;

constexpr size_t kHead = 21;  // the bytes that a batch's checksum omits

// A segment's bytes, batch by batch, with the chunks as an append combines them and as recovery reads them.
struct ChecksummedSegment {
  std::string bytes;
  std::vector<int64_t> ends;  // where each batch ends
  ChunkChecksums appended;
  ChunkChecksums read;

  void add(Prng& prng, size_t size) {
    std::string batch(size, '\0');
    prng.fill({reinterpret_cast<uint8_t*>(batch.data()), batch.size()});
    const BytesView view = BytesView::of(batch);
    appended.append_batch(view.first(kHead), crc32c(view.from(kHead)), static_cast<int64_t>(size));
    read.append_bytes(view);
    bytes += batch;
    ends.push_back(static_cast<int64_t>(bytes.size()));
  }
};

void expect_checksums_of(const ChunkChecksums& checksums, const ChecksummedSegment& segment) {
  int64_t at = 0;
  while (at < checksums.covered_end()) {
    const auto chunk = checksums.chunk_at(at);
    ASSERT_TRUE(chunk.has_value());
    ASSERT_EQ(chunk->start, at) << "a chunk begins where the one before ends";
    ASSERT_EQ(checksums.chunk_at(chunk->end - 1), chunk);
    EXPECT_EQ(
        chunk->crc,
        crc32c(BytesView::of(segment.bytes).slice(static_cast<size_t>(at), static_cast<size_t>(chunk->end - at))));
    EXPECT_TRUE(std::find(segment.ends.begin(), segment.ends.end(), chunk->end) != segment.ends.end())
        << "a chunk ends with a batch";
    at = chunk->end;
  }
  EXPECT_FALSE(checksums.chunk_at(at).has_value());
}

TEST(ChunkSums, cover_all_bytes_though_only_the_heads_were_read) {
  Prng prng(1);
  ChecksummedSegment segment;
  EXPECT_FALSE(segment.appended.chunk_at(0).has_value());
  for (int i = 0; i < 300; ++i) segment.add(prng, 61 + prng.below(10'000));
  segment.add(prng, 3 * kChunkSize);
  segment.add(prng, 61);
  EXPECT_EQ(segment.appended, segment.read);
  EXPECT_EQ(segment.appended.covered_end(), static_cast<int64_t>(segment.bytes.size()));
  expect_checksums_of(segment.appended, segment);
  EXPECT_GT(segment.appended.all().size(), 5u);
}

TEST(ChunkSums, close_a_chunk_when_it_is_large_enough) {
  Prng prng(2);
  ChecksummedSegment segment;
  segment.add(prng, kChunkSize - 1);
  EXPECT_EQ(segment.appended.all().size(), 1u);
  segment.add(prng, 61);
  segment.add(prng, 61);
  EXPECT_EQ(segment.appended.chunk_at(0)->end, kChunkSize + 60);
  EXPECT_EQ(segment.appended.chunk_at(kChunkSize + 60)->end, kChunkSize + 121);
}

TEST(ChunkSums, go_on_after_they_were_written_down) {
  for (const size_t last : {size_t{61}, static_cast<size_t>(kChunkSize)}) {
    Prng prng(3);
    ChecksummedSegment segment;
    segment.add(prng, kChunkSize);
    segment.add(prng, last);
    EXPECT_EQ(ChunkChecksums::of(segment.appended.all()), segment.appended);
    ChunkChecksums again = ChunkChecksums::of(segment.appended.all());
    segment.add(prng, 100);
    again.append_bytes(BytesView::of(segment.bytes).from(segment.bytes.size() - 100));
    EXPECT_EQ(again, segment.appended);
  }
  EXPECT_EQ(ChunkChecksums::of({}), ChunkChecksums());
}

TEST(ChunkSums, add_up_to_the_checksum_of_all_bytes) {
  EXPECT_EQ(ChunkChecksums().crc(), crc32c(BytesView()));
  EXPECT_TRUE(rc::check([] {
    Prng prng(*rc::gen::arbitrary<uint64_t>());
    ChecksummedSegment segment;
    for (int i = 0; i < 6; ++i) {
      segment.add(prng, 61 + prng.below(200'000));
      const uint32_t crc = crc32c(BytesView::of(segment.bytes));
      RC_ASSERT(segment.appended.crc() == crc);
      RC_ASSERT(ChunkChecksums::of(segment.appended.all()).crc() == crc);
    }
  }));
}

std::string side_file_bytes(const SideFileContent& content) {
  return log_testing::written_by([&](BytesBuffer& out) { encode_side_file(content, out); });
}

SideFileContent sample() {
  SideFileContent content;
  content.topic_id.bytes = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16};
  content.change_count = 3;
  content.log_start = Offset(105);
  content.synced_end = Offset(150);
  SegmentSummary segment;
  segment.base = Offset(100);
  segment.end = Offset(150);
  segment.size = 300'000;
  segment.first_timestamp = Timestamp::from_ms(1'700'000'000'000);
  segment.largest_timestamp = Timestamp::from_ms(1'700'000'000'900);
  segment.largest_timestamp_offset = Offset(140);
  segment.index = {16, 0xaaaaaaaa};
  segment.time_index = {12, 0xbbbbbbbb};
  segment.chunks = {{262'200, 0xdeadbeef}, {300'000, 0xcafef00d}};
  content.segments = {segment};
  content.snapshot_offset = Offset(150);
  content.snapshot_crc = 0x11223344;
  content.windows = Bytes::copy_of(BytesView::of("windows"));
  return content;
}

// docs/internals/log-format.md shows the same bytes.
TEST(SideFile, has_the_bytes_of_its_format) {
  const std::string bytes = side_file_bytes(sample());
  EXPECT_EQ(hex_encode(BytesView::of(bytes)),
            "6f74736d"
            "24e24b20"
            "0002"
            "0102030405060708090a0b0c0d0e0f10"
            "00000003"
            "0000000000000069"
            "0000000000000096"
            "00000001"
            "0000000000000064"
            "0000000000000096"
            "00000000000493e0"
            "0000018bcfe56800"
            "0000018bcfe56b84"
            "000000000000008c"
            "00000010aaaaaaaa"
            "0000000cbbbbbbbb"
            "0000000000000000"
            "00000002"
            "00040038deadbeef"
            "000493e0cafef00d"
            "0000000000000096"
            "11223344"
            "00000007"
            "77696e646f7773");
  EXPECT_EQ(*decode_side_file(BytesView::of(bytes)), sample());
  EXPECT_EQ(*decode_side_file(BytesView::of(side_file_bytes({}))), SideFileContent());
}

TEST(SideFile, survives_a_round_trip) {
  EXPECT_TRUE(rc::check([] {
    Prng prng(*rc::gen::arbitrary<uint64_t>());
    SideFileContent content;
    prng.fill(content.topic_id.bytes);
    content.change_count = static_cast<uint32_t>(prng.next());
    content.log_start = Offset(prng.between(0, INT64_MAX));
    content.synced_end = Offset(prng.between(0, INT64_MAX));
    Offset base(prng.between(0, 1000));
    for (uint64_t i = prng.below(6); i > 0; --i) {
      SegmentSummary segment;
      segment.base = base;
      segment.end = base + prng.between(0, 1000);
      base = segment.end + prng.between(1, 5);
      segment.first_timestamp = Timestamp::from_ms(prng.between(-1, INT64_MAX));
      segment.largest_timestamp = Timestamp::from_ms(prng.between(-1, INT64_MAX));
      segment.largest_timestamp_offset = Offset(prng.between(-1, segment.end.value() - 1));
      segment.index = {static_cast<uint32_t>(prng.next()), static_cast<uint32_t>(prng.next())};
      segment.time_index = {static_cast<uint32_t>(prng.next()), static_cast<uint32_t>(prng.next())};
      segment.aborted_index = {static_cast<uint32_t>(prng.next()), static_cast<uint32_t>(prng.next())};
      for (uint64_t chunks = prng.below(9); chunks > 0; --chunks) {
        segment.size += prng.between(1, 1 << 27);
        segment.chunks.push_back({static_cast<uint32_t>(segment.size), static_cast<uint32_t>(prng.next())});
      }
      content.segments.push_back(segment);
    }
    content.snapshot_crc = static_cast<uint32_t>(prng.next());
    content.snapshot_offset = Offset(prng.between(-1, INT64_MAX));
    content.windows = Bytes::copy_of(BytesView::of(std::string(prng.below(100), 'w')));
    const auto again = decode_side_file(BytesView::of(side_file_bytes(content)));
    RC_ASSERT(again.ok());
    RC_ASSERT(*again == content);
  }));
}

TEST(SideFile, is_rejected_when_truncated_or_flipped_anywhere) {
  const std::string bytes = side_file_bytes(sample());
  log_testing::expect_truncations_rejected(bytes, decode_side_file);
  log_testing::expect_flips_rejected(bytes, decode_side_file);
}

TEST(SideFile, is_rejected_when_it_is_impossible_though_its_checksum_is_right) {
  SideFileContent two = sample();
  two.segments.push_back(two.segments[0]);
  two.segments[1].base = Offset(150);
  two.segments[1].end = Offset(160);
  const std::string good = side_file_bytes(two);
  constexpr size_t kFirst = 50;
  constexpr size_t kSecond = kFirst + 76 + 16;
  const auto with = [&](size_t at, char value) {
    BytesBuffer bytes;
    bytes.append(BytesView::of(good));
    bytes.data()[at] = static_cast<uint8_t>(value);
    store_be(bytes.data() + 4, crc32c(bytes.view().from(8)));
    return error_of(decode_side_file(bytes.view()));
  };
  EXPECT_EQ(with(9, 2), "accepted");
  EXPECT_EQ(with(9, 1), text(FormatError::bad_version));
  EXPECT_EQ(with(9, 3), text(FormatError::bad_version));
  EXPECT_EQ(with(30, '\x80'), text(FormatError::bad_number)) << "a negative log start";
  EXPECT_EQ(with(38, '\x80'), text(FormatError::bad_number)) << "a negative synced end";
  EXPECT_EQ(with(kFirst - 1, 1), text(FormatError::size_mismatch));
  EXPECT_EQ(with(kFirst - 4, '\xff'), text(FormatError::size_mismatch)) << "a count beyond the bytes allocates nothing";
  EXPECT_EQ(with(kFirst, '\x80'), text(FormatError::bad_number));
  EXPECT_EQ(with(kFirst + 15, 99), text(FormatError::bad_number)) << "it ends before it begins";
  EXPECT_EQ(with(kFirst + 16, 1), text(FormatError::bad_number)) << "larger than a segment";
  EXPECT_EQ(with(kFirst + 47, '\x96'), text(FormatError::bad_number))
      << "its timestamp belongs to an offset beyond its end";
  EXPECT_EQ(with(kFirst + 72, '\xff'), text(FormatError::size_mismatch)) << "more chunks than there are bytes for";
  EXPECT_EQ(with(kFirst + 76, 1), text(FormatError::bad_number)) << "chunks that do not rise";
  EXPECT_EQ(with(kSecond + 7, 100), text(FormatError::not_ascending));
  EXPECT_EQ(with(kSecond + 7, 149 - 256), text(FormatError::not_ascending)) << "it begins inside the segment before";
}

}  // namespace
}  // namespace ottla
