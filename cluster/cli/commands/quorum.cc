// ottla quorum: the voters and observers of the KRaft metadata quorum, and their lag.
//
//   ottla quorum                 lists voters and observers
//   ottla quorum add 3           makes node 3 a voter
//   ottla quorum remove 3        removes it from the voters
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <memory>

#include "cluster/admin/diagnosis.h"
#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"

namespace ottla::cli {
namespace {

using admin::QuorumInfo;
using admin::QuorumMember;

struct QuorumOptions : ConnectionOptions {
  int32_t node = -1;
};

std::string last_fetch_text(const QuorumInfo& info, const QuorumMember& member) {
  if (info.is_responsive(member)) return "now";
  if (member.last_fetch_ms < 0) return "never";
  const int64_t seconds = (info.now_ms - member.last_fetch_ms) / 1000;
  return seconds < 120 ? std::to_string(seconds) + " s ago" : std::to_string(seconds / 60) + " min ago";
}

std::string number_text(int64_t number) { return number < 0 ? "?" : std::to_string(number); }

void print_text(const QuorumInfo& info, bool all) {
  std::printf("Node %d is the leader in epoch %d. The high watermark is %lld.\n\n", info.leader, info.epoch,
              static_cast<long long>(info.high_watermark));
  TextTable table({"NODE", "ROLE", "LOG-END-OFFSET", "LAG", "LAST-FETCH", "ADDRESS"});
  const ShownRows rows(info.members.size(), all, [&](size_t row) {
    const QuorumMember& member = info.members[row];
    return member.votes ? INT64_MAX : info.is_responsive(member) ? info.lag_of(member) : INT64_MAX - 1;
  });
  for (const size_t row : rows) {
    const QuorumMember& member = info.members[row];
    table.add({std::to_string(member.id), info.role_of(member), number_text(member.log_end),
               number_text(info.lag_of(member)), last_fetch_text(info, member), member.address()});
  }
  rows.print(table, "nodes: the voters, and the observers with most lag");
  print_diagnoses(admin::diagnose(info));
}

// The node's entry among the voters or the observers. The request names it by its directory, too.
const QuorumMember& find_node(const QuorumInfo& info, int32_t id, bool votes) {
  const QuorumMember* member = info.find(id, votes);
  if (member != nullptr) return *member;
  const std::string node = "node " + std::to_string(id);
  if (info.find(id, !votes) != nullptr) throw CommandError(node + (votes ? " is not a voter" : " is a voter already"));
  std::vector<int32_t> ids;
  for (const QuorumMember& each : info.members) {
    if (each.votes == votes) ids.push_back(each.id);
  }
  const std::string known = ids_text(ids, votes);
  if (votes) throw CommandError(node + " is not a voter; voters are " + known);
  throw CommandError(node + " is not an observer of the quorum" + (known.empty() ? "" : "; observers are " + known) +
                     ". It has to run, and to have joined the cluster");
}

void change_voter(const QuorumOptions& options, bool adds) {
  ClusterClient client(options);
  const QuorumInfo info = client.call(admin::fetch_quorum);
  const std::string said =
      client.call(adds ? admin::add_voter : admin::remove_voter, find_node(info, options.node, !adds));
  const std::string done =
      "Node " + std::to_string(options.node) + (adds ? " is a voter now." : " is no longer a voter.");
  print_message(options, said.empty() ? done : said);
}

}  // namespace

void add_quorum_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("quorum", "Describes the KRaft metadata quorum, and adds and removes voters.");
  auto options = std::make_shared<QuorumOptions>();
  add_cluster_options(*command, *options);
  add_all_option(*command, *options);
  command->require_subcommand(0, 1);
  command->callback([options, command] {
    if (!command->get_subcommands().empty()) return;
    const QuorumInfo info = ClusterClient(*options).call(admin::fetch_quorum);
    options->json ? print_json(info) : print_text(info, options->all);
  });
  const auto add_change = [&](const char* name, const char* what, bool adds) {
    CLI::App* sub = command->add_subcommand(name, what);
    sub->fallthrough();
    sub->add_option("NODE", options->node, "The node's id.")->required()->check(CLI::Range(0, INT32_MAX));
    sub->callback([options, adds] { change_voter(*options, adds); });
  };
  add_change("add", "Adds a voter. It has to run, and to have joined the cluster.", true);
  add_change("remove", "Removes a voter. The node may be down.", false);
}

}  // namespace ottla::cli
