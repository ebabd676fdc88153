// The requests that LeaderRouter sends to the leader of a partition, and their response. A ShareStateRequest requires
// share.version 1, and an InternalProduceRequest requires share.version 2.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/coordinators/share/snapshot.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/model/errors.h"

namespace ottla {

// This request loads and saves share-partition state. All its groups map to the same partition of __consumer_offsets.
struct ShareStateRequest {
  struct Operation {
    SharePartitionKey key;
    // The leader epoch is set only when the share-partition's state is loaded.
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    // The token, the sequence and the encoded snapshot are set only when the share-partition's state is saved.
    ShareToken token = kNoShareToken;
    int64_t sequence = 0;
    std::string snapshot{};

    [[nodiscard]] bool is_load() const { return token == kNoShareToken; }
  };
  // A request has at most limits::kPeerPartitionsMax operations.
  std::vector<Operation> operations;
};

// This request carries one record batch to the leader of a partition of a dead-letter topic or of the audit log.
struct InternalProduceRequest {
  TopicId topic;
  PartitionIndex partition;
  Bytes batch;
};

struct LeaderResponse {
  struct Outcome {
    ErrorCode error = ErrorCode::none;
    // Loading a share-partition returns its encoded snapshot, and a token that later saves must present.
    ShareToken token = kNoShareToken;
    std::string snapshot{};
  };
  // There is one outcome per operation. The response to an InternalProduceRequest has a single outcome.
  std::vector<Outcome> outcomes;
};

}  // namespace ottla
