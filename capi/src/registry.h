// The handles of a registry's client, of schemas and of decoders.
#pragma once

#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "capi/src/handle.h"
#include "cluster/clients/records/registry_client.h"
#include "cluster/clients/records/serdes.h"

struct ottla_buffer : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_buffer";

  explicit ottla_buffer(std::string made) : bytes(std::move(made)) {}

  const std::string bytes;
};

struct ottla_registry : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_registry";

  explicit ottla_registry(std::shared_ptr<ottla::RegistryClient> opened) : client(std::move(opened)) {}

  const std::shared_ptr<ottla::RegistryClient> client;
  std::mutex mutex;            // guards the URLs
  std::set<std::string> urls;  // all that were returned; each node names its own
};

struct ottla_schema : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_schema";

  explicit ottla_schema(ottla::ClientSchemaPtr found) : schema(std::move(found)) {}

  const ottla::ClientSchemaPtr schema;
};

struct ottla_decoder : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_decoder";

  ottla_decoder(std::shared_ptr<ottla::RegistryClient> client, ottla::Deserializer::Options given)
      : registry(std::move(client)), options(std::move(given)) {}

  const std::shared_ptr<ottla::RegistryClient> registry;
  const ottla::Deserializer::Options options;
  // Each call takes a deserializer for itself. So a thread that waits for the registry holds up no other.
  std::mutex mutex;
  std::vector<std::unique_ptr<ottla::Deserializer>> idle;
};

namespace ottla::capi {

[[nodiscard]] inline ottla_error* check_open(const ottla_registry* registry, const char* function) {
  if (ottla_error* error = check(registry, function)) return error;
  if (!registry->client->is_closed()) return nullptr;
  return fail(ErrorCode::closed, std::string(function) + ": the registry is closed");
}

}  // namespace ottla::capi
