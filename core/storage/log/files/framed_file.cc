#include "core/storage/log/files/framed_file.h"

#include "core/foundation/base/crc32c.h"

namespace ottla {
namespace {

constexpr size_t kFrameCrcAt = 4;
constexpr size_t kFrameVersionAt = 8;
constexpr size_t kFrameBodyAt = 10;

}  // namespace

FramedFileWriter::FramedFileWriter(std::string_view magic, int16_t version, BytesBuffer& out)
    : out_(out), start_(out.size()) {
  OTTLA_ASSERT(magic.size() == kFrameCrcAt, magic);
  out.append(BytesView::of(magic));
  append_be(out, uint32_t{0});
  append_be(out, version);
}

void FramedFileWriter::finish() {
  store_be(out_.data() + start_ + kFrameCrcAt, crc32c(out_.view().from(start_ + kFrameVersionAt)));
}

FormatResult<ByteReader> open_framed_file(std::string_view magic, int16_t version, size_t size_max, BytesView bytes) {
  if (bytes.size() > size_max) return Failure(FormatError::too_large);
  if (bytes.size() < kFrameBodyAt) return Failure(FormatError::too_short);
  if (bytes.first(kFrameCrcAt) != BytesView::of(magic)) return Failure(FormatError::bad_identity);
  if (load_be<uint32_t>(bytes.data() + kFrameCrcAt) != crc32c(bytes.from(kFrameVersionAt)))
    return Failure(FormatError::bad_checksum);
  if (load_be<int16_t>(bytes.data() + kFrameVersionAt) != version) return Failure(FormatError::bad_version);
  return ByteReader(bytes.from(kFrameBodyAt));
}

}  // namespace ottla
