// The leader's view of the replicas on other brokers: their end offsets, the ISR, and how much of the log each was
// sent. A partition with a single replica has no such object.
//
// The ISR changes only through the controller. The leader sends AlterPartition with the partition epoch that it knows.
// Until the result is known, the high watermark also waits for the replicas that it wants to add: Kafka's maximal ISR
// (replication_rules.h). The leader adds a follower that has caught up, and removes one that lags or is stalled
// (follower_lag.h).
//
// After a topic's durability has changed to `persisted`, the leader tells the controller when all acknowledged records
// are on disk. From then on, a power loss removes no replica from the ELR.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/metadata/image.h"
#include "core/replication/replica/follower_lag.h"
#include "core/replication/replica/isr_change_log.h"
#include "core/replication/replica/leader_tail.h"
#include "core/replication/replica/replication_messages.h"
#include "core/replication/replica/replication_rules.h"
#include "core/storage/log/log.h"
#include "core/storage/log/read/records_reader.h"

namespace ottla {

// A leader's request to the controller to change the ISR. It is sent as a part of AlterPartition.
struct AlterIsrRequest {
  // A replica, with the broker epoch that the leader knows for it. The epoch is -1 if the replica is already in the
  // ISR.
  struct Member {
    BrokerId id = kNoBroker;
    int64_t broker_epoch = -1;

    friend bool operator==(const Member&, const Member&) = default;
  };
  TopicId topic;
  PartitionIndex index;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  int32_t partition_epoch = -1;
  std::vector<Member> members;
  // True if all members have the acknowledged records on disk.
  bool on_disk = false;
  // If a failure is set, the request comes from a follower that reports its own failure, and has no members.
  ReplicaFailure failure = ReplicaFailure::none;
  // If a directory is set, the request only reports that the replica's folder was moved there.
  Uuid directory{};
};

// What has to be sent to a follower, in ascending order of urgency.
enum class PendingUpdate : uint8_t {
  none,
  // Only the high watermark has changed. That is not urgent, unless consumers fetch from the follower.
  high_watermark,
  // There are new records, a new log start or a new leadership check.
  records,
};

class PartitionLeader {
 public:
  // The leader's own replica, at the moment of a call.
  struct LocalState {
    ReplicaEnds ends;
    Offset log_start;
    Offset high_watermark;
    // True if the topic's durability is `persisted`.
    bool persisted = false;
    Instant now;
  };

  PartitionLeader(BrokerId self, const TopicId& topic, PartitionIndex index, LeaderTail::Memory& tails)
      : self_(self), topic_(topic), index_(index), tail_(tails) {}

  // Applies the next partition epoch, which settles a pending ISR change of an older one. Returns how the ISR has
  // changed under this leader.
  std::vector<IsrUpdate> apply_image(const PartitionImage& image, int64_t min_isr);
  // Begins the leader epoch once the log is ready for it. `start` is where the log ended when the epoch began.
  void begin_epoch(Offset start, const LocalState& local);
  [[nodiscard]] bool has_begun() const { return begun_; }

  [[nodiscard]] bool has_min_isr() const { return ottla::has_min_isr(known_, min_isr_); }
  [[nodiscard]] Offset next_high_watermark(const LocalState& local);

  [[nodiscard]] bool is_under_replicated() const {
    return static_cast<size_t>(std::ranges::count(known_, true, &KnownReplica::in_sync)) <
           replica_count_ - adding_count_;
  }
  // Whether a follower in the ISR has synced its log beyond this offset.
  [[nodiscard]] bool has_follower_beyond(Offset synced_end) const {
    return std::any_of(known_.begin() + 1, known_.end(), [&](const KnownReplica& replica) {
      return replica.in_sync && replica.ends.synced_end > synced_end;
    });
  }
  // Whether a follower that is in the ISR, or has a stream, lacks records.
  [[nodiscard]] bool has_lagging_follower() const;
  struct Lag {
    bool in_sync = false;
    bool has_stream = false;
    int64_t records = 0;
    // How long the follower has been behind.
    Duration time;
  };
  // Calls visit(follower, lag) for each follower. One that has not reported in this epoch is assumed to lack all
  // records, or only those above the high watermark if it is in the ISR.
  template <class Visit>
  void for_each_lag(const LocalState& local, Visit visit) const {
    for (size_t i = 0; i < followers_.size(); ++i) {
      const KnownReplica& replica = known_[i + 1];
      const Offset end = std::max(replica.ends.log_end, replica.in_sync ? local.high_watermark : local.log_start);
      const int64_t records = std::max<int64_t>(local.ends.log_end - end, 0);
      const Instant since = records == 0 ? local.now : std::min(followers_[i].lag.behind_since(), local.now);
      visit(followers_[i].id, Lag{replica.in_sync, followers_[i].stream != StreamNumber(), records, local.now - since});
    }
  }

  // --- Streams (replication_messages.h)

  ReplicationResponse::Partition open(BrokerId follower, int64_t broker_epoch,
                                      const ReplicationRequest::Partition& request, const Log& log);
  // Records the end offsets that a follower reports. Returns false if the report belongs to an older stream.
  bool on_progress(BrokerId follower, const ReplicationProgress::Partition& progress, const LocalState& local);
  // Ends the follower's stream. Returns true if next_deadline() may now be earlier, because the follower no longer gets
  // extra time for a slow link.
  bool close(BrokerId follower);
  // Tells all followers that their streams have ended, because this object is about to be replaced in its epoch.
  void end_streams(std::vector<ReplicationEnvelope>& out) const;
  // Counts the followers that have a stream, and are outside the maximal ISR.
  [[nodiscard]] size_t catching_up_count() const;
  // Whether the follower has the record at `offset`, or will soon. The follower may have deleted records under an
  // earlier leader that this leader still has.
  [[nodiscard]] bool can_serve(BrokerId follower, Offset offset) const;
  // Starts a leadership check: every replica that may have been elected has to confirm that it still follows. Returns
  // the check's number, or 0 if there is no such replica. All calls in one turn share a check.
  uint64_t request_leadership_check();
  // Returns the newest leadership check that all electable replicas have confirmed.
  [[nodiscard]] uint64_t confirmed_leadership_check() const;

  // Calls wake(follower, window, update, is_new) for each follower that must be sent something, unless it is already
  // queued in the right window with at least that urgency. `is_new` is true if it was not queued in that window. The
  // window changes when a follower joins the ISR, because producers wait for it from then on.
  template <class Wake>
  void wake_followers(const LocalState& local, Wake wake) {
    for (size_t i = 0; i < followers_.size(); ++i) {
      Follower& follower = followers_[i];
      const bool counts = known_[i + 1].in_sync || known_[i + 1].in_pending_isr;
      const ReplicationWindow window = counts ? ReplicationWindow::in_sync : ReplicationWindow::catching_up;
      const PendingUpdate update = pending_update(follower, local);
      if (update == PendingUpdate::none || (follower.queued_in == window && follower.queued_with >= update)) continue;
      const bool is_new = follower.queued_in != window;
      follower.queued_in = window;
      follower.queued_with = update;
      wake(follower.id, window, update, is_new);
    }
  }
  [[nodiscard]] bool queued_in(BrokerId follower, ReplicationWindow window) const {
    return std::ranges::any_of(
        followers_, [&](const Follower& state) { return state.id == follower && state.queued_in == window; });
  }
  // Notes that the follower has left its queue. wake_followers() may queue it again.
  void dequeue(BrokerId follower);
  struct Chunk {
    enum class What : uint8_t {
      // There is nothing to send, and the follower leaves the queue.
      nothing,
      // The caller has to send `next`. The follower stays queued if there is more.
      batches,
      // The caller has to send `end`.
      stream_end,
    };
    What what = What::nothing;
    ReplicationBatches::Partition next;
    ReplicationResponse::Partition end;
  };
  // Returns the next chunk to send to the follower. It has about `size_max` bytes, and at least one batch.
  Chunk next_chunk(BrokerId follower, const LocalState& local, Log& log, size_t size_max);
  // Records that the follower's last chunk was sent. It has arrived once the follower has received `count` bytes in
  // total in this flow control window.
  void on_sent(BrokerId follower, ReplicationWindow window, uint64_t count);
  // Keeps the batches that one write has appended in memory, until they are sent to the ISR.
  void on_appended(std::span<const LeaderAppend> appends, std::span<const AppendedBatch> appended);
  void job_ended(JobId id) { reader_.job_ended(id); }
  // Returns whether a follower outside the ISR has begun to copy into an empty log since the last call.
  bool take_new_copy() { return std::exchange(has_new_copy_, false); }
  // The lowest offset that has yet to be sent to a follower that began with an empty log and is outside the ISR.
  [[nodiscard]] Offset uncopied_start() const;
  // The lowest offset that has yet to be sent to a follower.
  [[nodiscard]] Offset unsent_start() const;

  // --- The ISR

  // Decides whether to shrink or expand the ISR. Call it when a follower has reported progress, and at next_deadline().
  // Brokers that are `stopping` are not added, because the controller would refuse them, and commits would wait for
  // them until then.
  void maybe_alter_isr(const LocalState& local, const IsrTimeouts& timeouts, const SendWindows& windows,
                       std::span<const AlterIsrRequest::Member> stopping = {});
  [[nodiscard]] Instant next_deadline(const IsrTimeouts& timeouts) const;
  // Requests an ISR without this broker after its log has failed, so that a complete replica is elected. Returns the
  // time at which to call this again.
  Instant resign(Instant now);
  // Returns the request to send to the controller now, if any. It counts as in flight until its result arrives.
  std::optional<AlterIsrRequest> take_request(Instant now);
  void on_alter_isr_result(int32_t partition_epoch, AlterIsrResult result, Instant now);

  // --- Before the epoch begins, while the leader's log may lack committed records (Log::may_lack_records())

  // Notes from a follower's request whether it has more records than the leader, for seek_successor(). No stream is
  // opened.
  void compare_log(BrokerId follower, int64_t broker_epoch, const ReplicationRequest::Partition& request,
                   const Log& log);
  // Says for which followers seek_successor() waits until they report their logs. `electable` means those that are or
  // were in the ISR or the ELR.
  enum class Awaited : uint8_t { all, electable, none };
  // Requests to add the follower with the most records to the ISR, so that resign() can succeed. Returns false if there
  // is no successor to wait for.
  bool seek_successor(const Log& log, Awaited awaited);

 private:
  struct Follower {
    BrokerId id = kNoBroker;
    // A follower in the ISR or the ELR has every acknowledged record.
    bool in_isr_or_elr = false;
    // The number of the follower's replication stream, or 0 while it has none.
    StreamNumber stream{};
    // The follower's broker epoch and log start, as of when it opened the stream.
    int64_t broker_epoch = -1;
    Offset log_start{};
    Offset sent_end{};
    // When the follower's stream began, compaction had removed tombstones from the leader's log up to this offset.
    Offset removed_tombstones_end{};
    // True if the follower began with an empty log, and got all its records from this leader. Then it cannot have a
    // value whose tombstone an earlier leader has removed.
    bool is_copy = false;
    // A follower whose log ends below this offset may have missed a tombstone that an earlier leader removed. It has to
    // drop its log and start over (find_inherited_gap()).
    Offset gap_end{};
    Offset sent_high_watermark{};
    Offset sent_log_start{};
    uint64_t sent_check = 0;
    uint64_t confirmed_check = 0;
    // The follower may join the ISR only after it has confirmed this leadership check, which proves that it has stored
    // the leader's log start.
    uint64_t log_start_check = 0;
    // The flow control window in which the follower is queued for sending, if any.
    std::optional<ReplicationWindow> queued_in{};
    PendingUpdate queued_with = PendingUpdate::none;
    FollowerLag lag{};
    // The reason why the last AlterPartition request removed the follower from the ISR.
    IsrUpdate::Cause removal_cause = IsrUpdate::Cause::controller;
    // seek_successor() waits for followers that were once electable. Lowering min.insync.replicas empties the ELR, and
    // must not end that wait.
    bool was_electable = false;
    // The follower's log end if it has more records than the leader, and else the leader's. It is set by compare_log().
    std::optional<Offset> compared_end{};
  };

  // Whether a follower that ends at `end` would miss tombstones that were removed before they were sent to it.
  [[nodiscard]] static bool misses_tombstones(const Follower& follower, Offset end, const Log& log) {
    const Offset removed_end = log.compaction.removed_tombstones_end();
    return end < follower.gap_end || (end < removed_end && follower.removed_tombstones_end < removed_end);
  }
  // Looks in the follower's next `batches` for missing offsets, which show that an earlier leader may have removed
  // tombstones. Returns the end of the first such batch, if the follower may have records from before that removal.
  [[nodiscard]] std::optional<Offset> find_inherited_gap(const Follower& follower, BytesView batches) const;
  // Whether the controller may have elected the follower: it is in the ISR, the ELR or the pending ISR.
  [[nodiscard]] bool may_lead(const Follower& follower) const {
    return follower.in_isr_or_elr || known_[static_cast<size_t>(&follower - followers_.data()) + 1].in_pending_isr;
  }
  [[nodiscard]] PendingUpdate pending_update(const Follower& follower, const LocalState& local) const;
  Follower* find(BrokerId follower);
  KnownReplica& known(const Follower& follower) {
    return known_[static_cast<size_t>(&follower - followers_.data()) + 1];
  }
  // Whether all replicas in the ISR and the ELR have the acknowledged records on their disks.
  [[nodiscard]] bool all_on_disk(const LocalState& local) const;
  // The lowest offset that has yet to be sent to a follower in the maximal ISR.
  [[nodiscard]] Offset isr_unsent_start() const;
  void measure_lag(Follower& follower, const LocalState& local);
  void clear_pending_isr();
  void check_invariants() const;

  const BrokerId self_;
  const TopicId topic_;
  const PartitionIndex index_;
  LeaderEpoch leader_epoch_ = kNoLeaderEpoch;
  int32_t partition_epoch_ = -1;
  size_t replica_count_ = 0;
  size_t adding_count_ = 0;
  size_t min_isr_ = 1;
  bool begun_ = false;
  // True if the metadata records that the ISR and the ELR have all acknowledged records on disk.
  bool on_disk_ = false;
  Offset epoch_start_;
  // The latest high watermark in this epoch. It is kept for assertions.
  Offset high_watermark_;
  // The followers are in the order of the partition's replicas.
  std::vector<Follower> followers_;
  // The first entry is the leader's own replica, and entry i + 1 belongs to followers_[i].
  std::vector<KnownReplica> known_;
  LeaderTail tail_;
  // Reads from the log those batches that the LeaderTail does not hold in memory.
  RecordsReader reader_;
  // The number of the latest leadership check.
  uint64_t check_ = 0;

  std::optional<AlterIsrRequest> pending_isr_;
  bool in_flight_ = false;
  // No AlterPartition request is sent before this time.
  Instant send_at_;
  bool update_deferred_ = false;
  bool has_new_copy_ = false;
};

}  // namespace ottla
