// Produce, versions 3 to 13 (0 to 2 are listed and close the connection).
//
// Each partition's batch is checked, appended, and answered when it is as safe as `acks` asks. With 1 the leader's log
// must have it durably (what that means is the topic's ottla.durability), with -1 the high watermark must have passed
// it. With 0 there is no answer, and an error closes the connection, which is how such a producer hears of it. A batch
// that is sent again is not stored again: it is answered with its first offsets.
//
// A partition whose log is still being recovered makes the request wait, and no later request of the same connection
// begins before this one is appended. So a producer's batches keep their order, whatever they wait for.
//
// A transaction's first batch in a partition needs the consent of the transaction's coordinator (transaction_check.h):
// up to version 11 the producer has added the partition there, from version 12 on the broker adds it (KIP-890).

#include <algorithm>
#include <utility>

#include "core/broker/api/handlers.h"
#include "core/broker/api/produce_work.h"
#include "core/broker/metrics.h"
#include "core/broker/partition_access.h"
#include "core/broker/produce/refused_batches.h"
#include "core/model/topic_name.h"

namespace ottla {

ProduceWork::ProduceWork(Services& services, RequestPtr request, const wire::ProduceRequest& asked)
    : services_(&services), request_(std::move(request)), asked_(&asked) {
  size_t count = 0;
  for (const auto& topic : asked.topic_data) count += topic.partition_data.size();
  wire::Arena& arena = request_->arena();
  topics_ = arena.array<wire::ProduceResponse::Topic>(asked.topic_data.size());
  parts_ = std::span(static_cast<Part*>(arena.take(count * sizeof(Part))), count);
  size_t at = 0;
  for (uint32_t i = 0; i < topics_.size(); ++i) {
    const auto& topic = asked.topic_data[i];
    const auto answers = arena.array<wire::ProduceResponse::Partition>(topic.partition_data.size());
    topics_[i].name = topic.name;
    topics_[i].topic_id = topic.topic_id;
    topics_[i].partition_responses = answers;
    for (size_t j = 0; j < answers.size(); ++j) {
      answers[j].index = topic.partition_data[j].index;
      answers[j].base_offset = kNoOffset;
      parts_[at++] = Part{.asked = &topic.partition_data[j], .answer = &answers[j], .topic = i};
    }
  }
  counts_[static_cast<size_t>(Stage::to_append)] = count;
  response_.responses = topics_;
}

FoundTopic ProduceWork::find_topic(const Rights& rights, Right right, const Part& part) const {
  const auto& asked = asked_->topic_data[part.topic];
  return request_->version() >= kTopicIdsSince ? rights.find_topic(right, asked.topic_id)
                                               : rights.find_topic(right, asked.name.view());
}

// The topic may have been deleted since the first look, or the right taken away.
FoundTopic ProduceWork::find_again(const Part& part) const {
  return find_topic(Rights(*services_, *request_).quiet(), AclOperation::write, part);
}

// Clients that name topics by id are told that the id is unknown.
ErrorCode ProduceWork::why_not_here(const FoundTopic& topic, ErrorCode error) const {
  if (!topic.allowed) return ErrorCode::topic_authorization_failed;
  return topic.image == nullptr && request_->version() >= kTopicIdsSince ? ErrorCode::unknown_topic_id : error;
}

bool ProduceWork::advance() {
  take_checks();
  for (Part& part : parts_) {
    if (part.stage == Stage::to_append) append(part);
  }
  if (check_ == nullptr && has(Stage::to_check)) ask_coordinator();
  for (Part& part : parts_) {
    if (part.stage == Stage::to_commit) look_at_ends(part);
  }
  return finish();
}

bool ProduceWork::advance(LogNumber log) {
  take_checks();
  const auto first = std::lower_bound(watched_.begin(), watched_.end(), Watched{.log = log});
  for (auto at = first; at != watched_.end() && at->log == log; ++at) {
    if (parts_[at->part].stage == Stage::to_append) append(parts_[at->part]);
  }
  if (check_ == nullptr && has(Stage::to_check)) ask_coordinator();
  for (auto at = first; at != watched_.end() && at->log == log; ++at) {
    if (parts_[at->part].stage == Stage::to_commit) look_at_ends(parts_[at->part]);
  }
  return finish();
}

bool ProduceWork::finish() {
  const size_t done = count(Stage::done);
  if (done + count(Stage::to_commit) == parts_.size()) {
    request_->let_connection_go();
  } else {
    request_->hold_connection();
  }
  if (done < parts_.size()) return false;
  answer();
  return true;
}

// --- Checked

void ProduceWork::append(Part& part) {
  constexpr std::string_view kAdminClientId = "__admin_client";
  const FoundTopic found = find_topic(Rights(*services_, *request_), AclOperation::write, part);
  const TopicImage* topic = found.image;
  const PartitionAccess access = access_leader(*services_, topic, PartitionIndex(part.asked->index));
  part.log = access.number;
  if (access.error != ErrorCode::none) return fail(part, why_not_here(found, access.error));
  if (is_internal_topic(topic->name) && request_->client_id() != kAdminClientId) {
    return fail(part, ErrorCode::invalid_topic_exception, "Cannot append to an internal topic.");
  }
  if (asked_->acks == kAcksAll && !access.replica->has_min_isr()) {
    return fail(part, ErrorCode::not_enough_replicas);
  }
  if (!access.replica->ready()) return;  // the log's notice wakes the request
  if (part.asked->records.is_null()) {
    return fail(part, ErrorCode::invalid_record, "A partition of a Produce request must have exactly one batch.");
  }

  if (!may_begin(part, *access.replica)) return;
  const BytesView records = part.asked->records->view();
  const auto taken = services_->intake->take({.batch = request_->frame().slice_of(records),
                                              .rules = services_->topic_rules(*topic),
                                              .now = services_->wall,
                                              .zstd_allowed = request_->version() >= kZstdSince},
                                             BatchIntake::Where::on_the_loop);
  if (taken.ok()) return append(part, *access.replica, *topic, *taken);
  if (taken.error().too_large_for_the_loop) return enter(part, Stage::for_job);
  fail(part, taken.error());
}

// --- Appended

void ProduceWork::append(Part& part, Replica& replica, const TopicImage& topic, LeaderAppend batch) {
  const TimestampType type = batch.timestamp_type;
  const size_t size = batch.batch.size();
  const Bytes kept = batch.batch;
  batch.guard = part.guard;
  batch.verification_required &= !part.unchecked;
  const auto view = BatchView::only(kept);
  OTTLA_ASSERT(view.ok());
  RefusedBatches& refused = *services_->refused_batches;
  if (const auto why = refused.why_not_yet(replica.log(), *view)) return fail(part, *why);
  const auto appended = replica.append(std::move(batch));
  if (!appended.ok()) return fail(part, error_code(appended.error()), text(appended.error().code()));
  refused.appended(replica.log(), *view);
  TopicMetrics& counts = services_->metrics->topic(topic.name);
  counts.bytes_in += size;
  counts.records_in += static_cast<uint64_t>(view->record_count());

  part.answer->base_offset = appended->first_offset.value();
  part.answer->log_start_offset = replica.log_start().value();
  if (appended->duplicate || type == TimestampType::log_append_time) {
    part.answer->log_append_time_ms = appended->timestamp.ms();
  }
  part.epoch = replica.leader_epoch();
  part.end = appended->last_offset + 1;
  enter(part, asked_->acks == 0 ? Stage::done : Stage::to_commit);
}

// --- Committed

void ProduceWork::look_at_ends(Part& part) {
  const Replica* replica = services_->replicas->find(part.log);
  if (replica == nullptr) return fail(part, ErrorCode::not_leader_or_follower);
  // The epoch comes first: after a change of the leader the batch may be cut off, and the high watermark may rise past
  // its offset nevertheless.
  if (replica->leader_epoch() != part.epoch || !replica->leads()) {
    return fail(part, ErrorCode::not_leader_or_follower);
  }
  if (committed(asked_->acks, *replica, part.end)) {
    enter(part, Stage::done);
    if (asked_->acks == kAcksAll && !replica->has_min_isr()) {
      fail(part, ErrorCode::not_enough_replicas_after_append);
    }
    return;
  }
  const ErrorCode error = replica->check_leader(kNoLeaderEpoch);
  if (error != ErrorCode::none) fail(part, error);
}

bool ProduceWork::committed(int16_t acks, const Replica& replica, Offset end) {
  return (acks == kAcksAll ? replica.high_watermark() : replica.durable_end()) >= end;
}

void handle_produce(Services& services, RequestPtr request, const wire::ProduceRequest& asked) {
  const std::string_view id = asked.transactional_id.or_empty().view();
  const bool may = id.empty() || Rights(services, *request).transactional_id(AclOperation::write, id);
  ProduceWork work(services, std::move(request), asked);
  if (asked.acks < ProduceWork::kAcksAll || asked.acks > 1) return work.give_up(ErrorCode::invalid_required_acks);
  if (!may) return work.give_up(ErrorCode::transactional_id_authorization_failed);
  if (!work.advance()) ProduceWork::wait(std::move(work));
}

}  // namespace ottla
