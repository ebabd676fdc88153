// Writes the markers that end transactions into the partitions that this broker leads. A marker is a control record
// after all records of the transaction; it lets read_committed consumers continue. A partition refuses markers of
// earlier epochs.
//
// A marker for __consumer_offsets goes through the coordinator of groups in that partition, because it also decides
// about the offsets that are pending there.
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
    TransactionEnd end;  // the time, the offset and the leader epoch are set when it is written
    int16_t transaction_version = 0;
    // A marker from another node is refused unless this node leads the partition in the epoch that it names, and is
    // dropped when the link by which it came is gone (coordinators/transaction_router.h).
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    std::shared_ptr<const bool> link = {};  // whether it is open; null: the marker is not for another node

    static Marker of(const TransactionMarkers& markers);
  };
  // Gets an error as MarkerReply::on_result() does.
  using Done = std::function<void(ErrorCode)>;

  // All arguments must outlive this object.
  Markers(const BrokerState& broker, PartitionLookup& partitions, InternalAppends& appends, GroupCoordinators& groups)
      : broker_(broker), partitions_(partitions), appends_(appends), groups_(groups) {}

  void write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) override;
  // Writes one marker into one partition. `done` is called once, perhaps before this returns: when the marker is
  // committed or refused, or when that has taken too long.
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
