// ottla cluster: the nodes of a cluster, what each does, what is wrong, and what to do about it.
//
//   ottla cluster --bootstrap-server 127.0.0.1:9092
//   ottla cluster --partitions                the leader, replicas and ISR of each partition
//   ottla cluster --wait                      until nothing is wrong; --check only answers, with its exit code
//   ottla cluster can-stop 2                  whether the cluster can do without node 2 now
//   ottla cluster remove 4                    unregisters a node that is permanently gone
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cstdio>
#include <memory>
#include <thread>

#include "cluster/cli/admin/moves.h"
#include "cluster/cli/admin/tiers.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/admin/diagnosis.h"
#include "cluster/transport/net/socket.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {
namespace {

using admin::BrokerInfo;
using admin::ClusterDescription;
using admin::NodeInfo;
using admin::PartitionInfo;

// The exit codes of a check. 2 is that of a wrong command line.
constexpr int kCheckPassed = 0;
constexpr int kCheckHasNoAnswer = 1;
constexpr int kCheckFailed = 3;

struct ClusterCommandOptions : MoveOptions {
  bool partitions = false;
  bool check = false;
  std::optional<int32_t> wait_s;
  int32_t node = -1;
  std::vector<int32_t> nodes;
};

// "980 to 1020", of the brokers that are up.
std::string range_text(const ClusterDescription& info, size_t BrokerInfo::* count) {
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
std::string summarize_nodes(const ClusterDescription& info, const std::vector<NodeInfo>& nodes) {
  std::map<std::string, size_t, std::greater<>> by_state;
  for (const NodeInfo& node : nodes) ++by_state[node.state];
  std::vector<std::string> counts;
  for (const auto& [state, count] : by_state) counts.push_back(std::to_string(count) + " " + state);
  return wrapped("", "Nodes: " + CLI::detail::join(counts, ", ") +
                         ". Leaders per node: " + range_text(info, &BrokerInfo::leader_count) +
                         ". Replicas per node: " + range_text(info, &BrokerInfo::replica_count) + ".");
}

void print_nodes(const ClusterDescription& info, const std::vector<NodeInfo>& nodes, bool all) {
  const ShownRows rows(nodes.size(), all,
                       [&](size_t row) { return (nodes[row].votes ? 2 : 0) + (nodes[row].state != "up" ? 1 : 0); });
  if (rows.is_cut()) std::printf("%s", summarize_nodes(info, nodes).c_str());
  const bool has_machines = std::ranges::any_of(info.brokers, [](auto& each) { return !each.second.machine.empty(); });
  std::vector<std::string> header{"NODE", "ROLES", "ADDRESS", "STATE", "LEADERS", "REPLICAS"};
  if (has_machines) header.emplace_back("MACHINE");
  TextTable table(std::move(header));
  for (const size_t row : rows) {
    const NodeInfo& node = nodes[row];
    const bool is_broker = node.broker.has_value();
    std::vector<std::string> cells{std::to_string(node.id),
                                   CLI::detail::join(node.roles, ", "),
                                   node.address,
                                   node.state,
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

void print_text(const ClusterDescription& info, const admin::RemoteLogs& tiers, const ClusterCommandOptions& options) {
  const std::vector<NodeInfo> nodes = info.nodes();
  std::printf("Cluster %s: %s, %s, %s.\n", info.id.c_str(), count_text(nodes.size(), "node").c_str(),
              count_text(info.topic_count, "topic").c_str(), count_text(info.partitions.size(), "partition").c_str());
  if (info.quorum.has_value()) {
    std::printf("Node %d is the controller, in epoch %d.\n", info.quorum->leader, info.quorum->epoch);
  }
  print_nodes(info, nodes, options.all);
  if (options.partitions && !info.partitions.empty()) print_partitions(info, options.all);
  print_tier_totals(tiers);
  if (info.quorum && !info.quorum->balancer_status.empty())
    std::printf("\n%s", wrapped("", info.quorum->balancer_status).c_str());
  const std::vector<admin::Diagnosis> diagnoses = admin::diagnose(info);
  diagnoses.empty() ? void(std::puts("\nNothing is wrong.")) : print_diagnoses(diagnoses);
}

// Asks until the answer passes, or the time of --wait is over. Then the last answer or error counts. Each attempt has
// a new client, because the node that has answered may be gone, or cut off from the others.
template <class Ask, class Passes>
auto ask_until(const ClusterCommandOptions& options, Ask ask, Passes passes) {
  const Instant deadline = monotonic_now() + Duration::from_s(options.wait_s.value_or(0));
  while (true) {
    const Instant began = monotonic_now();
    try {
      ClusterClient client(options);
      auto answer = ask(client);
      if (passes(answer) || monotonic_now() >= deadline) return answer;
    } catch (const OperationError& error) {
      if (!is_retriable(error.code) || monotonic_now() >= deadline) throw;
    } catch (const CommandError&) {
      if (monotonic_now() >= deadline) throw;
    }
    // A large cluster is asked less often, because its description is costly.
    const Duration pause = std::clamp(monotonic_now() - began, Duration::from_ms(200), Duration::from_s(2));
    std::this_thread::sleep_for(std::chrono::nanoseconds(std::min(pause, deadline - monotonic_now()).ns()));
  }
}

int show_cluster(const ClusterCommandOptions& options) {
  using enum admin::Health;
  const auto health_of = [](const ClusterDescription& cluster) {
    return admin::health_of(cluster, admin::diagnose(cluster));
  };
  admin::RemoteLogs tiers;
  ClusterDescription info = ask_until(
      options,
      [&](ClusterClient& client) {
        ClusterDescription cluster = client.call(admin::inspect_cluster);
        if (!options.json) tiers = find_tiers(client, {});
        return cluster;
      },
      [&](const ClusterDescription& cluster) {
        return !options.wait_s || cluster.hides_quorum || health_of(cluster) == healthy;
      });
  for (const auto& [id, endpoint] : info.endpoints_of_live_brokers()) info.unresolved_hosts.insert(endpoint.host);
  std::erase_if(info.unresolved_hosts, [](const std::string& host) { return look_up(host, 0).ok(); });
  options.json ? print_json(info) : print_text(info, tiers, options);
  if (!options.check && !options.wait_s) return info.quorum || info.hides_quorum ? kCheckPassed : kCheckHasNoAnswer;
  const admin::Health health = health_of(info);
  if (health == unknown) {
    std::fflush(stdout);
    throw CommandError("cannot check the metadata quorum: this user needs a describe ACL on the cluster");
  }
  return health == healthy ? kCheckPassed : health == degraded ? kCheckFailed : kCheckHasNoAnswer;
}

int show_can_stop(const ClusterCommandOptions& options) {
  const std::set<int32_t> nodes(options.nodes.begin(), options.nodes.end());
  const admin::StopVerdict verdict = ask_until(
      options, [&](ClusterClient& client) { return client.call(admin::can_stop, nodes); },
      [](const admin::StopVerdict& answer) { return answer.obstacles.empty(); });
  const bool can = verdict.obstacles.empty();
  if (options.json) {
    print_json(verdict);
  } else {
    print_wrapped((can ? "Yes, " : "No, ") + admin::nodes_text(nodes) + (can ? " can stop now." : " cannot stop now."));
    print_diagnoses(verdict.obstacles);
  }
  return can ? kCheckPassed : kCheckFailed;
}

void drain_nodes(const ClusterCommandOptions& options) {
  const admin::MoveGoal goal{.drained = {options.nodes.begin(), options.nodes.end()}};
  if (options.cancels) return print_cancelled(options, ClusterClient(options).call(admin::cancel_drain, goal.drained));
  admin::MovePlan plan = move_replicas(options, goal);
  // A topic may have been created before the cordon.
  if (options.waits() && !ClusterClient(options).call(admin::plan_moves, goal).moves.empty())
    plan = move_replicas(options, goal);
  for (const int32_t id : options.json ? std::set<int32_t>() : goal.drained) {
    const std::string node = std::to_string(id);
    if (options.waits()) print_wrapped("Node " + node + " has no replicas.");
    if (plan.nodes.at(id).votes) {
      print_wrapped("Node " + node +
                    " is a voter. Before you remove it, move its vote to another node with `ottla quorum add` and "
                    "`ottla quorum remove " +
                    node + "`.");
    }
  }
}

// Unregisters a broker that is down and has no replicas. Otherwise it would be reported as down for ever.
void remove_node(const ClusterCommandOptions& options) {
  ClusterClient client(options);
  const ClusterDescription info = client.call(admin::fetch_cluster, {});
  const std::string node = "node " + std::to_string(options.node);
  const auto found = info.brokers.find(options.node);
  if (found == info.brokers.end()) throw CommandError("the cluster has no " + node);
  if (found->second.is_up) throw CommandError(node + " is up. Stop it first");
  if (found->second.replica_count > 0) {
    throw CommandError(node + " has replicas of " + count_text(found->second.replica_count, "partition") +
                       ". `ottla cluster drain " + std::to_string(options.node) + "` rebuilds them on other nodes. " +
                       admin::replacement_text(options.node));
  }
  client.call(admin::unregister_broker, options.node);
  print_message(options, "The cluster has unregistered " + node + ".");
}

}  // namespace

void add_cluster_command(CLI::App& program, int& exit_code) {
  CLI::App* command = program.add_subcommand("cluster",
                                             "Shows a cluster's nodes, its problems and how to fix them. Exits with 1 "
                                             "if the cluster is unreachable or has no quorum.");
  auto options = std::make_shared<ClusterCommandOptions>();
  add_cluster_options(*command, *options);
  add_all_option(*command, *options);
  command->add_flag("--partitions", options->partitions, "List each partition with its leader, replicas and ISR.");
  command->add_flag("--check", options->check,
                    "Also exit with 3 if there are other problems. Advice does not count as a problem: it covers the "
                    "number and placement of voters and replicas, host names, and finalizing an upgrade.");
  command
      ->add_option("--wait", options->wait_s,
                   "Wait until --check would pass, even while no node responds, then exit as --check does. The number "
                   "is optional.")
      ->type_name("SECONDS")
      ->expected(0, 1)
      ->default_str("60")
      ->check(CLI::Range(0, INT32_MAX));
  set_default_action(*command, [options, &exit_code] { exit_code = show_cluster(*options); });
  CLI::App* stop = command->add_subcommand(
      "can-stop",
      "Checks whether nodes can stop now without taking a partition offline or below min.insync.replicas, and without "
      "costing the quorum its majority. Exits with 0 if they can, 3 if they cannot, and 1 if it cannot tell.");
  stop->fallthrough();
  stop->add_option("NODE", options->nodes, "The ids of the nodes that would be down together.")
      ->required()
      ->check(CLI::Range(0, INT32_MAX));
  // A flag, so that it cannot take a node's id for its value.
  stop->add_flag_function(
      "--wait{60}", [options](int64_t seconds) { options->wait_s = std::clamp<int64_t>(seconds, 0, INT32_MAX); },
      "Wait until they can stop: up to a minute, or as many seconds as in --wait=300.");
  stop->callback([options, &exit_code] { exit_code = show_can_stop(*options); });
  CLI::App* drain =
      add_action(*command, "drain",
                 "Moves all replicas off the given nodes, even if they are down, and keeps new replicas off them.",
                 options, drain_nodes);
  drain->add_option("NODE", options->nodes, "The ids of the nodes.")->required()->check(CLI::Range(0, INT32_MAX));
  add_move_options(*drain, *options, "Cancel the running moves, and allow replicas on the nodes again.");
  CLI::App* removal =
      add_action(*command, "remove", "Unregisters a node that is permanently gone.", options, remove_node);
  removal->add_option("NODE", options->node, "The node's id.")->required()->check(CLI::Range(0, INT32_MAX));
}

}  // namespace ottla::cli
