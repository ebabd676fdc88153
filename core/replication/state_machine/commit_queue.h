// Requests that wait until the log is committed up to some offset. They are released in the order in which they came,
// and none waits for longer than its deadline.
//
// The offsets never decrease from one request to the next, because each request has seen everything that was written
// before it.
#pragma once

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/invariant_check.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"

namespace ottla {

template <class Request>
class CommitQueue {
 public:
  void push(Offset until, Instant deadline, Request request) {
    OTTLA_ASSERT(waiting_.empty() || until >= waiting_.back().until, until);
    earliest_ = waiting_.empty() ? deadline : std::min(earliest_, deadline);
    waiting_.push_back({until, deadline, std::move(request)});
  }

  [[nodiscard]] size_t size() const { return waiting_.size(); }
  // Returns a time no later than the first deadline. It may be the earlier deadline of a request that has left the
  // queue.
  [[nodiscard]] Instant next_deadline() const { return waiting_.empty() ? Instant::never() : earliest_; }

  // Calls `done` for each request whose offset is committed, now that everything below `end` is. `done` may add the
  // client's next request to the queue, so the queue is checked again after each call.
  template <class Done>
  void release(Offset end, Done&& done) {
    release(end, [](const Request&) { return true; }, done);
  }
  // Like the overload above, but stops at the first request that `is_ready` rejects.
  template <class IsReady, class Done>
  void release(Offset end, const IsReady& is_ready, Done&& done) {
    while (!waiting_.empty() && waiting_.front().until <= end && is_ready(waiting_.front().request)) {
      Request request = std::move(waiting_.front().request);
      waiting_.pop_front();
      done(std::move(request));
    }
  }

  // Returns the oldest request if it waits for no record at or above `end`, and null otherwise.
  [[nodiscard]] const Request* first_committed(Offset end) const {
    return !waiting_.empty() && waiting_.front().until <= end ? &waiting_.front().request : nullptr;
  }
  template <class Which>
  [[nodiscard]] int64_t count_if(const Which& which) const {
    return std::ranges::count_if(waiting_, which, &Waiting::request);
  }
  void check_invariants(const InvariantCheck& check) const {
    for (const Waiting& waiting : waiting_)
      check(earliest_ <= waiting.deadline, "the timer must be due by the deadline of each response that waits");
  }

  template <class Late>
  void expire(Instant now, Late&& late) {
    if (now < next_deadline()) return;
    take([&](const Waiting& waiting) { return waiting.deadline <= now; }, late);
  }

  // Refuses the requests that depend on the lost records from `end` on. A request that waits for exactly `end` has seen
  // none of them, and stays.
  template <class Lost>
  void refuse_above(Offset end, Lost&& lost) {
    take([&](const Waiting& waiting) { return waiting.until > end; }, lost);
  }
  template <class Which, class Lost>
  void refuse(const Which& which, Lost&& lost) {
    take([&](const Waiting& waiting) { return which(waiting.request); }, lost);
  }
  template <class Lost>
  void refuse_all(Lost&& lost) {
    take([](const Waiting&) { return true; }, lost);
  }

 private:
  struct Waiting {
    Offset until;
    Instant deadline;
    Request request;
  };

  // The requests leave the queue before `call` gets them, because `call` may use the queue.
  template <class IsTaken, class Call>
  void take(const IsTaken& is_taken, Call& call) {
    std::vector<Request> taken;
    std::deque<Waiting> kept;
    earliest_ = Instant::never();
    for (Waiting& waiting : waiting_) {
      if (is_taken(waiting)) {
        taken.push_back(std::move(waiting.request));
      } else {
        earliest_ = std::min(earliest_, waiting.deadline);
        kept.push_back(std::move(waiting));
      }
    }
    waiting_ = std::move(kept);
    for (Request& request : taken) call(std::move(request));
  }

  std::deque<Waiting> waiting_;
  Instant earliest_ = Instant::never();
};

}  // namespace ottla
