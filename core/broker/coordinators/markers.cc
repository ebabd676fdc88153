#include "core/broker/coordinators/markers.h"

#include <memory>
#include <utility>

#include "core/broker/coordinators/group_coordinators.h"
#include "core/broker/partition_access.h"
#include "core/broker/services.h"
#include "core/model/topic_name.h"

namespace ottla {
namespace {

// The transaction coordinator retries after that.
constexpr Duration kMarkerWaitMax = Duration::from_s(30);

// Translates the codes of a group's coordinator into those of a partition's leader.
class GroupMarkerReply final : public Reply {
 public:
  explicit GroupMarkerReply(Markers::Done done) : done_(std::move(done)) {}
  void send() override { done_(ErrorCode::none); }
  void refuse(ErrorCode error) override {
    const bool elsewhere = error == ErrorCode::not_coordinator || error == ErrorCode::coordinator_not_available ||
                           error == ErrorCode::coordinator_load_in_progress;
    done_(elsewhere ? ErrorCode::not_leader_or_follower : error);
  }

 private:
  Markers::Done done_;
};

}  // namespace

// Waits for the log to be ready, appends the marker, waits for its commit.
class Markers::DelayedWrite final : public Parked {
 public:
  DelayedWrite(Markers& markers, const Marker& marker, TopicPartition partition, Done done)
      : markers_(markers), marker_(marker), partition_(std::move(partition)), done_(std::move(done)) {}

  // True: `done` was called.
  bool advance() { return (end_ != Offset(0) || append()) && check_committed(); }
  [[nodiscard]] LogNumber log() const { return log_; }
  [[nodiscard]] bool abandoned() const override { return end_ == Offset(0) && marker_.is_dropped(); }

  bool wake(Wake why, LogNumber) override {
    switch (why) {
      case Wake::advanced:
      case Wake::completed: return advance();
      case Wake::deadline: return finish(ErrorCode::request_timed_out);
      case Wake::stopping: return finish(ErrorCode::not_leader_or_follower);
    }
    OTTLA_UNREACHABLE("a reason to wake");
  }

 private:
  // False: not yet.
  bool append() {
    if (marker_.is_dropped()) return finish(ErrorCode::network_exception);
    Services& services = markers_.services_;
    const TopicImage* topic = services.image->find_topic(partition_.topic);
    const PartitionAccess access = access_leader(services, topic, partition_.partition, marker_.leader_epoch);
    log_ = access.number;
    if (access.error != ErrorCode::none) return finish(access.error);
    if (!access.replica->ready()) return false;  // the log's notice wakes it
    if (!access.replica->has_min_isr()) return finish(ErrorCode::not_enough_replicas);
    const auto appended = markers_.append(marker_, *access.replica);
    if (!appended.ok()) return finish(error_code(appended.error()));
    epoch_ = access.replica->leader_epoch();
    end_ = appended->last_offset + 1;
    return true;
  }
  bool check_committed() {
    if (finished_) return true;
    const Replica* replica = markers_.services_.replicas->find(log_);
    if (replica == nullptr) return finish(ErrorCode::not_leader_or_follower);
    // The epoch comes first: after a change of the leader the marker may be truncated, and the high watermark may rise
    // past its offset nevertheless.
    if (replica->leader_epoch() != epoch_) return finish(ErrorCode::not_leader_or_follower);
    if (replica->high_watermark() >= end_) return finish(ErrorCode::none);
    const ErrorCode error = replica->check_leader(kNoLeaderEpoch);
    return error != ErrorCode::none && finish(error);
  }
  bool finish(ErrorCode error) {
    finished_ = true;
    std::exchange(done_, nullptr)(error);
    return true;
  }

  Markers& markers_;
  const Marker marker_;
  const TopicPartition partition_;
  Done done_;
  bool finished_ = false;
  LogNumber log_{0};
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  Offset end_{0};  // after the marker; 0: not appended yet
};

Markers::Marker Markers::Marker::of(const TransactionMarkers& markers) {
  return {.end = {.type = markers.commit ? ControlRecordType::commit : ControlRecordType::abort,
                  .marker = {.coordinator_epoch = markers.coordinator_epoch.value()},
                  .producer_id = markers.producer.producer,
                  .producer_epoch = markers.producer.epoch,
                  .timestamp = Timestamp()},
          .transaction_version = markers.transaction_version};
}

void Markers::write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) {
  const Marker marker = Marker::of(markers);
  const std::shared_ptr<MarkerReply> shared_reply = std::move(reply);
  for (const TopicPartition& partition : markers.partitions) {
    write(marker, partition, [shared_reply, partition](ErrorCode error) { shared_reply->on_result(partition, error); });
  }
}

void Markers::write(const Marker& marker, const TopicPartition& partition, Done done) {
  if (partition.topic == kOffsetsTopic) {
    if (marker.leader_epoch != kNoLeaderEpoch) {
      const TopicImage* topic = services_.image->find_topic(partition.topic);
      const ErrorCode error = access_leader(services_, topic, partition.partition, marker.leader_epoch).error;
      if (error != ErrorCode::none) return done(error);
    }
    return services_.groups->end_transaction(partition.partition, marker.end, marker.transaction_version,
                                             std::make_unique<GroupMarkerReply>(std::move(done)));
  }
  auto delayed = std::make_unique<DelayedWrite>(*this, marker, partition, std::move(done));
  if (delayed->advance()) return;
  const LogNumber log = delayed->log();
  services_.parking->park(std::move(delayed), services_.now + kMarkerWaitMax, {&log, 1});
}

LogResult<AppendedBatch> Markers::append(const Marker& marker, Replica& replica) {
  TransactionEnd end = marker.end;
  end.timestamp = services_.wall;
  BytesBuffer out;
  append_transaction_end(end, builder_, out);
  return replica.append({.batch = out.freeze(),
                         .origin = BatchOrigin::coordinator,
                         .transaction_version = marker.transaction_version,
                         .max_timestamp = services_.wall,
                         .now = services_.wall});
}

}  // namespace ottla
