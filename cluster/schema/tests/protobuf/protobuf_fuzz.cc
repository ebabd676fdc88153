// An input is a schema, a zero byte and a payload. If it begins with a line feed, as a descriptor does, all of it is a
// FileDescriptorProto. Each form of a schema must parse again and mean the same, and a value must survive being encoded
// and decoded.
#include "cluster/schema/codec.h"
#include "cluster/schema/json_sink.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/model/limits/registry.h"

namespace ottla {
namespace {

void try_form(const Codec& schema, const std::string& text) {
  if (text.size() > limits::kSchemaSizeMax) return;
  const auto again = parse_schema(SchemaType::protobuf, text);
  OTTLA_ASSERT(again.ok(), again.error(), text);
  OTTLA_ASSERT((*again)->meaning() == schema.meaning(), (*again)->meaning(), schema.meaning());
}

std::optional<JsonValue> decoded(const Codec& schema, std::string_view message, BytesView payload) {
  std::string json;
  JsonSink sink;
  sink.begin(*schema.data_type(message).value(), json);
  if (!schema.decoder(schema, message).value()->decode(payload, sink).ok()) return std::nullopt;
  OTTLA_ASSERT(sink.is_done());
  return parse_json(json, {.value_count_max = SIZE_MAX}).value();
}

void try_payload(const Codec& schema, BytesView payload) {
  const bool is_valid = schema.validate(payload).ok();
  const std::string_view message = schema.record_name(payload);
  if (message.empty() || !schema.data_type(message).ok()) return;
  const std::optional<JsonValue> value = decoded(schema, message, payload);
  if (!value.has_value() || !is_valid) return;
  BytesBuffer encoded;
  const auto result = schema.encode(*value, message, encoded);
  OTTLA_ASSERT(result.ok(), result.error());
  OTTLA_ASSERT(schema.validate(encoded.view()).ok());
  OTTLA_ASSERT(decoded(schema, message, encoded.view()).value().dump() == value->dump());
}

void try_input(BytesView input) {
  const size_t end = std::min(input.text().find('\0'), input.size());
  const bool is_descriptor = input.text().starts_with('\n');
  const std::string text = is_descriptor ? base64_encode(input) : std::string(input.text().substr(0, end));
  const auto parsed = parse_schema(SchemaType::protobuf, text);
  if (!parsed.ok()) return;
  const Codec& schema = **parsed;
  const std::string canonical = schema.canonical_text();
  OTTLA_ASSERT(parse_schema(SchemaType::protobuf, canonical).value()->canonical_text() == canonical, canonical);
  try_form(schema, schema.normalized_text());
  try_form(schema, schema.serialized_text().value());
  OTTLA_ASSERT(schema.incompatibilities(schema).empty());
  if (end < input.size()) try_payload(schema, input.from(end + 1));
}

}  // namespace
}  // namespace ottla

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ottla::try_input({data, size});
  return 0;
}
