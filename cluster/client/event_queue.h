// The results of operations, in the order in which they became known. Any thread may add results and take them.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "core/client/producer/producer.h"
#include "core/os/file_descriptor.h"

namespace ottla {

// Results as columns: event i has tags[i], codes[i] and offsets[i].
struct Events {
  std::vector<uint64_t> tags;
  std::vector<int32_t> codes;       // of ErrorCode
  std::vector<int32_t> partitions;  // where the record was to be stored; -1 if the event is about something else
  std::vector<int64_t> offsets;     // of the stored record; -1 if it is not known
  std::vector<std::pair<size_t, std::string>> texts;  // of those events that have one, in their order

  void clear() { tags.clear(), codes.clear(), partitions.clear(), offsets.clear(), texts.clear(); }
};

class EventQueue {
 public:
  // At most `limit` operations are under way or have results here.
  explicit EventQueue(size_t limit) : limit_(limit) {}
  EventQueue(const EventQueue&) = delete;
  EventQueue& operator=(const EventQueue&) = delete;

  // Makes room for the results of up to `wanted` operations, and returns for how many. The results must follow.
  size_t reserve(size_t wanted = 1);
  void release(size_t count = 1) { reserved_ -= count; }

  void add(uint64_t tag, ErrorCode code, std::string text);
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
  FileDescriptor descriptor_;
};

// Who waits for an event: a queue that has promised room for it, and the event's tag.
using Waiter = std::pair<std::shared_ptr<EventQueue>, uint64_t>;

}  // namespace ottla
