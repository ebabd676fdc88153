#include "core/sim/world/invariants/replica_comparison.h"

#include <algorithm>

#include "core/replication/replica/replica.h"
#include "core/sim/world/invariants/stored_replica.h"

namespace ottla::sim {
namespace {

struct ComparedReplica {
  SimMachine* machine;
  const Replica* replica;

  [[nodiscard]] std::string name() const { return SimTrace::name(machine->options().node); }
  [[nodiscard]] Offset stable_end() const { return replica->log().last_stable_offset(replica->log_end()); }
};

std::string offset_text(Offset offset) { return std::to_string(offset.value()); }

std::string find_wrong_epoch(const ComparedReplica& each, Offset start) {
  std::string wrong;
  for_each_stored_batch(*each.machine, each.replica->partition(), [&](const BatchView& batch, const BatchPlace&) {
    const Offset at = batch.base_offset();
    if (at >= start && at < each.replica->log_end() && each.replica->log().epochs().at(at) != batch.leader_epoch())
      wrong = each.name() + " has the wrong leader epoch for offset " + offset_text(at);
  });
  return wrong;
}

std::string compare_batches(const std::vector<ComparedReplica>& all, Offset start) {
  std::vector<StoredReplica> stored;
  stored.reserve(all.size());
  for (const ComparedReplica& each : all)
    stored.push_back(read_stored_replica(*each.machine, each.replica->partition()));
  const Offset different = first_difference(stored, start, all.front().replica->log_end());
  return different < Offset(0) ? "" : "they have different batches at offset " + offset_text(different);
}

std::string compare_keys(const std::vector<ComparedReplica>& all, Offset start, Invariants& invariants) {
  const TopicPartition& name = all.front().replica->partition();
  const StoredKeys first = read_stored_keys(*all.front().machine, name, start);
  for (const ComparedReplica& each : std::span(all).subspan(1)) {
    const StoredKeys other = read_stored_keys(*each.machine, name, start);
    const auto [ours, theirs] = std::ranges::mismatch(first, other);
    if (ours == first.end() && theirs == other.end()) continue;
    const bool is_ours = theirs == other.end() || (ours != first.end() && ours->first < theirs->first);
    return "the record at offset " + offset_text((is_ours ? ours : theirs)->second.offset) +
           " is the value of its key on " + (is_ours ? all.front() : each).name() + ", but not on " +
           (is_ours ? each : all.front()).name();
  }
  for (const auto& [key, value] : first) invariants.check_not_deleted(name, key, value.offset);
  return {};
}

}  // namespace

bool compare_replicas(World& world, const ClusterMonitor& monitor, const TopicPartition& name, Invariants& invariants) {
  const PartitionImage* partition = monitor.find(name);
  if (partition == nullptr) return true;
  std::vector<ComparedReplica> all;
  Offset start{0};
  for (const BrokerId id : partition->isr()) {
    SimMachine& machine = world.machine_of(id);
    if (!machine.ready()) return false;
    const Replica* replica = machine.broker().replica(*monitor.newest_image()->find_topic(name.topic), name.partition);
    // Only the log of a single replica may be dormant.
    if (replica == nullptr && partition->replicas().size() == 1) return true;
    if (replica == nullptr || !replica->ready() || replica->log().compaction.is_replacing()) return false;
    all.push_back({&machine, replica});
    if (replica->log_end() != all.front().replica->log_end()) return false;
    start = std::max(start, replica->local_start());
  }
  if (all.empty()) return true;
  std::string difference = all.front().replica->log().settings().compacts ? compare_keys(all, start, invariants)
                                                                          : compare_batches(all, start);
  for (const ComparedReplica& each : all) {
    if (difference.empty()) difference = find_wrong_epoch(each, start);
    if (!difference.empty() || std::max(each.stable_end(), start) == std::max(all.front().stable_end(), start))
      continue;
    difference = "the first open transaction begins at " + offset_text(each.stable_end()) + " on " + each.name() +
                 ", and at " + offset_text(all.front().stable_end()) + " on " + all.front().name();
  }
  if (!difference.empty()) invariants.report_violation("the replicas of " + name.text() + " differ: " + difference);
  return true;
}

}  // namespace ottla::sim
