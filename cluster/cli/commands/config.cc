// ottla config: shows and changes settings while the cluster runs.
//
//   ottla config show topic orders                        what differs from the defaults
//   ottla config show node 1 log.retention.hours
//   ottla config set topic orders retention.ms=3600000
//   ottla config unset node all log.retention.hours       has the default again
//   ottla config set logger 1 root=DEBUG                  the log level of node 1, until it restarts
#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/admin/settings.h"
#include "cluster/server/node/config/load_settings.h"

namespace ottla::cli {
namespace {

struct ConfigOptions : ConnectionOptions {
  admin::SettingsOwner owner;
  std::vector<std::string> settings;
};

void show(const ConfigOptions& options) {
  auto settings = ClusterClient(options).call(admin::fetch_settings, options.owner, options.settings);
  if (!options.all && options.settings.empty() && options.owner.kind != "logger") {
    std::erase_if(settings, [](const admin::SettingInfo& setting) { return setting.is_default(); });
  }
  if (options.json) return print_json(settings);
  if (settings.empty()) {
    std::printf("No setting of %s differs from its default. Use --all to see them.\n", options.owner.text().c_str());
    return;
  }
  TextTable table({"SETTING", "SOURCE", "VALUE"});
  for (const admin::SettingInfo& setting : settings) {
    table.add({setting.name, setting.source, setting.is_sensitive ? "(hidden)" : setting.value.value_or("")});
  }
  table.print();
}

void alter(const ConfigOptions& options, const std::vector<admin::SettingChange>& changes) {
  const auto changed = ClusterClient(options).call(admin::change_settings, options.owner, changes, false);
  if (options.json) return print_json(changed);
  const bool is_logger = options.owner.kind == "logger";
  const std::string owner = is_logger ? "node " + options.owner.name : options.owner.text();
  for (const admin::SettingInfo& setting : changed) {
    const std::string value = setting.value ? "now " + *setting.value : "no longer set";
    std::printf("%s%s of %s is %s.\n", is_logger ? "The logger " : "", setting.name.c_str(), owner.c_str(),
                value.c_str());
  }
}

void set(const ConfigOptions& options) {
  std::vector<admin::SettingChange> changes;
  for (const std::string& setting : options.settings) {
    const auto [name, value] = expect_ok(split_assignment(setting));
    changes.emplace_back(name, value);
  }
  alter(options, changes);
}

void unset(const ConfigOptions& options) {
  std::vector<admin::SettingChange> changes;
  for (const std::string& setting : options.settings) changes.emplace_back(setting, std::nullopt);
  alter(options, changes);
}

}  // namespace

void add_config_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("config", "Shows and changes the settings of topics, nodes and groups at run time.");
  auto options = std::make_shared<ConfigOptions>();
  add_cluster_options(*command, *options);
  command->require_subcommand(1);
  const auto add = [&](const char* name, const char* what, const char* settings, void (*run)(const ConfigOptions&)) {
    CLI::App* sub = add_action(*command, name, what, options, run);
    sub->add_option("KIND", options->owner.kind,
                    "The type of the resource. The logger of a node is root, and its level is TRACE, DEBUG, INFO, "
                    "WARN, ERROR or FATAL.")
        ->required()
        ->check(CLI::IsMember({"topic", "node", "group", "logger"}));
    sub->add_option("NAME", options->owner.name, "The topic, group or node id; all means every node.")->required();
    return std::pair(sub, sub->add_option("SETTING", options->settings, settings));
  };
  const auto [show_command, shown] = add("show", "Shows settings that differ from their defaults.",
                                         "Show only these settings, even if they are at their defaults.", show);
  show_command->add_flag("--all", options->all, "Show all settings.");
  add("set", "Changes settings.", "The settings, as name=value.", set).second->required();
  add("unset", "Resets settings to their defaults.", "The settings.", unset).second->required();
}

}  // namespace ottla::cli
