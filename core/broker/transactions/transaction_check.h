// Checks with the transaction coordinator before a producer's first record of a transaction is written to a partition.
// The later records need no check: the partition's producer state knows the transaction (VerificationGuard in
// log/producer_state.h).
//
//   transactions v1   the producer should have added the partition; the coordinator verifies that it has
//   transactions v2   the coordinator adds the partition now (KIP-890)
//
// The coordinator may still be ending the producer's previous transaction, because the producer gets its response as
// soon as the outcome is decided, and continues at once. In that case the check is retried for a short time.
//
// The coordinator may be on another node (transactions/transaction_router.h). Its response may arrive late, and it may
// have been replaced without knowing it yet. So the caller must pass the result through effective_error().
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

// The callback may run before TransactionChecks::check() returns. It never runs if the broker is destroyed first.
using TransactionCheckCallback = std::function<void(const TransactionCheckResult&)>;
class TransactionChecks {
 public:
  // All arguments must outlive this object. `router` is null in a single-node cluster.
  TransactionChecks(const BrokerState& broker, TransactionCoordinators& coordinators,
                    LeadershipConfirmations& confirmations, Purgatory& purgatory, TransactionRouter* router);

  void check(TransactionCheck check, TransactionCheckCallback checked);
  // Like check(), but fails unless the coordinator is on this node.
  void check_locally(TransactionCheck check, TransactionCheckCallback checked);

 private:
  class Pending;

  const BrokerState& broker_;
  TransactionCoordinators& coordinators_;
  LeadershipConfirmations& confirmations_;
  Purgatory& purgatory_;
  TransactionRouter* const router_;
};

// Returns the result's error for one partition, after comparing the result with the partition's producer state. A
// deposed coordinator may report a transaction as open although its successor has ended it. If this partition already
// has the successor's marker, the result is invalid, because nobody would ever end what is written after that marker.
ErrorCode effective_error(const TransactionCheckResult& result, size_t partition, const ProducerState& producers,
                          ProducerId producer);

// Translates a transaction coordinator's error code for clients of Produce and TxnOffsetCommit.
//
// `abortable` says whether the client's API version knows TRANSACTION_ABORTABLE. If the coordinator is unavailable, the
// client gets `retriable`, which makes it retry at the same broker. The coordinator's own code would make it look for
// another broker.
ErrorCode error_for_producer(ErrorCode error, bool abortable, ErrorCode retriable);

}  // namespace ottla
