// The first byte chooses the codec and the size of the steps. The rest is decompressed, and also compressed and read
// back.
#include <zlib.h>

#include <cstdint>
#include <vector>

#include "core/foundation/base/assert.h"
#include "core/protocol/record/compression.h"

namespace ottla {
namespace {

constexpr CompressionType kCodecs[] = {CompressionType::gzip, CompressionType::snappy, CompressionType::lz4,
                                       CompressionType::zstd};
constexpr size_t kOutputMax = size_t{1} << 20;

// False if the stream is refused. `plain` gets its output up to the bound.
bool decompress(Decompressor& decompressor, BytesView compressed, size_t step, BytesBuffer& plain) {
  std::vector<uint8_t> out(step);
  decompressor.start(compressed);
  while (plain.size() < kOutputMax) {
    const Result<size_t, CompressionError> size = decompressor.read(out);
    if (!size.ok()) return false;
    OTTLA_ASSERT(*size <= step, *size, step);
    if (*size == 0) return true;
    plain.append(BytesView(out.data(), *size));
  }
  return true;
}

// Whatever library reads gzip, it may deliver only what zlib does. A stored block before the bytes makes the stream large
// enough for ISA-L.
void compare_with_zlib(Decompressor& decompressor, BytesView blocks, size_t step) {
  constexpr uint8_t kHead[] = {0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 0, 0x00, 0x10, 0xff, 0xef};
  BytesBuffer stream;
  stream.append(BytesView(kHead));
  for (size_t i = 0; i < 0x1000; ++i) stream.append(static_cast<uint8_t>(i));
  stream.append(blocks);
  BytesBuffer own;
  (void)decompress(decompressor, stream.view(), step, own);

  std::vector<uint8_t> plain(own.size() + 1);
  z_stream zlib{};
  OTTLA_ASSERT(inflateInit2(&zlib, 15 + 16) == Z_OK);
  zlib.next_in = stream.data();
  zlib.avail_in = static_cast<uInt>(stream.size());
  zlib.next_out = plain.data();
  zlib.avail_out = static_cast<uInt>(own.size());
  while (inflate(&zlib, Z_NO_FLUSH) == Z_STREAM_END) inflateReset(&zlib);
  OTTLA_ASSERT(BytesView(plain.data(), own.size() - zlib.avail_out) == own.view(), own.size(), zlib.avail_out);
  inflateEnd(&zlib);
}

void run(uint8_t choice, BytesView bytes) {
  const CompressionType type = kCodecs[choice & 3];
  const size_t step = size_t{1} << (2 + (choice >> 2) % 16);
  static const std::unique_ptr<Decompressor> decompressors[] = {
      make_decompressor(kCodecs[0]), make_decompressor(kCodecs[1]), make_decompressor(kCodecs[2]),
      make_decompressor(kCodecs[3])};
  Decompressor& used = *decompressors[choice & 3];

  if (type == CompressionType::gzip) compare_with_zlib(used, bytes, step);

  // A used context must give the same result as a new one, in steps of any size.
  BytesBuffer first;
  BytesBuffer second;
  const bool accepted = decompress(used, bytes, step, first);
  const bool accepted_fresh = decompress(*make_decompressor(type), bytes, 4096, second);
  if (first.size() < kOutputMax && second.size() < kOutputMax) {
    OTTLA_ASSERT(accepted == accepted_fresh, type, step);
    if (accepted) OTTLA_ASSERT(first.view() == second.view(), type, step);
  }

  static const std::unique_ptr<Compressor> compressors[] = {make_compressor(kCodecs[0]), make_compressor(kCodecs[1]),
                                                            make_compressor(kCodecs[2]), make_compressor(kCodecs[3])};
  BytesBuffer compressed;
  compressors[choice & 3]->compress(bytes, std::nullopt, compressed);
  BytesBuffer back;
  OTTLA_ASSERT(decompress(used, compressed.view(), step, back) && back.view() == bytes, type, step);
}

}  // namespace
}  // namespace ottla

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size > 0) ottla::run(data[0], ottla::BytesView(data + 1, size - 1));
  return 0;
}
