// What the client of a Produce request is told.
#include <algorithm>
#include <string>

#include "core/broker/api/produce_work.h"
#include "core/broker/metrics.h"
#include "core/broker/partition_access.h"
#include "core/broker/produce/refused_batches.h"
#include "core/model/limits.h"

namespace ottla {

void ProduceWork::fail(Part& part, ErrorCode error, std::string_view sentence) {
  OTTLA_ASSERT(error != ErrorCode::unknown_server_error && error != ErrorCode::none, error);
  wire::ProduceResponse::Partition& answer = *part.answer;
  answer.error_code = static_cast<int16_t>(error);
  answer.base_offset = kNoOffset;
  answer.log_append_time_ms = Timestamp::none().ms();
  answer.log_start_offset = kNoOffset;
  if (!sentence.empty()) answer.error_message = sentence;
  if (part.end == Offset(0) && is_retriable(error)) note_refused(part, error);
  enter(part, Stage::done);
  failed_ = true;
  if (const TopicImage* topic = find_again(part).image; topic != nullptr) {
    ++services_->metrics->topic(topic->name).failed_produces;
  }
}

// Clients fail the records that are listed, and may send the others again.
void ProduceWork::fail(Part& part, const BatchProblem& problem) {
  fail(part, problem.code, problem.sentence);
  const size_t count = std::min(problem.records.size(), limits::kRecordErrorsMax - record_errors_);
  if (count == 0) return;
  record_errors_ += count;
  wire::Arena& arena = request_->arena();
  // Kafka's words, which people look for.
  std::string no_key = "Compacted topic cannot accept message without key in topic partition ";
  if (const TopicImage* topic = find_again(part).image) no_key += topic->name;
  const wire::String no_key_text = arena.copy(no_key + "-" + std::to_string(part.asked->index));
  const auto errors = arena.array<wire::ProduceResponse::RecordError>(count);
  for (size_t i = 0; i < count; ++i) {
    const BatchRefusal& record = problem.records[i];
    errors[i].batch_index = record.record_index;
    errors[i].batch_index_error_message =
        record.flaw == BatchFlaw::key_missing ? no_key_text : wire::String(flaw_sentence(record.flaw));
  }
  part.answer->record_errors = errors;
}

// The producer sends this batch again, and the ones behind it must not begin in its place.
void ProduceWork::note_refused(const Part& part, ErrorCode why) {
  const Replica* replica = services_->replicas->find(part.log);
  if (replica == nullptr || part.asked->records.is_null()) return;
  const auto batch = BatchView::only(part.asked->records->view());
  if (batch.ok()) services_->refused_batches->refused(replica->log(), *batch, why);
}

void ProduceWork::give_up(ErrorCode error) {
  for (Part& part : parts_) {
    if (part.stage == Stage::in_check) drop_guard(part);
    if (part.stage != Stage::done) fail(part, error);
  }
  answer();
}

void ProduceWork::answer() {
  constexpr wire::Version kLeaderHintsSince = 10;
  if (asked_->acks == 0) {
    if (failed_) {
      request_->close_connection("an error in a Produce request that wants no answer");
    } else {
      request_->answer_nothing();
    }
    return;
  }
  if (failed_ && request_->version() >= kLeaderHintsSince) add_leader_hints();
  request_->answer(response_);
}

void ProduceWork::add_leader_hints() {
  LeaderEndpoints<wire::ProduceResponse::NodeEndpoint> endpoints(*services_->image, request_->arena());
  for (const Part& part : parts_) {
    if (part.answer->error_code != static_cast<int16_t>(ErrorCode::not_leader_or_follower)) continue;
    const TopicImage* topic = find_again(part).image;
    if (topic == nullptr) continue;
    const LeaderHint hint = leader_hint(*services_, *topic, PartitionIndex(part.asked->index), request_->listener());
    part.answer->current_leader = {.leader_id = hint.leader_id, .leader_epoch = hint.leader_epoch};
    endpoints.add(hint);
  }
  response_.node_endpoints = endpoints.told();
}

}  // namespace ottla
