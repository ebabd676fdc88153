// Validates a producer's batch against the format and the topic's configuration before it is appended, and recompresses
// it if compression.type requires that. That takes one pass over the bytes for the checksum and one over the records.
//
// The event loop does this only for small batches. One that decompresses to more than limits::kInlineUncompressedMax,
// or has more than kInlineConvertedMax to be recompressed, goes to a job, which has a validator of its own. So does
// every batch whose payloads have to be decoded, because a schema can make that slow.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/broker/produce/schema_check.h"
#include "core/broker/topic_log_config.h"
#include "core/io/job.h"
#include "core/log/log.h"
#include "core/model/errors.h"
#include "core/record/batch_builder.h"
#include "core/record/batch_check.h"
#include "core/record/decompression_scratch.h"

namespace ottla {

struct BatchToValidate {
  Bytes batch;
  TopicLogConfig rules;
  Timestamp now;
  bool zstd_allowed = true;  // not with Produce below version 7
  // Only with rules.schemas (schema_check.h).
  std::shared_ptr<const KnownSchemas> schemas{};
  std::string_view topic{};
  ImagePtr image{};  // it owns the topic's name
  bool are_schemas_current = false;
};

// Why a batch is refused, as the response reports it.
struct BatchValidationError {
  ErrorCode code = ErrorCode::none;
  std::string_view message;
  std::vector<BatchError> records;        // the records at fault; empty where the batch as a whole is
  bool too_large_for_event_loop = false;  // not refused: a job has to validate the batch
  SchemaCheck::Findings schemas{};        // if it needs schemas, the batch is not refused either
  bool exceeds_topic_limit = false;       // max.message.bytes
};

class BatchValidator {
 public:
  enum class Where : uint8_t { event_loop, background_job };

  // The batch as it may be appended. The caller adds the guard of its transaction.
  Result<LeaderAppend, BatchValidationError> validate(const BatchToValidate& input, Where where);
  // Of the last call on the event loop, in units of TurnBudget.
  [[nodiscard]] int64_t last_work() const { return static_cast<int64_t>(last_work_); }

 private:
  BatchValidationError find_error(const BatchView& batch, const AppendConstraints& rules, BatchError refusal,
                                  Where where);
  Result<Bytes, BatchValidationError> convert(const BatchView& batch, const TopicLogConfig& rules);

  DecompressionScratch scratch_;
  BatchBuilder builder_;
  BytesBuffer converted_;
  size_t last_work_ = 0;
};

// Validates one batch in each step.
class BatchValidationJob final : public Job {
 public:
  static constexpr std::string_view kName = "batch validation";

  explicit BatchValidationJob(std::vector<BatchToValidate> batches) : batches_(std::move(batches)) {}
  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  // In the order of the batches.
  [[nodiscard]] const std::vector<Result<LeaderAppend, BatchValidationError>>& results() const { return results_; }

 private:
  std::vector<BatchToValidate> batches_;
  BatchValidator validator_;
  std::vector<Result<LeaderAppend, BatchValidationError>> results_;
};

}  // namespace ottla
