// How the voters change while the cluster runs. The leader adds nodes as soon as they have caught up, as long as there
// are fewer voters than wanted, and replaces the directory of a voter that came back with a new disk. People may add
// and remove voters (administration.h). rules.h has the conditions; each change is one batch of the log.
#include <algorithm>

#include "core/model/limits.h"
#include "core/raft/quorum.h"

namespace ottla {

namespace {

constexpr Duration kHandOverMax = Duration::from_ms(500);  // the log takes nothing for so long
constexpr Duration kAskAgain = Duration::from_ms(100);
constexpr Duration kForgetAfter = Duration::from_s(300);  // as Kafka does

}  // namespace

// Called at every announcement.
void Quorum::watch_followers() {
  // The leader calls nodes that it does not hear, because they may not know who leads. An observer that stays away for
  // long is forgotten: when it comes back, it looks for the leader itself.
  std::erase_if(followers_,
                [&](const Follower& one) { return !voters().has(one.node) && now_ >= one.heard + kForgetAfter; });
  for (Follower& follower : followers_) follower.goal = log_end();
}

// Whether the node follows this leader, has no vote, and may get one without being asked for.
bool Quorum::is_candidate(const Follower& follower) const {
  const QuorumMembers& members = history_.latest().members;
  return !members.voters.has(follower.node) && follower.may_vote && is_there(follower) &&
         !members.removed.has(follower.node);
}

// The next change that the leader makes for these candidates; the latest members if there is none.
QuorumMembers Quorum::planned_members(std::span<const Voter> candidates) const {
  const QuorumMembers& now = history_.latest().members;
  QuorumMembers next = now;
  // A node whose old directory was removed comes first, however many voters there are.
  for (const Voter& node : candidates) {
    if (now.replaced.find(node.id) == nullptr) continue;
    next.voters = next_voters(now.voters, std::span(&node, 1), now.voters.count() + 1);
    if (next.voters != now.voters) return next;
  }
  next.voters = next_voters(now.voters, candidates, options_.voters_wanted);
  if (next.voters.count() > now.voters.count()) next.replaced = {};  // others have taken their places
  for (const Voter& voter : now.voters) {
    if (next.voters.find(voter.id) == nullptr && !next.replaced.is_full()) next.replaced.put(voter);
  }
  return next;
}

// Another candidate counts while it catches up, because one voter becomes three only with two of them. One that lags
// for long does not, or it would keep this node fenced.
bool Quorum::is_becoming_voter(BrokerId node) const {
  if (node == options_.self) return false;
  const auto follower = std::ranges::find(followers_, node, [](const Follower& one) { return one.node.id; });
  if (follower == followers_.end() || !is_there(*follower)) return true;  // its directory is not known yet
  if (!is_candidate(*follower)) return false;
  std::vector<Voter> candidates;
  for (const Follower& one : followers_) {
    const bool counts = one.node.id == node || now_ < one.caught_up + options_.election_timeout;
    if (counts && is_candidate(one)) candidates.push_back(one.node);
  }
  return planned_members(candidates).voters != voters();
}

bool Quorum::may_change_to(const VoterSet& next) const {
  std::array<SyncedNode, limits::kQuorumVotersMax + 1> nodes{{{.node = self(), .end = durable_end()}}};
  size_t count = 1;
  for (const Follower& follower : followers_) {
    // What a node had counts here only while it is there: its disk may be gone since.
    if (is_there(follower) && next.has(follower.node))
      nodes[count++] = {.node = follower.node, .end = follower.synced_end};
  }
  return may_change_voters(leadership(), next, std::span(nodes).first(count));
}

// The moment must be right: a majority of the next voters has the whole log.
void Quorum::change_voters() {
  if (!leads_) return;
  candidates_.clear();
  for (const Follower& follower : followers_) {
    if (follower.synced_end >= follower.goal && is_candidate(follower)) candidates_.push_back(follower.node);
  }
  if (candidates_.empty()) return;
  const QuorumMembers next = planned_members(candidates_);
  if (next.voters != voters() && may_change_to(next.voters)) (void)write_members(next);
}

// Who becomes a voter is not among those that were removed or replaced any more.
bool Quorum::write_members(QuorumMembers next) {
  for (const Voter& voter : next.voters) {
    next.removed.remove(voter.id);
    next.replaced.remove(voter.id);
  }
  Log* log = ready_log();
  if (log == nullptr) return false;
  const auto appended = log->append_as_leader({.batch = voters_batch(next, epoch_, wall_, builder_),
                                               .epoch = epoch_,
                                               .origin = BatchOrigin::coordinator,
                                               .max_timestamp = wall_,
                                               .now = wall_});
  if (!appended.ok()) return false;
  std::string ids;
  for (const Voter& voter : next.voters) ids += (ids.empty() ? "" : ", ") + std::to_string(voter.id.value());
  sink_.info("changes the voters of the metadata quorum", {{"voters", ids}});
  history_.add({.start = appended->first_offset, .end = appended->last_offset + 1, .members = next});
  return true;
}

// --- What people ask

std::vector<QuorumNode> Quorum::nodes() const {
  std::vector<QuorumNode> nodes;
  if (role_ != Role::leader) return nodes;
  for (const Voter& voter : voters()) {
    nodes.push_back({.node = voter, .is_voter = true});
    if (voter == self()) nodes.back() = {voter, true, log_end(), wall_, wall_};
  }
  for (const Follower& follower : followers_) {
    const Offset end = follower.heard_at == Timestamp::none() ? Offset(-1) : follower.synced_end;
    const QuorumNode known{follower.node, voters().has(follower.node), end, follower.heard_at, follower.caught_up_at};
    const auto at =
        std::find_if(nodes.begin(), nodes.end(), [&](const QuorumNode& one) { return one.node.id >= known.node.id; });
    if (known.is_voter) {
      *at = known;
    } else {
      nodes.insert(at, known);
    }
  }
  return nodes;
}

VoterChange Quorum::add_voter(const Voter& node) {
  if (!leads_) return VoterChange::not_leader;
  if (voters().has(node)) return VoterChange::no_change;
  if (voters().find(node.id) != nullptr) return VoterChange::other_directory;
  const auto follower =
      std::find_if(followers_.begin(), followers_.end(), [&](const Follower& one) { return one.node == node; });
  if (follower == followers_.end() || !is_there(*follower)) return VoterChange::unreachable;
  if (!follower->may_vote) return VoterChange::not_eligible;
  if (voters().is_full()) return VoterChange::too_many;
  QuorumMembers next = history_.latest().members;
  if (!is_alone()) {
    next.voters.put(node);
  } else if (next.removed.has(node)) {
    next.removed.remove(node.id);
  } else {
    return VoterChange::awaits_third_voter;
  }
  if (!may_change_to(next.voters) || !write_members(next)) return VoterChange::retry_later;
  return is_alone() ? VoterChange::awaits_third_voter : VoterChange::written;
}

// The log notes who was removed, so that no leader makes it a voter again by itself. The node need not hear of it.
VoterChange Quorum::remove_voter(const Voter& voter) {
  if (!leads_) return VoterChange::not_leader;
  if (!voters().has(voter)) return VoterChange::no_change;
  if (is_alone()) return VoterChange::last_voter;
  if (voter == self()) {
    resign();
    return VoterChange::retry_later;
  }
  QuorumMembers next = history_.latest().members;
  next.voters.remove(voter.id);
  if (next.removed.is_full()) {
    // One of the removed nodes has to be forgotten. Whoever is not there is probably gone for good, while a node that
    // is there would become a voter again.
    const auto is_gone = [&](const Voter& node) {
      return std::none_of(followers_.begin(), followers_.end(),
                          [&](const Follower& one) { return one.node == node && is_there(one); });
    };
    const Voter* gone = std::find_if(next.removed.begin(), next.removed.end(), is_gone);
    next.removed.remove((gone == next.removed.end() ? next.removed.begin() : gone)->id);
  }
  next.removed.put(voter);
  return may_change_to(next.voters) && write_members(next) ? VoterChange::written : VoterChange::retry_later;
}

// --- Handing over

void Quorum::resign() {
  const auto can_follow = [&](const Follower& one) { return is_there(one) && voters().has(one.node); };
  if (role_ != Role::leader || now_ < resigns_until_) return;
  if (std::any_of(followers_.begin(), followers_.end(), can_follow)) resigns_until_ = now_ + kHandOverMax;
}

// The log takes nothing meanwhile, so that one of the voters soon has all of it, and can win.
void Quorum::hand_over() {
  if (now_ >= resigns_until_ || now_ < hand_over_at_) return;
  for (const Follower& follower : followers_) {
    if (!is_there(follower) || follower.synced_end != log_end() || !voters().has(follower.node)) continue;
    hand_over_at_ = now_ + kAskAgain;
    return send(follower.node.id, TimeoutNow{.epoch = epoch_});
  }
}

void Quorum::hear(BrokerId from, const TimeoutNow& asked) {
  if (from != leader_ || asked.epoch != epoch_ || role_ != Role::follower || cutting_) return;
  if (!may_campaign(persistent_state(), voters())) return;
  leader_ = kNoBroker;  // nobody leads the next epoch yet
  campaign();
}

}  // namespace ottla
