// Files in the ustar format, compressed with gzip: a .tar.gz in memory.
#pragma once

#include <string>
#include <string_view>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"

namespace ottla::cli {

class TarArchive {
 public:
  static constexpr size_t kNameSizeMax = 99;

  // All files have this time, and are readable only by their owner.
  explicit TarArchive(Timestamp modified) : modified_(modified) {}

  void add(std::string_view name, std::string_view content);
  // Before compression.
  [[nodiscard]] size_t size() const { return blocks_.size(); }
  [[nodiscard]] Bytes compress() &&;

 private:
  Timestamp modified_;
  std::string blocks_;
};

}  // namespace ottla::cli
