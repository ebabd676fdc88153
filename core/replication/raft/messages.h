// The messages of the metadata quorum. The host delivers them in order between two nodes, or not at all. Any message
// may get lost, because a sender that gets no response retries.
//
//   BootstrapRequest, -Response       the bootstrapping node checks that all logs are empty
//   VoteRequest, -Response            a pre-vote, and then the vote
//   FindLeaderRequest, LeaderHint     a node that no leader contacts looks for one; a former leader names its successor
//   BeginQuorumEpoch                  a leader announces its epoch to a node that has no stream
//   StreamRequest, -Response          a follower reports where its log ends, until it is a prefix of the leader's
//   SnapshotRequest, SnapshotChunk    it fetches a snapshot first, if the leader has dropped what it lacks
//   AppendEntriesRequest, -Response   from then on the leader pushes batches, and the follower reports its progress
//   TimeoutNow                        a leader that resigns tells a follower to start an election
//   EpochFenced                       the response to a leader that does not know yet that it was replaced
//
// A leader gives each stream a number. Messages that belong to an older stream or epoch are dropped.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/replication/raft/rules.h"
#include "core/replication/raft/snapshot_file.h"

namespace ottla {

struct BootstrapRequest {
  uint64_t round = 0;
  // The voters in the sender's configuration.
  std::vector<BrokerId> voters;
};

struct BootstrapResponse {
  // Echoes the round number of the BootstrapRequest.
  uint64_t round = 0;
  Voter node;
  bool is_empty = false;
  // True if the responding node is configured with the same voters as the requesting one.
  bool voters_match = false;
};

struct VoteRequest {
  Candidacy candidacy;
  // In a pre-vote, the voter only reports whether it would grant its vote.
  bool pre_vote = false;
};

struct VoteResponse {
  // Echoes the epoch of the VoteRequest.
  LeaderEpoch epoch = kNoLeaderEpoch;
  bool pre_vote = false;
  bool granted = false;
  // The latest epoch that the voter knows.
  LeaderEpoch latest_epoch = kNoLeaderEpoch;
};

struct FindLeaderRequest {};

struct LeaderHint {
  BrokerId leader = kNoBroker;
};

struct BeginQuorumEpoch {
  LeaderEpoch epoch = kNoLeaderEpoch;
};

struct EpochFenced {
  LeaderEpoch latest_epoch = kNoLeaderEpoch;
};

struct StreamRequest {
  LeaderEpoch epoch = kNoLeaderEpoch;
  Voter node;
  // True if the leader may promote this node to a voter.
  bool may_vote = false;
  LogPosition log;
  std::string machine{};
  // The MetadataLog::epoch_id() of the epoch of the follower's last batch.
  uint32_t epoch_id = 0;
};

struct StreamResponse {
  LeaderEpoch epoch = kNoLeaderEpoch;
  uint64_t stream = 0;
  // Echoes the follower's log position from the StreamRequest.
  LogPosition requested;
  // If the logs match, batches follow. Otherwise the follower truncates its log, and sends a new request.
  bool matches = false;
  // Where the follower's last epoch ends in the leader's log.
  EpochEnd epoch_end;
  // If a snapshot is named, the follower must fetch it first.
  std::optional<SnapshotId> snapshot;
};

struct SnapshotRequest {
  LeaderEpoch epoch = kNoLeaderEpoch;
  SnapshotId snapshot;
  // The byte position in the snapshot's file.
  int64_t position = 0;
};

struct SnapshotChunk {
  LeaderEpoch epoch = kNoLeaderEpoch;
  SnapshotId snapshot;
  int64_t position = 0;
  // The size of the whole snapshot file.
  int64_t size = 0;
  Bytes bytes;
};

struct AppendEntriesRequest {
  LeaderEpoch epoch = kNoLeaderEpoch;
  uint64_t stream = 0;
  // The offset at which the follower's log must end when this request arrives.
  Offset start;
  // A request without batches is a heartbeat.
  Bytes batches;
  Offset high_watermark;
  // The number of the newest leadership check (core/storage/log/leadership_check.h).
  uint64_t leadership_check = 0;
};

// A follower also sends this response without a request, when a sync has advanced synced_end.
struct AppendEntriesResponse {
  LeaderEpoch epoch = kNoLeaderEpoch;
  uint64_t stream = 0;
  Offset log_end;
  Offset synced_end;
  // The newest leadership check that the follower has received in this epoch.
  uint64_t leadership_check = 0;
};

struct TimeoutNow {
  LeaderEpoch epoch = kNoLeaderEpoch;
};

using QuorumMessage =
    std::variant<BootstrapRequest, BootstrapResponse, TimeoutNow, VoteRequest, VoteResponse, FindLeaderRequest,
                 LeaderHint, BeginQuorumEpoch, EpochFenced, StreamRequest, StreamResponse, SnapshotRequest,
                 SnapshotChunk, AppendEntriesRequest, AppendEntriesResponse>;

struct QuorumEnvelope {
  BrokerId to = kNoBroker;
  QuorumMessage message;
};

}  // namespace ottla
