// Lets other threads call functions on a loop, until it is closed. It is made, closed and destroyed on that loop.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <mutex>
#include <vector>

#include "cluster/transport/net/loop.h"

namespace ottla::faults {

class LoopCalls final : EventHandler {
 public:
  explicit LoopCalls(Loop& loop) : loop_(loop) { loop_.add_handler(*this); }
  ~LoopCalls() override { loop_.remove_handler(*this); }

  // Waits until `step` has run, and throws the admin::Error that it throws. The loop's own thread must not call this.
  void call(const std::function<void()>& step);
  // The calls that wait and all later ones throw an admin::Error. So the loop may wait for their threads afterwards.
  void close();
  [[nodiscard]] const std::atomic<bool>& is_closed() const { return is_closed_; }

 private:
  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return has_calls_; }
  [[nodiscard]] Instant next_deadline() const override { return Instant::never(); }
  void check_open() const;

  Loop& loop_;
  std::atomic<bool> is_closed_ = false;
  std::atomic<bool> has_calls_ = false;
  std::mutex mutex_;  // guards calls_
  std::vector<std::packaged_task<void()>> calls_;
};

}  // namespace ottla::faults
