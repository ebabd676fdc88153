#include "cluster/node/membership/membership.h"

#include <algorithm>
#include <utility>

#include "cluster/node/membership/cluster_discovery.h"
#include "cluster/node/membership/cluster_joiner.h"
#include "core/model/settings_handles.h"

namespace ottla {
namespace {

const StartError cancelled_error{"the node stops before it has found its cluster"};

// The id that the settings or the data directory name; kNoBroker if the node is new and the cluster chooses one.
BrokerId known_id(const SettingValues& node, const std::optional<DirectoryOwner>& owner, bool joins) {
  if (configured_node_id(node) == kNoBroker) {
    if (owner.has_value()) return owner->node;
    if (joins) return kNoBroker;
  }
  return BrokerId(static_cast<int32_t>(node.get(settings::kNodeId)));
}

void keep_id(SettingValues& node, BrokerId id) {
  const auto set = node.set(settings::kNodeId.name, std::to_string(id.value()), ConfigSource::static_broker);
  OTTLA_ASSERT(set.ok(), id.value());
}

// Bootstraps a cluster with the other voters, or rejoins it.
Result<ClusterDiscovery::DiscoveredCluster, StartError> find_cluster(Loop& loop, const NodeOptions& options,
                                                                     const PeerNode& self,
                                                                     std::vector<VoterAddress> voters,
                                                                     std::vector<BoundListener>& clients,
                                                                     std::vector<BoundListener>& controllers) {
  const bool ids_known =
      std::all_of(voters.begin(), voters.end(), [](const auto& each) { return each.id != kNoBroker; });
  if (ids_known && !self.cluster.empty())
    return ClusterDiscovery::DiscoveredCluster{self.cluster, std::move(voters), true};
  ClusterDiscovery finder(loop, *options.links,
                          {.self = self,
                           .voters = std::move(voters),
                           .new_cluster_id = std::string(options.settings->find(settings::kClusterId).value_or("")),
                           .entropy = options.entropy,
                           .threads = options.threads,
                           .sink = options.sink});
  // The others' settings may name any of these, but no node connects to a listener with SASL or TLS. Those are not
  // served yet.
  std::vector<BoundListener*> listeners;
  for (BoundListener& listener : clients) {
    if (listener.keys.tls == nullptr && listener.endpoint.mechanisms.empty()) listeners.push_back(&listener);
  }
  for (BoundListener& listener : controllers) listeners.push_back(&listener);
  for (BoundListener* listener : listeners) finder.listen(std::move(listener->socket));
  bool is_cancelled = false;
  loop.run_until([&] {
    is_cancelled = options.is_cancelled && options.is_cancelled();
    return is_cancelled || finder.found().has_value() || !finder.error().empty();
  });
  std::vector<FileDescriptor> sockets = finder.stop_listening();
  for (size_t i = 0; i < sockets.size(); ++i) listeners[i]->socket = std::move(sockets[i]);
  if (is_cancelled) return Failure(cancelled_error);
  if (!finder.error().empty()) return Failure(StartError{finder.error(), ErrorCode::bad_setting});
  return *finder.found();
}

Result<ClusterJoiner::DiscoveredCluster, StartError> join_cluster(Loop& loop, const NodeOptions& options,
                                                                  const PeerNode& self, std::vector<std::string> seeds,
                                                                  const std::vector<BoundListener>& clients,
                                                                  const std::vector<BoundListener>& controllers) {
  // The broker registers again under its new id, with the directories that it has then.
  RegisterBroker broker{.incarnation = self.incarnation, .rack = {}, .listeners = {}, .directories = {}};
  for (const auto* listeners : {&clients, &controllers}) {
    for (const BoundListener& listener : *listeners) {
      const Endpoint& at = listener.endpoint;
      broker.listeners.push_back({.name = at.name, .host = at.advertised_host, .port = at.advertised_port});
    }
  }
  ClusterJoiner joiner(loop, *options.links,
                       {.self = self,
                        .seeds = std::move(seeds),
                        .broker = std::move(broker),
                        .directory = std::string(options.settings->get(settings::kLogDirs).next().value_or("")),
                        .sink = options.sink});
  bool is_cancelled = false;
  loop.run_until([&] {
    is_cancelled = options.is_cancelled && options.is_cancelled();
    return is_cancelled || joiner.outcome().has_value();
  });
  if (is_cancelled) return Failure(cancelled_error);
  return *joiner.outcome();
}

}  // namespace

Result<NodeOrigin, StartError> find_membership(Loop& loop, const NodeOptions& options,
                                               const std::optional<DirectoryOwner>& owner,
                                               std::vector<BoundListener>& clients,
                                               std::vector<BoundListener>& controllers, BrokerOptions& broker) {
  SettingValues& node = *options.settings;
  const std::vector<std::string> seeds = join_addresses(node);
  const std::vector<VoterAddress> voters = initial_voters(node);
  NodeOrigin origin = NodeOrigin::bootstrapped;
  PeerNode self;
  self.cluster = owner.has_value() ? owner->cluster_id : "";
  self.recovery = owner.has_value() ? owner->recovery : Offset(0);
  self.id = known_id(node, owner, !seeds.empty());
  self.incarnation = options.incarnation.value_or(Uuid::random(*options.entropy));
  self.address = inter_node_address(node, controllers, clients);
  broker.incarnation = self.incarnation;
  broker.joined = !seeds.empty();
  broker.voters.emplace();
  if (!seeds.empty()) {
    OTTLA_TRY(const ClusterJoiner::DiscoveredCluster found,
              join_cluster(loop, options, self, seeds, clients, controllers));
    origin = NodeOrigin::joined;
    self.id = found.id;
    broker.recovery = found.recovery;
    broker.cluster_id = found.cluster_id;
    for (const auto& [id, address] : found.others) {
      broker.voters->push_back(id);
      options.links->add(id, address);
    }
  } else if (!voters.empty()) {
    OTTLA_TRY(const ClusterDiscovery::DiscoveredCluster found,
              find_cluster(loop, options, self, voters, clients, controllers));
    if (found.existed) origin = NodeOrigin::joined;
    broker.recovery = found.recovery;
    broker.cluster_id = found.cluster_id;
    for (const VoterAddress& voter : found.voters) {
      broker.voters->push_back(voter.id);
      if (voter.id != self.id) options.links->add(voter.id, voter.address);
    }
    // The nodes compare their lists. One may name the voters in another order, or one of them by two addresses.
    std::sort(broker.voters->begin(), broker.voters->end());
    broker.voters->erase(std::unique(broker.voters->begin(), broker.voters->end()), broker.voters->end());
  } else if (!owner.has_value() || !owner->joined) {
    broker.voters->push_back(self.id);
  }
  keep_id(node, self.id);
  return owner.has_value() ? NodeOrigin::rejoined : origin;
}

}  // namespace ottla
