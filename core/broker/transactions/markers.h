// Writes the markers that end transactions into the partitions that this broker leads. A marker is a control record
// after all records of the transaction; it lets read_committed consumers continue. A partition refuses markers of
// earlier epochs.
//
// A marker for __consumer_offsets goes through that partition's group coordinator, because the marker also commits or
// aborts the offsets that are pending there.
#pragma once

#include <functional>
#include <memory>

#include "core/broker/runtime/broker_state.h"
#include "core/coordinators/transaction/marker_channel.h"
#include "core/protocol/record/control_records.h"
#include "core/replication/replica/replica.h"

namespace ottla {

class GroupCoordinators;
class InternalAppends;
class PartitionLookup;

class Markers final : public MarkerChannel {
 public:
  struct Marker {
    // The timestamp, the offset and the leader epoch of `end` are set when the marker is written.
    TransactionEnd end;
    int16_t transaction_version = 0;
    // A marker from another node is refused unless this node leads the partition in this epoch. It is dropped if the
    // link on which it arrived has closed (transactions/transaction_router.h).
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    // Points to whether the link on which the marker arrived is still open. It is null if the marker comes from this
    // node.
    std::shared_ptr<const bool> link = {};

    static Marker of(const TransactionMarkers& markers);
  };
  // The callback gets the same error codes as MarkerReply::on_result().
  using Done = std::function<void(ErrorCode)>;

  // All arguments must outlive this object.
  Markers(const BrokerState& broker, PartitionLookup& partitions, InternalAppends& appends, GroupCoordinators& groups)
      : broker_(broker), partitions_(partitions), appends_(appends), groups_(groups) {}

  void write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) override;
  // Writes one marker to one partition. `done` is called once when the marker is committed, is refused or times out,
  // which may be before this function returns.
  void write(const Marker& marker, const TopicPartition& partition, Done done);

 private:
  [[nodiscard]] Result<AppendedBatch, ErrorCode> append(const Marker& marker, Replica& replica);

  const BrokerState& broker_;
  PartitionLookup& partitions_;
  InternalAppends& appends_;
  GroupCoordinators& groups_;
  BatchBuilder builder_;
};

}  // namespace ottla
