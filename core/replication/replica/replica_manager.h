// Runs a broker's data directories and replicas through each turn, and routes job results and messages to these parts:
//
//   ReplicaTable        holds the replicas that are in use
//   PartitionLogs       knows which directory has a log, and sets strays aside
//   ImageApplier        makes logs and replicas follow the metadata
//   ReplicationTraffic  exchanges batches with other brokers
//   ReplicaRepair       puts failed replicas back into service, and a Scrubber per directory finds damage early
//   LogMaintenance      runs retention and compaction, and unloads idle logs
//
// A turn calls tick(), then apply() if the image has changed, take_change_events(), and after its appends sync() and
// drain_messages(). Until the first image arrives, only the metadata log is used, and all other logs stay untouched.
#pragma once

#include <deque>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/model/limits/units.h"
#include "core/foundation/model/memory_budget.h"
#include "core/replication/replica/image_applier.h"
#include "core/replication/replica/log_maintenance.h"
#include "core/replication/replica/replication_traffic.h"
#include "core/replication/replica/scrubber.h"

namespace ottla {

// Announces that a replica has changed in this turn: an offset has moved, its state has changed, or a job of its log
// has ended. Requests that wait for the replica check it again.
struct ReplicaNotice {
  LogNumber number;
};

// Describes the partitions that a broker leads and that have other replicas.
struct ReplicationStats {
  struct Follower {
    // The follower's lag in records, summed over all partitions.
    int64_t lag_records = 0;
    // The follower's longest lag in any partition.
    Duration lag_time{};
    // The longest lag among the partitions in which the follower is in the ISR but has no stream.
    Duration streamless_lag_time{};
    // The bytes that the follower lacks in partitions where it is outside the ISR, estimated from their average record
    // size.
    int64_t catch_up_size = 0;
  };
  size_t under_replicated_count = 0;
  size_t under_min_isr_count = 0;
  std::map<BrokerId, Follower> followers;
  // The total time for which the catch-up rate limit has held batches back.
  Duration throttled_time{};
};

class ReplicaManager {
 public:
  struct Options {
    BrokerId self = kNoBroker;
    // The node's settings must outlive the manager.
    const SettingValues* node = nullptr;
    // The maximum number of bytes in flight to a follower in each of its two flow control windows.
    size_t replication_window_size = 4 * limits::kMiB;
    // If consumers may fetch from followers, a new high watermark is sent to the followers without delay.
    bool fetch_from_follower = false;
    int64_t turn_work_max = kTurnWorkDefault;
    MemoryBudget memory{};
  };

  // The directories outlive the manager.
  ReplicaManager(const Options& options, std::span<const OpenDirectory> directories, Jobs& jobs, Entropy& entropy,
                 LogSink& sink, Instant now);
  ReplicaManager(const ReplicaManager&) = delete;
  ReplicaManager& operator=(const ReplicaManager&) = delete;

  [[nodiscard]] const ReplicaTable& table() const { return table_; }
  [[nodiscard]] const PartitionLogs& logs() const { return logs_; }
  [[nodiscard]] const ImageApplier& applier() const { return applier_; }
  [[nodiscard]] const LogMaintenance& maintenance() const { return maintenance_; }
  [[nodiscard]] LogMaintenance& maintenance() { return maintenance_; }
  [[nodiscard]] ReplicaRepair& repair() { return repair_; }
  [[nodiscard]] Scrubber& scrubber(size_t directory) { return scrubbers_[directory]; }

  // --- For requests

  // Returns the replica as ImageApplier::get_or_create() does, and marks it as used. `topic` may be from an older
  // image.
  //
  // A replica that is not looked up in this way for ottla.log.idle.ms is destroyed, and its log becomes dormant. The
  // next call creates another one with the same number. A replica that has a state machine (Replica::replicated())
  // stays.
  Replica* find(const TopicImage& topic, PartitionIndex partition);
  // Returns null unless the replica is in use.
  Replica* find(LogNumber number) { return table_.find(number); }
  // Whether a broker that this one is cut off from leads the partition, or could have taken it over. The local replica
  // serves no clients then.
  [[nodiscard]] bool is_leader_uncertain(const PartitionImage& partition) const {
    return context_.is_leader_uncertain(partition);
  }
  // Returns a sentence that names the full disk if producers may not write to this leader now, and an empty string
  // otherwise.
  [[nodiscard]] std::string full_disk_of(const Replica& replica) const {
    return has_full_disks_ ? find_full_disk(replica) : std::string();
  }
  // Whether the disk of this replica, or of another replica of its partition, is full.
  [[nodiscard]] bool has_full_replica(const Replica& replica) const;
  // Calls LogMaintenance::catch_up() for the partition, if it is on this broker. This loads a dormant log.
  std::string_view catch_up(const TopicImage& topic, PartitionIndex partition);

  // --- The turn

  void tick(Instant now, Timestamp wall, const NodeHealth& health = {});
  // Takes the next image, and the finished delta that leads to it. The first image after a start must contain the whole
  // metadata log, because logs that it does not know are set aside as strays.
  void apply(const ImagePtr& image, const MetadataDelta& delta);
  // Returns false, and leaves the result untouched, if the job was not started here.
  bool completed(JobId id, JobResult&& result);
  // Returns as many changed replicas as this turn's budget allows, and notifies their state machines. Each is listed
  // once, in the order of their first change. The list may include the metadata log and destroyed replicas, and is
  // valid until the next call.
  std::span<const ReplicaNotice> take_change_events();
  // Begins a sync round in every directory that has unsynced writes of persisted topics and is not in a round already.
  void sync();
  [[nodiscard]] Instant next_deadline() const;
  [[nodiscard]] int64_t turn_work() const;
  // Begins the jobs that sync, seal and checkpoint everything. Appends fail from here on.
  void stop();
  [[nodiscard]] bool stopped() const;
  // Calls Replica::recompute() for each replica in use. Returns one whose state was outdated, or null.
  const Replica* recompute();

  // --- Other brokers and the controller

  void receive(BrokerId from, const ReplicationMessage& message);
  void peer_closed(BrokerId peer);
  // Appends the messages to send to other brokers.
  void drain_messages(std::vector<ReplicationEnvelope>& out);
  // Returns the ISR changes to send to the controller. Each must get exactly one result, which is `none` if its outcome
  // is unknown.
  std::vector<AlterIsrRequest> take_alter_isr_requests() { return std::exchange(context_.alter_isr_requests, {}); }
  void on_alter_isr_result(const AlterIsrRequest& request, AlterIsrResult result);
  // Describes the local logs of partitions that need unclean recovery. If there are many, each call returns the next
  // ones.
  std::vector<ReplicaLogInfo> log_infos();

  // --- Monitoring and disks

  // Computes the statistics by visiting each replica in use. No log is loaded for that.
  [[nodiscard]] ReplicationStats replication_stats() const;
  // The size of the batches that wait for followers or for a sync.
  [[nodiscard]] size_t memory_size() const;
  // Whether a follower in the ISR has synced more than the leader of a persisted topic in this directory.
  [[nodiscard]] bool is_behind_follower_syncs(size_t directory) const;
  // Destroys the replicas on a disk that has failed. They are created again once the image names another directory.
  void fail_directory(size_t directory);

 private:
  void dispatch_log_notices(std::optional<JobId> job);
  void run_replica_timers();
  void apply_health(const NodeHealth& health);
  void update_disk_states(const MetadataImage& image);
  [[nodiscard]] std::string find_full_disk(const Replica& replica) const;

  ReplicaContext context_;
  // This budget covers image changes, timers and closed links.
  TurnBudget budget_;
  // This budget limits how many changed replicas take_change_events() reports in one turn.
  TurnBudget notice_budget_;
  ReplicaTable table_;
  PartitionLogs logs_;
  ReplicaRepair repair_;
  ImageApplier applier_;
  LogMaintenance maintenance_;
  ReplicationTraffic traffic_;
  // Each data directory has one scrubber, at the directory's index.
  std::deque<Scrubber> scrubbers_;
  std::vector<ReplicaNotice> notices_;
  // The brokers that this one has exchanged a message with since their link last closed.
  HashSet<BrokerId> contacted_;
  // The last partition that log_infos() has reported.
  TopicIdPartition last_reported_{};
  // True if any broker in the cluster has a full disk.
  bool has_full_disks_ = false;
};

}  // namespace ottla
