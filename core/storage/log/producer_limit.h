// Limits the number of producers that the logs of a data directory remember.
//
// A producer may retry a batch for ottla.producer.retry.window.ms. After that the producer may be forgotten, because a
// log accepts the next batch of an unknown producer. Once half of the limit is in use, each log forgets such producers,
// the oldest first, until it is down to its equal share of that half. At the limit, a leader that has more than its
// share refuses new producers, and they retry.
//
// A follower receives each batch later than its leader. So it never forgets a producer that is still within the
// leader's retry window. A follower that is catching up takes the start of that window from its leader.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla {

struct ProducerLimit {
  // Counts the producers of all logs in the data directory.
  size_t count = 0;
  size_t count_max = SIZE_MAX;
  Duration retry_window{};

  [[nodiscard]] bool is_scarce() const { return count > count_max / 2; }
  [[nodiscard]] size_t equal_part(size_t log_count) const { return count_max / 2 / std::max<size_t>(log_count, 1); }
  [[nodiscard]] bool refuses(size_t of_log, size_t log_count) const {
    return count >= count_max && of_log >= equal_part(log_count);
  }
  // Returns how often each log notes its end offset in RecentEnds.
  [[nodiscard]] Duration interval() const { return std::max(retry_window / 6, Duration::from_ms(100)); }
};

// Remembers a log's end offset at a few moments of the last retry window. That tells the age of batches, whose own
// timestamps the node cannot trust.
class RecentEnds {
 public:
  // Returns the offset below which all batches are too old for a producer to retry. The result is at least `known`,
  // which is the previous result.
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
