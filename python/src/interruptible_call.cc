#include "python/src/interruptible_call.h"

#include <pthread.h>
#include <pybind11/pybind11.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <utility>

#include "python/src/gil_release.h"
#include "python/src/log_target.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

// How long it may take until Ctrl-C is noticed.
constexpr std::chrono::milliseconds kSignalCheckInterval{20};
constexpr size_t kStackSize = size_t{8} * 1024 * 1024;  // macOS would give a thread 512 KiB

// Atomic instead of guarded by a lock, because a fork could leave that lock locked in the child for ever.
std::atomic<int> running{0};

struct Running {
  Running() { ++running; }
  ~Running() { --running; }
  Running(const Running&) = delete;
  Running& operator=(const Running&) = delete;
};

}  // namespace

bool run_detached(std::function<void()> call) {
  struct Detached {
    Running counted;  // it is destroyed last, when the call has freed what it shared
    std::function<void()> call;
  };
  auto* detached = new Detached{{}, std::move(call)};
  const auto run = [](void* given) noexcept -> void* {
    std::unique_ptr<Detached>(static_cast<Detached*>(given))->call();
    return nullptr;
  };
  pthread_attr_t attributes;
  ::pthread_attr_init(&attributes);
  ::pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  ::pthread_attr_setstacksize(&attributes, kStackSize);
  pthread_t thread{};
  const bool has_started = ::pthread_create(&thread, &attributes, run, detached) == 0;
  ::pthread_attr_destroy(&attributes);
  if (!has_started) delete detached;
  return has_started;
}

void wait_for(std::function<void()> call) {
  // A log callback's thread gets no signals. And the call must stay on this thread, because the library checks who
  // calls.
  if (LogTarget::is_in_callback()) {
    const GilRelease gil_release;
    return call();
  }
  auto task = std::make_shared<std::packaged_task<void()>>(std::move(call));
  std::future<void> done = task->get_future();
  if (!run_detached([task] { (*task)(); })) {
    const GilRelease gil_release;
    (*task)();
  }
  task.reset();
  for (;;) {
    {
      const GilRelease gil_release;
      if (done.wait_for(kSignalCheckInterval) == std::future_status::ready) break;
    }
    if (PyErr_CheckSignals() != 0) throw py::error_already_set();
  }
  done.get();
}

int detached_call_count() { return running; }

void forget_detached_calls() { running = 0; }

}  // namespace ottla::python
