// Ottla's threads. They get no signals, which belong to the program or to the loop. And their stack has the same size on
// every system, which std::thread cannot ask for: macOS would give it 512 KiB.
#pragma once

#include <pthread.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace ottla {

class Thread {
 public:
  Thread() = default;
  // Throws std::system_error if the system has no thread left.
  explicit Thread(std::function<void()> work);
  Thread(Thread&& other) noexcept : id_(std::exchange(other.id_, std::nullopt)) {}
  Thread& operator=(Thread&& other) noexcept {
    std::swap(id_, other.id_);
    return *this;
  }
  ~Thread() { join(); }

  [[nodiscard]] bool joinable() const { return id_.has_value(); }
  // Does nothing if there is no thread, or if it was joined.
  void join();
  // Lets the thread run on by itself. Its work must own everything that it uses.
  void detach() { ::pthread_detach(*std::exchange(id_, std::nullopt)); }

 private:
  std::optional<pthread_t> id_;
};

// How many cores this thread may run on.
size_t usable_core_count();
// For debuggers and `top`. A long name is cut.
void name_this_thread(const std::string& name);
// When this thread wakes, it does not preempt the others. The threads that it starts inherit that. Only Linux can do it.
void run_this_thread_as_batch();

}  // namespace ottla
