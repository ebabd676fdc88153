#include "python/src/sigterm.h"

#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>

namespace ottla::python {
namespace {

std::atomic<pid_t> owner;
std::atomic<int> notify_fd;
std::atomic<unsigned> grace_s;

void notify(int /*number*/) {
  const int saved = errno;
  // A forked child inherits the handler, but not the thread that reads.
  if (::getpid() == owner && ::write(notify_fd, "", 1) == 1) {
    (void)::signal(SIGALRM, SIG_DFL);  // a handler of the program would not end the process
    ::alarm(grace_s);
  } else {
    (void)::raise(SIGTERM);
  }
  errno = saved;
}

}  // namespace

bool defer_sigterm(int fd, unsigned seconds) {
  struct sigaction action{};
  if (::sigaction(SIGTERM, nullptr, &action) != 0) return false;
  if (action.sa_handler != SIG_DFL && action.sa_handler != notify) return false;
  owner = ::getpid();
  notify_fd = fd;
  grace_s = seconds;
  action.sa_handler = notify;
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  return ::sigaction(SIGTERM, &action, nullptr) == 0;
}

}  // namespace ottla::python
