// The keys and the bytes of a remote log. A bucket outlives releases, so the golden bytes must never change.
#include "core/storage/remote/format.h"

#include <gtest/gtest.h>

#include <functional>

#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/hex.h"
#include "core/protocol/record/batch_builder.h"
#include "core/storage/remote/tests/remote_testing.h"

namespace ottla::remote::format_test {
namespace {

constexpr std::string_view kGoldenPage =
    "6f747270ba1da9d2000000000002000000000000000500000000000000080000000100000000000003e80000000000000046000000000000"
    "0000000c00000000000000030900000000000000000000000000000000000000000000000000000000000000000000680000001100000000"
    "00000008000000000000000c0000000200000000000007d000000000000000500001000000000000000c0000000000000003090000000000"
    "00000000000000000000000000000000000000000068000000000000007200000022";
constexpr std::string_view kGoldenRoot =
    "6f747272ebd645f400000000002f424141414141414141414141414141414141414141412f372d4341414141414141414141414141414141"
    "4141414141000000000000000c00000000000000030900000000000000000000000000000000000001000000000000000600000006636c69"
    "636b730000000800000001000000016b000000017600000002000000000000000500000000000000080000000100000000000003e8000000"
    "00000000460000000000000000000c0000000000000003090000000000000000000000000000000000000000000000000000000000000000"
    "000068000000110000000000000008000000000000000c0000000200000000000007d000000000000000500001000000000000000c000000"
    "0000000003090000000000000000000000000000000000000000000000000000680000000000000072000000220000000100000000000000"
    "2a0002000000000000000701";
constexpr std::string_view kGoldenBlock =
    "6f747262c06c81fd0000000000450000000000000007000000390000000102ae59b08f00000000000000000000000003e800000000000003"
    "e8ffffffffffffffffffffffffffff000000010e000000010276000000000000000005000000000000000800000001000000000000002a00"
    "000000000000030000000000000014";

const RemoteFolder kFolder{TopicId{{4}}, PartitionIndex(7), Uuid{{8}}};
const UploadId kUpload{Offset(12), 3, Uuid{{9}}};

IndexPage sample_entries() {
  return {{Offset(5), Offset(8), LeaderEpoch(1), Timestamp::from_ms(1000), 70, 0, false, {kUpload, 0}, 0, 104, 0x11},
          {Offset(8), Offset(12), LeaderEpoch(2), Timestamp::from_ms(2000), 80, 0, true, {kUpload, 0}, 104, 114, 0x22}};
}

Root sample_root() {
  const PendingMarkers markers{{ProducerId(42), {ProducerEpoch(2), Offset(7), true}}};
  return {kFolder, kUpload, 1, Offset(6), {"clicks", 8, {{"k", "v"}}}, sample_entries(), markers};
}

Bytes block_of(BytesView batches, IndexEntry& entry, const std::vector<AbortedTransaction>& aborted = {}) {
  BytesBuffer out;
  BlockWriter writer(out);
  out.append(batches);
  writer.finish(aborted, entry);
  return out.freeze();
}

AbortedTransaction aborted(int64_t producer, int64_t first, int64_t last) {
  return {ProducerId(producer), Offset(first), Offset(last), Offset(0)};
}

TEST(RemoteFormat, a_page_has_its_golden_bytes) {
  BytesBuffer out;
  const IndexEntry entry = encode_page(sample_entries(), {kUpload, 1}, out);
  EXPECT_EQ(hex_encode(out.view()), kGoldenPage);
  EXPECT_EQ(entry, (IndexEntry{Offset(5),
                               Offset(12),
                               LeaderEpoch(2),
                               Timestamp::from_ms(2000),
                               150,
                               1,
                               true,
                               {kUpload, 1},
                               0,
                               std::ssize(out.view()),
                               load_be<uint32_t>(out.data() + 4)}));
  EXPECT_EQ(decode_page(entry, out.view()).value(), sample_entries());
}

TEST(RemoteFormat, a_root_has_its_golden_bytes) {
  Root root = sample_root();
  const Bytes bytes = encode_root(root);
  EXPECT_EQ(hex_encode(bytes), kGoldenRoot);
  EXPECT_EQ(decode_root(kFolder, kUpload, bytes).value(), root);
}

TEST(RemoteFormat, a_root_is_refused_if_no_take_over_could_write_its_pending_markers) {
  for (const auto& [producer, epoch, last] : {std::array{-1, 0, 7}, {1, -1, 7}, {1, 0, 5}, {1, 0, 12}}) {
    Root root = sample_root();
    root.pending_markers = {{ProducerId(producer), {ProducerEpoch(static_cast<int16_t>(epoch)), Offset(last)}}};
    EXPECT_FALSE(decode_root(kFolder, kUpload, encode_root(root)).ok()) << producer << " " << epoch << " " << last;
  }
}

TEST(RemoteFormat, a_block_has_its_golden_bytes_and_only_the_aborted_transactions_that_overlap_it) {
  BytesBuffer batch;
  BatchBuilder builder;
  builder.start({.base_offset = Offset(7), .leader_epoch = LeaderEpoch(1)}, batch);
  builder.append({.timestamp = Timestamp::from_ms(1000), .value = BytesView::of("v")});
  builder.finish();
  IndexEntry entry{.start = Offset(5), .end = Offset(8)};
  const Bytes bytes = block_of(batch.view(), entry, {aborted(41, 1, 4), aborted(42, 3, 20), aborted(43, 8, 9)});
  EXPECT_EQ(hex_encode(bytes), kGoldenBlock);
  const Block block = decode_block(entry, bytes).value();
  EXPECT_TRUE(block.batches.view() == batch.view());
  EXPECT_EQ(block.aborted, std::vector{aborted(42, 3, 20)});

  const std::vector touching = {aborted(41, 1, 5), aborted(43, 7, 9)};
  const Bytes other = block_of(batch.view(), entry, touching);
  EXPECT_EQ(decode_block(entry, other).value().aborted, touching);
}

// With `seal`, the checksums fit the changed bytes, as if a hostile writer had made them.
bool decodes(std::string_view golden, std::vector<uint8_t> bytes, bool seal) {
  IndexEntry entry{.start = Offset(5), .end = Offset(golden == kGoldenPage ? 12 : 8), .level = 1};
  entry.crc = load_be<uint32_t>(hex_decode(golden)->data() + 4);
  if (seal && bytes.size() >= 8) store_be(bytes.data() + 4, entry.crc = crc32c(BytesView(bytes).from(8)));
  if (golden == kGoldenRoot) return decode_root(kFolder, kUpload, BytesView(bytes)).ok();
  return golden == kGoldenPage ? decode_page(entry, BytesView(bytes)).ok() : decode_block(entry, BytesView(bytes)).ok();
}

TEST(RemoteFormat, bytes_that_are_cut_extended_or_flipped_never_decode) {
  for (const std::string_view golden : {kGoldenPage, kGoldenRoot, kGoldenBlock}) {
    const Bytes decoded = *hex_decode(golden);
    std::vector<uint8_t> bytes(decoded.view().begin(), decoded.view().end());
    for (const bool seal : {false, true}) {
      ASSERT_TRUE(decodes(golden, bytes, seal));
      for (auto end = bytes.begin(); end != bytes.end(); ++end)
        ASSERT_FALSE(decodes(golden, {bytes.begin(), end}, seal)) << end - bytes.begin();
      std::vector<uint8_t> longer = bytes;
      longer.push_back(0);
      ASSERT_FALSE(decodes(golden, longer, seal));
    }
    for (size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
      std::vector<uint8_t> flipped = bytes;
      flipped[bit / 8] ^= static_cast<uint8_t>(1 << bit % 8);
      ASSERT_FALSE(decodes(golden, flipped, false)) << bit;
      (void)decodes(golden, flipped, true);
    }
  }
}

TEST(RemoteFormat, an_intact_object_in_the_wrong_place_is_refused) {
  BytesBuffer page;
  IndexEntry entry = encode_page(sample_entries(), {kUpload, 1}, page);
  ++entry.crc;
  EXPECT_EQ(decode_page(entry, page.view()).error(), FormatError::bad_checksum);

  entry = {.start = Offset(0), .end = Offset(1)};
  const Bytes other = block_of(test_batch(Offset(0), LeaderEpoch(1), {1}), entry);
  (void)block_of(test_batch(Offset(0), LeaderEpoch(2), {1}), entry);
  EXPECT_EQ(decode_block(entry, other).error(), FormatError::bad_checksum);

  const Bytes root = *hex_decode(kGoldenRoot);
  EXPECT_EQ(decode_root({kFolder.topic, PartitionIndex(6), kFolder.id}, kUpload, root).error(),
            FormatError::bad_identity);
  EXPECT_EQ(decode_root(kFolder, {kUpload.end, 4, kUpload.nonce}, root).error(), FormatError::bad_identity);
}

TEST(RemoteFormat, a_hostile_root_is_refused) {
  const std::function<void(Root&)> changes[] = {
      [](Root& root) { root.start = Offset(4); },
      [](Root& root) { root.start = Offset(8); },
      [](Root& root) { root.object_count = -1; },
      [](Root& root) { root.entries.clear(); },
      [](Root& root) { root.entries.pop_back(); },
      [](Root& root) { root.entries[0].level = 1; },
      [](Root& root) { root.entries[0].start = Offset(-1); },
      [](Root& root) { root.entries[1].start = Offset(9); },
      [](Root& root) { root.entries[1].start = Offset(7); },
      [](Root& root) { root.entries[1].object.upload.end = Offset(11); },
      [](Root& root) { root.entries[1].object.upload.end = Offset(INT64_MAX); },
      [](Root& root) { root.entries[1].object.upload.version = -1; },
      [](Root& root) { root.entries[1].object.number = -1; },
      [](Root& root) { root.entries[1].last_epoch = LeaderEpoch(INT32_MAX); },
      [](Root& root) { root.entries[1].size = -1; },
      [](Root& root) { root.entries[1].size = INT64_MAX; },
      [](Root& root) { root.entries[1].position = -1; },
      [](Root& root) { root.entries[1].position = INT64_MAX; },
      [](Root& root) { root.entries[1].length = 0; },
      [](Root& root) { root.entries[1].length = INT64_MAX; },
  };
  for (const auto& change : changes) {
    Root root = sample_root();
    change(root);
    EXPECT_FALSE(decode_root(kFolder, kUpload, encode_root(root)).ok()) << "change " << &change - changes;
  }
}

TEST(RemoteFormat, a_page_must_cover_its_entry_and_lead_downwards) {
  const auto error_of = [](const IndexPage& entries, const std::function<void(IndexEntry&)>& change) {
    BytesBuffer out;
    IndexEntry entry = encode_page(entries, {kUpload, 1}, out);
    change(entry);
    return decode_page(entry, out.view()).error();
  };
  IndexPage entries = sample_entries();
  EXPECT_EQ(error_of(entries, [](IndexEntry& entry) { entry.start = Offset(4); }), FormatError::bad_identity);
  EXPECT_EQ(error_of(entries, [](IndexEntry& entry) { entry.end = Offset(13); }), FormatError::bad_identity);
  EXPECT_EQ(error_of(entries, [](IndexEntry& entry) { entry.level = 0; }), FormatError::bad_identity);
  entries[1].level = 1;
  EXPECT_EQ(error_of(entries, [](IndexEntry&) {}), FormatError::bad_identity);
}

TEST(RemoteFormat, the_batches_of_a_block_must_ascend_to_its_end) {
  const auto error_of = [](const std::vector<int64_t>& bases, size_t cut_size = 0) {
    BytesBuffer batches;
    for (const int64_t base : bases) batches.append(test_batch(Offset(base), LeaderEpoch(1), {1}));
    IndexEntry entry{.start = Offset(5), .end = Offset(8)};
    const Bytes bytes = block_of(batches.view().first(batches.size() - cut_size), entry);
    return decode_block(entry, bytes).error();
  };
  EXPECT_EQ(error_of({}), FormatError::beyond_log);
  EXPECT_EQ(error_of({5, 6}), FormatError::beyond_log);
  EXPECT_EQ(error_of({7, 8}), FormatError::beyond_log);
  EXPECT_EQ(error_of({6, 5, 7}), FormatError::not_ascending);
  EXPECT_EQ(error_of({7, 7}), FormatError::not_ascending);
  EXPECT_EQ(error_of({7}, 1), FormatError::size_mismatch);
}

TEST(RemoteFormat, a_summary_has_the_whole_log_and_its_oldest_span) {
  Root root = sample_root();
  const RemoteSpan all{Offset(12), LeaderEpoch(2), 150, Timestamp::from_ms(2000)};
  EXPECT_EQ(root.summary(), (RootSummary{kUpload, 0, root.topic.crc(), Offset(6), LeaderEpoch(1), all, all}));
  root.entries[0].ends_span = true;
  EXPECT_EQ(root.summary().oldest, (RemoteSpan{Offset(8), LeaderEpoch(1), 70, Timestamp::from_ms(1000)}));
  root.entries.clear();
  EXPECT_EQ(root.summary().all, RemoteSpan{.end = Offset(12)});
}

TEST(RemoteKeys, have_their_golden_texts_and_are_parsed_back) {
  const std::string folder = "BAAAAAAAAAAAAAAAAAAAAA/7-CAAAAAAAAAAAAAAAAAAAAA";
  const std::string name = "00000000000000000012-00000000000000000003-CQAAAAAAAAAAAAAAAAAAAA";
  EXPECT_EQ(root_key(kFolder, kUpload), folder + "/roots/" + name);
  EXPECT_EQ(object_key(kFolder, {kUpload, 5}), folder + "/data/" + name + ".0000000005");
  EXPECT_EQ(parse_root_name(name), kUpload);
  EXPECT_EQ(parse_object_name(name + ".0000000005"), (ObjectId{kUpload, 5}));
  EXPECT_EQ(parse_folder_name(kFolder.topic, "7-CAAAAAAAAAAAAAAAAAAAAA"), kFolder);
}

TEST(RemoteKeys, sort_by_end_and_then_by_version) {
  EXPECT_LT(upload_name({Offset(9), 1000, {}}), upload_name({Offset(10), 2, {}}));
  EXPECT_LT(upload_name({Offset(10), 9, {}}), upload_name({Offset(10), 10, {}}));
}

// A sweep deletes the key that it builds from a parsed name, so only that very name may be parsed.
TEST(RemoteKeys, a_name_that_ottla_does_not_write_is_not_parsed) {
  const std::string name = upload_name(kUpload) + ".0000000005";
  for (size_t at = 0; at < name.size(); ++at) {
    EXPECT_FALSE(parse_object_name(name.substr(0, at))) << at;
    for (const char letter : {'-', '+', ' ', '9', 'B', '.', '/'}) {
      std::string changed = name;
      changed[at] = letter;
      if (const auto object = parse_object_name(changed)) {
        EXPECT_EQ(object_key(kFolder, *object), data_folder(kFolder) + "/" + changed);
      }
    }
  }
  EXPECT_FALSE(parse_root_name(name));
  EXPECT_FALSE(parse_root_name(upload_name({Offset(12), 0, {}})));
  EXPECT_FALSE(parse_root_name(upload_name({Offset(12), INT64_MAX, {}})));
  for (const char* folder : {"", "7", "7-", "07-CAAAAAAAAAAAAAAAAAAAAA", "-1-CAAAAAAAAAAAAAAAAAAAAA",
                             "7-AAAAAAAAAAAAAAAAAAAAAA", "7-CAAAAAAAAAAAAAAAAAAAAA.old"})
    EXPECT_FALSE(parse_folder_name(kFolder.topic, folder)) << folder;
}

}  // namespace
}  // namespace ottla::remote::format_test
