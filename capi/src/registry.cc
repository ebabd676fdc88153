#include "capi/src/registry.h"

#include <utility>

#include "capi/src/client.h"
#include "capi/src/options.h"

using ottla::RegistryClient;
using ottla::SchemaDefinition;
using ottla::SchemaType;
using ottla::capi::check_open;
using ottla::capi::deadline_after;

namespace {

static_assert(OTTLA_SCHEMA_AVRO == static_cast<int>(SchemaType::avro) + 1);
static_assert(OTTLA_SCHEMA_JSON == static_cast<int>(SchemaType::json) + 1);
static_assert(OTTLA_SCHEMA_PROTOBUF == static_cast<int>(SchemaType::protobuf) + 1);
static_assert(OTTLA_SCHEMA_VERSION_LATEST == RegistryClient::kLatest);

ottla::Result<SchemaDefinition, ottla::ClientError> read_definition(const char* function, int32_t type,
                                                                    const char* text, const char* references) {
  const auto refuse = [&](const std::string& why) {
    return ottla::Failure(ottla::ClientError{ErrorCode::invalid_argument, function + (": " + why)});
  };
  if (type < OTTLA_SCHEMA_AVRO || type > OTTLA_SCHEMA_PROTOBUF) {
    return refuse("the type is " + std::to_string(type) + "; expects one of OTTLA_SCHEMA_...");
  }
  if (text == nullptr) return refuse("the schema's text is NULL");
  const auto json = ottla::parse_json(references == nullptr ? "[]" : references);
  if (!json.ok()) return refuse("references: " + json.error());
  auto read = SchemaDefinition::references_from_json(*json);
  if (!read.ok()) return refuse(read.error());
  return SchemaDefinition{static_cast<SchemaType>(type - 1), text, std::move(*read)};
}

using FoundSchema = ottla::Result<ottla::ClientSchemaPtr, ottla::ClientError>;

// What all functions do that return a schema.
template <class Find>
ottla_error* return_schema(const char* function, ottla_registry* registry, const char* subject, ottla_schema** schema,
                           Find&& find) {
  if (ottla_error* error = clear_output(schema, function, "the schema")) return error;
  if (ottla_error* error = check_open(registry, function)) return error;
  if (subject == nullptr) return null_argument_error(function, "the subject");
  FoundSchema found = find(*registry->client);
  if (!found.ok()) return fail(found.error());
  *schema = new ottla_schema(std::move(*found));
  return nullptr;
}

}  // namespace

const char* ottla_buffer_data(const ottla_buffer* buffer) noexcept {
  return buffer == nullptr ? "" : buffer->bytes.c_str();
}
size_t ottla_buffer_size(const ottla_buffer* buffer) noexcept { return buffer == nullptr ? 0 : buffer->bytes.size(); }
void ottla_buffer_destroy(ottla_buffer* buffer) noexcept { ottla::capi::destroy(buffer, __func__); }

// --- The registry

ottla_error* ottla_registry_open(ottla_client* client, const ottla_options* options,
                                 ottla_registry** registry) noexcept {
  if (ottla_error* error = clear_output(registry, __func__, "the registry")) return error;
  if (ottla_error* error = client != nullptr ? check(client, __func__) : nullptr) return error;
  ottla::ClientSettings settings = client != nullptr ? client->settings : ottla::ClientSettings();
  if (client == nullptr && options == nullptr) return null_argument_error(__func__, ottla_options::kTypeName);
  if (options != nullptr) {
    if (ottla_error* error = check(options, __func__)) return error;
    for (const auto& [name, value] : options->values.settings) {
      if (const auto set = settings.set(name, value); !set.ok()) return fail(set.error());
    }
  }
  auto opened = RegistryClient::open(settings, client != nullptr ? client->shared : nullptr);
  if (!opened.ok()) return fail(opened.error());
  *registry = new ottla_registry(std::move(*opened));
  return nullptr;
}

ottla_error* ottla_registry_url(ottla_registry* registry, int64_t wait_ms, const char** url) noexcept {
  if (ottla_error* error = clear_output(url, __func__, "the URL")) return error;
  if (ottla_error* error = check_open(registry, __func__)) return error;
  auto found = registry->client->url(deadline_after(wait_ms));
  if (!found.ok()) return fail(found.error());
  const std::lock_guard lock(registry->mutex);
  *url = registry->urls.insert(std::move(*found)).first->c_str();
  return nullptr;
}

ottla_error* ottla_registry_request(ottla_registry* registry, const char* method, const char* target, const char* body,
                                    int64_t wait_ms, int32_t* status, ottla_buffer** response) noexcept {
  if (status != nullptr) *status = 0;
  if (response != nullptr) *response = nullptr;
  if (status == nullptr || response == nullptr) return null_argument_error(__func__, "an output pointer");
  if (ottla_error* error = check_open(registry, __func__)) return error;
  if (method == nullptr) return null_argument_error(__func__, "the method");
  if (target == nullptr) return null_argument_error(__func__, "the target");
  auto received = registry->client->request(method, target, body == nullptr ? "" : body, deadline_after(wait_ms));
  if (!received.ok()) return fail(received.error());
  *status = received->status;
  *response = new ottla_buffer(std::move(received->body));
  return nullptr;
}

ottla_error* ottla_registry_register(ottla_registry* registry, const char* subject, int32_t type, const char* text,
                                     const char* references, int64_t wait_ms, ottla_schema** schema) noexcept {
  const auto definition = read_definition(__func__, type, text, references);
  return return_schema(__func__, registry, subject, schema, [&](RegistryClient& client) -> FoundSchema {
    if (!definition.ok()) return ottla::Failure(definition.error());
    return client.register_schema(subject, *definition, deadline_after(wait_ms));
  });
}

ottla_error* ottla_registry_lookup(ottla_registry* registry, const char* subject, int32_t type, const char* text,
                                   const char* references, int64_t wait_ms, ottla_schema** schema) noexcept {
  const auto definition = read_definition(__func__, type, text, references);
  return return_schema(__func__, registry, subject, schema, [&](RegistryClient& client) -> FoundSchema {
    if (!definition.ok()) return ottla::Failure(definition.error());
    return client.lookup(subject, *definition, deadline_after(wait_ms));
  });
}

ottla_error* ottla_registry_parse(ottla_registry* registry, int32_t type, const char* text, const char* references,
                                  int64_t wait_ms, ottla_schema** schema) noexcept {
  const auto definition = read_definition(__func__, type, text, references);
  return return_schema(__func__, registry, "", schema, [&](RegistryClient& client) -> FoundSchema {
    if (!definition.ok()) return ottla::Failure(definition.error());
    return client.parse("", *definition, deadline_after(wait_ms));
  });
}

ottla_error* ottla_registry_get_version(ottla_registry* registry, const char* subject, int32_t version, int64_t wait_ms,
                                        ottla_schema** schema) noexcept {
  return return_schema(__func__, registry, subject, schema, [&](RegistryClient& client) {
    return client.by_version(subject, version, deadline_after(wait_ms));
  });
}

ottla_error* ottla_registry_get_id(ottla_registry* registry, const char* subject, int32_t id, int64_t wait_ms,
                                   ottla_schema** schema) noexcept {
  if (subject == nullptr) subject = "";
  return return_schema(__func__, registry, subject, schema,
                       [&](RegistryClient& client) { return client.by_id(subject, id, deadline_after(wait_ms)); });
}

ottla_error* ottla_registry_close(ottla_registry* registry) noexcept {
  if (ottla_error* error = check(registry, __func__)) return error;
  registry->client->close();
  return nullptr;
}

void ottla_registry_destroy(ottla_registry* registry) noexcept { ottla::capi::destroy(registry, __func__); }

// --- Schemas

ottla_error* ottla_schema_parse(int32_t type, const char* text, size_t reference_count, const char* const* names,
                                const ottla_schema* const* references, ottla_schema** schema) noexcept {
  if (ottla_error* error = clear_output(schema, __func__, "the schema")) return error;
  auto definition = read_definition(__func__, type, text, nullptr);
  if (!definition.ok()) return fail(definition.error());
  std::vector<ottla::ResolvedReference> resolved;
  for (size_t i = 0; i < reference_count; ++i) {
    if (names == nullptr || names[i] == nullptr) return null_argument_error(__func__, "the name of a reference");
    if (references == nullptr) return null_argument_error(__func__, "the array of references");
    if (ottla_error* error = check(references[i], __func__)) return error;
    resolved.push_back({names[i], references[i]->schema->codec});
  }
  auto codec = ottla::parse_schema(definition->type, definition->text, resolved);
  if (!codec.ok()) return fail(ErrorCode::invalid_argument, "the schema is invalid: " + codec.error());
  *schema = new ottla_schema(
      std::make_shared<const ottla::ClientSchema>(ottla::ClientSchema{std::move(*definition), std::move(*codec)}));
  return nullptr;
}

int32_t ottla_schema_id(const ottla_schema* schema) noexcept { return schema == nullptr ? -1 : schema->schema->id; }
int32_t ottla_schema_version(const ottla_schema* schema) noexcept {
  return schema == nullptr ? -1 : schema->schema->version;
}
int32_t ottla_schema_type(const ottla_schema* schema) noexcept {
  return schema == nullptr ? 0 : static_cast<int32_t>(schema->schema->definition.type) + 1;
}
const char* ottla_schema_text(const ottla_schema* schema) noexcept {
  return schema == nullptr ? "" : schema->schema->definition.text.c_str();
}

ottla_error* ottla_schema_describe(const ottla_schema* schema, const char* message,
                                   ottla_buffer** description) noexcept {
  if (ottla_error* error = clear_output(description, __func__, "the description")) return error;
  if (ottla_error* error = check(schema, __func__)) return error;
  const auto type = schema->schema->codec->data_type(message == nullptr ? "" : message);
  if (!type.ok()) return fail(ErrorCode::invalid_argument, type.error());
  *description = new ottla_buffer(ottla::describe_type(**type));
  return nullptr;
}

ottla_error* ottla_schema_encode(const ottla_schema* schema, const char* message, const char* json, size_t json_size,
                                 ottla_buffer** encoded) noexcept {
  if (ottla_error* error = clear_output(encoded, __func__, "the bytes")) return error;
  if (ottla_error* error = check(schema, __func__)) return error;
  if (json == nullptr) return null_argument_error(__func__, "the value");
  ottla::BytesBuffer bytes(ottla::kSchemaPrefixSize + json_size);
  const auto done = ottla::serialize(*schema->schema, message == nullptr ? "" : message, {json, json_size}, bytes);
  if (!done.ok()) return fail(done.error());
  *encoded = new ottla_buffer(std::string(bytes.view().text()));
  return nullptr;
}

void ottla_schema_destroy(ottla_schema* schema) noexcept { ottla::capi::destroy(schema, __func__); }
