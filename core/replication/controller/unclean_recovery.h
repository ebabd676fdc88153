// Tracks the partitions that need unclean recovery because their ISR and ELR are empty
// (core/replication/replica/replica_log_info.h). It records which replicas are left, and where their logs end. Brokers
// report that with each heartbeat, so none of it is persisted.
//
// A broker with a longer log may still report. So the election waits until every replica has reported,
// or until kReportTimeout has passed since the first one did.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/metadata/image.h"
#include "core/replication/replica/replica_log_info.h"

namespace ottla {

class UncleanRecovery {
 public:
  static constexpr Duration kReportTimeout = Duration::from_s(30);

  struct Candidate {
    BrokerId broker = kNoBroker;
    // The broker epoch in which the broker reported this log.
    int64_t broker_epoch = -1;
    ReplicaLogInfo log;
  };
  struct Partition {
    LeaderEpoch leader_epoch;
    // The time of the first report.
    Instant since;
    std::map<BrokerId, Candidate> candidates{};
    // True if the recovery cannot continue without an operator.
    bool awaits_operator = false;

    // Whether the controller has waited long enough for reports, and may elect a leader.
    [[nodiscard]] bool is_ready_to_elect(const MetadataImage& image, const PartitionImage& partition,
                                         Instant now) const;
    // Returns the most complete replica among those whose brokers may lead, or null if there is none.
    [[nodiscard]] const Candidate* best(const MetadataImage& image) const;
  };
  using Key = std::pair<TopicId, PartitionIndex>;

  // Returns the most complete replica that was reported so far, or kNoBroker if there is none.
  [[nodiscard]] BrokerId best(const MetadataImage& image, const TopicId& topic, PartitionIndex index) const;

  void on_report(BrokerId broker, int64_t broker_epoch, std::span<const ReplicaLogInfo> log_infos, Instant now);
  // Returns null if no broker has reported the partition in this leader epoch.
  [[nodiscard]] const Partition* find(const TopicId& topic, PartitionIndex index, LeaderEpoch leader_epoch) const;
  // Forgets the partitions that no longer need recovery, or whose leader epoch has changed.
  void prune(const MetadataImage& image);
  [[nodiscard]] bool has_pending() const;
  [[nodiscard]] std::map<Key, Partition>& all() { return partitions_; }
  void clear() { partitions_.clear(); }

 private:
  std::map<Key, Partition> partitions_;
};

}  // namespace ottla
