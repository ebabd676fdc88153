// Lets tests compare the formats with other libraries (bindings-tests/schemas/driver.py). It reads a JSON object from
// each line, and answers with {"ok": ...} or {"error": "..."}.
//
//   a schema   {"type": "AVRO", "schema": "...", "references": [a schema with a "name"]}
//   parse      {"do": "parse", "schema": S}                     its texts
//   check      {"do": "check", "schema": S, "writer": S}        its incompatibilities
//   validate   {"do": "validate", "schema": S, "payload": B}    its record name; B is base64
//   encode     {"do": "encode", "schema": S, "json": "...", "message": ""}            B
//   decode     {"do": "decode", "schema": S, "writer": S, "payload": B, "message": ""}   plain JSON in a string
#include <iostream>

#include "cluster/schema/codec.h"
#include "cluster/schema/json_sink.h"
#include "core/foundation/base/base64.h"

namespace ottla {
namespace {

std::string text_of(const JsonValue& object, std::string_view name) {
  const JsonValue* found = object.find(name);
  return found == nullptr ? "" : found->text();
}

Result<CodecPtr, std::string> parse_described(const JsonValue& described) {
  std::vector<ResolvedReference> references;
  if (const JsonValue* listed = described.find("references")) {
    for (const JsonValue& each : listed->elements()) {
      OTTLA_TRY(CodecPtr schema, parse_described(each));
      references.push_back({text_of(each, "name"), std::move(schema)});
    }
  }
  return parse_schema(find_schema_type(text_of(described, "type")).value(), text_of(described, "schema"), references);
}

Result<JsonValue, std::string> answer(const JsonValue& request) {
  const std::string action = text_of(request, "do");
  const std::string message = text_of(request, "message");
  const Bytes payload = base64_decode(text_of(request, "payload")).value();
  OTTLA_TRY(const CodecPtr schema, parse_described(*request.find("schema")));
  CodecPtr writer = schema;
  if (const JsonValue* described = request.find("writer")) {
    OTTLA_TRY(writer, parse_described(*described));
  }
  if (action == "parse") {
    JsonValue texts = JsonValue::object();
    texts.add("canonical", JsonValue::of_string(schema->canonical_text()));
    texts.add("normalized", JsonValue::of_string(schema->normalized_text()));
    texts.add("meaning", JsonValue::of_string(base64_encode(BytesView::of(schema->meaning()))));
    texts.add("serialized", JsonValue::of_string(schema->serialized_text().value_or("")));
    texts.add("why_not_validating", JsonValue::of_string(schema->why_not_validating()));
    texts.add("flaw", JsonValue::of_string(schema->flaw()));
    return texts;
  }
  if (action == "check") {
    JsonValue messages = JsonValue::array();
    for (const std::string& each : schema->incompatibilities(*writer))
      messages.elements().push_back(JsonValue::of_string(each));
    return messages;
  }
  if (action == "validate") {
    OTTLA_TRY_DONE(schema->validate(payload.view()));
    return JsonValue::of_string(schema->record_name(payload.view()));
  }
  if (action == "encode") {
    OTTLA_TRY(const JsonValue value, parse_json(text_of(request, "json")));
    BytesBuffer out;
    OTTLA_TRY_DONE(schema->encode(value, message, out));
    return JsonValue::of_string(base64_encode(out.view()));
  }
  OTTLA_ASSERT(action == "decode", action);
  OTTLA_TRY(const DataType* type, schema->data_type(message));
  OTTLA_TRY(const auto decoder, schema->decoder(*writer, message));
  std::string json;
  JsonSink sink;
  sink.begin(*type, json);
  OTTLA_TRY_DONE(decoder->decode(payload.view(), sink));
  OTTLA_ASSERT(sink.is_done());
  return JsonValue::of_string(json);
}

}  // namespace
}  // namespace ottla

int main() {
  using ottla::JsonValue;
  for (std::string line; std::getline(std::cin, line);) {
    auto result = ottla::answer(ottla::parse_json(line).value());
    JsonValue response = JsonValue::object();
    result.ok() ? response.add("ok", std::move(*result)) : response.add("error", JsonValue::of_string(result.error()));
    std::cout << response.dump() << std::endl;
  }
}
