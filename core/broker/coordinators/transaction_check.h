// Checks with the transaction coordinator before a producer's first record of a transaction is written to a partition.
// The later records need no check: the partition's producer state knows the transaction (VerificationGuard in
// log/producer_state.h).
//
//   transactions v1   the producer should have added the partition; the coordinator verifies that it has
//   transactions v2   the coordinator adds the partition now (KIP-890)
//
// The coordinator may still be ending the producer's previous transaction: the producer was answered when that end was
// decided, and goes on at once. In that case the check is retried for a moment.
//
// The coordinator may be on another node (coordinators/transaction_router.h). Its response may come late, and it may have been
// replaced without knowing it yet. So the receiver calls effective_error().
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "core/broker/peers/peer_message.h"
#include "core/broker/runtime/broker_state.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/producer_state.h"

namespace ottla {

class LeadershipConfirmations;
class Purgatory;
class TransactionCoordinators;
class TransactionRouter;

// May be called before TransactionChecks::check() returns, and is not called at all if the broker is destroyed.
using TransactionCheckCallback = std::function<void(const TransactionCheckResult&)>;
class TransactionChecks {
 public:
  // All arguments must outlive this object. `router` is null in a single-node cluster.
  TransactionChecks(const BrokerState& broker, TransactionCoordinators& coordinators,
                    LeadershipConfirmations& confirmations, Purgatory& purgatory, TransactionRouter* router);

  void check(TransactionCheck check, TransactionCheckCallback checked);
  // The same, but it fails unless the coordinator is on this node.
  void check_locally(TransactionCheck check, TransactionCheckCallback checked);

 private:
  class Pending;

  const BrokerState& broker_;
  TransactionCoordinators& coordinators_;
  LeadershipConfirmations& confirmations_;
  Purgatory& purgatory_;
  TransactionRouter* const router_;
};

// The error for one partition, checked against the partition's producer state. A deposed coordinator may report a
// transaction as open although its successor has ended it. If this partition has the marker already, the result is
// invalid: nobody would ever end what is written after it.
ErrorCode effective_error(const TransactionCheckResult& result, size_t partition, const ProducerState& producers,
                          ProducerId producer);

// Translates the coordinator's code for clients of Produce and TxnOffsetCommit.
//
// `abortable`: the version has TRANSACTION_ABORTABLE. If the coordinator is not available now, the client gets
// `retriable`, which makes it repeat the request to the same broker. The coordinator's own code would make it look for
// another broker.
ErrorCode error_for_producer(ErrorCode error, bool abortable, ErrorCode retriable);

}  // namespace ottla
