// Injects the faults of a plan into a world, and restarts the nodes that they have ended. It tells the checkers what
// each fault may have taken. No call waits: what takes time goes on in the clock's events.
#pragma once

#include <list>
#include <optional>
#include <vector>

#include "core/sim/world/faults/aimed_faults.h"
#include "core/sim/world/faults/fault_plan.h"
#include "core/sim/world/faults/replica_damage.h"

namespace ottla::sim {

class FaultInjector {
 public:
  FaultInjector(const FaultPlan& plan, World& world, ClusterMonitor& monitor, Invariants& invariants, Prng prng);
  FaultInjector(const FaultInjector&) = delete;
  FaultInjector& operator=(const FaultInjector&) = delete;

  // `partitions` are never deleted. `interval_max` is the longest time between two occasional faults.
  void start(std::vector<TopicPartition> partitions, Duration interval_max);
  // Ends all faults, and restarts the nodes that need it.
  void stop();
  // Called after each turn of a node, when the monitor has observed it.
  void after_turn(size_t node, bool is_new_quorum_epoch);

  // Ends the node's process in one of the plan's ways: in the preferred one, if the plan has it. Returns false if it has ended, or is about to.
  bool crash(size_t node, std::optional<Fault> preferred = std::nullopt);
  // A failover of a partition, or a crash of any node.
  void crash_some_node();
  // The clients are about to stop. So no later write makes up for what the node does not send again by itself.
  void lose_last_messages(size_t node);

  // Whether a fault that comes only once has yet to find its moment, or to end.
  [[nodiscard]] bool has_faults_left() const;
  // Whether every node runs, and none is about to end.
  [[nodiscard]] bool all_stay_up();
  [[nodiscard]] ReplicaDamage& damage() { return damage_; }
  // How often each fault has occurred. The clients that play an operator add theirs.
  [[nodiscard]] FaultCounts& counts() { return counts_; }
  [[nodiscard]] uint64_t lone_recovery_count() const { return lone_recovery_count_; }
  [[nodiscard]] uint64_t restored_metadata_count() const { return restored_metadata_count_; }

  // This is called shortly before a broker returns from a long outage.
  std::function<void(BrokerId)> before_return;

 private:
  struct Machine {
    uint64_t power_cuts = 0;
    uint64_t io_errors_at_boot = 0;
    // A copy of the machine's disks from before the first fault.
    std::vector<DiskImage> old_copy{};
    std::vector<DirectoryPosition> old_positions{};
    bool is_old_copy_blank = false;
    uint64_t io_errors_seen = 0;
    Instant down_until{};
    uint64_t io_errors_handled = 0;  // the node has had the time to record these in its journal
    bool was_killed = false;         // its last process
    bool has_lost_files = false;
    bool has_failed_disk = false;    // until its next start
    bool power_cut_pending = false;  // its power ends with the next changes on a disk
  };

  void before_turn(size_t node);
  // Returns false if the fault is not possible at the moment.
  bool inject(Fault fault, size_t node);
  bool try_inject(Fault fault, size_t node);
  void inject_one_of(const std::vector<Fault>& faults);
  [[nodiscard]] bool is_active() const { return !tasks_.empty(); }
  [[nodiscard]] size_t random_node() { return prng_.below(machines_.size()); }
  [[nodiscard]] Duration random_ms(int64_t least, int64_t most) {
    return Duration::from_ms(prng_.between(least, most));
  }

  // --- Processes and power
  [[nodiscard]] bool can_crash(size_t node);
  void crash_soon(size_t node, int64_t longest_us, Fault preferred, Fault aim);
  bool begin_long_outage(size_t node);
  void kill(size_t node);
  void cut_power(size_t node);
  void reboot(size_t node);
  void drop_responses(size_t node);
  void cut_power_during_io(size_t node);
  bool stop_process(size_t node);
  void on_stopped(size_t node);
  [[nodiscard]] bool has_stopped_cleanly(size_t node);
  void move_folder(size_t node);
  void restart(size_t node);
  void record_losses(size_t node);
  [[nodiscard]] Invariants::PartitionFilter partitions_on(size_t node) const;

  // --- Nodes that need an operator
  [[nodiscard]] uint64_t io_error_count(size_t node);
  void note_handled_errors(size_t node);
  [[nodiscard]] bool had_io_error(size_t node) { return io_error_count(node) > machines_[node].io_errors_at_boot; }
  [[nodiscard]] bool needs_restart(size_t node);
  void restart_if_needed(size_t node);

  // --- The network and clocks
  void heal_later();
  bool set_clock_wrong(size_t node);

  // --- The bucket
  void draw_bucket_faults();

  // --- Disks
  bool fill_disk(size_t node);
  void keep_disk_full(size_t node, size_t disk, Instant end);
  bool fail_disk(size_t node);
  [[nodiscard]] bool spares_last_replica(size_t node, bool stays_readable);
  [[nodiscard]] bool may_lose_files(size_t node);
  [[nodiscard]] bool is_old_copy_noticeable(size_t node);
  [[nodiscard]] bool may_forget_metadata(size_t node);
  bool lose_files(Fault fault, size_t node);
  void flip_bits();
  bool recover_quorum_by_force();

  const FaultPlan& plan_;
  World& world_;
  ClusterMonitor& monitor_;
  Invariants& invariants_;
  Prng prng_;
  FaultCounts counts_;
  ReplicaDamage damage_;
  AimedFaults aimed_;
  std::vector<Machine> machines_;
  std::vector<TopicPartition> partitions_;
  std::vector<Fault> once_;  // that have not occurred yet
  std::list<PeriodicTask> tasks_;
  std::optional<size_t> restarting_;  // the node that a rolling restart has stopped last
  std::optional<size_t> last_wiped_;  // the broker that has lost files last
  size_t losses_in_turn_ = 0;         // that are still to come
  // The number of quorum recoveries after which all other nodes got empty disks.
  uint64_t lone_recovery_count_ = 0;
  uint64_t restored_metadata_count_ = 0;
  uint64_t noticed_disk_failures_ = 0;
  Instant calm_until_;
  bool has_wrong_clock_ = false;
};

}  // namespace ottla::sim
