// How the quorum gets a leader.
//
// A voter that hears of no leader first asks on trial whether the others would vote for it. Whoever still hears a
// leader says no. So a node that was cut off does not disturb the others when it is back. With a majority behind it,
// the node begins a new epoch, votes for itself, and asks for real.
//
// Voters ask in the order of their ids, some time apart, so that they do not take each other's votes. After an election
// without a winner they wait longer, and further apart.
#include <algorithm>

#include "core/raft/quorum.h"

namespace ottla {

namespace {

constexpr Duration kApart = Duration::from_ms(50);
constexpr int kDoublingsMax = 4;

}  // namespace

PersistentState Quorum::persistent_state() const {
  return {.self = self(), .cluster = {}, .epoch = voted_epoch_, .voted = voted_, .log = position()};
}

// The log notes an epoch with its first batch. Behind a snapshot there may be none yet.
LogPosition Quorum::position() const {
  const Log* own = log();
  if (own == nullptr || own->log_end() == Offset(0)) return {};
  const LeaderEpoch epoch = own->epochs().at(own->log_end() - 1);
  const auto& found = snapshots_.found();
  const bool only_snapshot = epoch == kNoLeaderEpoch && found.has_value() && found->end == own->log_end();
  return {.epoch = only_snapshot ? found->epoch : epoch, .end = own->log_end()};
}

Duration Quorum::turn_to_ask() const {
  const auto before = std::count_if(voters().begin(), voters().end(),
                                    [&](const Voter& voter) { return voter.id < options_.self && voter.id != ended_; });
  return kApart * (before << std::min(elections_, kDoublingsMax));
}

bool Quorum::hears_leader() const {
  if (role_ == Role::leader) return true;
  return leader_ != kNoBroker && now_ < heard_ + options_.election_timeout;
}

void Quorum::elect() {
  if (role_ == Role::leader) {
    if (epoch_begun_ == Offset(0)) begin_epoch();
    return;
  }
  if (log_end() == Offset(0)) {  // it founds a cluster, or waits for a leader
    founding_.self = self();
    if (may_bootstrap(founding_)) return campaign();
  }
  if (is_alone()) return campaign();
  if (now_ < election_at_ || cutting_ || ready_log() == nullptr) return;
  leader_ = kNoBroker;
  if (!may_campaign(persistent_state(), voters())) return look_for_leader();
  role_ = Role::pre_vote;
  ask_for_votes(true, std::max(voted_epoch_, latest_) + 1);
}

// A leader calls the voters. The others have to call it.
void Quorum::look_for_leader() {
  election_at_ = now_ + options_.election_timeout / kCallsPerSilence;
  ask_who_leads();
  if (log_end() == Offset(0)) ask_who_is_empty();
}

void Quorum::ask_who_leads() {
  for (const Voter& voter : voters()) {
    if (voter.id != options_.self) send(voter.id, FindLeaderRequest());
  }
  for (const BrokerId peer : options_.peers) {
    if (peer != options_.self && voters().find(peer) == nullptr) send(peer, FindLeaderRequest());
  }
}

void Quorum::hear(BrokerId from, const FindLeaderRequest&) {
  if (role_ == Role::leader) {
    if (epoch_begun_ > Offset(0)) send(from, BeginQuorumEpoch{.epoch = epoch_});
  } else if (hears_leader() && leader_ != from) {
    send(from, LeaderHint{.leader = leader_});
  } else {
    ask_again(from);
  }
}

// The other node has perhaps just started, and did not hear what it was asked.
void Quorum::ask_again(BrokerId node) {
  if (log_end() == Offset(0)) return ask_whether_empty(node);
  const Voter* voter = voters().find(node);
  if (voter == nullptr || role_ == Role::follower) return;
  const bool pre_vote = role_ == Role::pre_vote;
  ask_for_vote(*voter, pre_vote, pre_vote ? std::max(voted_epoch_, latest_) + 1 : epoch_);
}

void Quorum::hear(BrokerId, const LeaderHint& hint) {
  if (leader_ == kNoBroker && role_ != Role::leader) send(hint.leader, FindLeaderRequest());
}

void Quorum::ask_for_votes(bool pre_vote, LeaderEpoch epoch) {
  election_at_ = now_ + kAnswerWait * (1 << std::min(elections_, kDoublingsMax)) + turn_to_ask();
  ++elections_;
  granted_ = {self()};
  for (const Voter& voter : voters()) {
    if (voter.id != options_.self) ask_for_vote(voter, pre_vote, epoch);
  }
}

void Quorum::ask_for_vote(const Voter& voter, bool pre_vote, LeaderEpoch epoch) {
  send(voter.id,
       VoteRequest{.candidacy = {.cluster = {}, .voter = voter, .candidate = self(), .epoch = epoch, .log = position()},
                   .pre_vote = pre_vote});
}

// Begins a new epoch with a vote for itself. If that vote could not be saved, nothing was written in the epoch, and the
// node votes in it again.
void Quorum::campaign() {
  if (ready_log() == nullptr) return;
  if (voted_epoch_.value() >= INT32_MAX - kEpochJump - 1) return fail("the epochs are used up");
  const LeaderEpoch last = std::max({voted_epoch_, latest_, LeaderEpoch(0)});
  const bool again = !vote_is_saved_ && voted_ == self() && voted_epoch_ == last;
  save_ballot(Saving::campaign, again ? last : last + 1, self(), options_.self);
}

void Quorum::save_ballot(Saving why, LeaderEpoch epoch, const Voter& voted, BrokerId peer) {
  saving_ = {.why = why, .epoch = epoch, .voted = voted, .peer = peer};
  // A node that is alone has won with its own vote.
  const bool is_known = why == Saving::follow || (why == Saving::campaign && voters().count() <= 1);
  job_ = jobs_.start(std::make_unique<VoteSave>(directory_.disk, metadata_partition().text(), folder_is_new_,
                                                QuorumState{.epoch = epoch,
                                                            .leader = is_known ? peer : kNoBroker,
                                                            .voted = voted.id,
                                                            .voted_directory = voted.directory,
                                                            .voters = {}}));
}

void Quorum::ballot_saved(const VoteSave& job) {
  vote_is_saved_ = !job.error().has_value();
  if (vote_is_saved_) {
    folder_is_new_ = false;
    return ballot_is_saved();
  }
  voted_epoch_ = saving_.epoch;
  voted_ = saving_.voted;
  sink_.warn("cannot save the vote for a new epoch", {{"error", describe(*job.error(), kQuorumStateFile)}});
  retry_later();
}

void Quorum::ballot_is_saved() {
  voted_epoch_ = epoch_ = saving_.epoch;
  voted_ = saving_.voted;
  switch (saving_.why) {
    case Saving::campaign:
      role_ = Role::candidate;
      if (voters().count() <= 1) return lead();  // alone, or the founder
      return ask_for_votes(false, epoch_);
    case Saving::vote:
      return send(saving_.peer,
                  VoteResponse{.epoch = epoch_, .pre_vote = false, .granted = true, .latest_epoch = epoch_});
    case Saving::follow: return follow(saving_.peer, epoch_);
  }
}

void Quorum::step_down() {
  if (role_ == Role::leader) {
    sink_.info("does not lead the metadata quorum any more", {{"epoch", epoch_.value()}});
    followed_ = kNoBroker;
  }
  role_ = Role::follower;
  leader_ = kNoBroker;
  leads_ = false;
  epoch_begun_ = Offset(0);
  followers_.clear();
  resigns_until_ = now_;
  stream_ = 0;
  leader_committed_ = Offset(0);
}

void Quorum::hear(BrokerId from, const VoteRequest& asked) {
  const Candidacy& question = asked.candidacy;
  const auto answer = [&](bool granted) {
    send(from, VoteResponse{.epoch = question.epoch,
                            .pre_vote = asked.pre_vote,
                            .granted = granted,
                            .latest_epoch = std::max(voted_epoch_, latest_)});
  };
  if (leader_ == from) leader_ = kNoBroker;  // who asks for votes does not lead any more
  // The node may have been removed from the voters, and not know that yet. Then no leader calls it.
  if (asked.pre_vote && hears_leader()) hear(from, FindLeaderRequest());
  if (asked.pre_vote) return answer(!hears_leader() && grants_pre_vote(persistent_state(), question));
  if (!grants_vote(persistent_state(), question)) return answer(false);
  if (vote_is_saved_ && question.epoch == voted_epoch_ && voted_ == question.candidate) return answer(true);
  step_down();
  election_at_ = now_ + options_.election_timeout + turn_to_ask();
  save_ballot(Saving::vote, question.epoch, question.candidate, from);
}

void Quorum::hear(BrokerId from, const VoteResponse& vote) {
  latest_ = std::max(latest_, vote.latest_epoch);
  const Voter* voter = voters().find(from);
  const bool is_answer = vote.pre_vote ? role_ == Role::pre_vote : role_ == Role::candidate && vote.epoch == epoch_;
  if (!vote.granted || voter == nullptr || !is_answer) return;
  granted_.put(*voter);
  if (!has_majority(voters(), granted_)) return;
  role_ == Role::pre_vote ? campaign() : lead();
}

void Quorum::hear(BrokerId, const EpochFenced& outdated) {
  latest_ = std::max(latest_, outdated.latest_epoch);
  if (latest_ <= epoch_ || role_ == Role::follower) return;
  step_down();
  election_at_ = now_ + turn_to_ask();
}

bool Quorum::has_lost_majority() const {
  VoterSet there = voters();
  for (const BrokerId id : gone_) there.remove(id);
  return !there.empty() && !has_majority(voters(), there);
}

void Quorum::on_peer_exited(BrokerId peer) {
  std::erase(gone_, peer);
  gone_.push_back(peer);
  for (Follower& follower : followers_) {
    if (follower.node.id == peer) follower.stream = 0;
  }
  if (role_ != Role::follower || leader_ != peer) return;
  leader_ = kNoBroker;
  ended_ = peer;
  election_at_ = now_ + turn_to_ask();
}

}  // namespace ottla
