// Produces record batches that the broker itself has made: dead letters and the entries of the audit log. The
// partition's leader may be this node or another one.
#pragma once

#include <functional>

#include "core/broker/partitions/batch_validator.h"
#include "core/broker/partitions/internal_append.h"
#include "core/broker/partitions/leader_router.h"
#include "core/broker/runtime/broker_runtime.h"

namespace ottla {

class InternalProducer {
 public:
  // All arguments must outlive this object.
  InternalProducer(const BrokerRuntime& broker, LeaderRouter& router, ReplicaManager& replicas,
                   InternalAppends& appends, BatchValidator& validator);

  // Writes a batch, and reports success once it is committed, as with acks=all. A batch without a producer id may be
  // written more than once. The topic's rules apply as they do to Produce, but no ACL does, so the caller must have checked that it may write to the topic. A topic with schema validation refuses the batch, and so does each internal topic except the audit log. The callback is called as LeaderRouter describes.
  void produce(TopicId topic, PartitionIndex partition, Bytes batch, std::function<void(ErrorCode)> written);

 private:
  void serve(const InternalProduceRequest& request, LeaderRouter::Responder respond);
  Result<AppendedBatch, ErrorCode> append(Replica& replica, const InternalProduceRequest& request);

  const BrokerRuntime& broker_;
  LeaderRouter& router_;
  ReplicaManager& replicas_;
  InternalAppends& appends_;
  BatchValidator& validator_;
};

}  // namespace ottla
