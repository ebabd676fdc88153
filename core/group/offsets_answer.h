// The answers to OffsetCommit and TxnOffsetCommit: an error for each partition, in the order of the request.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/model/errors.h"
#include "core/wire/arena.h"

namespace ottla {

// `error_of` gets the place of the partition in the request. The answer points into `arena` and into the request.
template <class Answered, class Asked, class ErrorOf>
Answered make_offset_commit_response(wire::Arena& arena, const Asked& asked, ErrorOf&& error_of) {
  const auto topics = arena.array<typename Answered::Topic>(asked.topics.size());
  size_t at = 0;
  for (size_t t = 0; t < topics.size(); ++t) {
    const auto partitions = arena.array<typename Answered::Partition>(asked.topics[t].partitions.size());
    for (size_t p = 0; p < partitions.size(); ++p, ++at) {
      partitions[p].partition_index = asked.topics[t].partitions[p].partition_index;
      partitions[p].error_code = static_cast<int16_t>(error_of(at));
    }
    topics[t].name = asked.topics[t].name;
    topics[t].topic_id = asked.topics[t].topic_id;
    topics[t].partitions = partitions;
  }
  Answered answered;
  answered.topics = topics;
  return answered;
}

}  // namespace ottla
