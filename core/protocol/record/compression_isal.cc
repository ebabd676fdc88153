#ifdef OTTLA_ISAL

#include "core/protocol/record/compression_isal.h"

#include <isa-l/crc.h>

#include <algorithm>
#include <cstring>

#include "core/foundation/base/assert.h"

namespace ottla::compression_codecs {
namespace {

constexpr int kDeflateOnly = -15;  // zlib's window bits
constexpr int kGzipOnly = 15 + 16;
constexpr size_t kHistorySize = size_t{1} << 15;

// Bits of z_stream::data_type.
constexpr int kInLastBlock = 64;
constexpr int kBeforeBlock = 128;
constexpr int kAfterBlockHeader = 256;

}  // namespace

IsalInflater::IsalInflater() {
  const int made = inflateInit2(&headers_, kGzipOnly);
  OTTLA_ASSERT(made == Z_OK, made);
  isal_inflate_init(&block_);
}

IsalInflater::~IsalInflater() { inflateEnd(&headers_); }

// zlib gets no space for output, and `flush` stops it behind a header.
void IsalInflater::check_header(int flush, size_t position) {
  uint8_t none = 0;
  headers_.next_in = const_cast<Bytef*>(compressed_.data() + position);
  headers_.avail_in = static_cast<uInt>(compressed_.size() - position);
  headers_.next_out = &none;
  headers_.avail_out = 0;
  headers_.data_type = 0;
  (void)inflate(&headers_, flush);  // data_type says how far it got
}

bool IsalInflater::start(BytesView compressed) {
  compressed_ = compressed;
  history_.clear();
  block_count_ = crc_ = plain_size_ = 0;
  has_ended_ = false;
  inflateReset2(&headers_, kGzipOnly);
  check_header(Z_BLOCK, 0);
  return (headers_.data_type & kBeforeBlock) != 0 && start_block(8 * (compressed.size() - headers_.avail_in));
}

bool IsalInflater::start_block(size_t bit_position) {
  const size_t position = bit_position / 8;
  if (position >= compressed_.size() || ++block_count_ > 4 + position / kBlockSizeMin) return false;
  const int first_bit_count = 8 - static_cast<int>(bit_position % 8);
  const int first_bits = compressed_[position] >> (8 - first_bit_count);
  inflateReset2(&headers_, kDeflateOnly);
  inflatePrime(&headers_, first_bit_count, first_bits);
  check_header(Z_TREES, position + 1);
  if ((headers_.data_type & kAfterBlockHeader) == 0) return false;
  is_last_block_ = (headers_.data_type & kInLastBlock) != 0;

  isal_inflate_reset(&block_);
  if (!history_.empty()) isal_inflate_set_dict(&block_, history_.data(), static_cast<uint32_t>(history_.size()));
  block_.read_in = static_cast<uint64_t>(first_bits) | 1;  // the first bit marks a block as the last one
  block_.read_in_length = first_bit_count;
  block_.next_in = const_cast<uint8_t*>(compressed_.data() + position + 1);
  block_.avail_in = static_cast<uint32_t>(compressed_.size() - position - 1);
  return true;
}

std::optional<size_t> IsalInflater::read(std::span<uint8_t> out) {
  size_t size = 0;
  while (size < out.size() && !has_ended_) {
    block_.next_out = out.data() + size;
    block_.avail_out = static_cast<uint32_t>(out.size() - size);
    if (isal_inflate(&block_) != ISAL_DECOMP_OK) return std::nullopt;
    const BytesView plain(out.data() + size, out.size() - size - block_.avail_out);
    size += plain.size();
    remember(plain);
    if (block_.block_state != ISAL_BLOCK_FINISH) {
      if (plain.empty()) return std::nullopt;  // cut off
      continue;
    }
    const size_t bit_end = 8 * (compressed_.size() - block_.avail_in) - static_cast<size_t>(block_.read_in_length);
    has_ended_ = is_last_block_;
    if (has_ended_ ? !is_trailer(compressed_.from((bit_end + 7) / 8)) : !start_block(bit_end)) return std::nullopt;
  }
  return size;
}

void IsalInflater::remember(BytesView plain) {
  crc_ = crc32_gzip_refl(crc_, plain.data(), plain.size());
  plain_size_ += static_cast<uint32_t>(plain.size());
  if (is_last_block_) return;
  const BytesView added = plain.from(plain.size() - std::min(plain.size(), kHistorySize));
  if (history_.size() + added.size() >= 2 * kHistorySize) {
    const size_t kept = kHistorySize - added.size();
    std::memmove(history_.data(), history_.data() + history_.size() - kept, kept);
    history_.resize(kept);
  }
  history_.append(added);
}

bool IsalInflater::is_trailer(BytesView bytes) const {
  uint8_t expected[8];
  for (size_t i = 0; i < sizeof(expected); ++i)
    expected[i] = static_cast<uint8_t>((i < 4 ? crc_ : plain_size_) >> i % 4 * 8);
  return bytes == BytesView(expected);
}

}  // namespace ottla::compression_codecs

#endif
