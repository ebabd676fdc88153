// AlterConfigs: sets the settings that the request names, and returns all others of the resource to their defaults, but
// for those that the whole cluster needs.

#include "core/replication/controller/config_changes.h"
#include "core/replication/controller/operations/operations.h"

namespace ottla::operations {

namespace {

using AlterResource = wire::AlterConfigsRequest::Resource;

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
  return alter_each_resource<wire::AlterConfigsResponse>(operation, request, replace_configs);
}

}  // namespace ottla::operations
