// An error of a disk as a value of eight bytes: a code for programs to act on, and enough for a person to understand
// it.
//
//   if (error == IoError::no_space) ...                  programs look at the code alone
//   log.error("cannot sync a file", {{"error", describe(error, file->path())}});
//
// A code exists only if somebody reacts to it differently; all others are `io`. The path is not stored here: the caller
// knows it, and a File remembers its own.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/foundation/base/result.h"

namespace ottla {

// The operations of Disk and File. The simulator names its faults by them, and tests their budgets.
enum class IoOperation : uint8_t {
  none,
  create,
  open,
  read,
  read_cached,
  write,
  truncate,
  preallocate,
  sync,
  rename,
  unlink,
  make_directory,
  remove_directory,
  list,
  status,
  sync_directory,
  sync_all,
  space,
  lock,
};
inline constexpr size_t kIoOperationCount = static_cast<size_t>(IoOperation::lock) + 1;

// The operation as people read it: "sync directory".
std::string_view text(IoOperation operation);

class IoError {
 public:
  enum Code : uint8_t {
    io,              // the device or file system failed, or any error without a code of its own; see os_code()
    not_found,       // the path or a directory on the way to it does not exist
    exists,          // the name is taken
    not_empty,       // remove_directory of a directory with entries
    wrong_kind,      // a directory where a file was meant, or the reverse
    no_space,        // full, or over quota: goes away when something is deleted
    read_only,       // the file system takes no changes, perhaps since an error of its own
    denied,          // permissions
    too_many_files,  // no descriptor left: close some, then try again
    locked,          // another owner holds the lock
    would_block,     // read_cached: the bytes are not in memory; read them in a job
    short_read,      // the file ends before the bytes that must be there
    too_large,       // longer than its reader allows: damaged, or a different file
    unsupported,     // the file system cannot do this; the caller does without
  };

  // NOLINTNEXTLINE(google-explicit-constructor): `return Failure(IoError::not_found);` is the point
  constexpr IoError(Code code, IoOperation operation = IoOperation::none, int32_t os_code = 0)
      : os_code_(os_code), code_(code), operation_(operation) {}

  [[nodiscard]] constexpr Code code() const { return code_; }
  [[nodiscard]] constexpr IoOperation operation() const { return operation_; }
  // The operating system's error number (errno), for messages only. 0 if there is none, as in the simulator.
  [[nodiscard]] constexpr int32_t os_code() const { return os_code_; }

  friend constexpr bool operator==(const IoError& error, Code code) { return error.code_ == code; }
  friend constexpr bool operator==(const IoError&, const IoError&) = default;

 private:
  int32_t os_code_;
  Code code_;
  IoOperation operation_;
};
static_assert(sizeof(IoError) == 8);

// "no space left"
std::string_view text(IoError::Code code);
// "sync t-0/00000000000000000000.log: input/output error (errno 5)"
std::string describe(const IoError& error, std::string_view path);

template <class T = void>
using IoResult = Result<T, IoError>;

}  // namespace ottla
