// The results of operations, in order of completion. Any thread may add results and take them.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/client/producer/producer.h"
#include "core/foundation/base/time.h"
#include "core/foundation/os/system.h"

namespace ottla {

// Results as columns: event i has tags[i], codes[i] and offsets[i].
struct Events {
  std::vector<uint64_t> tags;
  // Each code is the value of an ErrorCode.
  std::vector<int32_t> codes;
  std::vector<int32_t> partitions;  // the record's partition; -1 if the event is not about a record
  // The offset at which the record was stored, or -1 if it is not known.
  std::vector<int64_t> offsets;
  // The next two hold indexes of events, in ascending order. The records of a failed batch share their text.
  std::vector<std::pair<size_t, std::shared_ptr<const std::string>>> texts;
  std::vector<size_t> in_doubt;

  // Sets the text of the next event.
  void add_text(std::string text);
  // Returns "" for an event without a text.
  [[nodiscard]] const char* text(size_t index) const;
  // See Delivery::may_be_stored.
  [[nodiscard]] bool may_be_stored(size_t index) const;
  void clear() { tags.clear(), codes.clear(), partitions.clear(), offsets.clear(), texts.clear(), in_doubt.clear(); }
};

class EventQueue {
 public:
  static constexpr const char* kFullText = "too many results are waiting in the queue; take them first";

  // At most `limit` operations are in flight or have results in the queue.
  explicit EventQueue(size_t limit) : limit_(limit) {}
  EventQueue(const EventQueue&) = delete;
  EventQueue& operator=(const EventQueue&) = delete;

  // Reserves slots for the results of up to `wanted` operations, and returns how many. Each slot must get a result.
  size_t reserve(size_t wanted = 1);
  void release(size_t count = 1) {
    if (count > 0) reserved_ -= count;  // each record comes here, and an atomic write is slow
  }

  void add(uint64_t tag, ErrorCode code, std::string text, bool may_be_stored = false);
  void add(const std::vector<Delivery>& deliveries);

  // Replaces `events` by all that are there, and waits for the first one until the deadline. False if there is none.
  bool take(Events& events, Instant deadline);
  // Readable as long as events are here; negative if the system has no descriptor left. The queue keeps it.
  int descriptor();

 private:
  void notify(bool was_empty);

  const size_t limit_;
  std::atomic<size_t> reserved_ = 0;
  std::mutex mutex_;  // guards everything below
  std::condition_variable added_;
  Events events_;
  std::optional<os::Wakeup> wakeup_;
};

// Whoever waits for an event: a queue with a reserved slot, and the event's tag.
using Waiter = std::pair<std::shared_ptr<EventQueue>, uint64_t>;

}  // namespace ottla
