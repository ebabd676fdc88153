// Checks that the records of a batch name schemas that are registered under their topic's subjects. If the topic
// requires it, the check also decodes the records.
//
// The check needs no registry, only an immutable set of schemas, so a job can run it. That set is a cache, which can
// show that a record is valid, but not that it is invalid. If a record seems invalid, the check asks for the batch's
// schemas (schema_lookup.h), and runs again with a current set.
//
// The set does not keep parsed schemas alive. If the node's cache has dropped one since the lookup, the job parses it
// again. That parsing shares one budget with the decoding of all payloads in the batch.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/broker/runtime/topic_log_config.h"
#include "core/coordinators/registry/parsed_schemas.h"
#include "core/coordinators/registry/wire_format.h"
#include "core/foundation/base/uuid.h"
#include "core/foundation/model/limits/schema_budget.h"
#include "core/protocol/record/batch_check.h"
#include "core/protocol/record/record_iterator.h"

namespace ottla {

// A schema is identified either by its id in the default context or by its GUID.
using SchemaKey = std::variant<int32_t, Uuid>;

struct KnownSchema {
  // The subjects are sorted.
  std::vector<std::string> subjects;
  // `source` and `parsed` are null if no validation rule has needed the parsed schema.
  std::shared_ptr<const registry::Parse> source{};
  std::weak_ptr<const registry::Parsed> parsed{};
};

struct KnownSchemas {
  std::map<SchemaKey, std::shared_ptr<const KnownSchema>> by_key;
  size_t memory_size = 0;
  const SchemaParser* parser = nullptr;
  size_t job_size_max = 0;
};

struct SchemaViolation {
  int32_t record_index = 0;
  std::string message;
};

class SchemaCheck final : public RecordObserver {
 public:
  // The arguments must outlive the check. `is_current` says that the schemas which an earlier check of this batch
  // needed have been looked up. `is_cancelled` is the job's cancellation flag, and is null on the event loop.
  SchemaCheck(const SchemaRules& rules, std::string_view topic, const KnownSchemas& known, bool is_current,
              const std::atomic<bool>* is_cancelled)
      : topic_(topic),
        known_(known),
        decodes_(rules.decodes),
        is_current_(is_current),
        is_in_job_(is_cancelled != nullptr),
        budget_(known.job_size_max),
        key_{"key", kKeySchemaHeader, rules.key},
        value_{"value", kValueSchemaHeader, rules.value} {
    budget_.watch(is_cancelled);
  }

  void observe(const record_parser::RecordFields& record, const uint8_t* end) override;
  // Whether observe() has found every record valid. If it has not, the caller gets the verdict from inspect().
  [[nodiscard]] bool has_accepted_all() const { return has_accepted_all_; }

  [[nodiscard]] size_t step_count() const { return limits::kSchemaStepsMax - budget_.steps_left(); }

  struct Findings {
    std::vector<SchemaViolation> violations{};
    // If any schemas are listed as needed, the violations mean nothing until those schemas have been looked up.
    std::vector<SchemaKey> needed{};
    // If `needs_job` is set, the violations mean nothing until a job has checked the batch.
    bool needs_job = false;
    // If the batch as a whole has exceeded a limit, this names the limit, and the only violation describes it.
    std::optional<Limit> limit{};
    // This flag is set if one of the violations is a payload that took too many steps to decode.
    bool has_costly_payload = false;
  };
  Result<Findings, BatchError> inspect(const BatchView& batch, DecompressionScratch& scratch);

 private:
  struct Part {
    std::string_view name;
    std::string_view header;
    SubjectStrategy strategy;
    // The members below cache the schema and the record name of the last valid record, because the next record usually
    // has the same ones.
    std::optional<SchemaKey> key{};
    const KnownSchema* schema = nullptr;
    registry::ParsedPtr parsed{};
    std::string_view record_name{};
  };

  [[nodiscard]] static std::optional<FramedPayload> read_frame(const Part& part, BytesView bytes,
                                                               const HeadersView& headers);
  bool accepts(const record_parser::RecordFields& record, const uint8_t* end);
  // Returns the parsed schema, or null if the schema first has to be looked up or has to be parsed in a job.
  registry::ParsedPtr find_parsed(const KnownSchema& schema);
  // Returns why the key or value is invalid, or nothing if it is valid.
  std::optional<std::string> check(Part& part, const std::optional<FramedPayload>& framed);
  [[nodiscard]] bool has_subject(const Part& part, const KnownSchema& schema, std::string_view record_name) const;
  [[nodiscard]] std::array<std::string_view, 3> subject_pieces(const Part& part, std::string_view record_name) const;

  const std::string_view topic_;
  const KnownSchemas& known_;
  const bool decodes_;
  const bool is_current_;
  const bool is_in_job_;
  SchemaBudget budget_;
  std::optional<registry::Workspace> workspace_;
  bool needs_job_ = false;
  Part key_;
  Part value_;
  bool has_accepted_all_ = true;
  // A scratch buffer that joins the message indexes from a record header with the payload.
  BytesBuffer joined_;
};

}  // namespace ottla
