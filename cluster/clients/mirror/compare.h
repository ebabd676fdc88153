// Compares the records of topics in two clusters, offset by offset.
#pragma once

#include <string>
#include <vector>

#include "cluster/clients/mirror/mirror.h"

namespace ottla::mirror {

struct Comparison {
  size_t topic_count = 0;
  int64_t record_count = 0;                // that are the same on both sides; markers are not counted
  int64_t uncompared_count = 0;            // records of compacted topics that only one side has
  int64_t lag = 0;                         // offsets of mirrors that are not copied yet
  size_t schema_count = 0;                 // ids that name the same schema on both sides
  std::vector<std::string> differences{};  // the first one of each partition, and those of schemas
};

// It compares the offsets that neither side has deleted. In a compacted topic it compares the records that both have.
// A promoted topic must reach the source's end, and may have more.
Comparison compare(Host& host, const Cluster& source, const Cluster& target, const CopyOptions& options);

}  // namespace ottla::mirror
