// The settings of topics, nodes and groups, and the levels of a node's loggers.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/admin.h"
#include "cluster/clients/admin/text.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"

namespace ottla::admin {

// Something that has settings. Kafka's protocol calls it a config resource.
struct SettingsOwner {
  std::string kind;  // "topic", "group", "node" or "logger"
  // For a node or a logger, this is the id of the node that receives the request, or "all" for the cluster's defaults.
  std::string name;

  [[nodiscard]] std::string text() const;  // "topic orders", "all nodes"
};

struct SettingInfo {
  SettingsOwner owner;
  std::string name;
  std::optional<std::string> value;  // empty if the setting is sensitive or not set
  std::string source{};              // "topic", "node", "all nodes", "static", "default", ...; empty for a change
  bool is_sensitive = false;

  [[nodiscard]] bool is_default() const { return source == "default"; }
  [[nodiscard]] Fields fields() const {
    return {{owner.kind, owner.name}, {"name", name}, {"value", value}, {"source", omit_if_empty(source)}};
  }
};

// Fetches the named settings, or all if none is named. Fails if a named setting does not exist. This and
// change_settings() throw an Error at once if the owner is malformed.
Future<std::vector<SettingInfo>> fetch_settings(Admin admin, SettingsOwner owner, std::vector<std::string> names);
// Like fetch_settings(), for many topics. Topics that are gone or that the user may not describe are left out.
Future<std::vector<SettingInfo>> fetch_topic_settings(Admin admin, const std::vector<std::string>& topics,
                                                      std::vector<std::string> names);

// Without a value, the setting returns to its default.
using SettingChange = std::pair<std::string, std::optional<std::string>>;
// Converts changes for a request. The result points into `changes`.
wire::Array<wire::IncrementalAlterConfigsRequest::Config> configs_of(const std::vector<SettingChange>& changes,
                                                                     wire::Arena& arena);
// Makes all changes or none, and returns them. A dry run only asks the cluster to validate them.
Future<std::vector<SettingInfo>> change_settings(Admin admin, SettingsOwner owner, std::vector<SettingChange> changes,
                                                 bool is_dry_run = false);

}  // namespace ottla::admin
