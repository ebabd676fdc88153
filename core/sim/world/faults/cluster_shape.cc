#include "core/sim/world/faults/cluster_shape.h"

#include "core/foundation/model/limits/descriptors.h"
#include "core/foundation/model/limits/units.h"
#include "core/sim/world/invariants/cluster_monitor.h"

namespace ottla::sim {
namespace {

void draw_tiering(const FaultPlan& plan, Prng& prng, SimMachine::Options& machine) {
  const auto set = [&](const char* name, int64_t value) { machine.settings.try_emplace(name, std::to_string(value)); };
  const int64_t block_size = int64_t{64} << prng.below(7);
  machine.remote_layout = {block_size, block_size * prng.between(1, 8), static_cast<size_t>(prng.between(2, 4))};
  set("remote.log.manager.task.interval.ms", prng.between(50, 500));
  set("remote.log.manager.task.retry.backoff.ms", prng.between(10, 200));
  set("remote.log.manager.task.retry.backoff.max.ms", prng.between(200, 1'000));
  set("ottla.remote.upload.bytes", int64_t{1} << prng.between(10, 20));
  set("ottla.remote.upload.ms", prng.between(0, 1'000));
  set("ottla.remote.delete.delay.ms", prng.chance(1, 3) ? 6'000 : prng.between(0, 500));
  set("ottla.remote.scrub.interval.ms", prng.between(1'000, 4'000));
  if (plan.has(Fault::fast_move)) machine.settings["follower.fetch.last.tiered.offset.enable"] = "true";
  if (!plan.has(Fault::scarce_remote_resources)) return;
  // A broker reserves memory by its layout, so large sizes exhaust the budget although the records are few.
  machine.memory = MemoryBudget(MemoryBudget::kSizeMin);
  machine.remote_layout.object_size = 8 * limits::kMiB;
  if (prng.chance(1, 2)) machine.remote_layout.block_size = 4 * limits::kMiB;
  set("remote.log.reader.threads", prng.between(1, 3));
  set("remote.log.manager.copier.thread.pool.size", prng.between(1, 2));
  set("remote.log.manager.expiration.thread.pool.size", 1);
  set("remote.log.manager.copy.max.bytes.per.second", int64_t{1} << prng.between(16, 22));
  set("remote.log.manager.fetch.max.bytes.per.second", 100 * machine.remote_layout.block_size + 100'000);
}

void draw_machine(const FaultPlan& plan, Prng prng, SimMachine::Options& machine) {
  // With unequal settings, only the first node is sure to have each shape of the plan.
  const auto has = [&](Fault fault) {
    return plan.has(fault) && (!plan.has(Fault::unequal_settings) || machine.node == BrokerId(1) || prng.chance(2, 3));
  };
  const auto set = [&](const char* name, int64_t value) { machine.settings.try_emplace(name, std::to_string(value)); };
  machine.disk.would_block_per_mille = prng.chance(1, 3) ? static_cast<uint32_t>(prng.below(300)) : 0;
  machine.disk.write_back_per_mille = static_cast<uint32_t>(prng.below(100));
  machine.disk.history_max = 64;
  machine.thread_count = prng.chance(1, 2) ? 6 : static_cast<size_t>(prng.between(2, 5));
  machine.sync_price = Duration::from_us(prng.between(0, 50 << prng.below(6)));
  set("metadata.log.max.record.bytes.between.snapshots", 1 << prng.between(10, 16));
  set("ottla.journal.file.bytes", 1 << prng.between(14, 20));
  // Each record has a millisecond of its own. So a producer's batches in flight may lie in several segments.
  if (prng.chance(1, 2)) set("log.roll.ms", prng.chance(1, 3) ? prng.between(1, 30) : prng.between(100, 3000));
  if (prng.chance(1, 4)) set("ottla.log.idle.ms", prng.between(20, 2000));

  if (has(Fault::several_directories)) machine.disk_count = static_cast<size_t>(prng.between(2, 3));
  if (has(Fault::short_turns)) machine.turn_work_max = prng.between(1, 50);
  if (has(Fault::few_descriptors)) machine.files_open_max = limits::kFilesOpenMin;
  machine.descriptors_max = machine.files_open_max;
  if (has(Fault::short_lag_time)) {
    const int64_t timeout_ms = prng.between(50, 500);
    set(timeout_ms % 2 == 0 ? "replica.lag.time.max.ms" : "ottla.replica.stall.timeout.ms", timeout_ms);
  }
  if (has(Fault::small_metadata_messages)) machine.metadata_append_size_max = 1;
  if (has(Fault::small_replication_window)) machine.replication_window_size = size_t{100} << prng.below(7);
  if (has(Fault::no_disk_reserve)) set("ottla.disk.reserve.bytes", 0);
  if (has(Fault::follower_fetching)) machine.settings["replica.selector.class"] = kRackAwareSelector;
  if (plan.has(Fault::slow_cleaners) && machine.node.value() % 2 == 0)
    machine.settings["log.cleaner.backoff.ms"] = "15000";
  if (has(Fault::eager_balancer)) {
    set("ottla.balance.dead.node.ms", prng.between(0, 3) * 300);
    set("ottla.balance.delay.ms", prng.between(0, 10) * 100);
  }
  if (plan.has(Fault::bit_flip)) {
    set("ottla.scrub.interval.ms", kScrubInterval.ms());
    set("log.flush.offset.checkpoint.interval.ms", 200);
  }
  if (plan.has(Fault::tiering)) draw_tiering(plan, prng, machine);
}

}  // namespace

WorldOptions draw_world(const FaultPlan& plan, const RunProfile& profile, NodeSettings settings, Prng& prng) {
  for (const char* name : {"default", "offsets.topic", "transaction.state.log"})
    settings.try_emplace(std::string(name) + ".replication.factor", std::to_string(profile.replication_factor));
  if (profile.replication_factor > 1) settings["min.insync.replicas"] = std::to_string(ClusterMonitor::kMinIsr);
  WorldOptions world{.machine = {.settings = std::move(settings)}};
  world.controller_count = plan.has(Fault::three_controllers) ? 3 : plan.has(Fault::one_controller) ? 1 : 0;
  world.machine_count = profile.broker_count + world.controller_count;
  world.has_bucket = plan.has(Fault::tiering);
  world.network.split_one_in = static_cast<uint32_t>(1 + prng.below(12));
  world.network.slow_one_in = prng.chance(1, 2) ? 100 : 0;
  world.network.capacity = size_t{1} << prng.between(11, 17);
  if (plan.has(Fault::low_bandwidth)) world.link_bytes_per_second = int64_t{1} << prng.between(17, 22);
  world.customize = [plan, common = prng.fork()](SimMachine::Options& machine) mutable {
    draw_machine(plan, plan.has(Fault::unequal_settings) ? common.fork() : common, machine);
  };
  return world;
}

}  // namespace ottla::sim
