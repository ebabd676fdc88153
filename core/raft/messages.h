// What the nodes of the metadata quorum say to each other. The host carries it: in order between two nodes, or not at
// all. Any message may get lost, because whoever gets no answer asks again.
//
//   BootstrapRequest, BootstrapResponse the founder asks whether all are empty
//   VoteRequest, VoteResponse        a node asks for votes, first on trial
//   FindLeaderRequest, LeaderHint       a node that nobody calls looks for the leader
//   BeginQuorumEpoch               a leader asks a node to follow it
//   StreamRequest, StreamResponse    a follower tells where its log ends, until it is the beginning of the leader's
//   SnapshotRequest, SnapshotChunk   it gets a snapshot first, if the leader has dropped what it lacks
//   Push, Progress                   from then on the leader sends batches, and the follower says what it has
//   TimeoutNow                         a leader that resigns asks a follower to be elected
//   EpochFenced                    the answer to a leader that does not know yet that it was replaced
//
// A leader gives each stream a number. What belongs to an older stream or epoch is dropped.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "core/base/bytes.h"
#include "core/raft/rules.h"
#include "core/raft/snapshot_file.h"

namespace ottla {

struct BootstrapRequest {
  uint64_t round = 0;
  std::vector<BrokerId> voters;  // as the settings name them
};

struct BootstrapResponse {
  uint64_t round = 0;  // of the question
  Voter node;
  bool is_empty = false;
  bool voters_match = false;  // its settings name the same voters
};

struct VoteRequest {
  Candidacy question;
  bool pre_vote = false;  // would the node vote so? Nobody votes yet
};

struct VoteResponse {
  LeaderEpoch epoch = kNoLeaderEpoch;  // of the question
  bool pre_vote = false;
  bool granted = false;
  LeaderEpoch latest = kNoLeaderEpoch;  // that the voter knows
};

struct FindLeaderRequest {};

struct LeaderHint {
  BrokerId leader = kNoBroker;
};

struct BeginQuorumEpoch {
  LeaderEpoch epoch = kNoLeaderEpoch;
};

struct EpochFenced {
  LeaderEpoch latest = kNoLeaderEpoch;
};

struct StreamRequest {
  LeaderEpoch epoch = kNoLeaderEpoch;
  Voter node;
  bool may_vote = false;  // if the leader wants more voters
  LogPosition log;
};

struct StreamResponse {
  LeaderEpoch epoch = kNoLeaderEpoch;
  uint64_t stream = 0;
  LogPosition asked;                   // as in the request
  bool matches = false;              // the batches follow. Otherwise the follower cuts its log, and asks again
  EpochEnd here;                       // where the follower's last epoch ends in the leader's log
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
  Bytes batches;  // none: the leader lives, and wants to hear the same
  Offset committed_end;
  uint64_t question = 0;  // the newest (core/log/leadership_check.h)
};

struct AppendEntriesResponse {
  LeaderEpoch epoch = kNoLeaderEpoch;
  uint64_t stream = 0;
  Offset log_end;
  Offset synced_end;
  uint64_t answered = 0;  // the newest question that the follower has heard in this epoch
};

struct TimeoutNow {
  LeaderEpoch epoch = kNoLeaderEpoch;
};

using QuorumMessage = std::variant<BootstrapRequest, BootstrapResponse, TimeoutNow, VoteRequest, VoteResponse,
                                   FindLeaderRequest, LeaderHint, BeginQuorumEpoch, EpochFenced, StreamRequest,
                                   StreamResponse, SnapshotRequest, SnapshotChunk, AppendEntriesRequest, AppendEntriesResponse>;

struct QuorumEnvelope {
  BrokerId to = kNoBroker;
  QuorumMessage message;
};

}  // namespace ottla
