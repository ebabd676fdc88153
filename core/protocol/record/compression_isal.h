// Inflates ordinary gzip streams with ISA-L, in less than half of zlib's time. Only compression_gzip.cc includes this.
//
// ISA-L accepts incomplete Huffman codes. zlib refuses them, and so do the consumers of Java and librdkafka, which could
// not read past such a batch. So zlib checks the header of each block first. ISA-L stops only at the end of a stream, so
// it gets each block as a stream of its own, with the output before it as the dictionary.
#pragma once

#include <isa-l/igzip_lib.h>
#include <zlib.h>

#include <cstdint>
#include <optional>
#include <span>

#include "core/foundation/base/bytes.h"

namespace ottla::compression_codecs {

class IsalInflater {
 public:
  // ISA-L's tables take longer to build than zlib's. That pays for a block of about this many compressed bytes.
  static constexpr size_t kBlockSizeMin = 2048;

  IsalInflater();
  IsalInflater(const IsalInflater&) = delete;
  IsalInflater& operator=(const IsalInflater&) = delete;
  ~IsalInflater();

  // These work as those of a Decompressor. They fail for a stream that is malformed, has several members, or has small
  // blocks. Then zlib must read it from its start.
  bool start(BytesView compressed);
  std::optional<size_t> read(std::span<uint8_t> out);
  // Returns the CRC of everything that has been read.
  [[nodiscard]] uint32_t crc() const { return crc_; }

 private:
  bool start_block(size_t bit_position);
  void check_header(int flush, size_t position);
  void remember(BytesView plain);
  [[nodiscard]] bool is_trailer(BytesView bytes) const;

  BytesView compressed_;
  z_stream headers_{};
  inflate_state block_{};
  BytesBuffer history_;  // ends with the last 32 KiB of output
  size_t block_count_ = 0;
  bool is_last_block_ = false;
  bool has_ended_ = false;
  uint32_t crc_ = 0;
  uint32_t plain_size_ = 0;  // modulo 2^32, as in the trailer
};

}  // namespace ottla::compression_codecs
