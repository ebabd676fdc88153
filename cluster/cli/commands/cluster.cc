// ottla cluster: the nodes of a cluster, what each does, what is wrong, and what to do about it.
//
//   ottla cluster --bootstrap 127.0.0.1:9092
//   ottla cluster --partitions                who leads each partition
//   ottla cluster remove 4                    forgets a node that is gone for good
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/cluster_description.h"
#include "cluster/cli/text_table.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/net/socket.h"
#include "core/wire/messages/64_unregister_broker.h"

namespace ottla::cli {
namespace {

struct ClusterOptions : ClusterChoice {
  bool partitions = false;
  int32_t node = -1;
};

// A node of the cluster, which may be a broker, a member of the quorum, or both.
struct NodeLine {
  int32_t id;
  const BrokerInfo* broker = nullptr;
  const QuorumMember* member = nullptr;
};

std::vector<NodeLine> nodes_of(const ClusterDescription& facts) {
  std::map<int32_t, NodeLine> nodes;
  for (const auto& [id, broker] : facts.brokers) nodes[id] = {.id = id, .broker = &broker};
  if (facts.quorum.has_value()) {
    for (const QuorumMember& member : facts.quorum->members) {
      NodeLine& node = nodes[member.id];
      node.id = member.id;
      if (node.member == nullptr || member.votes) node.member = &member;
    }
  }
  std::vector<NodeLine> list;
  for (const auto& [id, node] : nodes) list.push_back(node);
  return list;
}

std::vector<std::string> roles_of(const ClusterDescription& facts, const NodeLine& node) {
  std::vector<std::string> roles;
  if (node.broker != nullptr) roles.emplace_back("broker");
  if (node.member != nullptr && node.member->votes) {
    roles.emplace_back(facts.quorum->leader == node.id ? "controller" : "voter");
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

const char* state_of(const ClusterDescription& facts, const NodeLine& node) {
  if (std::count(facts.silent.begin(), facts.silent.end(), node.id) != 0) return "silent";
  if (node.broker != nullptr) return node.broker->is_up ? "up" : "down";
  return facts.quorum->is_heard(*node.member) ? "up" : "silent";
}

std::string joined(const std::vector<std::string>& parts) {
  std::string text;
  for (const std::string& part : parts) text += (text.empty() ? "" : ", ") + part;
  return text;
}

std::string count_text(size_t count, const char* thing) {
  return std::to_string(count) + " " + thing + (count == 1 ? "" : "s");
}

void print_for_people(const ClusterDescription& facts, bool with_partitions) {
  const std::vector<NodeLine> nodes = nodes_of(facts);
  std::printf("Cluster %s: %s, %s, %s.\n", facts.id.c_str(), count_text(nodes.size(), "node").c_str(),
              count_text(facts.topic_count, "topic").c_str(), count_text(facts.partitions.size(), "partition").c_str());
  if (facts.quorum.has_value()) {
    std::printf("Node %d is the controller, in epoch %d.\n", facts.quorum->leader, facts.quorum->epoch);
  }
  TextTable table({"NODE", "ROLES", "ADDRESS", "STATE", "LEADS", "COPIES"});
  for (const NodeLine& node : nodes) {
    const bool is_broker = node.broker != nullptr;
    table.add({std::to_string(node.id), joined(roles_of(facts, node)), address_of(node), state_of(facts, node),
               is_broker ? std::to_string(node.broker->leads) : "-",
               is_broker ? std::to_string(node.broker->copies) : "-"});
  }
  std::printf("\n%s", table.text().c_str());
  if (with_partitions && !facts.partitions.empty()) {
    TextTable partitions({"PARTITION", "LEADER", "EPOCH", "COPIES ON", "IN SYNC"});
    for (const PartitionInfo& partition : facts.partitions) {
      partitions.add({partition.name(), partition.leader < 0 ? "none" : std::to_string(partition.leader),
                      std::to_string(partition.leader_epoch), ids_text(partition.replicas),
                      ids_text(partition.in_sync)});
    }
    std::printf("\n%s", partitions.text().c_str());
  }
  std::vector<Diagnosis> diagnoses;
  diagnose(facts, diagnoses);
  std::printf("%s", diagnoses.empty() ? "\nNothing is wrong.\n" : describe(diagnoses).c_str());
}

void write_ids(JsonWriter& json, const std::vector<int32_t>& ids) {
  json.begin_array();
  for (const int32_t id : ids) json.number(id);
  json.end_array();
}

void print_for_programs(const ClusterDescription& facts) {
  std::string text;
  JsonWriter json(text);
  json.begin_object();
  json.key("clusterId"), json.string(facts.id);
  json.key("controllerId"), json.number(facts.quorum.has_value() ? facts.quorum->leader : -1);
  json.key("controllerEpoch"), json.number(facts.quorum.has_value() ? facts.quorum->epoch : -1);
  json.key("nodes"), json.begin_array();
  for (const NodeLine& node : nodes_of(facts)) {
    json.begin_object();
    json.key("id"), json.number(node.id);
    json.key("roles"), json.begin_array();
    for (const std::string& role : roles_of(facts, node)) json.string(role);
    json.end_array();
    json.key("address"), json.string(address_of(node));
    json.key("state"), json.string(state_of(facts, node));
    json.key("leads"), json.number(node.broker == nullptr ? 0 : node.broker->leads);
    json.key("copies"), json.number(node.broker == nullptr ? 0 : node.broker->copies);
    json.end_object();
  }
  json.end_array();
  json.key("partitions"), json.begin_array();
  for (const PartitionInfo& partition : facts.partitions) {
    json.begin_object();
    json.key("topic"), json.string(partition.topic);
    json.key("partition"), json.number(partition.index);
    json.key("leader"), json.number(partition.leader);
    json.key("leaderEpoch"), json.number(partition.leader_epoch);
    json.key("replicas"), write_ids(json, partition.replicas);
    json.key("isr"), write_ids(json, partition.in_sync);
    json.end_object();
  }
  json.end_array();
  std::vector<Diagnosis> diagnoses;
  diagnose(facts, diagnoses);
  write(diagnoses, json);
  json.end_object();
  std::puts(text.c_str());
}

// Forgets a broker that is down and has no copies. Otherwise it would be reported as down for ever.
void remove(const ClusterOptions& options) {
  ClusterClient client(options);
  const ClusterDescription facts = fetch_cluster(client);
  const std::string node = "node " + std::to_string(options.node);
  const auto found = facts.brokers.find(options.node);
  if (found == facts.brokers.end()) throw Complaint("the cluster has no " + node);
  if (found->second.is_up) throw Complaint(node + " is up. Stop it first");
  if (found->second.copies > 0) {
    throw Complaint(node + " has copies of " + count_text(found->second.copies, "partition") + ". " +
                    replacement_text(options.node));
  }
  wire::UnregisterBrokerRequest request;
  request.broker_id = options.node;
  const auto response = client.ask<wire::UnregisterBrokerResponse>(request);
  if (!response.has_value()) throw Complaint("the cluster does not answer. It may still do it");
  if (response->error_code != 0) throw Complaint(refusal_text(response->error_code, response->error_message));
  print_message(options, "The cluster has forgotten " + node + ".");
}

}  // namespace

void add_cluster_command(CLI::App& program) {
  CLI::App* verb = program.add_subcommand("cluster", "Shows the nodes of a cluster, what is wrong and what helps.");
  auto options = std::make_shared<ClusterOptions>();
  add_cluster_options(*verb, *options);
  verb->add_flag("--partitions", options->partitions, "List each partition with its leader and its copies.");
  verb->require_subcommand(0, 1);
  verb->callback([options, verb] {
    if (!verb->get_subcommands().empty()) return;
    ClusterClient client(*options);
    const ClusterDescription facts = fetch_cluster(client);
    options->json ? print_for_programs(facts) : print_for_people(facts, options->partitions);
  });
  CLI::App* removal = verb->add_subcommand("remove", "Forgets a node that is gone for good.");
  removal->fallthrough();
  removal->add_option("NODE", options->node, "The node's id.")->required()->check(CLI::NonNegativeNumber);
  removal->callback([options] { remove(*options); });
}

}  // namespace ottla::cli
