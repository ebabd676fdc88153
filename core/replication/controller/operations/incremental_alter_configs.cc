// IncrementalAlterConfigs: sets or deletes the settings that the request names, and adds or removes entries of lists.
// All changes of a resource take effect together or not at all.
#include <algorithm>
#include <map>

#include "core/metadata/mirror_topics.h"
#include "core/replication/controller/config_changes.h"
#include "core/replication/controller/operations/operations.h"

namespace ottla::operations {

namespace {

using IncrementalResource = wire::IncrementalAlterConfigsRequest::Resource;
enum : int8_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };

std::vector<std::string> split_list(std::string_view list) {
  std::vector<std::string> parts;
  SettingList entries(list);
  while (const auto entry = entries.next()) {
    if (!entry->empty()) parts.emplace_back(*entry);
  }
  return parts;
}

std::string append_or_subtract(std::string_view list, std::string_view entries, bool with) {
  std::vector<std::string> parts = split_list(list);
  for (std::string& entry : split_list(entries)) {
    const auto at = std::find(parts.begin(), parts.end(), entry);
    if (with && at == parts.end()) parts.push_back(std::move(entry));
    if (!with && at != parts.end()) parts.erase(at);
  }
  std::string joined;
  for (const std::string& part : parts) joined += (joined.empty() ? "" : ",") + part;
  return joined;
}

ApiError read_change(const Operation& operation, const ConfigResource& resource,
                     const wire::IncrementalAlterConfigsRequest::Config& config, std::optional<std::string>& value) {
  const std::string_view name = config.name;
  switch (config.config_operation) {
    case kSet: value = config.value->view(); return {};
    case kDelete: value = std::nullopt; return {};
    case kAppend:
    case kSubtract: {
      if (!is_list(resource, name)) {
        return {ErrorCode::invalid_config,
                "Entries cannot be added to or removed from " + std::string(name) + ": it is not a list."};
      }
      value = append_or_subtract(list_value(operation, resource, name), config.value->view(),
                                 config.config_operation == kAppend);
      return {};
    }
    default: return {ErrorCode::invalid_request, "Unknown operation " + std::to_string(config.config_operation) + "."};
  }
}

ApiError alter_incrementally(Operation& operation, const IncrementalResource& requested) {
  std::string nulls;
  std::map<std::string_view, int> names;
  for (const auto& config : requested.configs) {
    if (++names[config.name] > 1) {
      return {ErrorCode::invalid_request, "The setting " + std::string(config.name.view()) + " is named twice."};
    }
    if (config.config_operation != kDelete && !config.value) {
      nulls += (nulls.empty() ? "" : ", ") + std::string(config.name.view());
    }
  }
  if (!nulls.empty()) return {ErrorCode::invalid_request, "These settings have no value: " + nulls + "."};
  if (ApiError error = authorize_alter_configs(operation, requested.resource_type, requested.resource_name))
    return error;
  if (ApiError error = check_resource(operation.image, requested.resource_type, requested.resource_name)) return error;
  const ConfigResource resource{static_cast<ConfigResource::Type>(requested.resource_type),
                                std::string(requested.resource_name.view())};
  if (is_fenced_copier(operation.image, resource.name, requested.ottla_mirror_source))
    return {kMirrorRefusal, std::string(kFencedCopierMessage)};
  ConfigChanges changes;
  for (const auto& config : requested.configs) {
    std::optional<std::string> value;
    if (ApiError error = read_change(operation, resource, config, value)) return error;
    changes.emplace(std::string(config.name.view()), std::move(value));
  }
  if (ApiError error = check_changes(operation, resource, changes)) return error;
  if (ApiError error = authorize_dead_letters(operation, resource, changes)) return error;
  add_changes(operation, resource, changes);
  return {};
}

}  // namespace

wire::IncrementalAlterConfigsResponse incremental_alter_configs(Operation& operation,
                                                                const wire::IncrementalAlterConfigsRequest& request) {
  return alter_each_resource<wire::IncrementalAlterConfigsResponse>(operation, request, alter_incrementally);
}

}  // namespace ottla::operations
