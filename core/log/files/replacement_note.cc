#include "core/log/files/replacement_note.h"

#include "core/base/crc32c.h"
#include "core/log/files/framed_file.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

constexpr int16_t kNoteVersion = 1;
constexpr size_t kNoteEntrySize = 8 + 8 + 4;

}  // namespace

ReplacementNote::File ReplacementNote::File::of(const ChunkChecksums& checksums, int64_t size, Offset end) {
  BytesBuffer bytes;
  for (const ChunkChecksum& chunk : checksums.all()) {
    append_be(bytes, chunk.end);
    append_be(bytes, chunk.crc);
  }
  return {.end = end, .size = size, .chunks_crc = crc32c(bytes.view())};
}

bool ReplacementNote::File::is(const SegmentContent& content) const {
  return content.size() == size && of(content.checksums(), size, end) == *this;
}

void encode_replacement_note(const ReplacementNote& note, BytesBuffer& out) {
  FramedFileWriter frame(kReplacementNoteMagic, kNoteVersion, out);
  append_be(out, static_cast<uint32_t>(note.files.size()));
  for (const ReplacementNote::File& file : note.files) {
    append_be(out, file.end.value());
    append_be(out, file.size);
    append_be(out, file.chunks_crc);
  }
  frame.finish();
}

FormatResult<ReplacementNote> decode_replacement_note(BytesView bytes) {
  OTTLA_TRY(ByteReader body,
            open_framed_file(kReplacementNoteMagic, kNoteVersion, limits::kReplacementNoteSizeMax, bytes));
  ReplacementNote note;
  note.files.resize(body.count(kNoteEntrySize));
  for (ReplacementNote::File& file : note.files) {
    file.end = Offset(body.number<int64_t>());
    file.size = body.number<int64_t>();
    file.chunks_crc = body.number<uint32_t>();
    if (!body.failed() && (file.end < Offset(0) || file.size < 0)) return Failure(FormatError::bad_number);
  }
  if (!body.done()) return Failure(FormatError::size_mismatch);
  return note;
}

}  // namespace ottla
