// AlterConfigs: sets the settings that the request names, and returns all others of the resource to their defaults, but
// for those that the whole cluster needs.
#include <map>

#include "core/replication/controller/config_changes.h"
#include "core/replication/controller/operations/operations.h"

namespace ottla::operations {

namespace {

using AlterResource = wire::AlterConfigsRequest::Resource;
using AlterResourceResult = wire::AlterConfigsResponse::Resource;

ApiError replace_configs(Operation& operation, const AlterResource& requested) {
  ConfigChanges changes;
  std::string nulls;
  for (const auto& config : requested.configs) {
    if (!config.value) {
      nulls += (nulls.empty() ? "" : ", ") + std::string(config.name.view());
    } else if (!changes.emplace(std::string(config.name.view()), std::string(config.value->view())).second) {
      return {ErrorCode::invalid_request, "The setting " + std::string(config.name.view()) + " is named twice."};
    }
  }
  if (!nulls.empty()) return {ErrorCode::invalid_request, "These settings have no value: " + nulls + "."};
  if (ApiError error = authorize_alter_configs(operation, requested.resource_type, requested.resource_name))
    return error;
  if (ApiError error = check_resource(operation.image, requested.resource_type, requested.resource_name)) return error;
  const ConfigResource resource{static_cast<ConfigResource::Type>(requested.resource_type),
                                std::string(requested.resource_name.view())};
  if (const ConfigMap* existing = operation.image.configs(resource)) {
    for (const auto& [name, value] : *existing) {
      if (!is_required_config(operation, resource, name)) changes.emplace(name, std::nullopt);
    }
  }
  if (ApiError error = check_changes(operation, resource, changes)) return error;
  if (ApiError error = authorize_dead_letters(operation, resource, changes)) return error;
  add_changes(operation, resource, changes);
  return {};
}

}  // namespace

wire::AlterConfigsResponse alter_configs(Operation& operation, const wire::AlterConfigsRequest& request) {
  std::map<std::pair<int8_t, std::string_view>, int> occurrences;
  for (const AlterResource& requested : request.resources)
    ++occurrences[{requested.resource_type, requested.resource_name}];
  const std::span<AlterResourceResult> results = operation.arena.array<AlterResourceResult>(request.resources.size());
  for (size_t index = 0; index < results.size(); ++index) {
    const AlterResource& requested = request.resources[index];
    results[index].resource_type = requested.resource_type;
    results[index].resource_name = requested.resource_name;
    const ApiError error = occurrences[{requested.resource_type, requested.resource_name}] > 1
                               ? ApiError{ErrorCode::invalid_request, "The request names the resource more than once."}
                               : replace_configs(operation, requested);
    error.write_to(results[index], operation);
  }
  if (request.validate_only) operation.records.truncate(0);
  wire::AlterConfigsResponse response;
  response.responses = results;
  return response;
}

}  // namespace ottla::operations
