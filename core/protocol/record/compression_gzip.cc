// gzip with zlib, and with ISA-L if the build has it. A stream is one member or several in a row (RFC 1952). Java's
// reader accepts both, so we do too.
#include <zlib.h>

#include <algorithm>

#include "core/protocol/record/compression_codecs.h"

#ifdef OTTLA_ISAL
#include "core/protocol/record/compression_isal.h"
#endif

namespace ottla::compression_codecs {
namespace {

constexpr int kWindowBits = 15 + 16;  // the largest window, and gzip's header only
constexpr int kMemoryLevel = 8;       // zlib's default

class ZlibDecompressor final : public Decompressor {
 public:
  ZlibDecompressor() {
    const int made = inflateInit2(&stream_, kWindowBits);
    OTTLA_ASSERT(made == Z_OK, made);
  }
  ZlibDecompressor(const ZlibDecompressor&) = delete;
  ZlibDecompressor& operator=(const ZlibDecompressor&) = delete;
  ~ZlibDecompressor() override { inflateEnd(&stream_); }

  void start(BytesView compressed) override {
    inflateReset(&stream_);
    stream_.next_in = const_cast<Bytef*>(compressed.data());  // zlib only reads; its type is older than const
    OTTLA_ASSERT(compressed.size() <= UINT32_MAX, compressed.size());
    stream_.avail_in = static_cast<uInt>(compressed.size());
    member_ended_ = false;
  }

  Result<size_t, CompressionError> read(std::span<uint8_t> out) override {
    stream_.next_out = out.data();
    stream_.avail_out = static_cast<uInt>(out.size());
    while (stream_.avail_out > 0) {
      if (member_ended_) {
        if (stream_.avail_in == 0) break;
        inflateReset(&stream_);
        member_ended_ = false;
      }
      const int done = inflate(&stream_, Z_NO_FLUSH);
      if (done == Z_STREAM_END) {
        member_ended_ = true;
      } else if (done != Z_OK || (stream_.avail_in == 0 && stream_.avail_out > 0)) {
        return Failure(CompressionError::malformed);  // damaged, or cut off
      }
    }
    return out.size() - stream_.avail_out;
  }

  // Returns the CRC of what has been read of the current gzip member.
  [[nodiscard]] uint32_t crc() const { return static_cast<uint32_t>(stream_.adler); }

 private:
  z_stream stream_{};
  bool member_ended_ = false;
};

#ifdef OTTLA_ISAL

// ISA-L reads what it can, and zlib the rest. So zlib decides whether a stream is malformed.
class GzipDecompressor final : public Decompressor {
 public:
  void start(BytesView compressed) override {
    zlib_.start(compressed);
    read_size_ = 0;
    uses_isal_ = compressed.size() >= IsalInflater::kBlockSizeMin;
    if (uses_isal_ && isal_ == nullptr) isal_ = std::make_unique<IsalInflater>();
    uses_isal_ = uses_isal_ && isal_->start(compressed);
  }

  Result<size_t, CompressionError> read(std::span<uint8_t> out) override {
    if (const std::optional<size_t> size = uses_isal_ ? isal_->read(out) : std::nullopt) {
      read_size_ += *size;
      read_crc_ = isal_->crc();
      return *size;
    }
    uses_isal_ = false;
    for (uint8_t skipped[4096]; read_size_ > 0;) {
      OTTLA_TRY(const size_t size, zlib_.read({skipped, std::min(read_size_, sizeof(skipped))}));
      read_size_ -= size;
      if (size == 0 || (read_size_ == 0 && zlib_.crc() != read_crc_)) return Failure(CompressionError::malformed);
    }
    return zlib_.read(out);
  }

 private:
  ZlibDecompressor zlib_;
  std::unique_ptr<IsalInflater> isal_;  // 150 KiB, so it is made at its first use
  bool uses_isal_ = false;
  size_t read_size_ = 0;   // by ISA-L, and not yet by zlib
  uint32_t read_crc_ = 0;  // zlib must find the same bytes
};

#else
using GzipDecompressor = ZlibDecompressor;
#endif

class GzipCompressor final : public Compressor {
 public:
  GzipCompressor() {
    const int made = deflateInit2(&stream_, level_, Z_DEFLATED, kWindowBits, kMemoryLevel, Z_DEFAULT_STRATEGY);
    OTTLA_ASSERT(made == Z_OK, made);
  }
  GzipCompressor(const GzipCompressor&) = delete;
  GzipCompressor& operator=(const GzipCompressor&) = delete;
  ~GzipCompressor() override { deflateEnd(&stream_); }

  void compress(BytesView plain, std::optional<int32_t> level, BytesBuffer& out) override {
    deflateReset(&stream_);
    const int32_t wanted = checked_level(level, kGzipLevels);
    if (wanted != level_) {
      const int set = deflateParams(&stream_, wanted, Z_DEFAULT_STRATEGY);
      OTTLA_ASSERT(set == Z_OK, set);
      level_ = wanted;
    }
    const size_t bound = deflateBound(&stream_, plain.size());
    const size_t start = out.size();
    OTTLA_ASSERT(plain.size() <= UINT32_MAX && bound <= UINT32_MAX, plain.size(), bound);
    stream_.next_in = const_cast<Bytef*>(plain.data());
    stream_.avail_in = static_cast<uInt>(plain.size());
    stream_.next_out = out.extend(bound);
    stream_.avail_out = static_cast<uInt>(bound);
    const int done = deflate(&stream_, Z_FINISH);
    OTTLA_ASSERT(done == Z_STREAM_END, done);
    out.resize(start + bound - stream_.avail_out);
  }

 private:
  z_stream stream_{};
  int32_t level_ = kGzipLevels.default_level;
};

}  // namespace

std::unique_ptr<Decompressor> make_gzip_decompressor() { return std::make_unique<GzipDecompressor>(); }
std::unique_ptr<Compressor> make_gzip_compressor() { return std::make_unique<GzipCompressor>(); }

}  // namespace ottla::compression_codecs
