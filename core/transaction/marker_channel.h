// The way from a coordinator of transactions to the leaders of partitions, which write down how a transaction ended.
// The coordinator's owner implements it: by calls for partitions that this broker leads, over the network for others.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "core/model/errors.h"
#include "core/model/ids.h"
#include "core/state_machine/coordinator_shard.h"

namespace ottla {

// A request for one marker in each of the partitions. A marker is a control batch of the producer, in this epoch.
struct TransactionMarkers {
  ProducerIdAndEpoch producer;
  bool commit = false;
  LeaderEpoch coordinator_epoch = kNoLeaderEpoch;  // the leader epoch of the coordinator's own partition
  // 2: the marker's epoch is above that of the records (KIP-890), which fences records that are still on their way.
  // 0: both have the same epoch.
  int16_t transaction_version = 0;
  std::vector<TopicPartition> partitions;  // sorted, at least one
};

// Takes the answers. It may outlive the coordinator that asked; it does nothing then.
class MarkerReply {
 public:
  // Ends the question. The coordinator asks again for partitions that got no answer. So a question must not end while a
  // leader may still read it: its marker could end half of the producer's next transaction.
  virtual ~MarkerReply() = default;
  // Called once for each partition. No error means that the marker is committed, as records of the partition are.
  // Otherwise:
  //   unknown_topic_or_partition        the coordinator asks again, until its own image says that the partition is gone
  //   invalid_producer_epoch            the partition has seen a newer epoch: nothing of the transaction is open. This
  //                                     happens after a power cut that took the coordinator's last records.
  //   transaction_coordinator_fenced    a newer coordinator has the transaction, and will see to its end
  //   anything else                     the coordinator asks again after a pause
  virtual void on_result(const TopicPartition& partition, ErrorCode error) = 0;
};
using MarkerReplyPtr = std::unique_ptr<MarkerReply>;

class MarkerChannel {
 public:
  virtual ~MarkerChannel() = default;
  // May answer from inside the call. A marker that is there already is written again when it is asked for again,
  // because a coordinator that was just loaded does not know which markers its predecessor had written.
  virtual void write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) = 0;
};

}  // namespace ottla
