// The channel from a transaction coordinator to the partition leaders, which write the transaction markers. The
// coordinator's owner implements the channel. It uses direct calls for partitions that this broker leads, and the
// network for others.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "core/foundation/model/errors.h"
#include "core/foundation/model/ids.h"
#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla {

// A request to write a transaction marker to each of the partitions. A marker is a control batch with the given
// producer id and epoch.
struct TransactionMarkers {
  ProducerIdAndEpoch producer;
  bool commit = false;
  // The coordinator epoch is the leader epoch of the coordinator's own partition.
  LeaderEpoch coordinator_epoch = kNoLeaderEpoch;
  // With transaction version 2, the marker's epoch is above that of the records (KIP-890), which fences records that
  // are still in flight. With version 0, the marker and the records have the same epoch.
  int16_t transaction_version = 0;
  // The partitions are sorted, and there is at least one.
  std::vector<TopicPartition> partitions;
};

// Receives the results of a marker request. A reply may outlive the coordinator that sent the request, and then does
// nothing.
class MarkerReply {
 public:
  // Destroying the reply ends the request, and the coordinator retries the partitions that got no result. So a request
  // must not end while a leader may still read it. A late marker could end half of the producer's next transaction.
  virtual ~MarkerReply() = default;
  // Called once for each partition. No error means that the marker is committed, as records of the partition are.
  // Otherwise:
  //   unknown_topic_or_partition        the coordinator retries, until the partition is gone from its own image
  //   invalid_producer_epoch            the partition has seen a newer epoch: nothing of the transaction is open. This
  //                                     happens after a power loss that took the coordinator's last records.
  //   transaction_coordinator_fenced    a newer coordinator has the transaction, and will complete it
  //   anything else                     the coordinator retries after a backoff
  virtual void on_result(const TopicPartition& partition, ErrorCode error) = 0;
};
using MarkerReplyPtr = std::unique_ptr<MarkerReply>;

class MarkerChannel {
 public:
  virtual ~MarkerChannel() = default;
  // May report results from inside the call. A marker may be written twice, because a coordinator that was just loaded
  // does not know which markers its predecessor had written.
  virtual void write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) = 0;
};

}  // namespace ottla
