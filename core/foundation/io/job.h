// Work that may block, as an object. It gets everything it needs when it is made, and holds its results when it is
// done. In between it belongs to the host, which runs it beside the loop.
//
//   class SyncRound final : public Job {                       // in the module that owns the work
//    public:
//     static constexpr std::string_view kName = "sync round";
//     ...inputs, moved in...      Step step() override;      ...results, const accessors...
//   };
//   JobId id = jobs.start(std::make_unique<SyncRound>(...));   // the owner notes id, incarnation, generation
//   void completed(JobId id, JobResult result) { finished<SyncRound>(*result).failed() ... }
//
// The inputs of a job must not change while it runs: Bytes, FilePtr, FileSlice, numbers, strings, and the Disks it
// works on (they outlive it; one job may span several). A job holds no reference to live state of its owner, which may
// have changed or gone when the job ends. Instead the owner notes, under the JobId, what it needs to tell whether the
// result still counts: a partition's incarnation and truncation generation. If it does not, the owner drops the result.
// A job's results take effect only in the owner's completed(), on the loop.
//
// Why steps. The node calls step() on a thread, again and again until the job is done. The simulator has no threads. It
// calls step() once, lets the brokers run for a random while, and calls it again. So appends, truncations and crashes
// happen between any two steps, and the seed repeats them. A function that runs to its end would be a single moment in
// the simulator, and one that could be suspended anywhere would need a thread or a coroutine. So split a job wherever
// something else may happen in between: a step makes at most one durable change (one sync, one rename with its
// directory sync, one block of a compaction), and a step without one is short.
//
// A crash drops jobs between steps or inside one, in the simulator and in reality. So the destructor only frees memory.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/strong_id.h"

namespace ottla {

using JobId = StrongId<struct JobIdTag, uint64_t>;

// Who waits for a job. The host runs the highest priority first, and keeps threads free for it (job_scheduler.h).
enum class JobPriority : uint8_t {
  metadata,    // the metadata log and the votes: heartbeats, elections and every change of the cluster wait for it
  sync,        // a producer waits for its acknowledgement
  request,     // another request waits: a read from the disk, a password check, a load that somebody asked for
  background,  // nobody waits: checkpoints, seals, deletions, compaction
};
inline constexpr size_t kJobPriorityCount = 4;

class Job {
 public:
  enum class Step : uint8_t { more, done };

  Job() = default;
  explicit Job(JobPriority priority) : priority_(priority) {}
  Job(const Job&) = delete;
  Job& operator=(const Job&) = delete;
  virtual ~Job() = default;

  // Does the next part of the work. One thread at a time calls it, not always the same one, and never after it returned
  // done. An operating error is a result like any other: the job keeps it and is done.
  [[nodiscard]] virtual Step step() = 0;

  // The kind of job (kName of its class), for metrics and traces, and so that finished() can check it.
  [[nodiscard]] virtual std::string_view name() const = 0;

  // True if one request can start such a job for each of its partitions. The broker runs only a few of them at a time.
  [[nodiscard]] virtual bool is_throttled() const { return false; }

  // True if the job makes records durable that producers wait for.
  [[nodiscard]] virtual bool syncs_records() const { return priority_ == JobPriority::sync; }

  // True if the job waits for a Bucket. The host runs it on other threads, so that no disk waits for the network.
  [[nodiscard]] virtual bool uses_bucket() const { return false; }
  // The host reads the priority once, when the job starts.
  [[nodiscard]] JobPriority priority() const { return priority_; }
  void set_priority(JobPriority priority) { priority_ = priority; }

  // Nobody waits for the result any more: the request is gone, or the host stops. Any thread may call these. The host
  // need not begin another step, and a step that can take long looks at the flag and returns early.
  void cancel() { is_cancelled_.store(true, std::memory_order_relaxed); }
  [[nodiscard]] const std::atomic<bool>& is_cancelled() const { return is_cancelled_; }

 private:
  std::atomic<bool> is_cancelled_{false};
  JobPriority priority_ = JobPriority::request;
};

// The job itself, with its results in it.
using JobResult = std::unique_ptr<Job>;

// Takes jobs from their owners. The host calls completed(id, result) some time after start() returned, never from
// inside it. Jobs may end in any order. If the host stops or crashes, its jobs never complete.
class Jobs {
 public:
  virtual ~Jobs() = default;
  virtual JobId start(std::unique_ptr<Job> job) = 0;
};

inline void run_to_completion(Job& job) {
  while (job.step() == Job::Step::more) {
  }
}

// Casts a finished job back to the class that its owner made.
template <class T>
[[nodiscard]] const T& finished(const Job& job) {
  OTTLA_ASSERT(job.name() == T::kName, job.name(), T::kName);
  return static_cast<const T&>(job);
}
template <class T>
[[nodiscard]] T& finished(Job& job) {
  return const_cast<T&>(finished<T>(std::as_const(job)));
}

}  // namespace ottla
