#include "core/sim/world/faults/fault_injector.h"

#include <algorithm>
#include <utility>

#include "core/broker/control/quorum_recovery.h"
#include "core/foundation/model/topic_name.h"
#include "core/sim/world/invariants/stored_replica.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/log_error.h"

namespace ottla::sim {
namespace {

std::string metadata_folder() { return TopicPartition{std::string(kMetadataTopic), PartitionIndex(0)}.text(); }

// In its first second, a node's journal does not know yet that the metadata log is durable. Without that folder, such a
// copy equals a disk after a power cut in the first start. So it takes back the node's votes, as the folder itself would.
bool looks_never_started(SimMachine& machine, const std::vector<DiskImage>& copy) {
  const auto manifest = read_stored_manifest(machine.disk(), {std::string(kMetadataTopic), PartitionIndex(0)});
  const auto has_other_log = [](const DiskImage& disk) {
    return std::ranges::any_of(disk.files, [](const auto& file) {
      return file.first.ends_with(".log") && !file.first.starts_with(metadata_folder());
    });
  };
  return (!manifest.has_value() || manifest->status.is_new) && std::ranges::none_of(copy, has_other_log);
}

}  // namespace

FaultInjector::FaultInjector(const FaultPlan& plan, World& world, ClusterMonitor& monitor, Invariants& invariants,
                             Prng prng)
    : plan_(plan),
      world_(world),
      monitor_(monitor),
      invariants_(invariants),
      prng_(prng),
      damage_(world, monitor),
      aimed_(plan, world, counts_, prng_.fork(),
             [this](BrokerId victim, Fault how) { crash(World::index_of(victim), how); }),
      machines_(world.machine_count()),
      once_(plan.faults(FaultInfo::Timing::once)) {
  for (const Fault shape : plan.faults(FaultInfo::Timing::shape)) counts_[shape] = 1;
  for (size_t node = 0; node < machines_.size(); ++node) {
    world.machine(node).on_power_lost = [this, node] {
      if (machines_[node].power_cut_pending) cut_power(node);
    };
    world.machine(node).on_stopped = [this, node] { on_stopped(node); };
    world.machine(node).before_turn = [this, node] { before_turn(node); };
  }
}

void FaultInjector::start(std::vector<TopicPartition> partitions, Duration interval_max) {
  using Timing = FaultInfo::Timing;
  partitions_ = std::move(partitions);
  for (size_t node = 0; plan_.has(Fault::older_copy) && node < world_.broker_count(); ++node) {
    machines_[node].old_copy = world_.machine(node).copy_disks();
    machines_[node].old_positions = world_.machine(node).broker().journal_positions();
    machines_[node].is_old_copy_blank = looks_never_started(world_.machine(node), machines_[node].old_copy);
  }
  const auto repeat = [this](int64_t longest_ms, std::function<void()> act) {
    tasks_.emplace_back(world_, prng_.fork(), Duration::from_ms(5), Duration::from_ms(longest_ms), std::move(act));
  };
  repeat(machines_.size() > 1 ? 1'500 : 500, [this] { inject_one_of(plan_.faults(Timing::frequent)); });
  repeat(interval_max.ms(),
         [this] { inject_one_of(plan_.faults(prng_.chance(1, 4) ? Timing::crash : Timing::occasional)); });
  repeat(4'000, [this] {
    if (once_.empty()) return;
    const Fault fault = prng_.pick(std::span(once_));
    // Some recoveries are followed by another one.
    if (inject(fault, random_node()) && (fault != Fault::quorum_recovery || prng_.chance(2, 3)))
      std::erase(once_, fault);
  });
  repeat(8'000, [this] {
    for (size_t node = 0; node < machines_.size(); ++node) restart_if_needed(node);
  });
  if (plan_.has(Fault::bit_flip)) repeat(1'000, [this] { flip_bits(); });
  if (plan_.has(Fault::tiering))
    world_.bucket().faults().latency = Duration::from_us(prng_.between(0, 100 << prng_.below(8)));
  if (plan_.has(Fault::flaky_bucket)) repeat(1'000, [this] { draw_bucket_faults(); });
  world_.links().on_arrival = [this](BrokerId from, BrokerId to, const PeerMessage& message) {
    return aimed_.on_arrival(from, to, message);
  };
}

void FaultInjector::stop() {
  tasks_.clear();
  aimed_.stop();
  world_.bucket().faults() = {};
  world_.links().heal_all();
  world_.heal_clients();
  for (size_t node = 0; node < machines_.size(); ++node) {
    SimMachine& machine = world_.machine(node);
    for (size_t disk = 0; disk < machine.disk_count(); ++disk) {
      machine.disk(disk).faults().clear();
      machine.disk(disk).set_capacity(SimDiskOptions().capacity);
    }
    restart_if_needed(node);
  }
}

bool FaultInjector::has_faults_left() const {
  const auto stays_down = [this](const Machine& state) { return world_.clock().now() < state.down_until; };
  return !once_.empty() || losses_in_turn_ > 0 || std::ranges::any_of(machines_, stays_down);
}

void FaultInjector::before_turn(size_t node) {
  const uint64_t errors = io_error_count(node);
  if (errors <= std::exchange(machines_[node].io_errors_seen, errors) || !had_io_error(node)) return;
  if (plan_.has(Fault::failed_sync) && !machines_[node].has_failed_disk) ++counts_[Fault::failed_sync];
  if (world_.machine(node).drop_connections_with_slices()) invariants_.exempt(Exemption::response_during_failed_sync);
}

void FaultInjector::after_turn(size_t node, bool is_new_quorum_epoch) {
  SimMachine& machine = world_.machine(node);
  if (machine.jobs().running_count() == 0) note_handled_errors(node);
  // A node acknowledges and serves records from its page cache until it notices that their disk has failed.
  const uint64_t disk_failures = monitor_.event_counts()[NodeEvent::disk_failed];
  if (std::exchange(noticed_disk_failures_, disk_failures) != disk_failures && machines_[node].has_failed_disk) {
    drop_responses(node);
    record_losses(node);
  }
  const BrokerId leader = monitor_.take_new_leader();
  const bool has_both_roles = world_.broker_count() == machines_.size();
  if (machines_[node].has_lost_files && has_both_roles && machine.ready() && !machine.broker().quorum().is_voter)
    invariants_.report_violation(SimTrace::name(world_.id_of(node)) + " serves with a new disk before it votes again");
  // While the faults last, the operator takes some seconds to notice an offline log.
  if (is_active() ? machine.broker().failed().has_value() : needs_restart(node))
    world_.clock().after(Duration(), [this, node] { restart_if_needed(node); });
  if (!is_active()) return;
  if (losses_in_turn_ > 0 && node == last_wiped_) {
    world_.clock().after(Duration(), [this] {
      if (is_active() && losses_in_turn_ > 0)
        inject(Fault::disks_lost_in_turn, (*last_wiped_ + 1) % world_.broker_count());
    });
  }
  if (node == restarting_ && machine.ready() && !machine.stopping()) {
    if (node + 1 == machines_.size()) {
      restarting_.reset();
    } else if (stop_process(node + 1)) {
      restarting_ = node + 1;
    }
  }
  // A node that has just voted is the most likely to forget its vote.
  if (is_new_quorum_epoch && plan_.has(Fault::after_vote) && prng_.chance(1, 4))
    crash_soon(node, 2'000, Fault::power_cut, Fault::after_vote);
  // Producers send again to the next leader what a new leader has just received. And a replica that has just joined the
  // ISR may be the next leader.
  if (leader != kNoBroker && plan_.has(Fault::after_leader_change) && prng_.chance(1, 40))
    crash_soon(World::index_of(leader), prng_.chance(1, 2) ? 1'000 : 20'000, Fault::kill, Fault::after_leader_change);
}

void FaultInjector::inject_one_of(const std::vector<Fault>& faults) {
  const size_t node = random_node();
  if (faults.empty()) return;
  // A run is short, so a fault that it has had already gives another one a second chance.
  const Fault fault = prng_.pick(std::span(faults));
  inject(counts_[fault] == 0 ? fault : prng_.pick(std::span(faults)), node);
}

bool FaultInjector::inject(Fault fault, size_t node) {
  OTTLA_ASSERT(plan_.has(fault), name_of(fault));
  const FaultInfo::Timing timing = kFaults[static_cast<size_t>(fault)].timing;
  if (is_active() && world_.clock().now() < calm_until_ && timing != FaultInfo::Timing::frequent) return false;
  if (!can_crash(node) || !try_inject(fault, node)) return false;
  ++counts_[fault];
  return true;
}

bool FaultInjector::try_inject(Fault fault, size_t node) {
  SimMachine& machine = world_.machine(node);
  SimLinks& links = world_.links();
  const auto some_client = [this] {
    return std::next(world_.clients().begin(), prng_.between(0, std::ssize(world_.clients()) - 1));
  };
  const auto other_node = [&] {
    return world_.id_of((node + 1 + prng_.below(machines_.size() - 1)) % machines_.size());
  };
  SimDisk& disk = machine.disk(prng_.below(machine.disk_count()));
  switch (fault) {
    case Fault::kill: kill(node); break;
    case Fault::power_cut: cut_power(node); break;
    case Fault::power_cut_during_io: cut_power_during_io(node); break;
    case Fault::clean_stop: return stop_process(node);
    case Fault::client_disconnect: some_client()->drop_connections(); break;
    case Fault::client_pause: some_client()->pause(random_ms(1, 300)); break;
    case Fault::clock_jump: machine.wall_clock().jump(random_ms(-5'000, 5'000)); break;
    case Fault::dropped_cache: disk.drop_cache(); break;
    case Fault::full_disk: return fill_disk(node);
    case Fault::failed_sync:
      world_.trace().record(world_.id_of(node), "one of its next syncs fails");
      disk.faults().add({.operation = IoOperation::sync, .nth = 1 + prng_.below(20), .path_contains = ".log"});
      return false;  // it counts when it has failed
    case Fault::pause: machine.pause(random_ms(1, 3'000)); break;
    case Fault::slow_sync: {
      const Duration duration = random_ms(100, 6'000);
      machine.slow_down_syncs(prng_.chance(1, 2) ? duration : duration / 10, duration);
      break;
    }
    case Fault::client_partition:
      world_.cut_clients(node % world_.broker_count());
      world_.clock().after(random_ms(1, 6'000), [this] { world_.heal_clients(); });
      break;
    case Fault::all_clients_pause: {
      const Duration duration = random_ms(10, prng_.chance(1, 5) ? 2'000 : 200);
      for (SimClient& client : world_.clients()) client.pause(duration);
      break;
    }
    case Fault::long_outage: return begin_long_outage(node);
    case Fault::cluster_power_cut:
      for (size_t each = 0; each < machines_.size(); ++each) cut_power(each);
      break;
    case Fault::rolling_restart:
      if (restarting_.has_value() || !stop_process(0)) return false;
      restarting_ = 0;
      break;
    case Fault::one_way_partition:
      links.cut(world_.id_of(node), other_node());
      heal_later();
      break;
    case Fault::isolation:
      for (size_t other = 0; other < machines_.size(); ++other) {
        if (other == node) continue;
        links.cut(world_.id_of(node), world_.id_of(other));
        links.cut(world_.id_of(other), world_.id_of(node));
      }
      heal_later();
      break;
    case Fault::refused_links:
      links.refuse(world_.id_of(node), true);
      heal_later();
      break;
    case Fault::dropped_link: links.drop(world_.id_of(node), other_node()); break;
    case Fault::wrong_clock: return set_clock_wrong(node);
    case Fault::bucket_outage:
      world_.trace().record("the bucket", "has an outage");
      world_.bucket().faults().outage = prng_.chance(1, 4) ? BucketError::refused : BucketError::unavailable;
      world_.clock().after(random_ms(1, 4'000), [this] { world_.bucket().faults().outage.reset(); });
      break;
    case Fault::failed_disk: return fail_disk(node);
    case Fault::lost_disk:
    case Fault::lost_metadata_log: return lose_files(fault, node);
    case Fault::disks_lost_in_turn:
    case Fault::deleted_folders: return world_.is_broker(node) && lose_files(fault, node);
    case Fault::older_copy: return is_old_copy_noticeable(node) && lose_files(fault, node);
    case Fault::quorum_recovery: return recover_quorum_by_force();
    default: OTTLA_UNREACHABLE("a fault that no timer injects");
  }
  return true;
}

// --- Processes and power

bool FaultInjector::can_crash(size_t node) {
  return world_.machine(node).running() && !machines_[node].power_cut_pending;
}

bool FaultInjector::all_stay_up() {
  for (size_t node = 0; node < machines_.size(); ++node) {
    if (!can_crash(node) || world_.machine(node).stopping() || needs_restart(node)) return false;
  }
  return true;
}

bool FaultInjector::crash(size_t node, std::optional<Fault> preferred) {
  const std::vector<Fault> ways = plan_.faults(FaultInfo::Timing::crash);
  if (is_active() && plan_.has(Fault::all_clients_pause) && prng_.chance(1, 8)) {
    world_.clock().after(random_ms(0, 100), [this] {
      if (is_active()) inject(Fault::all_clients_pause, random_node());
    });
  }
  return inject(preferred.has_value() && plan_.has(*preferred) ? *preferred : prng_.pick(std::span(ways)), node);
}

void FaultInjector::crash_soon(size_t node, int64_t longest_us, Fault preferred, Fault aim) {
  world_.clock().after(Duration::from_us(prng_.between(0, longest_us)), [this, node, preferred, aim] {
    if (is_active() && crash(node, preferred)) ++counts_[aim];
  });
}

void FaultInjector::crash_some_node() {
  const PartitionImage* partition = partitions_.empty() ? nullptr : monitor_.find(prng_.pick(std::span(partitions_)));
  if (partition != nullptr && partition->leader != kNoBroker && partition->replicas().size() > 1) {
    if (plan_.has(Fault::double_failover) && prng_.chance(1, 2)) return aimed_.fail_over_twice(*partition);
    if (plan_.has(Fault::unseen_failover) && prng_.chance(1, 2)) return aimed_.fail_over_unseen(*partition);
  }
  const size_t first = random_node();
  for (size_t step = 0; step < machines_.size(); ++step) {
    if (crash((first + step) % machines_.size())) return;
  }
}

bool FaultInjector::begin_long_outage(size_t node) {
  if (!world_.is_broker(node) || !crash(node)) return false;
  const Duration duration = random_ms(3'000, 8'000);
  machines_[node].down_until = world_.clock().now() + duration;
  // A restart makes a node forget what it assumed about its logs. So frequent ones would hide a wrong assumption.
  if (prng_.chance(1, 2)) calm_until_ = machines_[node].down_until + Duration::from_s(1);
  world_.clock().after(duration - random_ms(500, 2'000), [this, node] {
    if (is_active() && before_return) before_return(world_.id_of(node));
  });
  return true;
}

void FaultInjector::kill(size_t node) {
  Machine& state = machines_[node];
  if (state.has_failed_disk || io_error_count(node) > std::max(state.io_errors_at_boot, state.io_errors_handled)) {
    invariants_.exempt(Exemption::kill_after_failed_sync);
    return cut_power(node);
  }
  world_.machine(node).kill();
  invariants_.process_was_killed(partitions_on(node));
  if (monitor_.has_offline_logs(node)) {
    drop_responses(node);
    record_losses(node);
  }
  state.was_killed = true;
  restart(node);
}

void FaultInjector::cut_power(size_t node) {
  reboot(node);
  record_losses(node);
}

// A response in flight may acknowledge what the node has just lost. The checkers would take it for a later one.
void FaultInjector::drop_responses(size_t node) {
  for (SimClient& client : world_.clients()) client.drop_connections_to(world_.machine(node));
}

void FaultInjector::reboot(size_t node) {
  Machine& state = machines_[node];
  ++state.power_cuts;
  state.power_cut_pending = false;
  world_.machine(node).cut_power();
  state.io_errors_at_boot = io_error_count(node);
  state.io_errors_handled = 0;
  drop_responses(node);
  restart(node);
}

void FaultInjector::cut_power_during_io(size_t node) {
  SimMachine& machine = world_.machine(node);
  machines_[node].power_cut_pending = true;
  const size_t disk = prng_.below(machine.disk_count());
  machine.cut_power_after(prng_.below(60), disk);
  world_.clock().after(Duration::from_s(1), [this, node, before = machines_[node].power_cuts] {
    if (machines_[node].power_cuts == before) cut_power(node);
  });
}

// Some stops run out of time before other brokers have taken over.
bool FaultInjector::stop_process(size_t node) {
  if (!can_crash(node) || world_.machine(node).stopping()) return false;
  world_.machine(node).stop(random_ms(0, prng_.chance(1, 2) ? 500 : 5'000));
  return true;
}

void FaultInjector::on_stopped(size_t node) {
  if (machines_[node].power_cut_pending) return cut_power(node);
  note_handled_errors(node);
  if (needs_restart(node)) return restart_if_needed(node);
  // A clean stop has made everything durable, so the checkers excuse no loss.
  if (has_stopped_cleanly(node) && prng_.chance(1, 2)) {
    // The cache hides a flipped bit, and may have lost what a failed sync has left.
    SimMachine& machine = world_.machine(node);
    std::map<TopicPartition, StoredReplica> before;
    if (!plan_.has(Fault::bit_flip) && !had_io_error(node)) {
      for (const TopicPartition& partition : partitions_) before[partition] = read_stored_replica(machine, partition);
    }
    reboot(node);
    for (const auto& [partition, batches] : before) {
      if (batches.empty() || read_stored_replica(machine, partition).contains(batches.rbegin()->first)) continue;
      invariants_.report_violation(SimTrace::name(world_.id_of(node)) + " has lost records of " + partition.text() +
                                   " in a power cut after a clean stop");
    }
    return;
  }
  if (world_.machine(node).disk_count() > 1 && prng_.chance(2, 3)) move_folder(node);
  restart(node);
}

bool FaultInjector::has_stopped_cleanly(size_t node) {
  SimMachine& machine = world_.machine(node);
  for (size_t disk = 0; disk < machine.disk_count(); ++disk) {
    if (!machine.disk(disk).status(kCleanShutdownFile).ok()) return false;
  }
  return true;
}

// A full or failing disk may have left records only in its journal. The node would refuse to start after their move.
void FaultInjector::move_folder(size_t node) {
  SimMachine& machine = world_.machine(node);
  if (partitions_.empty() || had_io_error(node) || machines_[node].has_failed_disk || plan_.has(Fault::full_disk))
    return;
  const TopicPartition& partition = prng_.pick(std::span(partitions_));
  const std::string folder = partition.text();
  std::vector<DiskImage> files = machine.copy_disks();
  const auto has_folder = [&](const DiskImage& disk) { return !disk.paths(folder + "/", "").empty(); };
  const auto has_empty_folder = [&](const DiskImage& disk) { return disk.empty_folders.contains(folder); };
  if (std::ranges::count_if(files, has_folder) != 1 || std::ranges::any_of(files, has_empty_folder)) return;
  const auto from = std::ranges::find_if(files, has_folder);
  DiskImage& to = std::next(from) == files.end() ? files.front() : *std::next(from);
  // `mv` copies all files and then deletes the originals. It may be interrupted in either part. A node refuses to
  // choose between two parts of a damaged replica, or of one whose truncation or compaction a crash has left half done.
  const auto manifest = read_stored_manifest(machine.disk(static_cast<size_t>(from - files.begin())), partition);
  const bool is_interrupted = !plan_.has(Fault::deleted_folders) && !plan_.has(Fault::bit_flip) && prng_.chance(1, 2) &&
                              (!manifest.has_value() || manifest->status.intent == Intent::none);
  const bool has_copied = !is_interrupted || prng_.chance(2, 3);
  for (const std::string& path : from->paths(folder + "/", "")) {
    if (has_copied || prng_.chance(1, 2)) to.files.emplace(path, from->files.at(path));
    if (has_copied && (!is_interrupted || prng_.chance(1, 2))) from->files.erase(path);
  }
  world_.trace().record(world_.id_of(node),
                        "has " + folder + (is_interrupted ? " partly" : "") + " moved to another disk");
  machine.restore_disks(files);
  machines_[node].io_errors_at_boot = 0;
}

void FaultInjector::restart(size_t node) {
  monitor_.process_ended(node);
  const int64_t longest_us = prng_.chance(1, 3) ? machines_.size() > 1 ? 4'000'000 : 2'000'000 : 20'000;
  world_.clock().after(Duration::from_us(prng_.between(1, longest_us)), [this, node] {
    SimMachine& machine = world_.machine(node);
    if (machine.running()) return;
    if (world_.clock().now() < machines_[node].down_until) return restart(node);
    if (std::exchange(machines_[node].has_failed_disk, false))
      machine.disk(1).faults().clear();  // it is back, with its stale logs
    if (plan_.has(Fault::unequal_settings))
      machine.write_setting("min.insync.replicas", std::to_string(prng_.between(1, 3)));
    if (!machine.start()) {
      const auto space = machine.disk().space();
      const bool is_full = space.ok() && space->capacity != SimDiskOptions().capacity;
      const bool lacks_space = is_full && machine.start_error().ends_with("meta.properties: no space left");
      if (machines_[node].has_lost_files && lacks_space && invariants_.exempt(Exemption::start_on_full_disk))
        return restart(node);
      invariants_.report_violation("the broker does not start: " + machine.start_error());
    }
    // An early stop finds logs that nobody has synced since the kill.
    const bool was_killed = std::exchange(machines_[node].was_killed, false);
    if (plan_.has(Fault::after_start) && prng_.chance(1, was_killed ? 2 : 6)) {
      const Fault way = was_killed && prng_.chance(2, 3) ? Fault::clean_stop : Fault::power_cut_during_io;
      crash_soon(node, 5'000, way, Fault::after_start);
    }
  });
}

// Tells the checkers that the node may have lost its unsynced records.
void FaultInjector::record_losses(size_t node) {
  monitor_.lost_power(node);
  const Invariants::PartitionFilter is_on_node = partitions_on(node);
  invariants_.process_was_killed(
      [&](const TopicPartition& name) { return is_on_node(name) && monitor_.tolerates_losses(name); });
  invariants_.power_was_cut(
      [&](const TopicPartition& name) { return is_on_node(name) && !monitor_.tolerates_losses(name); });
}

Invariants::PartitionFilter FaultInjector::partitions_on(size_t node) const {
  return [this, node](const TopicPartition& partition) { return monitor_.has_replica_on(node, partition); };
}

// --- Nodes that need an operator

uint64_t FaultInjector::io_error_count(size_t node) {
  SimMachine& machine = world_.machine(node);
  uint64_t count = 0;
  for (size_t disk = 0; disk < machine.disk_count(); ++disk) count += machine.disk(disk).faults().hit_count();
  return count;
}

// To be called when the node runs no job. A full disk may have refused the journal's frame.
void FaultInjector::note_handled_errors(size_t node) {
  const uint64_t errors = io_error_count(node);
  if (errors == machines_[node].io_errors_handled) return;
  SimMachine& machine = world_.machine(node);
  for (size_t disk = 0; disk < machine.disk_count(); ++disk) {
    const auto space = machine.disk(disk).space();
    if (!space.ok() || space->capacity != SimDiskOptions().capacity) return;
  }
  machines_[node].io_errors_handled = errors;
}

bool FaultInjector::needs_restart(size_t node) {
  SimMachine& machine = world_.machine(node);
  return monitor_.has_offline_logs(node) || (machine.running() && machine.broker().failed().has_value());
}

// The node itself must have reported the failure, and its own disk must have caused it.
void FaultInjector::restart_if_needed(size_t node) {
  SimMachine& machine = world_.machine(node);
  if (machines_[node].power_cut_pending) return;
  if (needs_restart(node) && had_io_error(node)) {
    invariants_.exempt(Exemption::restart_after_io_error);
    return prng_.chance(2, 3) ? kill(node) : cut_power(node);
  }
  const std::string name = SimTrace::name(world_.id_of(node));
  if (machine.running() && machine.broker().failed().has_value())
    return invariants_.report_violation(name + " gave up, though no sync failed: " + machine.broker().failed()->text);
  if (needs_restart(node)) return invariants_.report_violation(name + " took a log offline, though no sync failed");
  if (!machine.ready() || machine.stopping()) return;
  // A coordinator is loaded again when its log is repaired.
  const std::string error = machine.broker().coordinator_error();
  if (!error.empty() && !error.ends_with(text(LogError::quarantined)))
    invariants_.report_violation(name + " has a coordinator out of service, though no log is offline: " + error);
}

// --- The network and clocks

void FaultInjector::heal_later() {
  world_.clock().after(random_ms(1, 6'000), [this] { world_.links().heal_all(); });
}

void FaultInjector::lose_last_messages(size_t node) {
  const Duration duration = random_ms(20, 200);
  for (size_t other = 0; other < machines_.size(); ++other) {
    if (other == node) continue;
    world_.links().delay(world_.id_of(node), world_.id_of(other), duration + Duration::from_us(1));
    world_.clock().after(duration,
                         [this, node, other] { world_.links().drop(world_.id_of(node), world_.id_of(other)); });
  }
}

bool FaultInjector::set_clock_wrong(size_t node) {
  if (std::exchange(has_wrong_clock_, true)) return false;
  // Each machine has its own error. The controller may still have the last victim's time, and two equal ones are a majority.
  const Duration error = Duration::from_s((int64_t{8} * 24 + static_cast<int64_t>(node)) * 3600);
  world_.trace().record(world_.id_of(node), "its clock is eight days ahead");
  world_.machine(node).wall_clock().jump(error);
  world_.clock().after(random_ms(1, 6'000), [this, node, error] {
    world_.machine(node).wall_clock().jump(Duration() - error);
    has_wrong_clock_ = false;
  });
  return true;
}

// --- The bucket

// A round makes many requests, and fails with any of them. So the rates are often 0, or no upload would ever succeed.
void FaultInjector::draw_bucket_faults() {
  BucketFaults& faults = world_.bucket().faults();
  for (uint32_t* rate : {&faults.fail_per_mille, &faults.lost_response_per_mille, &faults.late_put_per_mille,
                         &faults.flip_per_mille, &faults.stall_per_mille})
    *rate = prng_.chance(1, 2) ? 0 : static_cast<uint32_t>(prng_.below(uint64_t{4} << prng_.below(7)));
  faults.stall_max = random_ms(1, prng_.chance(1, 4) ? 5'000 : 300);
  counts_[Fault::flaky_bucket] = world_.bucket().hit_count();
}

// --- Disks

bool FaultInjector::fill_disk(size_t node) {
  const size_t index = prng_.below(world_.machine(node).disk_count());
  SimDisk& disk = world_.machine(node).disk(index);
  const auto space = disk.space();
  if (!space.ok()) return false;
  world_.trace().record(world_.id_of(node), "has hardly any space on a disk");
  disk.set_capacity(space->capacity - space->available + prng_.between(0, 20'000));
  // Some last until the node has looked at its disk.
  keep_disk_full(node, index, world_.clock().now() + random_ms(5, prng_.chance(1, 3) ? 2'000 : 400));
  return true;
}

// Another program takes most of what the node frees.
void FaultInjector::keep_disk_full(size_t node, size_t disk, Instant end) {
  constexpr int64_t kLeftSizeMax = 20'000;
  SimDisk& full = world_.machine(node).disk(disk);
  if (world_.clock().now() >= end || !is_active()) return full.set_capacity(SimDiskOptions().capacity);
  invariants_.disk_was_full(partitions_on(node));
  if (const auto space = full.space(); space.ok() && space->available > kLeftSizeMax)
    full.set_capacity(space->capacity - space->available + kLeftSizeMax);
  world_.clock().after(Duration::from_ms(5), [this, node, disk, end] { keep_disk_full(node, disk, end); });
}

bool FaultInjector::spares_last_replica(size_t node, bool stays_readable) {
  return monitor_.has_last_complete_replica(node, stays_readable) && invariants_.exempt(Exemption::last_replica_spared);
}

// The second disk, which does not hold the metadata log.
bool FaultInjector::fail_disk(size_t node) {
  SimMachine& machine = world_.machine(node);
  if (!world_.is_broker(node) || machine.disk_count() == 1 || spares_last_replica(node, true)) return false;
  machines_[node].has_failed_disk = true;
  monitor_.had_failed_disk.insert(world_.id_of(node));
  world_.trace().record(world_.id_of(node), "has a failed disk");
  for (const IoOperation operation : {IoOperation::write, IoOperation::sync, IoOperation::create})
    machine.disk(1).faults().add({.operation = operation, .permanent = true});
  record_losses(node);
  return true;
}

// One loss at a time. The next one waits only for what an operator sees: the last victim responds, and its Metadata
// shows full ISRs. Separate controllers serve no Metadata, so only one of them is hit.
bool FaultInjector::may_lose_files(size_t node) {
  if (!monitor_.has_formed()) return false;
  if (!world_.is_broker(node)) {
    const auto controllers = std::span(machines_).subspan(world_.broker_count());
    return controllers.size() > 1 && std::ranges::none_of(controllers, &Machine::has_lost_files);
  }
  if (last_wiped_.has_value()) {
    SimMachine& last = world_.machine(*last_wiped_);
    if (!last.ready() || !ClusterMonitor::unhealthy_partition(*last.broker().image()).empty()) return false;
  }
  return !spares_last_replica(node, false);
}

bool FaultInjector::is_old_copy_noticeable(size_t node) {
  const JournalPositions& all = monitor_.newest_image()->journal_positions();
  const auto recorded = all.find(world_.id_of(node));
  const auto is_behind = [&](const DirectoryPosition& old) {
    const auto now = std::ranges::find(recorded->second, old.directory, &DirectoryPosition::directory);
    return now != recorded->second.end() && old.position < now->position;
  };
  return recorded != all.end() && std::ranges::all_of(machines_[node].old_positions, is_behind);
}

// A voter may forget what has no consequences any more: all voters follow one leader, and have synced a log that is
// committed up to its end.
bool FaultInjector::may_forget_metadata(size_t node) {
  if (!world_.is_controller(node)) return true;
  if (!all_stay_up() || !monitor_.disagreement().empty()) return false;
  const Broker& broker = world_.machine(node).broker();
  bool is_settled = true;
  for (size_t other = 0; other < machines_.size() && is_settled; ++other) {
    SimMachine& machine = world_.machine(other);
    is_settled = !had_io_error(other) && machine.broker().quorum().epoch == broker.quorum().epoch;
    for_each_stored_batch(machine, metadata_folder(), [&](const BatchView& batch, const BatchPlace& place) {
      is_settled &= batch.last_offset() < broker.image()->end() && !machine.disk().is_dirty(place.path);
    });
  }
  return is_settled;
}

bool FaultInjector::lose_files(Fault fault, size_t node) {
  constexpr size_t kLossesInTurn = 4;  // so that one broker of three loses two disks
  if (!may_lose_files(node)) return false;
  if (fault == Fault::older_copy && machines_[node].is_old_copy_blank && !may_forget_metadata(node)) return false;
  SimMachine& machine = world_.machine(node);
  Machine& state = machines_[node];
  if (world_.is_broker(node)) last_wiped_ = node;
  if (fault == Fault::disks_lost_in_turn) losses_in_turn_ = kLossesInTurn - 1 - counts_[fault];
  if (fault == Fault::older_copy) monitor_.restored.insert(world_.id_of(node));
  const bool restores_metadata = fault == Fault::older_copy && prng_.chance(3, 4) && may_forget_metadata(node);
  restored_metadata_count_ += restores_metadata ? 1 : 0;
  state.has_lost_files |= fault != Fault::deleted_folders;
  cut_power(node);
  state.io_errors_at_boot = 0;  // each case makes new disks
  if (fault == Fault::lost_disk || fault == Fault::disks_lost_in_turn) {
    world_.replace_disks(node);
    return true;
  }
  std::vector<DiskImage> files = fault == Fault::older_copy ? state.old_copy : machine.copy_disks();
  if (fault == Fault::deleted_folders) {
    for (const TopicPartition& name : partitions_) {
      const PartitionImage* partition = monitor_.find(name);
      if (partition == nullptr || partition->replicas().size() < 3 || !partition->on_disk || prng_.chance(1, 3))
        continue;
      for (DiskImage& disk : files) disk.remove_folder(name.text());
      monitor_.deleted.emplace(name, world_.id_of(node));
    }
  } else if (!restores_metadata) {
    files[0].remove_folder(metadata_folder());
  }
  machine.restore_disks(files);
  return true;
}

void FaultInjector::flip_bits() {
  // The ISRs may still have the replicas of a disk that has failed.
  if (std::ranges::any_of(machines_,
                          [](const Machine& state) { return state.power_cut_pending || state.has_failed_disk; }))
    return;
  // Sometimes it hits several replicas, before the first is repaired.
  const TopicPartition partition = prng_.pick(std::span(partitions_));
  std::map<size_t, bool> victims;  // and whether only the next process can notice it
  for (int64_t count = prng_.chance(1, 3) ? prng_.between(2, 6) : 1; count > 0; --count) {
    const auto flip = damage_.inject(partition, prng_);
    if (!flip.has_value()) continue;
    ++counts_[Fault::bit_flip];
    victims[flip->node] |= flip->is_unnoticeable;
    monitor_.bit_flipped(partition, world_.id_of(flip->node));
  }
  for (const auto& [node, is_unnoticeable] : victims) {
    // A response may wait in the broker behind another one, with a slice of the file that was checked before the flip.
    drop_responses(node);
    if (is_unnoticeable && invariants_.exempt(Exemption::kill_after_bit_flip)) kill(node);
  }
}

bool FaultInjector::recover_quorum_by_force() {
  std::map<size_t, RecoveryPlan> plans;
  for (size_t node = 0; node < machines_.size(); ++node) {
    SimMachine& machine = world_.machine(node);
    if (machine.running()) machines_[node].power_cut_pending || prng_.chance(1, 4) ? cut_power(node) : kill(node);
    machine.disk().set_capacity(SimDiskOptions().capacity);
    machine.disk().faults().clear();
    if (const auto plan = plan_quorum_recovery(machine.disk()); plan.ok()) plans.emplace(node, *plan);
  }
  const auto newest = std::ranges::max_element(plans, {}, [this](const auto& entry) {
    return std::tuple(world_.is_controller(entry.first), entry.second.log_epoch, entry.second.log_end);
  });
  if (newest == plans.end()) invariants_.report_violation("no node can recover the quorum");
  if (newest == plans.end() || !newest->second.is_needed) return false;
  const auto& [survivor, plan] = *newest;
  world_.trace().record(plan.node, "recovers the quorum");
  Result<void, std::string> done = recover_quorum(world_.machine(survivor).disk(), plan, Timestamp::from_ms(1));
  const bool loses_others = plan.incomplete.empty() && plan.absent.empty() && prng_.chance(1, 2);
  lone_recovery_count_ += loses_others ? 1 : 0;
  for (size_t node = 0; node < machines_.size() && done.ok(); ++node) {
    if (node == survivor) continue;
    // A node without a plan has got no metadata since the last recovery.
    if (loses_others || !plans.contains(node)) {
      cut_power(node);
      world_.replace_disks(node, plan.id);
      machines_[node].io_errors_at_boot = 0;
    } else {
      drop_responses(node);
      record_losses(node);  // the recovery has taken it out of the ISRs, however few are left
      done = follow_quorum_recovery(world_.machine(node).disk(), plan.id);
    }
  }
  if (!done.ok()) invariants_.report_violation("the quorum cannot be recovered: " + done.error());
  return true;
}

}  // namespace ottla::sim
