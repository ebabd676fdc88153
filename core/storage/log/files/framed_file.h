// The frame of our own binary files, all numbers big-endian:
//
//   0   4   magic: four letters that identify the kind of file
//   4   4   CRC32C of everything after it
//   8   2   version
//   10  ..  the body
//
//   FramedFileWriter file("otsm", 2, out);   out.append(...), append_be(out, ...)   file.finish();
//   OTTLA_TRY(ByteReader body, open_framed_file("otsm", 2, size_max, bytes));
#pragma once

#include <string_view>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/endian.h"
#include "core/storage/log/log_error.h"

namespace ottla {

template <class T>
void append_be(BytesBuffer& out, T number) {
  store_be(out.extend(sizeof(T)), number);
}

// Reads numbers off the front of bytes. A read past the end gives zero and is remembered, so the caller checks a run of
// reads once, at its end. Never allocate memory by a number that was not checked.
class ByteReader {
 public:
  explicit ByteReader(BytesView bytes) : rest_(bytes) {}

  template <class T>
  T number() {
    const BytesView from = bytes(sizeof(T));
    return from.empty() ? T{} : load_be<T>(from.data());
  }
  // Returns the next `size` bytes, or an empty view if fewer are left.
  BytesView bytes(size_t size) {
    if (size > rest_.size()) {
      failed_ = true;
      rest_ = {};
    }
    if (failed_) return {};
    const BytesView taken = rest_.first(size);
    rest_ = rest_.from(size);
    return taken;
  }
  // Reads a count of items that take at least `size_min` bytes each. If the remaining bytes cannot hold that many
  // items, the read fails and returns 0.
  size_t count(size_t size_min) {
    const auto count = number<uint32_t>();
    if (count > rest_.size() / size_min) failed_ = true;
    return failed_ ? 0 : count;
  }

  [[nodiscard]] bool failed() const { return failed_; }
  [[nodiscard]] size_t left() const { return rest_.size(); }
  // Returns whether all reads have succeeded and no bytes are left.
  [[nodiscard]] bool done() const { return !failed_ && rest_.empty(); }

 private:
  BytesView rest_;
  bool failed_ = false;
};

class FramedFileWriter {
 public:
  FramedFileWriter(std::string_view magic, int16_t version, BytesBuffer& out);
  void finish();

 private:
  BytesBuffer& out_;
  size_t start_;
};
FormatResult<ByteReader> open_framed_file(std::string_view magic, int16_t version, size_t size_max, BytesView bytes);

}  // namespace ottla
