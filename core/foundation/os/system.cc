#include "core/foundation/os/system.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/uio.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>

#ifdef __APPLE__
#include <crt_externs.h>
#include <libproc.h>
#elif !OTTLA_PORTABLE
#include <malloc.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#endif

namespace ottla::os {

#if OTTLA_PORTABLE

namespace {

int no_such_call() {
  errno = ENOSYS;
  return -1;
}

FileDescriptor closed_by_exec(int number) {
  if (number >= 0) (void)::fcntl(number, F_SETFD, FD_CLOEXEC);
  return FileDescriptor(number);
}

}  // namespace

int sync_data(int file) { return sync_file(file); }
int sync_file_system(int) { return no_such_call(); }
ssize_t read_cached(int, std::span<uint8_t>, int64_t) { return no_such_call(); }
int preallocate(int, int64_t) { return no_such_call(); }
int rename_without_replacing(int, const char*, const char*) { return no_such_call(); }

FileDescriptor open_unnamed_file() {
  const char* folder = std::getenv("TMPDIR");
  std::string path = std::string(folder == nullptr || *folder == '\0' ? "/tmp" : folder) + "/ottla-XXXXXX";
  FileDescriptor file = closed_by_exec(::mkstemp(path.data()));
  if (file.is_open()) (void)::unlink(path.c_str());
  return file;
}

std::optional<Pipe> open_pipe() {
  int ends[2];
  if (::pipe(ends) != 0) return std::nullopt;
  return Pipe{closed_by_exec(ends[0]), closed_by_exec(ends[1])};
}

std::optional<Wakeup> Wakeup::open() {
  std::optional<Pipe> ends = open_pipe();
  if (!ends) return std::nullopt;
  for (const int end : {ends->output.number(), ends->input.number()}) (void)::fcntl(end, F_SETFL, O_NONBLOCK);
  return Wakeup(std::move(*ends));
}

void keep_only_descriptor(int) {}
void set_up_heap(size_t) {}
void trim_heap() {}

#else

int sync_data(int file) { return ::fdatasync(file); }

int sync_file_system(int file) {
  utsname system{};
  if (::uname(&system) < 0) return -1;
  char* rest = nullptr;
  const int64_t major = std::strtol(system.release, &rest, 10);
  const int64_t minor = *rest == '.' ? std::strtol(rest + 1, nullptr, 10) : 0;
  if (major > 5 || (major == 5 && minor >= 8)) return ::syncfs(file);  // it reports failed writes since then
  errno = ENOSYS;
  return -1;
}

ssize_t read_cached(int file, std::span<uint8_t> out, int64_t position) {
  const iovec part{.iov_base = out.data(), .iov_len = out.size()};
  return ::preadv2(file, &part, 1, position, RWF_NOWAIT);
}

int preallocate(int file, int64_t size) { return ::fallocate(file, FALLOC_FL_KEEP_SIZE, 0, size); }

int rename_without_replacing(int directory, const char* from, const char* to) {
  return ::renameat2(directory, from, directory, to, RENAME_NOREPLACE);
}

FileDescriptor open_unnamed_file() { return FileDescriptor(::memfd_create("ottla", MFD_CLOEXEC)); }

std::optional<Pipe> open_pipe() {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return std::nullopt;
  return Pipe{FileDescriptor(ends[0]), FileDescriptor(ends[1])};
}

std::optional<Wakeup> Wakeup::open() {
  FileDescriptor counter(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
  if (!counter.is_open()) return std::nullopt;
  return Wakeup({.output = std::move(counter), .input = {}});
}

// close_range() came with Linux 5.9, and is missing from the headers with which the wheels are built.
void keep_only_descriptor(int file) {
  constexpr int kCloseRange = 436;
  constexpr unsigned kUnshare = 2;
  if (::syscall(kCloseRange, file + 1, ~0U, kUnshare) == 0 && file > 0) (void)::syscall(kCloseRange, 0, file - 1, 0);
}

// By default the heap returns large free blocks to the system. The page faults at the next use of such a block take
// longer than the work on it, so here the heap keeps them. There are few arenas, because each keeps free memory of its
// own. But loops that share an arena would wait for each other.
void set_up_heap(size_t loop_count) {
  (void)::mallopt(M_MMAP_THRESHOLD, 64 * 1024 * 1024);
  (void)::mallopt(M_TRIM_THRESHOLD, 16 * 1024 * 1024);
  if (loop_count == 1) (void)::mallopt(M_ARENA_MAX, 2);
}

void trim_heap() { (void)::malloc_trim(0); }

#endif

#ifdef __APPLE__

// The hard limit is "unlimited", but poll() refuses more descriptors than this.
constexpr rlim_t kDescriptorsMax = OPEN_MAX;

// fsync() leaves the bytes in the drive's cache. But some network file systems have nothing else.
int sync_file(int file) {
  if (::fcntl(file, F_FULLFSYNC) == 0) return 0;
  return errno == ENOTSUP || errno == ENOTTY || errno == EINVAL ? ::fsync(file) : -1;
}

char**& environment() { return *::_NSGetEnviron(); }

int64_t resident_size() {
  proc_taskinfo task{};
  if (::proc_pidinfo(::getpid(), PROC_PIDTASKINFO, 0, &task, sizeof(task)) <= 0) return 0;
  return static_cast<int64_t>(task.pti_resident_size);
}

#else

constexpr rlim_t kDescriptorsMax = rlim_t{1} << 30;

int sync_file(int file) { return ::fsync(file); }

char**& environment() { return ::environ; }

int64_t resident_size() {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen("/proc/self/statm", "re"), std::fclose);
  long size = 0;
  long resident = 0;
  if (file == nullptr || std::fscanf(file.get(), "%ld %ld", &size, &resident) != 2) return 0;
  return resident * ::sysconf(_SC_PAGESIZE);
}

#endif

void Wakeup::set() const {
  const uint64_t one = 1;
  (void)!::write(ends_.input.is_open() ? ends_.input.number() : descriptor(), &one, sizeof(one));
}

void Wakeup::clear() const {
  uint64_t counts[8];
  while (::read(descriptor(), counts, sizeof(counts)) == sizeof(counts)) {
  }
}

int open_descriptor_count() {
  const std::unique_ptr<DIR, int (*)(DIR*)> directory(::opendir(OTTLA_PORTABLE ? "/dev/fd" : "/proc/self/fd"),
                                                      ::closedir);
  if (directory == nullptr) return 0;
  int count = -1;  // the directory itself
  while (const dirent* entry = ::readdir(directory.get())) count += entry->d_name[0] == '.' ? 0 : 1;
  return count;
}

size_t descriptor_limit() {
  constexpr rlim_t kUsualLimit = 1024;
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? std::min(limit.rlim_cur, kDescriptorsMax) : kUsualLimit;
}

void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = std::max(limit.rlim_cur, std::min(limit.rlim_max, kDescriptorsMax));
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace ottla::os
