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

#include "core/broker/produce/schema_check.h"
#include "core/broker/runtime/topic_log_config.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/io/job.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/memory_budget.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/record/batch_check.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/storage/log/log.h"

namespace ottla {

// Of a compressed batch. Whoever reads it may hold it three times: in the codec's window, as a record, and converted.
constexpr size_t uncompressed_size_max(MemoryBudget memory) {
  return std::min(limits::kBatchUncompressedSizeMax, memory.of_one_job() / 3);
}

struct BatchToValidate {
  Bytes batch;
  TopicLogConfig rules;
  Timestamp now;
  bool zstd_allowed = true;                                          // not with Produce below version 7
  size_t uncompressed_size_max = limits::kBatchUncompressedSizeMax;  // see the function of this name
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
  std::vector<BatchError> records;           // the records at fault; empty where the batch as a whole is
  bool too_large_for_event_loop = false;     // not refused: a job has to validate the batch
  SchemaCheck::Findings schemas{};           // if it needs schemas, the batch is not refused either
  bool exceeds_topic_limit = false;          // max.message.bytes
  std::optional<int32_t> record_size_max{};  // max.decompressed.message.bytes, which a record exceeds
  std::optional<size_t> job_size_max{};      // which it exceeds when it is decompressed
};

class BatchValidator {
 public:
  enum class Where : uint8_t { event_loop, background_job };

  // The batch as it may be appended. The caller adds the guard of its transaction.
  Result<LeaderAppend, BatchValidationError> validate(const BatchToValidate& input, Where where,
                                                      const std::atomic<bool>* is_cancelled = nullptr);
  // Of the last call, in units of TurnBudget.
  [[nodiscard]] int64_t last_work() const { return static_cast<int64_t>(last_work_); }

 private:
  BatchValidationError find_error(const BatchView& batch, const AppendConstraints& rules, BatchError refusal,
                                  Where where);
  Result<Bytes, BatchValidationError> convert(const BatchView& batch, size_t records_size,
                                              const BatchToValidate& input);

  DecompressionScratch scratch_;
  BatchBuilder builder_;
  BytesBuffer converted_;
  size_t last_work_ = 0;
};

// Validates one batch in each step. It ends early when it holds much or has worked for long, so that its results are
// appended, and other users have their turn.
class BatchValidationJob final : public Job {
 public:
  static constexpr std::string_view kName = "batch validation";

  explicit BatchValidationJob(std::vector<BatchToValidate> batches) : batches_(std::move(batches)) {}
  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  // Of the first batches, in their order.
  [[nodiscard]] const std::vector<Result<LeaderAppend, BatchValidationError>>& results() const { return results_; }
  [[nodiscard]] size_t converted_size() const { return converted_size_; }

 private:
  std::vector<BatchToValidate> batches_;
  BatchValidator validator_;
  std::vector<Result<LeaderAppend, BatchValidationError>> results_;
  size_t converted_size_ = 0;
  int64_t work_ = 0;
};

}  // namespace ottla
