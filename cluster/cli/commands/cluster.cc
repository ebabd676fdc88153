// ottla cluster: the nodes of a cluster, what each does, what is wrong, and what to do about it.
//
//   ottla cluster --bootstrap-server 127.0.0.1:9092
//   ottla cluster --partitions                the leader, replicas and ISR of each partition
//   ottla cluster remove 4                    unregisters a node that is permanently gone
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_description.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "cluster/net/socket.h"
#include "core/wire/messages/64_unregister_broker.h"

namespace ottla::cli {
namespace {

struct ClusterCommandOptions : ConnectionOptions {
  bool partitions = false;
  int32_t node = -1;
};

// A node of the cluster, which may be a broker, a member of the quorum, or both.
struct NodeLine {
  int32_t id;
  const BrokerInfo* broker = nullptr;
  const QuorumMember* member = nullptr;
};

std::vector<NodeLine> nodes_of(const ClusterDescription& info) {
  std::map<int32_t, NodeLine> nodes;
  for (const auto& [id, broker] : info.brokers) nodes[id] = {.id = id, .broker = &broker};
  if (info.quorum.has_value()) {
    for (const QuorumMember& member : info.quorum->members) {
      NodeLine& node = nodes[member.id];
      node.id = member.id;
      if (node.member == nullptr || member.votes) node.member = &member;
    }
  }
  std::vector<NodeLine> list;
  for (const auto& [id, node] : nodes) list.push_back(node);
  return list;
}

std::vector<std::string> roles_of(const ClusterDescription& info, const NodeLine& node) {
  std::vector<std::string> roles;
  if (node.broker != nullptr) roles.emplace_back("broker");
  if (node.member != nullptr && node.member->votes) {
    roles.emplace_back(info.quorum->leader == node.id ? "controller" : "voter");
  }
  return roles;
}

std::string address_of(const NodeLine& node) {
  if (node.broker != nullptr && !node.broker->endpoint.host.empty()) {
    return address_text(node.broker->endpoint.host, node.broker->endpoint.port);
  }
  if (node.member == nullptr || node.member->listeners.empty()) return "-";
  const auto& listener = node.member->listeners.front();
  return address_text(std::string(listener.host.view()), listener.port);
}

const char* state_of(const ClusterDescription& info, const NodeLine& node) {
  if (std::count(info.unreachable.begin(), info.unreachable.end(), node.id) != 0) return "unreachable";
  if (node.broker != nullptr) return node.broker->is_up ? "up" : "down";
  return info.quorum->is_responsive(*node.member) ? "up" : "unreachable";
}

std::string joined(const std::vector<std::string>& parts) {
  std::string text;
  for (const std::string& part : parts) text += (text.empty() ? "" : ", ") + part;
  return text;
}

// "980 to 1020", of the brokers that are up.
std::string range_text(const ClusterDescription& info, size_t BrokerInfo::*count) {
  size_t least = SIZE_MAX;
  size_t most = 0;
  for (const auto& [id, broker] : info.brokers) {
    if (!broker.is_up) continue;
    least = std::min(least, broker.*count);
    most = std::max(most, broker.*count);
  }
  return (least >= most ? "" : std::to_string(least) + " to ") + std::to_string(most);
}

// What a reader would see in the whole table of nodes.
std::string summarize_nodes(const ClusterDescription& info, const std::vector<NodeLine>& nodes) {
  std::map<std::string, size_t, std::greater<>> by_state;
  for (const NodeLine& node : nodes) ++by_state[state_of(info, node)];
  std::vector<std::string> counts;
  for (const auto& [state, count] : by_state) counts.push_back(std::to_string(count) + " " + state);
  return wrapped("", "Nodes: " + joined(counts) + ". Leaders on each: " + range_text(info, &BrokerInfo::leader_count) +
                         ". Replicas on each: " + range_text(info, &BrokerInfo::replica_count) + ".");
}

void print_nodes(const ClusterDescription& info, const std::vector<NodeLine>& nodes, bool all) {
  const ShownRows rows(nodes.size(), all, [&](size_t row) {
    const NodeLine& node = nodes[row];
    return (node.member != nullptr && node.member->votes ? 2 : 0) +
           (std::string_view(state_of(info, node)) != "up" ? 1 : 0);
  });
  if (rows.is_cut()) std::printf("%s", summarize_nodes(info, nodes).c_str());
  const bool has_machines = std::ranges::any_of(info.brokers, [](auto& each) { return !each.second.machine.empty(); });
  std::vector<std::string> header{"NODE", "ROLES", "ADDRESS", "STATE", "LEADERS", "REPLICAS"};
  if (has_machines) header.emplace_back("MACHINE");
  TextTable table(std::move(header));
  for (const size_t row : rows) {
    const NodeLine& node = nodes[row];
    const bool is_broker = node.broker != nullptr;
    std::vector<std::string> cells{std::to_string(node.id),
                                   joined(roles_of(info, node)),
                                   address_of(node),
                                   state_of(info, node),
                                   is_broker ? std::to_string(node.broker->leader_count) : "-",
                                   is_broker ? std::to_string(node.broker->replica_count) : "-"};
    if (has_machines) cells.push_back(is_broker && !node.broker->machine.empty() ? node.broker->machine : "-");
    table.add(std::move(cells));
  }
  std::puts("");
  rows.print(table, "nodes, voters and those that are not up first");
}

void print_partitions(const ClusterDescription& info, bool all) {
  const ShownRows rows(info.partitions.size(), all, [&](size_t row) { return info.partitions[row].urgency(); });
  TextTable table({"PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR"});
  for (const size_t row : rows) {
    const PartitionInfo& partition = info.partitions[row];
    table.add({partition.name(), partition.leader < 0 ? "none" : std::to_string(partition.leader),
               std::to_string(partition.leader_epoch), ids_text(partition.replicas, all),
               ids_text(partition.isr, all)});
  }
  std::puts("");
  rows.print(table, "partitions, those with problems first");
}

void print_text(const ClusterDescription& info, const ClusterCommandOptions& options) {
  const std::vector<NodeLine> nodes = nodes_of(info);
  std::printf("Cluster %s: %s, %s, %s.\n", info.id.c_str(), count_text(nodes.size(), "node").c_str(),
              count_text(info.topic_count, "topic").c_str(), count_text(info.partitions.size(), "partition").c_str());
  if (info.quorum.has_value()) {
    std::printf("Node %d is the controller, in epoch %d.\n", info.quorum->leader, info.quorum->epoch);
  }
  print_nodes(info, nodes, options.all);
  if (options.partitions && !info.partitions.empty()) print_partitions(info, options.all);
  std::vector<Diagnosis> diagnoses;
  diagnose(info, diagnoses);
  std::printf("%s", diagnoses.empty() ? "\nNothing is wrong.\n" : describe(diagnoses).c_str());
}

void write_ids(JsonWriter& json, std::span<const int32_t> ids) {
  json.begin_array();
  for (const int32_t id : ids) json.number(id);
  json.end_array();
}

void print_json(const ClusterDescription& info) {
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("clusterId"), json.string(info.id);
  json.key("controllerId"), json.number(info.quorum.has_value() ? info.quorum->leader : -1);
  json.key("controllerEpoch"), json.number(info.quorum.has_value() ? info.quorum->epoch : -1);
  json.key("nodes"), json.begin_array();
  for (const NodeLine& node : nodes_of(info)) {
    json.begin_object();
    json.key("id"), json.number(node.id);
    json.key("roles"), json.begin_array();
    for (const std::string& role : roles_of(info, node)) json.string(role);
    json.end_array();
    json.key("address"), json.string(address_of(node));
    if (node.broker != nullptr && !node.broker->machine.empty()) json.key("machine"), json.string(node.broker->machine);
    json.key("state"), json.string(state_of(info, node));
    json.key("leaderCount"), json.number(node.broker == nullptr ? 0 : node.broker->leader_count);
    json.key("replicaCount"), json.number(node.broker == nullptr ? 0 : node.broker->replica_count);
    json.end_object();
  }
  json.end_array();
  json.key("partitions"), json.begin_array();
  for (const PartitionInfo& partition : info.partitions) {
    json.begin_object();
    json.key("topic"), json.string(partition.topic);
    json.key("partition"), json.number(partition.index);
    json.key("leader"), json.number(partition.leader);
    json.key("leaderEpoch"), json.number(partition.leader_epoch);
    json.key("replicas"), write_ids(json, partition.replicas);
    json.key("isr"), write_ids(json, partition.isr);
    json.end_object();
  }
  json.end_array();
  std::vector<Diagnosis> diagnoses;
  diagnose(info, diagnoses);
  write(diagnoses, json);
  json.end_object();
  std::puts(text.c_str());
}

// Unregisters a broker that is down and has no replicas. Otherwise it would be reported as down for ever.
void remove_node(const ClusterCommandOptions& options) {
  ClusterClient client(options);
  const ClusterDescription info = fetch_cluster(client);
  const std::string node = "node " + std::to_string(options.node);
  const auto found = info.brokers.find(options.node);
  if (found == info.brokers.end()) throw CommandError("the cluster has no " + node);
  if (found->second.is_up) throw CommandError(node + " is up. Stop it first");
  if (found->second.replica_count > 0) {
    throw CommandError(node + " has replicas of " + count_text(found->second.replica_count, "partition") + ". " +
                       replacement_text(options.node));
  }
  wire::UnregisterBrokerRequest request;
  request.broker_id = options.node;
  const auto response = client.send<wire::UnregisterBrokerResponse>(request);
  if (!response.has_value()) throw CommandError("the cluster does not respond. The request may still take effect");
  if (response->error_code != 0) throw CommandError(error_text(response->error_code, response->error_message));
  print_message(options, "The cluster has unregistered " + node + ".");
}

}  // namespace

void add_cluster_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("cluster", "Shows the nodes of a cluster, its problems and their remedies.");
  auto options = std::make_shared<ClusterCommandOptions>();
  add_cluster_options(*command, *options);
  add_all_option(*command, *options);
  command->add_flag("--partitions", options->partitions, "List each partition with its leader, replicas and ISR.");
  command->require_subcommand(0, 1);
  command->callback([options, command] {
    if (!command->get_subcommands().empty()) return;
    ClusterClient client(*options);
    const ClusterDescription info = fetch_cluster(client);
    options->json ? print_json(info) : print_text(info, *options);
  });
  CLI::App* removal = command->add_subcommand("remove", "Unregisters a node that is permanently gone.");
  removal->fallthrough();
  removal->add_option("NODE", options->node, "The node's id.")->required()->check(CLI::NonNegativeNumber);
  removal->callback([options] { remove_node(*options); });
}

}  // namespace ottla::cli
