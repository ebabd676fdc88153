// Makes this broker's logs and replicas follow the metadata image. A new partition gets a log, a deleted one loses it,
// and each replica in use learns its leader, its ISR and its settings.
//
// A turn does a bounded share of that work (turn_budget.h). So a replica may lag behind the image for a few turns, as
// if its broker had not received the change yet. It catches up at once when it is looked up here.
//
// A partition with replicas on other brokers always has a Replica, because a follower cannot wait for a request. So
// has a tiered one, whose history must expire although nobody uses it. Any other partition gets one when it is first used. Until then it costs only its part of the image and a dormant log.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/foundation/model/settings_values.h"
#include "core/metadata/delta.h"
#include "core/replication/replica/partition_logs.h"
#include "core/replication/replica/replica_repair.h"
#include "core/replication/replica/replica_table.h"

namespace ottla {

class ImageApplier {
 public:
  // The arguments outlive this object. Changes of `node` take effect with the next apply().
  ImageApplier(ReplicaContext& context, ReplicaTable& table, PartitionLogs& logs, ReplicaRepair& repair,
               const SettingValues& node, LogSink& sink, TurnBudget& budget)
      : context_(context), table_(table), logs_(logs), repair_(repair), node_(node), sink_(sink), budget_(budget) {}

  void apply(const ImagePtr& image, const MetadataDelta& delta);
  // Queues every partition to have the current image applied again.
  void reapply_all();
  // Retries what is due, and continues the work that earlier turns have left.
  void tick();
  [[nodiscard]] Instant next_retry() const { return retries_.due; }
  // Completes all pending topic deletions. Otherwise the next start would treat their logs as strays, and keep them
  // forever.
  void finish_removals();

  [[nodiscard]] const MetadataImage& image() const { return *image_; }
  [[nodiscard]] bool has_image() const { return default_settings_ != nullptr; }
  // Whether some partitions have yet to be compared with the image, created or deleted.
  [[nodiscard]] bool is_applying() const {
    return !to_apply_.empty() || !to_create_.empty() || !to_remove_.empty() || logs_.is_reconciling();
  }
  // The local partitions that need unclean recovery.
  [[nodiscard]] const std::set<TopicIdPartition>& leaderless() const { return leaderless_; }

  // Returns the replica with the current image applied, or null if it is not in use or no longer in the image.
  Replica* find_current(const TopicIdPartition& partition);
  // Like find_current(), but creates the replica if necessary, and begins to load its log. Returns null if the
  // partition is not on this broker, or if its log cannot be created now.
  Replica* get_or_create(const TopicIdPartition& partition, JobPriority load_priority);
  // Background work uses this overload, because it has a log at hand rather than a topic from the image.
  Replica* get_or_create(const Log& log);

  // Queues a partition whose replica has to be created again.
  void recreate(const TopicIdPartition& partition) { to_create_.push_back(partition); }
  // These functions schedule a retry, of applying the image to a partition and of loading a log.
  void retry_apply(const TopicIdPartition& partition);
  void retry_load(LogNumber log);

 private:
  // The partitions of one topic that have yet to be handled.
  struct PendingPartitions {
    TopicId topic;
    // The topic's name is set only if the topic was deleted.
    std::string name{};
    // The partitions to handle. An empty list stands for all partitions below `count`.
    std::vector<PartitionIndex> listed{};
    size_t count = 0;
    size_t next = 0;

    [[nodiscard]] PartitionIndex take() {
      return listed.empty() ? PartitionIndex(static_cast<int32_t>(next++)) : listed[next++];
    }
  };
  struct Retries {
    Instant due = Instant::never();
    std::vector<LogNumber> loads{};
    std::vector<TopicIdPartition> partitions{};
  };
  struct MissingDirectory {
    size_t partition_count = 0;
    std::string first;
    bool is_logged = false;
  };
  enum class Creation : uint8_t { in_order, now };

  void continue_applying();
  void apply_partition(const TopicIdPartition& partition, Creation creation);
  void apply_to(Replica& replica, const TopicImage& topic, const PartitionImage& image);
  void start_replication(const TopicIdPartition& partition);
  void report_if_moved(const TopicIdPartition& partition, const PartitionImage& image, const Log& log);
  Log* create_log(const TopicImage& topic, PartitionIndex index);
  void remove(const TopicId& topic, const TopicPartition& partition);
  void apply_settings(const MetadataDelta& delta);
  TopicSettingsPtr settings_of(const TopicImage& topic);

  ReplicaContext& context_;
  ReplicaTable& table_;
  PartitionLogs& logs_;
  ReplicaRepair& repair_;
  const SettingValues& node_;
  LogSink& sink_;
  TurnBudget& budget_;
  ImagePtr image_ = MetadataImage::empty();
  // The settings of topics that override nothing. The pointer is null until the first image arrives.
  TopicSettingsPtr default_settings_;
  std::map<TopicId, TopicSettingsPtr> settings_;
  std::deque<PendingPartitions> to_apply_;
  std::deque<TopicIdPartition> to_create_;
  std::deque<PendingPartitions> to_remove_;
  // The ids of the topics in to_remove_.
  HashSet<TopicId> removing_;
  Retries retries_;
  std::set<TopicIdPartition> leaderless_;
  std::map<Uuid, MissingDirectory> missing_directories_;
};

}  // namespace ottla
