// InitProducerId: a producer starts, or goes on after an error.
#include "core/model/limits.h"
#include "core/transaction/transaction_coordinator.h"

namespace ottla {
namespace {

enum class EpochMatch : uint8_t { current, retried, fenced };

// Whether `known` is the id's last producer. If the answer to its first request was lost, the epoch was raised for it
// already. It may have that epoch, because previous_producer says that no other producer took over.
EpochMatch compare(const Transaction& now, const ProducerIdAndEpoch& known) {
  const bool same_id = known.producer == now.producer;
  if (same_id && known.epoch == now.epoch) return EpochMatch::current;
  if (known.producer != now.previous_producer) return EpochMatch::fenced;
  const bool after =
      same_id ? known.epoch + 1 == now.epoch : known.epoch.value() >= INT16_MAX - 1 && now.epoch.value() == 0;
  return after ? EpochMatch::retried : EpochMatch::fenced;
}

}  // namespace

bool TransactionCoordinator::needs_producer_id(std::string_view id) const {
  const TransactionPtr now = find(id);
  return now == nullptr || now->is_epoch_exhausted();
}

void TransactionCoordinator::init_producer_id(std::string_view id, Duration timeout,
                                              const std::optional<ProducerIdAndEpoch>& known,
                                              TransactionReplyPtr reply) {
  if (id.empty()) return respond(std::move(reply), ErrorCode::invalid_request);
  if (timeout <= Duration() || timeout > context_.settings.timeout_max) {
    return respond(std::move(reply), ErrorCode::invalid_transaction_timeout);
  }
  const TransactionPtr now = find(id);
  Transaction next;
  bool new_id = now == nullptr;
  if (now == nullptr) {
    if (hard_.transactions.size() >= limits::kTransactionalIdsMax) {
      return respond(std::move(reply), ErrorCode::policy_violation);
    }
  } else {
    // Before the end is complete `known` may be an id that is to become current with it, so it is not compared yet.
    if (now->ending()) return respond(std::move(reply), ErrorCode::concurrent_transactions);
    const EpochMatch what = known ? compare(*now, *known) : EpochMatch::current;
    if (what == EpochMatch::fenced) return respond(std::move(reply), ErrorCode::producer_fenced);
    if (now->status == TransactionStatus::ongoing) {
      // The producer has had its answer and begun a transaction since. Its old request must not end that.
      if (what == EpochMatch::retried) return respond(std::move(reply), ErrorCode::producer_fenced);
      const ErrorCode error = fence(id, *now);
      return respond(std::move(reply), error == ErrorCode::none ? ErrorCode::concurrent_transactions : error);
    }
    next = *now;
    if (what == EpochMatch::current) {
      new_id = now->is_epoch_exhausted();
      next.epoch = now->next_epoch();
      next.previous_producer = known ? now->producer : kNoProducer;
    }
  }
  if (new_id) {
    const auto fresh = context_.producer_ids->take();
    if (!fresh) return respond(std::move(reply), ErrorCode::coordinator_load_in_progress);
    next.producer = *fresh;
    next.epoch = ProducerEpoch(0);
  }
  next.timeout = timeout;
  next.status = TransactionStatus::empty;
  next.partitions.clear();
  next.started_at = Timestamp::none();
  const ErrorCode error = write(id, next);
  if (error != ErrorCode::none) return respond(std::move(reply), error);
  respond(std::move(reply), TransactionResult{error, {next.producer, next.epoch}});
}

}  // namespace ottla
