#include "core/transaction/transaction_coordinator.h"

#include <algorithm>
#include <utility>

#include "core/metadata/features.h"
#include "core/model/limits.h"
#include "core/transaction/transaction_records.h"
#include "core/transaction/transaction_times.h"

namespace ottla {
namespace {

constexpr Duration kRollbackBackoff = Duration::from_ms(500);
constexpr int16_t kTaggedRecordsSince = 1;  // a level of the feature transaction.version

}  // namespace

TransactionCoordinator::TransactionCoordinator(TransactionContext& context, Timeline& timeline, Journal& journal)
    : context_(context), journal_(journal), hard_(timeline), self_(std::make_shared<TransactionCoordinator*>(this)) {}

TransactionPtr TransactionCoordinator::find(std::string_view id) const {
  const TransactionPtr* found = hard_.transactions.find(id);
  return found == nullptr ? nullptr : *found;
}

bool TransactionCoordinator::is_committed(std::string_view id, const TransactionPtr& transaction) const {
  const TransactionPtr* found = hard_.transactions.find_committed(id);
  return found != nullptr && *found == transaction;
}

bool TransactionCoordinator::bumps_epoch_at_end() const {
  return context_.image->feature(kTransactionVersion) >= kTransactionsV2;
}

// Refuses to let an open transaction grow so large that the record of its end would not fit into a batch.
ErrorCode TransactionCoordinator::write(std::string_view id, Transaction next) {
  next.updated_at = wall_;
  const bool tagged = context_.image->feature(kTransactionVersion) >= kTaggedRecordsSince;
  CoordinatorRecords records;
  add_transaction(records, id, next, tagged ? 1 : 0);
  const bool opens = next.status == TransactionStatus::ongoing;
  if (opens && records.size_in_batch() > limits::kTransactionRecordSizeMax) return ErrorCode::message_too_large;
  const ErrorCode error = journal_.write(records);
  if (error == ErrorCode::none) update_soft_state(id);
  return error;
}

// --- Soft state

void TransactionCoordinator::loaded(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  rebuild_soft_state();
}

// What was due is due again at once. If the log has just refused it for the second time, it will do so for a while.
void TransactionCoordinator::rolled_back(ErrorCode) {
  rebuild_soft_state();
  const auto before = std::exchange(rolled_back_at_, now_);
  if (before.has_value() && now_ - *before < kRollbackBackoff) soft_.backoff_until = now_ + kRollbackBackoff;
}

void TransactionCoordinator::unloaded(ErrorCode) {
  *self_ = nullptr;
  soft_ = Soft();
}

void TransactionCoordinator::rebuild_soft_state() {
  soft_ = Soft();
  soft_.expire_at = now_ + context_.settings.id_check_interval;
  hard_.transactions.for_each([&](const std::string& id, const TransactionPtr& transaction) {
    if (transaction->open()) update_soft_state(id);
    if (transaction->ending()) wake_at(id, now_);
    return true;
  });
}

// The wall clock may jump. So the time left is at most the whole time-out, counted from now.
void TransactionCoordinator::update_soft_state(std::string_view id) {
  const TransactionPtr now = find(id);
  if (!now->ending()) {
    if (const auto found = soft_.endings.find(id); found != soft_.endings.end()) soft_.endings.erase(found);
    if (now->status != TransactionStatus::ongoing) return wake_at(id, Instant::never());
    const Duration left = now->started_at + now->timeout - wall_;
    return wake_at(id, now_ + std::clamp(left, Duration(), std::max(Duration(), now->timeout)));
  }
  soft_.endings[std::string(id)] = {{now->partitions.begin(), now->partitions.end()}, 0, kMarkerBackoffMin};
  wake_at(id, now_ + kMarkerBackoffMax);
}

void TransactionCoordinator::wake_at(std::string_view id, Instant at) {
  const auto found = soft_.wake.find(id);
  if (found != soft_.wake.end()) {
    soft_.due.erase({found->second, found->first});
    if (at == Instant::never()) {
      soft_.wake.erase(found);
    } else {
      soft_.due.emplace(found->second = at, found->first);
    }
  } else if (at != Instant::never()) {
    soft_.due.emplace(at, soft_.wake.emplace(id, at).first->first);
  }
}

// --- Time

void TransactionCoordinator::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  if (now_ < soft_.backoff_until) return;
  while (!soft_.due.empty() && soft_.due.begin()->first <= now_) {
    const std::string id = soft_.due.begin()->second;
    const TransactionPtr transaction = find(id);
    if (transaction->ending()) {
      send_markers(id, transaction);
    } else {
      timed_out(id, *transaction);
    }
  }
  if (now_ < soft_.expire_at) return;
  soft_.expire_at = now_ + context_.settings.id_check_interval;
  expire_ids();
}

Instant TransactionCoordinator::next_deadline() const {
  const Instant next = soft_.due.empty() ? Instant::never() : soft_.due.begin()->first;
  return std::max(soft_.backoff_until, hard_.transactions.empty() ? next : std::min(next, soft_.expire_at));
}

}  // namespace ottla
