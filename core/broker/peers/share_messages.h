// The messages that the leader of a share-partition sends (share_router.h), and their response. They are sent from
// level 1 of share.version on, and dead letters from level 2 on.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/coordinators/share/snapshot.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/model/errors.h"

namespace ottla {

// Loads and saves, for groups that have the same partition of __consumer_offsets.
struct ShareStateRequest {
  struct Operation {
    SharePartitionKey key;
    LeaderEpoch leader_epoch = kNoLeaderEpoch;  // of a load
    ShareToken token = kNoShareToken;           // of a save, like the members below
    int64_t sequence = 0;
    std::string snapshot{};  // encoded

    [[nodiscard]] bool is_load() const { return token == kNoShareToken; }
  };
  std::vector<Operation> operations;  // at most limits::kPeerPartitionsMax
};

// One record batch, for the leader of a partition of a dead-letter topic or of the audit log.
struct DeadLettersRequest {
  TopicId topic;
  PartitionIndex partition;
  Bytes batch;
};

struct ShareResponse {
  struct Outcome {
    ErrorCode error = ErrorCode::none;
    ShareToken token = kNoShareToken;  // of a load, like the snapshot
    std::string snapshot{};            // encoded
  };
  std::vector<Outcome> outcomes;  // one for each operation, or one for the dead letters
};

}  // namespace ottla
