// Validates a producer's batch against the format and the topic's configuration before it is appended, and recompresses
// it if compression.type requires that. That takes one pass over the bytes for the checksum and one over the records.
//
// The event loop validates only small batches. A batch goes to a job, which has its own validator, if it decompresses
// to more than limits::kInlineUncompressedMax, or has more than kInlineConvertedMax to recompress. So does every batch
// whose payloads have to be decoded, because a schema can make decoding slow.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "core/broker/partitions/schema_check.h"
#include "core/broker/runtime/topic_log_config.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/io/job.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/memory_budget.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/record/batch_check.h"
#include "core/protocol/record/decompression_scratch.h"
#include "core/storage/log/log.h"

namespace ottla {

// Returns the largest size to which a batch may decompress. A job may hold the data three times: in the codec's window,
// as a record, and recompressed.
constexpr size_t uncompressed_size_max(MemoryBudget memory) {
  return std::min(limits::kBatchUncompressedSizeMax, memory.of_one_job() / 3);
}

struct BatchToValidate {
  Bytes batch;
  TopicLogConfig rules;
  Timestamp now;
  // zstd is not allowed before Produce version 7.
  bool zstd_allowed = true;
  size_t uncompressed_size_max = limits::kBatchUncompressedSizeMax;
  // The members below are needed only if the topic validates schemas (schema_check.h).
  std::shared_ptr<const KnownSchemas> schemas{};
  std::string_view topic{};
  // The image keeps the string behind `topic` alive.
  ImagePtr image{};
  bool are_schemas_current = false;
};

// Why a batch is refused, as the response reports it.
struct BatchValidationError {
  ErrorCode code = ErrorCode::none;
  std::string_view message;
  // The invalid records. The list is empty if the batch as a whole is invalid.
  std::vector<BatchError> records;
  // If this flag is set, the batch is not refused, but has to be validated again in a job.
  bool too_large_for_event_loop = false;
  // If the schema check names schemas that it needs, the batch is not refused, but has to be validated again after they
  // are looked up.
  SchemaCheck::Findings schemas{};
  // This flag is set if the batch exceeds max.message.bytes.
  bool exceeds_topic_limit = false;
  // If a record exceeds max.decompressed.message.bytes, this is the value of that setting.
  std::optional<int32_t> record_size_max{};
  // If the decompressed batch is too large for a job, this is the limit that it exceeds.
  std::optional<size_t> job_size_max{};
};

class BatchValidator {
 public:
  enum class Where : uint8_t { event_loop, background_job };

  // Validates the batch, and returns it ready to be appended. The caller adds the verification guard of the batch's
  // transaction.
  Result<LeaderAppend, BatchValidationError> validate(const BatchToValidate& input, Where where,
                                                      const std::atomic<bool>* is_cancelled = nullptr);
  // Returns the work of the last validate() call, in TurnBudget units.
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

// Validates one batch per step. The job ends early once its results are large or it has run for long, so that they can
// be appended and other users get a turn.
class BatchValidationJob final : public Job {
 public:
  static constexpr std::string_view kName = "batch validation";

  explicit BatchValidationJob(std::vector<BatchToValidate> batches) : batches_(std::move(batches)) {}
  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  // Returns the results in the order of the batches. If the job ended early, the last batches have no result.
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
