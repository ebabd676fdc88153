// ottla scrub: checks the stored records of all nodes against their checksums, and compares the replicas.
//
//   ottla scrub
//   ottla scrub orders
//   ottla scrub --status
//   ottla scrub --recopy orders-0 --node 2
#include "cluster/clients/admin/scrub.h"

#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/admin/copy_host.h"
#include "cluster/cli/admin/tiers.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "core/foundation/model/settings.h"

namespace ottla::cli {
namespace {

constexpr int kDamageIsLeft = 3;

struct ScrubOptions : ConnectionOptions {
  std::vector<std::string> topics;
  bool only_reports = false;
  std::string recopied;
  int32_t node = -1;
};

std::string left_text(const admin::ScrubReport& report) {
  return count_text(report.left_count, "replica") + " left to check, and " +
         count_text(report.comparisons_left, "partition") + " to compare";
}

void print_scrub(const admin::ScrubReport& report, bool has_scrubbed) {
  if (has_scrubbed)
    std::printf("Checked %s with %s.\n", count_text(report.replica_count, "replica").c_str(),
                count_text(static_cast<size_t>(report.size), "byte").c_str());
  if (report.comparison_count > 0) {
    const size_t unknown_count = report.count("not compared");
    std::printf(
        "The replicas agree in %zu of %s.%s\n", report.equal_count(),
        count_text(report.comparison_count, "replicated partition").c_str(),
        unknown_count == 0 ? "" : (" " + count_text(unknown_count, "partition") + " could not be compared.").c_str());
  }
  if (!report.is_complete()) std::printf("A scrub has %s.\n", left_text(report).c_str());
  if (!report.down.empty()) std::printf("Down, and not checked: %s.\n", admin::nodes_text(report.down).c_str());
  if (!report.older.empty())
    std::printf("On an older release, and not checked: %s.\n", admin::nodes_text(report.older).c_str());
  if (report.findings.empty()) return void(std::puts("No node has found damage since it started."));
  TextTable table({"PARTITION", "NODE", "STATE", "REASON"});
  for (const admin::ScrubFinding& finding : report.findings)
    table.add(
        {finding.partition, finding.node < 0 ? "-" : std::to_string(finding.node), finding.state, finding.reason});
  table.print();
}

void recopy(ClusterClient& client, const ScrubOptions& options) {
  const size_t dash = options.recopied.rfind('-');
  const int64_t index = dash == std::string::npos ? -1 : read_integer(options.recopied.substr(dash + 1)).value_or(-1);
  if (dash == 0 || index < 0 || index > INT32_MAX)
    throw CommandError("--recopy needs a partition such as orders-0, not " + options.recopied);
  client.call(admin::recopy_replica, options.recopied.substr(0, dash), static_cast<int32_t>(index), options.node);
  if (options.json) return print_json_object({{"partition", options.recopied}, {"node", options.node}});
  print_wrapped("Node " + std::to_string(options.node) + " copies " + options.recopied +
                " from its leader, or from the next one if it leads. It keeps its old files in a folder that ends in "
                "-stray. `ottla scrub "
                "--status` shows the progress.");
}

}  // namespace

void add_scrub_command(CLI::App& program, int& exit_code) {
  CLI::App* command = program.add_subcommand(
      "scrub",
      "Checks the stored records against their checksums, and compares the replicas. The nodes repair damage from "
      "other replicas. Exits with 3 if damage remains, replicas differ, records are lost, or a node was not checked.");
  const auto options = std::make_shared<ScrubOptions>();
  add_cluster_options(*command, *options);
  CLI::Option* topics =
      command->add_option("topics", options->topics, "The topics to check. Defaults to all.")->type_name("NAME");
  CLI::Option* status =
      command->add_flag("--status", options->only_reports, "Only show what the nodes have found since they started.")
          ->excludes(topics);
  CLI::Option* node = command->add_option("--node", options->node, "The node for --recopy.")->type_name("ID");
  node->needs(command
                  ->add_option("--recopy", options->recopied,
                               "Instead of a scrub, replace a node's replica of this partition (such as orders-0) with "
                               "a copy from the leader. Its old files are kept.")
                  ->type_name("PARTITION")
                  ->needs(node)
                  ->excludes(topics)
                  ->excludes(status));
  command->callback([options, &exit_code] {
    ClusterClient client(*options);
    if (options->node >= 0 || !options->recopied.empty()) return recopy(client, *options);
    admin::ScrubReport report = client.call(admin::start_scrub, options->topics, !options->only_reports);
    while (!options->only_reports) {
      report = client.call(admin::await_scrub, report);
      if (report.is_complete()) break;
      std::fprintf(stderr, "%s.\n", left_text(report).c_str());
    }
    options->json ? print_json(report) : print_scrub(report, !options->only_reports);
    if (!options->json && !options->only_reports && !find_tiers(client, options->topics).empty())
      std::puts("The bucket was not read. The leaders of tiered partitions look for missing objects once a day.");
    if (report.count("repaired") + report.count("not compared") < report.findings.size() || !report.down.empty() ||
        !report.older.empty())
      exit_code = kDamageIsLeft;
  });
}

}  // namespace ottla::cli
