// What the leader does: it begins its epoch, sends the log to its followers, and commits what a majority has on disk.
#include <algorithm>
#include <array>
#include <functional>

#include "core/model/limits.h"
#include "core/raft/quorum.h"

namespace ottla {

namespace {

constexpr size_t kWindow = limits::kMiB;  // sent to a follower that has not said that it has everything

}  // namespace

void Quorum::lead() {
  role_ = Role::leader;
  leader_ = kNoBroker;
  elections_ = 0;
  epoch_begun_ = Offset(0);
  followers_.clear();
  ++question_;  // nobody answers those of an earlier epoch any more
  begin_epoch();
}

void Quorum::begin_epoch() {
  Log* log = ready_log();
  if (log == nullptr) return;
  const bool founds = log->log_end() == Offset(0);
  const VoterSet all = founds ? first_voters(founding_) : voters();
  const Bytes batch = epoch_start_batch(
      {.leader = self(), .voters = all, .granted = founds ? VoterSet{self()} : granted_, .with_voters = founds}, epoch_,
      wall_, builder_);
  const auto appended = log->append_as_leader(
      {.batch = batch, .epoch = epoch_, .origin = BatchOrigin::coordinator, .max_timestamp = wall_, .now = wall_});
  if (!appended.ok()) {
    sink_.warn("cannot begin a new epoch", {{"error", text(appended.error().code())}});
    return retry_later();
  }
  epoch_start_ = appended->first_offset;
  epoch_begun_ = appended->last_offset + 1;
  if (founds) history_.add({.start = epoch_start_, .end = epoch_begun_, .members = {.voters = all}});
  for (const Voter& voter : all) {
    if (voter.id != options_.self) followers_.push_back({.node = voter, .heard = now_});
  }
  announce_at_ = now_;
}

Leadership Quorum::leadership() const {
  const VoterHistory::Change& change = history_.latest();
  return {.self = self(),
          .epoch_start = epoch_start_,
          .high_watermark = committed_end_,
          .voters_start = change.start,
          .voters_end = change.end,
          .synced_end = durable_end(),
          .log_end = log_end()};
}

Offset Quorum::majority_end() const {
  std::array<SyncedNode, limits::kQuorumVotersMax + 1> nodes{{{.node = self(), .end = durable_end()}}};
  size_t count = 1;
  for (const Follower& follower : followers_) {
    if (voters().has(follower.node)) nodes[count++] = {.node = follower.node, .end = follower.synced_end};
  }
  return majority_high_watermark(leadership(), voters(), std::span(nodes).first(count));
}

// A leader that is cut off would take records that nobody commits, and its clients would wait for it.
void Quorum::check_majority() {
  VoterSet there{self()};
  for (const Follower& follower : followers_) {
    if (is_heard(follower) && voters().has(follower.node)) there.put(follower.node);
  }
  if (has_majority(voters(), there)) return;
  sink_.warn("hears no majority of the metadata quorum", {{"epoch", epoch_.value()}});
  step_down();
  election_at_ = now_ + turn_to_ask();
}

// A follower answers only to the leader of the latest epoch that it knows, and no later leader is elected without one
// of those that have answered.
uint64_t Quorum::confirmed_leadership_check() const {
  std::array<uint64_t, limits::kQuorumVotersMax + 1> answered{question_};
  size_t count = 1;
  for (const Follower& follower : followers_) {
    if (voters().has(follower.node)) answered[count++] = follower.answered;
  }
  const size_t majority = voters().count() / 2 + 1;
  if (role_ != Role::leader || count < majority) return 0;
  std::sort(answered.begin(), answered.begin() + count, std::greater<>());
  return answered[majority - 1];
}

// An election that took much longer than usual had no majority for a while. Then this node may have been the one that
// was cut off, and the silence says nothing about the other.
FormerLeader Quorum::former_leader() const {
  const Duration silence = now_ - followed_heard_;
  return silence < options_.election_timeout * 2 ? FormerLeader{.node = followed_, .silence = silence} : FormerLeader();
}

uint64_t Quorum::request_leadership_check() {
  if (is_alone()) return 0;
  if (!asks_) ++question_;
  asks_ = true;
  return question_;
}

void Quorum::push_to_all() {
  asks_ = false;
  if (followers_.empty()) return;
  const bool is_due = now_ >= announce_at_;
  if (is_due) {
    announce_at_ = now_ + options_.election_timeout / kCallsPerSilence;
    watch_followers();
  }
  change_voters();
  hand_over();
  for (Follower& follower : followers_) {
    if (follower.stream != 0) {
      push(follower, is_due);
    } else if (is_due) {
      send(follower.node.id, BeginQuorumEpoch{.epoch = epoch_});
    }
  }
}

void Quorum::push(Follower& follower, bool is_due) {
  const auto push_batches = [&](Bytes batches, Offset next) {
    const Offset start = batches.empty() ? next : follower.sent_end;
    follower.sent_end = next;
    follower.sent_size += batches.size();
    follower.told_committed = committed_end_;
    follower.told_question = question_;
    is_due = false;
    send(follower.node.id, AppendEntriesRequest{.epoch = epoch_,
                                                .stream = follower.stream,
                                                .start = start,
                                                .batches = std::move(batches),
                                                .high_watermark = committed_end_,
                                                .leadership_check = question_});
  };
  Log* log = ready_log();
  // The log may have dropped what the follower needs next. When the follower hears of another offset than its own end,
  // it asks again, and gets a snapshot.
  if (log != nullptr && follower.sent_end < log->log_start()) return push_batches({}, log->log_start());
  const Offset end = sendable_end(leadership());
  while (log != nullptr && follower.sent_end < end && follower.sent_size < kWindow) {
    auto records = forwards_.read(*log, follower.sent_end, end, options_.append_size_max);
    if (!records.ok() || !records->has_value() || (*records)->batches.empty()) break;
    // After a failed sync the cache may show something else until the log has written its last batches again.
    const std::optional<Offset> next = next_after((*records)->batches);
    if (!next.has_value()) break;
    push_batches(std::move((*records)->batches), *next);
  }
  const bool is_told = follower.told_committed == committed_end_ && follower.told_question == question_;
  if (is_due || !is_told) push_batches({}, follower.sent_end);
}

Quorum::Follower& Quorum::follower_of(const Voter& node) {
  const auto place = std::lower_bound(followers_.begin(), followers_.end(), node.id,
                                      [](const Follower& one, BrokerId id) { return one.node.id < id; });
  if (place == followers_.end() || place->node.id != node.id) return *followers_.insert(place, {.node = node});
  if (place->node != node) *place = {.node = node};  // it has lost its disk
  return *place;
}

void Quorum::note_heard(Follower& follower) {
  follower.heard = now_;
  follower.heard_at = wall_;
}

void Quorum::hear(BrokerId from, const StreamRequest& request) {
  const Log* log = ready_log();
  if (role_ != Role::leader || request.epoch != epoch_ || request.node.id != from || log == nullptr) return;
  if (epoch_begun_ == Offset(0)) return;
  const EpochEnd here = log->epochs().end_of(request.log.epoch, log->log_end());
  const auto at_start = std::find_if(snapshots_.kept().begin(), snapshots_.kept().end(),
                                     [&](const SnapshotId& one) { return one.end == log->log_start(); });
  const LeaderEpoch before_start = at_start == snapshots_.kept().end() ? kNoLeaderEpoch : at_start->epoch;
  std::optional<SnapshotId> snapshot;
  if (needs_snapshot(request.log, log->log_start(), before_start)) snapshot = snapshots_.kept().back();
  const bool matches = !snapshot.has_value() && log_matches(request.log, here);
  Follower& follower = follower_of(request.node);
  note_heard(follower);
  follower.may_vote = request.may_vote;
  follower.stream = matches ? ++streams_ : 0;
  follower.goal = log->log_end();
  follower.caught_up = now_;
  follower.sent_end = request.log.end;
  follower.sent_size = 0;
  follower.told_committed = Offset(0);
  follower.told_question = 0;
  send(from, StreamResponse{.epoch = epoch_,
                            .stream = follower.stream,
                            .requested = request.log,
                            .matches = matches,
                            .epoch_end = here,
                            .snapshot = snapshot});
}

void Quorum::hear(BrokerId from, const AppendEntriesResponse& progress) {
  if (role_ != Role::leader || progress.epoch != epoch_) return;
  for (Follower& follower : followers_) {
    if (follower.node.id != from || follower.stream != progress.stream || progress.stream == 0) continue;
    note_heard(follower);
    follower.synced_end = std::max(follower.synced_end, progress.synced_end);
    follower.answered = std::max(follower.answered, progress.leadership_check);
    // While the log grows, nobody ever has all of it. So what it had at the last announcement is enough.
    if (follower.synced_end >= follower.goal) {
      follower.caught_up = now_;
      follower.caught_up_at = wall_;
    }
    if (progress.log_end == follower.sent_end) follower.sent_size = 0;
  }
}

}  // namespace ottla
