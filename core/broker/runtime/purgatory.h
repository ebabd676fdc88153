// Holds the delayed operations of a broker. It knows what each one waits for, and until when.
//
// A woken request may park other requests, or park itself again. It is taken out of its slot while it runs, so it is
// not affected if the slots move. Requests that wait for the same event are woken in the order in which they were
// parked.
#pragma once

#include <deque>
#include <set>
#include <utility>
#include <vector>

#include "core/broker/runtime/delayed_operation.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/time.h"
#include "core/foundation/base/turn_budget.h"

namespace ottla {

class Purgatory {
 public:
  // The turn's budget must outlive the purgatory. Once that budget is used up, operations are woken in a later turn.
  explicit Purgatory(TurnBudget& budget) : budget_(budget) {}
  ~Purgatory();
  Purgatory(const Purgatory&) = delete;
  Purgatory& operator=(const Purgatory&) = delete;

  // Call this before send_to_controller(). The channel must outlive the last call of send_to_controller().
  void set_controller(ControllerChannel& controller) { controller_ = &controller; }
  [[nodiscard]] DelayedOperationPool& memory() { return memory_; }

  // --- For handlers

  // The operation is woken whenever one of the logs advances.
  DelayedId park(std::unique_ptr<DelayedOperation> parked, Instant deadline, std::span<const LogNumber> logs);
  // Sends a request to the controller and waits for the response.
  DelayedId send_to_controller(ControllerRequest request, std::unique_ptr<DelayedOperation> parked, Instant deadline);
  // Waits for a job to end. The job's owner takes the result afterwards, so job_ended() may only read it.
  DelayedId await_job(JobId job, std::unique_ptr<DelayedOperation> parked, Instant deadline);
  // Wakes the operation if it is still parked.
  void wake(DelayedId id, DelayedOperation::Wake why, LogNumber log = LogNumber(0));
  // Wakes the operation with Wake::advanced in a later turn. An operation that has used up the turn's budget continues
  // this way.
  void wake_later(DelayedId id, LogNumber log = LogNumber(0));

  // --- For the broker

  void on_log_advanced(LogNumber log);
  // Calls wake_later() once for each pair of a parked request and a log that it watches.
  void wake_watchers();
  void job_ended(JobId id, const Job& job);
  // Delivers the controller's response. The request is woken once the metadata image has caught up with the response.
  void on_response(ControllerReply reply, Offset image_end);
  void image_reached(Offset image_end);
  // Wakes the requests that were deferred to a later turn, until the turn's budget is used up.
  void wake_deferred();
  void tick(Instant now);
  // Schedules an early search for abandoned requests. Call this when a client has disconnected.
  void sweep_soon();
  [[nodiscard]] Instant next_deadline() const;
  // stop() makes all parked requests respond now. complete_read_only() does that only for read-only requests.
  void stop() {
    stop([](const DelayedOperation&) { return true; });
  }
  void complete_read_only() {
    stop([](const DelayedOperation& parked) { return parked.is_read_only(); });
  }

  [[nodiscard]] size_t count() const { return count_; }

 private:
  static constexpr uint32_t kNone = UINT32_MAX;

  // A watch records that an entry waits for a log. It is linked into both the entry's list and the log's list.
  struct Watch {
    LogNumber log{0};
    uint32_t entry = kNone;
    uint32_t next_of_entry = kNone;
    // `before` and `after` link the watches of the same log.
    uint32_t before = kNone;
    uint32_t after = kNone;
  };
  struct Watched {
    uint32_t first = kNone;
    uint32_t last = kNone;
  };
  struct Entry {
    // The pointer is null while the operation is being woken.
    std::unique_ptr<DelayedOperation> parked;
    uint32_t generation = 1;
    uint32_t first_watch = kNone;
    bool used = false;
    // The operation waits for this job. The end of a cancelled job may never be reported.
    JobId job{0};
    Instant deadline;
  };
  struct Deadline {
    Instant at;
    // The sequence makes equal deadlines expire in the order in which their requests were parked.
    uint64_t sequence;
    DelayedId id;
    friend bool operator>(const Deadline& a, const Deadline& b) {
      return a.at != b.at ? a.at > b.at : a.sequence > b.sequence;
    }
  };
  struct ImageWaiter {
    Offset end;
    DelayedId id;
    ControllerResponse response;
  };

  DelayedId add(std::unique_ptr<DelayedOperation> parked, Instant deadline);
  [[nodiscard]] Entry* find(DelayedId id);
  // Calls `wake` with the parked request, and frees its slot if the request is done.
  template <class Wake>
  void wake_with(DelayedId id, Wake&& wake);
  void free(DelayedId id);
  void watch(DelayedId id, LogNumber log);
  void unwatch(uint32_t at);
  void drop_stale_deadlines();
  void drop_abandoned();
  template <class Which>
  void stop(Which&& which);
  static uint32_t slot_of(DelayedId id) { return static_cast<uint32_t>(id.value()); }
  [[nodiscard]] bool is_parked(DelayedId id) { return find(id) != nullptr; }

  // The pool is declared first, so that it outlives the operations.
  DelayedOperationPool memory_;
  ControllerChannel* controller_ = nullptr;
  TurnBudget& budget_;
  // paused_ holds requests that used up a turn's budget themselves, and deferred_ holds those that found it already
  // used up. The two queues take turns at going first, so a small request does not wait behind all large ones.
  std::deque<std::pair<DelayedId, LogNumber>> paused_;
  std::deque<std::pair<DelayedId, LogNumber>> deferred_;
  bool are_paused_first_ = false;
  // This set holds the entries of paused_ and deferred_, so that none is queued twice.
  std::set<std::pair<DelayedId, LogNumber>> deferred_set_;
  std::vector<Entry> entries_;
  std::vector<uint32_t> free_entries_;
  std::vector<Watch> watches_;
  std::vector<uint32_t> free_watches_;
  // A log stays in this map when no request watches it, because most logs will be watched again.
  CounterMap<LogNumber, Watched> by_log_;
  size_t watched_count_ = 0;
  // The deadlines form a min-heap. Some of them belong to requests that are no longer parked.
  std::vector<Deadline> deadlines_;
  uint64_t next_sequence_ = 0;
  HashMap<ControllerRequestId, DelayedId> controller_requests_;
  CounterMap<JobId, DelayedId> jobs_;
  // These requests wait for the metadata image to catch up with the controller's response, in the order of those
  // responses.
  std::vector<ImageWaiter> wait_for_image_;
  std::vector<DelayedId> waking_;
  size_t count_ = 0;
  Instant now_;
  Instant last_sweep_;
  Instant next_sweep_;
};

template <class Which>
void Purgatory::stop(Which&& which) {
  for (size_t slot = 0; slot < entries_.size(); ++slot) {
    if (!entries_[slot].used || entries_[slot].parked == nullptr || !which(*entries_[slot].parked)) continue;
    wake(DelayedId(uint64_t{entries_[slot].generation} << 32 | slot), DelayedOperation::Wake::stopping);
  }
}

}  // namespace ottla
