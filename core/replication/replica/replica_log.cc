#include "core/replication/replica/replica_log.h"

#include <utility>

namespace ottla {
namespace {

// Whether a reader of these batches has nothing more to read below `end`.
bool reaches(BytesView batches, Offset end) {
  if (batches.empty()) return true;
  for (auto batch = BatchView::first_of(batches); batch.ok(); batch = BatchView::first_of(batches)) {
    if (batch->next_offset() >= end) return true;
    batches = batches.from(batch->size());
  }
  return false;
}

}  // namespace

// append() comes here too: the transaction's version means nothing to a batch that is no marker.
LogResult<ReplicatedLog::Appended> ReplicaLog::append_marker(LeaderEpoch expected_epoch, Bytes batch,
                                                             int16_t transaction_version) {
  // A leader whose log is being rewritten after a failed sync still leads, so the caller must not get a loss of
  // leadership.
  if (!replica_.is_leader() || replica_.leader_epoch() != expected_epoch) return Failure(LogError::epoch_too_old);
  if (!replica_.ready()) return Failure(LogError::not_ready);
  // State machines count a record as written when it is committed, as producers with acks=all do.
  if (!replica_.has_min_isr()) return Failure(LogError::not_enough_replicas);
  const auto view = BatchView::only(batch);
  if (!view.ok()) return Failure(LogError::batch_malformed);
  const TimestampType timestamp_type = view->attributes().timestamp_type();
  const Timestamp max_timestamp = view->max_timestamp();
  LeaderAppend append{.batch = std::move(batch),
                      .epoch = expected_epoch,
                      .origin = BatchOrigin::coordinator,
                      .transaction_version = transaction_version,
                      .timestamp_type = timestamp_type,
                      .max_timestamp = max_timestamp,
                      .now = max_timestamp};
  OTTLA_TRY(const AppendedBatch appended, replica_.append(std::move(append)));
  return Appended{.first_offset = appended.first_offset, .last_offset = appended.last_offset};
}

LogResult<std::optional<ReplicatedLog::Records>> ReplicaLog::read(Offset offset, size_t size_max) {
  if (replica_.state() == ReplicaState::loading) {
    deferred_read_ = offset;
    return std::optional<Records>();
  }
  // The observer may have read a value whose tombstone compaction has removed since. It gains the leadership anew.
  const Offset removed_end = replica_.log().compaction.removed_tombstones_end();
  if (load_.has_value() && offset < removed_end && load_->removed_tombstones_end < removed_end) {
    notified_epoch_.reset();
    reader_ = {};  // it may hold batches of the segments before
    replica_.mark_changed();
    return std::optional<Records>();
  }
  auto records = reader_.read(replica_.log(), offset, replica_.high_watermark(), size_max);
  if (load_.has_value() && records.ok() && records->has_value() && reaches((*records)->batches, load_->end))
    load_.reset();
  return records;
}

std::optional<LeaderEpoch> ReplicaLog::leading() const {
  if (!replica_.is_leader() || !replica_.ready()) return std::nullopt;
  return replica_.leader_epoch();
}

LogResult<> ReplicaLog::drop_prefix(Offset end) {
  OTTLA_TRY_DONE(replica_.delete_records(end));
  return {};
}

void ReplicaLog::observe(Observer* observer) {
  observer_ = observer;
  notified_epoch_.reset();
  notified_committed_ = Offset(0);
  notified_failure_ = false;
  deferred_read_.reset();
  load_.reset();
  replica_.mark_changed();
}

// Each call may make the observer append, read, or stop observing, so everything is looked up anew after it.
void ReplicaLog::notify_observer() {
  const std::optional<LeaderEpoch> epoch = leading();
  // A leader whose log is being rewritten after a failed sync still leads. But the observer of a replaced leader is
  // notified before the log is truncated.
  const bool is_rewriting =
      replica_.state() == ReplicaState::loading && replica_.is_leader() && replica_.leader_epoch() == notified_epoch_;
  if (observer_ != nullptr && notified_epoch_.has_value() && notified_epoch_ != epoch && !is_rewriting) {
    observer_->leadership_lost(*std::exchange(notified_epoch_, std::nullopt));
  }
  if (observer_ != nullptr && replica_.state() == ReplicaState::failed && !std::exchange(notified_failure_, true)) {
    observer_->failed(replica_.log().state() == LogState::offline ? LogError::offline : LogError::quarantined);
  }
  if (observer_ != nullptr && epoch.has_value() && notified_epoch_ != epoch) {
    notified_epoch_ = epoch;
    load_.reset();
    if (log_start() < log_end()) load_ = Load{log_end(), replica_.log().compaction.removed_tombstones_end()};
    observer_->leadership_gained(*epoch, replica_.log_end());
  }
  if (observer_ != nullptr && replica_.high_watermark() > notified_committed_) {
    notified_committed_ = replica_.high_watermark();
    observer_->committed(notified_committed_);
  }
  if (observer_ != nullptr && deferred_read_.has_value() && replica_.state() != ReplicaState::loading) {
    observer_->readable(*std::exchange(deferred_read_, std::nullopt));
  }
  for (const Offset offset : reader_.take_readable()) {
    if (observer_ != nullptr) observer_->readable(offset);
  }
}

}  // namespace ottla
