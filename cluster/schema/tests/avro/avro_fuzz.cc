// Parses arbitrary Avro schemas, and decodes arbitrary payloads with them. The stored texts must be stable, the decoder
// must agree with validation, and a decoded value must survive its encoding.
//
// The input is a writer's schema, a line feed, a reader's schema, a line feed, and a payload. The second schema is also
// tried with the first as its reference, and the payload as JSON.
#include <algorithm>

#include "cluster/schema/codec.h"
#include "cluster/schema/json_sink.h"

namespace {

using namespace ottla;

std::string_view take_line(std::string_view& rest) {
  const std::string_view line = rest.substr(0, rest.find('\n'));
  rest.remove_prefix(std::min(rest.size(), line.size() + 1));
  return line;
}

CodecPtr parsed(std::string_view text, std::span<const ResolvedReference> references = {}) {
  const auto schema = parse_schema(SchemaType::avro, text, references);
  if (!schema.ok()) return nullptr;
  const std::string canonical = (*schema)->canonical_text();
  const auto stored = parse_schema(SchemaType::avro, canonical, references);
  OTTLA_ASSERT(stored.ok(), canonical);
  OTTLA_ASSERT((*stored)->canonical_text() == canonical, canonical);
  const std::string normalized = (*stored)->normalized_text();
  const auto again = parse_schema(SchemaType::avro, normalized, references);
  OTTLA_ASSERT(again.ok(), normalized);
  OTTLA_ASSERT((*again)->normalized_text() == normalized, normalized);
  OTTLA_ASSERT((*again)->meaning() == (*stored)->meaning(), normalized);
  return *schema;
}

std::optional<std::string> decoded(const Codec& reader, const Codec& writer, BytesView payload) {
  const auto decoder = reader.decoder(writer, "");
  if (!decoder.ok()) return std::nullopt;
  std::string json;
  JsonSink sink;
  sink.begin(*reader.data_type("").value(), json);
  if (!(*decoder)->decode(payload, sink).ok()) return std::nullopt;
  OTTLA_ASSERT(sink.is_done());
  OTTLA_ASSERT(&reader != &writer || writer.validate(payload).ok());  // another reader may take a bad string as bytes
  return json;
}

// Returns the value as the decoder writes it.
std::optional<std::string> encoded_and_decoded(const Codec& schema, std::string_view json) {
  const auto value = parse_json(json);
  BytesBuffer payload;
  if (!value.ok() || !schema.encode(*value, "", payload).ok()) return std::nullopt;
  OTTLA_ASSERT(schema.validate(payload.view()).ok(), json);
  return decoded(schema, schema, payload.view());
}

void sort_members(JsonValue& value) {
  std::ranges::sort(value.members(), {}, &JsonValue::Member::name);
  for (JsonValue::Member& member : value.members()) sort_members(member.value);
  for (JsonValue& element : value.elements()) sort_members(element);
}

// Fields come in the writer's order, and a map may repeat a key.
std::string comparable(std::string_view json) {
  JsonValue value = parse_json(json).value();
  sort_members(value);
  return value.dump();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view rest = BytesView(data, size).text();
  const CodecPtr writer = parsed(take_line(rest));
  if (writer == nullptr) return 0;
  const std::string_view second = take_line(rest);
  const ResolvedReference references[] = {{"first", writer}};
  const BytesView payload = BytesView::of(rest);
  (void)writer->record_name(payload);
  (void)writer->validate(payload).ok();
  (void)encoded_and_decoded(*writer, rest);
  for (const CodecPtr& reader : {writer, parsed(second), parsed(second, references)}) {
    if (reader == nullptr) continue;
    (void)reader->incompatibilities(*writer);
    const std::optional<std::string> json = decoded(*reader, *writer, payload);
    const std::optional<std::string> once = json ? encoded_and_decoded(*reader, *json) : std::nullopt;
    if (once) OTTLA_ASSERT(comparable(*json) == comparable(*once), *json, *once);
  }
  return 0;
}
