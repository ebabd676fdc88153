// A window that slides over the decompressed records of a batch. Only this module uses it.
#pragma once

#include <algorithm>
#include <optional>

#include "core/foundation/model/limits/units.h"
#include "core/protocol/record/batch_error.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/protocol/record/record_parser.h"

namespace ottla {

class RecordWindow {
 public:
  // Twice 64 KiB, so that a codec's block of that size can always be decoded in place.
  static constexpr size_t kSize = 128 * limits::kKiB;

  // Borrows the scratch until the window is destroyed.
  RecordWindow(DecompressionScratch& scratch, const BatchView& batch, size_t uncompressed_size_max);
  RecordWindow(const RecordWindow&) = delete;
  RecordWindow& operator=(const RecordWindow&) = delete;
  ~RecordWindow();

  [[nodiscard]] const uint8_t* data() const { return buffer_.data() + begin_; }
  [[nodiscard]] size_t size() const { return end_ - begin_; }
  [[nodiscard]] size_t total_size() const { return total_; }  // all bytes that were decompressed so far
  void consume(size_t size) { begin_ += size; }

  // Reads on until the window has `wanted` bytes, or all remaining ones if there are fewer. If false, see error(). The
  // bytes may move, so get data() again.
  bool fill(size_t wanted) { return size() >= wanted || fill_slow_path(wanted); }
  // Like fill(), for more than kSize bytes. The window grows as bytes arrive, to at most twice their number.
  bool fill_growing(size_t wanted);
  [[nodiscard]] BatchErrorKind error() const { return error_; }

 private:
  bool fill_slow_path(size_t wanted);
  bool read_more();

  DecompressionScratch& scratch_;
  Decompressor& stream_;
  BytesBuffer& buffer_;
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t total_ = 0;
  size_t total_max_;
  bool ended_ = false;
  BatchErrorKind error_ = BatchErrorKind::compressed_malformed;
};

namespace record_parser {

// Reads a record that may be larger than the window. Skipped bytes pass through and are forgotten.
class WindowCursor {
 public:
  WindowCursor(RecordWindow& window, size_t size) : window_(&window), left_(size) {}

  [[nodiscard]] static const uint8_t* position() { return nullptr; }
  [[nodiscard]] bool at_end() const { return left_ == 0; }
  [[nodiscard]] BatchErrorKind error() const { return error_; }
  bool fail(BatchErrorKind kind) {
    error_ = kind;
    return false;
  }

  bool byte(uint8_t& out) {
    return read(1, [&](ContiguousCursor& in) { return in.byte(out); });
  }
  bool varint(int32_t& out) {
    return read(kVarintMax, [&](ContiguousCursor& in) { return in.varint(out); });
  }
  bool varlong(int64_t& out) {
    return read(kVarlongMax, [&](ContiguousCursor& in) { return in.varlong(out); });
  }
  bool skip(int32_t size) {
    auto rest = static_cast<size_t>(size);
    if (rest > left_) return fail(BatchErrorKind::record_cut_off);
    left_ -= rest;
    while (rest > 0) {
      if (!window_->fill(1)) return fail(window_->error());
      if (window_->size() == 0) return fail(BatchErrorKind::records_missing);
      const size_t part = std::min(rest, window_->size());
      window_->consume(part);
      rest -= part;
    }
    return true;
  }

 private:
  // Reads one field of at most `longest` bytes, if the record and the stream still have them.
  template <class Read>
  bool read(size_t longest, Read field) {
    const size_t wanted = std::min(longest, left_);
    if (!window_->fill(wanted)) return fail(window_->error());
    if (window_->size() < wanted) return fail(BatchErrorKind::records_missing);
    ContiguousCursor in(window_->data(), window_->data() + wanted);
    if (!field(in)) return fail(in.error());
    const auto used = static_cast<size_t>(in.position() - window_->data());
    window_->consume(used);
    left_ -= used;
    return true;
  }

  RecordWindow* window_;
  size_t left_;
  BatchErrorKind error_ = BatchErrorKind::record_cut_off;
};

}  // namespace record_parser
}  // namespace ottla
