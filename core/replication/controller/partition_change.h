// Decides how a partition changes when a broker's state changes, or when an election is requested. change() is a pure
// function: it converts the partition to a LeaderAndIsr and applies the rules
// (core/replication/replica/replication_rules.h). change_partitions() applies it to the whole cluster. A partition that
// gets a leader, even the same one, begins a new leader epoch.
//
// A replica leads only while its broker has the directory that the metadata names for it. A broker that comes back with
// a new disk would otherwise lead with an empty log, and the others would truncate theirs to nothing. If it had the
// only replica, the partition has no leader until the directory is back.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "core/replication/controller/operation.h"
#include "core/replication/replica/replication_rules.h"

namespace ottla {

struct LiveBroker {
  BrokerId id = kNoBroker;
  // The data directories that the broker has registered, and those of them that are full or stalled. All three lists
  // are sorted.
  std::span<const Uuid> directories{};
  std::span<const Uuid> full{};
  std::span<const Uuid> stalled{};
};
// The brokers that may lead: they are registered, neither fenced nor shutting down, and have a session with this
// controller. The session matters after an outage of all nodes, when the metadata still shows a broker as unfenced that
// never comes back. The list is sorted by id, and is valid as long as the image.
using LiveBrokers = std::vector<LiveBroker>;
LiveBrokers live_brokers(const Operation& operation);
// Whether the partition has only one replica. Replicas that a reassignment is adding count only once they have joined
// the ISR.
[[nodiscard]] bool has_single_replica(const PartitionImage& partition);
// Whether the broker has the directory that the metadata names for its replica.
[[nodiscard]] bool has_replica_directory(const PartitionImage& partition, const LiveBroker& broker);
[[nodiscard]] bool has_full_directory(const PartitionImage& partition, const LiveBroker& broker);
[[nodiscard]] bool has_stalled_directory(const PartitionImage& partition, const LiveBroker& broker);

// Whether the list contains the broker. The list need not be sorted.
[[nodiscard]] bool contains(std::span<const BrokerId> brokers, BrokerId broker);

struct PartitionEvent {
  enum class What : uint8_t {
    // The broker has a new incarnation. A partition that has its only replica there stays with it, in a new leader
    // epoch. A power cut may have shortened the log, and clients notice that by the epoch. Without a new one, a
    // consumer that had seen records beyond the new end would wait at its old offset and skip the records that are
    // written in their place.
    restarted,
    // The broker is fenced or removed.
    unavailable,
    // The broker is shutting down. It keeps the partitions that no other broker can lead.
    controlled_shutdown,
    // The broker may lead again, because it has caught up with the metadata log or has contacted a new controller.
    active,
    // A directory of the broker has failed, or one of any broker is full. Full replicas leave the ISR if enough others
    // stay in it. Otherwise the leader refuses producers. A leader whose directory is stalled is replaced.
    directories,
    // An election is requested for a partition without a leader.
    election,
    preferred_election,
  };
  What what;
  // The broker that the event is about, with its new directories if it has any. It is not set for elections.
  LiveBroker broker{};
  // `last_shutdown` and `restored` apply only if the broker has restarted.
  ShutdownKind last_shutdown = ShutdownKind::power_lost;
  // The broker's directories that were restored from older copies, sorted.
  std::span<const Uuid> restored{};
};

// The replicas of a partition, with those that a reassignment adds and removes.
struct Assignment {
  std::vector<BrokerId> replicas;
  std::vector<BrokerId> adding;
  std::vector<BrokerId> removing;
  // The data directory of each replica, in the order of `replicas`.
  std::vector<Uuid> directories;

  friend bool operator==(const Assignment&, const Assignment&) = default;
};

// A change of a partition. Only the fields that change are set.
struct PartitionChange {
  // kNoBroker means that the partition loses its leader.
  std::optional<BrokerId> leader;
  std::optional<std::vector<BrokerId>> isr;
  std::optional<std::vector<BrokerId>> elr;
  // While the partition has no leader, the list holds the broker that led it last. Otherwise the list is empty.
  std::optional<std::vector<BrokerId>> last_leader;
  std::optional<Assignment> assignment{};
  // True if the new leader may lack acknowledged records.
  std::optional<bool> recovering{};
  // True if the ISR and the ELR have all acknowledged records on disk.
  std::optional<bool> on_disk{};
  std::optional<bool> is_pinned{};
  std::optional<bool> has_own_factor{};

  friend bool operator==(const PartitionChange&, const PartitionChange&) = default;
};

// Converts a partition to a LeaderAndIsr for the caller to modify, and then converts the modifications to a
// PartitionChange. The builder must not outlive its arguments.
class PartitionChangeBuilder {
 public:
  PartitionChangeBuilder(const PartitionImage& partition, const LiveBrokers& live, size_t min_isr_size);
  PartitionChangeBuilder(const PartitionChangeBuilder&) = delete;
  PartitionChangeBuilder& operator=(const PartitionChangeBuilder&) = delete;

  LeaderAndIsr& now() { return now_; }
  // Elects a leader if there is none. With `allow_unclean` any live replica may be elected, and `best` is preferred.
  void elect(bool allow_unclean, BrokerId best = kNoBroker);
  // Returns nothing if the partition has not changed.
  [[nodiscard]] std::optional<PartitionChange> change() const;

 private:
  const PartitionImage& before_;
  std::vector<ReplicaStatus> replicas_;
  LeaderAndIsr now_;
  bool is_clean_ = true;
};

struct ElectionPolicy {
  // The effective min ISR. The partition's leader uses the same value.
  size_t min_isr_size = 1;
  // The value of unclean.leader.election.enable.
  bool allow_unclean = false;
  // The most complete replica, if it is known (unclean_recovery.h).
  BrokerId best = kNoBroker;
};
ElectionPolicy policy_of(const Operation& operation, const TopicImage& topic, const PartitionImage& partition);

// Returns nothing if the event does not change the partition.
std::optional<PartitionChange> change(const PartitionImage& partition, const LiveBrokers& live, ElectionPolicy policy,
                                      PartitionEvent event);

// Sets on_disk and the ELR of a new partition. Nothing was acknowledged yet, so no replica lacks anything.
void apply_policy_to_new_partition(PartitionImage& partition, const DurabilityPolicy& policy);

void add_change(const TopicId& topic, PartitionIndex index, const PartitionChange& change, RecordList& records);
// Adds a record for each partition that the event changes, first for those that the broker leads. Returns false if the
// operation needs another step.
//
// The controller may stop between two steps. So the record that fences, removes or registers a broker comes after the
// last step, and the one that unfences it comes before the first. An image that shows a broker as fenced or restarted
// therefore includes all resulting partition changes, and no fenced broker is elected. An interrupted event happens
// again, because the broker misses its heartbeats, repeats its request, or sends its first heartbeat to the next
// controller. Applying an event twice is harmless.
[[nodiscard]] bool change_partitions(Operation& operation, PartitionEvent event);
// Updates the ELRs and clears on_disk when a topic's durability policy changes. These records must be in the same batch
// as the change of the settings.
void change_policy(Operation& operation, const TopicImage& topic, const DurabilityPolicy& before,
                   const DurabilityPolicy& now);

}  // namespace ottla
