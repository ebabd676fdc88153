// Passes log lines to a function, one at a time, from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <string>
#include <thread>

#include "core/foundation/base/log_sink.h"

namespace ottla {

class CallbackSink final : public LogSink {
 public:
  // Lines are in logfmt, as cluster/server/node/log_line.h makes them.
  using Callback = std::function<void(LogLevel level, const std::string& line)>;

  // With an empty callback nothing is logged.
  CallbackSink(Callback callback, LogLevel least) : callback_(std::move(callback)), least_(least) {}

  void write(LogLevel level, std::string_view message, std::span<const LogField> fields) override;
  [[nodiscard]] bool is_enabled(LogLevel level) const override { return callback_ && level >= least_; }
  bool set_level(LogLevel level) override {
    least_ = level;
    return callback_ != nullptr;
  }

  // Whether the calling thread is inside the callback. It must not wait there for other threads that log, because they
  // wait for the callback to return.
  [[nodiscard]] bool is_in_callback() const { return calling_ == std::this_thread::get_id(); }

 private:
  Callback callback_;
  std::atomic<LogLevel> least_;
  std::mutex mutex_;
  std::atomic<std::thread::id> calling_;  // the thread that is inside the callback, if any
};

}  // namespace ottla
