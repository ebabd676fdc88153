#include "cluster/server/node/membership/membership.h"

#include <memory>
#include <utility>

#include "cluster/server/node/membership/rejecting_handler.h"
#include "cluster/server/node/membership/run_search.h"
#include "cluster/transport/net/host.h"
#include "core/foundation/model/handles/node.h"

namespace ottla {
namespace {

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

// The broker registers again under its new id, with the directories that it has then.
RegisterBroker first_registration(const PeerNode& self, const std::vector<BoundListener>& clients,
                                  const std::vector<BoundListener>& controllers) {
  RegisterBroker broker{.incarnation = self.incarnation, .rack = {}, .listeners = {}, .directories = {}};
  for (const auto* listeners : {&clients, &controllers}) {
    for (const BoundListener& listener : *listeners) {
      const Endpoint& at = listener.endpoint;
      broker.listeners.push_back({.name = at.name, .host = at.advertised_host, .port = at.advertised_port});
    }
  }
  return broker;
}

// Initial voters ask each other, so they have to respond meanwhile. The others' settings may name any of these
// listeners, but no node connects to one with SASL or TLS. Those are not served yet.
Result<FoundCluster, StartError> while_responding(Loop& loop, const NodeOptions& options,
                                                  std::vector<BoundListener>& clients,
                                                  std::vector<BoundListener>& controllers,
                                                  const std::function<Result<FoundCluster, StartError>()>& run) {
  RejectingHandler handler;
  Host host(loop, handler, *options.threads, nullptr, *options.sink);
  host.connect_peers(*options.links);
  std::vector<BoundListener*> listeners;
  for (BoundListener& listener : clients) {
    if (listener.keys.tls == nullptr && listener.endpoint.mechanisms.empty()) listeners.push_back(&listener);
  }
  for (BoundListener& listener : controllers) listeners.push_back(&listener);
  for (BoundListener* listener : listeners) host.listen(ListenerId(0), "CONTROLLER", std::move(listener->socket), {});
  Result<FoundCluster, StartError> found = run();
  std::vector<FileDescriptor> sockets = host.release_listeners();
  for (size_t i = 0; i < sockets.size(); ++i) listeners[i]->socket = std::move(sockets[i]);
  return found;
}

}  // namespace

Result<NodeOrigin, StartError> find_membership(Loop& loop, const NodeOptions& options,
                                               const std::optional<DirectoryOwner>& owner,
                                               std::vector<BoundListener>& clients,
                                               std::vector<BoundListener>& controllers, BrokerOptions& broker) {
  SettingValues& node = *options.settings;
  Links& links = *options.links;
  const std::vector<std::string> seeds = join_addresses(node);
  std::vector<VoterAddress> contacts = seeds.empty() ? initial_voters(node) : std::vector<VoterAddress>();
  const bool is_initial_voter = !contacts.empty();
  for (const std::string& seed : seeds) contacts.push_back({.address = seed});
  const bool joins = !seeds.empty() || (contacts.empty() && owner.has_value() && owner->joined);
  PeerNode self;
  self.cluster = owner.has_value() ? owner->cluster_id : "";
  self.recovery = owner.has_value() ? owner->recovery : Offset(0);
  self.founding = owner.has_value() ? owner->founding : Uuid();
  self.id = known_id(node, owner, joins);
  self.incarnation = options.incarnation.value_or(Uuid::random(*options.entropy));
  self.address = inter_node_address(node, controllers, clients);
  // The links may call back after this function has returned.
  const auto search = std::make_shared<ClusterSearch>(ClusterSearch::Options{
      .self = self,
      .contacts = std::move(contacts),
      .joins = joins,
      .has_metadata = !broker.known_nodes.empty() || (owner.has_value() && has_metadata_records(*broker.disks.front())),
      .known_nodes = broker.known_nodes,
      .new_cluster_id = std::string(node.find(settings::kClusterId).value_or("")),
      .directory = std::string(node.get(settings::kLogDirs).next().value_or("")),
      .entropy = options.entropy,
      .sink = options.sink});
  const RegisterBroker registration = first_registration(self, clients, controllers);
  const auto send = [&](const ClusterSearch::Request& request) {
    if (request.kind == ClusterSearch::Request::Kind::admit) {
      return links.allocate_id(request.address, registration,
                               [search](const auto& response) { search->on_registration(response); });
    }
    links.describe_node(request.address,
                        [search, &links, is_initial_voter, at = request.contact](const auto& response) {
                          search->on_description(at, response);
                          if (is_initial_voter && !search->outcome().has_value()) links.set_self(search->self());
                        });
  };
  const auto run = [&] { return run_search(loop, *search, send, options.is_cancelled); };
  const bool responds = is_initial_voter && !search->outcome().has_value();
  if (responds) links.set_self(self);
  OTTLA_TRY(const FoundCluster found, responds ? while_responding(loop, options, clients, controllers, run) : run());
  found.configure(broker);
  for (const auto& [id, address] : found.addresses) links.add(id, address);
  keep_id(node, found.self.id);
  return owner.has_value() ? NodeOrigin::rejoined : found.has_existed ? NodeOrigin::joined : NodeOrigin::bootstrapped;
}

}  // namespace ottla
