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
  BrokerId leader = kNoBroker;  // the epoch's leader, if it is known
  BrokerId voted = kNoBroker;   // for whom this node voted in the epoch
  Uuid voted_directory;
  std::vector<BrokerId> voters;  // only in version 0

  friend bool operator==(const QuorumState&, const QuorumState&) = default;
};

void encode_quorum_state(const QuorumState& state, BytesBuffer& out);  // in version 1
FormatResult<QuorumState> decode_quorum_state(BytesView bytes);

}  // namespace ottla
