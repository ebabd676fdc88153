// Helpers that the tests of SimDisk share.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "core/foundation/io/whole_file.h"
#include "core/sim/sim_disk.h"

namespace ottla::sim {

inline FilePtr create(SimDisk& disk, std::string_view path, std::string_view content) {
  FilePtr file = disk.create(path).value();
  EXPECT_TRUE(file->write(0, BytesView::of(content)).ok());
  return file;
}

// The bytes of the file, or the text of the error if it cannot be read.
inline std::string content(SimDisk& disk, std::string_view path) {
  const auto bytes = read_whole_file(disk, path, 1 << 24);
  return bytes.ok() ? std::string(bytes->view().text()) : std::string(text(bytes.error().code()));
}

}  // namespace ottla::sim
