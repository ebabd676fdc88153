// Bounds the producers that the logs of a data directory remember.
//
// A producer may repeat a batch for ottla.producer.retry.window.ms. After that it may be forgotten: a log that does not know
// it accepts its next batch. Above half of the limit, logs forget such producers in log order, down to their equal part of
// that half. At the limit, a leader that has more than its part refuses new producers, and they retry.
//
// A follower has received each batch later than its leader. So it never forgets a producer within the leader's window.
// One that catches up takes the start of that window from its leader.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla {

struct ProducerLimit {
  size_t count = 0;  // in all logs
  size_t count_max = SIZE_MAX;
  Duration retry_window{};

  [[nodiscard]] bool is_scarce() const { return count > count_max / 2; }
  [[nodiscard]] size_t equal_part(size_t log_count) const { return count_max / 2 / std::max<size_t>(log_count, 1); }
  [[nodiscard]] bool refuses(size_t of_log, size_t log_count) const {
    return count >= count_max && of_log >= equal_part(log_count);
  }
  // How often the logs note their ends.
  [[nodiscard]] Duration interval() const { return std::max(retry_window / 6, Duration::from_ms(100)); }
};

// Where a log ended at some moments of the last retry window. Batches have no time that the node could trust.
class RecentEnds {
 public:
  // Returns the offset below which all batches are older than the window; at least `known`, its last result.
  Offset advance(Offset known, Offset log_end, Instant now, const ProducerLimit& limit) {
    if (ends_.empty() ? log_end > known : log_end > ends_.back().end && now - ends_.back().at >= limit.interval())
      ends_.push_back({log_end, now});
    const auto young = std::ranges::find_if(ends_, [&](const End& end) { return now - end.at < limit.retry_window; });
    if (young != ends_.begin()) known = std::prev(young)->end;
    ends_.erase(ends_.begin(), young);
    return known;
  }
  void truncate_to(Offset end) {
    for (End& recent : ends_) recent.end = std::min(recent.end, end);
  }

 private:
  struct End {
    Offset end;
    Instant at;
  };
  std::vector<End> ends_;
};

}  // namespace ottla
