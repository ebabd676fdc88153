// What a follower does: it makes its log the beginning of the leader's, and then takes what the leader sends.
#include <algorithm>

#include "core/raft/quorum.h"
#include "core/record/batch_check.h"

namespace ottla {

// The epoch is on the disk before the node takes part in it. Otherwise it could follow the older leader again after a
// restart, and cut off what it has acknowledged to this one.
void Quorum::follow(BrokerId leader, LeaderEpoch epoch) {
  if (role_ != Role::follower) step_down();
  heard_from_leader();
  if (epoch > voted_epoch_ || !vote_is_saved_) {
    return save_ballot(Saving::follow, epoch, epoch == voted_epoch_ ? voted_ : Voter(), leader);
  }
  epoch_ = epoch;
  leader_ = followed_ = leader;
  followed_heard_ = now_;
  ended_ = kNoBroker;
  elections_ = 0;
  leader_committed_ = Offset(0);
  question_heard_ = 0;
  getting_.reset();  // another node's file may differ in its bytes
  ask_for_stream();
}

void Quorum::heard_from_leader() {
  heard_ = now_;
  election_at_ = now_ + options_.election_timeout + turn_to_ask();
}

void Quorum::ask_for_stream() {
  stream_ = 0;
  ask_at_ = now_ + kAnswerWait;
  if (cutting_ || ready_log() == nullptr) return;
  send(leader_, StreamRequest{.epoch = epoch_, .node = self(), .may_vote = options_.may_vote, .log = position()});
}

// True if the leader of this epoch was replaced. It is told so.
bool Quorum::is_outdated(BrokerId from, LeaderEpoch epoch) {
  if (may_follow(persistent_state(), {}, epoch)) return false;
  send(from, EpochFenced{.latest_epoch = voted_epoch_});
  return true;
}

void Quorum::hear(BrokerId from, const BeginQuorumEpoch& announced) {
  if (is_outdated(from, announced.epoch)) return;
  const bool asks = leader_ == from && announced.epoch == epoch_ && stream_ == 0 && now_ < ask_at_;
  if (asks) {
    heard_from_leader();
  } else {
    follow(from, announced.epoch);
  }
}

void Quorum::hear(BrokerId from, const StreamResponse& response) {
  const Log* log = ready_log();
  if (from != leader_ || response.epoch != epoch_ || log == nullptr || cutting_) return;
  const LogPosition now = position();
  if (response.matches) {
    if (response.requested != now || response.stream <= stream_) return;
    stream_ = response.stream;
    owes_progress_ = true;
    return;
  }
  if (response.snapshot.has_value()) {
    if (response.requested == now) get_snapshot(*response.snapshot);
    return;
  }
  const EpochEnd own = log->epochs().end_of(response.epoch_end.epoch, log->log_end());
  if (const auto end = truncation_offset(response.requested, now, response.epoch_end, own)) cut(*end);
}

// Only what was not committed may differ. If more does, disks were lost beyond what the quorum bears, or the leader is
// of another cluster. Then a person must decide which log is the right one.
void Quorum::cut(Offset end) {
  if (end < committed_end_) {
    return fail("the log of leader " + std::to_string(leader_.value()) + " lacks records that were committed here: " +
                std::to_string(end.value()) + " to " + std::to_string(committed_end_.value()));
  }
  sink_.info("cuts off records that the leader of the metadata quorum does not have",
             {{"epoch", epoch_.value()}, {"log_end", log_end().value()}, {"end", end.value()}});
  if (!log_->truncate_to(end).ok()) return;  // it asks again later
  cutting_ = true;
}

void Quorum::go_on_after_cut() {
  const Log* log = ready_log();
  if (log == nullptr) return;
  cutting_ = false;
  history_.truncate(log->log_end());
  truncated_ = std::min(log->log_end(), truncated_.value_or(log->log_end()));
  if (leader_ != kNoBroker) ask_for_stream();
}

void Quorum::hear(BrokerId from, const AppendEntriesRequest& pushed) {
  if (is_outdated(from, pushed.epoch)) return;
  if (from != leader_ || pushed.epoch != epoch_) return follow(from, pushed.epoch);
  heard_from_leader();
  question_heard_ = std::max(question_heard_, pushed.leadership_check);
  Log* log = ready_log();
  if (log == nullptr || cutting_) return;
  if (pushed.stream != stream_ || pushed.start != log->log_end()) {  // something got lost
    if (stream_ != 0 || now_ >= ask_at_) ask_for_stream();
    return;
  }
  for (BytesView rest = pushed.batches; !rest.empty();) {
    const auto batch = BatchView::first_of(rest);
    if (!batch.ok() || !check_stored(*batch, scratch_).ok()) {
      sink_.error("got a damaged batch of the metadata log", {{"leader", from.value()}});
      return ask_for_stream();
    }
    rest = rest.from(batch->size());
  }
  if (const auto appended = log->append_as_follower(pushed.batches, wall_); !appended.ok()) {
    sink_.warn("cannot append to the metadata log", {{"error", text(appended.error().code())}});
    stream_ = 0;
    ask_at_ = now_ + kRetryDelay;
  }
  // After a failure, the batches before it are in the log.
  note_voters(pushed.batches);
  history_.truncate(log->log_end());
  snapshots_.count(pushed.start, log->log_end(), pushed.batches.size());
  leader_committed_ = std::max(leader_committed_, pushed.high_watermark);
  owes_progress_ = true;
}

void Quorum::tell_progress() {
  if (leader_ == kNoBroker || ready_log() == nullptr || cutting_) return;
  if (stream_ == 0) {
    if (now_ >= ask_at_) ask_for_stream();
    return;
  }
  const Offset end = log_end();
  const Offset synced = durable_end();
  if (!owes_progress_ && end == told_log_end_ && synced == told_synced_end_) return;
  owes_progress_ = false;
  told_log_end_ = end;
  told_synced_end_ = synced;
  send(leader_, AppendEntriesResponse{.epoch = epoch_,
                                      .stream = stream_,
                                      .log_end = end,
                                      .synced_end = synced,
                                      .leadership_check = question_heard_});
}

}  // namespace ottla
