// The messages of the metadata quorum. The host delivers them in order between two nodes, or not at all. Any message
// may get lost, because a sender that gets no response retries.
//
//   BootstrapRequest, -Response       the bootstrapping node checks that all logs are empty
//   VoteRequest, -Response            a pre-vote, and then the vote
//   FindLeaderRequest, LeaderHint     a node that no leader contacts looks for one
//   BeginQuorumEpoch                  a leader announces its epoch to a node that has no stream
//   StreamRequest, -Response          a follower reports where its log ends, until it is a prefix of the leader's
//   SnapshotRequest, SnapshotChunk    it fetches a snapshot first, if the leader has dropped what it lacks
//   AppendEntriesRequest, -Response   from then on the leader pushes batches, and the follower reports its progress
//   TimeoutNow                        a leader that resigns tells a follower to start an election
//   EpochFenced                       the response to a leader that does not know yet that it was replaced
//
// A leader gives each stream a number. What belongs to an older stream or epoch is dropped.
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
  std::vector<BrokerId> voters;  // as configured
};

struct BootstrapResponse {
  uint64_t round = 0;  // of the request
  Voter node;
  bool is_empty = false;
  bool voters_match = false;  // it has the same configured voters
};

struct VoteRequest {
  Candidacy candidacy;
  bool pre_vote = false;  // the voter only reports whether it would grant the vote
};

struct VoteResponse {
  LeaderEpoch epoch = kNoLeaderEpoch;  // of the request
  bool pre_vote = false;
  bool granted = false;
  LeaderEpoch latest_epoch = kNoLeaderEpoch;  // that the voter knows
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
  bool may_vote = false;  // if the leader wants more voters
  LogPosition log;
  std::string machine{};  // as in QuorumOptions
  uint32_t epoch_id = 0;  // of the epoch of its last batch (MetadataLog::epoch_id())
};

struct StreamResponse {
  LeaderEpoch epoch = kNoLeaderEpoch;
  uint64_t stream = 0;
  LogPosition requested;  // as in the request
  bool matches = false;   // the batches follow. Otherwise the follower truncates its log, and sends a new request
  EpochEnd epoch_end;     // where the follower's last epoch ends in the leader's log
  std::optional<SnapshotId> snapshot;  // the follower needs this first
};

struct SnapshotRequest {
  LeaderEpoch epoch = kNoLeaderEpoch;
  SnapshotId snapshot;
  int64_t position = 0;  // in its file
};

struct SnapshotChunk {
  LeaderEpoch epoch = kNoLeaderEpoch;
  SnapshotId snapshot;
  int64_t position = 0;
  int64_t size = 0;  // of the whole file
  Bytes bytes;
};

struct AppendEntriesRequest {
  LeaderEpoch epoch = kNoLeaderEpoch;
  uint64_t stream = 0;
  Offset start;   // the follower's log end when it arrives
  Bytes batches;  // none: a heartbeat
  Offset high_watermark;
  uint64_t leadership_check = 0;  // the newest (core/storage/log/leadership_check.h)
};

// Also sent without a request, when a sync has advanced synced_end.
struct AppendEntriesResponse {
  LeaderEpoch epoch = kNoLeaderEpoch;
  uint64_t stream = 0;
  Offset log_end;
  Offset synced_end;
  uint64_t leadership_check = 0;  // the newest that the follower has received in this epoch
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
