// The safety rules of the metadata quorum: who bootstraps a cluster, who votes for whom, what is committed, who may
// become a voter. They are functions of small values. They allocate nothing and change nothing but their argument, so a
// model checker can run them in every order of events (tests/model_check_testing.h). rules.cc has the reason for each
// rule.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "core/replication/raft/voters.h"
#include "core/storage/log/files/leader_epochs.h"

namespace ottla {

// --- Bootstrap

// What a node knows when it decides whether to bootstrap a new cluster.
struct BootstrapState {
  Voter self;
  // The number of configured voters, including this node.
  size_t configured = 1;
  // True if this node has the lowest id of the configured voters.
  bool is_lowest = true;
  // A node that is configured to join a cluster never bootstraps one.
  bool joins = false;
  // The other voters that have reported an empty log.
  VoterSet reported_empty;
  // The voters that have reported an empty log a second time, after all had reported once.
  VoterSet confirmed_empty;
};

// Records that `other`, a configured voter, has just reported an empty log.
void record_empty(BootstrapState& bootstrap, const Voter& other);
// Whether the node may write the first batch of a new cluster. Its own log must be empty.
bool may_bootstrap(const BootstrapState& bootstrap);
// Returns the voters that the first batch of a new cluster names.
VoterSet first_voters(const BootstrapState& bootstrap);

// --- Votes

// Where a log ends, and the epoch of its last batch. Two logs of one cluster are equal if their positions are.
struct LogPosition {
  LeaderEpoch epoch = kNoLeaderEpoch;
  Offset end;

  friend constexpr auto operator<=>(const LogPosition&, const LogPosition&) = default;
};

// The state that a node keeps on disk. It must be durable before the node sends any message that depends on it.
struct PersistentState {
  Voter self;
  // The cluster id is zero while the log is empty.
  Uuid cluster;
  // The latest epoch in which the node has taken part.
  LeaderEpoch epoch = kNoLeaderEpoch;
  // The node's vote in its latest epoch. The id is kNoBroker if it has not voted yet.
  Voter voted;
  LogPosition log;
};

// What a candidate sends to one of the voters that its own log names.
struct Candidacy {
  Uuid cluster;
  Voter voter;
  Voter candidate;
  LeaderEpoch epoch = kNoLeaderEpoch;
  LogPosition log;
};

// Whether the node is one of the voters. Both its id and its directory must match.
bool is_voter(const VoterSet& voters, const Voter& node);
bool has_majority(const VoterSet& voters, std::span<const Voter> supporters);
// A node may stand for election when its own log names it as a voter.
bool can_start_election(const PersistentState& me, const VoterSet& voters);
// Whether the node grants a pre-vote, which means that it would vote for the candidate in a new epoch.
bool grants_pre_vote(const PersistentState& me, const Candidacy& candidacy);
// Whether the node grants its vote. The vote must be on disk before the response is sent.
bool grants_vote(const PersistentState& me, const Candidacy& candidacy);

// --- Following

// Whether the node may follow a leader of this cluster and epoch.
bool may_follow(const PersistentState& me, const Uuid& cluster, LeaderEpoch epoch);
// Whether the follower needs a snapshot, because the leader has dropped records that the follower lacks, or that would
// show whether their logs diverge. `before_start` is the epoch of the last batch below the leader's log start, if the
// leader knows it.
bool needs_snapshot(const LogPosition& follower, Offset log_start, LeaderEpoch before_start);
// True if the follower's log is a prefix of the leader's. `leader_end` is where the follower's last epoch ends in the
// leader's log.
bool log_matches(const LogPosition& follower, const EpochEnd& leader_end);
// Whether the follower's last epoch has the number of one of the leader's epochs, but began with a different batch. The
// arguments are from MetadataLog::epoch_id(), and are 0 if unknown.
bool is_reused_epoch(uint32_t leader_epoch_id, uint32_t follower_epoch_id);
// Returns the offset to which a follower truncates a log that does not match, before it sends a new request.
// `leader_end` is from the leader's response, and `own_end` is where that epoch ends in the follower's log. Returns
// nullopt for the response to an older request.
std::optional<Offset> truncation_offset(const LogPosition& requested, const LogPosition& now,
                                        const EpochEnd& leader_end, const EpochEnd& own_end);
// Whether the follower may truncate its log to `end`. A follower stops rather than truncate committed records.
bool may_truncate_to(Offset end, Offset committed_end);

// --- Leading

struct Leadership {
  Voter self;
  // The offset of the leader's first batch in its epoch.
  Offset epoch_start;
  Offset high_watermark;
  // The start and the end of the latest batch that changes the voters.
  Offset voters_start;
  Offset voters_end;
  Offset synced_end;
  Offset log_end;
};

// A node, and the offset up to which it has synced the leader's log, as reported in this epoch.
struct SyncedNode {
  Voter node;
  Offset end;
};

// Returns the offset up to which the leader may send its log.
Offset sendable_end(const Leadership& leader);
// Returns the new high watermark. `nodes` must include the leader itself.
Offset majority_high_watermark(const Leadership& leader, const VoterSet& voters, std::span<const SyncedNode> nodes);

// --- Changes of voters. A change counts from the moment that it is in the log, committed or not.

// Whether the leader may now append a change that makes `next` the voters.
bool may_change_voters(const Leadership& leader, const VoterSet& next, std::span<const SyncedNode> nodes);
// Returns the voters after the next automatic change, or the current voters if no change is needed. `ready` has the
// nodes that have caught up with the leader, sorted by id. `wanted` is the target number of voters.
VoterSet next_voters(const VoterSet& now, std::span<const Voter> ready, size_t wanted);

}  // namespace ottla
