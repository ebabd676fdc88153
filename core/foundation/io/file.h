// An open file, and slices of it.
// Lifetime. A File is shared (FilePtr) and counted atomically; the last holder closes it. Closing never syncs and never
// fails. A File stays readable after its name was unlinked, renamed or replaced. So a client can still be sent a
// FileSlice while retention or a truncation removes the file. Each File is a descriptor of the host, and descriptors
// are few: whoever keeps files open must limit how many. A Disk outlives its Files.
//
// Threads. Any thread may call read(), size() and sync() at any time. Only one owner calls write(), truncate() and
// preallocate() of a file, one at a time; reads and syncs may run meanwhile. A read that overlaps a write sees any
// mixture of old and new bytes, so readers stay below an end that the owner has published.
//
// Crashes. If only the process is killed, no written bytes are lost. A power loss or a kernel panic may lose these:
//
//   bytes of write()     may or may not be there until a sync() succeeds that began after write() returned. Until then
//                        any part may survive without any other: a later page without an earlier one, half a page, the
//                        first or second of two versions of the same bytes. A tear may fall at any byte.
//   the file's size      likewise, and independently: a size without its bytes reads as zeros; bytes may be truncated.
//   truncate()           may be undone until sync(): old bytes come back, in parts, mixed with what was appended since
//   synced bytes         stay, even when neighbours in the same page or sector are being written. Only writing over
//                        or truncating those bytes themselves puts them at risk again.
//   the name             is made durable by Disk::sync_directory, not by the file
//
// After a failed sync(), trust nothing that was written since the last success. The operating system marks the pages
// clean although they never reached the medium, reads may or may not still show them, and a second sync() returns
// success. Write everything that must survive again, to a new file. The system reports the error once to each File that
// was open when it happened, and never to one that is opened later. So keep a file with unsynced bytes open until it is
// synced.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/io/io_error.h"

namespace ottla {

class File {
 public:
  File() = default;
  File(const File&) = delete;
  File& operator=(const File&) = delete;
  virtual ~File() = default;

  // Reads from `position` until `out` is full or the file ends; only then is the returned count smaller than `out`. It
  // may block for as long as the device takes. So call it directly only for bytes that are known to be in memory, and
  // else in a job.
  [[nodiscard]] virtual IoResult<size_t> read(int64_t position, std::span<uint8_t> out) const = 0;

  // Like read(), but never waits for the device. `would_block` means that some of the bytes are not in memory, and that
  // `out` holds nothing useful. It may also return would_block for bytes that are in memory. read() always works
  // instead.
  [[nodiscard]] virtual IoResult<size_t> read_cached(int64_t position, std::span<uint8_t> out) const = 0;

  // Writes the parts one after the other from `position` on. `position` is at most the file's size, so there are no
  // holes; a write at the end appends. After an error, any part of the bytes may have been written and the file may
  // have grown by as much (no_space usually comes after some bytes went in): the owner truncates it back. Bytes below
  // `position` are never touched. The write goes to memory, and waits for the device only if the system is short of
  // memory.
  virtual IoResult<> write(int64_t position, std::span<const BytesView> parts) = 0;

  // Truncates the file to `size`, which is at most its size, and frees what preallocate() reserved. A reader whose
  // slice covers bytes above `size` loses them: it sees the end of the file, and later what is appended there. So the
  // owner truncates only bytes that it gave to nobody. Takes long for large files: use a job.
  virtual IoResult<> truncate(int64_t size) = 0;

  // Reserves space so that the file can grow to `size` without no_space. The file's size does not change, because
  // recovery takes it for the end of the log. The reservation lasts until truncate(). A file system that cannot do this
  // returns `unsupported`, which is no reason to stop. Use a job if `size` is large.
  virtual IoResult<> preallocate(int64_t size) = 0;

  // Makes durable everything that write() and truncate() had done when sync() began, and the size. Always in a job.
  virtual IoResult<> sync() = 0;

  [[nodiscard]] virtual IoResult<int64_t> size() const = 0;

  // The path that it was opened by, for messages. After a rename this is the old path.
  [[nodiscard]] virtual std::string_view path() const = 0;

  // The descriptor of the operating system, for sendfile. -1 if there is none; the host then reads the bytes itself.
  [[nodiscard]] virtual int descriptor() const { return -1; }
  // All bytes of a file that lies in memory, so that the host can send them without a copy. Any other file has none.
  [[nodiscard]] virtual BytesView bytes_in_memory() const { return {}; }

  IoResult<> write(int64_t position, BytesView bytes) { return write(position, std::span<const BytesView>(&bytes, 1)); }
};

using FilePtr = std::shared_ptr<File>;

// Fills `out` from `position`, or fails with short_read.
[[nodiscard]] IoResult<> read_exactly(const File& file, int64_t position, std::span<uint8_t> out);

// Whether the bytes seem to be in memory. Looks at one byte in every 64 KiB, because systems read and evict in such
// units.
[[nodiscard]] bool is_cached(const File& file, int64_t position, int64_t size);

// A part of a file as a value that keeps the file open. The bytes it covers never change: whoever makes a slice
// guarantees that they are below the published end and will never be written again.
struct FileSlice {
  std::shared_ptr<const File> file;
  int64_t position = 0;
  int64_t size = 0;

  // The rest of this slice after its first `skip` bytes.
  [[nodiscard]] FileSlice from(int64_t skip) const {
    OTTLA_ASSERT(skip >= 0 && skip <= size, skip, size);
    return {file, position + skip, size - skip};
  }
  [[nodiscard]] FileSlice first(int64_t count) const {
    OTTLA_ASSERT(count >= 0 && count <= size, count, size);
    return {file, position, count};
  }
};

}  // namespace ottla
