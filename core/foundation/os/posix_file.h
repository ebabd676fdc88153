// An open file of the operating system. Each operation is the system call of its name (pread, pwritev, ftruncate,
// fallocate, fdatasync) on one descriptor, and repeats the call if the system did only a part.
#pragma once

#include <atomic>
#include <string>
#include <string_view>

#include "core/foundation/io/disk.h"
#include "core/foundation/io/file.h"
#include "core/foundation/os/file_descriptor.h"

namespace ottla {

class PosixFile final : public File {
 public:
  // If `syncs` is false, sync() succeeds and does nothing (PosixDisk::Syncs).
  PosixFile(FileDescriptor descriptor, std::string_view path, Access access, bool syncs = true);

  [[nodiscard]] IoResult<size_t> read(int64_t position, std::span<uint8_t> out) const override;
  // On file systems that cannot say what is in memory, this is read(). These are some network file systems, and tmpfs,
  // which has everything in memory. The caller then waits at times, which is better than asking for a job for ever.
  [[nodiscard]] IoResult<size_t> read_cached(int64_t position, std::span<uint8_t> out) const override;
  using File::write;
  IoResult<> write(int64_t position, std::span<const BytesView> parts) override;
  IoResult<> truncate(int64_t size) override;
  IoResult<> preallocate(int64_t size) override;
  // Calls fdatasync, which covers the size but not the time stamps.
  IoResult<> sync() override;
  [[nodiscard]] IoResult<int64_t> size() const override;
  [[nodiscard]] std::string_view path() const override { return path_; }
  [[nodiscard]] int descriptor() const override { return descriptor_.number(); }

 private:
  [[nodiscard]] IoResult<int64_t> size_for(IoOperation operation) const;

  FileDescriptor descriptor_;
  std::string path_;
  Access access_;
  bool syncs_;
  int64_t size_seen_ = 0;  // the file had at least this size at its owner's last write, truncation or check
  mutable std::atomic<bool> supports_nowait_{true};
};

}  // namespace ottla
