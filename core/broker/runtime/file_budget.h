// Divides the files that a broker may keep open (BrokerOptions::files_open_max) among reads, loads and file pools.
#pragma once

#include <algorithm>
#include <cstddef>

#include "core/foundation/model/limits/descriptors.h"

namespace ottla {

struct FileBudget {
  // The most jobs that may read segments for requests at once.
  size_t reads_max = 0;
  // The most logs that may load at once, per data directory and for each of the two load priorities.
  size_t loads_max = 0;
  // The most segment files that each data directory keeps open.
  size_t pool_max = 0;

  static FileBudget of(size_t files_open_max, size_t directory_count) {
    constexpr size_t kJobsMax = 16;
    // A read, a load or a compaction keeps this many files open between its steps.
    constexpr size_t kFilesOfJob = 2;
    // Each worker thread and the event loop may open one more file for the duration of a step or a call.
    constexpr size_t kInSteps = 10;
    constexpr size_t kFilesOfDigest = 1;
    constexpr size_t kPoolMin = 8;
    const size_t total = std::max(files_open_max, limits::kFilesOpenMin);
    FileBudget budget{.reads_max = std::clamp<size_t>(total / 32, 2, kJobsMax),
                      .loads_max = std::clamp<size_t>(total / (48 * directory_count), 1, kJobsMax)};
    // In addition to reads and loads, each directory has one compaction job, and one job loads the metadata log.
    const size_t job_count = budget.reads_max + directory_count * (2 * budget.loads_max + 1) + 1;
    const size_t reserved = std::min(total, job_count * kFilesOfJob + kFilesOfDigest + kInSteps);
    budget.pool_max = std::max((total - reserved) / directory_count, kPoolMin);
    return budget;
  }
};

}  // namespace ottla
