// AddPartitionsToTxn and AddOffsetsToTxn: puts partitions into a transaction. Also tells leaders whether one is in it.
#include <algorithm>
#include <iterator>

#include "core/base/assert.h"
#include "core/transaction/transaction_coordinator.h"

namespace ottla {
namespace {

// Whether the producer may go on with a transaction now. While the last one is ending its answer does not depend on id
// and epoch: a v2 producer whose epochs are used up has its new id already, and that becomes current only at the end.
ErrorCode check_producer(const Transaction* now, const ProducerIdAndEpoch& producer) {
  if (now == nullptr) return ErrorCode::invalid_producer_id_mapping;
  if (now->ending()) return ErrorCode::concurrent_transactions;
  if (now->producer != producer.producer) return ErrorCode::invalid_producer_id_mapping;
  return now->is_of(producer) ? ErrorCode::none : ErrorCode::producer_fenced;
}

}  // namespace

void TransactionCoordinator::add_partitions(std::string_view id, const ProducerIdAndEpoch& producer,
                                            std::span<const TopicPartition> partitions, int16_t client_version,
                                            TransactionReplyPtr reply) {
  if (id.empty()) return respond(std::move(reply), ErrorCode::invalid_request);
  const TransactionPtr now = find(id);
  const ErrorCode refused = check_producer(now.get(), producer);
  if (refused != ErrorCode::none) return respond(std::move(reply), refused);
  std::vector<TopicPartition> added(partitions.begin(), partitions.end());
  std::sort(added.begin(), added.end());
  added.erase(std::unique(added.begin(), added.end()), added.end());

  Transaction next = *now;
  next.partitions.clear();
  if (now->status == TransactionStatus::ongoing) {
    std::set_union(now->partitions.begin(), now->partitions.end(), added.begin(), added.end(),
                   std::back_inserter(next.partitions));
    // All of them are in it already. The answer still waits until the record that says so is committed.
    if (next.partitions.size() == now->partitions.size()) return respond(std::move(reply), ErrorCode::none);
  } else {
    next.partitions = std::move(added);
    next.started_at = wall_;
  }
  next.status = TransactionStatus::ongoing;
  next.client_version = client_version;
  respond(std::move(reply), write(id, std::move(next)));
}

// Answers from the committed state, because a leader lets records in when it hears yes. The transaction may end before
// the leader hears it; the partition notices that by the marker.
ErrorCode TransactionCoordinator::verify(std::string_view id, const ProducerIdAndEpoch& producer,
                                         const TopicPartition& partition) const {
  if (id.empty()) return ErrorCode::invalid_request;
  const TransactionPtr* found = hard_.transactions.find_committed(id);
  const Transaction* now = found == nullptr ? nullptr : found->get();
  const ErrorCode refused = check_producer(now, producer);
  if (refused != ErrorCode::none) return refused;
  OTTLA_ASSERT(now != nullptr);  // or check_producer() would have refused
  return now->contains(partition) ? ErrorCode::none : ErrorCode::transaction_abortable;
}

}  // namespace ottla
