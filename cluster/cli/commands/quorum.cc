// ottla quorum: the nodes that agree on the cluster's metadata, and how far each is behind.
//
//   ottla quorum                 lists voters and observers
//   ottla quorum add 3           gives node 3 a vote
//   ottla quorum remove 3        takes it away
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_description.h"
#include "cluster/cli/text_table.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/net/socket.h"
#include "core/wire/messages/80_add_raft_voter.h"
#include "core/wire/messages/81_remove_raft_voter.h"

namespace ottla::cli {
namespace {

constexpr Duration kChangeMax = Duration::from_s(30);

struct QuorumOptions : ClusterChoice {
  int32_t node = -1;
};

QuorumInfo ask(ClusterClient& client) {
  std::optional<QuorumInfo> facts = fetch_quorum(client);
  if (!facts.has_value()) {
    throw Complaint(
        "no node leads the metadata quorum. More than half of its voters must run, and reach each other. "
        "`ottla cluster` says which nodes are silent");
  }
  return std::move(*facts);
}

std::string address_of(const QuorumMember& member) {
  if (member.listeners.empty()) return "-";
  return address_text(std::string(member.listeners.front().host.view()), member.listeners.front().port);
}

std::string role_of(const QuorumInfo& facts, const QuorumMember& member) {
  if (member.id == facts.leader && member.votes) return "leader";
  return member.votes ? "voter" : "observer";
}

std::string heard_text(const QuorumInfo& facts, const QuorumMember& member) {
  if (facts.is_heard(member)) return "now";
  if (member.heard_ms < 0) return "never";
  const int64_t seconds = (facts.now_ms - member.heard_ms) / 1000;
  return seconds < 120 ? std::to_string(seconds) + " s ago" : std::to_string(seconds / 60) + " min ago";
}

std::string number_text(int64_t number) { return number < 0 ? "?" : std::to_string(number); }

void print_for_people(const QuorumInfo& facts) {
  std::printf("Node %d leads in epoch %d. The metadata log is committed up to offset %lld.\n\n", facts.leader,
              facts.epoch, static_cast<long long>(facts.committed_end));
  TextTable table({"NODE", "ROLE", "LOG END", "LAG", "HEARD", "ADDRESS"});
  for (const QuorumMember& member : facts.members) {
    table.add({std::to_string(member.id), role_of(facts, member), number_text(member.log_end),
               number_text(facts.lag_of(member)), heard_text(facts, member), address_of(member)});
  }
  std::vector<Diagnosis> diagnoses;
  diagnose(facts, diagnoses);
  std::printf("%s%s", table.text().c_str(), describe(diagnoses).c_str());
}

void print_for_programs(const QuorumInfo& facts) {
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("leaderId"), json.number(facts.leader);
  json.key("leaderEpoch"), json.number(facts.epoch);
  json.key("highWatermark"), json.number(facts.committed_end);
  json.key("nodes"), json.begin_array();
  for (const QuorumMember& member : facts.members) {
    json.begin_object();
    json.key("id"), json.number(member.id);
    json.key("directoryId"), json.string(member.directory.text());
    json.key("role"), json.string(role_of(facts, member));
    json.key("logEndOffset"), json.number(member.log_end);
    json.key("lag"), json.number(facts.lag_of(member));
    json.key("lastFetchTimestamp"), json.number(member.heard_ms);
    json.key("lastCaughtUpTimestamp"), json.number(member.caught_up_ms);
    json.end_object();
  }
  json.end_array();
  std::vector<Diagnosis> diagnoses;
  diagnose(facts, diagnoses);
  write(diagnoses, json);
  json.end_object();
  std::puts(text.c_str());
}

// Prints what the leader said of a change, or throws it.
template <class Response>
void tell(const QuorumOptions& options, const std::optional<Response>& response, const std::string& done) {
  if (!response.has_value()) throw Complaint("the leader of the quorum does not answer. It may still do it");
  const std::string why(response->error_message.or_empty().view());
  if (response->error_code == 0) return print_message(options, why.empty() ? done : why);
  throw Complaint(why.empty() ? std::string(error_info(error_from_wire(response->error_code)).meaning) : why);
}

// The node's entry among those that vote or do not. The request names it by its directory, too.
const QuorumMember& find_node(const QuorumInfo& facts, int32_t id, bool votes) {
  const QuorumMember* member = facts.find(id, votes);
  if (member != nullptr) return *member;
  const std::string node = "node " + std::to_string(id);
  if (facts.find(id, !votes) != nullptr) throw Complaint(node + (votes ? " does not vote" : " votes already"));
  std::string known;
  for (const QuorumMember& each : facts.members) {
    if (each.votes == votes) known += (known.empty() ? "" : ", ") + std::to_string(each.id);
  }
  if (votes) throw Complaint(node + " does not vote; voters are " + known);
  throw Complaint(node + " does not follow the quorum" + (known.empty() ? "" : "; those that do are " + known) +
                  ". It has to run, and to have joined the cluster");
}

void add(const QuorumOptions& options) {
  using Request = wire::AddRaftVoterRequest;
  ClusterClient client(options);
  const QuorumInfo facts = ask(client);
  const QuorumMember& node = find_node(facts, options.node, false);
  const auto listeners = client.arena().array<Request::Listener>(node.listeners.size());
  for (size_t i = 0; i < listeners.size(); ++i) {
    listeners[i] = {node.listeners[i].name, node.listeners[i].host, node.listeners[i].port};
  }
  Request request;
  request.cluster_id = wire::null;
  request.timeout_ms = static_cast<int32_t>(kChangeMax.ms());
  request.voter_id = node.id;
  request.voter_directory_id = node.directory;
  request.listeners = listeners;
  tell(options, client.ask<wire::AddRaftVoterResponse>(request, kChangeMax + ClusterClient::kPatience),
       "Node " + std::to_string(node.id) + " votes now.");
}

void remove(const QuorumOptions& options) {
  ClusterClient client(options);
  const QuorumInfo facts = ask(client);
  const QuorumMember& node = find_node(facts, options.node, true);
  wire::RemoveRaftVoterRequest request;
  request.cluster_id = wire::null;
  request.voter_id = node.id;
  request.voter_directory_id = node.directory;
  tell(options, client.ask<wire::RemoveRaftVoterResponse>(request, kChangeMax + ClusterClient::kPatience),
       "Node " + std::to_string(node.id) + " does not vote any more.");
}

}  // namespace

void add_quorum_command(CLI::App& program) {
  CLI::App* verb = program.add_subcommand(
      "quorum", "Shows the nodes that agree on the cluster's metadata, and changes which of them vote.");
  auto options = std::make_shared<QuorumOptions>();
  add_cluster_options(*verb, *options);
  verb->require_subcommand(0, 1);
  verb->callback([options, verb] {
    if (!verb->get_subcommands().empty()) return;
    ClusterClient client(*options);
    options->json ? print_for_programs(ask(client)) : print_for_people(ask(client));
  });
  const auto add_change = [&](const char* name, const char* what, void (*change)(const QuorumOptions&)) {
    CLI::App* sub = verb->add_subcommand(name, what);
    sub->fallthrough();
    sub->add_option("NODE", options->node, "The node's id.")->required()->check(CLI::NonNegativeNumber);
    sub->callback([options, change] { change(*options); });
  };
  add_change("add", "Gives a node a vote. It has to run, and to have joined the cluster.", add);
  add_change("remove", "Takes a node's vote away. The node may be down.", remove);
}

}  // namespace ottla::cli
