// What the tasks of tiered storage on one broker share: the bucket, their jobs, their requests to the controller, and
// the limits on all of these together.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "core/broker/runtime/broker_runtime.h"
#include "core/foundation/base/backoff.h"
#include "core/foundation/base/log_rate_limiter.h"
#include "core/foundation/base/token_bucket.h"
#include "core/storage/remote/reader.h"

namespace ottla {

class ColdReads;
class PartitionModule;
class Replica;
class ReplicaManager;

// Jobs and commits belong to a lifetime. When it ends, they make no more requests, and their callbacks are not called.
class TaskLifetime {
 public:
  TaskLifetime() = default;
  TaskLifetime(const TaskLifetime&) = delete;
  TaskLifetime& operator=(const TaskLifetime&) = delete;
  ~TaskLifetime() { *has_ended_ = true; }

  [[nodiscard]] const remote::StopFlag& flag() const { return has_ended_; }

 private:
  const remote::StopFlag has_ended_ = std::make_shared<std::atomic<bool>>(false);
};

// The failures of one kind of work since its last success.
struct TaskFailures {
  int count = 0;
  std::string last;
  Backoff backoff;
  Instant retry_at;

  // A single failure is no reason for a condition.
  [[nodiscard]] bool are_lasting() const { return count >= 3; }
};

class TieringContext {
 public:
  TieringContext(BrokerRuntime& runtime, PartitionModule& partitions);

  // Starts the job, and calls done(job) when it has ended. The job holds `memory_size` bytes until then.
  template <class J, class Done>
  void run(const TaskLifetime& owner, std::unique_ptr<J> job, Done done, size_t memory_size = 0) {
    if constexpr (std::is_base_of_v<remote::BucketJob, J>) job->set_stop_flag(owner.flag());
    start(std::move(job),
          {owner.flag(), [then = std::move(done)](Job& ended) { then(finished<J>(ended)); }, memory_size});
  }
  // Sends the change until the controller has decided on it, and calls `done` when the image has the outcome.
  void commit(const TaskLifetime& owner, RemoteLogChange change, std::function<void(ErrorCode)> done);

  // Returns null unless the replica leads in this epoch, and knows what is committed.
  [[nodiscard]] Replica* find_leader(LogNumber log, LeaderEpoch epoch) const;
  // Whether the memory and remote.log.manager.copy.max.bytes.per.second allow another object to be uploaded now.
  [[nodiscard]] bool may_upload_object() const;
  void charge_upload(size_t size);
  void note_failure(TaskFailures& failures, std::string_view subject, std::string text);
  [[nodiscard]] Duration milliseconds(const SettingHandle<int64_t>& setting) const {
    return broker.milliseconds(setting);
  }

  // --- For the module
  bool completed(JobId id, Job& job);
  // Returns whether it has sent anything.
  bool send_commits();
  [[nodiscard]] Instant next_commit() const;
  // Returns true once after uploads that had to wait may continue.
  bool take_upload_wakeup();
  [[nodiscard]] Instant next_upload_wakeup() const;

  BrokerRuntime& broker;
  ReplicaManager& replicas;
  ColdReads& cold_reads;
  remote::Reader& reader;
  // The bucket is null if the node has no ottla.remote.url.
  Bucket* const bucket;
  const remote::Layout layout;
  // Nothing expires while the node's clock is in doubt.
  bool is_clock_trusted = false;

  // The tasks of these logs are to be visited, or wait for their turn to begin a round or a sweep.
  std::deque<LogNumber> due;
  std::deque<LogNumber> round_queue;
  std::deque<LogNumber> sweep_queue;
  std::set<std::pair<Instant, LogNumber>> timers;
  // The logs that have a round or a sweep running.
  std::set<LogNumber> rounds;
  std::set<LogNumber> sweeps;
  // A round sets this when may_upload_object() has made it wait.
  bool has_waiting_uploads = false;
  remote::Traffic traffic;

 private:
  struct Running {
    remote::StopFlag has_ended;
    std::function<void(Job&)> done;
    size_t memory_size = 0;
  };
  struct Commit {
    remote::StopFlag has_ended;
    RemoteLogChange change;
    std::function<void(ErrorCode)> done;
    Instant send_at{};
  };
  class DelayedCommit;

  void start(std::unique_ptr<Job> job, Running running);
  void on_commit_ended(Commit commit, ErrorCode error);

  std::map<JobId, Running> jobs_;
  size_t upload_size_ = 0;
  TokenBucket upload_rate_;
  std::deque<Commit> unsent_;
  size_t sent_count_ = 0;
  LogRateLimiter warnings_;
};

}  // namespace ottla
