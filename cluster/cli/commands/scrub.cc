// ottla scrub: checks the stored records of all nodes against their checksums.
//
//   ottla scrub
//   ottla scrub orders
//   ottla scrub --status
#include "cluster/clients/admin/scrub.h"

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"

namespace ottla::cli {
namespace {

constexpr int kDamageIsLeft = 3;

struct ScrubOptions : ConnectionOptions {
  std::vector<std::string> topics;
  bool only_reports = false;
};

void print_scrub(const admin::ScrubReport& report, bool has_scrubbed) {
  if (has_scrubbed)
    std::printf("Checked %s with %s.\n", count_text(report.replica_count, "replica").c_str(),
                count_text(static_cast<size_t>(report.size), "byte").c_str());
  if (report.left_count > 0) std::printf("A scrub has %s left.\n", count_text(report.left_count, "replica").c_str());
  if (!report.down.empty()) std::printf("Down, and not checked: %s.\n", admin::nodes_text(report.down).c_str());
  if (report.damage.empty()) return void(std::puts("No node has found damage since it started."));
  TextTable table({"PARTITION", "NODE", "STATE", "REASON"});
  for (const admin::ReplicaDamage& damage : report.damage)
    table.add({damage.partition, std::to_string(damage.node), damage.state, damage.reason});
  table.print();
}

}  // namespace

void add_scrub_command(CLI::App& program, int& exit_code) {
  CLI::App* command =
      program.add_subcommand("scrub",
                             "Checks the stored records against their checksums. The nodes repair damage from other "
                             "replicas. Exits with 3 if damage remains, records are lost, or a node is down.");
  const auto options = std::make_shared<ScrubOptions>();
  add_cluster_options(*command, *options);
  CLI::Option* topics =
      command->add_option("topics", options->topics, "The topics to check. Defaults to all.")->type_name("NAME");
  command->add_flag("--status", options->only_reports, "Only show what the nodes have found since they started.")
      ->excludes(topics);
  command->callback([options, &exit_code] {
    ClusterClient client(*options);
    admin::ScrubReport report = client.call(admin::start_scrub, options->topics, !options->only_reports);
    while (!options->only_reports) {
      report = client.call(admin::await_scrub, report);
      if (report.left_count == 0) break;
      std::fprintf(stderr, "%zu of %s left.\n", report.left_count, count_text(report.replica_count, "replica").c_str());
    }
    options->json ? print_json(report) : print_scrub(report, !options->only_reports);
    if (report.count("repaired") < report.damage.size() || !report.down.empty()) exit_code = kDamageIsLeft;
  });
}

}  // namespace ottla::cli
