// What the registry knows of a schema format. cluster/schema implements Avro, Protobuf and JSON Schema, and the
// simulator has a toy format.
//
// A schema is immutable, and any thread may use it. All functions depend only on their arguments. Their time and their
// recursion are bounded (limits.h), whatever the input. A broker also gives them a budget, which bounds their sum.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/coordinators/registry/schema_budget.h"
#include "core/foundation/base/bytes.h"
#include "core/foundation/base/result.h"

namespace ottla {

enum class SchemaType : uint8_t { avro, json, protobuf };

// As the REST API spells it.
constexpr std::string_view schema_type_name(SchemaType type) {
  return type == SchemaType::avro ? "AVRO" : type == SchemaType::json ? "JSON" : "PROTOBUF";
}
constexpr std::optional<SchemaType> find_schema_type(std::string_view name) {
  for (const SchemaType type : {SchemaType::avro, SchemaType::json, SchemaType::protobuf}) {
    if (schema_type_name(type) == name) return type;
  }
  return std::nullopt;
}

class Schema {
 public:
  virtual ~Schema() = default;

  [[nodiscard]] virtual SchemaType type() const = 0;
  // The text that the registry stores. Parsing it gives the same text again.
  [[nodiscard]] virtual std::string canonical_text() const = 0;
  // The text that `normalize=true` stores.
  [[nodiscard]] virtual std::string normalized_text() const = 0;
  // Equal for two schemas of one type that mean the same, references included. It is only compared, never stored.
  [[nodiscard]] virtual std::string meaning() const = 0;
  // For `format=serialized`: Protobuf's FileDescriptorProto in base64. Nothing for other types.
  [[nodiscard]] virtual std::optional<std::string> serialized_text() const { return std::nullopt; }
  // What a strict parser would refuse, such as an Avro default of the wrong type; empty if nothing. Such schemas are in
  // wide use. As with Confluent's registry, only a registration with `normalize` refuses them.
  [[nodiscard]] virtual std::string flaw() const { return {}; }

  // Why this schema cannot read what `writer`, which has the same type, may write. Each message names the field and the
  // cure. Empty: it can.
  [[nodiscard]] virtual std::vector<std::string> incompatibilities(const Schema& writer,
                                                                   SchemaBudget& budget) const = 0;
  [[nodiscard]] std::vector<std::string> incompatibilities(const Schema& writer) const {
    SchemaBudget unlimited;
    return incompatibilities(writer, unlimited);
  }

  // A payload is a record's key or value without its magic byte and its id. With Protobuf it begins with the message
  // indexes.
  // The name for RecordNameStrategy: of the Avro record or the Protobuf message, or the JSON Schema's title. Empty if
  // there is none. It is valid as long as the schema.
  [[nodiscard]] virtual std::string_view record_name(BytesView payload) const = 0;
  // Checks that the payload is one value of this schema, with no bytes left over. The error names the field.
  [[nodiscard]] virtual Result<void, std::string> validate(BytesView payload, SchemaBudget& budget) const = 0;
  [[nodiscard]] Result<void, std::string> validate(BytesView payload) const {
    SchemaBudget unlimited;
    return validate(payload, unlimited);
  }
  // Why validate() refuses every payload, such as a pattern that cannot be run. Empty if it works.
  [[nodiscard]] virtual std::string why_not_validating() const { return {}; }
};

using SchemaPtr = std::shared_ptr<const Schema>;

struct ResolvedReference {
  std::string name;  // an Avro type, the path of a Protobuf import, or the URL in a $ref
  SchemaPtr schema;  // it has its own references
};

class SchemaParser {
 public:
  virtual ~SchemaParser() = default;
  // The error says what is wrong and where, and what would be right. A Protobuf text may be a FileDescriptorProto in
  // base64. The result keeps what it needs of the references. What it holds beyond them is added to the
  // budget's kept_size(), with the most that its patterns may cache later.
  [[nodiscard]] virtual Result<SchemaPtr, std::string> parse(SchemaType type, std::string_view text,
                                                             std::span<const ResolvedReference> references,
                                                             SchemaBudget& budget) const = 0;
  // True if short texts are quick to parse and to compare, so that the event loop may do it. No real format is like
  // that: a few patterns, or defaults within defaults, take up to seconds.
  [[nodiscard]] virtual bool is_quick_for_short_texts() const { return false; }
};

}  // namespace ottla
