// The rules of the metadata quorum: who founds a cluster, who votes for whom, what is committed, who may become a
// voter. They are functions of small values. They allocate nothing and change nothing but their argument, so a test can
// try them in every order of events (model_check_testing.h). A reason stands at the rule that it is for.
//
// What a rule calls "on the disk" must be there before anybody hears of it.
#pragma once

#include <optional>
#include <span>

#include "core/log/files/leader_epochs.h"
#include "core/raft/voters.h"

namespace ottla {

// --- Founding

// What the voters that the settings name have said to this one.
struct BootstrapState {
  Voter self;
  size_t configured = 1;      // how many voters the settings name, this one among them
  bool is_lowest = true;      // this one has the lowest id of them
  bool joins = false;         // it was told to join a cluster, so it never founds one
  VoterSet reported_empty;        // the others that have said that their directories are empty
  VoterSet confirmed_empty;  // and have said so again, since all of them had said it
};

// Takes up that `other`, a configured voter, has just said that its directory is empty.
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

// What a node has on its disk.
struct PersistentState {
  Voter self;
  Uuid cluster;                        // zero while the log is empty
  LeaderEpoch epoch = kNoLeaderEpoch;  // the latest that it has taken part in
  Voter voted;                         // its vote in that epoch; none yet if the id is kNoBroker
  LogPosition log;
};

// A candidate asks one of the voters that its own log names.
struct Candidacy {
  Uuid cluster;
  Voter asked;
  Voter candidate;
  LeaderEpoch epoch = kNoLeaderEpoch;
  LogPosition log;
};

// Whether the node is one of them. A quorum asks this by id and directory, never by id alone.
bool is_voter(const VoterSet& voters, const Voter& node);
bool has_majority(const VoterSet& voters, std::span<const Voter> those);
// A node may stand for election when its own log names it as a voter.
bool may_campaign(const PersistentState& me, const VoterSet& voters);
// The answer before an election: whether the node would vote for the candidate in a new epoch.
bool grants_pre_vote(const PersistentState& me, const Candidacy& question);
// The answer in an election. The vote must be on the disk before it is told.
bool may_vote(const PersistentState& me, const Candidacy& question);

// --- Following

// Whether the node takes part in this leader's epoch.
bool may_follow(const PersistentState& me, const Uuid& cluster, LeaderEpoch epoch);
// Whether the leader has dropped what the follower lacks, or what would show that their logs differ. `before_start` is
// the epoch of the last batch below the leader's log start, if it knows that.
bool needs_snapshot(const LogPosition& follower, Offset log_start, LeaderEpoch before_start);
// The leader's answer to a follower that tells its position: true if the follower's log is the beginning of the
// leader's. `here` is where the follower's last epoch ends in the leader's log.
bool log_matches(const LogPosition& follower, const EpochEnd& here);
// Where a follower cuts its log if it may not continue; it asks again then. `there` is the leader's `here`, and `own`
// is where that epoch ends in the follower's log. Returns nullopt for an answer to an older question.
std::optional<Offset> truncation_offset(const LogPosition& asked, const LogPosition& now, const EpochEnd& there,
                              const EpochEnd& own);

// --- Leading

struct Leadership {
  Voter self;
  Offset epoch_start;    // of the leader's first batch in its epoch
  Offset committed_end;  // as far as it knows
  Offset voters_start;   // of the latest batch that changes the voters, and its end
  Offset voters_end;
  Offset synced_end;
  Offset log_end;
};

// A node, and up to where its disk has the leader's log, as it said in this epoch.
struct SyncedNode {
  Voter node;
  Offset end;
};

// Up to where the leader may send its log.
Offset sendable_end(const Leadership& leader);
// Up to where the log is committed. `nodes` has the leader itself, too.
Offset committed_end(const Leadership& leader, const VoterSet& voters, std::span<const SyncedNode> nodes);

// --- Changes of voters. A change counts from the moment that it is in the log, committed or not.

// Whether the leader may write that `next` are the voters now.
bool may_change_voters(const Leadership& leader, const VoterSet& next, std::span<const SyncedNode> nodes);
// The voters that the leader should have next, of its own accord; the same ones if nothing is to change. `ready` has
// the nodes that have caught up with it, in the order of their ids. `wanted` is how many voters there should
// be.
VoterSet next_voters(const VoterSet& now, std::span<const Voter> ready, size_t wanted);

}  // namespace ottla
