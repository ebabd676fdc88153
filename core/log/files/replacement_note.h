// The replacement note, "<base>.index.swap": compaction writes it beside a segment before it replaces the segment's
// file by one that merges several segments. While the note exists, the segment's file is either the new one or the
// previous one. The note describes both, so recovery can tell which it found and whether it is whole.
//
// The original segments may still be in the partition directory. Recovery must not load them again: they may hold a
// value whose tombstone is gone. The same holds for the originals of the previous file, if an earlier pass made it.
#pragma once

#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/log/log_error.h"
#include "core/log/segment/segment_content.h"
#include "core/model/ids.h"

namespace ottla {

inline constexpr std::string_view kReplacementNoteMagic = "otrm";

struct ReplacementNote {
  // A file that may have the segment's name.
  struct File {
    Offset end;  // of the offsets that it covers: the base of the next segment
    int64_t size = 0;
    uint32_t chunks_crc = 0;  // over the ends and checksums of all its chunks

    static File of(const ChunkChecksums& checksums, int64_t size, Offset end);
    // Whether the content that was read is this file's.
    [[nodiscard]] bool is(const SegmentContent& content) const;

    friend bool operator==(const File&, const File&) = default;
  };
  std::vector<File> files;  // the new one, then the one before

  friend bool operator==(const ReplacementNote&, const ReplacementNote&) = default;
};

void encode_replacement_note(const ReplacementNote& note, BytesBuffer& out);
FormatResult<ReplacementNote> decode_replacement_note(BytesView bytes);

}  // namespace ottla
