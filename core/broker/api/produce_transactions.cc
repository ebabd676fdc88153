// Produce within transactions: the first batch in a partition needs the consent of the transaction's coordinator.
#include <string>
#include <utility>

#include "core/broker/api/produce_work.h"
#include "core/broker/coordinators/transaction_check.h"
#include "core/model/settings_handles.h"
#include "core/replica/replica_manager.h"

namespace ottla {
namespace {

constexpr wire::Version kAbortableSince = 11;
constexpr wire::Version kAddsPartitionsSince = 12;

BatchView batch_in(const wire::ProduceRequest::Partition& asked) {
  const auto batch = BatchView::only(asked.records->view());
  OTTLA_ASSERT(batch.ok());
  return *batch;
}

}  // namespace

// False: the batch was refused, or its coordinator is to be asked first. A malformed batch may go on: the check of the
// format refuses it, with a better reason.
bool ProduceWork::may_begin(Part& part, Replica& replica) {
  const auto batch = BatchView::only(part.asked->records->view());
  if (part.checked || !batch.ok() || !batch->attributes().transactional() || !batch->has_producer()) return true;
  if (asked_->transactional_id.or_empty().empty()) {
    fail(part, ErrorCode::transactional_id_authorization_failed,
         "The batch is transactional, and the request names no transactional id.");
    return false;
  }
  const bool adds = request_->version() >= kAddsPartitionsSince;
  part.unchecked = !adds && !services_->settings->get(settings::kTransactionPartitionVerificationEnable);
  if (part.unchecked) return true;
  part.guard = replica.log().start_verification(batch->producer_id(), batch->producer_epoch());
  // No guard: the transaction is open here already, or the producer's epoch is an old one, and the log will refuse it.
  if (part.guard == VerificationGuard(0)) return true;
  // Every transaction has an epoch of its own here, so its first batch has sequence 0. Any other batch has overtaken
  // the first one. (A producer without a transaction may begin anywhere: the log may have forgotten it.)
  if (adds && batch->base_sequence() != Sequence(0) && !replica.log().producers().find(batch->producer_id())) {
    drop_guard(part);
    fail(part, ErrorCode::out_of_order_sequence_number);
    return false;
  }
  enter(part, Stage::to_check);
  return false;
}

void ProduceWork::ask_coordinator() {
  TransactionCheck check{.id = std::string(asked_->transactional_id->view()),
                         .producer = {},
                         .adds = request_->version() >= kAddsPartitionsSince,
                         .partitions = {}};
  for (Part& part : parts_) {
    if (part.stage != Stage::to_check) continue;
    const FoundTopic topic = find_again(part);
    if (topic.image == nullptr) {  // it was deleted, or the right was taken away, since the first look
      fail(part, why_not_here(topic, ErrorCode::unknown_topic_or_partition));
      continue;
    }
    const BatchView batch = batch_in(*part.asked);
    const ProducerIdAndEpoch producer{batch.producer_id(), batch.producer_epoch()};
    if (check.partitions.empty()) check.producer = producer;
    if (producer != check.producer) {
      fail(part, ErrorCode::invalid_producer_id_mapping,
           "All transactional batches of a request must be of one producer.");
      continue;
    }
    enter(part, Stage::in_check);
    check.partitions.push_back({topic.image->name, PartitionIndex(part.asked->index)});
  }
  if (check.partitions.empty()) return;
  check_ = std::make_shared<Check>();
  check_transaction(*services_, std::move(check),
                    [&services = *services_, out = std::weak_ptr(check_)](const TransactionCheckResult& verdict) {
                      const std::shared_ptr<Check> question = out.lock();
                      if (question == nullptr) return;  // the request was answered meanwhile
                      question->verdict = verdict;
                      if (question->waiting) services.parking->wake(*question->waiting, Parked::Wake::answered);
                    });
  take_checks();
}

void ProduceWork::take_checks() {
  if (check_ == nullptr || !check_->verdict) return;
  const TransactionCheckResult verdict = *std::exchange(check_, nullptr)->verdict;
  size_t at = 0;
  for (Part& part : parts_) {
    if (part.stage != Stage::in_check) continue;
    Replica* replica = services_->replicas->find(part.log);
    const BatchView batch = batch_in(*part.asked);
    const ErrorCode error = replica == nullptr ? verdict.errors[at]
                                               : worth_of(verdict, at, replica->log().producers(), batch.producer_id());
    ++at;
    if (error != ErrorCode::none) {
      refuse_checked(part, error);
      continue;
    }
    part.checked = true;
    enter(part, Stage::to_append);
    // The marker of the previous transaction may have come meanwhile and ended the guard. A new one is as good: this
    // transaction cannot have ended too, since its marker would have raised the epoch.
    if (replica != nullptr && request_->version() >= kAddsPartitionsSince) {
      part.guard = replica->log().start_verification(batch.producer_id(), batch.producer_epoch());
    }
    append(part);
  }
}

void ProduceWork::refuse_checked(Part& part, ErrorCode error) {
  const ErrorCode told =
      told_to_producer(error, request_->version() >= kAbortableSince, ErrorCode::not_enough_replicas);
  drop_guard(part);
  fail(part, told, "The transaction's coordinator refused the batch.");
}

// The coordinator refused, or the request no longer waits for it.
void ProduceWork::drop_guard(const Part& part) {
  Replica* replica = services_->replicas->find(part.log);
  if (replica != nullptr) replica->log().drop_verification(batch_in(*part.asked).producer_id(), part.guard);
}

}  // namespace ottla
