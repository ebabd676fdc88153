// The input's lines are a writer's schema, a reader's schema, and payloads. The reader may refer to the writer as "w".
// A reader that is called compatible must not refuse what the writer accepts.
#include <algorithm>

#include "cluster/schema/codec.h"
#include "cluster/schema/json_sink.h"
#include "core/foundation/base/assert.h"

namespace ottla {
namespace {

std::string_view take_line(std::string_view& rest) {
  const std::string_view line = rest.substr(0, rest.find('\n'));
  rest.remove_prefix(std::min(line.size() + 1, rest.size()));
  return line;
}

CodecPtr parse_checked(std::string_view text, std::span<const ResolvedReference> references) {
  const auto schema = parse_schema(SchemaType::json, text, references);
  if (!schema.ok()) return nullptr;
  const auto again = parse_schema(SchemaType::json, (*schema)->canonical_text(), references);
  OTTLA_ASSERT(again.ok(), again.error());
  OTTLA_ASSERT((*again)->canonical_text() == (*schema)->canonical_text());
  OTTLA_ASSERT((*again)->meaning() == (*schema)->meaning());
  OTTLA_ASSERT((*again)->incompatibilities(**schema).empty());
  return *schema;
}

void decode(const Codec& schema, BytesView payload) {
  const auto type = schema.data_type({});
  if (!type.ok()) return;
  std::string json;
  JsonSink sink;
  sink.begin(**type, json);
  if (schema.decoder(schema, {}).value()->decode(payload, sink).ok()) OTTLA_ASSERT(sink.is_done());
}

// The other errors of validation say that it gave up.
bool is_refusal(const Result<void, std::string>& result) { return !result.ok() && result.error().starts_with('$'); }

void run(std::string_view rest) {
  const CodecPtr writer = parse_checked(take_line(rest), {});
  if (writer == nullptr) return;
  const ResolvedReference references[] = {{"w", writer}};
  CodecPtr reader = parse_checked(take_line(rest), references);
  if (reader == nullptr) reader = writer;
  const bool is_compatible = reader->incompatibilities(*writer).empty();
  for (int count = 0; count < 8 && !rest.empty(); ++count) {
    const BytesView payload = BytesView::of(take_line(rest));
    const bool is_written = writer->validate(payload).ok();
    const bool is_refused = is_refusal(reader->validate(payload));
    OTTLA_ASSERT(!(is_compatible && is_written && is_refused), payload.text());
    decode(*reader, payload);
  }
}

}  // namespace
}  // namespace ottla

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  ottla::run({reinterpret_cast<const char*>(data), size});
  return 0;
}
