#include "cluster/clients/records/registry_client.h"

#include <utility>

#include "cluster/clients/records/registry_transport.h"
#include "core/coordinators/registry/guid.h"
#include "core/foundation/model/limits/schema_clients.h"
#include "core/foundation/model/settings.h"

namespace ottla {
namespace {

Failure<ClientError> unexpected_response(const std::string& why) {
  return Failure(ClientError{ErrorCode::malformed, "the response did not come from a schema registry: " + why});
}

// A 404 counts as "not found" only with a code that names what is missing. Otherwise a wrong URL would look like a
// registry without subjects.
ErrorCode code_of_refusal(int32_t status, int32_t code) {
  if (status == 401) return ErrorCode::sasl_authentication_failed;
  if (status == 403) return ErrorCode::topic_authorization_failed;
  if (status == 409) return ErrorCode::policy_violation;
  if (RegistryTransport::is_retriable_status(status)) return ErrorCode::timed_out;
  if (status == 404) return code / 100 == 404 ? ErrorCode::resource_not_found : ErrorCode::malformed;
  return status / 100 == 4 && code != 0 ? ErrorCode::invalid_argument : ErrorCode::malformed;
}

std::string version_path(std::string_view subject, int32_t version) {
  return subject_path(subject) + "/versions/" +
         (version == RegistryClient::kLatest ? "latest" : std::to_string(version));
}

}  // namespace

std::string subject_path(std::string_view subject) { return "/subjects/" + percent_encode(subject); }

std::string_view context_prefix(std::string_view subject) {
  if (!subject.starts_with(":.")) return {};
  const size_t colon = subject.find(':', 2);
  return colon == subject.npos ? std::string_view() : subject.substr(0, colon + 1);
}

std::string referenced_subject(std::string_view referrer, std::string_view subject) {
  return std::string(context_prefix(subject).empty() ? context_prefix(referrer) : "").append(subject);
}

std::optional<int32_t> integer_member(const JsonValue& object, std::string_view name) {
  const JsonValue* member = object.find(name);
  const auto number = member == nullptr ? std::nullopt : member->integer();
  if (!number || *number < INT32_MIN || *number > INT32_MAX) return std::nullopt;
  return static_cast<int32_t>(*number);
}

std::optional<std::string_view> text_member(const JsonValue& object, std::string_view name) {
  const JsonValue* member = object.find(name);
  if (member == nullptr || !member->is_string()) return std::nullopt;
  return member->text();
}

// --- Definitions

Result<std::vector<SchemaDefinition::Reference>, std::string> SchemaDefinition::references_from_json(
    const JsonValue& array) {
  const std::string expected = "references: expects an array of objects with name, subject and version";
  if (!array.is_array() && !array.is_null()) return Failure(expected);
  std::vector<Reference> found;
  for (const JsonValue& element : array.elements()) {
    const auto name = text_member(element, "name");
    const auto subject = text_member(element, "subject");
    const auto version = integer_member(element, "version");
    if (!name || !subject || !version) return Failure(expected);
    found.push_back({std::string(*name), std::string(*subject), *version});
  }
  return found;
}

Result<SchemaDefinition, std::string> SchemaDefinition::from_json(const JsonValue& object) {
  const std::string_view type_name = text_member(object, "schemaType").value_or("AVRO");
  const auto known_type = find_schema_type(type_name);
  if (!known_type) return Failure("schemaType is " + std::string(type_name) + "; expects AVRO, JSON or PROTOBUF");
  const auto schema = text_member(object, "schema");
  if (!schema) return Failure(std::string("it has no schema"));
  SchemaDefinition definition{.type = *known_type, .text = std::string(*schema)};
  if (const JsonValue* array = object.find("references")) {
    OTTLA_TRY(definition.references, references_from_json(*array));
  }
  return definition;
}

JsonValue SchemaDefinition::to_json() const {
  JsonValue object = JsonValue::object();
  object.add("schemaType", JsonValue::of_string(schema_type_name(type)));
  object.add("schema", JsonValue::of_string(text));
  JsonValue array = JsonValue::array();
  for (const Reference& reference : references) {
    JsonValue& element = array.elements().emplace_back(JsonValue::object());
    element.add("name", JsonValue::of_string(reference.name));
    element.add("subject", JsonValue::of_string(reference.subject));
    element.add("version", JsonValue::of_integer(reference.version));
  }
  object.add("references", std::move(array));
  return object;
}

// --- Requests

Result<std::shared_ptr<RegistryClient>, ClientError> RegistryClient::open(const ClientSettings& settings,
                                                                          std::shared_ptr<SharedClient> cluster,
                                                                          RegistryClientLimits allowed) {
  auto options = settings.registry();
  if (!options.ok()) return Failure(ClientError{options.error().code, options.error().text});
  std::vector<HttpUrl> urls;
  for (SettingList list(options->urls); const auto url = list.next();) {
    auto parsed = HttpUrl::parse(*url);
    if (!parsed.ok()) return Failure(ClientError{ErrorCode::bad_setting, "schema.registry.url: " + parsed.error()});
    urls.push_back(std::move(*parsed));
  }
  return std::shared_ptr<RegistryClient>(new RegistryClient(std::make_unique<RegistryTransport>(
      std::move(*options), std::move(urls), std::move(cluster), std::move(allowed))));
}

RegistryClient::RegistryClient(std::unique_ptr<RegistryTransport> transport) : transport_(std::move(transport)) {}
RegistryClient::~RegistryClient() = default;

Result<std::string, ClientError> RegistryClient::url(Instant deadline) { return transport_->url(deadline); }
Result<bool, ClientError> RegistryClient::may_have_schemas(Instant deadline) {
  return transport_->may_have_schemas(deadline);
}
void RegistryClient::close() { transport_->close(); }
bool RegistryClient::is_closed() const { return transport_->is_closed(); }

Result<HttpResponse, ClientError> RegistryClient::request(std::string_view method, const std::string& target,
                                                          std::string_view body, Instant deadline) {
  return transport_->send({.method = std::string(method), .target = target, .body = std::string(body)}, deadline);
}

Result<JsonValue, ClientError> RegistryClient::call(std::string_view method, const std::string& target,
                                                    std::string_view body, Instant deadline) {
  OTTLA_TRY(const HttpResponse response, request(method, target, body, deadline));
  auto parsed = parse_json(response.body, {.value_count_max = transport_->allowed().json_values_max});
  if (response.status / 100 == 2) {
    if (!parsed.ok()) return unexpected_response(parsed.error());
    return std::move(*parsed);
  }
  const JsonValue refusal = std::move(parsed).value_or(JsonValue());
  const int32_t code = integer_member(refusal, "error_code").value_or(0);
  const auto message = text_member(refusal, "message");
  return Failure(ClientError{code_of_refusal(response.status, code),
                             message && code != 0
                                 ? std::string(*message) + " (schema registry error " + std::to_string(code) + ")"
                                 : "the schema registry responded to " + std::string(method) + " " + target +
                                       " with HTTP status " + std::to_string(response.status)});
}

// --- Schemas

Result<CodecPtr, ClientError> RegistryClient::resolve(std::string_view subject, const SchemaDefinition& definition,
                                                      size_t depth, Resolution& resolution, Instant deadline) {
  const RegistryClientLimits& allowed = transport_->allowed();
  const auto too_large = [](const std::string& excess) {
    return Failure(ClientError{ErrorCode::policy_violation, "the schema with its references takes " + excess});
  };
  SchemaBudget& budget = resolution.budget;
  if (depth == 0 && allowed.parsed_size_max) budget = SchemaBudget(*allowed.parsed_size_max);
  resolution.text_size += definition.text.size();
  if (allowed.parsed_size_max && resolution.text_size > allowed.schemas_size_max)
    return too_large("more than the " + std::to_string(allowed.schemas_size_max) +
                     " bytes of text that ottla.memory.budget.bytes allows");
  if (depth > limits::kClientReferenceDepthMax || resolution.count++ > limits::kClientReferencesMax ||
      resolution.text_size > allowed.schemas_size_max) {
    return Failure(
        ClientError{ErrorCode::invalid_argument, "the references of the schema form a cycle, or exceed " +
                                                     std::to_string(limits::kClientReferenceDepthMax) + " levels, " +
                                                     std::to_string(limits::kClientReferencesMax) + " schemas or " +
                                                     std::to_string(allowed.schemas_size_max) + " bytes"});
  }
  std::vector<ResolvedReference> resolved;
  for (const SchemaDefinition::Reference& reference : definition.references) {
    const std::string other = referenced_subject(subject, reference.subject);
    CodecPtr& codec = resolution.codecs[{other, reference.version}];
    if (codec == nullptr) {
      OTTLA_TRY(const JsonValue response,
                call("GET", version_path(other, reference.version) + "?deleted=true", "", deadline));
      const auto found = SchemaDefinition::from_json(response);
      if (!found.ok()) return unexpected_response(found.error());
      OTTLA_TRY(codec, resolve(other, *found, depth + 1, resolution, deadline));
    }
    resolved.push_back({reference.name, codec});
  }
  auto parsed = schema_parser().parse(definition.type, definition.text, resolved, budget);
  budget.reset_memory(budget.kept_size());
  if (allowed.parsed_size_max && !budget.has_room(resolution.text_size)) return too_large(budget.excess());
  if (parsed.ok()) return std::static_pointer_cast<const Codec>(*parsed);
  const std::string what = depth == 0 ? "the schema" : "the referenced subject " + std::string(subject);
  return Failure(ClientError{ErrorCode::invalid_argument, what + " is invalid: " + parsed.error()});
}

Result<ClientSchemaPtr, ClientError> RegistryClient::parse(std::string_view subject, SchemaDefinition definition,
                                                           Instant deadline) {
  Resolution resolution;
  OTTLA_TRY(CodecPtr codec, resolve(subject, definition, 0, resolution, deadline));
  return std::make_shared<const ClientSchema>(ClientSchema{std::move(definition), std::move(codec)});
}

ClientSchemaPtr RegistryClient::find_cached(const CacheKey& key) {
  const std::lock_guard lock(mutex_);
  const auto found = cache_.find(key);
  return found == cache_.end() ? nullptr : found->second;
}

Result<ClientSchemaPtr, ClientError> RegistryClient::load(const CacheKey& key, std::string_view subject,
                                                          const JsonValue& response, Instant deadline) {
  auto definition = SchemaDefinition::from_json(response);
  if (!definition.ok()) return unexpected_response(definition.error());
  Resolution resolution;
  OTTLA_TRY(CodecPtr codec,
            resolve(text_member(response, "subject").value_or(subject), *definition, 0, resolution, deadline));
  auto schema =
      std::make_shared<const ClientSchema>(ClientSchema{std::move(*definition), std::move(codec), key.second});
  const RegistryClientLimits& allowed = transport_->allowed();
  const size_t size = resolution.text_size + (allowed.parsed_size_max ? resolution.budget.kept_size() : 0);
  const std::lock_guard lock(mutex_);
  if (cache_.insert_or_assign(key, schema).second) {
    cached_.emplace_back(key, size);
    cached_size_ += size;
  }
  while (cached_.size() > limits::kClientSchemasMax ||
         cached_size_ > allowed.parsed_size_max.value_or(allowed.schemas_size_max)) {
    cache_.erase(cached_.front().first);
    cached_size_ -= cached_.front().second;
    cached_.pop_front();
    ++evicted_count_;
  }
  return schema;
}

Result<ClientSchemaPtr, ClientError> RegistryClient::load_version(std::string_view subject, const JsonValue& response,
                                                                  Instant deadline) {
  const auto id = integer_member(response, "id");
  if (!id || *id < 0) return unexpected_response("it has no id");
  // Records are encoded by the text that the registry has, because their readers get that one.
  const auto text = text_member(response, "schema");
  ClientSchemaPtr schema = find_cached({std::string(subject), *id});
  if (!text) {
    OTTLA_TRY(schema, by_id(subject, *id, deadline));
  } else if (schema == nullptr || schema->definition.text != *text) {
    OTTLA_TRY(schema, load({std::string(subject), *id}, subject, response, deadline));
  }
  const int32_t version = integer_member(response, "version").value_or(-1);
  return std::make_shared<const ClientSchema>(ClientSchema{schema->definition, schema->codec, *id, version});
}

Result<ClientSchemaPtr, ClientError> RegistryClient::register_schema(std::string_view subject,
                                                                     const SchemaDefinition& definition,
                                                                     Instant deadline) {
  OTTLA_TRY(const JsonValue response,
            call("POST", subject_path(subject) + "/versions", definition.to_json().dump(), deadline));
  return load_version(subject, response, deadline);
}

Result<ClientSchemaPtr, ClientError> RegistryClient::lookup(std::string_view subject,
                                                            const SchemaDefinition& definition, Instant deadline) {
  OTTLA_TRY(const JsonValue response, call("POST", subject_path(subject), definition.to_json().dump(), deadline));
  return load_version(subject, response, deadline);
}

Result<ClientSchemaPtr, ClientError> RegistryClient::by_version(std::string_view subject, int32_t version,
                                                                Instant deadline) {
  OTTLA_TRY(const JsonValue response, call("GET", version_path(subject, version), "", deadline));
  return load_version(subject, response, deadline);
}

Result<ClientSchemaPtr, ClientError> RegistryClient::by_id(std::string_view subject, int32_t id, Instant deadline) {
  if (id < 0) return Failure(ClientError{ErrorCode::resource_not_found, "a schema id cannot be negative"});
  const CacheKey key(subject, id);
  if (ClientSchemaPtr cached = find_cached(key)) return cached;
  const std::string path = "/schemas/ids/" + std::to_string(id);
  auto response = call("GET", subject.empty() ? path : path + "?subject=" + percent_encode(subject), "", deadline);
  // Confluent's server looks only in the subject, but another subject of its context may have the id.
  const std::string_view context = context_prefix(subject);
  if (!response.ok() && response.error().code == ErrorCode::resource_not_found && subject != context) {
    response = call("GET", context.empty() ? path : path + "?subject=" + percent_encode(context), "", deadline);
  }
  if (!response.ok()) return Failure(response.error());
  return load(key, subject, *response, deadline);
}

Result<ClientSchemaPtr, ClientError> RegistryClient::by_guid(const Uuid& guid, Instant deadline) {
  const CacheKey key(registry::guid_text(guid), -1);
  if (ClientSchemaPtr cached = find_cached(key)) return cached;
  const std::string path = "/schemas/guids/" + key.first;
  OTTLA_TRY(const JsonValue response, call("GET", path, "", deadline));
  // References are relative to a context, which a GUID does not name.
  std::string context;
  const JsonValue* references = response.find("references");
  if (references != nullptr && !references->elements().empty() && !text_member(response, "subject")) {
    OTTLA_TRY(const JsonValue ids, call("GET", path + "/ids", "", deadline));
    if (!ids.elements().empty()) context = text_member(ids.elements().front(), "context").value_or(".");
  }
  return load(key, context.size() > 1 ? ":" + context + ":" : "", response, deadline);
}

}  // namespace ottla
