// Coordinates the transactions whose ids hash to one partition of __transaction_state. It is a coordinator shard
// (core/replication/state_machine/coordinator_shard.h).
//
// A decision to commit or abort is a record (prepare_commit, prepare_abort). The response and the markers are sent only
// when that record is committed. The next coordinator finds the decision in the log, but not which partitions have
// their marker. So it sends all markers again; a duplicate changes nothing.
//
// While markers are written, every request about the id gets CONCURRENT_TRANSACTIONS, whichever producer sends it. The
// client retries, and is then compared with the current producer.
//
// A transaction that its producer does not end is aborted at its timeout.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/coordinators/transaction/transaction_context.h"
#include "core/coordinators/transaction/transaction_state.h"
#include "core/foundation/base/backoff.h"
#include "core/protocol/wire/messages/65_describe_transactions.h"

namespace ottla {

struct TransactionResult {
  ErrorCode error = ErrorCode::none;
  // The producer uses this id and epoch from now on. They are unset after an error, and in the result of
  // add_partitions().
  ProducerIdAndEpoch producer = {};
};

// A reply is completed exactly once. The runtime either sends the prepared result, or refuses the request.
class TransactionReply : public Reply {
 public:
  virtual void prepare(const TransactionResult& result) = 0;
};
using TransactionReplyPtr = std::unique_ptr<TransactionReply>;

class TransactionCoordinator final : public CoordinatorShard {
 public:
  TransactionCoordinator(TransactionContext& context, Timeline& timeline, CoordinatorWriter& writer);
  ~TransactionCoordinator() override { *self_ = nullptr; }
  TransactionCoordinator(const TransactionCoordinator&) = delete;
  TransactionCoordinator& operator=(const TransactionCoordinator&) = delete;

  // --- Requests of producers
  // `expected` is the producer's current id and epoch, if it recovers from an error (KIP-360). If the id has an open
  // transaction, that is aborted first: the response is concurrent_transactions, and the producer retries.
  void init_producer_id(std::string_view id, Duration timeout, const std::optional<ProducerIdAndEpoch>& expected,
                        TransactionReplyPtr reply);
  // Returns whether init_producer_id() may take a new producer id, because the transactional id is unknown or its epoch
  // is exhausted.
  [[nodiscard]] bool needs_producer_id(std::string_view id) const;
  // Opens a transaction, or adds partitions to it. `client_version` is kTransactionsV2 if a partition leader sends the
  // request on behalf of the producer, and 0 if the producer sends it itself.
  void add_partitions(std::string_view id, const ProducerIdAndEpoch& producer,
                      std::span<const TopicPartition> partitions, int16_t client_version, TransactionReplyPtr reply);
  // Checks that committed records list the partition in the producer's transaction. Fails with transaction_abortable if
  // they do not, or with the error that says why the producer may not write.
  [[nodiscard]] ErrorCode verify(std::string_view id, const ProducerIdAndEpoch& producer,
                                 const TopicPartition& partition) const;
  // Commits or aborts a transaction. The response has the producer id and epoch for the next transaction, which only
  // clients of transactions v2 use.
  void end(std::string_view id, const ProducerIdAndEpoch& producer, bool commit, int16_t client_version,
           TransactionReplyPtr reply);

  // --- DescribeTransactions and ListTransactions
  void describe(std::string_view id, wire::Arena& arena,
                wire::DescribeTransactionsResponse::TransactionState& described) const;
  // Calls visit(const std::string& id, const Transaction&) in the order of the ids, starting at `from`, until it
  // returns false. Both arguments stay valid until the next turn of the event loop.
  template <class Visit>
  void list_from(std::string_view from, Visit&& visit) const {
    hard_state_.transactions.for_each_committed_from(
        from, [&](const std::string& id, const TransactionPtr& transaction) { return visit(id, *transaction); });
  }
  template <class Visit>
  void list(Visit&& visit) const {
    list_from({}, [&](const std::string& id, const Transaction& transaction) {
      visit(id, transaction);
      return true;
    });
  }

  // Calls visit(const Transaction&) for each transaction that is ongoing or ending, without looking at the others.
  template <class Visit>
  void for_each_open(Visit&& visit) const {
    for (const auto& [id, deadline] : soft_state_.deadlines) {
      if (soft_state_.pending_markers.contains(id)) continue;
      if (const TransactionPtr transaction = find(id)) visit(*transaction);
    }
    for (const auto& [id, markers] : soft_state_.pending_markers) {
      if (const TransactionPtr transaction = find(id)) visit(*transaction);
    }
  }

  [[nodiscard]] const TransactionState& hard_state() const { return hard_state_; }
  [[nodiscard]] LeaderEpoch epoch() const { return writer_.epoch(); }

  // --- CoordinatorShard
  bool replay(const ReplayedRecord& record) override { return hard_state_.replay(record, arena_); }
  void on_loaded(Instant now, Timestamp wall) override;
  void on_rolled_back(ErrorCode reason) override;
  void on_unloaded(ErrorCode reason) override;
  void tick(Instant now, Timestamp wall) override;
  [[nodiscard]] Instant next_deadline() const override;
  [[nodiscard]] bool awaits_results() const override { return !soft_state_.pending_markers.empty(); }
  void expire_now() override;
  [[nodiscard]] bool is_expiring() const override;
  void check_invariants(const InvariantCheck& check) const override;

 private:
  // The coordinator backs off before it requests missing markers again. The backoff doubles up to the maximum.
  static constexpr Duration kMarkerBackoffMin = Duration::from_ms(20);
  static constexpr Duration kMarkerBackoffMax = Duration::from_s(1);

  // Tracks the markers of a transaction whose commit or abort is decided.
  struct PendingMarkers {
    // These partitions have not confirmed their marker yet.
    std::set<TopicPartition> unwritten;
    // Identifies the marker request in flight, and is 0 if there is none.
    uint64_t request_id = 0;
    Backoff backoff;
    CoordinatorMemory::Charge charge;
    // True if an earlier coordinator may have written the decision to commit or abort.
    bool is_inherited = false;
    // True once send_markers() has run for the transaction. Before that, its markers must be due as soon as the
    // decision is committed.
    bool was_due = false;
  };
  // The soft state is rebuilt from the hard state after a load or a rollback.
  struct SoftState {
    std::map<std::string, PendingMarkers, std::less<>> pending_markers;
    // Says when to check each transaction next. An ongoing transaction is due at its timeout, and an ending one at its
    // next marker request.
    std::map<std::string, Instant, std::less<>> deadlines;
    // Has the entries of `deadlines`, ordered by time.
    std::set<std::pair<Instant, std::string>> timer_queue;
    // The next check for expired transactional ids is due at `expire_at`, and continues at `expire_from`.
    Instant expire_at;
    std::string expire_from;
    // After repeated rollbacks, the timers pause until this time.
    Instant backoff_until;
  };
  // Waits until the record of a commit or abort decision is committed.
  class PrepareRecordWaiter;
  // Passes the marker channel's results to this coordinator, if the coordinator still exists.
  class MarkerHandler;

  [[nodiscard]] TransactionPtr find(std::string_view id) const;
  [[nodiscard]] bool is_committed(std::string_view id, const TransactionPtr& transaction) const;
  [[nodiscard]] bool bumps_epoch_at_end() const;

  // Writes the record, and then updates the soft state.
  ErrorCode write(std::string_view id, Transaction next, const StateAdmission& admission = {});
  void update_soft_state(std::string_view id);
  void schedule_at(std::string_view id, Instant at);
  void rebuild_soft_state();

  void respond(TransactionReplyPtr reply, const TransactionResult& result) {
    reply->prepare(result);
    writer_.respond(std::move(reply));
  }
  void respond(TransactionReplyPtr reply, ErrorCode error) { respond(std::move(reply), TransactionResult{error}); }

  // --- EndTxn and aborts
  struct EndTxnValidation {
    ErrorCode error = ErrorCode::none;
    // An EndTxn is a retry if the transaction has already ended in the requested way, and the response was lost.
    bool is_retry = false;
  };
  // These functions validate an EndTxn request. They are not called while the transaction's markers are being written.
  [[nodiscard]] static EndTxnValidation validate_end_txn(const Transaction& txn, const ProducerIdAndEpoch& producer,
                                                         bool commit);
  [[nodiscard]] static EndTxnValidation validate_end_txn_v2(const Transaction& txn, const ProducerIdAndEpoch& producer,
                                                            bool commit);
  ErrorCode prepare(std::string_view id, const Transaction& txn, bool commit, bool v2);
  ErrorCode fence(std::string_view id, const Transaction& txn);
  ErrorCode write_prepare_record(std::string_view id, Transaction next);
  void abort_timed_out(const std::string& id, const Transaction& txn);

  // --- Markers
  void on_prepare_committed(const std::string& id);
  void send_markers(const std::string& id, const TransactionPtr& transaction);
  void on_marker_result(const std::string& id, uint64_t request_id, const TopicPartition& partition, ErrorCode error);
  void on_marker_request_ended(const std::string& id, uint64_t request_id);
  void complete(const std::string& id);

  // --- Expiration
  [[nodiscard]] Duration age(Timestamp stamped) const { return writer_.age_of(stamped, wall_); }
  bool expire_some_ids();

  void check_soft_state(const InvariantCheck& check, const std::string& id, const TransactionPtr& txn) const;

  TransactionContext& context_;
  CoordinatorWriter& writer_;
  TransactionState hard_state_;
  std::optional<Instant> rolled_back_at_;
  SoftState soft_state_;
  uint64_t marker_request_count_ = 0;
  // Replies that outlive this coordinator reach it through this pointer, which is set to null when it ends.
  std::shared_ptr<TransactionCoordinator*> self_;
  wire::Arena arena_;
  Instant now_;
  Timestamp wall_;
};

}  // namespace ottla
