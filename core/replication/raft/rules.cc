#include "core/replication/raft/rules.h"

#include <algorithm>

namespace ottla {

// --- Bootstrap

void record_empty(BootstrapState& bootstrap, const Voter& other) {
  if (!bootstrap.reported_empty.has(other)) {
    bootstrap.reported_empty.put(other);
    bootstrap.confirmed_empty = {};
  } else if (bootstrap.reported_empty.count() + 1 == bootstrap.configured) {
    bootstrap.confirmed_empty.put(other);
  }
}

// All must be empty: two voters of three that have lost their disks would otherwise bootstrap a second cluster beside
// the third one's.
//
// All must report it twice. Between the two rounds there was a moment at which no log of an earlier cluster was left.
// After one round, the node that responded first may have got such a log since.
//
// A node that is configured alone has nobody to ask. Once others have joined it, it is restarted as a joining node,
// like them: it may come back with an empty disk.
bool may_bootstrap(const BootstrapState& bootstrap) {
  if (bootstrap.joins) return false;
  const size_t empty = bootstrap.reported_empty.count() + 1;
  if (!bootstrap.is_lowest || empty != bootstrap.configured) return false;
  return bootstrap.confirmed_empty == bootstrap.reported_empty;
}

// Two voters stop when either of them does. So of two configured ones only the bootstrapping node votes: see
// next_voters().
VoterSet first_voters(const BootstrapState& bootstrap) {
  return bootstrap.configured == 2 ? VoterSet{bootstrap.self} : bootstrap.reported_empty.with(bootstrap.self);
}

// --- Votes

bool is_voter(const VoterSet& voters, const Voter& node) { return voters.has(node); }

bool has_majority(const VoterSet& voters, std::span<const Voter> supporters) {
  const auto count = std::count_if(supporters.begin(), supporters.end(),
                                   [&](const Voter& supporter) { return is_voter(voters, supporter); });
  return static_cast<size_t>(count) > voters.count() / 2;
}

bool can_start_election(const PersistentState& me, const VoterSet& voters) {
  return me.log.end > Offset(0) && is_voter(voters, me.self);
}

// The candidate's log names the voters. The voter's own log may be older, and is not consulted. It may even be empty:
// until the first batch is replicated only the bootstrapping node has it, and if that node restarts, it needs the
// others' votes.
bool grants_pre_vote(const PersistentState& me, const Candidacy& candidacy) {
  if (!is_voter(VoterSet{candidacy.voter}, me.self)) return false;
  if (me.log.end == Offset(0)) return true;
  return candidacy.cluster == me.cluster && candidacy.log >= me.log;
}

bool grants_vote(const PersistentState& me, const Candidacy& candidacy) {
  if (!grants_pre_vote(me, candidacy)) return false;
  const bool is_free = me.voted.id == kNoBroker || me.voted == candidacy.candidate;
  return candidacy.epoch > me.epoch || (candidacy.epoch == me.epoch && is_free);
}

// --- Following

bool may_follow(const PersistentState& me, const Uuid& cluster, LeaderEpoch epoch) {
  return epoch >= me.epoch && (me.log.end == Offset(0) || cluster == me.cluster);
}

bool needs_snapshot(const LogPosition& follower, Offset log_start, LeaderEpoch before_start) {
  if (follower.end != log_start) return follower.end < log_start;
  return log_start > Offset(0) && follower.epoch != before_start;
}

bool log_matches(const LogPosition& follower, const EpochEnd& leader_end) {
  return follower.end == Offset(0) || (leader_end.epoch == follower.epoch && leader_end.end_offset >= follower.end);
}

// Voters that have forgotten an epoch may elect a second leader in it.
bool is_reused_epoch(uint32_t leader_epoch_id, uint32_t follower_epoch_id) {
  return leader_epoch_id != 0 && follower_epoch_id != 0 && leader_epoch_id != follower_epoch_id;
}

// Only what diverges is truncated: the leader may count the rest already. The response to an older request may come
// from before the leader wrote what the follower has acknowledged since.
std::optional<Offset> truncation_offset(const LogPosition& requested, const LogPosition& now,
                                        const EpochEnd& leader_end, const EpochEnd& own_end) {
  if (requested != now) return std::nullopt;
  return std::max(Offset(0), std::min(leader_end.end_offset, own_end.end_offset));
}

// Only uncommitted records may diverge. If more do, the voters that have elected this leader have forgotten some.
bool may_truncate_to(Offset end, Offset committed_end) { return end >= committed_end; }

// --- Leading

// Other batches may go out before they are on the leader's own disk. But if the leader lost a change of voters that
// others have, it would go on with the old voters, and they with the new ones.
Offset sendable_end(const Leadership& leader) {
  return leader.voters_end <= leader.synced_end ? leader.log_end : leader.voters_start;
}

// The log is committed up to an offset if a majority has it, and its last batch is of the leader's own epoch. Older
// batches count only below such a one: until then a node may be elected whose log is newer and lacks them (figure 8 of
// the Raft paper).
//
// Nothing counts while a change of voters is not on the leader's own disk. Two new voters may have a batch that the
// leader has not synced. If it restarted now, it would lose that batch and the change, and lead with the old voters.
Offset majority_high_watermark(const Leadership& leader, const VoterSet& voters, std::span<const SyncedNode> nodes) {
  Offset committed = leader.high_watermark;
  if (leader.voters_end > leader.synced_end) return committed;
  for (const SyncedNode& candidate : nodes) {
    if (candidate.end <= committed) continue;
    if (candidate.end <= leader.epoch_start) continue;
    size_t count = 0;
    for (const SyncedNode& node : nodes) count += node.end >= candidate.end && is_voter(voters, node.node) ? 1 : 0;
    if (count > voters.count() / 2) committed = candidate.end;
  }
  return committed;
}

// --- Changes of voters

// One change at a time, and none before the leader has committed in its epoch: until then a change that an earlier
// leader wrote may still win.
//
// A majority of those who will decide must have all that the leader has. Without them nobody could take the change
// back.
//
// A leader does not remove itself. If it stopped before the others had the change, nobody could be elected: it would be
// no voter any more, and their logs would be too short for its vote. It transfers the leadership first.
bool may_change_voters(const Leadership& leader, const VoterSet& next, std::span<const SyncedNode> nodes) {
  if (leader.high_watermark < leader.voters_end) return false;
  if (leader.high_watermark <= leader.epoch_start) return false;
  if (!is_voter(next, leader.self)) return false;
  size_t count = 0;
  for (const SyncedNode& node : nodes) count += node.end == leader.log_end && is_voter(next, node.node) ? 1 : 0;
  return count > next.count() / 2;
}

// One voter becomes three at once, never two. Two voters stop when either of them does, and for good when its disk is
// lost: a node that joins would put the other one at risk. This step is safe without a joint consensus because a single
// voter decides alone: any node that can be elected after it has the change from this voter, and all that came before.
// From three on, it is one voter at a time.
//
// When a voter comes back with a new disk, its old directory leaves by one change, and the new one comes by the next.
// The old one may have voted for a node that does not know yet that it is elected.
VoterSet next_voters(const VoterSet& now, std::span<const Voter> ready, size_t wanted) {
  for (const Voter& node : ready) {
    const Voter* before = now.find(node.id);
    if (before == nullptr || is_voter(now, node)) continue;
    return now.without(node.id);
  }
  VoterSet next = now;
  for (const Voter& node : ready) {
    if (now.find(node.id) != nullptr || next.count() >= wanted || next.is_full()) continue;
    next.put(node);
    if (now.count() > 1 || next.count() == 3) return next;
  }
  return now;
}

}  // namespace ottla
