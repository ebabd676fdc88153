// The replica of one partition on this broker, while it is in use: its leader, its ISR and its high watermark.
//
// A replica leads or follows in the epoch that the metadata image names. A leader appends, advances the high watermark
// (replication_rules.h), and lets consumers read up to it. Without other replicas, the high watermark is the leader's
// own durable end. A follower replicates its leader's log and high watermark.
//
// The two roles are in partition_leader.h and partition_follower.h, and replication_traffic.h carries their messages. A
// partition with a single replica has neither role, and pays nothing for them.
//
//   loading      the log is being recovered or truncated; requests wait for the notice that it is ready
//   leading      it takes appends and reads
//   following    another broker leads; clients get not_leader_or_follower
//   failed       the log is quarantined or offline: clients get kafka_storage_error, and failure_reason() says why
//
// ReplicaManager::apply() and tick() may destroy a replica. So keep its number(), and look it up again.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/model/errors.h"
#include "core/foundation/model/remote_log.h"
#include "core/replication/replica/leader_tail.h"
#include "core/replication/replica/node_health.h"
#include "core/replication/replica/partition_follower.h"
#include "core/replication/replica/partition_leader.h"
#include "core/replication/replica/topic_settings.h"
#include "core/storage/log/log.h"
#include "core/storage/log/replicated_log.h"

namespace ottla {

class ReplicaLog;
namespace remote {
enum class LogVerdict : uint8_t;
}

enum class ReplicaState : uint8_t { loading, leading, following, failed };
std::string_view text(ReplicaState state);

// The isolation `log_end` ignores the high watermark. ListOffsets uses it for Kafka's debugging replica id.
enum class Isolation : uint8_t { uncommitted, committed, log_end };

enum class DiskState : uint8_t {
  usable,
  // The metadata marks the disk as full, which means that only its reserved space is left (disk_monitor.h).
  full,
  // Less than half of the disk's reserved space is left, whether or not the metadata marks the disk as full.
  critical,
};

// The state that the replicas of one broker share, and the queues in which they leave work for others.
struct ReplicaContext {
  explicit ReplicaContext(LogSink& sink) : isr_changes(sink) {}

  BrokerId self = kNoBroker;
  Instant now;
  Timestamp wall;
  NodeHealth health;
  bool is_stopping = false;
  // The state of each data directory, by its index.
  std::vector<DiskState> disks;
  // For each broker, the last broker epoch in which it began a controlled shutdown.
  std::vector<AlterIsrRequest::Member> stopping_brokers;
  IsrTimeouts isr_timeouts;
  IsrChangeLog isr_changes;
  SendWindows windows;
  LeaderTail::Memory tails;
  // The bytes that producers have added to the backlog of followers that are catching up. These bytes are exempt from
  // Ottla's catch-up rate limit.
  size_t catch_up_credit = 0;
  // The replicas that have changed, each listed once, in the order of their first change.
  std::vector<LogNumber> changed;
  // The requests that are waiting to be sent to the controller.
  std::vector<AlterIsrRequest> alter_isr_requests;
  // The followers whose truncation is blocked, and the leaders whose logs contradict the bucket. ReplicaRepair handles
  // them.
  std::vector<LogNumber> diverged;
  // The calls of Replica::on_timer() that are scheduled, the earliest first.
  using Timer = std::pair<Instant, LogNumber>;
  std::priority_queue<Timer, std::vector<Timer>, std::greater<>> timers;

  // See ReplicaManager::is_leader_uncertain().
  [[nodiscard]] bool is_leader_uncertain(const PartitionImage& partition) const;
};

class Replica {
 public:
  Replica(ReplicaContext& context, Log& log, const TopicId& topic_id, size_t slot);
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  [[nodiscard]] const TopicPartition& partition() const { return log_.partition(); }
  [[nodiscard]] const TopicId& topic_id() const { return topic_id_; }
  [[nodiscard]] LogNumber number() const { return log_.number(); }
  [[nodiscard]] ReplicaState state() const;
  [[nodiscard]] const std::string& failure_reason() const {
    return failure_reason_.empty() ? log_.failure_reason() : failure_reason_;
  }
  [[nodiscard]] LeaderEpoch leader_epoch() const { return leader_epoch_; }
  [[nodiscard]] BrokerId leader() const { return leader_; }
  [[nodiscard]] bool is_leader() const { return leader_ == context_.self; }
  // The result of ReplicaManager::is_leader_uncertain() for the partition image that was last applied.
  [[nodiscard]] bool is_leader_uncertain() const { return is_leader_uncertain_; }

  // Returns the error for a client's request, if any: not_leader_or_follower or kafka_storage_error. A request that
  // names a leader epoch (`claimed` is not -1) may also get fenced_leader_epoch or unknown_leader_epoch. While the log
  // is loading there is no error, and ready() is false.
  [[nodiscard]] ErrorCode check_leader(LeaderEpoch claimed) const;
  // Whether the replica's log can be used, as a leader or a follower.
  [[nodiscard]] bool ready() const { return epoch_begun_ && log_.state() == LogState::ready; }

  // Fails with not_ready unless the replica is the leader and is ready. The caller must have checked the batch
  // (record/batch_check.h), and this function sets its leader epoch. For acks=all the caller checks has_min_isr()
  // first, and responds when high_watermark() is above the batch's last offset. For acks=1 it waits for durable_end()
  // instead. After no_space or io, the next call may succeed.
  LogResult<AppendedBatch> append(LeaderAppend append);
  // Appends several batches with one write, like LogAppender::append_together(). Returns how many of the leading
  // batches it has appended.
  size_t append_together(std::span<LeaderAppend> appends, std::span<AppendedBatch> appended);
  // Appends validated batches from another cluster at their original offsets, in this leader's epoch. If one fails, the
  // batches before it stay in the log.
  LogResult<> append_mirrored(BytesView batches, Timestamp now);
  // Whether the ISR has min.insync.replicas members, or all replicas of the partition if those are fewer.
  [[nodiscard]] bool has_min_isr() const;

  // Clients can read from the log start on. In a tiered partition the replica's own log begins at the local start, and
  // only the leader serves the offsets between the two, from the bucket. In any other partition the two are equal.
  [[nodiscard]] Offset log_start() const { return remote_ != nullptr ? remote_->start : local_start(); }
  [[nodiscard]] Offset local_start() const { return log_.log_start(); }
  [[nodiscard]] Offset log_end() const { return log_.log_end(); }
  [[nodiscard]] Offset durable_end() const { return log_.durable_end(); }
  // The high watermark never goes back, unless acknowledged records are lost to more faults than the topic's durability
  // policy tolerates.
  [[nodiscard]] Offset high_watermark() const { return high_watermark_; }
  // Returns false after an election, until the new leader's high watermark reaches the start of its epoch. Until then,
  // clients may have seen records above it.
  [[nodiscard]] bool is_high_watermark_current() const { return high_watermark_ >= epoch_start_; }
  [[nodiscard]] Offset last_stable_offset() const { return log_.last_stable_offset(high_watermark_); }
  // Asks the replicas that may have been elected to confirm that they still follow, because a leader that is cut off
  // may have been replaced. Returns the check's number, or 0 if there is no such replica. The replica is reported as
  // changed when the check is confirmed.
  uint64_t request_leadership_check();
  [[nodiscard]] bool has_confirmed(uint64_t leadership_check) const {
    return as_leader_ == nullptr || as_leader_->confirmed_leadership_check() >= leadership_check;
  }
  // Whether a consumer that wants the record at `offset` can be sent to this follower.
  [[nodiscard]] bool can_serve(BrokerId follower, Offset offset) const {
    return as_leader_ != nullptr && as_leader_->can_serve(follower, offset);
  }
  // The offset at which a reader with this isolation level stops.
  [[nodiscard]] Offset readable_end(Isolation isolation) const;

  // Use the log only to read and inspect it. Appends and truncations go through the replica.
  [[nodiscard]] Log& log() { return log_; }
  [[nodiscard]] const Log& log() const { return log_; }

  // Raises the log start to `offset` for DeleteRecords; -1 means the high watermark, which is also the limit. Fails
  // with not_ready while the high watermark is not known. An offset below the log start changes nothing. Returns the
  // new log start, which counts once durable_log_start() has reached it. A tiered partition's log start rises only when
  // the controller has committed it. The local start has to follow, because turning tiering off makes that the log start.
  LogResult<Offset> delete_records(Offset offset);
  [[nodiscard]] Offset wanted_log_start() const { return std::max(log_start(), wanted_log_start_); }
  [[nodiscard]] Offset durable_log_start() const {
    const Offset local = log_.durability.durable_log_start();
    return remote_ != nullptr ? std::min(remote_->start, local) : local;
  }
  // Returns the leadership check that has taken the latest committed log start to the followers.
  [[nodiscard]] uint64_t log_start_check() const { return log_start_check_; }

  [[nodiscard]] bool is_tiered() const { return log_.settings().tiering.has_value(); }
  // The pointer is null unless the partition is tiered, and a leader has committed its first record.
  [[nodiscard]] const RemoteLogPtr& remote() const { return remote_; }
  // An attached partition takes no appends and no deletions.
  [[nodiscard]] bool is_read_only() const { return remote_ != nullptr && remote_->is_read_only(); }
  // Returns the offset up to which this leader may delete records from its disk.
  [[nodiscard]] Offset local_start_max() const;
  // Raises the local start of a tiered leader as far as it may. The followers do the same.
  void drop_uploaded_records();

  // Returns the log interface for a state machine on an internal topic. It lives as long as the replica. Its observer
  // is called from ReplicaManager::take_change_events().
  ReplicatedLog& replicated();

  // --- The rest is for the other classes of this module

  // A small number that no other replica in use has. Other classes use it as an index into their own per-replica state.
  [[nodiscard]] size_t slot() const { return slot_; }
  [[nodiscard]] int32_t partition_epoch() const { return partition_epoch_; }
  [[nodiscard]] bool is_in_isr() const { return in_isr_; }
  // At most one of the two roles is set. A partition without other replicas has neither.
  [[nodiscard]] PartitionLeader* as_leader() const { return as_leader_.get(); }
  [[nodiscard]] PartitionFollower* as_follower() const { return as_follower_.get(); }
  [[nodiscard]] bool has_other_replicas() const { return as_leader_ != nullptr || as_follower_ != nullptr; }
  [[nodiscard]] bool has_state_machine() const { return replicated_ != nullptr; }
  [[nodiscard]] PartitionLeader::LocalState local_state() const;
  // Whether the replica was elected with a log that may lack committed records, which another replica may have. It
  // serves nothing then, because its followers would truncate those records. ReplicaRepair ends this state.
  [[nodiscard]] bool awaits_successor() const;
  // Says what has to become of the log of a new leader before its epoch begins. ReplicaRepair does that.
  [[nodiscard]] remote::LogVerdict bucket_verdict() const;
  [[nodiscard]] DiskState disk_state() const;
  // Whether this follower takes no batches because its disk is full. It keeps taking them while the ISR needs it.
  [[nodiscard]] bool waits_for_space() const;

  // The image's leader epoch must not be below leader_epoch().
  void apply_image(const PartitionImage& image, const TopicSettings& settings, RemoteLogPtr remote);
  // Call this when the log has changed. `job` is set if the end of a job caused the change.
  void on_log_notice(std::optional<JobId> job);
  // Requests an ISR change if one is due, and schedules the next timer.
  void poll();
  // Handles the timer that was set for `at`, unless an earlier timer has replaced it.
  void on_timer(Instant at);
  void on_progress(BrokerId follower, const ReplicationProgress::Partition& progress);
  void on_batches(BrokerId leader, const ReplicationBatches::Partition& data);
  void on_response(BrokerId leader, const ReplicationResponse::Partition& response);
  void on_disconnect(BrokerId broker);
  void on_alter_isr_result(const AlterIsrRequest& request, AlterIsrResult result);
  // Recomputes the replica's state as if all its inputs had changed. Returns whether the state is now different.
  bool recompute();

  // Adds the replica to ReplicaContext::changed. Further calls do nothing until clear_changed().
  void mark_changed();
  void clear_changed() { changed_ = false; }
  void notify_state_machine();

 private:
  void on_appended(std::span<const LeaderAppend> appends, std::span<const AppendedBatch> appended);
  void on_log_grown(size_t size);
  void update_role(const PartitionImage& image, bool is_new_epoch, int32_t min_isr);
  void begin_epoch();
  void advance_high_watermark();
  void raise_high_watermark(Offset offset);
  void follow_log_start(Offset leader_start);
  void follow_remote_start();

  ReplicaContext& context_;
  Log& log_;
  const TopicId topic_id_;
  const size_t slot_;
  // This reason is set only if the replica itself has failed. A failed log has its own failure_reason().
  std::string failure_reason_;

  BrokerId leader_ = kNoBroker;
  LeaderEpoch leader_epoch_ = kNoLeaderEpoch;
  LeaderEpoch last_unclean_epoch_ = kNoLeaderEpoch;
  int32_t partition_epoch_ = -1;
  bool is_leader_uncertain_ = false;
  bool in_isr_ = false;
  // True if the ISR satisfies min.insync.replicas.
  bool is_isr_large_enough_ = false;
  std::unique_ptr<PartitionLeader> as_leader_;
  std::unique_ptr<PartitionFollower> as_follower_;
  Offset high_watermark_;
  // Where the log ended when this broker became the leader.
  Offset epoch_start_;
  // True once the log is ready for leader_epoch_ and, on a leader, the epoch is recorded in it.
  bool epoch_begun_ = false;
  // True while the replica is listed in context_.changed.
  bool changed_ = false;
  // The time of the replica's earliest entry in context_.timers.
  Instant timer_ = Instant::never();
  std::unique_ptr<ReplicaLog> replicated_;
  RemoteLogPtr remote_;
  // The leader of a tiered partition has been asked in this epoch to raise the log start to this offset.
  Offset wanted_log_start_{0};
  uint64_t log_start_check_ = 0;
};

}  // namespace ottla
