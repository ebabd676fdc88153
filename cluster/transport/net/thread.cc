#include "cluster/transport/net/thread.h"

#include <sched.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <system_error>

#include "core/foundation/base/assert.h"
#include "core/foundation/os/system.h"

namespace ottla {
namespace {

constexpr size_t kThreadStackSize = size_t{8} * 1024 * 1024;
constexpr size_t kThreadNameSizeMax = 15;  // Linux's limit

void* run_thread(void* work) noexcept {
  (*std::unique_ptr<std::function<void()>>(static_cast<std::function<void()>*>(work)))();
  return nullptr;
}

}  // namespace

Thread::Thread(std::function<void()> work) {
  auto* owned = new std::function<void()>(std::move(work));
  pthread_attr_t attributes;
  OTTLA_ASSERT(::pthread_attr_init(&attributes) == 0 &&
               ::pthread_attr_setstacksize(&attributes, kThreadStackSize) == 0);
  // A thread inherits the mask of the thread that creates it.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  pthread_t id{};
  const int error = ::pthread_create(&id, &attributes, run_thread, owned);
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  ::pthread_attr_destroy(&attributes);
  if (error != 0) {
    delete owned;
    throw std::system_error(error, std::generic_category());
  }
  id_ = id;
}

void Thread::join() {
  if (!id_) return;
  const int error = ::pthread_join(*id_, nullptr);
  OTTLA_ASSERT(error == 0, error);
  id_.reset();
}

size_t usable_core_count() {
#if !OTTLA_PORTABLE
  if (cpu_set_t set; ::sched_getaffinity(0, sizeof(set), &set) == 0) return static_cast<size_t>(CPU_COUNT(&set));
#endif
  return static_cast<size_t>(std::max(::sysconf(_SC_NPROCESSORS_ONLN), 1L));
}

void name_this_thread(const std::string& name) {
  const std::string cut = name.substr(0, kThreadNameSizeMax);
#ifdef __APPLE__
  (void)::pthread_setname_np(cut.c_str());
#else
  (void)::pthread_setname_np(::pthread_self(), cut.c_str());
#endif
}

void run_this_thread_as_batch() {
#if !OTTLA_PORTABLE
  const sched_param priority{};
  (void)::pthread_setschedparam(::pthread_self(), SCHED_BATCH, &priority);
#endif
}

}  // namespace ottla
