// Checks and records changes of settings, for AlterConfigs, IncrementalAlterConfigs and CreateTopics.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/replication/controller/operation.h"

namespace ottla {

// New values by name; nothing in place of a value means: back to the default.
using ConfigChanges = std::map<std::string, std::optional<std::string>, std::less<>>;

// Checks that the client is authorized to change settings of the resource.
ApiError authorize_alter_configs(Operation& operation, int8_t type, std::string_view name);
// Checks that the resource exists and can have settings.
ApiError check_resource(const MetadataImage& image, int8_t type, std::string_view name);

// Checks the resource's settings as they would be after `changes`.
ApiError check_changes(const Operation& operation, const ConfigResource& resource, const ConfigChanges& changes);

// Brokers write dead letters in the name of the client that has named their topic, or has turned copies on. Checks its
// permissions if the valid `changes` do either, and adds its identity to them (core/access/dead_letter_owner.h).
ApiError authorize_dead_letters(Operation& operation, const ConfigResource& resource, ConfigChanges& changes);

// Adds a record for each setting that really changes.
void add_changes(Operation& operation, const ConfigResource& resource, const ConfigChanges& changes);

// Several brokers need one value of each cluster-wide setting (core/replication/replica/durability_policy.h). Sets those that the
// image lacks, to the values of this node, and removes those of single brokers.
void write_cluster_wide_settings(Operation& operation);
// Whether the setting has to stay when a request returns others to their defaults: it is cluster-wide, or a mirror's.
bool is_required_config(const Operation& operation, const ConfigResource& resource, std::string_view name);

// The current value of a list, to which entries are added or from which they are removed. May be a default.
std::string list_value(const Operation& operation, const ConfigResource& resource, std::string_view name);

// Whether the setting exists and is a list.
bool is_list(const ConfigResource& resource, std::string_view name);

SettingScope scope_of(ConfigResource::Type type);

}  // namespace ottla
