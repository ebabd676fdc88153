// The interface between the registry and a schema format. cluster/schema implements Avro, Protobuf and JSON Schema, and
// the simulator has a toy format.
//
// A schema is immutable, and any thread may use it. All functions depend only on their arguments. Their time and their
// recursion are bounded (limits/), whatever the input. A broker also passes a budget, which bounds the total work of
// several calls.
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

// Returns the type's name as the REST API spells it.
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
  // Returns the text that the registry stores. Parsing that text gives the same canonical text again.
  [[nodiscard]] virtual std::string canonical_text() const = 0;
  // Returns the text that the registry stores for a request with `normalize=true`.
  [[nodiscard]] virtual std::string normalized_text() const = 0;
  // Returns a string that is equal for two equivalent schemas of one type, including their references. The string is
  // only compared, and never stored.
  [[nodiscard]] virtual std::string meaning() const = 0;
  // Returns the text for `format=serialized`, which is Protobuf's FileDescriptorProto in base64. Other schema types
  // return nothing.
  [[nodiscard]] virtual std::optional<std::string> serialized_text() const { return std::nullopt; }
  // Describes what a strict parser would refuse, such as an Avro default of the wrong type, or returns an empty string.
  // Such schemas are in wide use. As with Confluent's registry, only a registration with `normalize` refuses them.
  [[nodiscard]] virtual std::string flaw() const { return {}; }

  // Returns the reasons why this schema cannot read all data of `writer`, which has the same schema type. Each message
  // names the field and the fix. The result is empty if the schemas are compatible.
  [[nodiscard]] virtual std::vector<std::string> incompatibilities(const Schema& writer,
                                                                   SchemaBudget& budget) const = 0;
  [[nodiscard]] std::vector<std::string> incompatibilities(const Schema& writer) const {
    SchemaBudget unlimited;
    return incompatibilities(writer, unlimited);
  }

  // A payload is a record's key or value without its magic byte and schema id. A Protobuf payload begins with the
  // message indexes.
  //
  // Returns the name that RecordNameStrategy uses: the name of the Avro record or the Protobuf message, or the JSON
  // Schema's title. The name is empty if there is none, and is valid as long as the schema.
  [[nodiscard]] virtual std::string_view record_name(BytesView payload) const = 0;
  // Checks that the payload is one value of this schema, with no bytes left over. The error names the field.
  [[nodiscard]] virtual Result<void, std::string> validate(BytesView payload, SchemaBudget& budget) const = 0;
  [[nodiscard]] Result<void, std::string> validate(BytesView payload) const {
    SchemaBudget unlimited;
    return validate(payload, unlimited);
  }
  // Returns why validate() refuses every payload, such as a pattern that cannot be run. Returns an empty string if
  // validation works.
  [[nodiscard]] virtual std::string why_not_validating() const { return {}; }
};

using SchemaPtr = std::shared_ptr<const Schema>;

struct ResolvedReference {
  // The name is an Avro type, the path of a Protobuf import, or the URL in a $ref.
  std::string name;
  SchemaPtr schema;
};

class SchemaParser {
 public:
  virtual ~SchemaParser() = default;
  // Parses a schema. An error says what is wrong and where, and what would be right. A Protobuf text may be a
  // FileDescriptorProto in base64. The schema keeps what it needs of the references. Its own memory is added to the
  // budget's kept_size(), including the most that its patterns may cache later.
  [[nodiscard]] virtual Result<SchemaPtr, std::string> parse(SchemaType type, std::string_view text,
                                                             std::span<const ResolvedReference> references,
                                                             SchemaBudget& budget) const = 0;
  // Returns true if short texts are so quick to parse and to compare that the event loop may do it. No real format is
  // that quick, because a few patterns or nested defaults can take seconds.
  [[nodiscard]] virtual bool is_quick_for_short_texts() const { return false; }
};

}  // namespace ottla
