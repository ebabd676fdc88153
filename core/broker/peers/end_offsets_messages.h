// The messages by which the coordinator of groups learns the end offsets of partitions that other nodes lead
// (peers/log_bounds_router.h). They are sent from ottla_version::kEndOffsets on.
#pragma once

#include <vector>

#include "core/foundation/model/ids.h"

namespace ottla {

struct EndOffsetsRequest {
  struct Partition {
    TopicId topic;
    PartitionIndex index;
    friend auto operator<=>(const Partition&, const Partition&) = default;
  };
  std::vector<Partition> partitions;  // at most limits::kEndOffsetsPartitionsMax
};

struct EndOffsetsResponse {
  // The high watermarks, in the order of the request. -1: the node does not lead the partition, or does not know yet.
  std::vector<Offset> ends;
  std::vector<Offset> starts{};  // the log start offsets, in the same way
};

}  // namespace ottla
