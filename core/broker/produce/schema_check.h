// Checks that the records of a batch name schemas of their topic's subjects, and on request that they decode.
//
// The check needs no registry, only an immutable set of schemas, so a job can run it. That set is a cache: it can show
// that a record is valid, but not that it is invalid. The check then asks for the batch's schemas (schema_lookup.h),
// and runs again with a set that is current.
//
// The set does not keep schemas parsed. If the node's cache has dropped one since the lookup, the job parses it again.
// That and all payloads of a batch share one budget.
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
#include "core/protocol/record/batch_check.h"
#include "core/protocol/record/record_iterator.h"

namespace ottla {

using SchemaKey = std::variant<int32_t, Uuid>;  // an id of the default context, or a GUID

struct KnownSchema {
  std::vector<std::string> subjects;  // sorted
  // Both are null if no rule has needed them.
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
  // The arguments outlive the check. `is_current`: the schemas that an earlier check of this batch needed have been
  // looked up. `is_cancelled` is the flag of the job, and null on the event loop.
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
  // Whether observe() has found every record valid. Otherwise inspect() decides.
  [[nodiscard]] bool has_accepted_all() const { return has_accepted_all_; }

  [[nodiscard]] size_t step_count() const { return limits::kSchemaStepsMax - budget_.steps_left(); }

  struct Findings {
    std::vector<SchemaViolation> violations{};
    std::vector<SchemaKey> needed{};  // not empty: the violations mean nothing until these are looked up
    bool needs_job = false;           // the same, until a job has checked the batch
    std::optional<Limit> limit{};     // the batch as a whole has exceeded it, and the only violation says so
    bool has_costly_payload = false;  // one of the violations is for too many steps
  };
  Result<Findings, BatchError> inspect(const BatchView& batch, DecompressionScratch& scratch);

 private:
  struct Part {
    std::string_view name;
    std::string_view header;
    SubjectStrategy strategy;
    // The schema of the last valid record, and the name of its record type. The next record usually has the same.
    std::optional<SchemaKey> key{};
    const KnownSchema* schema = nullptr;
    registry::ParsedPtr parsed{};
    std::string_view record_name{};
  };

  [[nodiscard]] static std::optional<FramedPayload> read_frame(const Part& part, BytesView bytes,
                                                               const HeadersView& headers);
  bool accepts(const record_parser::RecordFields& record, const uint8_t* end);
  // Null if it cannot be had here and now.
  registry::ParsedPtr find_parsed(const KnownSchema& schema);
  // Why the key or value is invalid; nothing if it is valid.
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
  BytesBuffer joined_;  // message indexes from a header, and the payload
};

}  // namespace ottla
