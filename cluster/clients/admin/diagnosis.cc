#include "cluster/clients/admin/diagnosis.h"

#include <algorithm>
#include <functional>
#include <tuple>

#include "cluster/clients/admin/moves.h"
#include "cluster/clients/admin/upgrade.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/model/topic_name.h"

namespace ottla::admin {
namespace {

constexpr const char* kMetadataUnavailable = "nothing can be created or changed";
constexpr size_t kNamesMax = 3;
// Partitions with the same problem are grouped by the nodes that cause it. Beyond this many groups, they are merged.
constexpr size_t kGroupsMax = 3;

// "Partition orders-2", "3 partitions (orders-0, orders-1, orders-2)". It names those of internal topics last.
std::string partitions_text(std::vector<const PartitionInfo*> partitions) {
  if (partitions.size() == 1) return "Partition " + partitions[0]->name();
  std::stable_partition(partitions.begin(), partitions.end(),
                        [](const PartitionInfo* partition) { return !is_internal_topic(partition->topic); });
  std::string names;
  for (size_t i = 0; i < partitions.size() && i < kNamesMax; ++i) names += (i == 0 ? "" : ", ") + partitions[i]->name();
  if (partitions.size() > kNamesMax) names += ", ...";
  return std::to_string(partitions.size()) + " partitions (" + names + ")";
}

using Nodes = std::set<int32_t>;
using ByNodes = std::map<Nodes, std::vector<const PartitionInfo*>>;

// A few failed nodes of a large cluster occur in many combinations. Then the partitions become one group, with all
// these nodes. Returns whether they have.
bool merge_if_many(ByNodes& groups) {
  if (groups.size() <= kGroupsMax) return false;
  Nodes nodes;
  std::vector<const PartitionInfo*> all;
  for (const auto& [some, partitions] : groups) {
    nodes.insert(some.begin(), some.end());
    all.insert(all.end(), partitions.begin(), partitions.end());
  }
  std::ranges::sort(all);  // they are in one vector, in the order of their names
  groups.clear();
  groups.emplace(std::move(nodes), std::move(all));
  return true;
}

// Sorts partitions that have no leader by the nodes that have their records. The node may be down. Or it is up, but the
// replica was in a directory that it does not have any more.
void sort_offline(const ClusterDescription& cluster, ByNodes& by_down, ByNodes& by_diskless) {
  for (const PartitionInfo& partition : cluster.partitions) {
    if (partition.leader >= 0) continue;
    const Nodes all(partition.replicas.begin(), partition.replicas.end());
    Nodes down;
    for (const int32_t id : all) {
      if (!cluster.brokers.at(id).is_up) down.insert(id);
    }
    (down.empty() ? by_diskless[all] : by_down[down]).push_back(&partition);
  }
}

// The node follows the metadata log with another directory than the one in the voter set.
bool has_new_disk(const QuorumInfo& quorum, int32_t id) {
  const QuorumMember* observer = quorum.find(id, false);
  return quorum.find(id, true) != nullptr && observer != nullptr && quorum.is_responsive(*observer);
}

// Whether the node reports why the controller does not hear from it.
bool explains_fencing(const ClusterDescription& cluster, int32_t id) {
  return cluster.has_condition(id, Condition::node_isolated) || cluster.has_condition(id, Condition::syncs_hang);
}

void find_down(const ClusterDescription& cluster, const ByNodes& offline, std::vector<Diagnosis>& found) {
  Nodes down;
  for (const auto& [id, broker] : cluster.brokers) {
    if (!broker.is_up && !explains_fencing(cluster, id) &&
        !(cluster.quorum.has_value() && has_new_disk(*cluster.quorum, id)))
      down.insert(id);
  }
  const auto offline_text = [](const Nodes& nodes, const std::vector<const PartitionInfo*>& partitions) {
    return partitions_text(partitions) + (partitions.size() == 1 ? " is" : " are") + " offline, because only " +
           nodes_text(nodes) + (nodes.size() == 1 ? " has" : " have") + " the records.";
  };
  if (down.empty()) {
    for (const auto& [nodes, partitions] : offline) {
      found.push_back({Problem::partitions_offline, offline_text(nodes, partitions),
                       "They come back online when the controller hears from " + nodes_text(nodes) + " again."});
    }
    return;
  }
  const bool is_single = down.size() == 1;
  std::string what = capitalized(nodes_text(down)) + (is_single ? " is" : " are") +
                     " down: the controller gets no heartbeats from " + (is_single ? "it." : "them.");
  for (const auto& [nodes, partitions] : offline) what += " " + offline_text(nodes, partitions);
  const int32_t first = *down.begin();
  const std::string gone = cluster.brokers.at(first).replica_count > 0
                               ? replacement_text(first)
                               : "If node " + std::to_string(first) + " is permanently gone, `ottla cluster remove " +
                                     std::to_string(first) + "` unregisters it.";
  found.push_back({Problem::node_down, what,
                   "Restart " + nodes_text(down) + ". " +
                       (is_single ? "If it is running, its log shows the cause. "
                                  : "If they are running, their logs show the cause. ") +
                       gone});
  if (!offline.empty()) found.back().severity = Severity::critical;
}

// A node that has lost its directory has lost its id, too. If it joins again, it gets a new one.
void diagnose_changed_node_ids(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  for (const auto& [id, broker] : cluster.brokers) {
    if (broker.is_up || broker.replica_count == 0) continue;
    for (const auto& [new_id, other] : cluster.brokers) {
      if (!other.is_up || new_id < id || other.endpoint.host != broker.endpoint.host ||
          other.endpoint.port != broker.endpoint.port || other.replica_count > 0)
        continue;
      const std::string was = std::to_string(id);
      const std::string is = std::to_string(new_id);
      found.push_back({Problem::node_id_changed,
                       "Node " + is + " is running at the address of node " + was + ", and has no replicas.",
                       "If it is node " + was + " with an empty directory, stop it, run `ottla cluster remove " + is +
                           "`, delete its directory, and start it with `--set node.id=" + was + "`."});
    }
  }
}

void diagnose_lost_disks(const ByNodes& offline, std::vector<Diagnosis>& found) {
  for (const auto& [nodes, partitions] : offline) {
    const bool is_single = partitions.size() == 1;
    found.push_back(
        {Problem::partitions_offline,
         partitions_text(partitions) + (is_single ? " is" : " are") + " offline: " + nodes_text(nodes) +
             (nodes.size() == 1 ? " runs" : " run") + " without the disk that has the records.",
         "Start " + nodes_text(nodes) + " with the old directories in log.dirs. If they are lost, " +
             (nodes.size() == 1
                  ? "read what you need from the topic's other partitions, then delete the topic and create it again."
                  : "`kafka-leader-election.sh --election-type unclean` makes another replica the "
                    "leader.")});
  }
}

void find_under_replicated(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  ByNodes refusing;
  ByNodes writable;
  for (const PartitionInfo& partition : cluster.partitions) {
    if (!partition.is_under_replicated()) continue;
    Nodes behind(partition.replicas.begin(), partition.replicas.end());
    for (const int32_t id : partition.isr) behind.erase(id);
    (partition.isr.size() < partition.min_isr ? refusing : writable)[behind].push_back(&partition);
  }
  merge_if_many(refusing);
  const std::string lacks = merge_if_many(writable) ? "each ISR lacks some of " : "the ISR lacks ";
  const auto remedy = [&](const Nodes& behind) -> std::string {
    Nodes unable;
    for (const int32_t id : behind) {
      if (!cluster.brokers.at(id).is_up || cluster.has_condition(id, Condition::disk_full) ||
          cluster.has_condition(id, Condition::syncs_hang))
        unable.insert(id);
    }
    if (unable.empty()) return "Replicas catch up automatically while their node is running.";
    return "The replicas catch up once the problem with " + nodes_text(unable) + " is fixed.";
  };
  for (const auto& [nodes, partitions] : refusing) {
    found.push_back({Problem::under_min_isr,
                     partitions_text(partitions) + (partitions.size() == 1 ? " refuses" : " refuse") +
                         " writes with acks=all, because the ISR is smaller than min.insync.replicas. " +
                         capitalized(nodes_text(nodes)) + (nodes.size() == 1 ? " is" : " are") + " out of sync.",
                     remedy(nodes)});
  }
  for (const auto& [nodes, partitions] : writable) {
    found.push_back({Problem::under_replicated,
                     partitions_text(partitions) + (partitions.size() == 1 ? " is" : " are") +
                         " under-replicated: " + lacks + nodes_text(nodes) + ".",
                     remedy(nodes)});
  }
}

void find_moving(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  std::vector<const PartitionInfo*> moving;
  for (const PartitionInfo& partition : cluster.partitions) {
    if (partition.is_moving) moving.push_back(&partition);
  }
  if (moving.empty()) return;
  found.push_back({Problem::partitions_moving,
                   partitions_text(moving) + (moving.size() == 1 ? " is" : " are") + " moving to other nodes.",
                   "The old replicas are in sync, and stay until the new ones have caught up."});
}

void find_cordoned(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  Nodes cordoned;
  for (const LogDirectory& directory : cluster.directories) {
    if (directory.is_cordoned) cordoned.insert(directory.node);
  }
  if (cordoned.empty()) return;
  found.push_back({Problem::node_cordoned,
                   capitalized(nodes_text(cordoned)) +
                       (cordoned.size() == 1 ? " is cordoned, and gets" : " are cordoned, and get") +
                       " no new replicas.",
                   "`ottla cluster drain " + std::to_string(*cordoned.begin()) + " --cancel` undoes that."});
}

void find_unresponsive_voters(const QuorumInfo& quorum, std::vector<Diagnosis>& found) {
  size_t voter_count = 0;
  Nodes unreachable;
  for (const QuorumMember& member : quorum.members) {
    if (!member.votes) continue;
    ++voter_count;
    if (has_new_disk(quorum, member.id)) {
      found.push_back({Problem::voter_has_new_disk,
                       "Node " + std::to_string(member.id) + " has a new disk, and is not a voter yet.",
                       "It rejoins the voters as soon as it has caught up, if its process.roles includes controller. "
                       "Do not stop another node until then."});
    } else if (!quorum.is_responsive(member)) {
      unreachable.insert(member.id);
    }
  }
  if (unreachable.empty()) return;
  const bool is_single = unreachable.size() == 1;
  const size_t spare = (voter_count - 1) / 2 - std::min(unreachable.size(), (voter_count - 1) / 2);
  found.push_back({Problem::voter_down,
                   capitalized(nodes_text(unreachable)) +
                       (is_single ? " is a voter, and does" : " are voters, and do") + " not fetch from the leader. " +
                       (spare == 0 ? "If one more voter stops, " + std::string(kMetadataUnavailable) + "."
                                   : "One more voter can stop safely."),
                   "Restart " + nodes_text(unreachable) + ". If " + (is_single ? "it is" : "one is") +
                       " permanently gone, remove it from the voters: `ottla quorum remove " +
                       std::to_string(*unreachable.begin()) + "`."});
}

void find_slow_voters(const QuorumInfo& quorum, std::vector<Diagnosis>& found) {
  for (const QuorumMember& member : quorum.members) {
    if (!member.votes || quorum.is_caught_up(member) || !quorum.is_responsive(member)) continue;
    found.push_back({Problem::voter_lags,
                     "Node " + std::to_string(member.id) + " is a voter, and lags the leader by " +
                         count_text(static_cast<size_t>(std::max<int64_t>(quorum.lag_of(member), 0)), "record") + ".",
                     "Its log may show why. A slow disk is the usual reason."});
  }
}

void diagnose_too_few_voters(const QuorumInfo& quorum, std::vector<Diagnosis>& found) {
  std::vector<int32_t> voters;
  std::vector<int32_t> others;
  // A machine gets one voter, so `others` has one node of each machine that has none.
  std::set<std::string_view> machines;
  for (const QuorumMember& member : quorum.members) {
    if (!member.votes) continue;
    voters.push_back(member.id);
    if (!member.machine.empty()) machines.insert(member.machine);
  }
  for (const QuorumMember& member : quorum.members) {
    if (member.votes || !quorum.is_responsive(member)) continue;
    if (member.machine.empty() || machines.insert(member.machine).second) others.push_back(member.id);
  }
  const std::string unit = machines.empty() ? "node" : "machine";
  const std::string add = others.empty() ? "" : "`ottla quorum add " + std::to_string(others.front()) + "`";
  if (voters.size() == 2) {
    found.push_back({Problem::too_few_voters,
                     "There are two voters: while either of them is down, " + std::string(kMetadataUnavailable) + ".",
                     others.empty() ? (machines.empty() ? "Start a third node" : "Start a node on a third machine") +
                                          std::string(", which becomes a voter as soon as it has caught up.")
                                    : add + " makes a third node a voter."});
  }
  if (voters.size() != 1 || others.empty()) return;
  const std::string first = nodes_text({voters.front()});
  const auto is_down = [&](const QuorumMember& member) { return !member.votes && !quorum.is_responsive(member); };
  if (others.size() == 1 && std::ranges::any_of(quorum.members, is_down)) {
    found.push_back({Problem::too_few_voters,
                     "Only " + first + " is a voter: without it, " + kMetadataUnavailable + ".",
                     "Start the nodes that are down. Other nodes become voters when three " + unit + "s are up."});
  } else if (others.size() == 1) {
    found.push_back(
        {Problem::too_few_voters,
         "There are two " + unit + "s, and " + first + " must stay up: without it, " + kMetadataUnavailable + ".",
         "Start a third " + unit + ". If all three have the role controller, any one of them can stop then."});
  } else {
    found.push_back({Problem::too_few_voters,
                     "Only " + first + " is a voter: without it, " + kMetadataUnavailable + ".",
                     "Other nodes become voters when they have caught up, if they have the role controller. " + add +
                         " requests that, and reports what prevents it."});
  }
}

// A node with a misspelt name can still connect to the others. It looks healthy until somebody has to connect to it.
void find_unknown_names(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  std::map<std::string, Nodes> by_host;
  for (const auto& [id, broker] : cluster.brokers) {
    if (broker.is_up && cluster.unresolved_hosts.contains(broker.endpoint.host))
      by_host[broker.endpoint.host].insert(id);
  }
  const std::string remedy =
      "Clients and other nodes must be able to resolve it. If it is wrong, restart the node with a different --name or "
      "advertised.listeners.";
  if (by_host.size() > kGroupsMax) {
    Nodes all;
    for (const auto& [host, nodes] : by_host) all.insert(nodes.begin(), nodes.end());
    found.push_back({Problem::host_unresolved,
                     capitalized(nodes_text(all)) + " advertise hosts such as " + by_host.begin()->first +
                         ", and this machine cannot resolve their names.",
                     remedy});
    return;
  }
  for (const auto& [host, nodes] : by_host) {
    found.push_back({Problem::host_unresolved,
                     capitalized(nodes_text(nodes)) + (nodes.size() == 1 ? " advertises" : " advertise") +
                         " the host " + host + ", and this machine cannot resolve that name.",
                     remedy});
  }
}

// The controller hears from these nodes, so it moves no partition away from them.
void find_unresponsive(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  Nodes nodes;
  for (const int32_t id : cluster.unresponsive) {
    if (!cluster.unresolved_hosts.contains(cluster.brokers.at(id).endpoint.host)) nodes.insert(id);
  }
  if (nodes.empty()) return;
  found.push_back({Problem::node_unreachable,
                   capitalized(nodes_text(nodes)) + (nodes.size() == 1 ? " is" : " are") +
                       " up according to the controller, but cannot be reached from this machine.",
                   "Clients on this machine cannot use the partitions led there. Unless a node has just stopped, check "
                   "advertised.listeners, the network and the firewalls."});
}

void find_foreign_clusters(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  for (const auto& [id, other] : cluster.foreign_clusters) {
    found.push_back({Problem::another_cluster,
                     "Another cluster, " + other + ", is running at the address of " + nodes_text({id}) +
                         ". Clients that connect there first write to that cluster.",
                     "If the node started without its volume, stop it and mount the volume. Set ottla.join so that a "
                     "node never bootstraps a cluster in an empty directory."});
  }
}

// How many machines these nodes are on, and how many of them are on the fullest one.
std::pair<size_t, size_t> count_machines(const ClusterDescription& cluster, std::span<const int32_t> nodes) {
  std::vector<std::string_view> named;
  for (const int32_t id : nodes) {
    const auto broker = cluster.brokers.find(id);
    if (broker != cluster.brokers.end() && !broker->second.machine.empty()) named.push_back(broker->second.machine);
  }
  size_t count = nodes.size() - named.size();
  size_t fullest = 1;
  for (auto at = named.begin(); at != named.end(); ++at) {
    const auto before = static_cast<size_t>(std::count(named.begin(), at, *at));
    count += before == 0 ? 1 : 0;
    fullest = std::max(fullest, before + 1);
  }
  return {count, fullest};
}

// Ottla spreads replicas and voters over the machines that it has at that time. An operator may place them anywhere.
void find_shared_machines(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  std::vector<int32_t> brokers;
  for (const auto& [id, broker] : cluster.brokers) brokers.push_back(id);
  const size_t machine_count = count_machines(cluster, brokers).first;
  if (machine_count == brokers.size()) return;
  std::vector<const PartitionInfo*> crowded;
  for (const PartitionInfo& partition : cluster.partitions) {
    const size_t used = count_machines(cluster, partition.replicas).first;
    if (used < std::min(partition.replicas.size(), machine_count)) crowded.push_back(&partition);
  }
  if (!crowded.empty()) {
    found.push_back({Problem::replicas_share_machine,
                     partitions_text(crowded) + (crowded.size() == 1 ? " has" : " have") +
                         " several replicas on one machine, and none on another.",
                     "`ottla balance` moves replicas."});
  }
  if (!cluster.quorum.has_value() || machine_count < 3) return;
  std::vector<int32_t> voters;
  for (const QuorumMember& member : cluster.quorum->members) {
    if (member.votes) voters.push_back(member.id);
  }
  if (voters.size() < 3 || count_machines(cluster, voters).second * 2 < voters.size()) return;
  found.push_back(
      {Problem::voters_share_machine,
       "At least half of the voters are on one machine: without it, " + std::string(kMetadataUnavailable) + ".",
       "Move a vote to another machine, with `ottla quorum add` and `ottla quorum remove`."});
}

// Many nodes may have the same condition, and then only the first few are shown.
void add_conditions(const ClusterDescription& cluster, const std::function<bool(const ConditionReport&)>& is_wanted,
                    std::vector<Diagnosis>& found) {
  struct OfCode {
    size_t shown_count = 0;
    size_t last_shown = 0;
    Nodes others;
  };
  std::map<std::string_view, OfCode> by_code;
  // Each replica of a partition reports that they differ.
  std::set<std::string_view> differing;
  for (const auto& [node, conditions] : cluster.conditions) {
    for (const ConditionReport& condition : conditions) {
      if (!is_wanted(condition)) continue;
      if (condition.code == code_of(Condition::replicas_differ)) {
        const size_t known_count = differing.size();
        differing.insert(condition.subjects.begin(), condition.subjects.end());
        if (differing.size() == known_count) continue;
      }
      OfCode& same = by_code[condition.code];
      if (same.shown_count == kGroupsMax) {
        same.others.insert(node);
        continue;
      }
      ++same.shown_count;
      same.last_shown = found.size();
      found.emplace_back(node, condition);
    }
  }
  for (const auto& [code, same] : by_code) {
    if (same.others.empty()) continue;
    found[same.last_shown].what +=
        " " + capitalized(nodes_text(same.others)) + (same.others.size() == 1 ? " reports" : " report") + " this, too.";
  }
}

// Apache Kafka has no conditions, but it reports this.
void find_offline_directories(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  for (const LogDirectory& directory : cluster.directories) {
    if (directory.error == ErrorCode::none || cluster.has_condition(directory.node, Condition::disk_failed)) continue;
    found.push_back({Problem::log_dir_offline,
                     "The disk of " + directory.path + " on " + nodes_text({directory.node}) + " has failed.",
                     "Replace the disk or remove it from log.dirs, and restart the node."});
  }
}

void find_silent_nodes(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  if (cluster.silent.empty()) return;
  const bool is_single = cluster.silent.size() == 1;
  found.push_back({Problem::node_unresponsive,
                   capitalized(nodes_text(cluster.silent)) + (is_single ? " does" : " do") +
                       " not respond when asked for " + (is_single ? "its" : "their") + " conditions.",
                   "A node may have just stopped, or be paused or overloaded. Check its process, its log and the "
                   "network."});
}

void find_unchecked_nodes(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  if (cluster.hides_quorum) {
    found.push_back({Problem::node_not_checked, "No node was checked, because this user may not describe the cluster.",
                     "Ask as a user who has a describe ACL on the cluster."});
  }
  if (cluster.unchecked.empty()) return;
  found.push_back(
      {Problem::node_not_checked,
       capitalized(nodes_text(cluster.unchecked)) + (cluster.unchecked.size() == 1 ? " was" : " were") +
           " not checked for problems such as a full disk, a wrong clock or a damaged replica.",
       "Apache Kafka and older releases of Ottla do not report those. A node that this machine cannot reach "
       "reports them once the upgrade is finalized."});
}

void find_unfinalized_upgrade(const ClusterDescription& cluster, std::vector<Diagnosis>& found) {
  if (cluster.finalizable_level == 0) return;
  found.push_back({Problem::upgrade_not_finalized,
                   "All nodes support level " + std::to_string(cluster.finalizable_level) + " of " + kVersionFeature +
                       ", but it is not finalized. Its new features stay disabled.",
                   "`ottla upgrade finalize` enables them. No node can go back to an older version afterwards."});
}

// --- Stopping nodes

// The controller fences a node only after its session timeout. Its fetches of the metadata show sooner that it is gone.
Nodes find_live_nodes(const ClusterDescription& cluster) {
  Nodes live;
  for (const QuorumMember& member : cluster.quorum->members) {
    if (cluster.quorum->is_responsive(member)) live.insert(member.id);
  }
  for (const auto& [id, broker] : cluster.brokers) {
    if (!broker.is_up) {
      live.erase(id);
    } else if (cluster.quorum->find(id, true) == nullptr && cluster.quorum->find(id, false) == nullptr) {
      live.insert(id);
    }
  }
  return live;
}

bool depends_on(const PartitionInfo& partition, const Nodes& nodes) {
  return partition.leader >= 0 && std::ranges::any_of(partition.isr, [&](int32_t id) { return nodes.contains(id); });
}

void find_lost_majority(const QuorumInfo& quorum, const Nodes& stopping, const Nodes& live,
                        std::vector<Diagnosis>& found) {
  size_t voter_count = 0;
  size_t left_count = 0;
  bool loses_voter = false;
  Nodes unfit;
  for (const QuorumMember& member : quorum.members) {
    if (!member.votes) continue;
    ++voter_count;
    if (stopping.contains(member.id)) {
      loses_voter |= quorum.is_responsive(member);
    } else if (live.contains(member.id) && quorum.is_responsive(member) && quorum.is_caught_up(member) &&
               !has_new_disk(quorum, member.id)) {
      ++left_count;
    } else {
      unfit.insert(member.id);
    }
  }
  if (!loses_voter || left_count * 2 > voter_count) return;
  found.push_back({Problem::would_lose_quorum,
                   "The metadata quorum would lose its majority: " + std::to_string(left_count) + " of " +
                       count_text(voter_count, "voter") + " would be up and caught up.",
                   !unfit.empty()    ? "Wait for " + nodes_text(unfit) + " to start and catch up."
                   : voter_count < 3 ? "You need three voters to tolerate the loss of one; `ottla quorum` lists them."
                                     : "Stop fewer voters at a time."});
}

StopVerdict judge_stop(const ClusterDescription& cluster, const Nodes& stopping) {
  const Nodes live = find_live_nodes(cluster);
  std::vector<const PartitionInfo*> offline;
  std::vector<const PartitionInfo*> refusing;
  Nodes awaited_by_offline;
  Nodes awaited_by_refusing;
  for (const PartitionInfo& partition : cluster.partitions) {
    if (!depends_on(partition, stopping)) continue;
    const auto stays = [&](int32_t id) {
      return !stopping.contains(id) && live.contains(id) && partition.is_in_isr(id);
    };
    const auto left_count = static_cast<size_t>(std::ranges::count_if(partition.replicas, stays));
    if (left_count > 0 && partition.min_isr == 0) {
      throw Error(ErrorCode::invalid_state, "cannot tell: min.insync.replicas of topic " + partition.topic +
                                                " is not known. The user needs a describe_configs ACL on it");
    }
    if (left_count > 0 && left_count >= partition.min_isr) continue;
    (left_count == 0 ? offline : refusing).push_back(&partition);
    for (const int32_t id : partition.replicas) {
      if (!stopping.contains(id) && !stays(id)) (left_count == 0 ? awaited_by_offline : awaited_by_refusing).insert(id);
    }
  }
  const auto remedy = [&](const Nodes& awaited) -> std::string {
    if (!awaited.empty()) return "Wait for the replicas on " + nodes_text(awaited) + " to be in sync.";
    return std::string(stopping.size() > 1 ? "Stop fewer nodes at a time. " : "") +
           "`ottla topic alter --replication-factor` adds replicas on other nodes.";
  };
  StopVerdict verdict{stopping, {}};
  find_lost_majority(*cluster.quorum, stopping, live, verdict.obstacles);
  if (!offline.empty()) {
    verdict.obstacles.push_back({Problem::would_go_offline,
                                 partitions_text(offline) + " would be offline: no other replica is in sync.",
                                 remedy(awaited_by_offline)});
  }
  if (!refusing.empty()) {
    verdict.obstacles.push_back({Problem::would_refuse_writes,
                                 partitions_text(refusing) +
                                     " would refuse writes with acks=all: the ISR would be smaller than "
                                     "min.insync.replicas.",
                                 remedy(awaited_by_refusing)});
  }
  return verdict;
}

void check_can_judge(const ClusterDescription& cluster, const Nodes& stopping) {
  if (cluster.hides_quorum) {
    throw Error(ErrorCode::cluster_authorization_failed,
                "cannot tell: this user may not describe the metadata quorum. It needs a describe ACL on the cluster");
  }
  if (!cluster.quorum) {
    throw Error(ErrorCode::not_controller,
                "cannot tell: the metadata quorum has no leader, so the state of nodes and partitions is not known");
  }
  Nodes known;
  for (const NodeInfo& node : cluster.nodes()) known.insert(node.id);
  for (const int32_t id : stopping) {
    if (known.contains(id)) continue;
    throw Error(ErrorCode::invalid_argument, "the cluster has no " + nodes_text({id}) + ", only " + nodes_text(known));
  }
}

}  // namespace

Diagnosis::Diagnosis(Problem problem, std::string what_text, std::string remedy_text)
    : what(std::move(what_text)), remedy(std::move(remedy_text)) {
  constexpr std::pair<std::string_view, Severity> kProblems[] = {
#define OTTLA_DIAGNOSIS(code, severity, description) {#code, Severity::severity},
#include "cluster/clients/admin/diagnoses.inc"
#undef OTTLA_DIAGNOSIS
  };
  std::tie(code, severity) = kProblems[static_cast<size_t>(problem)];
}

Diagnosis::Diagnosis(int32_t of_node, const ConditionReport& condition)
    : code(condition.code),
      severity(condition.severity),
      what(condition.problem),
      remedy(condition.remedy),
      node(of_node) {}

Fields Diagnosis::fields() const {
  return {{"code", code},
          {"severity", kSeverityNames[static_cast<size_t>(severity)]},
          {"node", omit_if(node < 0, node)},
          {"problem", what},
          {"remedy", remedy},
          {"advice", is_advice()}};
}

std::string replacement_text(int32_t node) {
  return "If node " + std::to_string(node) +
         " is permanently gone, start a replacement with an empty directory: `ottla node --join ADDRESS --set "
         "node.id=" +
         std::to_string(node) +
         "`. It gets back the records that other nodes have. A secure cluster admits it with a token from `ottla "
         "invite`.";
}

std::vector<Diagnosis> diagnose(const QuorumInfo& quorum) {
  std::vector<Diagnosis> found;
  find_unresponsive_voters(quorum, found);
  find_slow_voters(quorum, found);
  diagnose_too_few_voters(quorum, found);
  return found;
}

std::vector<Diagnosis> diagnose_partitions(const ClusterDescription& cluster) {
  std::vector<Diagnosis> found;
  if (!cluster.quorum.has_value() && !cluster.hides_quorum) {
    found.push_back(
        {Problem::no_controller,
         "The metadata quorum has no leader: " + std::string(kMetadataUnavailable) + ", and failures go unnoticed.",
         "A majority of the voters must be running and able to reach each other. " +
             (cluster.unreachable.empty()
                  ? "The nodes' logs show the cause."
                  : capitalized(nodes_text(cluster.unreachable)) + " cannot be reached from here.")});
    return found;  // the metadata of nodes and partitions is stale, and advice from it could do harm
  }
  ByNodes by_down;
  ByNodes by_diskless;
  sort_offline(cluster, by_down, by_diskless);
  merge_if_many(by_down);
  merge_if_many(by_diskless);
  find_down(cluster, by_down, found);
  diagnose_lost_disks(by_diskless, found);
  find_under_replicated(cluster, found);
  find_moving(cluster, found);
  return found;
}

std::vector<Diagnosis> diagnose(const ClusterDescription& cluster) {
  std::vector<Diagnosis> found;
  const auto is_wait = [](const ConditionReport& each) { return each.code == code_of(Condition::follower_awaited); };
  const auto is_advice = [](const ConditionReport& each) { return each.severity == Severity::advice; };
  add_conditions(cluster, [&](const ConditionReport& each) { return !is_advice(each) && !is_wait(each); }, found);
  find_offline_directories(cluster, found);
  find_foreign_clusters(cluster, found);
  std::ranges::move(diagnose_partitions(cluster), std::back_inserter(found));
  if (cluster.quorum.has_value()) {
    diagnose_changed_node_ids(cluster, found);
    std::ranges::move(diagnose(*cluster.quorum), std::back_inserter(found));
  }
  find_silent_nodes(cluster, found);
  // Any other problem would explain the wait for a follower better.
  if (std::ranges::all_of(found, &Diagnosis::is_advice)) add_conditions(cluster, is_wait, found);
  add_conditions(cluster, is_advice, found);
  find_unchecked_nodes(cluster, found);
  find_cordoned(cluster, found);
  find_unknown_names(cluster, found);
  find_unresponsive(cluster, found);
  find_shared_machines(cluster, found);
  find_unfinalized_upgrade(cluster, found);
  std::ranges::stable_partition(found, std::not_fn(&Diagnosis::is_advice));
  return found;
}

Health health_of(const ClusterDescription& cluster, const std::vector<Diagnosis>& diagnoses) {
  if (!cluster.quorum.has_value() && !cluster.hides_quorum) return Health::unavailable;
  if (!std::ranges::all_of(diagnoses, &Diagnosis::is_advice)) return Health::degraded;
  return cluster.hides_quorum ? Health::unknown : Health::healthy;
}

Future<ClusterDescription> inspect_cluster(Admin admin) {
  return fetch_cluster(admin, {}).then([admin](ClusterDescription fetched) -> Future<ClusterDescription> {
    if (fetched.hides_quorum) return fetched;
    const Future<int16_t> finalizable =
        fetched.quorum.has_value() ? find_finalizable_level(admin, fetched) : Future<int16_t>(0);
    const auto cluster = std::make_shared<ClusterDescription>(std::move(fetched));
    return finalizable
        .then([admin, cluster](int16_t level) {
          cluster->finalizable_level = level;
          return inspect_nodes(admin, std::move(*cluster));
        })
        .then([admin](ClusterDescription inspected) -> Future<ClusterDescription> {
          if (!inspected.quorum.has_value()) return inspected;
          return mark_moves(admin, std::move(inspected));
        });
  });
}

Future<StopVerdict> can_stop(Admin admin, std::set<int32_t> nodes) {
  return fetch_cluster(admin, {})
      .then([admin, nodes](ClusterDescription cluster) {
        check_can_judge(cluster, nodes);
        return fetch_min_isr(admin, std::move(cluster), [&](const PartitionInfo& partition) {
          return partition.min_isr == 0 && depends_on(partition, nodes);
        });
      })
      .then([nodes](const ClusterDescription& cluster) { return judge_stop(cluster, nodes); });
}

Fields QuorumInfo::fields() const {
  const JsonArray nodes(members, [this](const QuorumMember& member) {
    return Fields{{"id", member.id},
                  {"directoryId", member.directory.text()},
                  {"role", role_of(member)},
                  {"logEndOffset", member.log_end},
                  {"lag", lag_of(member)},
                  {"lastFetchTimestamp", member.last_fetch_ms},
                  {"lastCaughtUpTimestamp", member.caught_up_ms}};
  });
  return {{"leaderId", leader},
          {"leaderEpoch", epoch},
          {"highWatermark", high_watermark},
          {"nodes", nodes},
          {"problems", diagnose(*this)}};
}

Fields ClusterDescription::fields() const {
  return summary_fields() + Fields{{"partitions", JsonArray(partitions, std::mem_fn(&PartitionInfo::brief_fields))}};
}

Fields ClusterDescription::summary_fields() const {
  constexpr const char* kHealthNames[] = {"healthy", "degraded", "unavailable", "unknown"};
  const std::vector<Diagnosis> diagnoses = diagnose(*this);
  return {{"clusterId", id},
          {"health", kHealthNames[static_cast<size_t>(health_of(*this, diagnoses))]},
          {"controllerId", quorum ? quorum->leader : -1},
          {"controllerEpoch", quorum ? quorum->epoch : -1},
          {"nodes", nodes()},
          {"balancer", quorum ? omit_if_empty(quorum->balancer_status) : Json::omitted()},
          {"problems", diagnoses}};
}

}  // namespace ottla::admin
