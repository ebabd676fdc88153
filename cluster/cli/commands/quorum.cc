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

#include "cluster/cli/admin/cluster_description.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "cluster/net/socket.h"
#include "core/wire/messages/80_add_raft_voter.h"
#include "core/wire/messages/81_remove_raft_voter.h"

namespace ottla::cli {
namespace {

constexpr Duration kVoterChangeTimeout = Duration::from_s(30);

struct QuorumOptions : ConnectionOptions {
  int32_t node = -1;
};

QuorumInfo fetch_quorum_with_leader(ClusterClient& client) {
  std::optional<QuorumInfo> info = fetch_quorum(client);
  if (!info.has_value()) {
    throw CommandError(
        "the metadata quorum has no leader. A majority of its voters must run, and reach each other. "
        "`ottla cluster` shows which nodes are unreachable");
  }
  return std::move(*info);
}

std::string address_of(const QuorumMember& member) {
  if (member.listeners.empty()) return "-";
  return address_text(std::string(member.listeners.front().host.view()), member.listeners.front().port);
}

std::string role_of(const QuorumInfo& info, const QuorumMember& member) {
  if (member.id == info.leader && member.votes) return "leader";
  return member.votes ? "voter" : "observer";
}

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
    table.add({std::to_string(member.id), role_of(info, member), number_text(member.log_end),
               number_text(info.lag_of(member)), last_fetch_text(info, member), address_of(member)});
  }
  std::vector<Diagnosis> diagnoses;
  diagnose(info, diagnoses);
  rows.print(table, "nodes: the voters, and the observers with most lag");
  std::printf("%s", describe(diagnoses).c_str());
}

void print_json(const QuorumInfo& info) {
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("leaderId"), json.number(info.leader);
  json.key("leaderEpoch"), json.number(info.epoch);
  json.key("highWatermark"), json.number(info.high_watermark);
  json.key("nodes"), json.begin_array();
  for (const QuorumMember& member : info.members) {
    json.begin_object();
    json.key("id"), json.number(member.id);
    json.key("directoryId"), json.string(member.directory.text());
    json.key("role"), json.string(role_of(info, member));
    json.key("logEndOffset"), json.number(member.log_end);
    json.key("lag"), json.number(info.lag_of(member));
    json.key("lastFetchTimestamp"), json.number(member.last_fetch_ms);
    json.key("lastCaughtUpTimestamp"), json.number(member.caught_up_ms);
    json.end_object();
  }
  json.end_array();
  std::vector<Diagnosis> diagnoses;
  diagnose(info, diagnoses);
  write(diagnoses, json);
  json.end_object();
  std::puts(text.c_str());
}

// Prints the leader's response to a change of voters, or throws its error.
template <class Response>
void print_result(const QuorumOptions& options, const std::optional<Response>& response, const std::string& done) {
  if (!response.has_value())
    throw CommandError("the leader of the quorum does not respond. The request may still take effect");
  const std::string why(response->error_message.or_empty().view());
  if (response->error_code == 0) return print_message(options, why.empty() ? done : why);
  throw CommandError(why.empty() ? std::string(error_info(error_from_wire(response->error_code)).description) : why);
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

void add_voter(const QuorumOptions& options) {
  using Request = wire::AddRaftVoterRequest;
  ClusterClient client(options);
  const QuorumInfo info = fetch_quorum_with_leader(client);
  const QuorumMember& node = find_node(info, options.node, false);
  const auto listeners = client.arena().array<Request::Listener>(node.listeners.size());
  for (size_t i = 0; i < listeners.size(); ++i) {
    listeners[i] = {node.listeners[i].name, node.listeners[i].host, node.listeners[i].port};
  }
  Request request;
  request.cluster_id = wire::null;
  request.timeout_ms = static_cast<int32_t>(kVoterChangeTimeout.ms());
  request.voter_id = node.id;
  request.voter_directory_id = node.directory;
  request.listeners = listeners;
  print_result(options, client.send<wire::AddRaftVoterResponse>(request, kVoterChangeTimeout + ClusterClient::kTimeout),
               "Node " + std::to_string(node.id) + " is a voter now.");
}

void remove_voter(const QuorumOptions& options) {
  ClusterClient client(options);
  const QuorumInfo info = fetch_quorum_with_leader(client);
  const QuorumMember& node = find_node(info, options.node, true);
  wire::RemoveRaftVoterRequest request;
  request.cluster_id = wire::null;
  request.voter_id = node.id;
  request.voter_directory_id = node.directory;
  print_result(options,
               client.send<wire::RemoveRaftVoterResponse>(request, kVoterChangeTimeout + ClusterClient::kTimeout),
               "Node " + std::to_string(node.id) + " is no longer a voter.");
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
    ClusterClient client(*options);
    QuorumInfo info = fetch_quorum_with_leader(client);
    // The advice for too few voters depends on the machines.
    if (std::ranges::count(info.members, true, &QuorumMember::votes) < 3) fetch_machines(client, info);
    options->json ? print_json(info) : print_text(info, options->all);
  });
  const auto add_change = [&](const char* name, const char* what, void (*change)(const QuorumOptions&)) {
    CLI::App* sub = command->add_subcommand(name, what);
    sub->fallthrough();
    sub->add_option("NODE", options->node, "The node's id.")->required()->check(CLI::NonNegativeNumber);
    sub->callback([options, change] { change(*options); });
  };
  add_change("add", "Adds a voter. It has to run, and to have joined the cluster.", add_voter);
  add_change("remove", "Removes a voter. The node may be down.", remove_voter);
}

}  // namespace ottla::cli
