// Nodes use these messages to check each other. They require feature level ottla_version::kSelfChecks.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/model/condition.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log_digest.h"

namespace ottla {

// A broker asks another node for its health conditions on behalf of a client that cannot reach that node.
struct ConditionsRequest {};

struct ConditionsResponse {
  std::vector<ConditionReport> conditions;
};

// This request is one step in the comparison of a partition's replicas (core/broker/health/replica_comparisons.h). The
// sender repeats it while the response is `pending`.
struct DigestRequest {
  // The sender numbers its comparisons. A request with a new number ends the previous comparison.
  uint64_t comparison = 0;
  TopicId topic;
  PartitionIndex index;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // Without a range of offsets to checksum, the replica only pauses its compaction and describes its log.
  std::optional<DigestRange> range{};
  // This was the leader's high watermark when the range of offsets to compare was chosen.
  Offset committed_end{0};

  struct Difference {
    std::string reason;
    BrokerId outlier = kNoBroker;
    int32_t partition_epoch = -1;
  };
  // If this is set, the request only tells the replica how the partition's replicas differ, and the replica remembers
  // that.
  std::optional<Difference> difference{};
};

struct DigestResponse {
  enum class Status : uint8_t { done, pending, refused };

  Status status = Status::done;
  // The reason for a refusal is appended to the node's name to form a sentence.
  std::string reason{};
  Offset log_start{0};
  Offset last_stable_offset{0};
  Offset high_watermark{0};
  bool compacts = false;
  bool has_lost_records = false;
  LogDigest digest{};
};

}  // namespace ottla
