// Checks that the records of a batch name schemas of their topic's subjects, and on request that they decode.
//
// The check needs no registry, only an immutable set of schemas, so a job can run it. That set is a cache: it can show
// that a record is valid, but not that it is invalid. The check then asks for the batch's schemas (schema_lookup.h),
// and runs again with a set that is current.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/uuid.h"
#include "core/broker/topic_log_config.h"
#include "core/record/batch_check.h"
#include "core/record/record_iterator.h"
#include "core/registry/schema.h"
#include "core/registry/wire_format.h"

namespace ottla {

using SchemaKey = std::variant<int32_t, Uuid>;  // an id of the default context, or a GUID

struct KnownSchema {
  std::vector<std::string> subjects;  // sorted
  SchemaPtr parsed{};                 // null if no rule has needed it, or with a parse error
  std::string parse_error{};
};

struct KnownSchemas {
  std::map<SchemaKey, std::shared_ptr<const KnownSchema>> by_key;
};

struct SchemaViolation {
  int32_t record_index = 0;
  std::string message;
};

class SchemaCheck final : public RecordObserver {
 public:
  // The arguments outlive the check.
  SchemaCheck(const SchemaRules& rules, std::string_view topic, const KnownSchemas& known)
      : topic_(topic),
        known_(known),
        decodes_(rules.decodes),
        key_{"key", kKeySchemaHeader, rules.key},
        value_{"value", kValueSchemaHeader, rules.value} {}

  void observe(const record_parser::RecordFields& record, const uint8_t* end) override;
  // Whether observe() has found every record valid. Otherwise inspect() decides.
  [[nodiscard]] bool has_accepted_all() const { return has_accepted_all_; }

  struct Findings {
    std::vector<SchemaViolation> violations{};
    std::vector<SchemaKey> needed{};  // not empty: the violations mean nothing until these are looked up
  };
  // `is_current` means that the schemas which an earlier call for this batch needed have been looked up.
  Result<Findings, BatchError> inspect(const BatchView& batch, DecompressionScratch& scratch, bool is_current);

 private:
  struct Part {
    std::string_view name;
    std::string_view header;
    SubjectStrategy strategy;
    // The schema of the last valid record, and the name of its record type. The next record usually has the same.
    std::optional<SchemaKey> key{};
    const KnownSchema* schema = nullptr;
    std::string_view record_name{};
  };

  [[nodiscard]] static std::optional<FramedPayload> read_frame(const Part& part, BytesView bytes,
                                                               const HeadersView& headers);
  bool accepts(const record_parser::RecordFields& record, const uint8_t* end);
  // Why the key or value is invalid; nothing if it is valid.
  std::optional<std::string> check(Part& part, const std::optional<FramedPayload>& framed);
  [[nodiscard]] bool has_subject(const Part& part, const KnownSchema& schema, std::string_view record_name) const;
  [[nodiscard]] std::array<std::string_view, 3> subject_pieces(const Part& part, std::string_view record_name) const;

  const std::string_view topic_;
  const KnownSchemas& known_;
  const bool decodes_;
  Part key_;
  Part value_;
  bool has_accepted_all_ = true;
  BytesBuffer joined_;  // message indexes from a header, and the payload
};

}  // namespace ottla
