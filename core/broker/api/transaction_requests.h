// Requests for the coordinators of transactions. They wait while a coordinator is loading, and are answered when its
// decision can no longer be lost.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "core/broker/api/ready_wait.h"
#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/services.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/transactions/transaction_module.h"

namespace ottla {

// Sends a transaction coordinator's result, which may be an error, in the API's own response type.
template <class M>
using TransactionResponder = void (*)(RequestContext& context, const M& request, const TransactionResult& result);

template <class M>
class TransactionRequest final : public TransactionReply {
 public:
  // `log` is the log of the coordinator's partition.
  TransactionRequest(Services& services, LogNumber log, RequestContextPtr context, const M& request,
                     TransactionResponder<M> respond)
      : services_(services), log_(log), context_(std::move(context)), request_(request), respond_(respond) {}
  void prepare(const TransactionResult& result) override { result_ = result; }
  void send() override {
    if (result_.error == ErrorCode::none) return respond_(*context_, request_, result_);
    services_.partitions->confirmations.report_when_confirmed(
        log_, result_.error, [context = std::move(context_), &request = request_, respond = respond_](ErrorCode error) {
          respond(*context, request, {error});
        });
  }
  void refuse(ErrorCode error) override { respond_(*context_, request_, {error}); }
  [[nodiscard]] std::string user() const override { return context_->account_name(); }
  [[nodiscard]] std::string_view owner() const override { return context_->principal().known_name(); }

 private:
  Services& services_;
  const LogNumber log_;
  RequestContextPtr context_;
  const M& request_;
  TransactionResponder<M> respond_;
  TransactionResult result_;
};

// Finds the coordinator of the transactional id. If no coordinator can serve now, the request is answered or parked,
// and `context` is null afterwards.
template <class M>
TransactionCoordinators::Access find_transaction_coordinator(Services& services, std::string_view id,
                                                             RequestContextPtr& context, const M& request,
                                                             TransactionResponder<M> respond, RetryHandler<M> again) {
  const TransactionCoordinators::Access access =
      RequestAuthorizer(services, *context).find_transaction(AclOperation::write, id);
  if (access.loading && context->may_retry()) {
    wait_until_loaded<M>(services, services.transactions->coordinators->shards(), std::move(context), request, again);
    return {};
  }
  if (access.error == ErrorCode::none) return access;
  respond(*context, request, {access.error});
  context.reset();
  return {};
}

// Older clients do not know PRODUCER_FENCED, and get INVALID_PRODUCER_EPOCH instead.
inline ErrorCode error_for(const RequestContext& context, ErrorCode error, wire::Version fenced_min_version) {
  const bool unknown = error == ErrorCode::producer_fenced && context.version() < fenced_min_version;
  return unknown ? ErrorCode::invalid_producer_epoch : error;
}

}  // namespace ottla
