// The safety rules of the metadata quorum: who bootstraps a cluster, who votes for whom, what is committed, who may
// become a voter. They are functions of small values. They allocate nothing and change nothing but their argument, so a
// model checker can run them in every order of events (model_check_testing.h). rules.cc has the reason for each rule.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "core/replication/raft/voters.h"
#include "core/storage/log/files/leader_epochs.h"

namespace ottla {

// --- Bootstrap

// What the configured voters have reported to this one.
struct BootstrapState {
  Voter self;
  size_t configured = 1;     // the number of configured voters, this one included
  bool is_lowest = true;     // this one has the lowest id of them
  bool joins = false;        // it is configured to join a cluster, so it never bootstraps one
  VoterSet reported_empty;   // the others that have reported an empty log
  VoterSet confirmed_empty;  // and have done so again, after all of them had reported
};

// Records that `other`, a configured voter, has just reported an empty log.
void record_empty(BootstrapState& bootstrap, const Voter& other);
// True when the node may write the first batch of a new cluster. Its own log is empty.
bool may_bootstrap(const BootstrapState& bootstrap);
// The voters that the first batch names.
VoterSet first_voters(const BootstrapState& bootstrap);

// --- Votes

// Where a log ends, and the epoch of its last batch. Logs of one cluster that have the same position are equal.
struct LogPosition {
  LeaderEpoch epoch = kNoLeaderEpoch;
  Offset end;

  friend constexpr auto operator<=>(const LogPosition&, const LogPosition&) = default;
};

// What a node has on its disk. It must be there before any message depends on it.
struct PersistentState {
  Voter self;
  Uuid cluster;                        // zero while the log is empty
  LeaderEpoch epoch = kNoLeaderEpoch;  // the latest that it has taken part in
  Voter voted;                         // its vote in that epoch; none yet if the id is kNoBroker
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

// Whether the node is one of them. The quorum compares id and directory, never by id alone.
bool is_voter(const VoterSet& voters, const Voter& node);
bool has_majority(const VoterSet& voters, std::span<const Voter> supporters);
// A node may stand for election when its own log names it as a voter.
bool can_start_election(const PersistentState& me, const VoterSet& voters);
// The response to a pre-vote: whether the node would vote for the candidate in a new epoch.
bool grants_pre_vote(const PersistentState& me, const Candidacy& candidacy);
// The response to a vote request. The vote must be on the disk before it is sent.
bool grants_vote(const PersistentState& me, const Candidacy& candidacy);

// --- Following

// Whether the node takes part in this leader's epoch.
bool may_follow(const PersistentState& me, const Uuid& cluster, LeaderEpoch epoch);
// Whether the leader has dropped what the follower lacks, or what would show that their logs diverge. `before_start` is
// the epoch of the last batch below the leader's log start, if it knows that.
bool needs_snapshot(const LogPosition& follower, Offset log_start, LeaderEpoch before_start);
// True if the follower's log is a prefix of the leader's. `leader_end` is where the follower's last epoch ends in the
// leader's log.
bool log_matches(const LogPosition& follower, const EpochEnd& leader_end);
// Whether the follower's last epoch and the leader's epoch of that number are different ones. An id is 0 if it is not
// known (MetadataLog::epoch_id()).
bool is_reused_epoch(uint32_t leader_epoch_id, uint32_t follower_epoch_id);
// Where a follower truncates a log that does not match; it sends a new request then. `leader_end` is from the leader's
// response, and `own_end` is where that epoch ends in the follower's log. Returns nullopt for the response to an older
// request.
std::optional<Offset> truncation_offset(const LogPosition& requested, const LogPosition& now,
                                        const EpochEnd& leader_end, const EpochEnd& own_end);
// Whether the follower may truncate its log to `end`. If not, it stops.
bool may_truncate_to(Offset end, Offset committed_end);

// --- Leading

struct Leadership {
  Voter self;
  Offset epoch_start;  // of the leader's first batch in its epoch
  Offset high_watermark;
  Offset voters_start;  // of the latest batch that changes the voters, and its end
  Offset voters_end;
  Offset synced_end;
  Offset log_end;
};

// A node, and up to where its disk has the leader's log, as it has reported in this epoch.
struct SyncedNode {
  Voter node;
  Offset end;
};

// Up to where the leader may send its log.
Offset sendable_end(const Leadership& leader);
// The new high watermark. `nodes` has the leader itself, too.
Offset majority_high_watermark(const Leadership& leader, const VoterSet& voters, std::span<const SyncedNode> nodes);

// --- Changes of voters. A change counts from the moment that it is in the log, committed or not.

// Whether the leader may write that `next` are the voters now.
bool may_change_voters(const Leadership& leader, const VoterSet& next, std::span<const SyncedNode> nodes);
// The voters that the leader should have next, without an operator's request; the same ones if nothing is to change.
// `ready` has the nodes that have caught up with it, in the order of their ids. `wanted` is how many voters there
// should be.
VoterSet next_voters(const VoterSet& now, std::span<const Voter> ready, size_t wanted);

}  // namespace ottla
