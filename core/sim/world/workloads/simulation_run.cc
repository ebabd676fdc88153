#include "core/sim/world/workloads/simulation_run.h"

#include <algorithm>
#include <utility>

#include "core/broker/health/replica_comparisons.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/replication/replica/replica.h"
#include "core/sim/world/faults/cluster_shape.h"
#include "core/sim/world/invariants/replica_comparison.h"

namespace ottla::sim {

// Tombstones are kept for longer than a coordinator takes to read its log. One that reads a value must still find the
// tombstone behind it.
void SimulationRun::enable_frequent_compaction(NodeSettings& settings, Prng& prng) {
  settings["log.roll.ms"] = std::to_string(prng.between(50, 500));
  settings["log.cleaner.backoff.ms"] = std::to_string(prng.between(0, 300));
  settings["log.cleaner.min.cleanable.ratio"] = "0.01";
  settings["log.cleaner.delete.retention.ms"] = std::to_string(prng.between(0, 40 << prng.below(8)));
  settings["log.segment.delete.delay.ms"] = std::to_string(prng.between(0, 100));
}

WorldOptions SimulationRun::world_options(const RunOptions& options, const DrawSettings& draw_settings) {
  NodeSettings settings = options.settings;
  settings.merge(draw_settings(plan_, prng_));
  if (plan_.has(Fault::hostile_tenant)) HostileTenant::enforce_acls(settings);
  if (plan_.has(Fault::tiering))
    settings.try_emplace("log.retention.check.interval.ms", std::to_string(prng_.between(50, 500)));
  WorldOptions world = draw_world(plan_, profile_, std::move(settings), prng_);
  world.trace = options.trace;
  return world;
}

SimulationRun::SimulationRun(uint64_t seed, const RunOptions& options, const DrawSettings& draw_settings)
    : profile_(options.profile),
      plan_(seed, profile_),
      prng_(seed),
      world_{prng_.next(), world_options(options, draw_settings)},  // braces fix the order of the draws
      invariants_(seed),
      monitor_(world_, invariants_),
      faults_(plan_, world_, monitor_, invariants_, prng_.fork()),
      replica_invariants_(world_, monitor_, invariants_) {
  if (plan_.has(Fault::tiering)) tiering_.emplace(world_, monitor_, invariants_);
  monitor_.explains_loss = [this](const ReportedEvent& loss) {
    if (faults_.damage().explains_loss(loss)) return invariants_.exempt(Exemption::compacted_batch_reported_lost);
    if (replica_invariants_.is_deleted_loss(loss)) return invariants_.exempt(Exemption::deleted_records_reported_lost);
    return monitor_.deleted.contains({loss.partition, loss.node}) && replica_invariants_.is_uncommitted_loss(loss) &&
           invariants_.exempt(Exemption::uncommitted_records_reported_lost);
  };
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    SimMachine& machine = world_.machine(node);
    machine.log().set_min_level(LogLevel::info);
    // A few threads with the usual delays could not keep up with the clients.
    machine.jobs().set_delays({.max = Duration::from_us(200) * static_cast<int64_t>(machine.options().thread_count)});
    machine.on_turn = [this, node] {
      const bool is_new_quorum_epoch = monitor_.observe(node);
      replica_invariants_.observe(node);
      if (tiering_.has_value()) tiering_->observe(node);
      faults_.after_turn(node, is_new_quorum_epoch);
    };
    machine.on_missed_wakeup = [this, node](const std::string& what) {
      invariants_.report_violation(SimTrace::name(world_.id_of(node)) + " has missed a wake-up: " + what);
    };
  }
  if (profile_.replication_factor == 1) return;
  replica_invariants_.watch(kOffsetsTopic);
  replica_invariants_.watch(kTransactionStateTopic);
  replica_invariants_.watch(kSchemasTopic);
  world_.links().on_send = [this](BrokerId to, const PeerMessage& message) {
    replica_invariants_.observe(to, message);
  };
}

bool SimulationRun::wait(const std::function<bool()>& done, const char* what) {
  const bool came = world_.run_until([&] { return violated() || done(); }, kWaitMax);
  check_responses();
  if (!came) invariants_.report_violation(std::string("stuck: ") + what);
  return !violated();
}

bool SimulationRun::poll(const std::function<std::string()>& left, Duration interval) {
  const Instant deadline = world_.clock().now() + kWaitMax;
  for (std::string what; !violated() && !(what = left()).empty();) {
    if (world_.clock().now() > deadline) invariants_.report_violation("stuck: " + what);
    world_.run_until([&] { return violated(); }, interval);
  }
  return !violated();
}

std::vector<TopicPartition> SimulationRun::partitions_of(std::string_view topic) const {
  std::vector<TopicPartition> partitions = partitions_;
  std::erase_if(partitions, [&](const TopicPartition& partition) { return partition.topic != topic; });
  return partitions;
}

// The local retention may not exceed the total one.
void SimulationRun::enable_tiering(std::map<std::string, std::string>& topic_settings) {
  topic_settings["remote.storage.enable"] = topic_settings["remote.log.delete.on.disable"] = "true";
  topic_settings.try_emplace("segment.ms", std::to_string(prng_.between(20, 300)));
  topic_settings.try_emplace("file.delete.delay.ms", std::to_string(prng_.between(0, 100)));
  if (prng_.chance(1, 2)) {
    const int64_t size = topic_settings.contains("retention.bytes") ? 1 : prng_.between(1, 20'000);
    topic_settings["local.retention.bytes"] = std::to_string(size);
  } else {
    topic_settings["local.retention.ms"] =
        std::to_string(topic_settings.contains("retention.ms") ? 1 : prng_.between(1, 2'000));
  }
}

void SimulationRun::create_topics(std::vector<PermanentTopic> topics) {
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
  for (PermanentTopic& permanent : topics) {
    const bool is_tiered = tiering_.has_value() && permanent.may_be_tiered && !permanent.policy.compacted;
    if (is_tiered) enable_tiering(permanent.settings);
    if (is_tiered && plan_.has(Fault::tiering_switch)) {
      tiering_->allow_gaps(permanent.name);
      if (prng_.chance(2, 3)) permanent.settings.erase("remote.storage.enable");
    }
    invariants_.add_topic(permanent.name, permanent.policy);
    if (permanent.policy.unclean || (profile_.replication_factor == 1 && !permanent.policy.persisted))
      fixed_topics_.insert(permanent.name);
    if (profile_.replication_factor > 1 && !permanent.policy.unclean) replica_invariants_.watch(permanent.name);
    const NewTopic topic{.name = permanent.name,
                         .partition_count = permanent.partition_count,
                         .replication_factor = permanent.replication_factor,
                         .settings = permanent.settings};
    create(topic, false);
    for (int32_t index = 0; index < permanent.partition_count; ++index) {
      partitions_.push_back({permanent.name, PartitionIndex(index)});
      if (is_tiered) tiered_.push_back(partitions_.back());
      if (is_tiered && permanent.policy.persisted) lossless_.push_back(partitions_.back());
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
          request.coordinator_keys = arena.single<wire::String>("any");
          request.key_type = type;
        },
        [](const wire::FindCoordinatorResponse& response) { return response.coordinators[0].error_code == 0; },
        "there is no coordinator");
    if (!found) return;
  }
}

uint64_t SimulationRun::compacted_count(std::string_view topic) {
  uint64_t count = 0;
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    if (!world_.machine(node).ready()) continue;
    const Broker& broker = world_.machine(node).broker();
    const TopicImage* image = broker.image()->find_topic(topic);
    for (int32_t index = 0; image != nullptr && index < std::ssize(image->partitions); ++index) {
      const Replica* replica = broker.replica(*image, PartitionIndex(index));
      if (replica != nullptr && replica->log().compaction.compacted_end() > Offset(0)) ++count;
    }
  }
  return count;
}

RunOutcome SimulationRun::run() {
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    if (!world_.machine(node).start())
      invariants_.report_violation("the broker does not start: " + world_.machine(node).start_error());
  }
  // Replicas cannot be placed on brokers that have not registered. Other runs get faults while their cluster forms.
  if (profile_.replication_factor > 1 || plan_.has(Fault::reassignment))
    wait([&] { return monitor_.has_formed(); }, "not all brokers are ready");
  for (const auto phase :
       {&SimulationRun::begin, &SimulationRun::start_faults, &SimulationRun::run_with_faults,
        &SimulationRun::finish_work, &SimulationRun::inject_last_fault, &SimulationRun::check_operators,
        &SimulationRun::check, &SimulationRun::check_bucket, &SimulationRun::check_backlogs,
        &SimulationRun::check_replicas, &SimulationRun::check_diagnoses, &SimulationRun::end_tiering}) {
    if (!violated()) (this->*phase)();
  }
  finish();
  return outcome_;
}

void SimulationRun::start_faults() {
  if (plan_.has(Fault::hostile_tenant)) {
    tenant_.emplace(world_, monitor_, invariants_);
    if (!wait([&] { return tenant_->is_ready(); }, "the tenant gets no topic or no ACLs")) return;
  }
  std::vector<TopicPartition> all = partitions_;
  for (const std::string_view topic : {kOffsetsTopic, kTransactionStateTopic}) {
    for (int32_t index = 0; monitor_.find({std::string(topic), PartitionIndex(index)}) != nullptr; ++index)
      all.push_back({std::string(topic), PartitionIndex(index)});
  }
  faults_.start(all, cluster_fault_interval_max() / prng_.between(1, 3));
  std::erase_if(all, [&](const TopicPartition& partition) { return fixed_topics_.contains(partition.topic); });
  if (plan_.has(Fault::reassignment)) {
    reassigner_.emplace(world_, invariants_, std::move(all), static_cast<size_t>(profile_.replication_factor));
    faults_.before_return = [this](BrokerId absent) { reassigner_->replace_leaders_of(absent, monitor_); };
  }
  if (plan_.has(Fault::drain)) drain_.emplace(world_, monitor_, invariants_);
  if (plan_.has(Fault::voter_change)) voter_admin_.emplace(world_, invariants_);
  if (tiered_.empty()) return;
  history_probe_.emplace(world_, monitor_, invariants_, *tiering_, tiered_, lossless_);
  tiering_operator_.emplace(
      world_, monitor_, invariants_, *tiering_, plan_, faults_.counts(),
      TieringOperator::Options{.partitions = tiered_,
                               .source = lossless_.empty() ? "" : prng_.pick(std::span(lossless_)).topic,
                               .may_turn_off = profile_.workload != "transactions"});
}

// Some crashes follow the clients' progress, so that even a short run has them.
void SimulationRun::run_with_faults() {
  constexpr uint64_t kCrashes = 3;
  const Instant began = world_.clock().now();
  const auto run_until = [&](const std::function<bool()>& done, Duration limit) {
    return world_.run_until([&] { return violated() || done(); },
                            std::max(began + limit - world_.clock().now(), Duration()));
  };
  for (uint64_t part = 1; part <= kCrashes + 1 && !violated(); ++part) {
    if (!run_until([&] { return operations() >= kOperationsMin * part / (kCrashes + 1); }, Duration::from_s(60))) {
      invariants_.exempt(Exemption::slow_under_faults);
      return;
    }
    if (part > kCrashes) break;
    faults_.crash_some_node();
    const Duration so_far = world_.clock().now() - began;
    run_until([&] { return !faults_.all_stay_up(); }, so_far + Duration::from_ms(100));
    if (prng_.chance(1, 2)) run_until([&] { return faults_.all_stay_up(); }, so_far + Duration::from_s(5));
  }
  run_until([&] { return operations() >= 4 * kOperationsMin; }, cluster_fault_interval_max());
  // The other faults go on meanwhile, and may keep the ISRs from ever being full.
  run_until([&] { return !faults_.has_faults_left(); }, Duration::from_s(12));
}

void SimulationRun::finish_work() {
  world_.trace().record("all faults", "end");
  faults_.stop();
  if (reassigner_.has_value()) reassigner_->quiesce();
  if (voter_admin_.has_value()) voter_admin_->quiesce();
  if (tenant_.has_value()) tenant_->stop();
  if (tiering_operator_.has_value()) tiering_operator_->quiesce();
  stop_own_faults();
  if (!wait([&] { return operations() >= kOperationsMin; }, "operations stopped")) return;
  if (prng_.chance(1, 2)) faults_.lose_last_messages(prng_.below(world_.machine_count()));
  quiesce();
  if (reassigner_.has_value()) wait([&] { return reassigner_->idle(); }, "a reassignment gets no response");
  if (tiering_operator_.has_value())
    wait([&] { return tiering_operator_->idle(); }, "a change of tiering gets no response");
  if (drain_.has_value() && wait([&] { return drain_->is_done(); }, "a drain does not end"))
    ++outcome_.done[drain_->is_cancelled() ? "drains cancelled" : "drains completed"];
}

// The last fault hits one machine, all at once, or none.
void SimulationRun::inject_last_fault() {
  if (faults_.counts()[Fault::bit_flip] > 0) {
    // Damage that no reader has met is left to the scrub.
    if (!wait_until_healthy()) return;
    world_.run_until([&] { return violated(); }, kScrubInterval * 4);
  }
  // A restart would cure a replica that is stuck. So in most runs the cluster has to recover without one.
  if (prng_.chance(2, 3) && !wait_until_healthy()) return;
  const size_t victim = prng_.below(world_.machine_count());
  const uint64_t extent = prng_.below(8);
  const std::vector<Fault> ways = plan_.faults(FaultInfo::Timing::crash);
  const Fault way = prng_.pick(std::span(ways));
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    if (extent < (node == victim ? 6 : 3)) faults_.crash(node, way);
  }
  wait_until_healthy();
}

bool SimulationRun::wait_until_healthy() {
  std::string why;
  bool is_healthy =
      wait([&] { return faults_.all_stay_up(); }, "a broker does not stop") &&
      wait([&] { return (why = monitor_.disagreement()).empty(); }, "not all brokers are ready in the end");
  // The only replica of an empty partition may have been on a disk that is lost.
  // After a recovery with one node, a new partition may have been placed on the others before they were fenced.
  const auto has_caught_up = [&] {
    why = ClusterMonitor::unhealthy_partition(*monitor_.newest_image(), faults_.lone_recovery_count() > 0);
    return why.empty();
  };
  if (is_healthy && (profile_.replication_factor > 1 || faults_.counts()[Fault::lost_disk] == 0))
    is_healthy = wait(has_caught_up, "a replica does not catch up");
  if (!is_healthy) outcome_.diagnostics = why + "\n";
  return is_healthy;
}

void SimulationRun::check_operators() {
  FaultCounts& counts = faults_.counts();
  if (tenant_.has_value()) counts[Fault::hostile_tenant] = tenant_->response_count();
  if (drain_.has_value()) {
    ++counts[Fault::drain];
    drain_->check_final_state();
  }
  if (reassigner_.has_value()) {
    counts[Fault::reassignment] = reassigner_->reassignment_count();
    for (const auto& [partition, replicas] : reassigner_->target_replicas()) {
      const PartitionImage& now = *monitor_.find(partition);
      // A request for the replicas that a partition already has changes nothing, and does not pin it.
      if (!std::ranges::equal(now.replicas(), replicas) && (now.is_pinned || !plan_.has(Fault::eager_balancer)))
        invariants_.report_violation(partition.text() + " is not on the brokers that it was reassigned to");
    }
  }
  if (voter_admin_.has_value()) {
    counts[Fault::voter_change] = voter_admin_->change_count();
    wait([&] { return voter_admin_->check(); }, "DescribeQuorum gets no response");
  }
}

void SimulationRun::check_bucket() {
  if (tiered_.empty()) return;
  history_probe_->quiesce();
  const auto left = [&] {
    const std::string work = tiering_->unfinished_work();
    return work.empty() ? tiering_operator_->copy_lag() : work;
  };
  // A take-over or an adoption begins a leader epoch.
  if (poll(left, Duration::from_ms(100)) && wait_until_healthy()) tiering_->check_replicas();
}

// The cache keeps a block for a minute, so only some runs wait until it is empty.
void SimulationRun::end_tiering() {
  if (tiered_.empty()) return;
  tiering_operator_->end_tiering();
  const auto left = [&] {
    const bool is_tiered =
        std::ranges::any_of(tiered_, [&](const auto& name) { return tiering_->find(name) != nullptr; });
    return is_tiered ? "tiering is not turned off" : tiering_->unfinished_work();
  };
  if (!poll(left, Duration::from_ms(100)) || profile_.workload == "records" || !prng_.chance(1, 10)) return;
  const auto held_memory = [&] {
    for (size_t node = 0; node < world_.broker_count(); ++node) {
      std::string page;
      world_.machine(node).broker().write_metrics(page);
      if (!page.contains("\nottla_remote_memory_bytes 0\n"))
        return SimTrace::name(world_.id_of(node)) + " keeps memory for the bucket";
    }
    return std::string();
  };
  if (poll(held_memory, Duration::from_s(5))) ++outcome_.done["caches of the bucket emptied"];
}

// The followers' backlogs have drained in wait_until_healthy().
void SimulationRun::check_backlogs() {
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    SimMachine& machine = world_.machine(node);
    wait([&] { return !machine.ready() || machine.broker().dirty_log_count() == 0; },
         "the backlog of compaction does not drain");
  }
}

// Some clients are still at work, so each partition is compared at a moment of its own.
void SimulationRun::check_replicas() {
  const ImagePtr image = monitor_.newest_image();
  for_each_partition_of(*image, [&](const TopicPartition& name, const PartitionImage&) {
    const std::string what = "the replicas of " + name.text() + " do not come to rest";
    if (!violated()) wait([&] { return compare_replicas(world_, monitor_, name, invariants_); }, what.c_str());
  });
}

// The replicas are known to agree by now. So each node must be able to prove that, and must not report a problem that no
// fault explains.
void SimulationRun::check_diagnoses() {
  std::vector<SimMachine*> machines;
  for (size_t node = 0; node < world_.machine_count(); ++node) machines.push_back(&world_.machine(node));
  std::erase_if(machines, [](SimMachine* machine) { return !machine->ready(); });
  // With frequent scrubs, the next round of comparisons may begin as soon as one ends. So their count decides, too.
  const auto ended_count = [](const ReplicaComparisons& comparisons) {
    return comparisons.counts().equal + comparisons.counts().different + comparisons.counts().not_compared;
  };
  std::map<BrokerId, uint64_t> final_counts;
  for (SimMachine* machine : machines) {
    ReplicaComparisons& comparisons = machine->broker().comparisons();
    comparisons.request_all();
    final_counts[machine->options().node] = ended_count(comparisons) + comparisons.left_count();
    machine->notify([](Broker&) {});
  }
  std::string left;
  const auto is_explained = [&](const ConditionReport& condition) {
    if (condition.code == code_of(Condition::replicas_not_compared)) {
      return (faults_.counts()[Fault::bit_flip] > 0 && condition.problem.contains("lost records")) ||
             (!monitor_.unhealthy_partition().empty() && condition.problem.contains("it has no leader"));
    }
    // The monitor has judged the events that cause these.
    return condition.severity == Severity::advice || condition.code == code_of(Condition::records_lost);
  };
  std::set<BrokerId> finished;
  const auto finishes = [&](SimMachine* machine) {
    if (finished.contains(machine->options().node) || !machine->ready()) return true;
    left = SimTrace::name(machine->options().node) + " does not finish its comparisons";
    for (const ConditionReport& condition : machine->broker().conditions()) {
      if (is_explained(condition)) continue;
      left = "a healthy cluster has the condition " + condition.code + ": " + condition.problem;
      return false;
    }
    const ReplicaComparisons& comparisons = machine->broker().comparisons();
    const BrokerId node = machine->options().node;
    return (comparisons.left_count() == 0 || ended_count(comparisons) >= final_counts.at(node)) &&
           finished.insert(node).second;
  };
  const Instant deadline = world_.clock().now() + kWaitMax;
  while (!violated() && !std::ranges::all_of(machines, finishes)) {
    if (world_.clock().now() > deadline) return invariants_.report_violation(left);
    world_.run_until([&] { return violated(); }, Duration::from_ms(20));
  }
}

void SimulationRun::finish() {
  check_responses();
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    monitor_.check_state(node);
    if (world_.machine(node).take_load().refused_open_count > 0)
      invariants_.report_violation("node " + std::to_string(node + 1) + " ran out of descriptors");
  }
  if (const std::string& illegal = monitor_.illegal_state(); !illegal.empty()) {
    if (violated()) outcome_.diagnostics += illegal + "\n";
    invariants_.report_violation(illegal);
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
  if (tiering_.has_value()) outcome_.done.merge(tiering_->counts());
  outcome_.done["quorum recoveries with one node"] = faults_.lone_recovery_count();
  outcome_.done["older copies with the metadata log"] = faults_.restored_metadata_count();
  outcome_.faults = faults_.counts();
  outcome_.exemptions = invariants_.exemptions();
  outcome_.events = monitor_.event_counts();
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
  outcome_.diagnostics += "The fault plan: " + plan_.text() + "\n" + outcome_.text() + "\n";
}

void SimulationRun::check_responses() {
  for (SimClient& each : world_.clients()) {
    if (each.client().network().malformed_count() > 0)
      invariants_.report_violation("a client got a response that it had not requested");
  }
}

}  // namespace ottla::sim
