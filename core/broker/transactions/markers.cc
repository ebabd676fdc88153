#include "core/broker/transactions/markers.h"

#include <memory>
#include <utility>

#include "core/broker/groups/group_coordinators.h"
#include "core/broker/partitions/internal_append.h"
#include "core/broker/partitions/partition_access.h"
#include "core/foundation/model/topic_name.h"

namespace ottla {
namespace {

// If a marker is not committed within this time, the transaction coordinator gets an error and retries.
constexpr Duration kMarkerWaitMax = Duration::from_s(30);

// Translates a group coordinator's error codes into those that a partition leader would return.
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
      const TopicImage* topic = broker_.image->find_topic(partition.topic);
      const ErrorCode error = partitions_.access_leader(topic, partition.partition, marker.leader_epoch).error;
      if (error != ErrorCode::none) return done(error);
    }
    return groups_.shards().end_transaction(partition.partition, marker.end, marker.transaction_version,
                                            std::make_unique<GroupMarkerReply>(std::move(done)));
  }
  // A producer can add a mirror topic's partition to its transaction, but cannot write there. Unless the mirrored log
  // has an open transaction of that producer, the marker succeeds without being written, because the coordinator would
  // retry a refusal forever.
  const auto outcome_in_mirror = [producer = marker.end.producer_id](const Replica& replica) {
    const auto known = replica.log().producers().find(producer);
    return known && known->transaction_first_offset ? kMirrorRefusal : ErrorCode::none;
  };
  appends_.append_and_commit({.partition = partition,
                              .leader_epoch = marker.leader_epoch,
                              .link = marker.link,
                              .timeout = kMarkerWaitMax,
                              .append = [this, marker](Replica& replica) { return append(marker, replica); },
                              .outcome_in_mirror = outcome_in_mirror,
                              .done = std::move(done)});
}

Result<AppendedBatch, ErrorCode> Markers::append(const Marker& marker, Replica& replica) {
  TransactionEnd end = marker.end;
  end.timestamp = broker_.wall;
  BytesBuffer out;
  append_transaction_end(end, builder_, out);
  const auto appended = replica.append({.batch = out.freeze(),
                                        .origin = BatchOrigin::coordinator,
                                        .transaction_version = marker.transaction_version,
                                        .max_timestamp = broker_.wall,
                                        .now = broker_.wall});
  if (!appended.ok()) return Failure(error_code(appended.error()));
  return *appended;
}

}  // namespace ottla
