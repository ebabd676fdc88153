// A client of a schema registry with Confluent's REST API. Its calls block, and any thread may make them.
//
// A call tries the registry's URLs in turn, and retries what may succeed later until its deadline. If the deadline has
// passed already, it answers from the cache or fails with timed_out, and sends nothing.
//
// Errors: resource_not_found (404), policy_violation (409), invalid_argument (other refusals, and schemas that do not
// parse), sasl_authentication_failed (401), topic_authorization_failed (403), timed_out, malformed (the response is not
// a registry's), invalid_state (no registry is known), and closed.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/clients/records/shared_client.h"
#include "cluster/schema/codec.h"
#include "core/client/client_settings.h"
#include "core/foundation/base/uuid.h"
#include "core/foundation/http/message.h"
#include "core/foundation/json/json.h"
#include "core/foundation/model/limits/http.h"
#include "core/foundation/model/limits/json.h"
#include "core/foundation/model/limits/schema_clients.h"

namespace ottla {

class RegistryTransport;

// A schema as the REST API has it.
struct SchemaDefinition {
  struct Reference {
    std::string name;
    std::string subject;
    int32_t version = 0;
  };

  SchemaType type = SchemaType::avro;
  std::string text{};
  std::vector<Reference> references{};

  // From an object with the members schemaType, schema and references.
  static Result<SchemaDefinition, std::string> from_json(const JsonValue& object);
  static Result<std::vector<Reference>, std::string> references_from_json(const JsonValue& array);
  [[nodiscard]] JsonValue to_json() const;
};

struct ClientSchema {
  SchemaDefinition definition;
  CodecPtr codec;
  int32_t id = -1;       // -1: it is not registered, or was fetched by its GUID
  int32_t version = -1;  // -1: it was not fetched through a subject
};

using ClientSchemaPtr = std::shared_ptr<const ClientSchema>;

struct RegistryClientLimits {
  size_t response_size_max = limits::kHttpResponseSizeMax;
  size_t json_values_max = limits::kJsonValuesMax;  // in a response
  // This limit applies to one schema with its references, and also to the whole cache.
  size_t schemas_size_max = limits::kClientSchemasSizeMax;
  // The memory of a parsed schema with its references. If set, it limits the cache instead of the texts' size, the work
  // of parsing is limited too, and a schema that is too large fails with policy_violation.
  std::optional<size_t> parsed_size_max{};
  // A thread calls it while it waits for the registry. If it returns true, that thread's call fails with `closed`.
  std::function<bool()> is_cancelled = nullptr;
};

class RegistryClient {
 public:
  static constexpr int32_t kLatest = -1;

  // Connects to nothing yet. If the settings have no URL, `cluster` is asked for one; it may be null. Only that URL
  // gets the credentials of the Kafka connection.
  static Result<std::shared_ptr<RegistryClient>, ClientError> open(const ClientSettings& settings,
                                                                   std::shared_ptr<SharedClient> cluster,
                                                                   RegistryClientLimits allowed = {});
  ~RegistryClient();
  RegistryClient(const RegistryClient&) = delete;
  RegistryClient& operator=(const RegistryClient&) = delete;

  // The URLs, separated by commas. Empty if neither the settings nor the cluster name one.
  Result<std::string, ClientError> url(Instant deadline);
  // False if the registry is the cluster's own, and nothing was ever written to it; also if the cluster has none. It
  // asks only a broker.
  Result<bool, ClientError> may_have_schemas(Instant deadline);

  // Ends the calls that wait, and releases the connections and the cluster. Only the cache answers afterwards.
  void close();
  [[nodiscard]] bool is_closed() const;
  [[nodiscard]] size_t cached_size() const { return cached_size_; }
  // Whoever keeps schemas drops them when this changes, or the limit of the cache would bound nothing.
  [[nodiscard]] uint64_t evicted_count() const { return evicted_count_; }

  // Any request. A response is no error, whatever its status.
  Result<HttpResponse, ClientError> request(std::string_view method, const std::string& target, std::string_view body,
                                            Instant deadline);
  // Like request(), but treats a refusal as an error, and parses the body as JSON.
  Result<JsonValue, ClientError> call(std::string_view method, const std::string& target, std::string_view body,
                                      Instant deadline);

  Result<ClientSchemaPtr, ClientError> register_schema(std::string_view subject, const SchemaDefinition& definition,
                                                       Instant deadline);
  Result<ClientSchemaPtr, ClientError> lookup(std::string_view subject, const SchemaDefinition& definition,
                                              Instant deadline);
  // Fetches only the references. `subject` chooses their context, and may be empty.
  Result<ClientSchemaPtr, ClientError> parse(std::string_view subject, SchemaDefinition definition, Instant deadline);
  // A version is not cached, because its number may name another schema after a hard delete.
  Result<ClientSchemaPtr, ClientError> by_version(std::string_view subject, int32_t version, Instant deadline);
  // These two are cached. `subject` may be empty.
  Result<ClientSchemaPtr, ClientError> by_id(std::string_view subject, int32_t id, Instant deadline);
  Result<ClientSchemaPtr, ClientError> by_guid(const Uuid& guid, Instant deadline);

 private:
  // The references that one schema needs, so far.
  struct Resolution {
    std::map<std::pair<std::string, int32_t>, CodecPtr> codecs{};  // by subject and version
    size_t count = 0;
    size_t text_size = 0;
    SchemaBudget budget{};
  };
  using CacheKey = std::pair<std::string, int32_t>;  // a subject and an id, or a GUID and -1

  explicit RegistryClient(std::unique_ptr<RegistryTransport> transport);

  Result<CodecPtr, ClientError> resolve(std::string_view subject, const SchemaDefinition& definition, size_t depth,
                                        Resolution& resolution, Instant deadline);
  // Parses the schema in a response, and caches it.
  Result<ClientSchemaPtr, ClientError> load(const CacheKey& key, std::string_view subject, const JsonValue& response,
                                            Instant deadline);
  // Like load(), for a response that has an id and perhaps a version.
  Result<ClientSchemaPtr, ClientError> load_version(std::string_view subject, const JsonValue& response,
                                                    Instant deadline);
  ClientSchemaPtr find_cached(const CacheKey& key);

  const std::unique_ptr<RegistryTransport> transport_;
  std::mutex mutex_;  // guards the cache
  std::map<CacheKey, ClientSchemaPtr> cache_;
  std::deque<std::pair<CacheKey, size_t>> cached_;  // oldest first, with their sizes
  std::atomic<size_t> cached_size_ = 0;
  std::atomic<uint64_t> evicted_count_ = 0;
};

// "/subjects/orders-value"
std::string subject_path(std::string_view subject);
// ":.name:" for a subject in that context, and nothing for one in the default context.
std::string_view context_prefix(std::string_view subject);
// The subject that a schema of `referrer` means: one without a context is in that of the referrer.
std::string referenced_subject(std::string_view referrer, std::string_view subject);
// A member of an object that is a number within 32 bits, or a string.
std::optional<int32_t> integer_member(const JsonValue& object, std::string_view name);
std::optional<std::string_view> text_member(const JsonValue& object, std::string_view name);

}  // namespace ottla
