#include "core/sim/world/faults/replica_damage.h"

#include <algorithm>
#include <set>

#include "core/foundation/base/crc32c.h"
#include "core/replication/replica/replica.h"
#include "core/sim/world/invariants/stored_replica.h"
#include "core/storage/log/files/checkpoints.h"

namespace ottla::sim {
namespace {

constexpr size_t kCopiesMin = 3;

// Whether the journal lists the batch, and its file was synced. A flipped bit would not outlive a later write-back.
bool is_synced_and_listed(const std::optional<LogManifest>& manifest, const BatchView& batch, const BatchPlace& place) {
  if (!manifest.has_value() || batch.last_offset() >= manifest->end()) return false;
  return std::ranges::none_of(manifest->copies, [&](const JournalCopy& copy) {
    return place.path.ends_with(offset_file_name(copy.base, kLogSuffix)) && place.position >= copy.position;
  });
}

}  // namespace

Offset ReplicaDamage::safe_end(const TopicPartition& partition) {
  const PartitionImage* image = monitor_.find(partition);
  if (image == nullptr || image->isr().size() < kCopiesMin) return Offset(0);
  const TopicImage& topic = *monitor_.newest_image()->find_topic(partition.topic);
  Offset end(INT64_MAX);
  for (const BrokerId id : image->isr()) {
    SimMachine& machine = world_.machine_of(id);
    const Replica* replica = machine.ready() ? machine.broker().replica(topic, partition.partition) : nullptr;
    if (replica == nullptr || !replica->ready()) return Offset(0);
    end = std::min({end, replica->log().durability.synced_end(), replica->high_watermark()});
  }
  return end;
}

std::optional<ReplicaDamage::Flip> ReplicaDamage::inject(const TopicPartition& partition, Prng& prng) {
  const Offset end = safe_end(partition);
  if (end == Offset(0)) return std::nullopt;
  SimMachine& machine = world_.machine_of(prng.pick(monitor_.find(partition)->isr()));
  std::vector<std::optional<LogManifest>> manifests;
  for (size_t disk = 0; disk < machine.disk_count(); ++disk)
    manifests.push_back(read_stored_manifest(machine.disk(disk), partition));
  struct Target {
    BatchPlace place;
    Offset base;
    int64_t size = 0;
    uint32_t checksum = 0;
  };
  std::vector<Target> targets;
  std::string last_path;
  for_each_stored_batch(machine, partition, [&](const BatchView& batch, const BatchPlace& place) {
    last_path = place.path;
    if (batch.last_offset() < end && is_synced_and_listed(manifests[place.disk], batch, place) &&
        !damaged_.contains({partition, batch.base_offset()}))
      targets.push_back({place, batch.base_offset(), static_cast<int64_t>(batch.size()), crc32c(batch.bytes())});
  });
  if (targets.empty()) {
    // The search has brought earlier damage into the cache, behind the broker's back.
    for (size_t disk = 0; disk < machine.disk_count(); ++disk) machine.disk(disk).drop_cache();
    return std::nullopt;
  }
  const Target& target = targets[prng.below(targets.size())];
  SimDisk& disk = machine.disk(target.place.disk);
  const int64_t byte = prng.between(0, target.size - 1);
  if (!disk.flip_bit(target.place.path, target.place.position + byte, static_cast<unsigned>(prng.below(8))))
    return std::nullopt;
  disk.drop_cache();
  const Replica* replica =
      machine.broker().replica(*monitor_.newest_image()->find_topic(partition.topic), partition.partition);
  damaged_[{partition, target.base}] = {machine.options().node, target.checksum, replica->log().settings().compacts};
  world_.trace().record(machine.options().node, "has a flipped bit in " + target.place.path + ", in byte " +
                                                    std::to_string(byte) + " of the batch at " +
                                                    std::to_string(target.base.value()));
  const int64_t page_end = ((target.place.position + byte) | int64_t{kPageSize - 1}) + 1;
  const bool is_in_last_page = target.place.path == last_path && disk.status(last_path)->size < page_end;
  return Flip{.node = World::index_of(machine.options().node),
              .is_unnoticeable = is_in_last_page || !machine.is_idle()};
}

bool ReplicaDamage::has_intact_copy(const TopicPartition& partition, const Damaged& damaged) {
  const TopicId& topic = monitor_.newest_image()->find_topic(partition.topic)->id;
  bool found = false;
  for (size_t node = 0; node < world_.machine_count(); ++node) {
    SimMachine& machine = world_.machine(node);
    for (const std::string& folder : {partition.text(), stray_directory_name(partition, topic)}) {
      for_each_stored_batch(machine, folder, [&](const BatchView& batch, const BatchPlace&) {
        found |= crc32c(batch.bytes()) == damaged.checksum;
      });
    }
    for (size_t disk = 0; disk < machine.disk_count(); ++disk) machine.disk(disk).drop_cache();
  }
  return found;
}

bool ReplicaDamage::explains_loss(const ReportedEvent& loss) {
  std::set<BrokerId> nodes;
  bool is_gone = false;
  for (const auto& [place, damaged] : damaged_) {
    const auto& [partition, base] = place;
    if (!damaged.is_compacted || partition != loss.partition) continue;
    nodes.insert(damaged.node);
    is_gone |= base >= loss.first_offset && base <= loss.last_offset && !has_intact_copy(partition, damaged);
  }
  return is_gone && nodes.size() >= kCopiesMin;
}

}  // namespace ottla::sim
