// What a node knows about elections in every role: its epoch, its vote, and when the next election is due.
#pragma once

#include <algorithm>

#include "core/foundation/base/assert.h"
#include "core/replication/raft/quorum_options.h"
#include "core/replication/raft/voter_history.h"

namespace ottla::raft {

// A vote in an epoch, as quorum-state stores it.
struct Vote {
  LeaderEpoch epoch = kNoLeaderEpoch;
  // The candidate's id is kNoBroker if the node has not voted in this epoch.
  Voter candidate;

  friend bool operator==(const Vote&, const Vote&) = default;
};

// Raft's currentTerm and votedFor. Every change passes through this class, which asserts that the epoch never goes back
// and that the node votes once in an epoch.
class ElectionState {
 public:
  // Returns the epoch in which the node takes part. It is -1 until the node has voted or followed a leader since it
  // started.
  [[nodiscard]] LeaderEpoch epoch() const { return epoch_; }
  // A vote whose write has failed may be on disk anyway. So the node must honor that vote, and writes it again before
  // anything depends on it.
  [[nodiscard]] const Vote& vote() const { return vote_; }
  [[nodiscard]] bool is_vote_durable() const { return is_vote_durable_; }
  // The highest epoch that another node has reported.
  [[nodiscard]] LeaderEpoch reported_epoch() const { return reported_epoch_; }
  [[nodiscard]] LeaderEpoch latest_epoch() const { return std::max(vote_.epoch, reported_epoch_); }

  // Restores the vote that was found on disk at startup.
  void restore(const Vote& vote) {
    OTTLA_ASSERT(epoch_ == kNoLeaderEpoch, epoch_);
    vote_ = vote;
  }

  void on_epoch_reported(LeaderEpoch epoch) { reported_epoch_ = std::max(reported_epoch_, epoch); }

  // Asserts that the epoch does not go back and the node does not vote twice. It runs before and after each write of
  // quorum-state.
  void assert_may_record(const Vote& next) const {
    OTTLA_ASSERT(next.epoch >= vote_.epoch, next.epoch, vote_.epoch);
    const bool has_voted = next.epoch == vote_.epoch && vote_.candidate.id != kNoBroker;
    OTTLA_ASSERT(!has_voted || next.candidate == vote_.candidate, next.epoch, next.candidate.id, vote_.candidate.id);
  }

  void record(const Vote& next, bool is_durable) {
    assert_may_record(next);
    vote_ = next;
    is_vote_durable_ = is_durable;
  }

  // The node takes part in an epoch only when that epoch is on its disk.
  void enter(LeaderEpoch epoch) {
    OTTLA_ASSERT(is_vote_durable_ && epoch == vote_.epoch, epoch, vote_.epoch);
    OTTLA_ASSERT(epoch_ == kNoLeaderEpoch || epoch >= epoch_, epoch, epoch_);
    epoch_ = epoch;
  }

 private:
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  Vote vote_;
  bool is_vote_durable_ = true;
  LeaderEpoch reported_epoch_ = kNoLeaderEpoch;
};

// Decides when a voter starts a pre-vote, and when an observer looks for the leader.
//
// Timeouts are not random. Voters are staggered in the order of their ids, so that they do not split the vote. After an
// election without a winner they wait longer, and further apart.
class ElectionTimer {
 public:
  // Both arguments must outlive the timer.
  ElectionTimer(const QuorumOptions& options, const VoterHistory& history) : options_(options), history_(history) {}

  [[nodiscard]] Instant deadline() const { return deadline_; }

  // Call this when the node has a leader, or has just voted for a candidate.
  void reset(Instant now) { deadline_ = now + options_.election_timeout + stagger(); }
  // Call this when the node knows that there is no leader.
  void expire_soon(Instant now) { deadline_ = now + stagger(); }
  // Call this when the node has sent a round of vote requests.
  void back_off(Instant now) {
    deadline_ = now + kRequestTimeout * (1 << doublings()) + stagger();
    ++round_count_;
  }
  // Call this when an observer has asked who the leader is.
  void poll_again(Instant now) { deadline_ = now + options_.election_timeout / kHeartbeatsPerTimeout; }
  void expire_by(Instant latest) { deadline_ = std::min(deadline_, latest); }
  void postpone(Duration time) { deadline_ = deadline_ + time; }
  void reset_backoff() { round_count_ = 0; }

  // Voters start elections one after the other. This call skips the turn of a leader whose process has exited, so that
  // no voter waits for it. With kNoBroker, nobody is skipped.
  void skip_slot_of(BrokerId node) { skipped_ = node; }
  [[nodiscard]] BrokerId skipped() const { return skipped_; }

 private:
  static constexpr Duration kSlot = Duration::from_ms(50);
  static constexpr int kDoublingsMax = 4;

  [[nodiscard]] int doublings() const { return std::min(round_count_, kDoublingsMax); }
  [[nodiscard]] Duration stagger() const {
    const VoterSet& voters = history_.latest().members.voters;
    const auto before = std::count_if(voters.begin(), voters.end(), [&](const Voter& voter) {
      return voter.id < options_.self && voter.id != skipped_;
    });
    return kSlot * (before << doublings());
  }

  const QuorumOptions& options_;
  const VoterHistory& history_;
  Instant deadline_;
  // The number of rounds of vote requests since the node last had a leader.
  int round_count_ = 0;
  BrokerId skipped_ = kNoBroker;
};

}  // namespace ottla::raft
