// The files of the journal, and the frames in them. A frame holds records (log_manifest.h), begins at a multiple of 4
// KiB, and is written with one write and one sync. Only one frame is in flight at a time. So a bad frame before a good
// one is damage, and only the last frame can be torn.
//
// A journal file is reused under a new name. The name has a random salt, which each frame repeats. Therefore neither an
// old frame nor the bytes of a client's record can pass for a frame of this file.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/io/file.h"
#include "core/foundation/model/journal_position.h"
#include "core/storage/log/journal/log_manifest.h"

namespace ottla {

// Counts the frames of a journal from 1 on, across its files.
using FrameNumber = uint64_t;

inline constexpr int64_t kFrameAlignment = 4096;
inline constexpr size_t kFrameHeaderSize = 114;
// The next checkpoint renames this spare file and uses it as its journal file. The old content is meaningless.
inline constexpr std::string_view kSpareJournalFile = "ottla.journal.spare";

struct JournalFile {
  uint32_t number = 0;
  uint64_t salt = 0;

  // Returns a file name such as "ottla.journal.0000000007.<16 hex digits>".
  [[nodiscard]] std::string name() const;
  static std::optional<JournalFile> parse(std::string_view name);
};

// A set of logs with false positives. It tells recovery which logs may have had records in a damaged frame.
struct LogFilter {
  std::array<uint8_t, 64> bits{};

  static LogFilter all();
  void add(ManifestId id) { bits[id.value() / 8 % bits.size()] |= static_cast<uint8_t>(1U << id.value() % 8); }
  [[nodiscard]] bool has(ManifestId id) const {
    return (bits[id.value() / 8 % bits.size()] >> id.value() % 8 & 1) != 0;
  }
};

struct FrameHeader {
  uint64_t salt = 0;
  FrameNumber number = 0;
  uint32_t body_size = 0;
  uint32_t body_crc = 0;
  LogFilter logs;
  // The broker reports this as its journal position (the broker epoch and its last durable frame) once the frame is
  // durable.
  JournalPosition position{};
};
void encode_frame_header(const FrameHeader& header, BytesBuffer& out);

// The bytes that a frame takes in its file.
inline int64_t frame_size(size_t body_size) {
  return (static_cast<int64_t>(kFrameHeaderSize + body_size) + kFrameAlignment - 1) / kFrameAlignment * kFrameAlignment;
}

// Describes the end of a recovered journal, where writing continues.
struct JournalEnd {
  // The files are sorted by number. The list is empty if there is no journal.
  std::vector<JournalFile> files;
  // In the last file, the next frame goes to `position`, and the last frame begins at `last_position`.
  int64_t position = 0;
  int64_t last_position = 0;
  int64_t file_size = 0;
  FrameNumber last_frame = 0;
  // This is the journal position in the header of the last intact frame.
  JournalPosition last_served;
  ManifestId last_id;
  // The checkpoint in the last file ends at this position.
  int64_t checkpoint_size = 0;
  // The last file is checkpointed if it has a whole manifest of every log.
  bool is_checkpointed = true;
};

// Finds the frames of a file in order, also those behind damage.
class FrameReader {
 public:
  enum class Condition : uint8_t { intact, bad_body, bad_header };
  struct Frame {
    Condition condition = Condition::intact;
    int64_t position = 0;
    // The header is meaningless if the condition is bad_header.
    FrameHeader header;
    // Only an intact frame has a body. The view is valid until the next call of next().
    BytesView body;
  };

  FrameReader(const File& file, int64_t size, uint64_t salt) : file_(file), size_(size), salt_(salt) {}

  // Returns nothing at the end of the file. Fails with `unsupported` for a frame of a later version of the format.
  IoResult<std::optional<Frame>> next();

 private:
  IoResult<BytesView> read(int64_t position, size_t size);

  const File& file_;
  const int64_t size_;
  const uint64_t salt_;
  int64_t position_ = 0;
  // The next frame should have this number, or any number if the value is 0.
  FrameNumber expected_ = 0;
  BytesBuffer window_;
  int64_t window_start_ = 0;
};

}  // namespace ottla
