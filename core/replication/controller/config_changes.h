// Checks and records changes of settings, for AlterConfigs, IncrementalAlterConfigs and CreateTopics.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/replication/controller/operation.h"

namespace ottla {

// Maps the names of settings to their new values. A missing value resets the setting to its default.
using ConfigChanges = std::map<std::string, std::optional<std::string>, std::less<>>;

// Checks that the client is authorized to change settings of the resource.
ApiError authorize_alter_configs(Operation& operation, int8_t type, std::string_view name);
// Checks that the resource exists and can have settings.
ApiError check_resource(const MetadataImage& image, int8_t type, std::string_view name);

// Checks the resource's settings as they would be after `changes`.
ApiError check_changes(const Operation& operation, const ConfigResource& resource, const ConfigChanges& changes);

// Brokers write dead letters on behalf of the client that chose the dead letter topic, or that turned on the copying of
// records. If `changes` do either, this function checks the client's permissions and adds its identity to them
// (core/access/dead_letter_owner.h). `changes` must be valid.
ApiError authorize_dead_letters(Operation& operation, const ConfigResource& resource, ConfigChanges& changes);

// Calls alter(operation, resource) for each resource of an AlterConfigs or IncrementalAlterConfigs request.
template <class Response, class Request, class Alter>
Response alter_each_resource(Operation& operation, const Request& request, Alter alter) {
  std::map<std::pair<int8_t, std::string_view>, int> occurrences;
  for (const auto& requested : request.resources) ++occurrences[{requested.resource_type, requested.resource_name}];
  const auto results = operation.arena.array<typename Response::Resource>(request.resources.size());
  for (size_t index = 0; index < results.size(); ++index) {
    const auto& requested = request.resources[index];
    results[index].resource_type = requested.resource_type;
    results[index].resource_name = requested.resource_name;
    const ApiError error = occurrences[{requested.resource_type, requested.resource_name}] > 1
                               ? ApiError{ErrorCode::invalid_request, "The request names the resource more than once."}
                               : alter(operation, requested);
    error.write_to(results[index], operation);
  }
  if (request.validate_only) operation.records.truncate(0);
  Response response;
  response.responses = results;
  return response;
}

// Adds a record for each setting that really changes.
void add_changes(Operation& operation, const ConfigResource& resource, const ConfigChanges& changes);

// All brokers must use the same value for each cluster-wide setting (core/replication/replica/durability_policy.h).
// This function writes this node's values for the settings that the image lacks, and removes per-broker overrides.
void write_cluster_wide_settings(Operation& operation);
// Whether the setting must be kept when a request resets the others to their defaults. That applies to cluster-wide
// settings and to those that configure mirroring.
bool is_required_config(const Operation& operation, const ConfigResource& resource, std::string_view name);

// Returns the current value of a list setting, which may be its default, so that entries can be added or removed.
std::string list_value(const Operation& operation, const ConfigResource& resource, std::string_view name);

// Whether the setting exists and is a list.
bool is_list(const ConfigResource& resource, std::string_view name);

SettingScope scope_of(ConfigResource::Type type);

}  // namespace ottla
