// Every partition on this broker: the data directories, the logs in them, and the replicas in use.
//
// Runs the directories from the start of the broker to its end. Until the first image comes only the metadata log lives
// in them, and everything else is left as it lies. From then on the partitions follow the image: one that appears gets
// a log, one that goes is deleted, and a leader begins its epoch.
//
// Turn: tick() with the time; apply() when the image changed; take_change_events() for what changed; sync() and
// drain_messages() after the turn's appends. Jobs' results come to completed(), and other brokers' messages to
// receive().
//
// A turn does a bounded share of the work (turn_budget.h), and later turns do the rest. So a replica may lag the image
// for some turns, as if its broker had not received the change yet. It catches up when it is looked up by its
// partition.
//
// A partition that nobody uses costs its part of the image and its dormant log, and nothing here. One with replicas on
// other brokers is always in use.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/base/entropy.h"
#include "core/foundation/base/hash_map.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/turn_budget.h"
#include "core/foundation/io/disk.h"
#include "core/foundation/model/limits.h"
#include "core/foundation/model/memory_budget.h"
#include "core/foundation/model/settings_values.h"
#include "core/metadata/delta.h"
#include "core/metadata/image.h"
#include "core/replication/replica/log_maintenance.h"
#include "core/replication/replica/replica.h"
#include "core/replication/replica/replica_log_info.h"
#include "core/replication/replica/replica_repair.h"
#include "core/replication/replica/replication_traffic.h"
#include "core/replication/replica/scrubber.h"
#include "core/storage/log/log_directory.h"

namespace ottla {

// Something of this replica changed in this turn: an end, its state, or a job of its log. Requests that wait for it
// check again.
struct ReplicaNotice {
  LogNumber number;
};

// The state of the partitions that a broker leads and that have other replicas.
struct ReplicationStats {
  struct Follower {
    int64_t lag_records = 0;  // in all partitions
    Duration lag_time{};      // the longest
    // What it lacks of the partitions in whose ISR it is not, estimated from the average size of their records.
    int64_t catch_up_size = 0;
  };
  size_t under_replicated_count = 0;
  size_t under_min_isr_count = 0;
  std::map<BrokerId, Follower> followers;
  Duration throttled_time{};  // see ReplicationTraffic
};

class ReplicaManager final : private LogMaintenance::ReplicaLookup,
                             private ReplicationTraffic::ReplicaLookup,
                             private ReplicaRepair::Owner {
 public:
  // A data directory that was started (LogDirectory::start) with a range of log numbers of its own, and its
  // directory.id. It outlives the replicas.
  struct Directory {
    LogDirectory* logs = nullptr;
    Uuid id;
  };
  struct Options {
    BrokerId self = kNoBroker;
    const SettingValues* node = nullptr;  // outlives this; its changes take effect with the next apply()
    SettingProfile profile = SettingProfile::node;
    size_t replication_window_size = 4 * limits::kMiB;  // bytes in flight to a follower, in each window
    bool fetch_from_follower = false;                   // then followers get a new high watermark without delay
    int64_t turn_work_max = kTurnWorkDefault;
    MemoryBudget memory{};
  };

  ReplicaManager(const Options& options, std::vector<Directory> directories, Jobs& jobs, Entropy& entropy,
                 LogSink& sink, Instant now);
  ~ReplicaManager() override;
  ReplicaManager(const ReplicaManager&) = delete;
  ReplicaManager& operator=(const ReplicaManager&) = delete;

  // Takes the next image, and the finished delta that leads to it. The first image after a start must be all that the
  // metadata log has: logs of partitions that it does not know, or knows by another topic id, are set aside as strays
  // (directories "...-stray").
  void apply(const ImagePtr& image, const MetadataDelta& delta);
  [[nodiscard]] bool has_image() const { return default_settings_ != nullptr; }  // the first one has come

  // The replica of a partition. If there is none, it is made and begins to load its log. Null: the partition is not on
  // this broker, or its log could not be made just now.
  //
  // A replica that is not looked up by its topic for ottla.log.idle.ms is destroyed, and its log becomes dormant. The
  // next find() makes another one with the same number. A replica that a state machine is built on (replicated())
  // stays.
  Replica* find(const TopicImage& topic, PartitionIndex partition);
  Replica* find(LogNumber number) override;  // only if it is in use

  // The log, dormant or not, without loading it (DescribeLogDirs, metrics). Null: there is none here.
  [[nodiscard]] const Log* find_log(const TopicImage& topic, PartitionIndex partition) const;
  // The replica if it is in use. Unlike find(), this changes nothing, so the replica may lag behind the image.
  [[nodiscard]] const Replica* peek(const TopicId& topic, PartitionIndex partition) const;
  // The directory that a log is in, as an index into directories().
  [[nodiscard]] size_t directory_of(LogNumber number) const;
  [[nodiscard]] std::span<const Directory> directories() const { return directories_; }
  // Of the batches that wait for followers or for a sync.
  [[nodiscard]] size_t memory_size() const;
  [[nodiscard]] size_t in_use_count() const { return replicas_.size(); }
  // Some partitions have yet to be compared with the image, created or deleted.
  [[nodiscard]] bool is_applying() const {
    return !to_apply_.empty() || !to_create_.empty() || !to_remove_.empty() || first_image_ != nullptr;
  }
  [[nodiscard]] int64_t turn_work() const;
  // The part of it that went into creating and deleting logs. find() creates one even if the budget is used up.
  [[nodiscard]] int64_t turn_file_work() const { return file_budget_.spent(); }

  void tick(Instant now, Timestamp wall, const NodeHealth& health = {});
  [[nodiscard]] Instant next_deadline() const;
  // As LogMaintenance::catch_up(). It loads a dormant log, and does nothing for a partition that is not here.
  std::string_view catch_up(const TopicImage& topic, PartitionIndex partition);
  [[nodiscard]] LogMaintenance::CompactionStats compaction_stats() const { return maintenance_.compaction_stats(); }
  // Begins a sync round in every directory that has writes of persisted topics to sync and runs no round yet.
  void sync();
  // False, and the result is untouched, if the job was not started here.
  bool completed(JobId id, JobResult&& result);
  // The replicas that changed, each once, in the order in which they first did; if there are many, this turn's share.
  // There may be numbers that find() does not know: of the metadata log, and of replicas that have gone. Notifies the
  // observers of replicated logs too. Valid until the next call.
  std::span<const ReplicaNotice> take_change_events();

  // --- Replication

  // Looks at each replica in use, and loads no log.
  [[nodiscard]] ReplicationStats replication_stats() const;
  void receive(BrokerId from, const ReplicationMessage& message);
  void peer_closed(BrokerId peer);
  // Appends the messages to send to other brokers.
  void drain_messages(std::vector<ReplicationEnvelope>& out);
  // The ISR changes to send to the controller. Each must get exactly one result, `none` if its outcome is unknown.
  std::vector<AlterIsrRequest> take_alter_isr_requests() { return std::exchange(context_.alter_isr_requests, {}); }
  void on_alter_isr_result(const AlterIsrRequest& request, AlterIsrResult result);

  // The local logs of partitions that need unclean recovery. If there are many, each call returns some of them.
  std::vector<ReplicaLogInfo> log_infos();

  // Whether a broker that this one is cut off from leads the partition, or could have taken it over. The local replica
  // serves no clients then.
  [[nodiscard]] bool is_leader_uncertain(const PartitionImage& partition) const {
    return context_.is_leader_uncertain(partition);
  }

  // --- Disks and damage

  // Whether a follower in the ISR has synced more than a persisted leader in this directory. It looks at each replica.
  [[nodiscard]] bool has_synced_less(size_t directory) const;
  // Of the directories that work and have kept their journals.
  [[nodiscard]] std::vector<DirectoryPosition> journal_positions() const;
  // The directory's disk has failed. Its replicas are destroyed, and made anew where the image names another directory.
  void fail_directory(size_t directory);
  // Why producers may not write to this leader now, as a sentence that names the full disk; empty if they may.
  [[nodiscard]] std::string full_disk_of(const Replica& replica) const {
    return has_full_disks_ ? find_full_disk(replica) : std::string();
  }
  // Without the free size. It looks at every log.
  [[nodiscard]] DiskUsage disk_usage() const;
  [[nodiscard]] Scrubber& scrubber(size_t directory) { return scrubbers_[directory]; }
  [[nodiscard]] ReplicaRepair& repair() { return repair_; }

  // Begins the jobs that sync, seal and checkpoint everything. Appends fail from here on.
  void stop();
  [[nodiscard]] bool stopped() const;

 private:
  struct Key {
    TopicId topic;
    PartitionIndex partition;
    friend bool operator==(const Key&, const Key&) = default;
    [[nodiscard]] auto fields() const { return std::tie(topic, partition); }
  };
  struct LogLocation {
    size_t directory = 0;
    Log* log = nullptr;
  };

  // Partitions of one topic that have yet to be looked at.
  struct PendingPartitions {
    TopicId topic;
    std::string name;
    std::vector<PartitionIndex> listed;  // empty: all below `count`
    size_t count = 0;
    size_t next = 0;

    [[nodiscard]] PartitionIndex take() {
      return listed.empty() ? PartitionIndex(static_cast<int32_t>(next++)) : listed[next++];
    }
  };
  struct ScanPosition {
    size_t directory = 0;
    TopicPartition after{};
  };
  struct MissingDirectory {
    size_t partition_count = 0;
    std::string first;
    bool is_logged = false;
  };
  enum class Creation : uint8_t { in_order, now };

  // --- Metadata
  void continue_applying();
  void continue_reconciling();
  void reconcile(const TopicPartition& partition);
  void reconcile_log(size_t directory, Log& log);
  void mark_stray(size_t directory, Log& log, std::string_view why);
  [[nodiscard]] bool belongs_to_other_topic(size_t directory, Log& log, const TopicId& topic);
  void warn_of_missing_directories();
  void apply_partition(const TopicId& id, PartitionIndex index, Creation creation);
  void report_if_moved(const TopicId& topic, PartitionIndex index, const PartitionImage& image, size_t directory);
  void apply_image(Replica& replica, const TopicImage& topic, const PartitionImage& image);
  void remove(const TopicId& topic, const TopicPartition& partition);
  void apply_settings(const MetadataDelta& delta);
  void apply_again(const TopicImage& topic);
  LogLocation create_log(const TopicImage& topic, PartitionIndex index);
  // The directory for a new log, as an index; none if the one that the image names is not here.
  [[nodiscard]] std::optional<size_t> choose_directory(const PartitionImage& image) const;
  [[nodiscard]] bool is_misplaced(const PartitionImage& image, size_t directory) const;
  TopicSettingsPtr settings_of(const TopicImage& topic);

  // --- Replication
  Replica* find(const TopicId& topic, PartitionIndex index) override;
  void start_replication(const TopicImage& topic, PartitionIndex index);
  void run_replica_timers();
  void continue_disconnecting();
  // Tells the replica of the links that have closed since it was last looked up.
  Replica* apply_disconnects(Replica* replica);

  // --- Disks and damage
  void apply_health(const NodeHealth& health);
  void update_disk_states();
  [[nodiscard]] std::string find_full_disk(const Replica& replica) const;
  void replace_log(Log& log, const std::function<void()>& change) override;
  void keep_damaged_folders(const TopicId& topic, const TopicPartition& partition, LeaderEpoch epoch);
  void delete_damaged_folders(const TopicId& topic, const TopicPartition& partition);

  // --- Idle logs
  void unload_idle_logs(Timestamp wall);
  [[nodiscard]] bool is_idle(const Log& log, Timestamp wall);

  Replica* get_or_create(const TopicImage& topic, PartitionIndex partition, JobPriority load_priority);
  // The replica in use, whatever image it has seen.
  Replica* find_as_it_is(const TopicId& topic, PartitionIndex index);
  // Empty if the log of that name belongs to another topic.
  [[nodiscard]] LogLocation locate(const TopicId& topic, const TopicPartition& partition) const;
  Replica* replica_of(Log& log) override;
  void destroy_replica(LogNumber number);
  void dispatch_log_notices(std::optional<JobId> job);

  Options options_;
  LogSink& sink_;
  std::vector<Directory> directories_;
  ImagePtr image_;
  TopicSettingsPtr default_settings_;  // for topics that set nothing; null until the first image
  std::map<TopicId, TopicSettingsPtr> settings_;

  ReplicaContext context_;
  std::vector<std::unique_ptr<Replica>> replicas_;  // the last one takes the place of one that is destroyed
  CounterMap<LogNumber, Replica*> by_number_;
  HashMap<Key, Replica*> by_partition_;
  std::vector<ReplicaNotice> notices_;
  TurnBudget budget_;         // for changes of the image, timers and closed links
  TurnBudget file_budget_;    // for creating and deleting logs
  TurnBudget notice_budget_;  // for what others do when a replica has changed
  std::deque<PendingPartitions> to_apply_;
  std::deque<std::pair<TopicId, PartitionIndex>> to_create_;  // new partitions that have no log yet
  std::deque<PendingPartitions> to_remove_;                   // of deleted topics
  HashSet<TopicId> removing_;                                 // those topics
  // Until the logs that the start has found are compared with it.
  ImagePtr first_image_;
  ScanPosition reconciled_;
  // Links that have closed, with the value of disconnect_count_ then. Replicas below `to_disconnect_` may not know.
  std::map<BrokerId, uint64_t> disconnects_;
  uint64_t disconnect_count_ = 0;
  size_t to_disconnect_ = 0;
  HashSet<BrokerId> contacted_;     // brokers that a message went to or came from, since their link last closed
  std::vector<LogNumber> to_load_;  // logs whose load failed and may succeed later
  Instant load_retry_at_ = Instant::never();
  LogMaintenance maintenance_;
  ReplicationTraffic traffic_;
  std::deque<Scrubber> scrubbers_;  // by directory
  ReplicaRepair repair_;
  bool has_full_disks_ = false;  // on any broker
  // Replicated partitions whose log could not be made. They are tried again with to_load_.
  std::vector<std::pair<TopicId, PartitionIndex>> to_replicate_;
  std::set<std::pair<TopicId, PartitionIndex>> leaderless_;  // partitions that need unclean recovery
  std::map<Uuid, MissingDirectory> missing_directories_;
  std::pair<TopicId, PartitionIndex> last_reported_;  // the last that log_infos() returned
  // The position of the scan for idle logs, and when it continues or starts again.
  ScanPosition idle_scan_;
  Instant next_idle_scan_ = Instant::never();
  Instant now_;
  Timestamp wall_;
  bool stopping_ = false;
};

}  // namespace ottla
