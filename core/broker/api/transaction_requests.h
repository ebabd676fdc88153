// Requests for the coordinators of transactions. They wait while a coordinator is loading, and are answered when its
// decision can no longer be lost.
#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "core/broker/auth/request_authorizer.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/coordinators/fatal_errors.h"
#include "core/broker/coordinators/transaction_coordinators.h"
#include "core/broker/ready_wait.h"
#include "core/broker/services.h"

namespace ottla {

// How long a request waits for a load before its client is told to ask again.
inline constexpr Duration kTransactionLoadWait = Duration::from_s(5);

// Answers a request in its API's own form, with an error or without.
template <class M>
using SayTransaction = void (*)(Request& request, const M& asked, const TransactionResult& answer);

template <class M>
class TransactionRequest final : public TransactionReply {
 public:
  // `log` is the one of the coordinator's partition.
  TransactionRequest(Services& services, LogNumber log, RequestPtr request, const M& asked, SayTransaction<M> say)
      : services_(services), log_(log), request_(std::move(request)), asked_(asked), say_(say) {}
  void prepare(const TransactionResult& answer) override { answer_ = answer; }
  void send() override {
    if (answer_.error == ErrorCode::none) return say_(*request_, asked_, answer_);
    tell_when_sure(services_, log_, answer_.error,
                   [request = std::move(request_), &asked = asked_, say = say_](ErrorCode error) {
                     say(*request, asked, {error});
                   });
  }
  void refuse(ErrorCode error) override { say_(*request_, asked_, {error}); }

 private:
  Services& services_;
  const LogNumber log_;
  RequestPtr request_;
  const M& asked_;  // in the request's arena
  SayTransaction<M> say_;
  TransactionResult answer_;
};

// Parks the request until some load has ended, and then begins it again.
template <class M>
void wait_for_transactions(Services& services, RequestPtr request, const M& asked, HandleAgain<M> again) {
  const Instant deadline = request->received() + kTransactionLoadWait;
  services.transactions->wake_after_load(services.parking->park(
      std::make_unique<WaitingForReady<M>>(services, std::move(request), asked, again), deadline, {}));
}

// The coordinator of the id. There is none if the request was answered or waits for it; `request` is empty then.
template <class M>
TransactionCoordinators::Access find_coordinator(Services& services, std::string_view id, RequestPtr& request,
                                                 const M& asked, SayTransaction<M> say, HandleAgain<M> again,
                                                 bool last) {
  const TransactionCoordinators::Access access = Rights(services, *request).find_transaction(AclOperation::write, id);
  if (access.loading && !last) {
    wait_for_transactions<M>(services, std::move(request), asked, again);
    return {};
  }
  if (access.error == ErrorCode::none) return access;
  say(*request, asked, {access.error});
  request.reset();
  return {};
}

// Older clients do not know PRODUCER_FENCED, and hear INVALID_PRODUCER_EPOCH instead.
inline ErrorCode error_for(const Request& request, ErrorCode error, wire::Version fenced_since) {
  const bool unknown = error == ErrorCode::producer_fenced && request.version() < fenced_since;
  return unknown ? ErrorCode::invalid_producer_epoch : error;
}

}  // namespace ottla
