#include "core/protocol/record/batch_check.h"

#include <gtest/gtest.h>

#include <limits>
#include <set>
#include <string>
#include <vector>

#include "core/protocol/record/control_records.h"
#include "core/protocol/record/tests/record_testing.h"

namespace ottla {
namespace {

using record_testing::bytes_of;
using record_testing::encode_varint;
using record_testing::kAllTypes;
using record_testing::RawBatch;
using record_testing::RawRecord;

Result<ValidatedBatchInfo, BatchError> append(const std::string& bytes, const AppendConstraints& rules = {}) {
  DecompressionScratch scratch;
  OTTLA_TRY(const BatchView batch, BatchView::only(bytes_of(bytes)));
  return check_append(batch, rules, scratch);
}

Result<ValidatedBatchInfo, BatchError> store(const std::string& bytes) {
  DecompressionScratch scratch;
  OTTLA_TRY(const BatchView batch, BatchView::first_of(bytes_of(bytes)));
  return check_stored(batch, scratch);
}

// A wrong batch and the error that it must be refused with. Its checksum is right, unless that is the error.
struct BadBatch {
  BatchErrorKind kind;
  RawBatch batch;
  AppendConstraints rules = {};
  int32_t record_index = -1;
};

RawBatch with(void (*change)(RawBatch&)) {
  RawBatch batch;
  change(batch);
  return batch;
}

RawBatch with_record(void (*change)(RawRecord&)) {
  RawRecord record;
  change(record);
  RawBatch batch;
  batch.body = record.encode();
  return batch;
}

RawBatch with_body(std::string body, int32_t count = 1) {
  RawBatch batch;
  batch.body = std::move(body);
  batch.record_count = count;
  batch.last_offset_delta = count - 1;
  return batch;
}

AppendConstraints rules_with(void (*change)(AppendConstraints&)) {
  AppendConstraints rules;
  change(rules);
  return rules;
}

std::vector<BadBatch> bad_headers() {
  return {
      {BatchErrorKind::size_too_small, with([](RawBatch& b) { b.length = 13; })},
      {BatchErrorKind::size_too_small, with([](RawBatch& b) { b.length = 48; })},
      {BatchErrorKind::size_too_small, with([](RawBatch& b) { b.length = -1; })},
      {BatchErrorKind::size_too_large, with([](RawBatch& b) { b.length = std::numeric_limits<int32_t>::max(); })},
      {BatchErrorKind::size_too_large, with([](RawBatch&) {}),
       rules_with([](AppendConstraints& r) { r.batch_size_max = 61; })},
      {BatchErrorKind::truncated, with([](RawBatch& b) { b.length = 500; })},
      {BatchErrorKind::trailing_bytes, with([](RawBatch& b) { b.length = 52; })},
      {BatchErrorKind::legacy_format, with([](RawBatch& b) { b.magic = 0; })},
      {BatchErrorKind::legacy_format, with([](RawBatch& b) { b.magic = 1; })},
      {BatchErrorKind::unknown_magic, with([](RawBatch& b) { b.magic = 3; })},
      {BatchErrorKind::unknown_magic, with([](RawBatch& b) { b.magic = -1; })},
      {BatchErrorKind::crc_mismatch, with([](RawBatch& b) { b.crc = 7; })},
      {BatchErrorKind::unknown_compression, with([](RawBatch& b) { b.attributes = 5; })},
      {BatchErrorKind::unknown_compression, with([](RawBatch& b) { b.attributes = 7; })},
      {BatchErrorKind::reserved_attributes, with([](RawBatch& b) { b.attributes = 0x80; })},
      {BatchErrorKind::reserved_attributes, with([](RawBatch& b) { b.attributes = 0x8000; })},
      {BatchErrorKind::base_offset_not_zero, with([](RawBatch& b) { b.base_offset = 1; })},
      {BatchErrorKind::base_offset_not_zero, with([](RawBatch& b) { b.base_offset = -1; })},
      {BatchErrorKind::record_count_invalid, with([](RawBatch& b) { b.record_count = 0; })},
      {BatchErrorKind::record_count_invalid, with([](RawBatch& b) { b.record_count = -1; })},
      {BatchErrorKind::last_offset_delta_mismatch, with([](RawBatch& b) { b.last_offset_delta = 1; })},
      {BatchErrorKind::last_offset_delta_mismatch, with([](RawBatch& b) { b.last_offset_delta = -1; })},
      {BatchErrorKind::last_offset_delta_mismatch,
       with([](RawBatch& b) { b.record_count = b.last_offset_delta = std::numeric_limits<int32_t>::max(); })},
      {BatchErrorKind::control_from_client, with([](RawBatch& b) { b.attributes = 0x20; })},
      {BatchErrorKind::log_append_time_from_client, with([](RawBatch& b) { b.attributes = 0x08; })},
      {BatchErrorKind::delete_horizon_from_client, with([](RawBatch& b) { b.attributes = 0x40; })},
      {BatchErrorKind::producer_id_invalid, with([](RawBatch& b) { b.producer_id = -2; })},
      {BatchErrorKind::producer_epoch_invalid, with([](RawBatch& b) { b.producer_id = b.base_sequence = 0; })},
      {BatchErrorKind::sequence_invalid, with([](RawBatch& b) { b.producer_id = b.producer_epoch = 0; })},
      {BatchErrorKind::transactional_without_producer, with([](RawBatch& b) { b.attributes = 0x10; })},
      {BatchErrorKind::zstd_not_allowed, RawBatch().compressed(CompressionType::zstd),
       rules_with([](AppendConstraints& r) { r.zstd_allowed = false; })},
      {BatchErrorKind::compressed_malformed, with([](RawBatch& b) { b.attributes = 1; }), {}, 0},
      {BatchErrorKind::uncompressed_too_large, with_body(RawRecord().encode()).compressed(CompressionType::lz4),
       rules_with([](AppendConstraints& r) { r.uncompressed_size_max = 5; }), 0},
      {BatchErrorKind::record_too_large, with_body(RawRecord().encode()).compressed(CompressionType::lz4),
       rules_with([](AppendConstraints& r) { r.record_size_max = 5; }), 0},
  };
}

// These errors are in the records, so they are tried with every codec.
std::vector<BadBatch> bad_records() {
  const std::string record = RawRecord().encode();
  const std::string overflowing = "\xff\xff\xff\xff\x7f";
  RawRecord wrong_delta;
  wrong_delta.offset_delta = 1;
  std::vector<BadBatch> bad_batches = {
      {BatchErrorKind::records_missing, with_body(record, 2), {}, 1},
      {BatchErrorKind::bytes_after_records, with_body(record + record)},
      {BatchErrorKind::bytes_after_records, with_body(record + '\0')},
      {BatchErrorKind::records_missing, with_record([](RawRecord& r) { r.length = 100; }), {}, 0},
      {BatchErrorKind::records_missing, with_record([](RawRecord& r) { r.length = 1'000'000; }), {}, 0},
      {BatchErrorKind::records_missing, with_body("\x80\x80\x80", 1), {}, 0},
      {BatchErrorKind::varint_overflow, with_body(overflowing + record), {}, 0},
      {BatchErrorKind::negative_size, with_record([](RawRecord& r) { r.length = -1; }), {}, 0},
      {BatchErrorKind::negative_size, with_record([](RawRecord& r) { r.key_size = -2; }), {}, 0},
      {BatchErrorKind::negative_size, with_record([](RawRecord& r) { r.value_size = -2; }), {}, 0},
      {BatchErrorKind::negative_size, with_record([](RawRecord& r) { r.header_count = -1; }), {}, 0},
      {BatchErrorKind::negative_size,
       with_record([](RawRecord& r) {
         r.header_count = 1;
         r.headers = encode_varint(-1) + encode_varint(0);
       }),
       {},
       0},
      {BatchErrorKind::negative_size,
       with_record([](RawRecord& r) {
         r.header_count = 1;
         r.headers = encode_varint(0) + encode_varint(-2);
       }),
       {},
       0},
      {BatchErrorKind::record_cut_off, with_record([](RawRecord& r) { r.key_size = 50; }), {}, 0},
      {BatchErrorKind::record_cut_off, with_record([](RawRecord& r) { r.value_size = 7; }), {}, 0},
      {BatchErrorKind::record_cut_off, with_record([](RawRecord& r) { r.header_count = 1; }), {}, 0},
      {BatchErrorKind::record_cut_off,
       with_record([](RawRecord& r) {
         r.header_count = std::numeric_limits<int32_t>::max();
         r.headers = std::string(20, '\0');
       }),
       {},
       0},
      {BatchErrorKind::record_cut_off, with_body(std::string("\0abcdef", 7)), {}, 0},
      {BatchErrorKind::record_length_mismatch, with_record([](RawRecord& r) { r.headers = "x"; }), {}, 0},
      {BatchErrorKind::record_attributes, with_record([](RawRecord& r) { r.attributes = 1; }), {}, 0},
      {BatchErrorKind::offset_delta_mismatch, with_body(wrong_delta.encode()), {}, 0},
      {BatchErrorKind::offset_delta_mismatch, with_body(record + record, 2), {}, 1},
      {BatchErrorKind::varint_overflow, with_record([](RawRecord& r) { r.key_size = int64_t{1} << 40; }), {}, 0},
      {BatchErrorKind::timestamp_overflow,
       with_record([](RawRecord& r) { r.timestamp_delta = std::numeric_limits<int64_t>::max(); }),
       {},
       0},
      {BatchErrorKind::timestamp_out_of_range, RawBatch(),
       rules_with([](AppendConstraints& r) { r.earliest = Timestamp::from_ms(1001); }), 0},
      {BatchErrorKind::timestamp_out_of_range, RawBatch(),
       rules_with([](AppendConstraints& r) { r.latest = Timestamp::from_ms(999); }), 0},
      {BatchErrorKind::key_missing, with_record([](RawRecord& r) {
         r.key.clear();
         r.key_size = -1;
       }),
       rules_with([](AppendConstraints& r) { r.keys_required = true; }), 0},
  };
  return bad_batches;
}

TEST(BatchCheck, refuses_each_wrong_header_with_its_own_flaw) {
  for (const BadBatch& bad : bad_headers()) {
    SCOPED_TRACE(batch_error_name(bad.kind));
    const auto info = append(bad.batch.encode(), bad.rules);
    ASSERT_FALSE(info.ok());
    EXPECT_EQ(batch_error_name(info.error().kind), batch_error_name(bad.kind));
    EXPECT_EQ(info.error().record_index, bad.record_index);
  }
}

TEST(BatchCheck, refuses_each_wrong_record_in_every_codec) {
  for (const CompressionType type : kAllTypes) {
    SCOPED_TRACE(compression_name(type));
    for (const BadBatch& bad : bad_records()) {
      SCOPED_TRACE(batch_error_name(bad.kind));
      const RawBatch batch = type == CompressionType::none ? bad.batch : bad.batch.compressed(type);
      const auto info = append(batch.encode(), bad.rules);
      ASSERT_FALSE(info.ok());
      EXPECT_EQ(batch_error_name(info.error().kind), batch_error_name(bad.kind));
      EXPECT_EQ(info.error().record_index, bad.record_index);
    }
  }
}

// In a record larger than the window, the same errors meet another reader.
TEST(BatchCheck, refuses_wrong_records_that_do_not_fit_the_window) {
  for (const CompressionType type : kAllTypes) {
    SCOPED_TRACE(compression_name(type));
    RawRecord large;
    large.value = std::string(300'000, 'v');
    const auto error_of = [&](const RawRecord& record) {
      const RawBatch batch = with_body(record.encode());
      const auto info = append((type == CompressionType::none ? batch : batch.compressed(type)).encode());
      return info.ok() ? "none" : batch_error_name(info.error().kind);
    };
    EXPECT_EQ(error_of(large), "none");
    RawRecord bad = large;
    bad.attributes = 1;
    EXPECT_EQ(error_of(bad), "record_attributes");
    bad = large;
    bad.value_size = 300'001;
    EXPECT_EQ(error_of(bad), "record_cut_off");
    bad = large;
    bad.value_size = 299'990;
    EXPECT_NE(error_of(bad), "none");
    bad = large;
    bad.key_size = -2;
    EXPECT_EQ(error_of(bad), "negative_size");
    bad = large;
    bad.header_count = 1;
    EXPECT_EQ(error_of(bad), "record_cut_off");
    bad = large;
    bad.header_count = 2;
    bad.headers = encode_varint(1) + "k" + encode_varint(-1) + encode_varint(200'000) + std::string(200'000, 'k') +
                  encode_varint(1) + "v";
    EXPECT_EQ(error_of(bad), "none");
    bad.headers += "x";
    EXPECT_EQ(error_of(bad), "record_length_mismatch");
  }
}

TEST(BatchCheck, refuses_flaws_that_only_a_stored_batch_can_have) {
  const std::vector<BadBatch> bad_batches = {
      {BatchErrorKind::offset_out_of_range, with([](RawBatch& b) { b.base_offset = -1; })},
      {BatchErrorKind::offset_out_of_range,
       with([](RawBatch& b) { b.base_offset = std::numeric_limits<int64_t>::max(); })},
      {BatchErrorKind::record_count_invalid, with([](RawBatch& b) { b.record_count = -1; })},
      {BatchErrorKind::last_offset_delta_mismatch, with([](RawBatch& b) { b.record_count = 2; })},
      {BatchErrorKind::bytes_after_records, with([](RawBatch& b) { b.record_count = 0; })},
      {BatchErrorKind::control_key_too_short, with([](RawBatch& b) { b.attributes = 0x20; }), {}, 0},
  };
  for (const BadBatch& bad : bad_batches) {
    const auto info = store(bad.batch.encode());
    ASSERT_FALSE(info.ok()) << batch_error_name(bad.kind);
    EXPECT_EQ(batch_error_name(info.error().kind), batch_error_name(bad.kind));
    EXPECT_EQ(info.error().record_index, bad.record_index);
  }
}

TEST(BatchCheck, every_flaw_has_a_test) {
  std::set<BatchErrorKind> described = {BatchErrorKind::control_value_too_short,
                                        BatchErrorKind::control_version_invalid,  // control_records
                                        BatchErrorKind::control_key_too_short,
                                        BatchErrorKind::offset_out_of_range};  // stored batches
  for (const BadBatch& bad : bad_headers()) described.insert(bad.kind);
  for (const BadBatch& bad : bad_records()) described.insert(bad.kind);
  for (size_t i = 0; i < kBatchErrorKindCount; ++i) {
    EXPECT_TRUE(described.contains(static_cast<BatchErrorKind>(i))) << batch_error_name(static_cast<BatchErrorKind>(i));
  }
}

TEST(BatchRefusal, its_code_tells_the_producer_whether_to_try_again) {
  for (size_t i = 0; i < kBatchErrorKindCount; ++i) {
    const auto kind = static_cast<BatchErrorKind>(i);
    EXPECT_NE(error_code(kind), ErrorCode::none);
    EXPECT_NE(error_code(kind), ErrorCode::unknown_server_error);
    EXPECT_FALSE(is_local(error_code(kind)));
    EXPECT_EQ(is_retriable(error_code(kind)), error_code(kind) == ErrorCode::corrupt_message);
    EXPECT_TRUE(batch_error_message(kind).ends_with('.'));
  }
  EXPECT_EQ(static_cast<int>(error_code(BatchErrorKind::crc_mismatch)), 2);
  EXPECT_EQ(static_cast<int>(error_code(BatchErrorKind::size_too_large)), 10);
  EXPECT_EQ(static_cast<int>(error_code(BatchErrorKind::timestamp_out_of_range)), 32);
  EXPECT_EQ(static_cast<int>(error_code(BatchErrorKind::unknown_compression)), 76);
  EXPECT_EQ(static_cast<int>(error_code(BatchErrorKind::legacy_format)), 87);
}

TEST(BatchCheck, returns_the_latest_timestamp_even_if_the_header_is_wrong) {
  RawRecord late;
  late.offset_delta = 1;
  late.timestamp_delta = 500;
  RawRecord early;
  early.offset_delta = 2;
  early.timestamp_delta = -1001;  // Timestamp::none()
  RawBatch batch = with_body(RawRecord().encode() + late.encode() + early.encode(), 3);
  batch.max_timestamp = 99;
  for (const CompressionType type : kAllTypes) {
    const ValidatedBatchInfo info =
        append((type == CompressionType::none ? batch : batch.compressed(type)).encode()).value();
    EXPECT_EQ(info.max_timestamp.ms(), 1500);
    EXPECT_EQ(info.max_timestamp_offset_delta, 1);
    EXPECT_EQ(info.record_count, 3);
    EXPECT_EQ(info.records_size, batch.body.size());
  }
}

TEST(BatchCheck, timestamp_bounds_allow_missing_timestamps_and_may_be_endless) {
  AppendConstraints rules;
  rules.bound_timestamps(Timestamp::from_ms(1'000'000), 10, 20);
  const auto accepts = [&](int64_t timestamp) {
    RawBatch batch;
    batch.base_timestamp = timestamp;
    return append(batch.encode(), rules).ok();
  };
  EXPECT_FALSE(accepts(999'989));
  EXPECT_TRUE(accepts(999'990));
  EXPECT_TRUE(accepts(1'000'020));
  EXPECT_FALSE(accepts(1'000'021));
  EXPECT_TRUE(accepts(-1));
  EXPECT_FALSE(accepts(-2));

  constexpr int64_t kEndless = std::numeric_limits<int64_t>::max();
  rules.bound_timestamps(Timestamp::from_ms(1'000'000), kEndless, kEndless);
  EXPECT_TRUE(accepts(0));
  EXPECT_TRUE(accepts(kEndless));
}

// kafkajs and Sarama leave an epoch or sequence of 0 in batches without a producer id.
TEST(BatchCheck, ignores_what_clients_leave_in_fields_without_a_meaning) {
  RawBatch batch;
  batch.producer_epoch = 0;
  batch.base_sequence = 0;
  batch.leader_epoch = 0;
  EXPECT_TRUE(append(batch.encode()).ok());
}

TEST(BatchCheck, accepts_stored_batches_that_no_producer_may_send) {
  RawRecord marker;
  marker.key = std::string(BytesView(control_key(ControlRecordType::commit)).text());
  RawBatch control;
  control.base_offset = 17;
  control.attributes = 0x30;
  control.producer_id = 5;
  control.producer_epoch = 0;
  control.body = marker.encode();
  EXPECT_TRUE(store(control.encode()).ok());
  EXPECT_FALSE(append(control.encode()).ok());

  RawRecord gap;
  gap.offset_delta = 4;
  RawBatch compacted = with_body(gap.encode());
  compacted.last_offset_delta = 9;
  compacted.attributes = 0x48;
  EXPECT_TRUE(store(compacted.encode()).ok());
  compacted.last_offset_delta = 3;
  EXPECT_EQ(store(compacted.encode()).error().kind, BatchErrorKind::offset_delta_mismatch);
}

}  // namespace
}  // namespace ottla
