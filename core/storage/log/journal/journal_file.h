// The files of the journal, and the frames in them. A frame holds records (log_manifest.h), begins at a multiple of
// 4 KiB, and is written with one write and one sync. Only one frame is in flight at a time. So a bad frame before a good
// one is damage, and only the last frame can be torn.
//
// A file is used again under a new name. The name has a random salt, and so has each frame. Therefore neither an old
// frame nor the bytes of a client's record can pass for a frame of this file.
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
// The file that the next checkpoint will use. Its content means nothing.
inline constexpr std::string_view kSpareJournalFile = "ottla.journal.spare";

struct JournalFile {
  uint32_t number = 0;
  uint64_t salt = 0;

  [[nodiscard]] std::string name() const;  // "ottla.journal.0000000007.<16 hex digits>"
  static std::optional<JournalFile> parse(std::string_view name);
};

// A set of logs that may hold too many. It tells recovery which logs a damaged frame may have been about.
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
  JournalPosition position{};  // once this frame is durable
};
void encode_frame_header(const FrameHeader& header, BytesBuffer& out);

// The bytes that a frame takes in its file.
inline int64_t frame_size(size_t body_size) {
  return (static_cast<int64_t>(kFrameHeaderSize + body_size) + kFrameAlignment - 1) / kFrameAlignment * kFrameAlignment;
}

// Where the journal continues.
struct JournalEnd {
  std::vector<JournalFile> files;  // by number; none: there is no journal
  int64_t position = 0;            // of the next frame in the last file
  int64_t last_position = 0;       // of the last frame
  int64_t file_size = 0;
  FrameNumber last_frame = 0;
  JournalPosition last_served;  // as in the last intact frame
  ManifestId last_id;
  int64_t checkpoint_size = 0;  // where the checkpoint of the last file ends
  bool is_checkpointed = true;  // the last file has a whole manifest of every log
};

// Finds the frames of a file in order, also those behind damage.
class FrameReader {
 public:
  enum class Condition : uint8_t { intact, bad_body, bad_header };
  struct Frame {
    Condition condition = Condition::intact;
    int64_t position = 0;
    FrameHeader header;  // means nothing with bad_header
    BytesView body;      // of an intact frame; valid until the next call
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
  FrameNumber expected_ = 0;  // 0: unknown
  BytesBuffer window_;
  int64_t window_start_ = 0;
};

}  // namespace ottla
