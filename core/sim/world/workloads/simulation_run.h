// What all workloads share: a world of one machine or several, its faults, and the phases of a run. Each workload
// (record_workload.h is one) derives from this class, adds its clients, and defines the final check.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/sim/world/invariants/cluster_monitor.h"
#include "core/sim/world/invariants/replica_invariants.h"
#include "core/sim/world/workloads/aimed_faults.h"
#include "core/sim/world/workloads/drain_client.h"
#include "core/sim/world/workloads/record_clients.h"
#include "core/sim/world/workloads/replica_damage.h"
#include "core/sim/world/workloads/workloads.h"

namespace ottla::sim {

class SimulationRun {
 public:
  virtual ~SimulationRun() = default;
  SimulationRun(const SimulationRun&) = delete;
  SimulationRun& operator=(const SimulationRun&) = delete;
  RunOutcome run();

 protected:
  enum class Fault : uint8_t { power_cut, power_cut_during_io, kill, stop };
  static constexpr Duration kWaitMax = Duration::from_s(120);  // virtual; longer than every timeout in the world

  // A topic that exists from the beginning to the end.
  struct PermanentTopic {
    std::string name;
    int32_t partition_count = 3;
    Invariants::TopicPolicy policy;
    std::map<std::string, std::string> settings;
    int16_t replication_factor = -1;  // -1: that of the run
  };

  SimulationRun(uint64_t seed, const RunOptions& options, WorldOptions world);
  // A network and disks whose speed depends on the seed.
  static WorldOptions world_options(Prng& prng);
  // Makes the broker roll segments and compact them all the time, those of the coordinators' topics included.
  static void enable_frequent_compaction(WorldOptions& world, Prng& prng);

  // What each workload defines, in the order in which it is called. When begin() is called the brokers run, and
  // nothing breaks yet.
  virtual void begin() = 0;
  [[nodiscard]] virtual uint64_t operations() const = 0;   // acknowledged so far
  virtual void quiesce() = 0;                              // stops new work, and waits for all that was begun
  virtual void check() = 0;                                // after the last fault, when all brokers are ready
  virtual void add_counts(RunOutcome& outcome) const = 0;  // adds counts of its own
  // The longest time between two cluster faults.
  [[nodiscard]] virtual Duration cluster_fault_interval_max() const { return Duration::from_s(6); }
  // Whether a machine of several may lose its disk, because no record has its only replica there.
  [[nodiscard]] virtual bool tolerates_disk_loss() const { return has_bad_disk_; }

  void create_topics(const std::vector<PermanentTopic>& topics);
  // Looks up the coordinators of groups and of transactions, which makes the broker create their topics.
  void create_coordinator_topics();
  [[nodiscard]] std::vector<TopicPartition> partitions_of(std::string_view topic) const;
  // Runs the world until `done`. Returns whether the run goes on: to wait longer than kWaitMax violates liveness.
  bool wait(const std::function<bool()>& done, const char* what);
  // Repeats a request until accepts(response).
  template <class Request, class Response>
  bool request_until(SimClient& client, const std::function<void(Request&, wire::Arena&)>& build,
                     const std::function<bool(const Response&)>& accepts, const char* what,
                     wire::Version highest = wire::kVersionLast, const ClientTarget& to = {});
  [[nodiscard]] bool violated() const { return !invariants_.violation().empty(); }
  void check_responses();
  // Partitions of the topic that have been compacted, by the broker's own checkpoints.
  uint64_t compacted_count(std::string_view topic);

  [[nodiscard]] bool is_cluster() const { return world_.machine_count() > 1; }
  [[nodiscard]] bool lost_disk() const { return disks_lost_ > 0; }

  // --- Faults of one machine
  [[nodiscard]] bool can_crash(size_t node);
  void inject(Fault fault, size_t node);
  // Whether a sync has failed since the machine last started. The cache may then show pages that no disk has, and that
  // the system will not write again.
  [[nodiscard]] bool syncs_failed(size_t node);

  RunOptions options_;
  Prng prng_;
  World world_;
  Invariants invariants_;
  ClusterMonitor monitor_;                  // of several machines
  std::vector<TopicPartition> partitions_;  // of permanent topics
  bool disk_faults_ = false;
  bool has_wrong_clock_ = false;
  const bool drains_node_;
  const bool recovers_quorum_;  // by force, as after the loss of a majority

 private:
  struct Machine {
    uint64_t power_cuts = 0;
    uint64_t failed_syncs_recorded = 0;
    std::vector<DiskImage> old_copy{};  // of its disks, from before the first fault
    std::vector<DirectoryPosition> old_positions{};
    bool has_new_disk = false;
    bool has_failed_disk = false;    // until its next start
    bool power_cut_pending = false;  // its power ends with the next changes on a disk
  };

  static constexpr size_t kRollingDiskReplacements = 4;  // so that one node of three loses two

  void inject_faults();
  void stop_faults();
  void inject_last_fault_and_check();
  bool wait_until_healthy();
  void finish();
  [[nodiscard]] size_t random_machine() { return is_cluster() ? prng_.below(world_.machine_count()) : 0; }
  [[nodiscard]] bool all_running();

  // --- Faults of one machine
  void inject_minor_fault();
  void restart_if_coordinator_failed(size_t node);
  void on_broker_failed(size_t node);
  void kill(size_t node);
  void power_cut(size_t node);
  void record_losses(size_t node);
  void fill_disk(SimMachine& machine, size_t index, Instant end);
  void restart(size_t node);
  void record_failed_syncs(size_t node);
  // The partitions that are on this machine.
  [[nodiscard]] Invariants::PartitionFilter on(size_t node) const;

  // --- Cluster faults
  void after_turn(size_t node);
  void start_cluster_faults();
  bool inject_failover();
  void lose_last_messages(size_t node);
  void inject_cluster_fault();
  void heal_later();
  void cut_clients(size_t node);
  void isolate(size_t node);
  void lose_first_disk(size_t node);
  void lose_next_disk();
  void lose_disk(size_t node);
  void delete_folders(size_t node);
  bool forget(size_t node);
  void set_clock_wrong(size_t node);
  void damage_replica();
  void fail_disk(size_t node);
  void force_quorum_recovery();

  // One of the first cluster faults wipes a disk. Only in some runs, because after it a majority is harder to find.
  const bool has_bad_disk_;
  const bool replaces_disks_;   // see has_rolling_disk_replacement()
  const bool deletes_folders_;  // instead of wiping the disk
  const bool cuts_clients_;
  const bool damages_replicas_;
  bool has_disk_to_fail_;  // one of several on a machine
  ReplicaDamage damage_;
  ReplicaInvariants replica_invariants_;
  RunOutcome outcome_;
  std::vector<Machine> machines_;
  std::optional<PeriodicTask> minor_faults_;
  std::optional<PeriodicTask> cluster_faults_;        // of several machines
  std::optional<PeriodicTask> medium_faults_;         // of several machines
  std::optional<AimedFaults> aimed_faults_;           // of several machines
  std::optional<PeriodicTask> coordinator_watchdog_;  // restarts a broker whose coordinator has failed
  std::optional<DrainClient> drain_;
  size_t disks_lost_ = 0;
  size_t last_wiped_ = 0;  // the node
};

template <class Request, class Response>
bool SimulationRun::request_until(SimClient& client, const std::function<void(Request&, wire::Arena&)>& build,
                                  const std::function<bool(const Response&)>& accepts, const char* what,
                                  wire::Version highest, const ClientTarget& to) {
  bool accepted = false;
  bool in_flight = false;
  const auto send_request = [&] {
    in_flight = true;
    client.client().admin().call<Request, Response>(
        kWaitMax, [&](Request& request, wire::Arena& arena, wire::Version) { build(request, arena); },
        [&](ErrorCode error, const Response& response) {
          in_flight = false;
          accepted = error == ErrorCode::none && accepts(response);
          if (!accepted) client.client().admin().refresh_metadata();
        },
        highest, to);
    client.wakeup();
  };
  return wait(
      [&] {
        if (!accepted && !in_flight) send_request();
        return accepted;
      },
      what);
}

}  // namespace ottla::sim
