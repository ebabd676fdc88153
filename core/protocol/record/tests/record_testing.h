// Builds batches for tests: correct ones in one line, and ones with any field wrong under a right checksum.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/prng.h"
#include "core/protocol/record/batch_builder.h"

namespace ottla::record_testing {

inline constexpr CompressionType kAllTypes[] = {CompressionType::none, CompressionType::gzip, CompressionType::snappy,
                                                CompressionType::lz4, CompressionType::zstd};

std::string from_hex(std::string_view hex);
inline BytesView bytes_of(const std::string& text) { return BytesView::of(text); }

// The fields of a record as bytes. Each of them can be made wrong.
struct RawRecord {
  std::optional<int64_t> length;  // absent: the right one
  uint8_t attributes = 0;
  int64_t timestamp_delta = 0;
  int64_t offset_delta = 0;
  std::optional<int64_t> key_size;  // absent: key.size()
  std::string key = "key";
  std::optional<int64_t> value_size;
  std::string value = "value";
  int64_t header_count = 0;
  std::string headers;  // already encoded

  [[nodiscard]] std::string encode() const;
};

std::string encode_varint(int64_t n);

// The header and the body of a batch. encode() computes the length and the checksum unless they are given.
struct RawBatch {
  int64_t base_offset = 0;
  std::optional<int32_t> length;
  int32_t leader_epoch = -1;
  int8_t magic = 2;
  std::optional<uint32_t> crc;
  uint16_t attributes = 0;
  int32_t last_offset_delta = 0;
  int64_t base_timestamp = 1000;
  int64_t max_timestamp = 1000;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  int32_t base_sequence = -1;
  int32_t record_count = 1;
  std::string body = RawRecord().encode();  // as stored, so it is compressed if the attributes say so

  [[nodiscard]] std::string encode() const;
  // The same batch with its body compressed and the codec in its attributes.
  [[nodiscard]] RawBatch compressed(CompressionType type) const;
};

std::string compress(CompressionType type, std::string_view plain, std::optional<int32_t> level = std::nullopt);

// Records with keys, values and headers of any shape, including null and empty ones.
struct SampleRecord {
  int64_t timestamp_ms = 0;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers;

  friend bool operator==(const SampleRecord&, const SampleRecord&) = default;
};
std::vector<SampleRecord> random_records(Prng& prng, size_t count, size_t value_size_max);
void append_samples(BatchBuilder& builder, const std::vector<SampleRecord>& records);
// Reads a batch back. If that fails, the running test fails.
std::vector<SampleRecord> read_samples(const BatchView& batch, DecompressionScratch& scratch);

}  // namespace ottla::record_testing
