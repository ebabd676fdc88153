// Checks the replicas of a cluster after each turn of a node. A record is committed once any leader's high watermark
// has passed it. What must hold at every moment:
//
//   * A replica that the controller may elect has all committed records, each in its leader epoch. Such a replica is in
//     the ISR or the ELR, or its leader has proposed it for the ISR and was not refused.
//   * When a record of a `persisted` topic is committed, the whole ISR has it on disk.
//   * No log has a leader epoch that its replica has not seen in the metadata.
//
// Clients notice a violation only if the wrong replica is elected in the next few milliseconds. This checker does not
// need that second fault.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/sim/world/invariants/cluster_monitor.h"

namespace ottla::sim {

class ReplicaInvariants {
 public:
  ReplicaInvariants(World& world, const ClusterMonitor& monitor, Invariants& invariants)
      : world_(world), monitor_(monitor), invariants_(invariants) {}

  // The topic must never be deleted. It need not exist yet.
  void watch(std::string_view topic) { topics_.push_back({.name = std::string(topic)}); }
  // Called after a turn of the node, when the monitor has observed it.
  void observe(size_t node);
  // Called when a node sends a message.
  void observe(BrokerId to, const PeerMessage& message);
  // Whether this report of a loss is about a watched partition, and begins above all that was ever committed there.
  [[nodiscard]] bool is_uncommitted_loss(const ReportedEvent& loss) const;
  // Whether it comes from a damaged replica, and ends below a log start that another one has had.
  [[nodiscard]] bool is_deleted_loss(const ReportedEvent& loss) const;

 private:
  struct EpochRange {
    LeaderEpoch epoch;
    Offset start;
    Offset end;
  };
  struct Partition {
    TopicPartition name;
    std::vector<EpochRange> committed{};       // in order
    LeaderEpoch first_epoch = kNoLeaderEpoch;  // what earlier leaders have committed may be lost
    std::map<BrokerId, Offset> log_starts{};   // the highest of each replica
    bool is_persisted = false;
    bool is_at_risk = false;
    std::optional<AlterPartition::Partition> proposal{};  // that the controller may still accept
    [[nodiscard]] Offset committed_end() const { return committed.empty() ? Offset(0) : committed.back().end; }
  };
  struct Topic {
    std::string name;
    const TopicImage* image = nullptr;  // in image_
    std::vector<Partition> partitions{};
  };

  [[nodiscard]] const Partition* find(const TopicPartition& name) const;
  void observe_proposals(const AlterPartition& request);
  void forget_proposals(BrokerId leader);
  void take_newest_image();
  void forget_commits_at_risk(Partition& partition) const;
  // Null unless the replica is ready, and the controller knows all that it may have lost.
  [[nodiscard]] const Replica* trusted_replica(BrokerId broker, const Topic& topic, const Partition& partition);
  // Returns whether the replica is a leader that has committed more.
  bool record_commits(const Replica& replica, Partition& partition) const;
  void check_electable(const Topic& topic, Partition& partition, bool was_just_committed);
  void check_complete(BrokerId broker, const Replica& replica, const Partition& partition, std::string_view role);
  void report(BrokerId broker, const Partition& partition, const std::string& what);

  World& world_;
  const ClusterMonitor& monitor_;
  Invariants& invariants_;
  ImagePtr image_;  // the newest
  std::vector<Topic> topics_;
};

}  // namespace ottla::sim
