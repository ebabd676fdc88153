// EndTxn, versions 0 to 5: commits or aborts a transaction. The response is sent once the decision can no longer be
// lost. From version 5 on (transactions v2) it has the producer id and epoch for the next transaction.
#include "core/protocol/wire/messages/26_end_txn.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/transaction_requests.h"

namespace ottla::api::end_txn {
namespace {

using Request = wire::EndTxnRequest;

constexpr wire::Version kProducerFencedMinVersion = 2;
constexpr wire::Version kTransactionV2MinVersion = 5;

void respond(RequestContext& context, const Request&, const TransactionResult& result) {
  wire::EndTxnResponse response;
  response.error_code = static_cast<int16_t>(error_for(context, result.error, kProducerFencedMinVersion));
  if (context.version() >= kTransactionV2MinVersion) {
    response.producer_id = result.producer.producer.value();
    response.producer_epoch = result.producer.epoch.value();
  }
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::EndTxnRequest& request) {
  const std::string_view id = request.transactional_id.view();
  const auto access = find_transaction_coordinator<Request>(services, id, context, request, &respond, &handle);
  if (access.coordinator == nullptr) return;
  const int16_t client_version = context->version() >= kTransactionV2MinVersion ? kTransactionsV2 : int16_t{0};
  const ProducerIdAndEpoch producer{ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)};
  access.coordinator->end(
      id, producer, request.committed, client_version,
      std::make_unique<TransactionRequest<Request>>(services, access.log, std::move(context), request, &respond));
}

}  // namespace ottla::api::end_txn
