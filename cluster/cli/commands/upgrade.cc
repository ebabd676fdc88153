// ottla upgrade: the state of a rolling upgrade, and its last step.
//
//   ottla upgrade                the finalized level of ottla.version, and the levels that each node supports
//   ottla upgrade finalize       turns on what is new; no node can go back afterwards
#include "cluster/clients/admin/upgrade.h"

#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"

namespace ottla::cli {
namespace {

struct UpgradeOptions : ConnectionOptions {
  std::optional<int16_t> level;
  bool dry_run = false;
};

void show_upgrade(const UpgradeOptions& options) {
  const admin::UpgradeStatus status = ClusterClient(options).call(admin::fetch_upgrade_status);
  if (options.json) return print_json(status);
  const std::string obstacle = status.obstacle(std::nullopt);
  if (!status.has_feature) return print_wrapped("There is nothing to finalize, because " + obstacle + ".");
  std::printf("Level %d of %s is finalized.\n\n", status.level(), admin::kVersionFeature);
  const ShownRows rows(status.nodes.size(), options.all, [&](size_t row) {
    const auto levels = status.nodes[row].levels();
    return levels ? -levels->last : status.nodes[row].state == "up" ? INT16_MIN : 1;
  });
  TextTable table({"NODE", "STATE", "MIN-LEVEL", "MAX-LEVEL"});
  for (const size_t row : rows) {
    const admin::NodeFeatures& node = status.nodes[row];
    const auto levels = node.levels();
    table.add({std::to_string(node.id), node.state, levels ? std::to_string(levels->first) : "?",
               levels ? std::to_string(levels->last) : "?"});
  }
  rows.print(table, "nodes, those that are not up and the oldest first");
  std::puts("");
  if (!obstacle.empty()) return print_wrapped("No higher level can be finalized yet, because " + obstacle + ".");
  if (status.common_level() == status.level()) return print_wrapped("There is nothing to finalize.");
  print_wrapped("`ottla upgrade finalize` finalizes level " + std::to_string(status.common_level()) +
                ". Until then, nodes can go back to the older version.");
}

void finalize_level(const UpgradeOptions& options) {
  const admin::Finalization done = ClusterClient(options).call(admin::finalize_upgrade, options.level, options.dry_run);
  if (options.json) return print_json(done);
  for (const auto& [feature, raised] : done.features)
    std::printf("Level %d of %s %s finalized.\n", raised, feature.c_str(), done.is_dry_run ? "can be" : "is");
  const std::string level = "Level " + std::to_string(done.level) + " of " + admin::kVersionFeature;
  if (done.level == done.previous_level) return print_wrapped(level + " is already finalized.");
  print_wrapped(level + (done.is_dry_run ? " can be finalized. Afterwards" : " is finalized. From now on") +
                " no rollback is possible: no node can go back to a version without this level.");
}

}  // namespace

void add_upgrade_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("upgrade", "Shows which feature levels the nodes support, and finalizes an upgrade.");
  auto options = std::make_shared<UpgradeOptions>();
  add_cluster_options(*command, *options);
  add_all_option(*command, *options);
  set_default_action(*command, [options] { show_upgrade(*options); });
  CLI::App* finalize = add_action(
      *command, "finalize",
      "Enables the new features of the nodes' version. No rollback is possible afterwards. All nodes must be running.",
      options, finalize_level);
  finalize
      ->add_option("--level", options->level,
                   "The level of ottla.version. Defaults to the highest that all nodes support.")
      ->check(CLI::Range(0, INT32_MAX));
  finalize->add_flag("--dry-run", options->dry_run, "Only check that it is possible.");
}

}  // namespace ottla::cli
