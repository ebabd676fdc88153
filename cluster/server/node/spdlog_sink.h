// Writes the program's log to standard error with spdlog, one line for each event.
//
//   logfmt   time=2026-11-21T15:19:04.123Z level=warn msg="segment quarantined" path=t-0/0.log offset=42
//   json     {"time":"2026-11-21T15:19:04.123Z","level":"warn","msg":"segment quarantined","path":...}
//
// Times are in UTC. log_line.h formats the rest.
#pragma once

#include <atomic>
#include <memory>

#include "cluster/server/node/log_line.h"

namespace spdlog {
class logger;  // NOLINT(readability-identifier-naming): spdlog's name
}

namespace ottla {

class SpdlogSink final : public LogSink {
 public:
  SpdlogSink(LogFormat format, LogLevel least);
  ~SpdlogSink() override;

  void write(LogLevel level, std::string_view message, std::span<const LogField> fields) override;
  [[nodiscard]] bool is_enabled(LogLevel level) const override { return level >= least_; }
  bool set_level(LogLevel level) override {
    least_ = level;
    return true;
  }

 private:
  LogFormat format_;
  std::atomic<LogLevel> least_;
  std::unique_ptr<spdlog::logger> logger_;
};

}  // namespace ottla
