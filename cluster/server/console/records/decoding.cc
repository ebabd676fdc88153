#include "cluster/server/console/records/decoding.h"

#include <algorithm>

#include "core/foundation/base/hex.h"
#include "core/foundation/base/utf8.h"
#include "core/foundation/model/limits/console.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::console {
namespace {

constexpr Duration kSchemaLookupTimeout = Duration::from_s(2);

bool is_control(uint8_t byte) { return byte < 0x20 && byte != '\t' && byte != '\n' && byte != '\r'; }

// As Kafka's IntegerSerializer and LongSerializer write it. Four or eight letters are a text.
std::optional<int64_t> integer_of(BytesView bytes) {
  if (bytes.size() != 4 && bytes.size() != 8) return std::nullopt;
  if (std::ranges::none_of(bytes, is_control) && is_utf8(bytes.text())) return std::nullopt;
  uint64_t bits = 0;
  for (const uint8_t byte : bytes) bits = bits << 8 | byte;
  return bytes.size() == 4 ? int64_t{static_cast<int32_t>(bits)} : static_cast<int64_t>(bits);
}

std::optional<BytesView> bytes_of(const RecordView& record, RecordDecoder::Part part) {
  return part == RecordDecoder::Part::key ? record.key() : record.value();
}

std::optional<BytesView> schema_header_of(const RecordView& record, RecordDecoder::Part part) {
  const std::string_view name = part == RecordDecoder::Part::key ? kKeySchemaHeader : kValueSchemaHeader;
  std::optional<BytesView> last;
  for (const HeaderView header : record.headers()) {
    if (header.key.text() == name) last = header.value;
  }
  return last;
}

}  // namespace

void RecordDecoder::count_output(std::string_view text, size_t base64_size) {
  constexpr size_t kMembersSize = 100;
  const size_t high_size = is_utf8(text) ? 1 : 3;
  output_size_ += kMembersSize + base64_size / 3 * 4;
  for (const uint8_t byte : BytesView::of(text))
    output_size_ += is_control(byte) ? 6 : byte < 0x20 || byte == '"' || byte == '\\' ? 2 : byte < 0x80 ? 1 : high_size;
  if (output_size_ > call_.budget().result_size_max) throw LimitError("the records", call_.budget().result_size_max);
}

// The members of a key or value.
void RecordDecoder::write_text(std::string_view format, std::string_view text, BytesView bytes, bool is_full,
                               JsonWriter& json) {
  size_t size = is_full ? text.size() : std::min(text.size(), limits::kConsolePreviewSizeMax);
  while (size > 0 && size < text.size() && (text[size] & 0xC0) == 0x80) --size;  // no character is cut in two
  count_output(text.substr(0, size), is_full ? bytes.size() : 0);
  json.key("format"), json.string(format);
  json.key("text"), json.string(text.substr(0, size));
  json.key("size"), json.number(bytes.size());
  if (size < text.size()) json.key("cut"), json.boolean(true);
  if (is_full) json.key("base64"), json.base64(bytes);
}

void RecordDecoder::write_hex(BytesView bytes, bool is_full, JsonWriter& json) {
  const BytesView shown = is_full ? bytes : bytes.first(std::min(bytes.size(), limits::kConsolePreviewSizeMax));
  write_text("hex", hex_encode(shown), bytes, is_full, json);
}

void RecordDecoder::write_without_schema(BytesView bytes, bool is_full, JsonWriter& json) {
  const std::string_view text = bytes.text();
  if (const auto integer = integer_of(bytes))
    return write_text("integer", std::to_string(*integer), bytes, is_full, json);
  if (!is_utf8(text) || (!text.empty() && is_control(bytes[0]))) return write_hex(bytes, is_full, json);
  // The parser would also take a byte order mark, and stop at a zero.
  const bool is_json =
      (text.starts_with('{') || text.starts_with('[')) && text.find('\0') == text.npos && check_json(text).ok();
  write_text(is_json ? "json" : "text", text, bytes, is_full, json);
}

RecordDecoder::RecordDecoder(Call& call, const std::string& topic)
    : call_(call),
      key_{
          Deserializer(call.registry(), {.subject = topic + "-key", .json_size_base = call.budget().decoded_size_max})},
      value_{Deserializer(call.registry(),
                          {.subject = topic + "-value", .json_size_base = call.budget().decoded_size_max})} {}

bool RecordDecoder::decode(const RecordView& record, Part part, std::string& why) {
  was_too_large_ = false;
  const BytesView bytes = *bytes_of(record, part);
  const std::optional<BytesView> header = schema_header_of(record, part);
  const auto frame = read_schema_frame(bytes, header);
  if (!frame || (!frame->guid && frame->id <= 0)) return false;
  if (!has_registry_) {
    const auto known = call_.registry()->may_have_schemas(monotonic_now() + kSchemaLookupTimeout);
    has_registry_ = known.ok() && *known;
    if (!known.ok()) registry_error_ = known.error().text;
  }
  if (!*has_registry_) {
    why = registry_error_.empty() ? "it seems to name a schema, but no schema registry is known, or it is empty"
                                  : registry_error_;
    return false;
  }
  if (bytes.size() > call_.budget().decoded_size_max) {
    why = "it has more than the " + std::to_string(call_.budget().decoded_size_max) + " bytes that the console decodes";
    was_too_large_ = true;
    return false;
  }
  Side& side = side_of(part);
  side.text.clear();
  // After a failure of the registry only its cache is asked, or each record would wait.
  const Instant deadline =
      registry_error_.empty() ? std::min(call_.deadline(), monotonic_now() + kSchemaLookupTimeout) : Instant();
  const auto decoded = side.deserializer.to_json(bytes, header, side.text, deadline);
  call_.work_size += decoded.ok() ? side.text.size() : call_.budget().decoded_size_max;
  if (decoded.ok()) return true;
  was_too_large_ = side.deserializer.was_too_large() || decoded.error().code == ErrorCode::policy_violation;
  const bool is_bad_record = decoded.error().code == ErrorCode::invalid_record;
  if (!is_bad_record && registry_error_.empty()) registry_error_ = decoded.error().text;
  why = is_bad_record ? decoded.error().text : registry_error_;
  return false;
}

std::optional<std::string_view> RecordDecoder::text_of(const RecordView& record, Part part) {
  const std::optional<BytesView> bytes = bytes_of(record, part);
  if (!bytes) return std::nullopt;
  std::string why;
  if (decode(record, part, why)) return side_of(part).text;
  if (was_too_large_)
    throw LimitError(Limit::job_memory, "a record cannot be searched: " + why + ". Use `ottla consume`");
  if (const auto integer = integer_of(*bytes)) return side_of(part).text = std::to_string(*integer);
  return bytes->text();
}

void RecordDecoder::write(const RecordView& record, Part part, bool is_full, JsonWriter& json) {
  const std::optional<BytesView> bytes = bytes_of(record, part);
  if (!bytes) return json.null();
  json.begin_object();
  if (std::string why; decode(record, part, why)) {
    write_text("schema", side_of(part).text, *bytes, is_full, json);
    const auto frame = read_schema_frame(*bytes, schema_header_of(record, part));
    if (!frame->guid) json.key("schemaId"), json.number(frame->id);
    if (const auto& message = side_of(part).deserializer.last_message(); !message.empty())
      count_output(message, 0), json.key("message"), json.string(message);
  } else {
    // A long integer begins with a zero, too. It may also be a short value whose schema is gone, so it keeps the reason.
    why.empty() || integer_of(*bytes) ? write_without_schema(*bytes, is_full, json) : write_hex(*bytes, is_full, json);
    if (!why.empty() && (has_registry_.value_or(false) || !integer_of(*bytes)))
      count_output(why, 0), json.key("reason"), json.string(why);
    if (was_too_large_) json.key("tooLarge"), json.boolean(true);
  }
  json.end_object();
}

void RecordDecoder::write_plain(std::optional<BytesView> bytes, bool is_full, JsonWriter& json) {
  if (!bytes) return json.null();
  json.begin_object(), write_without_schema(*bytes, is_full, json), json.end_object();
}

}  // namespace ottla::console
