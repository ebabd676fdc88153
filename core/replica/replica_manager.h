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
// A partition that nobody uses costs its part of the image and its dormant log, and nothing here. One with replicas on
// other brokers is always in use.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "core/base/entropy.h"
#include "core/base/log_sink.h"
#include "core/io/disk.h"
#include "core/log/log_directory.h"
#include "core/metadata/delta.h"
#include "core/metadata/image.h"
#include "core/model/limits.h"
#include "core/model/settings_values.h"
#include "core/replica/log_maintenance.h"
#include "core/replica/replica.h"
#include "core/replica/replica_log_info.h"
#include "core/replica/replication_traffic.h"

namespace ottla {

// Something of this replica changed in this turn: an end, its state, or a job of its log. Requests that wait for it
// check again.
struct ReplicaNotice {
  LogNumber number;
};

class ReplicaManager final : private LogMaintenance::ReplicaLookup, private ReplicationTraffic::ReplicaLookup {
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
    bool ephemeral = false;                             // the directories go with the process
    size_t replication_window_size = 4 * limits::kMiB;  // bytes in flight to a follower, in each window
    bool fetch_from_follower = false;                   // then followers get a new high watermark without delay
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
  // The directory that a log is in, as an index into directories().
  [[nodiscard]] size_t directory_of(LogNumber number) const;
  [[nodiscard]] std::span<const Directory> directories() const { return directories_; }
  [[nodiscard]] size_t in_use_count() const { return replicas_.size(); }

  void tick(Instant now, Timestamp wall);
  [[nodiscard]] Instant next_deadline() const;
  // Begins a sync round in every directory that has writes of persisted topics to sync and runs no round yet.
  void sync();
  // False, and the result is untouched, if the job was not started here.
  bool completed(JobId id, JobResult&& result);
  // The replicas that changed since the last call, each once, in the order in which they first did. There may be
  // numbers that find() does not know: of the metadata log, and of replicas that have gone. Notifies the observers of
  // replicated logs too. Valid until the next call.
  std::span<const ReplicaNotice> take_change_events();

  // --- Replication

  void receive(BrokerId from, const ReplicationMessage& message);
  void peer_closed(BrokerId peer);
  // Appends the messages to send to other brokers.
  void drain_messages(std::vector<ReplicationEnvelope>& out);
  // The ISR changes to send to the controller. Each must get exactly one result, `none` if its outcome is unknown.
  std::vector<AlterIsrRequest> take_alter_isr_requests() { return std::exchange(context_.alter_isr_requests, {}); }
  void on_alter_isr_result(const AlterIsrRequest& request, AlterIsrResult result);

  // The local logs of partitions that need unclean recovery. If there are many, each call returns some of them.
  std::vector<ReplicaLogInfo> log_infos();

  // Begins the jobs that sync, seal and checkpoint everything. Appends fail from here on.
  void stop();
  [[nodiscard]] bool stopped() const;

 private:
  struct Key {
    TopicId topic;
    PartitionIndex partition;
    friend bool operator==(const Key&, const Key&) = default;
  };
  struct KeyHash {
    size_t operator()(const Key& key) const noexcept {
      return std::hash<Uuid>{}(key.topic) + static_cast<size_t>(key.partition.value()) * 0x9e3779b97f4a7c15U;
    }
  };
  struct LogLocation {
    size_t directory = 0;
    Log* log = nullptr;
  };

  // --- Metadata
  void on_first_image();
  void reconcile_logs();
  void reconcile_log(size_t directory, Log& log);
  void mark_stray(size_t directory, Log& log, std::string_view why);
  [[nodiscard]] bool belongs_to_other_topic(size_t directory, Log& log, const TopicId& topic);
  void warn_of_missing_directories(const MetadataDelta& delta);
  void apply_partition(const TopicImage& topic, PartitionIndex index);
  void apply_image(Replica& replica, const TopicImage& topic, const PartitionImage& image);
  void remove(const TopicImage& topic, PartitionIndex index);
  void apply_settings(const MetadataDelta& delta);
  void apply_topic_settings(const TopicImage& topic);
  LogLocation create_log(const TopicImage& topic, PartitionIndex index);
  // The directory for a new log, as an index; none if the one that the image names is not here.
  [[nodiscard]] std::optional<size_t> choose_directory(const PartitionImage& image) const;
  TopicSettingsPtr settings_of(const TopicImage& topic);

  void create_pending_logs();

  // --- Replication
  Replica* find(const TopicId& topic, PartitionIndex index) override;
  void start_replication(const TopicImage& topic, PartitionIndex index);
  void run_replica_timers();

  // --- Idle logs
  void unload_idle_logs(Timestamp wall);
  [[nodiscard]] bool is_idle(const Log& log, Timestamp wall);

  Replica* get_or_create(const TopicImage& topic, PartitionIndex partition);
  // Empty if the log of that name belongs to another topic.
  [[nodiscard]] LogLocation locate(const TopicImage& topic, PartitionIndex partition) const;
  Replica* replica_of(Log& log) override;
  void destroy_replica(LogNumber number);
  void dispatch_log_notices(std::optional<JobId> job);
  void continue_stopping();

  static constexpr size_t kCreationsPerTurnMax = 256;

  Options options_;
  LogSink& sink_;
  std::vector<Directory> directories_;
  ImagePtr image_;
  TopicSettingsPtr default_settings_;  // for topics that set nothing; null until the first image
  std::map<TopicId, TopicSettingsPtr> settings_;

  ReplicaContext context_;
  std::map<LogNumber, std::unique_ptr<Replica>> replicas_;
  HashMap<Key, Replica*, KeyHash> by_partition_;
  std::vector<ReplicaNotice> notices_;
  std::deque<std::pair<TopicId, PartitionIndex>> to_create_;  // new partitions that have no log yet
  size_t created_in_turn_ = 0;
  std::vector<LogNumber> to_load_;  // logs whose load failed and may succeed later
  Instant load_retry_at_ = Instant::never();
  LogMaintenance maintenance_;
  ReplicationTraffic traffic_;
  // Replicated partitions whose log could not be made. They are tried again with to_load_.
  std::vector<std::pair<TopicId, PartitionIndex>> to_replicate_;
  std::set<std::pair<TopicId, PartitionIndex>> leaderless_;  // partitions that need unclean recovery
  std::set<Uuid> missing_directories_;                       // that a warning has named
  std::pair<TopicId, PartitionIndex> last_reported_;         // the last that log_infos() returned
  // The position of the scan for idle logs, and when it continues or starts again.
  size_t idle_scan_directory_ = 0;
  TopicPartition idle_scan_after_{};
  Instant next_idle_scan_ = Instant::never();
  Instant now_;
  Timestamp wall_;
  bool stopping_ = false;
};

}  // namespace ottla
