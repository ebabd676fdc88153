#include "core/raft/quorum.h"

#include <algorithm>

#include "core/model/topic_name.h"
#include "core/record/batch_view.h"

namespace ottla {

Quorum::Quorum(const Options& options, LogDirectory& directory, Jobs& jobs, LogSink& sink, Instant now, Timestamp wall)
    : options_(options),
      directory_id_(options.directory),
      directory_(directory),
      jobs_(jobs),
      sink_(sink),
      now_(now),
      wall_(wall),
      snapshots_({.size_between = options.snapshot_after, .interval = options.snapshot_interval}, directory.disk,
                 metadata_partition_.text(), jobs, sink),
      founding_(make_founding(options)) {
  LogSettings settings;
  settings.persisted = !options.ephemeral;
  settings.segment_size_max = options.segment_size_max;
  settings.segment_age_max = options.segment_age_max;
  settings.deletes = false;  // drop_prefix() deletes what snapshots cover
  settings_ = std::make_shared<const LogSettings>(settings);
  go_on();
}

Quorum::~Quorum() = default;

std::optional<Offset> Quorum::next_after(BytesView batches) {
  std::optional<Offset> next;
  while (!batches.empty()) {
    const auto batch = BatchView::first_of(batches);
    if (!batch.ok()) return std::nullopt;
    next = batch->next_offset();
    batches = batches.from(batch->size());
  }
  return next;
}

// Takes up the changes of voters in whole batches of the log.
void Quorum::note_voters(BytesView batches) {
  while (!batches.empty()) {
    const auto batch = BatchView::first_of(batches);
    OTTLA_ASSERT(batch.ok());
    batches = batches.from(batch->size());
    if (!batch->attributes().control()) continue;
    const auto members = voters_in(*batch, scratch_);
    if (!members.ok()) return fail("the metadata log names voters in a way that this version cannot read");
    if (!members->has_value()) continue;
    history_.add({.start = batch->base_offset(), .end = batch->next_offset(), .members = **members});
  }
}

void Quorum::tick(Instant now, Timestamp wall) {
  // If this node itself was late, the others did not fall silent: their messages wait to be read.
  const Instant due = std::max(next_deadline(), now_);
  if (due != Instant::never() && now > due + kLatenessMax) forgive(now - due);
  now_ = now;
  wall_ = wall;
  if (now >= retry_at_) retry_at_ = Instant::never();
  if (role_ == Role::leader && !followers_.empty()) check_majority();
  go_on();
}

// Another node may still push batches while the directory stops.
bool Quorum::takes_batches() const {
  return log_ != nullptr && log_->state() == LogState::ready && !directory_.stopping();
}

void Quorum::forgive(Duration lateness) {
  heard_ = heard_ + lateness;
  followed_heard_ = followed_heard_ + lateness;
  election_at_ = election_at_ + lateness;
  for (Follower& follower : followers_) follower.heard = follower.heard + lateness;
}

Instant Quorum::next_deadline() const {
  if (step_ != Step::running) return step_ == Step::failed ? Instant::never() : retry_at_;
  // When a snapshot is due, the consumer of the log must be asked for one.
  Instant next = std::min(retry_at_, snapshots_.next_deadline(now_));
  if (role_ == Role::leader) return followers_.empty() ? next : std::min(next, announce_at_);
  // While it waits for a job or for the log, it can do nothing else.
  const bool is_busy = job_.has_value() || cutting_ || retry_at_ != Instant::never();
  if (is_busy || !takes_batches() || is_alone()) return next;
  if (leader_ != kNoBroker && stream_ == 0) next = std::min(next, ask_at_);
  return std::min(next, election_at_);
}

bool Quorum::completed(JobId id, Job& result) {
  if (snapshots_.completed(id, result, now_)) {
    if (const auto end = snapshots_.obsolete_log_end()) (void)drop_prefix(*end).ok();
    return true;
  }
  if (snapshot_piece_read(id, result)) return true;
  if (job_ != id) {
    reader_.job_ended(id);  // the directory gives the log its result before the next turn()
    forwards_.job_ended(id);
    return false;
  }
  job_.reset();
  if (step_ == Step::files) {
    files_read(finished<QuorumFilesRead>(result));
  } else if (result.name() == SnapshotStore::kName) {
    snapshot_stored(finished<SnapshotStore>(result));
  } else {
    ballot_saved(finished<VoteSave>(result));
  }
  return true;
}

// A node that saves a vote hears nothing: who sent it asks again, and gets the answer of the new epoch.
void Quorum::receive(BrokerId from, const QuorumMessage& message) {
  std::erase(gone_, from);
  // It is back, and takes its own turn in elections. Two nodes with the same turn could split the vote for ever.
  if (from == ended_) ended_ = kNoBroker;
  if (from == followed_) followed_heard_ = now_;
  if (step_ != Step::running || job_.has_value()) return;
  std::visit([&](const auto& what) { hear(from, what); }, message);
}

bool Quorum::turn() {
  go_on();
  commit();
  if (step_ == Step::running) role_ == Role::leader ? push_to_all() : tell_progress();
  // The broker syncs at the end of each turn, but not before this log leads. So the log syncs itself until then.
  if (!leads_ && step_ != Step::failed) leader_ == kNoBroker ? directory_.sync() : directory_.sync_due();
  return tell();
}

// The committed end never goes back, even if the log gets into trouble.
//
// With one voter a durable record is committed, even before that voter leads: no other log can win. But the change that
// made it the only one must be durable, too.
void Quorum::commit() {
  Log* log = ready_log();
  if (log == nullptr || step_ != Step::running) return;
  Offset end = committed_end_;
  if (is_alone() && log->durable_end() >= history_.latest().end) {
    end = log->durable_end();
  } else if (role_ == Role::leader && epoch_begun_ > Offset(0)) {
    end = majority_end();
  } else if (stream_ != 0) {
    end = std::min(leader_committed_, log->log_end());
  }
  committed_end_ = std::max(committed_end_, end);
  if (role_ != Role::leader || leads_ || epoch_begun_ == Offset(0) || committed_end_ < epoch_begun_) return;
  leads_ = true;
  sink_.info("leads the metadata quorum", {{"epoch", epoch_.value()}, {"log_end", log->log_end().value()}});
}

// The observer gets what is committed and also on this node's own disk. A majority may have a record before this node
// has, and if its sync fails then, the cache shows other bytes until the log has written the record again.
Offset Quorum::readable_end() const { return std::min(committed_end_, durable_end()); }

// The observer may append, read, save a snapshot, or stop observing from inside these calls.
bool Quorum::tell() {
  bool told = false;
  const auto tell_one = [&](auto&& what) {
    if (observer_ == nullptr) return;
    told = true;
    what(*observer_);
  };
  // First of all: what the observer appended in that epoch may be gone, and another leader's records be committed in
  // its place.
  if (told_epoch_.has_value() && told_epoch_ != leading()) {
    tell_one([&](Observer& observer) { observer.leadership_lost(*std::exchange(told_epoch_, std::nullopt)); });
  }
  if (step_ == Step::failed) {
    if (!std::exchange(told_failure_, true)) {
      tell_one([&](Observer& observer) { observer.failed(LogError::offline); });
    }
    return told;
  }
  if (truncated_.has_value()) {
    tell_one([&](Observer& observer) { observer.truncated(*std::exchange(truncated_, std::nullopt)); });
  }
  if (snapshots_.found().has_value() && !std::exchange(told_snapshot_, true)) {
    tell_one([&](Observer& observer) { observer.snapshot_needed(snapshots_.covered_end()); });
  }
  // While the log is cut or written again, it cannot be read, and the observer would take it for broken. It hears the
  // rest afterwards.
  if (ready_log() == nullptr) return told;
  if (observer_ != nullptr && readable_end() > told_committed_) {
    told_committed_ = readable_end();
    tell_one([&](Observer& observer) { observer.committed(told_committed_); });
  }
  if (leading().has_value() && !told_epoch_.has_value() && observer_ != nullptr) {
    told_epoch_ = epoch_;
    tell_one([&](Observer& observer) { observer.leadership_gained(epoch_, epoch_begun_); });
  }
  for (const Offset offset : reader_.take_readable()) {
    tell_one([&](Observer& observer) { observer.readable(offset); });
  }
  return told;
}

void Quorum::observe(Observer* observer) {
  observer_ = observer;
  told_snapshot_ = false;
  truncated_.reset();
  told_committed_ = Offset(0);
  told_epoch_.reset();
  told_failure_ = false;
}

LogResult<ReplicatedLog::Appended> Quorum::append(LeaderEpoch expected_epoch, Bytes batch) {
  if (leading() != expected_epoch) return Failure(LogError::epoch_too_old);
  if (now_ < resigns_until_) return Failure(LogError::not_ready);
  if (log_ == nullptr) return Failure(LogError::not_ready);
  const auto view = BatchView::only(batch);
  if (!view.ok()) return Failure(LogError::batch_malformed);
  const size_t size = batch.size();
  const TimestampType timestamp_type = view->attributes().timestamp_type();
  const Timestamp max_timestamp = view->max_timestamp();
  OTTLA_TRY(const AppendedBatch appended, log_->append_as_leader({.batch = std::move(batch),
                                                                  .epoch = epoch_,
                                                                  .origin = BatchOrigin::coordinator,
                                                                  .timestamp_type = timestamp_type,
                                                                  .max_timestamp = max_timestamp,
                                                                  .now = wall_}));
  snapshots_.count(appended.first_offset, appended.last_offset + 1, size);
  return Appended{.first_offset = appended.first_offset, .last_offset = appended.last_offset};
}

LogResult<std::optional<ReplicatedLog::Records>> Quorum::read(Offset offset, size_t size_max) {
  if (log_ == nullptr) return Failure(LogError::not_ready);
  OTTLA_TRY(auto records, reader_.read(*log_, offset, readable_end(), size_max));
  if (records.has_value() && !records->batches.empty()) {
    const std::optional<Offset> next = next_after(records->batches);
    if (!next.has_value()) return Failure(LogError::batch_malformed);
    snapshots_.count(offset, std::max(offset + 1, *next), records->batches.size());
  }
  return records;
}

Offset Quorum::log_start() const { return log() == nullptr ? Offset(0) : log()->log_start(); }
Offset Quorum::log_end() const { return log() == nullptr ? Offset(0) : log()->log_end(); }
Offset Quorum::durable_end() const { return log() == nullptr ? Offset(0) : log()->durable_end(); }

std::optional<LeaderEpoch> Quorum::leading() const {
  return leads_ && step_ == Step::running ? std::optional(epoch_) : std::nullopt;
}

BrokerId Quorum::leader() const { return role_ == Role::leader ? options_.self : leader_; }

bool Quorum::wants_snapshot() const { return step_ == Step::running && snapshots_.is_due(now_); }

LogResult<> Quorum::save_snapshot(Snapshot snapshot) {
  if (step_ != Step::running) return Failure(LogError::not_ready);
  if (snapshot.end > committed_end_) return Failure(LogError::offset_out_of_range);
  // The observer may not have seen the last batch, if that was the quorum's own.
  if (log() != nullptr) snapshot.epoch = std::max(snapshot.epoch, log()->epochs().at(snapshot.end - 1));
  const QuorumMembers& members = history_.at(snapshot.end);
  return snapshots_.save(std::move(snapshot), members, now_, wall_);
}

LogResult<> Quorum::drop_prefix(Offset end) {
  const std::optional<Offset> obsolete = snapshots_.obsolete_log_end();
  if (!obsolete.has_value()) return {};
  if (log_ == nullptr) return Failure(LogError::not_ready);
  end = std::min(end, *obsolete);
  if (end <= log_->log_start()) return {};
  OTTLA_TRY_DONE(log_->raise_log_start(end));
  if (log_->release_below_log_start(now_) > 0) directory_.write_checkpoints();
  return {};
}

}  // namespace ottla
