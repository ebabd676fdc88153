#include "core/sim/world/workloads/workloads.h"

#include <algorithm>
#include <utility>

#include "core/broker/quorum_recovery.h"
#include "core/io/whole_file.h"
#include "core/log/files/checkpoints.h"
#include "core/model/limits.h"
#include "core/model/topic_name.h"
#include "core/sim/world/workloads/simulation_run.h"
#include "core/wire/messages/10_find_coordinator.h"

namespace ottla::sim {

WorldOptions SimulationRun::world_options(Prng& prng) {
  WorldOptions options;
  options.network.split_one_in = static_cast<uint32_t>(1 + prng.below(12));
  options.network.slow_one_in = prng.chance(1, 2) ? 100 : 0;
  options.network.capacity = size_t{1} << prng.between(11, 17);
  options.machine.disk.would_block_per_mille = prng.chance(1, 3) ? static_cast<uint32_t>(prng.below(300)) : 0;
  options.machine.disk.write_back_per_mille = static_cast<uint32_t>(prng.below(100));
  options.machine.disk.history_max = 64;
  options.machine.settings["metadata.log.max.record.bytes.between.snapshots"] =
      std::to_string(1 << prng.between(10, 16));
  // By the records' time, of which each has a millisecond. So a producer's batches in flight may lie in several
  // segments.
  if (prng.chance(1, 2)) {
    options.machine.settings["log.roll.ms"] =
        std::to_string(prng.chance(1, 3) ? prng.between(1, 30) : prng.between(100, 3000));
  }
  if (prng.chance(1, 4)) options.machine.settings["ottla.log.idle.ms"] = std::to_string(prng.between(20, 2000));
  if (prng.chance(1, 3)) options.machine.disk_count = static_cast<size_t>(prng.between(2, 3));
  options.machine.thread_count = prng.chance(1, 2) ? 6 : static_cast<size_t>(prng.between(2, 5));
  options.machine.sync_price = Duration::from_us(prng.between(0, 50 << prng.below(6)));
  // With the smallest budgets, all work that can be continued in a later turn is, and files have to wait for others.
  if (prng.chance(1, 3)) options.machine.turn_work_max = prng.between(1, 50);
  if (prng.chance(1, 3)) options.machine.files_open_max = limits::kFilesOpenMin;
  // Followers then leave the ISR and join it again while their brokers keep their sessions.
  if (prng.chance(1, 2)) options.machine.settings["replica.lag.time.max.ms"] = std::to_string(prng.between(50, 500));
  options.machine.descriptors_max = options.machine.files_open_max;
  options.machine.settings["ottla.journal.file.bytes"] = std::to_string(1 << prng.between(14, 20));
  return options;
}

// Tombstones are kept for longer than a coordinator takes to read its log. One that reads a value must still find the
// tombstone behind it.
void SimulationRun::enable_frequent_compaction(WorldOptions& world, Prng& prng) {
  auto& settings = world.machine.settings;
  settings["log.roll.ms"] = std::to_string(prng.between(50, 500));
  settings["log.cleaner.backoff.ms"] = std::to_string(prng.between(0, 300));
  settings["log.cleaner.min.cleanable.ratio"] = "0.01";
  settings["log.cleaner.delete.retention.ms"] = std::to_string(prng.between(2'000, 5'000));
  settings["log.segment.delete.delay.ms"] = std::to_string(prng.between(0, 100));
}

namespace {

constexpr Duration kScrubInterval = Duration::from_ms(700);

bool damages_replicas(uint64_t seed, const RunOptions& options) {
  return options.replication_factor >= 3 && (seed % 5 == 2 || seed % 10 == 4);
}

bool fails_a_disk(uint64_t seed, const RunOptions& options) {
  return options.disk_faults && options.replication_factor >= 3 && seed % 10 == 3;
}

// In every second run each batch of the metadata goes in a message of its own. In every third one a follower takes
// only a few batches at a time.
WorldOptions with(WorldOptions world, const RunOptions& run_options, uint64_t seed) {
  world.trace = run_options.trace;
  for (const auto& [name, value] : run_options.settings) world.machine.settings[name] = value;
  if (run_options.machine_count <= 1) return world;
  world.machine_count = run_options.machine_count;
  if (seed % 2 == 0) world.machine.metadata_append_size_max = 1;
  if (seed % 3 == 0) world.machine.replication_window_size = size_t{100} << (seed % 7);
  const std::string replication_factor = std::to_string(run_options.replication_factor);
  world.machine.settings["default.replication.factor"] = replication_factor;
  world.machine.settings["offsets.topic.replication.factor"] = replication_factor;
  world.machine.settings["transaction.state.log.replication.factor"] = replication_factor;
  if (run_options.replication_factor > 1)
    world.machine.settings["min.insync.replicas"] = std::to_string(ClusterMonitor::kMinIsr);
  if (seed % 7 < 3) world.machine.settings["ottla.disk.reserve.bytes"] = "0";  // so that writes fail for lack of space
  if (damages_replicas(seed, run_options)) {
    world.machine.settings["ottla.scrub.interval.ms"] = std::to_string(kScrubInterval.ms());
    world.machine.settings["log.flush.offset.checkpoint.interval.ms"] = "200";
  }
  if (fails_a_disk(seed, run_options)) world.machine.disk_count = std::max<size_t>(world.machine.disk_count, 2);
  // A node counts as dead during an ordinary restart, and gets replicas again soon after it.
  if (run_options.replication_factor > 1 && run_options.machine_count > 3 && seed % 3 != 0) {
    world.machine.settings["ottla.balance.dead.node.ms"] = std::to_string(seed % 4 * 300);
    world.machine.settings["ottla.balance.delay.ms"] = std::to_string(seed % 11 * 100);
  }
  return world;
}

bool has_bad_disk(uint64_t seed, const RunOptions& options) {
  return options.replication_factor > 1 && options.machine_count >= 3 && seed % 5 < 2;
}

}  // namespace

bool has_rolling_disk_replacement(uint64_t seed, const RunOptions& options) {
  return has_bad_disk(seed, options) && seed % 5 == 1;
}

SimulationRun::SimulationRun(uint64_t seed, const RunOptions& options, WorldOptions world)
    : options_(options),
      prng_(seed),
      world_(prng_.next(), with(std::move(world), options, seed)),
      invariants_(seed),
      monitor_(world_, invariants_),
      drains_node_(options.replication_factor > 1 && options.machine_count > 3 && seed % 13 < 5),
      // No disk of these seeds is lost, fails or has damage, which a recovery could turn into a loss of records.
      recovers_quorum_(options.replication_factor > 1 && seed % 10 == 8),
      has_bad_disk_(has_bad_disk(seed, options)),
      replaces_disks_(has_rolling_disk_replacement(seed, options)),
      deletes_folders_(seed % 15 == 5),
      cuts_clients_(seed % 4 == 3),
      damages_replicas_(damages_replicas(seed, options)),
      has_disk_to_fail_(fails_a_disk(seed, options)),
      damage_(world_, monitor_),
      replica_invariants_(world_, monitor_, invariants_),
      machines_(world_.machine_count()) {
  monitor_.explains_loss = [this](const std::string& line) {
    // A deleted folder may have had the only copy of its last records.
    return damage_.explains_loss(line) || (deletes_folders_ && replica_invariants_.is_uncommitted_loss(line));
  };
  monitor_.may_forget_records = damages_replicas_;
  disk_faults_ = (options_.disk_faults && prng_.chance(1, 4)) || has_disk_to_fail_;
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    SimMachine& machine = world_.machine(node);
    machine.log().set_min_level(LogLevel::info);
    // A few threads with the usual delays could not keep up with the clients.
    machine.jobs().set_delays({.max = Duration::from_us(200) * static_cast<int64_t>(machine.options().thread_count)});
    machine.on_power_lost = [this, node] {
      if (world_.machine(node).running()) power_cut(node);
    };
    if (is_cluster()) machine.on_turn = [this, node] { after_turn(node); };
  }
  if (options_.replication_factor == 1) return;
  replica_invariants_.watch(kOffsetsTopic);
  replica_invariants_.watch(kTransactionStateTopic);
  replica_invariants_.watch(kSchemasTopic);
  world_.links().on_send = [this](BrokerId to, const PeerMessage& message) {
    replica_invariants_.observe(to, message);
  };
}

bool SimulationRun::wait(const std::function<bool()>& done, const char* what) {
  if (violated()) return false;
  const bool came = world_.run_until(
      [&] {
        for (size_t node = 0; node < world_.machine_count(); ++node) {
          if (world_.machine(node).running() && world_.machine(node).broker().failed().has_value())
            on_broker_failed(node);
        }
        return done() || violated();
      },
      kWaitMax);
  check_responses();
  if (!came) invariants_.report_violation(std::string("stuck: ") + what);
  return !violated();
}

bool SimulationRun::all_running() {
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    if (!world_.machine(node).running()) return false;
  }
  return true;
}

std::vector<TopicPartition> SimulationRun::partitions_of(std::string_view topic) const {
  std::vector<TopicPartition> partitions;
  for (const TopicPartition& partition : partitions_) {
    if (partition.topic == topic) partitions.push_back(partition);
  }
  return partitions;
}

void SimulationRun::create_topics(const std::vector<PermanentTopic>& topics) {
  SimClient& client = world_.add_client("creator");
  size_t made = 0;
  // With a tiny replica.lag.time.max.ms, one slow sync makes the controller resign.
  std::function<void(const NewTopic&, bool)> create = [&](const NewTopic& topic, bool may_exist) {
    client.client().admin().create_topic(
        topic, Duration::from_s(60), [&, topic, may_exist](const TopicOutcome& outcome) {
          if (outcome.error == ErrorCode::request_timed_out) return create(topic, true);
          ++made;
          if (outcome.error != ErrorCode::none && !(may_exist && outcome.error == ErrorCode::topic_already_exists))
            invariants_.report_violation("a topic was not created: " + std::string(error_name(outcome.error)) + " " +
                                         outcome.message);
        });
  };
  for (const PermanentTopic& permanent : topics) {
    invariants_.add_topic(permanent.name, permanent.policy);
    if (options_.replication_factor > 1 && !permanent.policy.unclean) replica_invariants_.watch(permanent.name);
    const NewTopic topic{.name = permanent.name,
                         .partition_count = permanent.partition_count,
                         .replication_factor = permanent.replication_factor,
                         .settings = permanent.settings};
    create(topic, false);
    for (int32_t index = 0; index < permanent.partition_count; ++index) {
      partitions_.push_back({permanent.name, PartitionIndex(index)});
    }
  }
  client.wakeup();
  wait([&] { return made == topics.size(); }, "the first topics are not created");
}

void SimulationRun::create_coordinator_topics() {
  SimClient& client = world_.add_client("probe");
  for (const int8_t type : {int8_t{0}, int8_t{1}}) {
    const bool found = request_until<wire::FindCoordinatorRequest, wire::FindCoordinatorResponse>(
        client,
        [type](wire::FindCoordinatorRequest& request, wire::Arena& arena) {
          const auto keys = arena.array<wire::String>(1);
          keys[0] = "any";
          request.coordinator_keys = keys;
          request.key_type = type;
        },
        [](const wire::FindCoordinatorResponse& response) { return response.coordinators[0].error_code == 0; },
        "there is no coordinator");
    if (!found) return;
  }
  coordinator_watchdog_.emplace(world_, prng_.fork(), Duration::from_ms(200), Duration::from_ms(2'000), [this] {
    for (size_t node = 0; node < world_.machine_count(); ++node) restart_if_coordinator_failed(node);
  });
}

uint64_t SimulationRun::compacted_count(std::string_view topic) {
  uint64_t count = 0;
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    SimMachine& machine = world_.machine(node);
    for (size_t i = 0; i < machine.disk_count(); ++i) {
      const auto file = read_whole_file(machine.disk(i), kCleanerFile, 1 << 20);
      if (!file.ok()) continue;  // nothing on this disk was compacted yet
      const auto lines = decode_offset_checkpoint(file.value().view());
      if (!lines.ok()) continue;
      for (const OffsetCheckpointLine& line : lines.value()) {
        if (line.partition.topic == topic && line.offset > Offset(0)) ++count;
      }
    }
  }
  return count;
}

void SimulationRun::inject_faults() {
  for (uint32_t fault = 1; fault <= options_.fault_count && !violated(); ++fault) {
    const uint64_t due = options_.acknowledged_min * fault / (options_.fault_count + 1);
    const size_t node = random_machine();
    SimMachine& machine = world_.machine(node);
    if (!wait([&] { return operations() >= due && machine.running(); }, "operations stopped")) return;
    // Some faults hit a broker that has just started.
    if (prng_.chance(1, 2)) world_.run(Duration::from_us(prng_.between(0, 20'000)));
    if (recovers_quorum_ && (fault == 2 || prng_.chance(1, 4))) force_quorum_recovery();
    if (!inject_failover() && machine.running()) inject(static_cast<Fault>(prng_.below(4)), node);
    if (prng_.chance(1, 4) && !violated()) {
      world_.run_until([&] { return machine.running() || violated(); }, kWaitMax);
      world_.run(Duration::from_us(prng_.between(0, 5'000)));
      if (machine.running() && !violated()) {
        inject(prng_.chance(1, 2) ? Fault::power_cut_during_io : Fault::kill, node);
      }
    }
  }
  if (replaces_disks_ && tolerates_disk_loss()) {
    // The other faults go on meanwhile, and may keep the ISRs from ever being full.
    const Instant end = world_.clock().now() + Duration::from_s(15);
    wait([&] { return disks_lost_ == kRollingDiskReplacements || world_.clock().now() >= end; }, "time does not pass");
  }
  wait([&] { return operations() >= options_.acknowledged_min && all_running(); }, "operations stopped");
}

// Ends all faults but the last one of run().
void SimulationRun::stop_faults() {
  cluster_faults_.reset();
  medium_faults_.reset();
  if (aimed_faults_.has_value()) aimed_faults_->stop();
  minor_faults_.reset();
  world_.links().heal_all();
  world_.heal_clients();
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    SimMachine& machine = world_.machine(node);
    for (size_t i = 0; i < machine.disk_count(); ++i) {
      machine.disk(i).faults().clear();
      machine.disk(i).set_capacity(SimDiskOptions().capacity);
    }
    // A partition whose disk failed twice in a row stays offline until the process ends.
    if (syncs_failed(node)) inject(Fault::power_cut, node);
  }
}

RunOutcome SimulationRun::run() {
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    if (!world_.machine(node).start())
      invariants_.report_violation("the broker does not start: " + world_.machine(node).start_error());
  }
  // A topic with several replicas is refused until as many brokers are there.
  if (options_.replication_factor > 1)
    wait([&] { return monitor_.disagreement().empty(); }, "not all brokers are ready");
  if (!violated()) begin();
  if (!violated()) {
    // Several machines get cluster faults in addition.
    const Duration longest = Duration::from_ms(is_cluster() ? 1'500 : 500);
    minor_faults_.emplace(world_, prng_.fork(), Duration::from_ms(10), longest, [this] { inject_minor_fault(); });
    if (is_cluster()) start_cluster_faults();
    if (drains_node_) drain_.emplace(world_, monitor_, invariants_);
    inject_faults();
  }
  if (!violated()) {
    stop_faults();
    if (is_cluster() && prng_.chance(1, 2)) lose_last_messages(random_machine());
    quiesce();
  }
  if (drain_.has_value() && wait([&] { return drain_->is_done(); }, "a drain does not end"))
    ++outcome_.done[drain_->is_cancelled() ? "drains cancelled" : "drains completed"];
  // Some may have been restarted for the sake of a lost coordinator.
  if (!violated() && wait([&] { return all_running(); }, "a broker does not run")) inject_last_fault_and_check();
  finish();
  return outcome_;
}

// The last fault hits one machine, or all at once.
void SimulationRun::inject_last_fault_and_check() {
  if (damage_.count() > 0) {
    // Damage that no reader has met is left to the scrub.
    if (!wait_until_healthy()) return;
    const Instant end = world_.clock().now() + kScrubInterval * 4;
    wait([&] { return world_.clock().now() >= end; }, "time does not pass");
  }
  // A restart would cure a replica that is stuck. So in most runs the cluster has to recover without one.
  if (prng_.chance(2, 3) && !wait_until_healthy()) return;
  const size_t victim = random_machine();
  const bool affects_all = is_cluster() && prng_.chance(1, 2);
  const uint64_t fault = prng_.below(4);
  for (size_t node = 0; node < world_.machine_count() && !violated(); ++node) {
    if ((node != victim && !affects_all) || !world_.machine(node).running()) continue;
    switch (fault) {
      case 0: inject(Fault::power_cut, node); break;
      case 1: inject(Fault::kill, node); break;
      case 2: inject(Fault::stop, node); break;
      default: break;
    }
  }
  if (wait_until_healthy()) check();
  if (drain_.has_value()) drain_->check_final_state();
  check_responses();
}

bool SimulationRun::wait_until_healthy() {
  std::string why;
  bool is_healthy =
      wait([&] { return (why = monitor_.disagreement()).empty(); }, "not all brokers are ready in the end");
  // The only replica of a partition may have been on a disk that is lost.
  if (is_healthy && is_cluster() && (!lost_disk() || options_.replication_factor > 1)) {
    is_healthy = wait([&] { return (why = monitor_.unhealthy_partition()).empty(); }, "a replica does not catch up");
  }
  if (!is_healthy) outcome_.diagnostics = why + "\n";
  return is_healthy;
}

void SimulationRun::finish() {
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    if (world_.machine(node).take_load().refused_open_count > 0)
      invariants_.report_violation("node " + std::to_string(node + 1) + " ran out of descriptors");
  }
  outcome_.violation = invariants_.violation();
  outcome_.operations = operations();
  outcome_.records = invariants_.acknowledged_count();
  outcome_.seen = invariants_.seen_count();
  add_counts(outcome_);
  for (size_t node = 0; node < world_.machine_count(); ++node) outcome_.turns += world_.machine(node).turn_count();
  if (is_cluster()) {
    for (const auto& [what, count] : monitor_.counts()) outcome_.done[what] += count;
  }
  if (aimed_faults_.has_value()) outcome_.done.insert(aimed_faults_->counts().begin(), aimed_faults_->counts().end());
  if (damage_.count() > 0) outcome_.done["flipped bits"] = damage_.count();
  outcome_.time = world_.clock().now() - Instant();
  TraceHash hash;
  hash.add(world_.trace_hash());
  hash.add(invariants_.seen_count());
  hash.add(outcome_.violation);
  outcome_.trace_hash = hash.value();
  if (!violated()) return;
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    SimMachine& machine = world_.machine(node);
    if (is_cluster()) outcome_.diagnostics += "--- node " + std::to_string(node + 1) + "\n";
    outcome_.diagnostics += machine.log().text();
    for (size_t i = 0; i < machine.disk_count(); ++i) outcome_.diagnostics += machine.disk(i).history();
    outcome_.diagnostics += std::string("the broker is ") +
                            (machine.running() ? machine.ready() ? "ready" : "not ready" : "not running") + ", " +
                            std::to_string(machine.jobs().running_count()) + " jobs run\n";
  }
  outcome_.diagnostics += outcome_.text() + "\n";
}

void SimulationRun::check_responses() {
  for (SimClient& each : world_.clients()) {
    if (each.client().network().malformed_count() > 0)
      invariants_.report_violation("a client got a response that it had not requested");
  }
}

void RunOutcome::add(const RunOutcome& other) {
  for (const auto count :
       {&RunOutcome::operations, &RunOutcome::records, &RunOutcome::seen, &RunOutcome::power_cuts, &RunOutcome::kills,
        &RunOutcome::stops, &RunOutcome::drops, &RunOutcome::disk_full, &RunOutcome::failed_syncs, &RunOutcome::turns})
    this->*count += other.*count;
  for (const auto& [what, count] : other.done) done[what] += count;
  time = time + other.time;
}

std::string RunOutcome::text() const {
  const auto counted = [](uint64_t count, const std::string& what) {
    return std::to_string(count) + " " + what + ", ";
  };
  std::string text =
      counted(operations, "operations acknowledged") + counted(records, "records") + counted(seen, "read");
  for (const auto& [what, count] : done) text += counted(count, what);
  return text + counted(power_cuts, "power cuts") + counted(kills, "kills") + counted(stops, "stops") +
         counted(drops, "drops of connections") + counted(disk_full, "full disks") +
         counted(failed_syncs, "failing syncs") + counted(turns, "turns") + std::to_string(time.s()) + " s";
}

// --- Faults of one machine: its network, clock, disks, process and power

bool SimulationRun::syncs_failed(size_t node) {
  SimMachine& machine = world_.machine(node);
  uint64_t count = 0;
  for (size_t i = 0; i < machine.disk_count(); ++i) count += machine.disk(i).faults().hit_count();
  return count > machines_[node].failed_syncs_recorded;
}

// Called when the machine restarts. Its cache is gone, and with it the pages that no disk has.
void SimulationRun::record_failed_syncs(size_t node) {
  SimMachine& machine = world_.machine(node);
  machines_[node].failed_syncs_recorded = 0;
  for (size_t i = 0; i < machine.disk_count(); ++i)
    machines_[node].failed_syncs_recorded += machine.disk(i).faults().hit_count();
}

Invariants::PartitionFilter SimulationRun::on(size_t node) const {
  return [this, node](const TopicPartition& partition) {
    return !is_cluster() || monitor_.has_replica_on(node, partition);
  };
}

// Minor faults, which come all the time.
void SimulationRun::inject_minor_fault() {
  const auto client = [this]() -> SimClient& {
    auto at = world_.clients().begin();
    std::advance(at, static_cast<std::ptrdiff_t>(prng_.below(world_.clients().size())));
    return *at;
  };
  SimMachine& machine = world_.machine(random_machine());
  const auto random_disk = [&] { return prng_.below(machine.disk_count()); };
  switch (prng_.below(disk_faults_ ? 6 : 4)) {
    case 0: ++outcome_.drops; return client().drop_connections();
    case 1: return client().pause(Duration::from_ms(prng_.between(1, 300)));
    case 2: return machine.wall_clock().jump(Duration::from_ms(prng_.between(-5000, 5000)));
    case 3: return machine.disk(random_disk()).drop_cache();
    case 4: {
      ++outcome_.disk_full;
      world_.trace().record(machine.options().node, "has hardly any space on a disk");
      const size_t index = random_disk();
      SimDisk& disk = machine.disk(index);
      const auto space = disk.space();
      if (!space.ok()) return;
      disk.set_capacity(space.value().capacity - space.value().available + prng_.between(0, 20'000));
      // Some last until the node has looked at its disk.
      const int64_t longest_ms = outcome_.disk_full % 3 == 0 ? 2'000 : 400;
      return fill_disk(machine, index, world_.clock().now() + Duration::from_ms(prng_.between(5, longest_ms)));
    }
    default:
      ++outcome_.failed_syncs;
      world_.trace().record(machine.options().node, "one of its next syncs fails");
      return machine.disk(random_disk())
          .faults()
          .add({.operation = IoOperation::sync, .nth = 1 + prng_.below(20), .path_contains = ".log"});
  }
}

// Another program takes most of what the node frees.
void SimulationRun::fill_disk(SimMachine& machine, size_t index, Instant end) {
  constexpr int64_t kLeftSizeMax = 20'000;
  SimDisk& disk = machine.disk(index);
  if (world_.clock().now() >= end || !minor_faults_.has_value()) return disk.set_capacity(SimDiskOptions().capacity);
  if (const auto space = disk.space(); space.ok() && space->available > kLeftSizeMax)
    disk.set_capacity(space->capacity - space->available + kLeftSizeMax);
  world_.clock().after(Duration::from_ms(5), [this, &machine, index, end] { fill_disk(machine, index, end); });
}

// A coordinator whose log's disk failed twice in a row stays out of service until the broker is started again, as an
// operator would do.
void SimulationRun::restart_if_coordinator_failed(size_t node) {
  SimMachine& machine = world_.machine(node);
  if (!machine.ready() || machine.stopping()) return;
  const std::string error = machine.broker().coordinator_error();
  if (error.empty()) return;
  // It is loaded again when its log is repaired.
  if (damage_.count() > 0 && error.ends_with(text(LogError::quarantined))) return;
  for (size_t i = 0; i < machine.disk_count(); ++i) {
    if (!machine.disk(i).has_power()) return;  // the machine is about to end anyway
  }
  if (!disk_faults_)
    return invariants_.report_violation("a coordinator is out of service, though no disk failed: " + error);
  power_cut(node);
}

// The broker reports that it cannot go on. A disk that refuses to sync is a good reason, and a restart helps.
void SimulationRun::on_broker_failed(size_t node) {
  if (!syncs_failed(node)) {
    return invariants_.report_violation("the broker gave up, though no sync failed: " +
                                        world_.machine(node).broker().failed()->text);
  }
  power_cut(node);
}

// Connections end too. Responses in flight might acknowledge what the disk does not have.
void SimulationRun::power_cut(size_t node) {
  ++outcome_.power_cuts;
  ++machines_[node].power_cuts;
  machines_[node].power_cut_pending = false;
  record_failed_syncs(node);
  world_.machine(node).cut_power();
  record_losses(node);
  for (SimClient& client : world_.clients()) client.drop_connections_to(world_.machine(node));
  restart(node);
}

// Tells the checkers that the node may have lost its unsynced records.
void SimulationRun::record_losses(size_t node) {
  if (is_cluster()) monitor_.lost_power(node);
  const auto is_tolerated = [this](const TopicPartition& partition) {
    return is_cluster() && monitor_.tolerates_losses(partition);
  };
  const Invariants::PartitionFilter is_on_node = on(node);
  invariants_.process_was_killed(
      [&](const TopicPartition& candidate) { return is_on_node(candidate) && is_tolerated(candidate); });
  invariants_.power_was_cut(
      [&](const TopicPartition& candidate) { return is_on_node(candidate) && !is_tolerated(candidate); });
}

void SimulationRun::kill(size_t node) {
  // After a failed sync the cache shows data that the disk may never get. The process knows and would write it again.
  // If it is killed, the next process trusts the cache, and no broker could do better; so the machine ends with it.
  if (syncs_failed(node)) return power_cut(node);
  ++outcome_.kills;
  world_.machine(node).kill();
  invariants_.process_was_killed(on(node));
  restart(node);
}

void SimulationRun::restart(size_t node) {
  const int64_t longest_us = prng_.chance(1, 3) ? is_cluster() ? 4'000'000 : 2'000'000 : 20'000;
  world_.clock().after(Duration::from_us(prng_.between(1, longest_us)), [this, node] {
    SimMachine& machine = world_.machine(node);
    if (!machine.running() && std::exchange(machines_[node].has_failed_disk, false))
      machine.disk(1).faults().clear();  // it is back, with its stale logs
    // The value in a single node's configuration file has no effect on a cluster.
    if (is_cluster()) machine.write_setting("min.insync.replicas", std::to_string(prng_.between(1, 3)));
    if (!machine.running() && !machine.start())
      invariants_.report_violation("the broker does not start: " + machine.start_error());
  });
}

void SimulationRun::inject(Fault fault, size_t node) {
  SimMachine& machine = world_.machine(node);
  const uint64_t& cuts = machines_[node].power_cuts;
  const uint64_t cuts_before = cuts;
  switch (fault) {
    case Fault::power_cut: return power_cut(node);
    case Fault::power_cut_during_io:
      machines_[node].power_cut_pending = true;
      machine.cut_power_after(prng_.below(60), prng_.below(machine.disk_count()));
      world_.run_until([&] { return cuts > cuts_before; }, Duration::from_s(1));
      if (cuts == cuts_before) power_cut(node);
      return;
    case Fault::kill: return kill(node);
    case Fault::stop:
      ++outcome_.stops;
      machine.stop(Duration::from_ms(prng_.between(0, 500)));
      if (!wait([&] { return !machine.running(); }, "the broker does not stop")) return;
      if (cuts > cuts_before) return;  // it gave up instead, and was started again
      // A stop does not save a log whose disk failed twice. The machine must start again too.
      if (syncs_failed(node)) return power_cut(node);
      return restart(node);
  }
}

// --- Cluster faults: they hit any machine or link at any moment, and wait for nothing

void SimulationRun::start_cluster_faults() {
  for (size_t node = 0; has_bad_disk_ && !replaces_disks_ && node < machines_.size(); ++node) {
    SimMachine& machine = world_.machine(node);
    machines_[node].old_copy = machine.copy_disks();
    machines_[node].old_positions = machine.broker().journal_positions();
  }
  cluster_faults_.emplace(world_, prng_.fork(), Duration::from_ms(5), cluster_fault_interval_max(),
                          [this] { inject_cluster_fault(); });
  if (damages_replicas_)
    medium_faults_.emplace(world_, prng_.fork(), Duration::from_ms(1), Duration::from_ms(1000),
                           [this] { damage_replica(); });
  aimed_faults_.emplace(world_, prng_.fork(), [this](BrokerId victim, bool loses_power) {
    const size_t node = static_cast<size_t>(victim.value()) - 1;
    if (can_crash(node)) loses_power ? power_cut(node) : kill(node);
  });
  world_.links().on_arrival = [this](BrokerId from, BrokerId to, const PeerMessage& message) {
    return aimed_faults_->on_arrival(from, to, message);
  };
}

// Returns false if another fault has to come instead.
bool SimulationRun::inject_failover() {
  if (!is_cluster() || options_.replication_factor == 1 || partitions_.empty() || prng_.chance(1, 2)) return false;
  const PartitionImage* partition = monitor_.find(prng_.pick(std::span(partitions_)));
  if (partition == nullptr || partition->leader == kNoBroker) return false;
  const SimMachine& leader = world_.machine(static_cast<size_t>(partition->leader.value()) - 1);
  prng_.chance(2, 3) ? aimed_faults_->fail_over_twice(*partition) : aimed_faults_->fail_over_unseen(*partition);
  world_.run_until([&] { return !leader.running(); }, Duration::from_s(1));
  return true;
}

// The clients are about to stop. So no later write makes up for what the node does not send again by itself.
void SimulationRun::lose_last_messages(size_t node) {
  const Duration duration = Duration::from_ms(prng_.between(20, 200));
  const BrokerId here = world_.machine(node).options().node;
  for (size_t other = 0; other < world_.machine_count(); ++other) {
    if (other == node) continue;
    const BrokerId there = world_.machine(other).options().node;
    world_.links().delay(here, there, duration + Duration::from_us(1));
    world_.clock().after(duration, [this, here, there] { world_.links().drop(here, there); });
  }
}

bool SimulationRun::can_crash(size_t node) {
  return world_.machine(node).running() && !machines_[node].power_cut_pending;
}

// Called after every turn of a node.
void SimulationRun::after_turn(size_t node) {
  const bool is_new_epoch = monitor_.observe(node);
  replica_invariants_.observe(node);
  const BrokerId leader = monitor_.take_new_leader();
  SimMachine& machine = world_.machine(node);
  if (machines_[node].has_new_disk && machine.ready() && !machine.broker().quorum().is_voter) {
    invariants_.report_violation("node " + std::to_string(node + 1) + " serves with a new disk before it votes again");
  }
  if (!cluster_faults_.has_value()) return;
  if (replaces_disks_ && lost_disk() && node == last_wiped_) {
    world_.clock().after(Duration(), [this] { lose_next_disk(); });
  }
  const auto later = [&](size_t victim, int64_t longest_us, void (SimulationRun::*end)(size_t)) {
    world_.clock().after(Duration::from_us(prng_.between(0, longest_us)), [this, victim, end] {
      if (cluster_faults_.has_value() && can_crash(victim)) (this->*end)(victim);
    });
  };
  // A node that has just voted is the most likely to forget its vote.
  if (is_new_epoch && prng_.chance(1, 4)) later(node, 2'000, &SimulationRun::power_cut);
  // Producers send again to the next leader what a new leader has just received. And a replica that has just joined the
  // ISR may be the next leader.
  if (leader == kNoBroker || !prng_.chance(1, 40)) return;
  later(static_cast<size_t>(leader.value()) - 1, prng_.chance(1, 2) ? 1'000 : 20'000, &SimulationRun::kill);
}

void SimulationRun::inject_cluster_fault() {
  const size_t count = world_.machine_count();
  const size_t node = prng_.below(count);
  const size_t other = (node + 1 + prng_.below(count - 1)) % count;
  SimMachine& machine = world_.machine(node);
  SimLinks& links = world_.links();
  const BrokerId here = machine.options().node;
  const BrokerId there = world_.machine(other).options().node;
  if (has_bad_disk_ && !lost_disk() && prng_.chance(1, 2)) return lose_first_disk(node);
  if (has_disk_to_fail_ && prng_.chance(1, 2)) return fail_disk(node);
  switch (prng_.below(15)) {
    case 0:
    case 1: return can_crash(node) ? kill(node) : void();
    case 2:
    case 3: return can_crash(node) ? power_cut(node) : void();
    case 4:
      if (!prng_.chance(1, 3)) return;
      for (size_t each = 0; each < count; ++each) {
        if (can_crash(each)) power_cut(each);
      }
      return;
    case 5: return machine.running() ? machine.pause(Duration::from_ms(prng_.between(1, 3'000))) : void();
    case 6:
    case 7:
      ++outcome_.done["one-way partitions"];
      links.cut(here, there);
      return heal_later();
    case 8: isolate(node); return heal_later();
    case 9: links.refuse(here, true); return heal_later();
    case 10: ++outcome_.done["links dropped"]; return links.drop(here, there);
    case 11: return lose_first_disk(node);
    case 12: {
      const Duration duration = Duration::from_ms(prng_.between(100, 6'000));
      ++outcome_.done["slow or hung syncs"];
      return machine.slow_down_syncs(prng_.chance(1, 2) ? duration : duration / 10, duration);
    }
    case 13: return set_clock_wrong(node);
    default: return cuts_clients_ ? cut_clients(node) : links.heal_all();
  }
}

// One clock at a time: a majority of wrong clocks counts as right, and retention follows it.
void SimulationRun::set_clock_wrong(size_t node) {
  const Duration period = Duration::from_ms(prng_.between(1, 6'000));
  if (std::exchange(has_wrong_clock_, true)) return;
  const Duration error = Duration::from_s(int64_t{8} * 24 * 3600);
  SimMachine& machine = world_.machine(node);
  world_.trace().record(machine.options().node, "its clock is eight days ahead");
  machine.wall_clock().jump(error);
  world_.clock().after(period, [this, &machine, error] {
    machine.wall_clock().jump(Duration() - error);
    has_wrong_clock_ = false;
  });
}

void SimulationRun::cut_clients(size_t node) {
  ++outcome_.done["nodes cut off from clients"];
  world_.cut_clients(node);
  world_.clock().after(Duration::from_ms(prng_.between(1, 6'000)), [this] { world_.heal_clients(); });
}

void SimulationRun::heal_later() {
  world_.clock().after(Duration::from_ms(prng_.between(1, 6'000)), [this] { world_.links().heal_all(); });
}

void SimulationRun::isolate(size_t node) {
  ++outcome_.done["nodes isolated"];
  const BrokerId here = world_.machine(node).options().node;
  for (size_t other = 0; other < world_.machine_count(); ++other) {
    if (other == node) continue;
    world_.links().cut(here, world_.machine(other).options().node);
    world_.links().cut(world_.machine(other).options().node, here);
  }
}

// Not before the cluster has formed. Runs with several replicas have waited for that at their beginning.
void SimulationRun::lose_first_disk(size_t node) {
  if (!tolerates_disk_loss() || lost_disk() || !can_crash(node)) return;
  if (options_.replication_factor == 1 && !monitor_.disagreement().empty()) return;
  if (monitor_.has_last_complete_replica(node)) return;  // only an operator could give it a leader again
  lose_disk(node);
}

// It waits only for what an operator sees: the node with the new disk responds, and its Metadata shows full ISRs.
void SimulationRun::lose_next_disk() {
  SimMachine& last = world_.machine(last_wiped_);
  if (!cluster_faults_.has_value() || disks_lost_ == kRollingDiskReplacements || !last.ready()) return;
  const size_t node = (last_wiped_ + 1) % world_.machine_count();
  if (!can_crash(node)) return;
  if (!ClusterMonitor::unhealthy_partition(*last.broker().image()).empty()) return;
  ++outcome_.done["disks replaced in turn"];
  lose_disk(node);
}

void SimulationRun::lose_disk(size_t node) {
  ++disks_lost_;
  last_wiped_ = node;
  machines_[node].has_new_disk = true;
  ++outcome_.done[invariants_.acknowledged_count() > 0 ? "disks with records lost" : "disks lost"];
  power_cut(node);
  if (deletes_folders_) {
    delete_folders(node);
  } else if (!forget(node)) {
    world_.replace_disks(node);
  }
  record_failed_syncs(node);
}

// The folders of some partitions are gone, whose records are on the disks of other replicas.
void SimulationRun::delete_folders(size_t node) {
  SimMachine& machine = world_.machine(node);
  std::vector<DiskImage> files = machine.copy_disks();
  for (const TopicPartition& name : partitions_) {
    const PartitionImage* partition = monitor_.find(name);
    if (partition == nullptr || partition->replicas().size() < 3 || !partition->on_disk || prng_.chance(1, 3)) continue;
    for (DiskImage& disk : files) disk.remove_folder(name.text());
  }
  machine.restore_disks(files);
}

// The node keeps its directories, but loses its metadata log. Where the controller can tell, the rest is an older copy.
// (With its old votes it could break the quorum's invariants, which tests/gray_failure_test.cc shows.)
bool SimulationRun::forget(size_t node) {
  Machine& state = machines_[node];
  if (state.old_copy.empty() || prng_.chance(1, 3)) return false;
  SimMachine& machine = world_.machine(node);
  const JournalPositions& all = monitor_.newest_image()->journal_positions();
  const auto recorded = all.find(machine.options().node);
  const auto is_behind = [&](const DirectoryPosition& old) {
    const auto now = std::ranges::find(recorded->second, old.directory, &DirectoryPosition::directory);
    return now != recorded->second.end() && old.position < now->position;
  };
  const bool restores = recorded != all.end() && std::ranges::all_of(state.old_positions, is_behind);
  if (restores) monitor_.restored.insert(machine.options().node);
  std::vector<DiskImage> files = restores ? state.old_copy : machine.copy_disks();
  files[0].remove_folder(TopicPartition{std::string(kMetadataTopic), PartitionIndex(0)}.text());
  machine.restore_disks(files);
  return true;
}

void SimulationRun::damage_replica() {
  std::vector<TopicPartition> all = partitions_;
  for (const std::string_view name : {kOffsetsTopic, kTransactionStateTopic, kSchemasTopic}) {
    const TopicImage* topic = monitor_.newest_image()->find_topic(name);
    for (size_t at = 0; topic != nullptr && at < topic->partitions.size(); ++at)
      all.push_back({topic->name, PartitionIndex(static_cast<int32_t>(at))});
  }
  if (all.empty() || std::ranges::any_of(machines_, &Machine::power_cut_pending)) return;
  // Sometimes it hits several replicas, before the first is repaired.
  const TopicPartition partition = prng_.pick(std::span(all));
  std::map<size_t, bool> victims;  // and whether only the next process can notice it
  for (int64_t count = prng_.chance(1, 3) ? prng_.between(2, 6) : 1; count > 0; --count) {
    if (const auto flip = damage_.inject(partition, prng_)) victims[flip->node] |= flip->is_unnoticeable;
  }
  for (const auto& [node, must_restart] : victims) {
    if (must_restart) kill(node);
    outcome_.done["bits flipped under a running process"] += must_restart ? 0 : 1;
  }
}

// The second disk, which does not hold the metadata log.
void SimulationRun::fail_disk(size_t node) {
  if (!can_crash(node) || monitor_.has_last_complete_replica(node)) return;
  has_disk_to_fail_ = false;
  machines_[node].has_failed_disk = true;
  SimMachine& machine = world_.machine(node);
  world_.trace().record(machine.options().node, "has a failed disk");
  for (const IoOperation operation : {IoOperation::write, IoOperation::sync, IoOperation::create})
    machine.disk(1).faults().add({.operation = operation, .permanent = true});
  record_losses(node);
}

// All nodes end, and the one with the newest metadata log becomes the only voter. The others follow it with their data.
// If its plan announces no loss, they may get empty disks instead.
void SimulationRun::force_quorum_recovery() {
  std::map<size_t, RecoveryPlan> plans;
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    SimMachine& machine = world_.machine(node);
    if (machine.running()) prng_.chance(1, 4) ? power_cut(node) : kill(node);
    machine.disk().set_capacity(SimDiskOptions().capacity);
    if (const auto plan = plan_quorum_recovery(machine.disk()); plan.ok()) plans.emplace(node, *plan);
  }
  const auto newest = std::ranges::max_element(
      plans, {}, [](const auto& entry) { return std::pair(entry.second.log_epoch, entry.second.log_end); });
  if (newest == plans.end()) return invariants_.report_violation("no node can recover the quorum");
  const auto& [survivor, plan] = *newest;
  if (!plan.is_needed) return;
  world_.trace().record(plan.node, "recovers the quorum");
  Result<void, std::string> done = recover_quorum(world_.machine(survivor).disk(), plan, Timestamp::from_ms(1));
  const bool loses_others = plan.incomplete.empty() && plan.absent.empty() && prng_.chance(1, 2);
  ++outcome_.done[loses_others ? "quorum recoveries with one node" : "quorum recoveries with all nodes"];
  for (size_t node = 0; node < world_.machine_count() && done.ok(); ++node) {
    if (node == survivor) continue;
    // A node without a plan has got no metadata since the last recovery.
    if (loses_others || !plans.contains(node)) {
      power_cut(node);
      world_.replace_disks(node, plan.id);
      record_failed_syncs(node);
    } else {
      record_losses(node);  // the recovery has taken it out of the ISRs, however few are left
      done = follow_quorum_recovery(world_.machine(node).disk(), plan.id);
    }
  }
  if (!done.ok()) invariants_.report_violation("the quorum cannot be recovered: " + done.error());
}

}  // namespace ottla::sim
