#include "core/broker/partitions/batch_validator.h"

#include <algorithm>

#include "core/foundation/model/limits/produce.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/units.h"
#include "core/protocol/record/record_errors.h"
#include "core/protocol/record/record_iterator.h"

namespace ottla {
namespace {

BatchValidationError to_error(BatchError refusal) {
  BatchValidationError problem{
      .code = error_code(refusal.kind), .message = batch_error_message(refusal.kind), .records = {}};
  if (refusal.record_index >= 0) problem.records.push_back(refusal);
  problem.exceeds_topic_limit = refusal.kind == BatchErrorKind::size_too_large;
  return problem;
}

BatchValidationError needs_job() { return {.message = {}, .records = {}, .too_large_for_event_loop = true}; }

BatchValidationError expands_too_far(size_t size_max) {
  return {.code = error_code(BatchErrorKind::uncompressed_too_large),
          .message =
              "The batch is too large when it is decompressed. The limit is 1/48 of the broker's "
              "ottla.memory.budget.bytes, and at most 128 MiB, or 16 MiB if compression.type changes its codec. Send "
              "smaller batches.",
          .records = {},
          .job_size_max = size_max};
}
static_assert(uncompressed_size_max(MemoryBudget(48 * limits::kMiB)) == limits::kMiB &&
              limits::kBatchUncompressedSizeMax == 128 * limits::kMiB &&
              limits::kConvertedSizeMax == 16 * limits::kMiB);

bool has_high_level(const TopicLogConfig& topic) {
  const std::optional<LevelRange> levels = level_range(*topic.compression);
  return levels.has_value() && topic.compression_level > levels->default_level;
}

}  // namespace

// check_append() stops at the first error. Many records may break the same rule of the topic, so this function finds
// them all for the response.
BatchValidationError BatchValidator::find_error(const BatchView& batch, const AppendConstraints& rules,
                                                BatchError refusal, Where where) {
  std::vector<BatchError> record_errors;
  if (is_record_error(refusal.kind)) {
    auto found = find_record_errors(batch, rules, scratch_, limits::kRecordErrorsMax);
    if (found.ok()) {
      record_errors = std::move(*found);
    } else {
      refusal = found.error();
    }
  }
  if (refusal.kind == BatchErrorKind::uncompressed_too_large)
    return where == Where::event_loop ? needs_job() : expands_too_far(rules.uncompressed_size_max);
  if (refusal.kind == BatchErrorKind::record_too_large) {
    // Kafka's response does not name the offending record when a record is too large.
    return {.code = error_code(refusal.kind),
            .message = batch_error_message(refusal.kind),
            .records = {},
            .record_size_max = rules.record_size_max};
  }
  if (record_errors.empty()) return to_error(refusal);
  // The response has one error code for the whole batch. As in Kafka, an invalid timestamp takes precedence.
  const auto timestamp_error = std::find_if(
      record_errors.begin(), record_errors.end(),
      [](const BatchError& record_error) { return record_error.kind == BatchErrorKind::timestamp_out_of_range; });
  const BatchErrorKind kind =
      timestamp_error != record_errors.end() ? timestamp_error->kind : record_errors.front().kind;
  return {.code = error_code(kind), .message = batch_error_message(kind), .records = std::move(record_errors)};
}

Result<LeaderAppend, BatchValidationError> BatchValidator::validate(const BatchToValidate& input, Where where,
                                                                    const std::atomic<bool>* is_cancelled) {
  const bool event_loop = where == Where::event_loop;
  last_work_ = 0;
  const auto batch = BatchView::only(input.batch);
  if (!batch.ok()) return Failure(to_error(batch.error()));
  const TopicLogConfig& topic = input.rules;

  const bool is_compressed = batch->attributes().compression() != CompressionType::none;
  // The compressed size is limited too, because decompression can take a long time without producing any output.
  if (event_loop && is_compressed && batch->body().size() > limits::kInlineUncompressedMax) return Failure(needs_job());

  AppendConstraints rules;
  rules.batch_size_max = std::min(topic.batch_size_max, limits::kBatchSizeMax);
  rules.uncompressed_size_max = event_loop ? limits::kInlineUncompressedMax : input.uncompressed_size_max;
  rules.record_size_max = topic.record_size_max;
  rules.keys_required = topic.compacted;
  rules.zstd_allowed = input.zstd_allowed;
  if (topic.timestamp_type == TimestampType::create_time) {
    rules.bound_timestamps(input.now, topic.timestamp_before_max_ms, topic.timestamp_after_max_ms);
  }
  std::optional<SchemaCheck> schemas;
  if (topic.schemas.is_on()) {
    if (event_loop && topic.schemas.decodes) return Failure(needs_job());
    rules.observer =
        &schemas.emplace(topic.schemas, input.topic, *input.schemas, input.are_schemas_current, is_cancelled);
  }
  const auto facts = check_append(*batch, rules, scratch_);
  if (schemas.has_value()) last_work_ = schemas->step_count() / 32;
  if (!facts.ok()) {
    // An invalid batch is charged to the turn's work budget at the worst case. It is unknown how far the check got, and
    // the search for the error reads the records again.
    last_work_ += (batch->size() + (is_compressed ? rules.uncompressed_size_max : 0)) / 128;
    return Failure(find_error(*batch, rules, facts.error(), where));
  }
  last_work_ += batch->size() / 4096 + static_cast<size_t>(facts->record_count) / 32;
  if (is_compressed) last_work_ += 10 + facts->records_size / 256;
  if (schemas.has_value() && !schemas->has_accepted_all()) {
    last_work_ *= 4;
    auto found = schemas->inspect(*batch, scratch_);
    last_work_ += schemas->step_count() / 32;
    if (!found.ok()) return Failure(to_error(found.error()));
    if (found->needs_job) return Failure(needs_job());
    if (!found->violations.empty()) {
      return Failure(BatchValidationError{
          .code = ErrorCode::invalid_record, .message = {}, .records = {}, .schemas = std::move(*found)});
    }
  }

  LeaderAppend append;
  append.batch = input.batch;
  append.origin = BatchOrigin::client;
  append.verification_required = batch->attributes().transactional();
  append.timestamp_type = topic.timestamp_type;
  append.max_timestamp = topic.timestamp_type == TimestampType::log_append_time ? input.now : facts->max_timestamp;
  append.now = input.now;
  if (topic.compression.has_value() && *topic.compression != batch->attributes().compression()) {
    const bool cheap = *topic.compression == CompressionType::none ||
                       (facts->records_size <= limits::kInlineConvertedMax && !has_high_level(topic));
    if (event_loop && !cheap) return Failure(needs_job());
    last_work_ += 50 + facts->records_size / (has_high_level(topic) ? 1 : 32);
    OTTLA_TRY(append.batch, convert(*batch, facts->records_size, input));
  }
  return append;
}

Result<Bytes, BatchValidationError> BatchValidator::convert(const BatchView& batch, size_t records_size,
                                                            const BatchToValidate& input) {
  const TopicLogConfig& rules = input.rules;
  // The rebuilt batch can be larger than the original. The builder chooses its own base timestamp, which can make each
  // record longer, and a codec can add another sixth.
  const size_t built_size = (records_size + kVarlongMax * static_cast<size_t>(batch.record_count())) / 5 * 6;
  const size_t size_max = std::max(limits::kConvertedSizeMax, rules.batch_size_max);
  if (records_size > size_max) return Failure(expands_too_far(size_max));
  if (built_size > limits::kBatchSizeMax) return Failure(expands_too_far(limits::kBatchSizeMax));
  // A large batch is compressed at the default level, because the tables of zstd's highest levels take up to 34 times
  // the size of the records.
  const size_t high_level_size_max = std::min(limits::kHighlyCompressedSizeMax, input.uncompressed_size_max / 16);
  const bool is_too_costly = has_high_level(rules) && records_size > high_level_size_max;
  builder_.start({.base_offset = batch.base_offset(),
                  .compression = *rules.compression,
                  .compression_level = is_too_costly ? std::nullopt : rules.compression_level,
                  .producer_id = batch.producer_id(),
                  .producer_epoch = batch.producer_epoch(),
                  .base_sequence = batch.base_sequence(),
                  .transactional = batch.attributes().transactional()},
                 converted_);
  RecordIterator records(batch, scratch_);
  RecordView record;
  while (true) {
    const auto more = records.next(record);
    // Validation should have refused a malformed record, but the batch is client input, so this is an error and not an
    // assertion.
    if (!more.ok()) {
      builder_.abandon();
      return Failure(to_error(more.error()));
    }
    if (!*more) break;
    builder_.append_copy(record);
  }
  builder_.finish();
  if (converted_.size() > std::min(rules.batch_size_max, limits::kBatchSizeMax)) {
    converted_.clear();
    return Failure(to_error(BatchErrorKind::size_too_large));
  }
  // The batch is copied out of a mostly empty buffer to free that memory. A codec reserves space for the worst case,
  // and the log may keep the batch until its next sync.
  const Bytes converted = converted_.freeze();
  return converted.size() < converted.block_size() / 2 ? Bytes::copy_of(converted) : converted;
}

Job::Step BatchValidationJob::step() {
  constexpr int64_t kWorkMax = 20'000;
  const BatchToValidate& input = batches_[results_.size()];
  const auto& result =
      results_.emplace_back(validator_.validate(input, BatchValidator::Where::background_job, &is_cancelled()));
  if (result.ok() && result->batch.data() != input.batch.data()) converted_size_ += result->batch.size();
  work_ += validator_.last_work();
  const bool is_full = converted_size_ >= limits::kJobResultSizeMax || work_ >= kWorkMax;
  return is_full || results_.size() == batches_.size() ? Step::done : Step::more;
}

}  // namespace ottla
