#include "cluster/cli/output.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <mutex>

#include "cluster/cli/commands/commands.h"
#include "core/foundation/base/assert.h"

namespace ottla::cli {
namespace {

// It has no destructor, because the streams are flushed after those have run.
struct EscapedStream {
  int descriptor;
  FILE* original = nullptr;
  char begun[3] = {};  // a character that the end of the stream's buffer has cut
  size_t begun_size = 0;
  // The C library locks the stream, too, but the thread sanitizer cannot see that. On macOS a mutex has a destructor.
  std::mutex& mutex = *new std::mutex;
};
EscapedStream escaped_output{STDOUT_FILENO};
EscapedStream escaped_error{STDERR_FILENO};

ssize_t write_escaped(void* cookie, const char* bytes, size_t size) {
  EscapedStream& stream = *static_cast<EscapedStream*>(cookie);
  const std::lock_guard lock(stream.mutex);
  std::string text = std::string(stream.begun, stream.begun_size).append(bytes, size);
  Utf8Step last{0, true};
  for (std::string_view rest = text; !rest.empty(); rest.remove_prefix(last.size)) last = utf8_step(rest);
  stream.begun_size = last.valid ? 0 : text.copy(stream.begun, sizeof stream.begun, text.size() - last.size);
  text = printable(std::string_view(text).substr(0, text.size() - stream.begun_size), "\n\t");
  for (std::string_view rest = text; !rest.empty();) {
    const ssize_t written = ::write(stream.descriptor, rest.data(), rest.size());
    if (written < 0 && errno != EINTR) return 0;
    if (written > 0) rest.remove_prefix(static_cast<size_t>(written));
  }
  return static_cast<ssize_t>(size);
}

void replace_stream(FILE*& file, EscapedStream& stream, int buffering) {
  stream.original = file;
#ifdef __APPLE__
  const auto write = [](void* cookie, const char* bytes, int size) {
    return write_escaped(cookie, bytes, static_cast<size_t>(size)) == size ? size : -1;
  };
  file = ::funopen(&stream, nullptr, write, nullptr, nullptr);
#else
  file = ::fopencookie(&stream, "w", {nullptr, write_escaped, nullptr, nullptr});
#endif
  OTTLA_ASSERT(file != nullptr);
  (void)std::setvbuf(file, nullptr, buffering, 0);
}

}  // namespace

void escape_output() {
  replace_stream(stdout, escaped_output, ::isatty(STDOUT_FILENO) != 0 ? _IOLBF : _IOFBF);
  replace_stream(stderr, escaped_error, _IONBF);
}

void keep_piped_output_exact() {
  if (stdout != escaped_output.original && ::isatty(STDOUT_FILENO) == 0 && std::fflush(stdout) == 0)
    stdout = escaped_output.original;
}

void print_warning(const std::string& text) { (void)std::fprintf(stderr, "ottla: %s\n", printable(text).c_str()); }

bool is_output_piped() {
  struct stat status{};
  return ::fstat(STDOUT_FILENO, &status) == 0 && S_ISFIFO(status.st_mode);
}

size_t unread_output_size() {
  int size = 0;
  return is_output_piped() && ::ioctl(STDOUT_FILENO, FIONREAD, &size) == 0 ? static_cast<size_t>(size) : 0;
}

bool is_output_closed(Duration wait) {
  if (!is_output_piped()) return false;
  pollfd output{STDOUT_FILENO, POLLHUP, 0};
  return ::poll(&output, 1, static_cast<int>(wait.ms())) > 0 && (output.revents & (POLLERR | POLLHUP)) != 0;
}

void ask_for_confirmation() {
  (void)std::fflush(stdout);
  if (::isatty(STDIN_FILENO) == 0)
    throw CommandError("there is no terminal to ask for confirmation; pass --yes. Nothing was changed");
  (void)std::fputs("Type yes to continue: ", stderr);
  char answer[8] = {};
  if (std::fgets(answer, sizeof answer, stdin) == nullptr || std::string_view(answer) != "yes\n")
    throw CommandError("nothing was changed");
}

}  // namespace ottla::cli
