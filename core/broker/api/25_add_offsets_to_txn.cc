// AddOffsetsToTxn, versions 0 to 4: adds the partition of __consumer_offsets that holds a group's offsets to a
// transaction.
#include "core/protocol/wire/messages/25_add_offsets_to_txn.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/internal_topics.h"
#include "core/broker/api/transaction_requests.h"
#include "core/foundation/model/topic_name.h"

namespace ottla::api::add_offsets_to_txn {
namespace {

using Request = wire::AddOffsetsToTxnRequest;

constexpr wire::Version kProducerFencedMinVersion = 2;

void respond(RequestContext& context, const Request&, const TransactionResult& result) {
  context.respond_with_error<wire::AddOffsetsToTxnResponse>(
      error_for(context, result.error, kProducerFencedMinVersion));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::AddOffsetsToTxnRequest& request) {
  const std::string_view id = request.transactional_id.view();
  const RequestAuthorizer auth(services, *context);
  if (!auth.transactional_id(AclOperation::write, id))
    return respond(*context, request, {ErrorCode::transactional_id_authorization_failed});
  if (!auth.group(AclOperation::read, request.group_id.view()))
    return respond(*context, request, {ErrorCode::group_authorization_failed});
  const TopicImage* offsets = find_internal_topic(services, kOffsetsTopic);
  // __consumer_offsets is missing if no client has looked for a group coordinator yet.
  if (offsets == nullptr && context->may_retry()) {
    return create_internal_topic<Request>(services, kOffsetsTopic, std::move(context), request, &handle);
  }
  if (offsets == nullptr) return respond(*context, request, {ErrorCode::coordinator_not_available});
  const auto access = find_transaction_coordinator<Request>(services, id, context, request, &respond, &handle);
  if (access.coordinator == nullptr) return;
  const TopicPartition partition{std::string(kOffsetsTopic),
                                 coordinating_partition(request.group_id.view(), offsets->partitions.size())};
  const ProducerIdAndEpoch producer{ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)};
  access.coordinator->add_partitions(
      id, producer, std::span(&partition, 1), 0,
      std::make_unique<TransactionRequest<Request>>(services, access.log, std::move(context), request, &respond));
}

}  // namespace ottla::api::add_offsets_to_txn
