// Builds the responses to OffsetCommit and TxnOffsetCommit. They have an error code for each partition, in the order of
// the request.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/foundation/model/errors.h"
#include "core/protocol/wire/arena.h"

namespace ottla {

// `error_of` gets the index of the partition in the request. The response points into `arena` and into the request.
template <class Response, class Request, class ErrorOf>
Response make_offset_commit_response(wire::Arena& arena, const Request& request, ErrorOf&& error_of) {
  const auto topics = arena.array<typename Response::Topic>(request.topics.size());
  size_t at = 0;
  for (size_t t = 0; t < topics.size(); ++t) {
    const auto partitions = arena.array<typename Response::Partition>(request.topics[t].partitions.size());
    for (size_t p = 0; p < partitions.size(); ++p, ++at) {
      partitions[p].partition_index = request.topics[t].partitions[p].partition_index;
      partitions[p].error_code = static_cast<int16_t>(error_of(at));
    }
    topics[t].name = request.topics[t].name;
    topics[t].topic_id = request.topics[t].topic_id;
    topics[t].partitions = partitions;
  }
  Response response;
  response.topics = topics;
  return response;
}

}  // namespace ottla
