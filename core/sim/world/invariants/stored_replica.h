// A replica of a partition as it lies on a machine's disks, read without its broker. replica_comparison.h compares
// those of one partition.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/model/ids.h"
#include "core/protocol/record/batch_view.h"
#include "core/sim/world/machine/sim_machine.h"
#include "core/storage/log/journal/log_manifest.h"

namespace ottla::sim {

struct BatchPlace {
  size_t disk = 0;
  std::string path;
  int64_t position = 0;
};
using BatchVisitor = std::function<void(const BatchView&, const BatchPlace&)>;

// Calls visit for each batch of the replica, in order. The view is valid during the call.
void for_each_stored_batch(SimMachine& machine, const TopicPartition& partition, const BatchVisitor& visit);
void for_each_stored_batch(SimMachine& machine, const std::string& folder, const BatchVisitor& visit);
// Like for_each_stored_batch(), but the disks do not notice it: their caches and their hashes stay as they are. It
// begins at `position` in the segment with the base offset `first`.
void peek_stored_batches(SimMachine& machine, const TopicPartition& partition, const BatchVisitor& visit,
                         Offset first = Offset(0), int64_t position = 0);

// What a start would find in the journal of this disk; nothing if that does not know the partition.
std::optional<LogManifest> read_stored_manifest(Disk& disk, const TopicPartition& partition);

// The checksums of the batches by their first offsets.
using StoredReplica = std::map<Offset, uint32_t>;
StoredReplica read_stored_replica(SimMachine& machine, const TopicPartition& partition);
// The first offset between `start` and `end` at which one of the replicas has another batch than the first one; -1:
// none. They may begin at different offsets, because each deletes its old segments by itself.
Offset first_difference(const std::vector<StoredReplica>& replicas, Offset start, Offset end);

// What read_committed leaves of a replica from `start` on: the newest committed record of each key that is not deleted.
struct StoredValue {
  Offset offset;
  std::optional<uint32_t> checksum;  // none: it is a tombstone

  friend bool operator==(const StoredValue&, const StoredValue&) = default;
};
using StoredKeys = std::map<std::string, StoredValue>;
StoredKeys read_stored_keys(SimMachine& machine, const TopicPartition& partition, Offset start);

}  // namespace ottla::sim
