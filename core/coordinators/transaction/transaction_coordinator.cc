#include "core/coordinators/transaction/transaction_coordinator.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/coordinators/transaction/transaction_records.h"
#include "core/foundation/base/assert.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/transactions.h"
#include "core/metadata/features.h"

namespace ottla {
namespace {

constexpr Duration kRollbackBackoff = Duration::from_ms(500);
constexpr int64_t kCostOfMarker = 5;           // in units of TurnBudget
constexpr int16_t kTaggedRecordsMinLevel = 1;  // a level of the feature transaction.version

}  // namespace

TransactionCoordinator::TransactionCoordinator(TransactionContext& context, Timeline& timeline,
                                               CoordinatorWriter& writer)
    : context_(context),
      writer_(writer),
      hard_state_(timeline),
      self_(std::make_shared<TransactionCoordinator*>(this)) {}

TransactionPtr TransactionCoordinator::find(std::string_view id) const {
  const TransactionPtr* found = hard_state_.transactions.find(id);
  return found == nullptr ? nullptr : *found;
}

bool TransactionCoordinator::is_committed(std::string_view id, const TransactionPtr& transaction) const {
  const TransactionPtr* found = hard_state_.transactions.find_committed(id);
  return found != nullptr && *found == transaction;
}

bool TransactionCoordinator::bumps_epoch_at_end() const {
  return context_.image->feature(kTransactionVersion) >= kTransactionsV2;
}

// Refuses to let an open transaction grow so large that its prepare record would not fit into a batch.
ErrorCode TransactionCoordinator::write(std::string_view id, Transaction next, const StateAdmission& admission) {
  next.updated_at = wall_;
  const bool tagged = context_.image->feature(kTransactionVersion) >= kTaggedRecordsMinLevel;
  CoordinatorRecords records;
  records.admission = admission;
  add_transaction(records, id, next, tagged ? 1 : 0);
  const bool opens = next.status == TransactionStatus::ongoing;
  if (opens && records.size_in_batch() > limits::kTransactionRecordSizeMax) {
    report_limit(*context_.sink, Limit::transaction_size, id);
    return ErrorCode::message_too_large;
  }
  const ErrorCode error = writer_.write(records);
  if (error == ErrorCode::none) update_soft_state(id);
  return error;
}

// --- Soft state

void TransactionCoordinator::on_loaded(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  rebuild_soft_state();
}

// What was due is due again at once. A second rollback in a short time means that the log keeps failing: back off.
void TransactionCoordinator::on_rolled_back(ErrorCode) {
  rebuild_soft_state();
  const auto before = std::exchange(rolled_back_at_, now_);
  if (before.has_value() && now_ - *before < kRollbackBackoff) soft_state_.backoff_until = now_ + kRollbackBackoff;
}

void TransactionCoordinator::on_unloaded(ErrorCode) {
  *self_ = nullptr;
  soft_state_ = SoftState();
}

void TransactionCoordinator::rebuild_soft_state() {
  soft_state_ = SoftState();
  soft_state_.expire_at = now_ + context_.settings.id_check_interval;
  hard_state_.transactions.for_each([&](const std::string& id, const TransactionPtr& transaction) {
    if (transaction->open()) update_soft_state(id);
    if (!transaction->is_prepared()) return true;
    soft_state_.pending_markers.at(id).is_inherited = true;
    schedule_at(id, now_);
    return true;
  });
}

// The wall clock may jump. So the time left is at most the whole timeout, counted from now. With a clock that is not
// trusted it is the whole timeout.
void TransactionCoordinator::update_soft_state(std::string_view id) {
  const TransactionPtr txn = find(id);
  if (!txn->is_prepared()) {
    if (const auto found = soft_state_.pending_markers.find(id); found != soft_state_.pending_markers.end())
      soft_state_.pending_markers.erase(found);
    if (txn->status != TransactionStatus::ongoing) return schedule_at(id, Instant::never());
    const Duration left = txn->timeout - (context_.is_clock_trusted ? age(txn->started_at) : Duration());
    return schedule_at(id, now_ + std::clamp(left, Duration(), std::max(Duration(), txn->timeout)));
  }
  PendingMarkers& pending = soft_state_.pending_markers[std::string(id)];
  pending = {{txn->partitions.begin(), txn->partitions.end()}, 0, {}, {}};
  pending.charge = {writer_.memory(), id.size() + owned_size(pending.unwritten)};
  schedule_at(id, now_ + kMarkerBackoffMax);
}

void TransactionCoordinator::schedule_at(std::string_view id, Instant at) {
  const auto found = soft_state_.deadlines.find(id);
  if (found != soft_state_.deadlines.end()) {
    soft_state_.timer_queue.erase({found->second, found->first});
    if (at == Instant::never()) {
      soft_state_.deadlines.erase(found);
    } else {
      soft_state_.timer_queue.emplace(found->second = at, found->first);
    }
  } else if (at != Instant::never()) {
    soft_state_.timer_queue.emplace(at, soft_state_.deadlines.emplace(id, at).first->first);
  }
}

// --- Time

void TransactionCoordinator::tick(Instant now, Timestamp wall) {
  now_ = now;
  wall_ = wall;
  if (now_ < soft_state_.backoff_until) return;
  TurnBudget& budget = writer_.budget();
  while (!soft_state_.timer_queue.empty() && soft_state_.timer_queue.begin()->first <= now_ && budget.has_left()) {
    const std::string id = soft_state_.timer_queue.begin()->second;
    const TransactionPtr transaction = find(id);
    budget.spend(kCostOfMarker * (1 + std::ssize(transaction->partitions)));
    if (transaction->is_prepared()) {
      send_markers(id, transaction);
    } else {
      abort_timed_out(id, *transaction);
    }
  }
  while (now_ >= soft_state_.expire_at && budget.has_left()) {
    if (context_.is_clock_trusted && expire_some_ids()) continue;
    soft_state_.expire_from.clear();
    soft_state_.expire_at = now_ + context_.settings.id_check_interval;
    break;
  }
}

void TransactionCoordinator::expire_now() {
  soft_state_.expire_from.clear();
  soft_state_.expire_at = now_;
  hard_state_.transactions.for_each([&](const std::string& id, const TransactionPtr& transaction) {
    if (transaction->status == TransactionStatus::ongoing) update_soft_state(id);
    return true;
  });
}

// Transactions that began after the last advance do not count: a busy producer always has one that is ending.
bool TransactionCoordinator::is_expiring() const {
  bool is_ending = false;
  for_each_open([&](const Transaction& txn) {
    const bool is_aged = age(txn.started_at) > wall_ - txn.started_at;
    is_ending |= is_aged && (txn.is_prepared() || age(txn.started_at) >= txn.timeout);
  });
  return is_ending || now_ >= soft_state_.expire_at;
}

Instant TransactionCoordinator::next_deadline() const {
  const Instant next = soft_state_.timer_queue.empty() ? Instant::never() : soft_state_.timer_queue.begin()->first;
  return std::max(soft_state_.backoff_until,
                  hard_state_.transactions.empty() ? next : std::min(next, soft_state_.expire_at));
}

// --- InitProducerId

namespace {

enum class EpochMatch : uint8_t { current, retried, fenced };

// Whether `expected` is the id's last producer. If the response to its first request was lost, the epoch was bumped for
// it already. It may have that epoch, because previous_producer shows that no other producer took over.
EpochMatch match_epoch(const Transaction& txn, const ProducerIdAndEpoch& expected) {
  const bool same_id = expected.producer == txn.producer;
  if (same_id && expected.epoch == txn.epoch) return EpochMatch::current;
  if (expected.producer != txn.previous_producer) return EpochMatch::fenced;
  const bool after =
      same_id ? expected.epoch + 1 == txn.epoch : expected.epoch.value() >= INT16_MAX - 1 && txn.epoch.value() == 0;
  return after ? EpochMatch::retried : EpochMatch::fenced;
}

}  // namespace

bool TransactionCoordinator::needs_producer_id(std::string_view id) const {
  const TransactionPtr txn = find(id);
  return txn == nullptr || txn->is_epoch_exhausted();
}

void TransactionCoordinator::init_producer_id(std::string_view id, Duration timeout,
                                              const std::optional<ProducerIdAndEpoch>& expected,
                                              TransactionReplyPtr reply) {
  if (id.empty()) return respond(std::move(reply), ErrorCode::invalid_request);
  if (timeout <= Duration() || timeout > context_.settings.timeout_max) {
    return respond(std::move(reply), ErrorCode::invalid_transaction_timeout);
  }
  const TransactionPtr txn = find(id);
  Transaction next;
  bool new_id = txn == nullptr;
  if (txn == nullptr) {
    if (hard_state_.transactions.size() >= limits::kTransactionalIdsMax) {
      report_limit(*context_.sink, Limit::transactional_ids, id);
      return respond(std::move(reply), ErrorCode::policy_violation);
    }
  } else {
    // While the transaction is ending, `expected` may be the next producer id, so it is not compared yet.
    if (txn->is_prepared()) return respond(std::move(reply), ErrorCode::concurrent_transactions);
    const EpochMatch epoch_match = expected ? match_epoch(*txn, *expected) : EpochMatch::current;
    if (epoch_match == EpochMatch::fenced) return respond(std::move(reply), ErrorCode::producer_fenced);
    if (txn->status == TransactionStatus::ongoing) {
      // The producer has had its response and begun a transaction since. Its old request must not end that.
      if (epoch_match == EpochMatch::retried) return respond(std::move(reply), ErrorCode::producer_fenced);
      const ErrorCode error = fence(id, *txn);
      return respond(std::move(reply), error == ErrorCode::none ? ErrorCode::concurrent_transactions : error);
    }
    next = *txn;
    if (epoch_match == EpochMatch::current) {
      new_id = txn->is_epoch_exhausted();
      next.epoch = txn->next_epoch();
      next.previous_producer = expected ? txn->producer : kNoProducer;
    }
  }
  if (new_id) {
    const auto new_producer_id = context_.producer_ids->take();
    if (!new_producer_id) return respond(std::move(reply), ErrorCode::coordinator_load_in_progress);
    next.producer = *new_producer_id;
    next.epoch = ProducerEpoch(0);
  }
  next.timeout = timeout;
  next.status = TransactionStatus::empty;
  next.partitions.clear();
  next.started_at = Timestamp::none();
  const ErrorCode error =
      write(id, next,
            {txn == nullptr ? StateGrowth::creation : StateGrowth::progress, reply.get(), ErrorCode::policy_violation});
  if (error != ErrorCode::none) return respond(std::move(reply), error);
  respond(std::move(reply), TransactionResult{error, {next.producer, next.epoch}});
}

// --- AddPartitionsToTxn, AddOffsetsToTxn and verification for partition leaders

namespace {

// Before v2 all transactions of a producer have the same epoch. A coordinator that was replaced without knowing it would
// take a request of the next transaction for a repeat of the last one's, and confirm it. It cannot commit a record.
bool repeats_are_written(int16_t client_version) { return client_version < kTransactionsV2; }

// Whether the producer may add to a transaction now. While the last one is ending the error does not depend on id and
// epoch: a v2 producer whose epoch is exhausted has its new id already, which becomes current only on completion.
ErrorCode check_producer(const Transaction* txn, const ProducerIdAndEpoch& producer) {
  if (txn == nullptr) return ErrorCode::invalid_producer_id_mapping;
  if (txn->is_prepared()) return ErrorCode::concurrent_transactions;
  if (txn->producer != producer.producer) return ErrorCode::invalid_producer_id_mapping;
  return txn->matches_producer(producer) ? ErrorCode::none : ErrorCode::producer_fenced;
}

}  // namespace

void TransactionCoordinator::add_partitions(std::string_view id, const ProducerIdAndEpoch& producer,
                                            std::span<const TopicPartition> partitions, int16_t client_version,
                                            TransactionReplyPtr reply) {
  if (id.empty()) return respond(std::move(reply), ErrorCode::invalid_request);
  const TransactionPtr txn = find(id);
  const ErrorCode producer_error = check_producer(txn.get(), producer);
  if (producer_error != ErrorCode::none) return respond(std::move(reply), producer_error);
  std::vector<TopicPartition> added(partitions.begin(), partitions.end());
  std::sort(added.begin(), added.end());
  added.erase(std::unique(added.begin(), added.end()), added.end());

  Transaction next = *txn;
  next.partitions.clear();
  if (txn->status == TransactionStatus::ongoing) {
    std::set_union(txn->partitions.begin(), txn->partitions.end(), added.begin(), added.end(),
                   std::back_inserter(next.partitions));
    // All of them are in it already. The response still waits until the record that says so is committed.
    if (next.partitions.size() == txn->partitions.size() && !repeats_are_written(client_version))
      return respond(std::move(reply), ErrorCode::none);
  } else {
    next.partitions = std::move(added);
    next.started_at = wall_;
  }
  next.status = TransactionStatus::ongoing;
  next.client_version = client_version;
  const ErrorCode error = write(id, std::move(next), {.client = reply.get()});
  respond(std::move(reply), error);
}

// Uses the committed state, because a leader appends records when the verification succeeds. The transaction may end
// before the leader gets the response; the partition notices that by the marker.
ErrorCode TransactionCoordinator::verify(std::string_view id, const ProducerIdAndEpoch& producer,
                                         const TopicPartition& partition) const {
  if (id.empty()) return ErrorCode::invalid_request;
  const TransactionPtr* found = hard_state_.transactions.find_committed(id);
  const Transaction* txn = found == nullptr ? nullptr : found->get();
  const ErrorCode producer_error = check_producer(txn, producer);
  if (producer_error != ErrorCode::none) return producer_error;
  OTTLA_ASSERT(txn != nullptr);  // or check_producer() would have refused
  return txn->contains(partition) ? ErrorCode::none : ErrorCode::transaction_abortable;
}

// --- EndTxn, and aborts by the coordinator after a timeout or when a new producer takes over the id

namespace {

TransactionStatus prepare_status(bool commit) {
  return commit ? TransactionStatus::prepare_commit : TransactionStatus::prepare_abort;
}
TransactionStatus complete_status(bool commit) {
  return commit ? TransactionStatus::complete_commit : TransactionStatus::complete_abort;
}

}  // namespace

// Before v2 the epoch stays the same from one transaction to the next. So an EndTxn for a completed transaction may be
// a retry.
TransactionCoordinator::EndTxnValidation TransactionCoordinator::validate_end_txn(const Transaction& txn,
                                                                                  const ProducerIdAndEpoch& producer,
                                                                                  bool commit) {
  if (txn.producer != producer.producer) return {ErrorCode::invalid_producer_id_mapping};
  if (!txn.matches_producer(producer)) return {ErrorCode::producer_fenced};
  if (txn.status == TransactionStatus::ongoing) return {};
  if (txn.status == complete_status(commit)) return {ErrorCode::none, true};
  return {ErrorCode::invalid_txn_state};
}

// With v2 every end bumps the epoch, so the epoch distinguishes the two cases: a retry has the epoch below the current
// one; a request for the next transaction has the current one. That transaction may be empty, since its producer sends
// no AddPartitionsToTxn. An empty one may be aborted but not committed: records that its producer has sent may never
// have arrived.
TransactionCoordinator::EndTxnValidation TransactionCoordinator::validate_end_txn_v2(const Transaction& txn,
                                                                                     const ProducerIdAndEpoch& producer,
                                                                                     bool commit) {
  const bool current = txn.matches_producer(producer);
  const bool bumped_since = txn.producer == producer.producer && txn.epoch == producer.epoch + 1;
  const bool replaced_since = txn.producer != producer.producer && txn.previous_producer == producer.producer &&
                              producer.epoch.value() == INT16_MAX - 1 && txn.epoch.value() == 0;
  if (txn.producer != producer.producer && !replaced_since) return {ErrorCode::invalid_producer_id_mapping};
  if (txn.status == TransactionStatus::ongoing) return {current ? ErrorCode::none : ErrorCode::producer_fenced};
  if (txn.status != TransactionStatus::empty && (bumped_since || replaced_since)) {
    if (txn.status != complete_status(commit)) return {ErrorCode::invalid_txn_state};
    return {ErrorCode::none, true};
  }
  if (!current) return {ErrorCode::producer_fenced};
  return {commit ? ErrorCode::invalid_txn_state : ErrorCode::none};
}

void TransactionCoordinator::end(std::string_view id, const ProducerIdAndEpoch& producer, bool commit,
                                 int16_t client_version, TransactionReplyPtr reply) {
  if (id.empty()) return respond(std::move(reply), ErrorCode::invalid_request);
  const TransactionPtr txn = find(id);
  if (txn == nullptr) return respond(std::move(reply), ErrorCode::invalid_producer_id_mapping);
  const bool v2 = client_version >= kTransactionsV2 && bumps_epoch_at_end();
  // Checked before the producer's id and epoch. A v2 producer continues as soon as its end is decided, perhaps with a
  // new id, and its next EndTxn may come while markers of the last transaction are written.
  if (txn->is_prepared()) return respond(std::move(reply), ErrorCode::concurrent_transactions);
  const EndTxnValidation validation =
      v2 ? validate_end_txn_v2(*txn, producer, commit) : validate_end_txn(*txn, producer, commit);
  ErrorCode error = validation.error;
  if (error == ErrorCode::none && !validation.is_retry) error = prepare(id, *txn, commit, v2);
  if (repeats_are_written(v2 ? client_version : 0) && (validation.is_retry || error == ErrorCode::invalid_txn_state)) {
    if (const ErrorCode unwritten = write(id, *txn); unwritten != ErrorCode::none) error = unwritten;
  }
  if (error != ErrorCode::none) return respond(std::move(reply), error);
  const TransactionPtr next = find(id);
  ProducerIdAndEpoch continued{next->producer, next->epoch};
  if (next->next_producer != kNoProducer) continued = {next->next_producer, ProducerEpoch(0)};
  respond(std::move(reply), TransactionResult{error, continued});
}

// Waits for the decision to be committed, and then has the markers sent.
class TransactionCoordinator::PrepareRecordWaiter final : public Reply {
 public:
  PrepareRecordWaiter(TransactionCoordinator& coordinator, std::string_view id) : coordinator_(coordinator), id_(id) {}
  void send() override { coordinator_.on_prepare_committed(id_); }
  // The decision is lost, or its commit is late. A late one is found by send_markers().
  void refuse(ErrorCode) override {}

 private:
  TransactionCoordinator& coordinator_;  // outlives all replies that wait at its writer
  std::string id_;
};

ErrorCode TransactionCoordinator::prepare(std::string_view id, const Transaction& txn, bool commit, bool v2) {
  Transaction next = txn;
  if (v2) {
    if (txn.is_epoch_exhausted()) {
      const auto new_producer_id = context_.producer_ids->take();
      if (!new_producer_id) return ErrorCode::coordinator_load_in_progress;
      next.next_producer = *new_producer_id;
    }
    next.previous_producer = txn.producer;
    next.epoch = txn.next_epoch();
  }
  if (txn.status != TransactionStatus::ongoing) next.started_at = wall_;
  next.status = prepare_status(commit);
  next.client_version = v2 ? kTransactionsV2 : 0;
  return write_prepare_record(id, std::move(next));
}

// Aborts with a bumped epoch, so that the producer cannot continue as if nothing had happened.
ErrorCode TransactionCoordinator::fence(std::string_view id, const Transaction& txn) {
  if (bumps_epoch_at_end()) return prepare(id, txn, false, true);
  Transaction next = txn;
  next.previous_producer = kNoProducer;
  next.epoch = txn.next_epoch();
  next.status = TransactionStatus::prepare_abort;
  next.client_version = 0;
  return write_prepare_record(id, std::move(next));
}

ErrorCode TransactionCoordinator::write_prepare_record(std::string_view id, Transaction next) {
  const ErrorCode error = write(id, std::move(next));
  if (error == ErrorCode::none) writer_.respond(std::make_unique<PrepareRecordWaiter>(*this, id));
  return error;
}

void TransactionCoordinator::abort_timed_out(const std::string& id, const Transaction& txn) {
  const ErrorCode error = fence(id, txn);
  if (error != ErrorCode::none) return schedule_at(id, now_ + kMarkerBackoffMax);
  context_.sink->info("aborted a transaction that timed out",
                      {{"id", id}, {"producer", txn.producer.value()}, {"epoch", txn.epoch.value()}});
}

// --- Transaction markers: sent to every partition, and retried until all have them

class TransactionCoordinator::MarkerHandler final : public MarkerReply {
 public:
  MarkerHandler(std::shared_ptr<TransactionCoordinator*> coordinator, std::string id, uint64_t request_id)
      : coordinator_(std::move(coordinator)), id_(std::move(id)), request_id_(request_id) {}
  ~MarkerHandler() override {
    if (*coordinator_ != nullptr) (*coordinator_)->on_marker_request_ended(id_, request_id_);
  }
  void on_result(const TopicPartition& partition, ErrorCode error) override {
    if (*coordinator_ != nullptr) (*coordinator_)->on_marker_result(id_, request_id_, partition, error);
  }

 private:
  std::shared_ptr<TransactionCoordinator*> coordinator_;
  std::string id_;
  uint64_t request_id_;
};

void TransactionCoordinator::on_prepare_committed(const std::string& id) {
  const auto found = soft_state_.pending_markers.find(id);
  if (found != soft_state_.pending_markers.end() && found->second.request_id == 0) schedule_at(id, now_);
}

void TransactionCoordinator::send_markers(const std::string& id, const TransactionPtr& transaction) {
  PendingMarkers& pending = soft_state_.pending_markers.find(id)->second;
  pending.was_due = true;
  if (!is_committed(id, transaction)) return schedule_at(id, now_ + kMarkerBackoffMax);
  std::erase_if(pending.unwritten, [&](const TopicPartition& partition) {
    return context_.image->find_partition(partition.topic, partition.partition) == nullptr;  // it was deleted
  });
  if (pending.unwritten.empty()) return complete(id);
  // Another replica may have the completion, and may lead next. It would write no marker that fences ours, which could then
  // end the producer's next transaction in the same epoch. A committed record of this coordinator rules that out.
  if (pending.is_inherited && transaction->client_version < kTransactionsV2) {
    if (write_prepare_record(id, *transaction) != ErrorCode::none) schedule_at(id, now_ + kMarkerBackoffMax);
    return;
  }
  TransactionMarkers markers{.producer = {transaction->producer, transaction->epoch},
                             .commit = transaction->status == TransactionStatus::prepare_commit,
                             .coordinator_epoch = writer_.epoch(),
                             .transaction_version = transaction->client_version,
                             .partitions = {pending.unwritten.begin(), pending.unwritten.end()}};
  pending.request_id = ++marker_request_count_;
  schedule_at(id, Instant::never());
  // The results may come from inside the call, which destroys `pending`.
  context_.markers->write_markers(markers, std::make_unique<MarkerHandler>(self_, id, pending.request_id));
}

void TransactionCoordinator::on_marker_result(const std::string& id, uint64_t request_id,
                                              const TopicPartition& partition, ErrorCode error) {
  const auto found = soft_state_.pending_markers.find(id);
  if (found == soft_state_.pending_markers.end() || found->second.request_id != request_id) return;
  if (error != ErrorCode::none) {
    context_.sink->debug("a partition refused a marker",
                         {{"id", id}, {"partition", partition.text()}, {"why", error_name(error)}});
  }
  if (error != ErrorCode::none && error != ErrorCode::invalid_producer_epoch) return;
  found->second.unwritten.erase(partition);
  if (found->second.unwritten.empty()) complete(id);
}

void TransactionCoordinator::on_marker_request_ended(const std::string& id, uint64_t request_id) {
  const auto found = soft_state_.pending_markers.find(id);
  if (found == soft_state_.pending_markers.end() || found->second.request_id != request_id) return;
  PendingMarkers& pending = found->second;
  pending.request_id = 0;
  schedule_at(id, now_ + pending.backoff.next(kMarkerBackoffMin, kMarkerBackoffMax));
}

// When this record cannot be written, send_markers() comes back here: it finds no partition without a marker.
void TransactionCoordinator::complete(const std::string& id) {
  const TransactionPtr txn = find(id);
  Transaction next = *txn;
  next.status = complete_status(txn->status == TransactionStatus::prepare_commit);
  next.partitions.clear();
  if (txn->next_producer != kNoProducer) {
    next.producer = txn->next_producer;
    next.epoch = ProducerEpoch(0);
    next.next_producer = kNoProducer;
  }
  if (write(id, std::move(next)) != ErrorCode::none) schedule_at(id, now_ + kMarkerBackoffMax);
}

// --- Expiration of transactional ids (transactional.id.expiration.ms)

namespace {

constexpr size_t kTombstonesPerBatch = 500;

}  // namespace

// Checks the next ids. False: this check has ended. A tombstone that cannot be written now is written at the next one.
bool TransactionCoordinator::expire_some_ids() {
  CoordinatorRecords records;
  size_t count = 0;
  std::optional<std::string> next;
  hard_state_.transactions.for_each_from(
      soft_state_.expire_from, [&](const std::string& id, const TransactionPtr& transaction) {
        if (count == kTombstonesPerBatch || records.is_large()) {
          next = id;
          return false;
        }
        ++count;
        const bool unused = age(transaction->updated_at) >= context_.settings.id_retention;
        if (!transaction->open() && unused) add_transaction_tombstone(records, id);
        return true;
      });
  writer_.budget().spend(static_cast<int64_t>(count / 4 + 2 * records.size()));
  if (!records.empty()) context_.sink->debug("removing expired transactional ids", {{"count", records.size()}});
  if (writer_.write(records) != ErrorCode::none || !next.has_value()) return false;
  soft_state_.expire_from = std::move(*next);
  return true;
}

// --- DescribeTransactions

// If the transaction is ending, only the partitions that still lack their marker are listed.
void TransactionCoordinator::describe(std::string_view id, wire::Arena& arena,
                                      wire::DescribeTransactionsResponse::TransactionState& described) const {
  described.transactional_id = arena.copy(id);
  const TransactionPtr* found = hard_state_.transactions.find_committed(id);
  if (id.empty() || found == nullptr) {
    described.error_code =
        static_cast<int16_t>(id.empty() ? ErrorCode::invalid_request : ErrorCode::transactional_id_not_found);
    return;
  }
  const Transaction& transaction = **found;
  described.transaction_state = name_of(transaction.status);
  described.transaction_timeout_ms = static_cast<int32_t>(transaction.timeout.ms());
  described.transaction_start_time_ms = transaction.started_at.ms();
  described.producer_id = transaction.producer.value();
  described.producer_epoch = transaction.epoch.value();
  const auto pending = soft_state_.pending_markers.find(id);
  const bool ends = transaction.is_prepared() && pending != soft_state_.pending_markers.end();
  const auto lacks_marker = [&](const TopicPartition& partition) {
    return !ends || pending->second.unwritten.contains(partition);
  };
  using Topic = wire::DescribeTransactionsResponse::Topic;
  const auto topics = arena.array<Topic>(transaction.partitions.size());
  const auto indexes = arena.array<int32_t>(transaction.partitions.size());
  size_t topic_count = 0;
  size_t index_count = 0;
  size_t first = 0;  // where the current topic's indexes begin
  for (const TopicPartition& partition : transaction.partitions) {
    if (!lacks_marker(partition)) continue;
    if (topic_count == 0 || topics[topic_count - 1].topic.view() != partition.topic) {
      topics[topic_count++].topic = arena.copy(partition.topic);
      first = index_count;
    }
    indexes[index_count++] = partition.partition.value();
    topics[topic_count - 1].partitions = indexes.subspan(first, index_count - first);
  }
  described.topics = topics.first(topic_count);
}

}  // namespace ottla
