// The channel from a transaction coordinator to the partition leaders, which write the transaction markers. The
// coordinator's owner implements it: by calls for partitions that this broker leads, over the network for others.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "core/foundation/model/errors.h"
#include "core/foundation/model/ids.h"
#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla {

// A request for one marker in each of the partitions. A marker is a control batch of the producer, in this epoch.
struct TransactionMarkers {
  ProducerIdAndEpoch producer;
  bool commit = false;
  LeaderEpoch coordinator_epoch = kNoLeaderEpoch;  // the leader epoch of the coordinator's own partition
  // 2: the marker's epoch is above that of the records (KIP-890), which fences records that are still in flight.
  // 0: both have the same epoch.
  int16_t transaction_version = 0;
  std::vector<TopicPartition> partitions;  // sorted, at least one
};

// Takes the results. It may outlive the coordinator that sent the request; it does nothing then.
class MarkerReply {
 public:
  // Ends the request. The coordinator retries partitions that got no result. So a request must not end while a leader
  // may still read it: its marker could end half of the producer's next transaction.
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
