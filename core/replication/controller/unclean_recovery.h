// Unclean recovery of partitions whose ISR and ELR are empty (core/replication/replica/replica_log_info.h): which replicas are
// left, and where their logs end. Brokers report that with each heartbeat, so none of this is persisted.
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
    int64_t broker_epoch = -1;  // in which it was reported
    ReplicaLogInfo log;
  };
  struct Partition {
    LeaderEpoch leader_epoch;
    Instant since;  // of the first report
    std::map<BrokerId, Candidate> candidates{};
    bool awaits_operator = false;  // there is nothing more to do without an operator

    // Whether it is time to choose.
    [[nodiscard]] bool is_ready_to_elect(const MetadataImage& image, const PartitionImage& partition,
                                         Instant now) const;
    // The replica with the longest log of the newest epoch, whose broker may lead. Null: there is none.
    [[nodiscard]] const Candidate* best(const MetadataImage& image) const;
  };
  using Key = std::pair<TopicId, PartitionIndex>;

  // The most complete replica that is known now. kNoBroker: none is known.
  [[nodiscard]] BrokerId best(const MetadataImage& image, const TopicId& topic, PartitionIndex index) const;

  void on_report(BrokerId broker, int64_t broker_epoch, std::span<const ReplicaLogInfo> log_infos, Instant now);
  // Null: no broker has reported the partition in this leader epoch.
  [[nodiscard]] const Partition* find(const TopicId& topic, PartitionIndex index, LeaderEpoch leader_epoch) const;
  // Forgets partitions that have changed since.
  void prune(const MetadataImage& image);
  [[nodiscard]] bool has_pending() const;
  [[nodiscard]] std::map<Key, Partition>& all() { return partitions_; }
  void clear() { partitions_.clear(); }

 private:
  std::map<Key, Partition> partitions_;
};

}  // namespace ottla
