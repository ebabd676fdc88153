// How a producer begins and ends transactions.
#include <utility>

#include "core/client/producer.h"
#include "core/client/producer_lane.h"

namespace ottla {

ErrorCode Producer::begin_transaction() {
  if (in_transaction_) return ErrorCode::invalid_state;
  if (refusal() != ErrorCode::none) return refusal();
  in_transaction_ = true;
  return ErrorCode::none;
}

void Producer::end_transaction(bool commit, TransactionOffsets offsets, Instant deadline,
                               TransactionManager::Done done) {
  if (!in_transaction_ || ending_) return done(ErrorCode::invalid_state);
  if (commit) {
    flush();
  } else {
    abandon(ErrorCode::transaction_abortable);
  }
  ending_ = Ending{commit, std::move(offsets), deadline, std::move(done)};
  wants_tick_ = true;
}

// The records that are left could not be committed any more.
void Producer::fail_transaction(ErrorCode error) {
  transactions_->fail(error);
  abandon(ErrorCode::transaction_abortable);
}

void Producer::forget_ending(ErrorCode error) {
  if (!ending_) return;
  const auto done = std::move(ending_->done);
  ending_.reset();
  done(error);
}

void Producer::end_if_possible() {
  if (!ending_ || !in_transaction_) return;
  const auto ended = [this](ErrorCode error) {
    if (!ending_) return;  // nobody waits any longer
    const bool is_over = error == ErrorCode::none || !ending_->commit;
    const auto done = std::move(ending_->done);
    ending_.reset();
    if (is_over) {
      in_transaction_ = false;
      // Where the epoch has changed, sequences begin at 0 again. Otherwise they go on.
      for (auto& [partition, queue] : queues_)
        queue.needs_sequence_reset |= queue.identity != transactions_->identity();
    }
    done(error);
  };
  if (ending_->commit && transactions_->failure() != ErrorCode::none) return ended(transactions_->failure());
  if (!idle() || transactions_->is_adding()) return;
  if (!ending_->commit && transactions_->aborts_wait() && pending_responses_ > 0) return;
  if (std::exchange(ending_->is_in_flight, true)) return;
  transactions_->end(ending_->commit, ending_->offsets, ending_->deadline, ended);
}

}  // namespace ottla
