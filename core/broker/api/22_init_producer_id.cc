// InitProducerId, versions 0 to 5. Version 6 (two-phase commit) is decoded but not advertised.
//
// Without a transactional id, every request gets a new producer id with epoch 0, from a block of ids that the
// controller gave to this broker. With a transactional id, its coordinator responds. Such a request waits for a block
// only if the coordinator needs a new producer id, because a waiting request may outlive its producer and then fence
// that producer's successor.
#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/transaction_requests.h"
#include "core/broker/health/health_module.h"
#include "core/broker/transactions/transaction_module.h"

namespace ottla::api::init_producer_id {
namespace {

using Request = wire::InitProducerIdRequest;

constexpr wire::Version kProducerFencedMinVersion = 4;

void respond(RequestContext& context, const Request&, const TransactionResult& result) {
  wire::InitProducerIdResponse response;
  response.error_code = static_cast<int16_t>(error_for(context, result.error, kProducerFencedMinVersion));
  response.producer_id = result.producer.producer.value();
  response.producer_epoch = result.producer.epoch.value();
  context.respond(response);
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::InitProducerIdRequest& request) {
  if ((request.producer_id == -1) != (request.producer_epoch == -1)) {
    return respond(*context, request, {ErrorCode::invalid_request});
  }
  const bool transactional = !request.transactional_id.is_null();
  if (transactional && request.transactional_id->empty())
    return respond(*context, request, {ErrorCode::invalid_request});
  const RequestAuthorizer auth(services, *context);
  if (transactional && !auth.transactional_id(AclOperation::write, request.transactional_id->view()))
    return respond(*context, request, {ErrorCode::transactional_id_authorization_failed});
  if (!transactional && !auth.is_any_topic_write_authorized())
    return respond(*context, request, {ErrorCode::cluster_authorization_failed});
  const std::string_view id = request.transactional_id.or_empty().view();
  TransactionCoordinators::Access access;
  if (transactional) {
    access = find_transaction_coordinator<Request>(services, id, context, request, &respond, &handle);
    if (access.coordinator == nullptr) return;
  }
  ProducerIdManager& ids = services.transactions->producer_ids;
  if (ids.empty() && (!transactional || access.coordinator->needs_producer_id(id))) {
    // All clients retry after COORDINATOR_LOAD_IN_PROGRESS. An isolated broker cannot get a block of producer ids, so
    // it closes the connection to make them retry on another broker.
    const bool is_isolated = services.health->isolation.is_isolated();
    if (is_isolated) context->close_after_response();
    if (!context->may_retry() || is_isolated)
      return respond(*context, request, {ErrorCode::coordinator_load_in_progress});
    const Instant received = context->received();
    return ids.wait(std::make_unique<DelayedUntilLoaded<Request>>(services, std::move(context), request, &handle),
                    received);
  }
  if (!transactional) return respond(*context, request, {ErrorCode::none, {*ids.take(), ProducerEpoch(0)}});
  std::optional<ProducerIdAndEpoch> known;
  if (request.producer_id != -1) known = {ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)};
  access.coordinator->init_producer_id(
      id, Duration::from_ms(request.transaction_timeout_ms), known,
      std::make_unique<TransactionRequest<Request>>(services, access.log, std::move(context), request, &respond));
}

}  // namespace ottla::api::init_producer_id
