// The calls on files and processes that differ between Linux and macOS. Those on sockets and threads are in cluster/transport/net.
//
// Where OTTLA_PORTABLE is 1, Ottla uses only what both systems have, apart from a few lines under __APPLE__. A build for
// Linux may set it, so that the tests run the code of macOS (docs/internals/macos.md).
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "core/foundation/os/file_descriptor.h"

#ifndef OTTLA_PORTABLE
#ifdef __linux__
#define OTTLA_PORTABLE 0
#else
#define OTTLA_PORTABLE 1
#endif
#endif

namespace ottla::os {

// --- Files. These return -1 and set errno, as system calls do. ENOSYS means that the system has no such call.

// Return when the device has stored the file. sync_data() may leave out its time stamps.
int sync_file(int file);
int sync_data(int file);
// Also ENOSYS where the call would hide the errors of the device.
int sync_file_system(int file);
// EAGAIN if it would wait for the device.
ssize_t read_cached(int file, std::span<uint8_t> out, int64_t position);
// The file's size stays as it is.
int preallocate(int file, int64_t size);
int rename_without_replacing(int directory, const char* from, const char* to);

// --- Descriptors. All are closed by exec(). If there is none, errno says why.

FileDescriptor open_unnamed_file();

struct Pipe {
  FileDescriptor output;  // is read
  FileDescriptor input;   // is written
};
std::optional<Pipe> open_pipe();

// Gives this thread a table of descriptors of its own, which has only this one. Does nothing where the system cannot.
void keep_only_descriptor(int file);

// A descriptor that is readable from set() until clear(). Neither call waits.
class Wakeup {
 public:
  static std::optional<Wakeup> open();
  [[nodiscard]] int descriptor() const { return ends_.output.number(); }
  void set() const;
  void clear() const;

 private:
  explicit Wakeup(Pipe ends) : ends_(std::move(ends)) {}
  Pipe ends_;  // an eventfd is the output, and needs no input
};

// --- This process

char**& environment();
// These two are 0 if the system does not say.
int64_t resident_size();
int open_descriptor_count();
// How many descriptors it can use.
size_t descriptor_limit();
// The soft limit protects programs that use select(). Ours does not, so it takes all that the system allows. The library
// must not call this.
void raise_descriptor_limit();
// Tunes malloc() for a program that runs so many event loops.
void set_up_heap(size_t loop_count);
// Returns the free pages of the heap to the system.
void trim_heap();

}  // namespace ottla::os
