// TxnOffsetCommit, versions 0 to 6: stores how far a group has read as a part of a producer's transaction. The offsets
// count when the transaction is committed (KIP-98, KIP-447).
//
// The transaction's coordinator is asked first whether the group's partition of __consumer_offsets belongs to the
// transaction. Up to version 4 the producer has added it (AddOffsetsToTxn), from version 5 on the broker adds it
// (KIP-890).

#include <algorithm>
#include <memory>
#include <utility>

#include "core/broker/api/group_requests.h"
#include "core/broker/api/handlers.h"
#include "core/broker/coordinators/transaction_check.h"
#include "core/group/offsets_answer.h"
#include "core/model/settings_handles.h"
#include "core/model/topic_name.h"
#include "core/wire/messages/28_txn_offset_commit.h"

namespace ottla {
namespace {

using Asked = wire::TxnOffsetCommitRequest;
using Response = wire::TxnOffsetCommitResponse;

constexpr wire::Version kAbortableSince = 4;
constexpr wire::Version kAddsSince = 5;

void refuse(Request& request, const Asked& asked, ErrorCode error) {
  request.answer(make_offset_commit_response<Response>(request.arena(), asked, [&](size_t) { return error; }));
}

ProducerIdAndEpoch producer_of(const Asked& asked) {
  return {ProducerId(asked.producer_id), ProducerEpoch(asked.producer_epoch)};
}

// The transaction's coordinator has agreed. Meanwhile the group's coordinator may have moved, and the transaction may
// have ended.
void commit(Services& services, RequestPtr request, const Asked& asked, VerificationGuard guard, bool checked) {
  const auto access = Rights(services, *request).find_group(AclOperation::read, asked.group_id.view());
  if (access.error != ErrorCode::none) return refuse(*request, asked, access.error);
  const ProducerState& producers = services.replicas->find(access.log)->log().producers();
  const ProducerIdAndEpoch producer = producer_of(asked);
  const auto may = producers.check_verified(producer.producer, producer.epoch, guard);
  if (!may.ok() && (checked || may.error() != LogError::invalid_transaction)) {
    return refuse(*request, asked, error_code(may.error()));
  }
  auto reply = std::make_unique<RequestReply<Asked>>(services, std::move(request), asked, refuse);
  access.coordinator->commit_offsets(asked, std::move(reply));
}

void handle(Services& services, RequestPtr request, const Asked& asked, bool last) {
  const ProducerIdAndEpoch producer = producer_of(asked);
  const Rights rights(services, *request);
  if (!rights.transactional_id(AclOperation::write, asked.transactional_id.view()))
    return refuse(*request, asked, ErrorCode::transactional_id_authorization_failed);
  if (!rights.group(AclOperation::read, asked.group_id.view()))
    return refuse(*request, asked, ErrorCode::group_authorization_failed);
  // A request that may store nothing must not begin a transaction.
  const auto may_read = [&](const Asked::Topic& topic) { return may_use_offsets(rights, AclOperation::read, topic); };
  if (!asked.topics.empty() && std::ranges::none_of(asked.topics, may_read))
    return refuse(*request, asked, ErrorCode::topic_authorization_failed);
  if (producer.producer < ProducerId(0)) return refuse(*request, asked, ErrorCode::invalid_producer_id_mapping);
  if (producer.epoch < ProducerEpoch(0)) return refuse(*request, asked, ErrorCode::invalid_producer_epoch);
  const GroupCoordinators::Access access = rights.find_group(AclOperation::read, asked.group_id.view());
  if (access.loading && !last) return wait_for_groups<Asked>(services, std::move(request), asked, &handle);
  if (access.error != ErrorCode::none) return refuse(*request, asked, access.error);

  const wire::Version version = request->version();
  const bool checked =
      version >= kAddsSince || services.settings->get(settings::kTransactionPartitionVerificationEnable);
  if (!checked) return commit(services, std::move(request), asked, VerificationGuard(0), false);
  Log& log = services.replicas->find(access.log)->log();
  const VerificationGuard guard = log.start_verification(producer.producer, producer.epoch);
  // No guard: the coordinator has agreed before, or the partition knows a newer epoch of the producer.
  if (guard == VerificationGuard(0)) return commit(services, std::move(request), asked, guard, true);

  const auto kept = std::make_shared<RequestPtr>(std::move(request));
  const auto told = [&services, &asked, kept, guard, number = access.log](const TransactionCheckResult& verdict) {
    Replica* replica = services.replicas->find(number);
    const ErrorCode error = replica == nullptr
                                ? verdict.errors[0]
                                : worth_of(verdict, 0, replica->log().producers(), ProducerId(asked.producer_id));
    if (error == ErrorCode::none) {
      // The marker of the previous transaction may have ended the guard (see ProduceWork::take_checks).
      const bool anew = replica != nullptr && (*kept)->version() >= kAddsSince;
      const ProducerIdAndEpoch of = producer_of(asked);
      const VerificationGuard now = anew ? replica->log().start_verification(of.producer, of.epoch) : guard;
      return commit(services, std::move(*kept), asked, now, true);
    }
    if (replica != nullptr) replica->log().drop_verification(ProducerId(asked.producer_id), guard);
    const bool abortable = (*kept)->version() >= kAbortableSince;
    refuse(**kept, asked, told_to_producer(error, abortable, ErrorCode::coordinator_load_in_progress));
  };
  check_transaction(services,
                    {.id = std::string(asked.transactional_id.view()),
                     .producer = producer,
                     .adds = version >= kAddsSince,
                     .partitions = {{std::string(kOffsetsTopic), access.partition}}},
                    told);
}

}  // namespace

void handle_txn_offset_commit(Services& services, RequestPtr request, const wire::TxnOffsetCommitRequest& asked) {
  handle(services, std::move(request), asked, false);
}

}  // namespace ottla
