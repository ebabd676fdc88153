// The base of every handle. It notices calls on a handle that was destroyed or never was one, as long as the memory was
// not reused, and calls from a forked child.
#pragma once

#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <string>

#include "capi/src/error.h"

namespace ottla::capi {

// How many forks lie between this process and the one that loaded the library. Every call on a handle looks at this,
// because getpid() is a system call.
extern std::atomic<uint32_t> fork_count;
extern std::atomic<pid_t> process_id;

class Handle {
 public:
  Handle() = default;
  Handle(const Handle&) = delete;
  Handle& operator=(const Handle&) = delete;
  ~Handle() { state_ = kDestroyed; }

  // Whether this process made the handle, and not one that forked it.
  [[nodiscard]] bool is_in_this_process() const { return fork_count.load(std::memory_order_relaxed) == forks_; }
  [[nodiscard]] pid_t process() const { return process_; }
  [[nodiscard]] bool is_alive() const { return state_ == kAlive; }

 private:
  static constexpr uint64_t kAlive = 0x6f74746c61206973;  // "ottla is"
  static constexpr uint64_t kDestroyed = 0x6f74746c61207761;

  volatile uint64_t state_ = kAlive;  // volatile, so that the compiler keeps the last write although nothing reads it
  const uint32_t forks_ = fork_count.load(std::memory_order_relaxed);
  const pid_t process_ = process_id.load(std::memory_order_relaxed);
};

// Ends the process because `function` was misused.
[[noreturn]] void abort_on_misuse(const char* function, const std::string& why);
// Ends the process because a handle was already destroyed, or never was one.
[[noreturn]] void abort_on_invalid_handle(const char* function, const char* type_name);
// The error of a call on a handle that belongs to another process.
[[nodiscard]] ottla_error* forked_handle_error(const char* function, const char* type_name, pid_t owner);

// Checks a handle at the start of every call, and returns an error or null. A handle that was destroyed ends the
// process.
template <class T>
[[nodiscard]] ottla_error* check(const T* handle, const char* function) {
  if (handle == nullptr) return null_argument_error(function, T::kTypeName);
  if (!handle->is_alive()) abort_on_invalid_handle(function, T::kTypeName);
  if (!handle->is_in_this_process()) return forked_handle_error(function, T::kTypeName, handle->process());
  return nullptr;
}

// Frees a handle of this process. A handle of another process stays with everything that it owns, because its threads
// do not exist here and could not end it.
template <class T>
void destroy(T* handle, const char* function) {
  if (handle == nullptr) return;
  if (!handle->is_alive()) abort_on_invalid_handle(function, T::kTypeName);
  if (handle->is_in_this_process()) delete handle;
}

}  // namespace ottla::capi

// The C functions are in the global namespace, and nearly all of them need these names.
using ottla::ErrorCode;
using ottla::capi::check;
using ottla::capi::clear_output;
using ottla::capi::error_or_null;
using ottla::capi::fail;
using ottla::capi::null_argument_error;
