// The readers of this module never wait. They report by events, and the two functions here wait for those events. So a
// blocking caller and an event loop run the same code, and a waiting thread holds no lock.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/clients/records/event_queue.h"
#include "cluster/clients/records/shared_client.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {

enum class PollOutcome : uint8_t { records, none_yet, rebalance, end };

// Those who wait for the same condition.
class Waiters {
 public:
  void add(Waiter waiter) {
    forget_abandoned();
    waiters_.push_back(std::move(waiter));
  }
  void notify(ErrorCode code, const std::string& text = {}) {
    for (const auto& [queue, tag] : std::exchange(waiters_, {})) queue->add(tag, code, text);
  }
  // Drops the waiters whose queue nobody can poll any more, because their wait has timed out.
  void forget_abandoned() {
    std::erase_if(waiters_, [](const Waiter& waiter) { return waiter.first.use_count() == 1; });
  }
  [[nodiscard]] bool empty() const { return waiters_.empty(); }

 private:
  std::vector<Waiter> waiters_;
};

// Calls start(waiter), and waits for its event.
template <class Start>
Result<void, ClientError> await_event(Instant deadline, Start&& start) {
  const auto queue = std::make_shared<EventQueue>(1);
  queue->reserve();
  start(Waiter(queue, 0));
  Events events;
  if (!queue->take(events, deadline)) {
    return Failure(ClientError{ErrorCode::timed_out, "the cluster did not respond in time"});
  }
  const auto code = static_cast<ErrorCode>(events.codes[0]);
  if (code == ErrorCode::none) return {};
  return Failure(ClientError{code, events.text(0)});
}

// Closes a reader that has joined a group. The reader itself gives up at the timeout.
template <class Reader>
Result<void, ClientError> await_close(Reader& reader, Duration timeout) {
  return await_event(monotonic_now() + timeout * 2, [&](Waiter waiter) { reader.close(timeout, std::move(waiter)); });
}

// Calls poll() until its outcome is not `none_yet`, or the time is over. In between it waits for the reader.
template <class Reader, class Poll>
Result<PollOutcome, ClientError> await_records(Reader& reader, Duration wait, Poll&& poll) {
  if (wait == Duration()) return poll();
  const Instant deadline = monotonic_now() + wait;
  while (true) {
    Result<PollOutcome, ClientError> outcome = poll();
    if (!outcome.ok() || *outcome != PollOutcome::none_yet || monotonic_now() >= deadline) return outcome;
    // The next poll reports whatever has ended the wait.
    (void)await_event(deadline, [&](Waiter waiter) { reader.notify_readable(std::move(waiter)); });
  }
}

}  // namespace ottla
