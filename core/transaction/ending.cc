// Ends transactions: for EndTxn, and for the coordinator itself when one times out or a new producer takes over its id.
#include "core/transaction/transaction_coordinator.h"
#include "core/transaction/transaction_times.h"

namespace ottla {
namespace {

TransactionStatus decided(bool commit) {
  return commit ? TransactionStatus::prepare_commit : TransactionStatus::prepare_abort;
}
TransactionStatus done(bool commit) {
  return commit ? TransactionStatus::complete_commit : TransactionStatus::complete_abort;
}

}  // namespace

// Before v2 the epoch stays the same from one transaction to the next. So a request to end a transaction that has
// ended may be the last request, sent again.
TransactionCoordinator::Decision TransactionCoordinator::decide(const Transaction& now,
                                                                const ProducerIdAndEpoch& producer, bool commit) {
  if (now.producer != producer.producer) return {ErrorCode::invalid_producer_id_mapping};
  if (!now.is_of(producer)) return {ErrorCode::producer_fenced};
  if (now.status == TransactionStatus::ongoing) return {};
  if (now.status == done(commit)) return {ErrorCode::none, true};
  return {ErrorCode::invalid_txn_state};
}

// With v2 every end raises the epoch, so the epoch tells the two cases apart: the last request, sent again, has the
// epoch below the current one; a request for the next transaction has the current one. That transaction may be empty,
// since its producer does not announce partitions. An empty one may be aborted but not committed: records that its
// producer believes to be in it may never have come.
TransactionCoordinator::Decision TransactionCoordinator::decide_v2(const Transaction& now,
                                                                   const ProducerIdAndEpoch& producer, bool commit) {
  const bool current = now.is_of(producer);
  const bool bumped_since = now.producer == producer.producer && now.epoch == producer.epoch + 1;
  const bool replaced_since = now.producer != producer.producer && now.previous_producer == producer.producer &&
                              producer.epoch.value() == INT16_MAX - 1 && now.epoch.value() == 0;
  if (now.producer != producer.producer && !replaced_since) return {ErrorCode::invalid_producer_id_mapping};
  if (now.status == TransactionStatus::ongoing) return {current ? ErrorCode::none : ErrorCode::producer_fenced};
  if (now.status != TransactionStatus::empty && (bumped_since || replaced_since)) {
    if (now.status != done(commit)) return {ErrorCode::invalid_txn_state};
    return {ErrorCode::none, true};
  }
  if (!current) return {ErrorCode::producer_fenced};
  return {commit ? ErrorCode::invalid_txn_state : ErrorCode::none};
}

void TransactionCoordinator::end(std::string_view id, const ProducerIdAndEpoch& producer, bool commit,
                                 int16_t client_version, TransactionReplyPtr reply) {
  if (id.empty()) return respond(std::move(reply), ErrorCode::invalid_request);
  const TransactionPtr now = find(id);
  if (now == nullptr) return respond(std::move(reply), ErrorCode::invalid_producer_id_mapping);
  const bool v2 = client_version >= kTransactionsV2 && bumps_epoch_at_end();
  // Looked at before the producer's id and epoch are. A v2 producer goes on as soon as its end is decided, perhaps with
  // a new id, and its next end may come while markers of the last one are written.
  if (now->ending()) return respond(std::move(reply), ErrorCode::concurrent_transactions);
  const Decision decision = v2 ? decide_v2(*now, producer, commit) : decide(*now, producer, commit);
  ErrorCode error = decision.error;
  if (error == ErrorCode::none && !decision.repeated) error = prepare(id, *now, commit, v2);
  if (error != ErrorCode::none) return respond(std::move(reply), error);
  const TransactionPtr next = find(id);
  ProducerIdAndEpoch continued{next->producer, next->epoch};
  if (next->next_producer != kNoProducer) continued = {next->next_producer, ProducerEpoch(0)};
  respond(std::move(reply), TransactionResult{error, continued});
}

// Waits for the decision to be committed, and then has the markers sent.
class TransactionCoordinator::DecisionWaiter final : public Reply {
 public:
  DecisionWaiter(TransactionCoordinator& coordinator, std::string_view id) : coordinator_(coordinator), id_(id) {}
  void send() override { coordinator_.prepared(id_); }
  // The decision is lost, or its commit is late. A late one is found by send_markers().
  void refuse(ErrorCode) override {}

 private:
  TransactionCoordinator& coordinator_;  // outlives all replies that wait at its journal
  std::string id_;
};

ErrorCode TransactionCoordinator::prepare(std::string_view id, const Transaction& now, bool commit, bool v2) {
  Transaction next = now;
  if (v2) {
    if (now.is_epoch_exhausted()) {
      const auto fresh = context_.producer_ids->take();
      if (!fresh) return ErrorCode::coordinator_load_in_progress;
      next.next_producer = *fresh;
    }
    next.previous_producer = now.producer;
    next.epoch = now.next_epoch();
  }
  if (now.status != TransactionStatus::ongoing) next.started_at = wall_;
  next.status = decided(commit);
  next.client_version = v2 ? kTransactionsV2 : 0;
  return write_decision(id, std::move(next));
}

// Aborts with a higher epoch, so that the producer cannot go on as if nothing had happened.
ErrorCode TransactionCoordinator::fence(std::string_view id, const Transaction& now) {
  if (bumps_epoch_at_end()) return prepare(id, now, false, true);
  Transaction next = now;
  next.previous_producer = kNoProducer;
  next.epoch = now.next_epoch();
  next.status = TransactionStatus::prepare_abort;
  next.client_version = 0;
  return write_decision(id, std::move(next));
}

ErrorCode TransactionCoordinator::write_decision(std::string_view id, Transaction next) {
  const ErrorCode error = write(id, std::move(next));
  if (error == ErrorCode::none) journal_.respond(std::make_unique<DecisionWaiter>(*this, id));
  return error;
}

void TransactionCoordinator::timed_out(const std::string& id, const Transaction& now) {
  const ErrorCode error = fence(id, now);
  if (error != ErrorCode::none) return wake_at(id, now_ + kMarkerBackoffMax);
  context_.sink->info("aborted a transaction that timed out",
                      {{"id", id}, {"producer", now.producer.value()}, {"epoch", now.epoch.value()}});
}

}  // namespace ottla
