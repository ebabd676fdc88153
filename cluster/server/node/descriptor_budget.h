// Divides the process's limit on file descriptors (`ulimit -n`) among its nodes, and a node's share among its files,
// its clients, its links, its bucket and its schema registry. Each stays within its part, so that none of them can take a descriptor
// from the others. A node that runs short gets slower: it opens files more often, and new clients wait until others leave.
#pragma once

#include <algorithm>
#include <cstddef>

#include "cluster/transport/bucket/open_bucket.h"
#include "core/foundation/model/limits/descriptors.h"
#include "core/foundation/model/limits/http.h"
#include "core/foundation/model/limits/tiering.h"
#include "core/foundation/os/system.h"

namespace ottla {

struct DescriptorBudget {
  size_t files_max = 0;
  size_t clients_max = 0;
  size_t http_max = 0;  // clients of the schema registry
  size_t bucket_calls_max = 0;

  static constexpr size_t kClientsMin = 32;
  static constexpr size_t kHttpMin = 8;
  static constexpr size_t kBucketCallsMin = 8;
  static constexpr size_t kMetricsClientsMax = 12;
  static constexpr size_t kFixed = 32;  // listeners, locks, the event loop, metrics

  // What each of so many nodes of a process needs at least, if they are linked by sockets.
  static constexpr size_t share_min(size_t node_count) {
    return limits::kFilesOpenMin + kClientsMin + kHttpMin + kFixed + 2 * node_count;
  }

  static DescriptorBudget of(size_t process_limit, size_t node_count, bool has_bucket = false) {
    constexpr size_t kFilesMax = 16'384;  // a larger pool saves little

    const size_t share = process_limit / node_count;
    const size_t files = std::clamp(share / 8 * 3, limits::kFilesOpenMin, kFilesMax);
    const size_t links = std::max(std::min<size_t>(share / 12, 2048), 2 * node_count);  // two for each other node
    const size_t http = std::clamp(share / 16, kHttpMin, limits::kHttpConnectionsMax);
    const size_t calls = has_bucket ? std::clamp(share / 32, kBucketCallsMin, limits::kBucketThreadsMax) : 0;
    const size_t others = files + links + http + calls * kDescriptorsPerBucketCall + kFixed;
    const size_t clients = std::max(share - std::min(share, others), kClientsMin);
    return {.files_max = files, .clients_max = clients, .http_max = http, .bucket_calls_max = calls};
  }

  static DescriptorBudget of_this_process(size_t node_count, bool has_bucket = false) {
    return of(os::descriptor_limit(), node_count, has_bucket);
  }
};

}  // namespace ottla
