// The settings of topics, nodes and groups, and the levels of a node's loggers.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/admin.h"
#include "cluster/clients/admin/text.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"

namespace ottla::admin {

// What has settings: a config resource of Kafka's protocol.
struct SettingsOwner {
  std::string kind;  // "topic", "group", "node" or "logger"
  std::string
      name;  // for the last two the id of a node, which gets the request; or "all" for the defaults of all nodes

  [[nodiscard]] std::string text() const;  // "topic orders", "all nodes"
};

struct SettingInfo {
  SettingsOwner owner;
  std::string name;
  std::optional<std::string> value;  // nothing: it is sensitive, or not set
  std::string source{};              // "topic", "node", "all nodes", "static", "default", ...; empty for a change
  bool is_sensitive = false;

  [[nodiscard]] bool is_default() const { return source == "default"; }
};
void write(const SettingInfo& setting, JsonWriter& json);

// These settings, or all if none is named. Fails if the owner lacks one that is named. This and change_settings() throw
// an Error at once if the owner is malformed.
Future<std::vector<SettingInfo>> fetch_settings(Admin admin, SettingsOwner owner, std::vector<std::string> names);
// The same for many topics. Those that are gone or that the user may not describe are left out.
Future<std::vector<SettingInfo>> fetch_topic_settings(Admin admin, std::vector<std::string> topics,
                                                      std::vector<std::string> names);

// Without a value, the setting gets its default again.
using SettingChange = std::pair<std::string, std::optional<std::string>>;
// For a request. They point into `changes`.
wire::Array<wire::IncrementalAlterConfigsRequest::Config> configs_of(const std::vector<SettingChange>& changes,
                                                                     wire::Arena& arena);
// Makes all changes or none, and returns them. A dry run only has the cluster validate them.
Future<std::vector<SettingInfo>> change_settings(Admin admin, SettingsOwner owner, std::vector<SettingChange> changes,
                                                 bool is_dry_run = false);

}  // namespace ottla::admin
