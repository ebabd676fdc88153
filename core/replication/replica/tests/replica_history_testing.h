// Random histories of a broker's partitions, checked against a model of what was committed: appends, repeated batches,
// deletions, new epochs, stops, kills, crashes, power cuts, full and failing disks.
#pragma once

#include <cstdint>
#include <string>

namespace ottla::replica_testing {

struct HistoryCounts {
  uint64_t appended = 0;   // values
  uint64_t committed = 0;  // values that had to be on the disk when a partition was checked
  uint64_t crashes = 0;
  uint64_t checked = 0;  // partitions compared with the model
};

// Returns what went wrong; empty if all went well.
std::string run_random_history(uint64_t seed, int acts, HistoryCounts& counts);

}  // namespace ottla::replica_testing
