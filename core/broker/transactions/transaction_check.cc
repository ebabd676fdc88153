#include "core/broker/transactions/transaction_check.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "core/broker/partitions/confirmation_wait.h"
#include "core/broker/transactions/transaction_coordinators.h"
#include "core/broker/transactions/transaction_router.h"
#include "core/foundation/model/handles/transactions.h"

namespace ottla {
namespace {

constexpr Duration kFirstBackoff = Duration::from_ms(1);

}  // namespace

class TransactionChecks::Pending : public std::enable_shared_from_this<Pending> {
 public:
  Pending(TransactionChecks& checks, TransactionCheck check, TransactionCheckCallback checked)
      : checks_(checks),
        check_(std::move(check)),
        checked_(std::move(checked)),
        until_(checks.broker_.now + span(settings::kAddPartitionsToTxnRetryBackoffMaxMs)) {}

  void attempt() {
    const TransactionCoordinators::Access access = checks_.coordinators_.find(check_.id);
    if (access.error != ErrorCode::none) return finish(access.error);
    result_.coordinator_epoch = access.coordinator->epoch();
    log_ = access.log;
    if (check_.adds) {
      return access.coordinator->add_partitions(check_.id, check_.producer, check_.partitions, kTransactionsV2,
                                                std::make_unique<AddPartitionsCallback>(shared_from_this()));
    }
    for (const TopicPartition& partition : check_.partitions) {
      result_.errors.push_back(access.coordinator->verify(check_.id, check_.producer, partition));
    }
    finish();
  }
  void finish(ErrorCode error) {
    result_.errors.assign(check_.partitions.size(), error);
    finish();
  }

 private:
  void finish() {
    const auto refused = std::ranges::find_if(result_.errors, is_non_retriable);
    const ErrorCode error = refused == result_.errors.end() ? ErrorCode::none : *refused;
    checks_.confirmations_.report_when_confirmed(log_, error, [self = shared_from_this(), error](ErrorCode now) {
      if (now != error) std::ranges::replace_if(self->result_.errors, is_non_retriable, now);
      self->checked_(self->result_);
    });
  }

  class AddPartitionsCallback final : public TransactionReply {
   public:
    explicit AddPartitionsCallback(std::shared_ptr<Pending> owner) : owner_(std::move(owner)) {}
    void prepare(const TransactionResult& result) override { error_ = result.error; }
    void send() override { owner_->added(error_); }
    void refuse(ErrorCode error) override { owner_->added(error); }

   private:
    std::shared_ptr<Pending> owner_;
    ErrorCode error_ = ErrorCode::none;
  };
  class Retry final : public DelayedOperation {
   public:
    explicit Retry(std::shared_ptr<Pending> owner) : owner_(std::move(owner)) {}
    bool wake(Wake why, LogNumber) override {
      why == Wake::deadline ? owner_->attempt() : owner_->finish(ErrorCode::coordinator_not_available);
      return true;
    }

   private:
    std::shared_ptr<Pending> owner_;
  };

  [[nodiscard]] Duration span(const settings::IntegerSetting& handle) const {
    return Duration::from_ms(checks_.broker_.settings->get(handle));
  }
  void added(ErrorCode error) {
    if (error != ErrorCode::concurrent_transactions || checks_.broker_.now >= until_) return finish(error);
    const Instant at = checks_.broker_.now + backoff_;
    backoff_ =
        std::min(backoff_ + backoff_, std::max(span(settings::kAddPartitionsToTxnRetryBackoffMs), kFirstBackoff));
    checks_.purgatory_.park(std::make_unique<Retry>(shared_from_this()), std::min(at, until_), {});
  }

  TransactionChecks& checks_;
  const TransactionCheck check_;
  const TransactionCheckCallback checked_;
  const Instant until_;
  Duration backoff_ = kFirstBackoff;
  TransactionCheckResult result_;
  // The log of the coordinator's partition.
  LogNumber log_{0};
};

TransactionChecks::TransactionChecks(const BrokerState& broker, TransactionCoordinators& coordinators,
                                     LeadershipConfirmations& confirmations, Purgatory& purgatory,
                                     TransactionRouter* router)
    : broker_(broker),
      coordinators_(coordinators),
      confirmations_(confirmations),
      purgatory_(purgatory),
      router_(router) {
  if (router != nullptr) router->serve_checks(std::bind_front(&TransactionChecks::check_locally, this));
}

void TransactionChecks::check(TransactionCheck check, TransactionCheckCallback checked) {
  if (router_ != nullptr && router_->check(check, checked)) return;
  check_locally(std::move(check), std::move(checked));
}

void TransactionChecks::check_locally(TransactionCheck check, TransactionCheckCallback checked) {
  std::make_shared<Pending>(*this, std::move(check), std::move(checked))->attempt();
}

ErrorCode effective_error(const TransactionCheckResult& result, size_t partition, const ProducerState& producers,
                          ProducerId producer) {
  if (result.coordinator_epoch != kNoLeaderEpoch) {
    const auto known = producers.find(producer);
    if (known && result.coordinator_epoch.value() < known->coordinator_epoch) return ErrorCode::not_coordinator;
  }
  return result.errors[partition];
}

ErrorCode error_for_producer(ErrorCode error, bool abortable, ErrorCode retriable) {
  switch (error) {
    case ErrorCode::producer_fenced: return ErrorCode::invalid_producer_epoch;
    case ErrorCode::transaction_abortable: return abortable ? error : ErrorCode::invalid_txn_state;
    case ErrorCode::concurrent_transactions:
    case ErrorCode::coordinator_load_in_progress:
    case ErrorCode::coordinator_not_available:
    case ErrorCode::network_exception:
    case ErrorCode::not_coordinator: return retriable;
    default: return error;
  }
}

}  // namespace ottla
