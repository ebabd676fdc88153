#include "cluster/clients/records/serdes.h"

#include <utility>
#include <vector>

#include "core/coordinators/registry/guid.h"
#include "core/foundation/base/json_writer.h"
#include "core/foundation/model/limits/schema_clients.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

// So long an unknown id is not looked up again. Otherwise each record of a batch would cost a request.
constexpr Duration kUnknownSchemaAge = Duration::from_s(1);

constexpr std::string_view kDataKindNames[] = {
    "null",  "boolean", "int32", "int64", "uint32",    "uint64", "float32", "float64", "string", "uuid", "enumeration",
    "bytes", "decimal", "date",  "time",  "timestamp", "list",   "map",     "record",  "choice", "json"};
static_assert(std::size(kDataKindNames) == static_cast<size_t>(DataType::Kind::json) + 1);

Failure<ClientError> invalid_record(std::string why) {
  return Failure(ClientError{ErrorCode::invalid_record, std::move(why)});
}

}  // namespace

Result<void, ClientError> serialize(const ClientSchema& schema, std::string_view message, std::string_view json,
                                    BytesBuffer& out, const JsonOptions& options) {
  if (schema.id < 0) {
    return Failure(ClientError{ErrorCode::invalid_argument, "the schema has no id; register it, or look it up"});
  }
  const auto value = parse_json(json, options);
  if (!value.ok()) return invalid_record("is not JSON: " + value.error());
  const size_t start = out.size();
  out.append(uint8_t{0});
  for (const int shift : {24, 16, 8, 0}) out.append(static_cast<uint8_t>(schema.id >> shift));
  const auto encoded = schema.codec->encode(*value, message, out);
  if (encoded.ok()) return {};
  out.resize(start);
  return invalid_record(encoded.error());
}

std::string describe_type(const DataType& type) {
  using enum DataType::Kind;
  std::vector<const DataType*> types{&type};
  std::map<const DataType*, size_t> indexes{{&type, 0}};
  std::string text;
  JsonWriter out(text);
  out.begin_array();
  for (size_t at = 0; at < types.size(); ++at) {
    const DataType& current = *types[at];
    out.begin_object();
    out.key("kind"), out.string(kDataKindNames[static_cast<size_t>(current.kind)]);
    if (!current.name.empty()) out.key("name"), out.string(current.name);
    if (current.kind == decimal) out.key("precision"), out.number(current.precision);
    if (current.kind == decimal || current.kind == time || current.kind == timestamp)
      out.key("scale"), out.number(current.scale);
    if (current.kind == timestamp) out.key("local"), out.boolean(current.is_local);
    if (current.kind == choice) out.key("ambiguous"), out.boolean(is_ambiguous(current));
    if (current.kind == list || current.kind == map || current.kind == record || current.kind == choice) {
      out.key("children"), out.begin_array();
      for (const DataType::Child& child : current.children) {
        const auto [place, is_new] = indexes.emplace(child.type, types.size());
        if (is_new) types.push_back(child.type);
        out.begin_object();
        out.key("name"), out.string(child.name);
        out.key("type"), out.number(place->second);
        out.end_object();
      }
      out.end_array();
    }
    out.end_object();
  }
  out.end_array();
  return text;
}

std::optional<BytesView> schema_header(const RecordColumns& records, size_t index, bool of_key) {
  const std::string_view name = of_key ? kKeySchemaHeader : kValueSchemaHeader;
  for (int64_t at = records.header_bounds[index + 1]; at-- > records.header_bounds[index];) {
    if (records.header_names.cell(static_cast<size_t>(at)) != name) continue;
    const auto value = records.header_values.cell(static_cast<size_t>(at));
    return value ? std::optional(BytesView::of(*value)) : std::nullopt;
  }
  return std::nullopt;
}

Deserializer::Deserializer(std::shared_ptr<RegistryClient> registry, Options options)
    : registry_(std::move(registry)), options_(std::move(options)) {}

Failure<ClientError> Deserializer::bad_record(std::string_view why) const {
  const std::string name =
      last_key_.second ? registry::guid_text(*last_key_.second) : "id " + std::to_string(last_key_.first);
  return invalid_record("schema " + name + ": " + std::string(why));
}

Result<void, ClientError> Deserializer::load_writer(const WriterKey& key, Instant deadline) {
  auto known = writers_.find(key);
  if (known == writers_.end() || (known->second.schema == nullptr && monotonic_now() >= known->second.retry_at)) {
    auto found = key.second ? registry_->by_guid(*key.second, deadline)
                            : registry_->by_id(options_.subject, key.first, deadline);
    Writer writer;
    if (found.ok()) {
      writer.schema = std::move(*found);
    } else if (found.error().code == ErrorCode::resource_not_found ||
               found.error().code == ErrorCode::invalid_argument) {
      writer.error = found.error().text;
      writer.retry_at = monotonic_now() + kUnknownSchemaAge;
    } else {
      return Failure(std::move(found).error());
    }
    const uint64_t evicted_count = registry_->evicted_count();
    if (std::exchange(evicted_count_, evicted_count) != evicted_count || writers_.size() >= limits::kClientSchemasMax)
      writers_.clear();
    known = writers_.insert_or_assign(key, std::move(writer)).first;
  }
  last_key_ = key;
  last_ = &known->second;
  if (last_->schema == nullptr) return bad_record(last_->error);
  return {};
}

Result<BytesView, ClientError> Deserializer::select_writer(BytesView bytes, std::optional<BytesView> header,
                                                           Instant deadline) {
  last_message_ = {};
  was_too_large_ = false;
  const auto framed = read_schema_frame(bytes, header);
  if (!framed) {
    return invalid_record(header ? "its header names no schema; expects the byte 1 followed by a GUID"
                                 : "it names no schema; expects a leading zero byte followed by a four-byte id");
  }
  const WriterKey key(framed->id, framed->guid);
  if (last_ == nullptr || key != last_key_ || last_->schema == nullptr) OTTLA_TRY_DONE(load_writer(key, deadline));
  const SchemaType type = last_->schema->definition.type;
  if (options_.reader != nullptr && options_.reader->definition.type != type) {
    return bad_record("it is of type " + std::string(schema_type_name(type)) + ", but the reader schema is " +
                      std::string(schema_type_name(options_.reader->definition.type)));
  }
  if (framed->indexes.empty() || type != SchemaType::protobuf) return framed->payload;
  joined_.clear();
  joined_.append(framed->indexes);
  joined_.append(framed->payload);
  return joined_.view();
}

Deserializer::Plan Deserializer::make_plan(const Codec& writer, std::string_view message) const {
  const Codec& reader = options_.reader != nullptr ? *options_.reader->codec : writer;
  const auto type = reader.data_type(message);
  if (!type.ok()) return {.error = type.error()};
  auto decoder = reader.decoder(writer, message);
  if (!decoder.ok()) return {.error = decoder.error()};
  return {.decoder = std::move(*decoder), .type = *type};
}

Result<Deserializer::Plan*, ClientError> Deserializer::find_plan(BytesView payload) {
  const ClientSchema& writer = *last_->schema;
  // Without a reader, a Protobuf payload chooses its message.
  const bool chooses = options_.reader == nullptr && writer.definition.type == SchemaType::protobuf;
  const std::string_view message = chooses ? writer.codec->record_name(payload) : std::string_view(options_.message);
  auto plan = last_->plans.size() == 1 && !chooses ? last_->plans.begin() : last_->plans.find(message);
  if (plan == last_->plans.end()) plan = last_->plans.emplace(message, make_plan(*writer.codec, message)).first;
  if (plan->second.decoder == nullptr) return bad_record(plan->second.error);
  last_message_ = plan->first;
  return &plan->second;
}

Result<void, ClientError> Deserializer::decode(BytesView bytes, std::optional<BytesView> header, ValueSink& sink,
                                               Instant deadline) {
  OTTLA_TRY(const BytesView payload, select_writer(bytes, header, deadline));
  OTTLA_TRY(Plan* const plan, find_plan(payload));
  const auto decoded = plan->decoder->decode(payload, sink);
  if (!decoded.ok()) return bad_record(decoded.error());
  return {};
}

Result<const std::shared_ptr<const std::string>*, ClientError> Deserializer::to_json(BytesView bytes,
                                                                                     std::optional<BytesView> header,
                                                                                     std::string& out,
                                                                                     Instant deadline) {
  OTTLA_TRY(const BytesView payload, select_writer(bytes, header, deadline));
  if (last_->schema->definition.type == SchemaType::json) {
    std::string_view text = payload.text();
    if (const auto parsed = check_json(text); !parsed.ok()) return bad_record("it is not JSON: " + parsed.error());
    // The parser skips a byte order mark, and stops at a zero.
    if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
    if (text.find('\0') != text.npos) return bad_record("it is not JSON: it has a zero byte");
    out.append(text);
    if (any_json_ == nullptr) any_json_ = std::make_shared<std::string>(describe_type({.kind = DataType::Kind::json}));
    return &any_json_;
  }
  OTTLA_TRY(Plan* const plan, find_plan(payload));
  const size_t start = out.size();
  json_.begin(*plan->type, out, options_.json_size_base + limits::kValueJsonSizePerByte * payload.size());
  if (const auto decoded = plan->decoder->decode(payload, json_); !decoded.ok()) {
    out.resize(start);
    return bad_record(decoded.error());
  }
  if (json_.is_too_large()) {
    was_too_large_ = true;
    out.resize(start);
    return bad_record("it takes more than " + std::to_string(options_.json_size_base >> 20) + " MiB as JSON");
  }
  if (plan->description == nullptr) plan->description = std::make_shared<std::string>(describe_type(*plan->type));
  return &plan->description;
}

}  // namespace ottla
