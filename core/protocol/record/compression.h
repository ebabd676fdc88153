// The four codecs of Kafka's batches behind two small interfaces.
//
// Decompression is a stream of small steps. The caller never holds more output than fits its own buffer, so an endless
// stream costs it no memory. Malformed input gives an error, never a crash. A codec's context is made at the first use
// and reused for every later stream.
//
//   framing     gzip: one member after another        snappy: the Java client's frame, or one bare block
//               lz4: one frame of independent blocks  zstd: one frame after another
//
// A stream with bytes after its end is malformed. A failed allocation aborts, as everywhere.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/result.h"
#include "core/protocol/record/batch_format.h"

namespace ottla {

enum class CompressionError : uint8_t {
  malformed,  // cut off, damaged, or in a form that Kafka's own readers refuse
  too_large,  // needs more memory than we give a stream
};

class Decompressor {
 public:
  virtual ~Decompressor() = default;

  // Begins a stream. `compressed` must stay in place until the stream is finished or the next one starts.
  virtual void start(BytesView compressed) = 0;
  // Writes the next bytes to `out`, which must not be empty, and returns how many. 0 means the end: all input was
  // consumed and every checksum in it was right. After an error the stream is over.
  virtual Result<size_t, CompressionError> read(std::span<uint8_t> out) = 0;
  // Snappy keeps a whole block of its output, and zstd a window. A stream that fills more memory ends with too_large.
  virtual void limit_memory(size_t /*size_max*/) {}
};

class Compressor {
 public:
  virtual ~Compressor() = default;

  // Appends the compressed form of `plain`. Without a level it uses the codec's default.
  virtual void compress(BytesView plain, std::optional<int32_t> level, BytesBuffer& out) = 0;
};

// Returns null for CompressionType::none.
std::unique_ptr<Decompressor> make_decompressor(CompressionType type);
std::unique_ptr<Compressor> make_compressor(CompressionType type);

// The values that Kafka's settings compression.gzip.level, .lz4.level and .zstd.level accept. Any other level asserts.
struct LevelRange {
  int32_t min;
  int32_t max;
  int32_t default_level;
};
std::optional<LevelRange> level_range(CompressionType type);

std::string_view compression_name(CompressionType type);  // "zstd", as in compression.type
std::optional<CompressionType> find_compression(std::string_view name);

}  // namespace ottla
