// What the leader of one tiered partition does, for as long as its epoch lasts. It creates the remote log, raises the
// log start, and decides when a round or a sweep is due. Raising the log start needs no bucket, and waits for neither.
//
// The task is visited every remote.log.manager.task.interval.ms, and when its record or one of its jobs has changed.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "core/broker/tiering/round.h"
#include "core/storage/remote/sweep_jobs.h"

namespace ottla {

class RemoteLogTask {
 public:
  struct Status {
    // The local bytes that are not in the bucket.
    int64_t waiting_size = 0;
    // How long an upload has been due without a break.
    Duration behind_time{};
    // Says why rounds or sweeps keep failing, or that they hang.
    std::string failure{};
    // Says which objects the latest scrub has missed.
    std::string missing{};
    // The latest round of this attached partition has found no root to adopt.
    bool is_source_empty = false;
  };

  RemoteLogTask(TieringContext& context, const Replica& leader);
  ~RemoteLogTask();
  RemoteLogTask(const RemoteLogTask&) = delete;
  RemoteLogTask& operator=(const RemoteLogTask&) = delete;

  // A task ends with its epoch, and with its remote log if the tiering is turned off and on again.
  [[nodiscard]] bool belongs_to(const Replica& replica) const;

  // This is called after every append, so it only looks for a reason to be visited.
  void on_replica_changed(Replica& replica);
  void request_visit();
  // Has the next round look at the folder, because a reader has missed an object.
  void request_inspection();

  // The module calls these for the logs in the context's queues.
  void visit();
  void begin_round();
  void begin_sweep();
  void continue_upload();

  // Visits the task after a test has advanced the time. Returns true if it has nothing left to do, or cannot do it.
  bool catch_up();
  void on_time_advanced() { next_small_upload_ = next_local_expiry_ = now(); }
  [[nodiscard]] Status status() const;

 private:
  using Scope = remote::Sweep::Scope;

  void run(Replica& replica);
  void take_outcome();
  void create_record(const Replica& replica);
  void raise_log_start(const Replica& replica);
  void report_missing(const Replica& replica);
  void commit(const Replica& replica, RemoteLogChange::Kind kind, RemoteLog changed);
  void drop_local_records(Replica& replica);
  [[nodiscard]] std::optional<Offset> plan_upload(const Replica& replica);
  [[nodiscard]] bool is_round_due(const Replica& replica);
  [[nodiscard]] remote::TopicDescription describe_topic(const Replica& replica) const;
  void on_swept(const RemoteLog& swept, const remote::Sweep& job);
  void set_timer(Instant at);
  [[nodiscard]] Instant now() const { return context_.broker.now; }

  TieringContext& context_;
  const LogNumber log_;
  const LeaderEpoch epoch_;
  const std::string name_;
  TaskLifetime lifetime_;
  Instant timer_ = Instant::never();
  bool is_due_ = false;
  // The replica as the last visit has seen it.
  RemoteLogPtr seen_;
  bool was_leading_ = false;
  Offset seen_wanted_start_{0};

  // A request that creates the record or raises its start is in flight.
  bool is_committing_ = false;
  Instant next_commit_;
  // Records may be due as soon as they arrive, if their timestamps are old or a limit is 0. A small upload from the active
  // segment, and retention beyond the remote end, happen only once per interval, or they would never pause.
  Instant next_small_upload_;
  Instant next_local_expiry_;

  std::unique_ptr<RemoteRound> round_;
  bool is_round_queued_ = false;
  // The running round began at this time, and takes everything that was waiting then.
  Instant round_began_;
  bool uploads_all_ = false;
  bool is_source_empty_ = false;
  TaskFailures round_failures_;
  // A round is due at this time even if there is nothing to write.
  Instant next_inspection_;
  Instant waiting_since_ = Instant::never();
  Instant behind_since_ = Instant::never();
  // A new replica waits until the records below this offset are in the bucket.
  std::optional<Offset> fast_move_end_;

  std::optional<TaskLifetime> sweep_;
  bool is_sweep_queued_ = false;
  TaskFailures sweep_failures_;
  // The sweep that is due, and the roots that the latest round has found.
  std::optional<Scope> sweep_scope_;
  std::vector<UploadId> roots_;
  // Everything below this start has been swept.
  Offset swept_start_{0};
  Instant next_scrub_;
  // The latest scrub has found this, and the record does not say so yet.
  std::optional<RemoteRange> new_missing_;
};

}  // namespace ottla
