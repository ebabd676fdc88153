// Appends a batch that a broker has made, such as a transaction's marker, to a partition that this broker leads. It
// waits for the log to be ready, and then for the commit, as acks=all does.
#pragma once

#include <functional>
#include <memory>

#include "core/broker/runtime/broker_state.h"
#include "core/metadata/mirror_topics.h"
#include "core/replication/replica/replica.h"

namespace ottla {

class PartitionLookup;
class Purgatory;
class ReplicaManager;
class TopicConfigCache;

struct InternalAppend {
  TopicPartition partition;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // a leader in another epoch refuses; kNoLeaderEpoch: any
  std::shared_ptr<const bool> link = {};      // nothing is appended once this is false, and `done` may not be called
  Duration timeout;
  std::function<Result<AppendedBatch, ErrorCode>(Replica&)> append;
  // Nothing is appended to a mirror topic.
  std::function<ErrorCode(const Replica&)> outcome_in_mirror = [](const Replica&) { return kMirrorRefusal; };
  std::function<void(ErrorCode)> done;  // called once, perhaps before append_and_commit() returns
};

class InternalAppends {
 public:
  // All arguments must outlive this object.
  InternalAppends(const BrokerState& broker, PartitionLookup& partitions, ReplicaManager& replicas,
                  TopicConfigCache& topics, Purgatory& purgatory)
      : broker_(broker), partitions_(partitions), replicas_(replicas), topics_(topics), purgatory_(purgatory) {}

  void append_and_commit(InternalAppend request);

 private:
  class Delayed;

  const BrokerState& broker_;
  PartitionLookup& partitions_;
  ReplicaManager& replicas_;
  TopicConfigCache& topics_;
  Purgatory& purgatory_;
};

}  // namespace ottla
