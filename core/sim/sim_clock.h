// Virtual time. It passes only while events are run, and jumps from one event to the next.
//
//   SimClock clock;
//   clock.after(Duration::from_ms(5), [&] { broker.tick(clock.now(), wall.at(clock.now())); });
//   clock.run_until(clock.now() + Duration::from_s(60));
//
// Events run in the order of their instants, and events of the same instant in the order in which they were scheduled.
// Nothing else in the simulator decides what comes first.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>

#include "core/foundation/base/time.h"

namespace ottla::sim {

// Names a scheduled event, so that it can be cancelled.
struct EventId {
  Instant at;
  uint64_t sequence = 0;

  friend auto operator<=>(const EventId&, const EventId&) = default;
};

class SimClock {
 public:
  using Event = std::function<void()>;

  [[nodiscard]] Instant now() const { return now_; }

  // An instant in the past means now, behind the events already scheduled for now. An event at never() does not run.
  EventId at(Instant instant, Event event);
  EventId after(Duration delay, Event event) { return at(now_ + delay, std::move(event)); }
  // Returns false if the event has run, is running, or was cancelled before.
  bool cancel(EventId id) { return events_.erase(id) > 0; }

  // Moves to the next event and runs it. Returns false if there is none up to and including `limit`. An event may
  // schedule and cancel other events, but must not run the clock.
  bool run_next(Instant limit = Instant::never());
  // Runs all events up to and including `limit`, and then sets the time to `limit`.
  void run_until(Instant limit);

  [[nodiscard]] Instant next_at() const { return events_.empty() ? Instant::never() : events_.begin()->first.at; }
  [[nodiscard]] size_t pending_count() const { return events_.size(); }
  [[nodiscard]] uint64_t run_count() const { return run_count_; }

 private:
  Instant now_;
  uint64_t next_sequence_ = 1;
  uint64_t run_count_ = 0;
  bool running_ = false;
  std::map<EventId, Event> events_;
};

// The wall clock of one machine: virtual time plus an error, which can jump both ways as if a person had set the clock.
class SimWallClock {
 public:
  explicit SimWallClock(Timestamp at_start = Timestamp::from_ms(1'700'000'000'000)) : at_start_(at_start) {}

  [[nodiscard]] Timestamp at(Instant now) const { return at_start_ + ((now - Instant()) + error_); }
  void jump(Duration by) { error_ = error_ + by; }

 private:
  Timestamp at_start_;
  Duration error_;
};

}  // namespace ottla::sim
