// Logs that flush.ms or flush.messages wants to have synced, although their topics are not persisted. A log waits here
// from its first unsynced append until it is due.
#pragma once

#include <algorithm>
#include <vector>

#include "core/log/log.h"

namespace ottla {

class FlushSchedule {
 public:
  // The log has something unsynced, and had nothing before.
  void add(const Log& log, Instant now) {
    const LogSettings& settings = log.settings();
    const Instant due = now + settings.flush_interval;
    if (due == Instant::never() && settings.flush_records == kNoLimit) return;
    waiting_.push_back({log.number(), due});
  }

  // Moves the logs that are due to `logs`. `find` gives the log of a number, or null when it is gone.
  template <class Find>
  void take_due(std::vector<LogNumber>& logs, Instant now, Find&& find) {
    std::erase_if(waiting_, [&](const Waiting& one) {
      const Log* log = find(one.log);
      if (log == nullptr || !log->dirty()) return true;  // deleted, or synced for another reason
      const bool is_due = now >= one.due || log->log_end() - log->synced_end() >= log->settings().flush_records;
      if (is_due) logs.push_back(one.log);
      return is_due;
    });
  }

  [[nodiscard]] Instant next_deadline() const {
    Instant next = Instant::never();
    for (const Waiting& one : waiting_) next = std::min(next, one.due);
    return next;
  }

 private:
  static constexpr int64_t kNoLimit = std::numeric_limits<int64_t>::max();
  struct Waiting {
    LogNumber log;
    Instant due;
  };
  std::vector<Waiting> waiting_;  // empty unless a topic has such a setting
};

}  // namespace ottla
