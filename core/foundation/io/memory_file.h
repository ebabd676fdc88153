// Bytes in memory as a File that can only be read, so that they can be served like a part of a segment.
#pragma once

#include <algorithm>
#include <utility>

#include "core/foundation/io/file.h"

namespace ottla {

class MemoryFile : public File {
 public:
  explicit MemoryFile(Bytes bytes) : bytes_(std::move(bytes)) {}

  [[nodiscard]] BytesView bytes() const { return bytes_; }

  [[nodiscard]] IoResult<size_t> read(int64_t position, std::span<uint8_t> out) const override {
    const BytesView rest = bytes().from(std::min(static_cast<size_t>(position), bytes_.size()));
    const size_t count = std::min(rest.size(), out.size());
    std::copy_n(rest.begin(), count, out.begin());
    return count;
  }
  [[nodiscard]] IoResult<size_t> read_cached(int64_t position, std::span<uint8_t> out) const override {
    return read(position, out);
  }
  [[nodiscard]] IoResult<int64_t> size() const override { return static_cast<int64_t>(bytes_.size()); }
  [[nodiscard]] BytesView bytes_in_memory() const override { return bytes_; }
  [[nodiscard]] std::string_view path() const override { return "(memory)"; }

  IoResult<> write(int64_t, std::span<const BytesView>) override { OTTLA_UNREACHABLE("the file is only read"); }
  IoResult<> truncate(int64_t) override { OTTLA_UNREACHABLE("the file is only read"); }
  IoResult<> preallocate(int64_t) override { OTTLA_UNREACHABLE("the file is only read"); }
  IoResult<> sync() override { return {}; }

 private:
  const Bytes bytes_;
};

}  // namespace ottla
