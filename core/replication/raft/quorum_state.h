// The file `quorum-state` has Raft's persistent state: its epoch and its vote. It is one line of JSON, as Kafka
// writes it.
//
//   {"leaderId":1,"leaderEpoch":4,"votedId":1,"votedDirectoryId":"9rBc2V5SQPe7rH2Fq1tWug","data_version":1}
//
// We write version 1, for quorums that keep their voters in the log. We also read version 0, which has the configured
// voters.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/uuid.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log_error.h"

namespace ottla {

inline constexpr std::string_view kQuorumStateFile = "quorum-state";

struct QuorumState {
  LeaderEpoch epoch = kNoLeaderEpoch;
  // The leader of the epoch, if it is known.
  BrokerId leader = kNoBroker;
  // The candidate that this node voted for in the epoch.
  BrokerId voted = kNoBroker;
  Uuid voted_directory;
  // Only version 0 of the file lists the voters.
  std::vector<BrokerId> voters;

  friend bool operator==(const QuorumState&, const QuorumState&) = default;
};

void encode_quorum_state(const QuorumState& state, BytesBuffer& out);
FormatResult<QuorumState> decode_quorum_state(BytesView bytes);

}  // namespace ottla
