// Collects log lines: keeps the last ones for a failure's report, and a hash of all.
//
//   SimLog log([&clock] { return clock.now(); });
//   log.lines().back() == "1.500000000 warn log segment quarantined path=t-0/0.log offset=17"
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/node_event.h"
#include "core/sim/trace_hash.h"

namespace ottla::sim {

class SimLog final : public LogSink {
 public:
  // `now` gives the lines their time; without it they have none. Only the last `lines_max` lines are kept.
  explicit SimLog(std::function<Instant()> now = nullptr, size_t lines_max = 10'000)
      : now_(std::move(now)), lines_max_(lines_max) {}

  void write(LogLevel level, std::string_view message, std::span<const LogField> fields) override;
  [[nodiscard]] bool is_enabled(LogLevel level) const override { return level >= min_level_; }

  std::function<void(std::string_view)> on_line;  // gets each line without its time
  std::function<void(NodeEvent, std::span<const LogField>)> on_event;

  // Lines below this level are neither kept nor hashed.
  void set_min_level(LogLevel level) { min_level_ = level; }

  [[nodiscard]] const std::deque<std::string>& lines() const { return lines_; }
  [[nodiscard]] std::string text() const;  // the lines that are kept
  [[nodiscard]] uint64_t line_count() const { return line_count_; }
  [[nodiscard]] uint64_t trace_hash() const { return hash_.value(); }
  // How many of the kept lines contain `what`.
  [[nodiscard]] size_t count_of(std::string_view what) const;

 private:
  std::function<Instant()> now_;
  size_t lines_max_;
  LogLevel min_level_ = LogLevel::debug;
  std::deque<std::string> lines_;
  uint64_t line_count_ = 0;
  TraceHash hash_;
};

}  // namespace ottla::sim
