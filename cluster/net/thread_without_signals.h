// Starts threads that get no signals: those belong to the program, or to the loop.
#pragma once

#include <pthread.h>
#include <signal.h>

#include <thread>
#include <utility>

namespace ottla {

// Throws std::system_error if the system has no thread left.
template <class Work>
std::thread start_thread_without_signals(Work&& work) {
  // A thread inherits the mask of the thread that creates it.
  struct Blocked {
    Blocked() {
      sigset_t all;
      ::sigfillset(&all);
      ::pthread_sigmask(SIG_SETMASK, &all, &before);
    }
    Blocked(const Blocked&) = delete;
    Blocked& operator=(const Blocked&) = delete;
    ~Blocked() { ::pthread_sigmask(SIG_SETMASK, &before, nullptr); }
    sigset_t before;
  };
  const Blocked blocked;
  return std::thread(std::forward<Work>(work));
}

}  // namespace ottla
