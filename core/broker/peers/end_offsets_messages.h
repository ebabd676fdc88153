// A group coordinator uses these messages to learn the end offsets of partitions that other nodes lead
// (partitions/log_bounds_router.h). They require feature level ottla_version::kEndOffsets.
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
  // A request has at most limits::kEndOffsetsPartitionsMax partitions.
  std::vector<Partition> partitions;
};

struct EndOffsetsResponse {
  // These are the high watermarks, in the order of the request. An offset is -1 if the node does not lead the partition
  // or does not know the offset yet.
  std::vector<Offset> ends;
  // These are the log start offsets, also in the order of the request and -1 if unknown.
  std::vector<Offset> starts{};
};

}  // namespace ottla
