#include "core/sim/world/workloads/transaction_client.h"

#include <string>
#include <utility>

namespace ottla::sim {

TransactionClient::TransactionClient(World& world, Invariants& invariants, TransactionInvariants& transactions,
                                     uint32_t number, std::vector<TopicPartition> output)
    : invariants_(invariants),
      transactions_(transactions),
      number_(number),
      output_(std::move(output)),
      prng_(world.prng().fork()),
      client_(world.add_client("transaction-client-" + std::to_string(number))),
      task_(world, prng_.fork(), Duration::from_us(500), Duration::from_ms(8), [this] { act(); }) {
  client_.on_turn = [this] { poll(); };
  start();
}

void TransactionClient::start() {
  producer_ = &client_.client().add_producer(
      {.batch_size = 512,
       .linger = Duration::from_ms(prng_.between(0, 3)),
       .transactions = TransactionManager::Options{.id = "transaction-client-" + std::to_string(number_),
                                                   .timeout = Duration::from_s(900)}});
  client_.wakeup();
}

// A new process takes over. What the old one has sent may still arrive.
void TransactionClient::crash() {
  if (transaction_) transactions_.abandoned(*transaction_);
  transaction_.reset();
  ending_ = false;
  has_unanswered_init_ |= !producer_->is_ready() && producer_->fatal_error() == ErrorCode::none;
  client_.client().remove(*producer_);
  start();
}

bool TransactionClient::is_fenced_by_predecessor(ErrorCode error) {
  return (error == ErrorCode::producer_fenced || error == ErrorCode::invalid_producer_epoch) && has_unanswered_init_ &&
         invariants_.exempt(Exemption::fenced_by_predecessor);
}

void TransactionClient::act() {
  if (is_fenced_by_predecessor(producer_->fatal_error())) return crash();
  if (producer_->fatal_error() != ErrorCode::none) {
    return invariants_.report_violation("a client that made no mistake cannot write in transactions any more: " +
                                        std::string(error_name(producer_->fatal_error())));
  }
  if (!quiescing_ && prng_.chance(1, 200)) return crash();
  if (ending_ || !producer_->is_ready()) return;
  if (transaction_ && (quiescing_ || prng_.chance(1, 3))) return end(prng_.chance(3, 4));
  if (!quiescing_ && may_write()) write();
}

void TransactionClient::write() {
  if (!transaction_) {
    const ErrorCode error = producer_->begin_transaction();
    OTTLA_ASSERT(error == ErrorCode::none);
    transaction_ = transactions_.begin(number_, Offset(0));
  }
  for (uint64_t left = 1 + prng_.below(5); left > 0; --left) {
    const TopicPartition& partition = prng_.pick(std::span(output_));
    RecordToAppend record;
    const RecordNumber number = invariants_.write(number_, partition, record);
    transactions_.record_write(*transaction_, number, std::nullopt);
    if (producer_->append(partition, record, number) != ErrorCode::none) return end(false);
  }
  client_.wakeup();
}

void TransactionClient::end(bool commit) {
  ending_ = true;
  if (commit) transactions_.request_commit(*transaction_);
  producer_->end_transaction(commit, {}, Instant::never(), [this, commit, which = *transaction_](ErrorCode error) {
    if (transaction_ == which) ended(commit, error);
  });
  client_.wakeup();
}

void TransactionClient::ended(bool commit, ErrorCode error) {
  if (commit && error != ErrorCode::none) return end(false);  // a record was not stored in time
  ending_ = false;
  if (error != ErrorCode::none) return;  // act() reports it
  transactions_.ended(*std::exchange(transaction_, std::nullopt), commit);
  ++operations_;
}

void TransactionClient::poll() {
  producer_->take_deliveries(deliveries_);
  for (Delivery& delivery : deliveries_) {
    if (is_fenced_by_predecessor(delivery.error)) delivery.error = ErrorCode::producer_fenced;
    invariants_.delivered(delivery);
  }
}

}  // namespace ottla::sim
