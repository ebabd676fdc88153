// What becomes of a partition when something happens to a broker, or when somebody asks for an election. change() is a
// pure function: it puts the partition into the words of the rules (core/replica/replication_rules.h), which decide.
// change_partitions() applies it to the whole cluster. A partition that gets a leader, even the same one, begins a new
// leader epoch.
//
// A replica leads only while its broker has the directory that the metadata names for it. A broker that comes back with
// a new disk would otherwise lead with an empty log, and the others would cut theirs to nothing. If it had the only
// copy, the partition has no leader until the directory is back.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "core/controller/operation.h"
#include "core/replica/replication_rules.h"

namespace ottla {

struct LiveBroker {
  BrokerId id = kNoBroker;
  std::span<const Uuid> directories{};  // that it has registered; sorted
};
// The brokers that may lead: registered, neither fenced nor shutting down, and heard by this controller. After all
// nodes have ended, the metadata still call one alive that does not come back. In ascending order; valid as long as the
// image.
using LiveBrokers = std::vector<LiveBroker>;
LiveBrokers live_brokers(const Operation& operation);
// Whether the broker has the directory that the metadata name for its copy.
[[nodiscard]] bool has_replica_directory(const PartitionImage& partition, const LiveBroker& broker);

// Whether the broker is among them, whatever their order.
[[nodiscard]] bool contains(std::span<const BrokerId> brokers, BrokerId broker);

struct PartitionEvent {
  enum class What : uint8_t {
    // The broker has a new life. A partition that has its only copy there stays with it, in a new leader epoch. A power
    // cut may have shortened the log, and clients notice that by the epoch. Without a new one, a consumer that had seen
    // records beyond the cut would wait at its old offset and skip the records that are written in their place.
    restarted,
    gone,      // it is fenced or removed
    stops,     // it will stop soon, and leads until then what nobody else can lead
    serves,    // it has read the metadata log, or speaks to a new controller, and may lead
    election,  // somebody asks for a leader where there is none
    preferred_election,
  };
  What what;
  LiveBroker broker{};                      // none for elections; with its new directories if it restarted
  ShutdownKind last_shutdown = ShutdownKind::power_lost;  // if it restarted
};

// Which brokers have copies, while some of them come or go, too.
struct Assignment {
  std::vector<BrokerId> replicas;
  std::vector<BrokerId> adding;
  std::vector<BrokerId> removing;
  std::vector<Uuid> directories;  // one for each replica

  friend bool operator==(const Assignment&, const Assignment&) = default;
};

// Only what changes is set.
struct PartitionChange {
  std::optional<BrokerId> leader;  // kNoBroker: there is none now
  std::optional<std::vector<BrokerId>> in_sync;
  std::optional<std::vector<BrokerId>> eligible;
  std::optional<std::vector<BrokerId>> last_leader;  // one, while there is no leader
  std::optional<Assignment> assignment{};
  std::optional<bool> recovering{};  // the new leader may lack acknowledged records
  std::optional<bool> on_disk{};     // whoever may lead has all that was acknowledged on its disk

  friend bool operator==(const PartitionChange&, const PartitionChange&) = default;
};

// The partition in the words of the rules, and back. It may not outlive its arguments.
class PartitionChangeBuilder {
 public:
  PartitionChangeBuilder(const PartitionImage& partition, const LiveBrokers& live, size_t needed);
  PartitionChangeBuilder(const PartitionChangeBuilder&) = delete;
  PartitionChangeBuilder& operator=(const PartitionChangeBuilder&) = delete;

  LeaderAndIsr& now() { return now_; }
  // Whoever may lead does, if there is no leader. `allow_unclean`: any copy that is there may, rather than nobody; `best` if
  // that is there.
  void elect(bool allow_unclean, BrokerId best = kNoBroker);
  // None: nothing has changed.
  [[nodiscard]] std::optional<PartitionChange> change() const;

 private:
  const PartitionImage& before_;
  std::vector<ReplicaStatus> replicas_;
  LeaderAndIsr now_;
  bool is_clean_ = true;
};

// What a topic's settings say of its partitions.
struct ElectionPolicy {
  size_t needed = 1;          // replicas in sync; leaders count in the same way
  bool allow_unclean = false;      // unclean.leader.election.enable
  BrokerId best = kNoBroker;  // who has the most of what is left, if that is known (unclean_recovery.h)
};
ElectionPolicy policy_of(const Operation& operation, const TopicImage& topic, const PartitionImage& partition);

// None: the partition stays as it is.
std::optional<PartitionChange> change(const PartitionImage& partition, const LiveBrokers& live,
                                      ElectionPolicy policy, PartitionEvent event);

// Says what the copies of a new partition have. Nothing was acknowledged yet, so no disk and no copy lacks anything.
void apply_policy_to_new_partition(PartitionImage& partition, const DurabilityPolicy& policy);

void add_change(const TopicId& topic, PartitionIndex index, const PartitionChange& change, RecordList& records);
// Adds a record for each partition that the event changes.
void change_partitions(Operation& operation, PartitionEvent event);
// The topic promises something else from now on, so who is eligible is worked out again, and disks are not believed.
// These records belong into the same batch as the settings that change.
void change_policy(Operation& operation, const TopicImage& topic, const DurabilityPolicy& before, const DurabilityPolicy& now);

}  // namespace ottla
