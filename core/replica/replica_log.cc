#include "core/replica/replica_log.h"

#include <utility>

namespace ottla {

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
  return reader_.read(replica_.log(), offset, replica_.high_watermark(), size_max);
}

std::optional<LeaderEpoch> ReplicaLog::leading() const {
  if (!replica_.is_leader() || !replica_.ready()) return std::nullopt;
  return replica_.leader_epoch();
}

LogResult<> ReplicaLog::drop_prefix(Offset end) { return replica_.delete_records(end); }

void ReplicaLog::observe(Observer* observer) {
  observer_ = observer;
  notified_epoch_.reset();
  notified_committed_ = Offset(0);
  notified_failure_ = false;
  deferred_read_.reset();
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
