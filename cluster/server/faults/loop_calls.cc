#include "cluster/server/faults/loop_calls.h"

#include <optional>

#include "cluster/clients/admin/error.h"

namespace ottla::faults {

void LoopCalls::check_open() const {
  if (is_closed_) throw admin::Error(ErrorCode::closed, "the cluster was closed");
}

void LoopCalls::call(const std::function<void()>& step) {
  std::optional<admin::Error> failure;
  std::packaged_task<void()> task([&] {
    try {
      check_open();
      step();
    } catch (const admin::Error& error) {
      failure = error;
    }
  });
  std::future<void> done = task.get_future();
  {
    const std::lock_guard lock(mutex_);
    check_open();
    calls_.push_back(std::move(task));
    has_calls_ = true;
    loop_.wake();
  }
  done.get();
  if (failure) throw admin::Error(*failure);
}

void LoopCalls::close() {
  is_closed_ = true;
  turn({});
}

void LoopCalls::turn(Instant) {
  std::vector<std::packaged_task<void()>> calls;
  {
    const std::lock_guard lock(mutex_);
    calls.swap(calls_);
    has_calls_ = false;
  }
  for (auto& call : calls) call();
}

}  // namespace ottla::faults
