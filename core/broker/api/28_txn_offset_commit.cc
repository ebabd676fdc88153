// TxnOffsetCommit, versions 0 to 6: stores how far a group has read as a part of a producer's transaction. The offsets
// count when the transaction is committed (KIP-98, KIP-447).
//
// The transaction's coordinator is asked first whether the group's partition of __consumer_offsets belongs to the
// transaction. Up to version 4 the producer has added it (AddOffsetsToTxn), from version 5 on the broker adds it
// (KIP-890).
//
// Groups of different users share that partition, and no ACL covers a producer id. Only the coordinator knows whether
// the producer belongs to the transactional id. So unlike Produce, this request is also checked if the partition has
// the transaction open already.

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/broker/groups/group_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/transactions/transaction_module.h"
#include "core/coordinators/group/offsets/offset_commit_response.h"
#include "core/foundation/model/handles/transactions.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/28_txn_offset_commit.h"

namespace ottla::api::txn_offset_commit {
namespace {

using Request = wire::TxnOffsetCommitRequest;
using Response = wire::TxnOffsetCommitResponse;

constexpr wire::Version kAbortableErrorMinVersion = 4;
constexpr wire::Version kTransactionV2MinVersion = 5;

void refuse(RequestContext& context, const Request& request, ErrorCode error) {
  context.respond(make_offset_commit_response<Response>(context.arena(), request, [&](size_t) { return error; }));
}

ProducerIdAndEpoch producer_of(const Request& request) {
  return {ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)};
}

// Commits the offsets after the transaction coordinator has agreed. In the meantime the group coordinator may have
// moved, and the transaction may have ended. Without a verification guard, only a newer producer epoch reveals that it
// has ended.
void commit(Services& services, RequestContextPtr context, const Request& request,
            std::optional<VerificationGuard> guard) {
  const auto access = RequestAuthorizer(services, *context).find_group(AclOperation::read, request.group_id.view());
  if (access.error != ErrorCode::none) return refuse(*context, request, access.error);
  const ProducerState& producers = services.partitions->replicas.find(access.log)->log().producers();
  const ProducerIdAndEpoch producer = producer_of(request);
  const auto verified =
      producers.check_verified(producer.producer, producer.epoch, guard.value_or(VerificationGuard(0)));
  if (!verified.ok() && (guard.has_value() || verified.error() != LogError::invalid_transaction)) {
    return refuse(*context, request, error_code(verified.error()));
  }
  auto reply = std::make_unique<RequestReply<Request>>(services, std::move(context), request, refuse);
  access.coordinator->commit_offsets(request, std::move(reply));
}

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::TxnOffsetCommitRequest& request) {
  const ProducerIdAndEpoch producer = producer_of(request);
  const RequestAuthorizer auth(services, *context);
  if (!auth.transactional_id(AclOperation::write, request.transactional_id.view()))
    return refuse(*context, request, ErrorCode::transactional_id_authorization_failed);
  if (!auth.group(AclOperation::read, request.group_id.view()))
    return refuse(*context, request, ErrorCode::group_authorization_failed);
  // A request that is not authorized to store any offset must not begin a transaction.
  const auto can_read = [&](const Request::Topic& topic) {
    return is_offset_topic_authorized(auth, AclOperation::read, topic);
  };
  if (!request.topics.empty() && std::ranges::none_of(request.topics, can_read))
    return refuse(*context, request, ErrorCode::topic_authorization_failed);
  if (producer.producer < ProducerId(0)) return refuse(*context, request, ErrorCode::invalid_producer_id_mapping);
  if (producer.epoch < ProducerEpoch(0)) return refuse(*context, request, ErrorCode::invalid_producer_epoch);
  const GroupCoordinators::Access access = auth.find_group(AclOperation::read, request.group_id.view());
  if (access.loading && context->may_retry())
    return wait_until_loaded(services, services.groups->coordinators.shards(), std::move(context), request, &handle);
  if (access.error != ErrorCode::none) return refuse(*context, request, access.error);

  const bool adds = context->version() >= kTransactionV2MinVersion;
  const bool is_checked = adds || services.authorizer != nullptr ||
                          services.settings->get(settings::kTransactionPartitionVerificationEnable);
  if (!is_checked) return commit(services, std::move(context), request, std::nullopt);
  // With transactions v2 the marker raises the producer's epoch, so no verification guard is needed.
  std::optional<VerificationGuard> guard;
  if (!adds)
    guard = services.partitions->replicas.find(access.log)
                ->log()
                .appender.start_verification(producer.producer, producer.epoch);

  const auto kept = std::make_shared<RequestContextPtr>(std::move(context));
  const auto on_checked = [&services, &request, kept, guard, id = producer.producer,
                           number = access.log](const TransactionCheckResult& result) {
    const Replica* replica = services.partitions->replicas.find(number);
    const ErrorCode error =
        replica == nullptr ? result.errors[0] : effective_error(result, 0, replica->log().producers(), id);
    if (error == ErrorCode::none) {
      commit(services, std::move(*kept), request, guard);
    } else {
      const bool abortable = (*kept)->version() >= kAbortableErrorMinVersion;
      refuse(**kept, request, error_for_producer(error, abortable, ErrorCode::coordinator_load_in_progress));
    }
    // The verification guard is dropped even if the group has refused the offsets, because a partition keeps only a
    // limited number of guards.
    if (Replica* guarded = services.partitions->replicas.find(number); guarded != nullptr && guard.has_value())
      guarded->log().appender.drop_verification(id, *guard);
  };
  services.transactions->checks.check({.id = std::string(request.transactional_id.view()),
                                       .producer = producer,
                                       .adds = adds,
                                       .partitions = {{std::string(kOffsetsTopic), access.partition}}},
                                      on_checked);
}

}  // namespace ottla::api::txn_offset_commit
