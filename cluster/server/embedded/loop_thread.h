// Runs a loop on a thread of its own, for a program with other work. Other threads can run steps on it. The thread
// blocks all signals, which belong to the program.
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "cluster/transport/net/loop.h"
#include "cluster/transport/net/thread.h"
#include "core/foundation/base/result.h"

namespace ottla {

class LoopThread {
 public:
  // Fails when the system has no descriptor or thread left, with the system's reason.
  static Result<std::unique_ptr<LoopThread>, std::string> start();
  ~LoopThread();  // everything on the loop must have been destroyed
  LoopThread(const LoopThread&) = delete;
  LoopThread& operator=(const LoopThread&) = delete;

  // Runs `step` on the loop's thread, at once and after each round of turns, until it returns true. Waits for that.
  // Several threads may call this at the same time, but not the loop's own.
  using Step = std::function<bool(Loop&)>;
  void run_until(Step step);
  // Runs `action` once on the loop's thread, and waits for it.
  void call(const std::function<void(Loop&)>& action) {
    run_until([&](Loop& loop) {
      action(loop);
      return true;
    });
  }

 private:
  struct Request {
    Step step;
    std::promise<void> done;
  };

  LoopThread() = default;
  void run(std::promise<std::string>& started);
  bool take_steps(Loop& loop);

  std::mutex mutex_;
  std::vector<std::unique_ptr<Request>> added_;
  bool stopping_ = false;
  Loop* loop_ = nullptr;
  std::vector<std::unique_ptr<Request>> requests_;  // used only by the loop's thread
  Thread thread_;
};

}  // namespace ottla
