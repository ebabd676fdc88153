// Appends a batch that a broker has built, such as a transaction marker, to a partition that this broker leads. The
// append waits for the log to be ready, and then for the commit, as acks=all does.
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
  // The append is refused unless this broker leads in this epoch. kNoLeaderEpoch accepts any epoch.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // Points to whether the link that carried the request is open. Once it has closed, nothing is appended, and `done`
  // may never be called.
  std::shared_ptr<const bool> link = {};
  Duration timeout;
  std::function<Result<AppendedBatch, ErrorCode>(Replica&)> append;
  // Nothing is appended to a mirror topic. This function decides which error code `done` gets instead.
  std::function<ErrorCode(const Replica&)> outcome_in_mirror = [](const Replica&) { return kMirrorRefusal; };
  // `done` is called once, possibly before append_and_commit() returns.
  std::function<void(ErrorCode)> done;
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
