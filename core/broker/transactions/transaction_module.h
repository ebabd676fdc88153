// The module that coordinates transactions, writes their markers, and hands out producer ids.
//
// The broker has one coordinator for each partition of __transaction_state that it leads. A transaction is ongoing,
// then decided, and complete once each of its partitions has the marker. A decision never changes after it is committed.
//
// By default, a partition's leader checks with the coordinator before it appends the first record of a transaction. Otherwise a late
// record could follow the marker, and would hold back every read_committed consumer of that partition for ever.
#pragma once

#include <memory>
#include <string>

#include "core/broker/runtime/broker_runtime.h"
#include "core/broker/transactions/markers.h"
#include "core/broker/transactions/producer_ids.h"
#include "core/broker/transactions/transaction_check.h"
#include "core/broker/transactions/transaction_coordinators.h"
#include "core/broker/transactions/transaction_router.h"

namespace ottla {

class PartitionModule;

class TransactionModule {
  BrokerRuntime& broker_;

 public:
  // The references must outlive this object.
  TransactionModule(BrokerRuntime& broker, PeerRequests& peers, PartitionModule& partitions, GroupCoordinators& groups);

  void tick(const NodeHealth& health) { coordinators->tick(broker_.now, broker_.wall, health); }
  bool turn() { return coordinators->shards().turn(); }
  [[nodiscard]] Instant next_deadline() const { return coordinators->shards().next_deadline(); }
  void apply(const MetadataDelta& delta) { coordinators->apply(broker_.image, delta); }
  void stop() { coordinators->shards().stop(); }
  [[nodiscard]] int64_t turn_work() const { return coordinators->shards().turn_work(); }
  void write_metrics(std::string& text) const;

  ProducerIdManager producer_ids;
  Markers markers;
  // A single-node cluster has no router.
  const std::unique_ptr<TransactionRouter> router;
  // The broker destroys these coordinators before those of groups, whose memory they share. The rest of this module
  // outlives both, because a group coordinator refuses its pending markers when it is destroyed.
  std::unique_ptr<TransactionCoordinators> coordinators;
  TransactionChecks checks;
};

}  // namespace ottla
