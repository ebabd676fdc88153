#include "cluster/schema/codec.h"

#include "cluster/schema/formats.h"
#include "core/foundation/model/limits/registry.h"

namespace ottla {

namespace {

Result<CodecPtr, std::string> parse_within(SchemaType type, std::string_view text,
                                           std::span<const ResolvedReference> references, SchemaBudget& budget) {
  if (text.size() > limits::kSchemaSizeMax) {
    return Failure("the schema has " + std::to_string(text.size()) + " bytes; expects at most " +
                   std::to_string(limits::kSchemaSizeMax));
  }
  for (const ResolvedReference& reference : references) {
    if (reference.schema->type() == type) continue;
    return Failure("the reference " + reference.name + " is of type " +
                   std::string(schema_type_name(reference.schema->type())) + "; expects " +
                   std::string(schema_type_name(type)));
  }
  constexpr size_t kEmptySchemaSize = 3072;
  budget.keep(kEmptySchemaSize);
  if (type == SchemaType::avro) return avro::parse(text, references, budget);
  return type == SchemaType::json ? json_schema::parse(text, references, budget)
                                  : protobuf::parse(text, references, budget);
}

}  // namespace

Result<CodecPtr, std::string> parse_schema(SchemaType type, std::string_view text,
                                           std::span<const ResolvedReference> references) {
  SchemaBudget unlimited;
  return parse_within(type, text, references, unlimited);
}

const SchemaParser& schema_parser() {
  struct AllFormats final : SchemaParser {
    [[nodiscard]] Result<SchemaPtr, std::string> parse(SchemaType type, std::string_view text,
                                                       std::span<const ResolvedReference> references,
                                                       SchemaBudget& budget) const override {
      OTTLA_TRY(SchemaPtr schema, parse_within(type, text, references, budget));
      return schema;
    }
  };
  static const AllFormats* const parser = new AllFormats();  // threads may use it while the process exits
  return *parser;
}

}  // namespace ottla
