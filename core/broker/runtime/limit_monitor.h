// The log sink of all modules of a broker. It counts how often each limit is reported as reached
// (core/foundation/model/limit_report.h), and logs at most one report per limit and minute, with the count. All other
// lines go to the host's sink unchanged.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/limit_report.h"

namespace ottla {

class LimitMonitor final : public LogSink {
 public:
  static constexpr Duration kLogInterval = Duration::from_s(60);

  explicit LimitMonitor(LogSink& sink) : sink_(sink) {}

  void tick(Instant now) { now_ = now; }
  [[nodiscard]] uint64_t count(Limit limit) const { return counters_[static_cast<size_t>(limit)].count; }

  // Warnings are always enabled here, so that reports of limits are counted even if the host does not log them.
  [[nodiscard]] bool is_enabled(LogLevel level) const override {
    return level == LogLevel::warn || sink_.is_enabled(level);
  }
  bool set_level(LogLevel level) override { return sink_.set_level(level); }
  // Returns the lowest level that the host logs.
  [[nodiscard]] LogLevel level() const {
    for (const LogLevel level : {LogLevel::debug, LogLevel::info, LogLevel::warn}) {
      if (sink_.is_enabled(level)) return level;
    }
    return LogLevel::error;
  }
  void write(LogLevel level, std::string_view message, std::span<const LogField> fields) override {
    if (message != kLimitReached) {
      if (sink_.is_enabled(level)) sink_.write(level, message, fields);
      return;
    }
    Counter& counter = counters_.at(static_cast<size_t>(std::ranges::find(kLimitNames, fields[0].text) - kLimitNames));
    ++counter.count;
    if (now_ < counter.next_line) return;
    counter.next_line = now_ + kLogInterval;
    std::vector<LogField> counted(fields.begin(), fields.end());
    counted.emplace_back("count", counter.count);
    if (sink_.is_enabled(level)) sink_.write(level, message, counted);
  }

 private:
  struct Counter {
    uint64_t count = 0;
    Instant next_line;
  };

  LogSink& sink_;
  std::array<Counter, kLimitCount> counters_{};
  Instant now_;
};

}  // namespace ottla
