#include "cluster/server/node/node.h"

#include <algorithm>
#include <utility>

#include "cluster/schema/codec.h"
#include "cluster/server/node/broker_handler.h"
#include "cluster/server/node/config/data_directory.h"
#include "cluster/server/node/config/memory_limit.h"
#include "cluster/server/node/descriptor_budget.h"
#include "cluster/server/node/membership/address_book.h"
#include "cluster/server/node/membership/membership.h"
#include "cluster/server/node/monitoring_port.h"
#include "cluster/server/node/process_metrics.h"
#include "cluster/server/node/registry_port.h"
#include "cluster/server/node/security/certificate_reloader.h"
#include "cluster/transport/net/host.h"
#include "cluster/transport/net/socket.h"
#include "core/broker/feature_check.h"
#include "core/foundation/io/io_error.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/model/settings_handles.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/boot_id.h"
#include "core/foundation/os/posix_clock.h"
#include "core/foundation/os/posix_disk.h"

namespace ottla {
namespace {

StartError cannot_open(const std::string& directory, const IoError& error) {
  if (error == IoError::wrong_kind) {
    return {"log.dirs: " + directory + ": there is a file where a directory is expected", ErrorCode::bad_setting};
  }
  // Missing permissions mean a wrong setting, not a failed disk.
  const bool forbidden = error == IoError::denied || error == IoError::read_only;
  return {"log.dirs: " + describe(error, directory), forbidden ? ErrorCode::bad_setting : code_of(error)};
}

// A client on another machine is not sent to loopback. It might find another registry there, with other ids.
std::string find_registry_url(const NodeOptions& options, const std::string& advertised_host,
                              const std::string& client_address) {
  RegistryAddress address = options.registry_elsewhere.value_or(RegistryAddress());
  if (options.registry != nullptr) {
    auto opened = options.registry->open();
    if (!opened.ok()) options.sink->warn("cannot open the schema registry's port", {{"why", opened.error().text}});
    if (opened.ok()) address = std::move(*opened);
  }
  const bool is_local = is_loopback(client_address) || client_address == advertised_host;
  return address.is_loopback && !is_local ? std::string() : address.url(advertised_host);
}

}  // namespace

IoResult<std::unique_ptr<Disk>> open_posix_disk(const std::string& directory) {
  OTTLA_TRY(std::unique_ptr<Disk> disk, PosixDisk::open_or_create(directory));
  return disk;
}

Result<std::vector<std::unique_ptr<Disk>>, StartError> open_disks(const SettingValues& node, const OpenDisk& open) {
  std::vector<std::unique_ptr<Disk>> disks;
  SettingList directories = node.get(settings::kLogDirs);
  while (const auto directory = directories.next()) {
    auto disk = open(std::string(*directory));
    if (!disk.ok()) return Failure(cannot_open(std::string(*directory), disk.error()));
    disks.push_back(std::move(*disk));
  }
  return disks;
}

// Members are in the order of their use: each may use those above it, and is destroyed before them.
struct Node::Components {
  std::vector<std::unique_ptr<Disk>> disks;
  std::unique_ptr<Broker> broker;
  std::optional<BrokerHandler> handler;
  std::unique_ptr<Host> host;
  std::unique_ptr<CertificateReloader> certificates;
  std::vector<std::unique_ptr<JwksFetcher>> issuers;
  std::unique_ptr<AddressBook> addresses;  // of the other nodes
  std::unique_ptr<MonitoringPort> monitoring;
  RegistryPort* registry = nullptr;  // null: this node does not serve it
  std::vector<std::string> listeners;
  std::optional<ClientListener> first_client_listener;
  std::string bootstrap;
  std::string local_address;
  std::string peer_address;
  std::string metrics_address;
  NodeOrigin origin = NodeOrigin::rejoined;
  std::function<bool()> awaits_ca_keys;  // null once the node was ready
  const Timestamp started = wall_now();

  void use(SettingValues& settings, LockedDirectory own);
  [[nodiscard]] std::vector<Disk*> all_disks() const;
  void listen(const SettingValues& settings, std::vector<BoundListener> clients,
              std::vector<BoundListener> controllers);
  void in_broker(const std::function<void()>& step);
  Readiness readiness();
  void write_metrics(std::string& text, const NodeOptions& options);
};

void Node::Components::use(SettingValues& settings, LockedDirectory own) {
  const auto set = settings.set(settings::kLogDirs.name, own.name, ConfigSource::static_broker);
  OTTLA_ASSERT(set.ok(), own.name);
  disks.push_back(std::move(own.disk));
}

std::vector<Disk*> Node::Components::all_disks() const {
  std::vector<Disk*> all;
  for (const auto& disk : disks) all.push_back(disk.get());
  return all;
}

Result<std::unique_ptr<Node>, StartError> Node::start(Loop& loop, const NodeOptions& options) {
  auto components = std::make_unique<Components>();
  SettingValues& settings = *options.settings;
  if (const auto foreign = find_foreign_voter(settings)) {
    return Failure(
        StartError{*foreign + " is refused: it names this node, but the address does not belong to this machine",
                   ErrorCode::unsupported_setting});
  }
  const bool joins = !join_addresses(settings).empty();
  // Nodes of one process know each other, and accept no connections from other nodes.
  const bool is_reachable = options.links != nullptr && options.cluster == nullptr;
  if (!is_reachable && (joins || !initial_voters(settings).empty())) {
    return Failure(StartError{"the settings name other nodes, and an embedded cluster cannot reach any",
                              ErrorCode::unsupported_setting});
  }
  // The ports come first: if another node already runs with these settings, its directories stay untouched.
  OTTLA_TRY(std::vector<BoundListener> clients, bind_listeners(settings, client_endpoints(settings), *options.sink));
  std::vector<BoundListener> controllers;
  if (is_reachable) {
    OTTLA_TRY(controllers, bind_listeners(settings, controller_endpoints(settings), *options.sink));
  }
  if (clients.empty() && (controllers.empty() || has_role(settings, "broker"))) {
    return Failure(StartError{"listeners: there is no client listener; add one", ErrorCode::bad_setting});
  }
  const bool needs_login = !clients.empty() && authenticates_over_tls(settings, clients.front());
  OTTLA_TRY(
      components->monitoring,
      MonitoringPort::open(loop, *options.threads, *options.sink, settings,
                           {HttpLimits(options), http_host_names(options, clients.empty() ? controllers : clients),
                            needs_login ? clients.front().keys.tls : nullptr}));
  if (options.registry != nullptr) OTTLA_TRY_DONE(options.registry->configure(clients));
  // Nodes that join may share a working directory, so each looks for a directory of its own.
  const bool chooses = joins && settings.source(settings::kLogDirs.name) == ConfigSource::default_config;
  const std::string directory(settings.get(settings::kLogDirs).next().value_or(""));
  if (!chooses) {
    OTTLA_TRY(components->disks, open_disks(settings, options.open_disk));
  } else {
    OTTLA_TRY(LockedDirectory left, find_previous_directory(directory, configured_node_id(settings)));
    if (left.disk != nullptr) components->use(settings, std::move(left));
  }

  if (!components->disks.empty()) OTTLA_TRY_DONE(check_finalized_features(*components->disks.front()));

  BrokerOptions broker;
  broker.settings = &settings;
  broker.sink = options.sink;
  broker.entropy = options.entropy;
  broker.ephemeral = options.ephemeral;
  broker.time_advances = options.time_advances;
  const DescriptorBudget descriptors = DescriptorBudget::of_this_process(options.nodes_in_process);
  broker.files_open_max = descriptors.files_max;
  broker.memory = memory_budget(settings, options.nodes_in_process);
  broker.boot_id = boot_id();
  broker.replication_window_size = static_cast<size_t>(settings.get(settings::kReplicationWindowBytes));
  broker.admin = options.admin;
  broker.sasl_secret = options.sasl_secret;
  broker.has_secure_links = !is_reachable || options.links->authenticates_peers();
  for (const BoundListener& listener : clients) {
    const auto session_max = Duration::from_ms(settings.get(settings::kConnectionsMaxReauthMs, listener.endpoint.name));
    broker.listeners.push_back(
        {listener.endpoint.name, listener.endpoint.advertised_host, listener.endpoint.advertised_port, false,
         listener.endpoint.mechanisms, listener.keys.tokens,
         session_max > Duration() ? std::optional(session_max) : std::nullopt, listener.keys.map_subject});
  }
  for (const BoundListener& controller : controllers) {
    const Endpoint& endpoint = controller.endpoint;
    broker.listeners.push_back({endpoint.name, endpoint.advertised_host, endpoint.advertised_port, true});
  }
  broker.schema_parser = &schema_parser();
  broker.make_interceptor = options.make_interceptor;
  broker.registry_url = [options, listeners = broker.listeners](ListenerId id, const std::string& client_address) {
    return find_registry_url(options, listeners.at(id.value()).advertised_host, client_address);
  };
  if (options.cluster != nullptr) {
    // Such nodes count as one machine. Here each would count by itself, and topics would get replicas on all of them.
    OTTLA_TRY(const std::optional<DirectoryOwner> owner, Broker::find_meta_properties(components->all_disks()));
    if (owner.has_value() && owner->joined) {
      return Failure(
          StartError{std::string(components->disks.front()->name()) +
                         ": holds the data of a node that was run with --nodes or --join; start it the same way again",
                     ErrorCode::bad_setting});
    }
    // The links within a process do not compare recoveries.
    if (owner.has_value() && owner->recovery > Offset(0) && options.cluster->voters.size() > 1) {
      return Failure(StartError{std::string(components->disks.front()->name()) +
                                    ": its metadata quorum was recovered; run each node in its own process",
                                ErrorCode::bad_setting});
    }
    broker.cluster_id = options.cluster->id;
    broker.voters = options.cluster->voters;
  }
  if (is_reachable) {
    OTTLA_TRY(const std::optional<DirectoryOwner> owner, Broker::find_meta_properties(components->all_disks()));
    if (!components->disks.empty()) {
      for (const auto& [id, address] : read_address_book(*components->disks.front())) {
        options.links->add(id, address);
        broker.known_nodes.push_back(id);
      }
    }
    broker.disks = components->all_disks();
    OTTLA_TRY(components->origin, find_membership(loop, options, owner, clients, controllers, broker));
    if (components->disks.empty()) {
      OTTLA_TRY(LockedDirectory fresh, make_new_directory(directory));
      components->use(settings, std::move(fresh));
    }
  }
  if (const auto wanted = settings.find(settings::kClusterId)) {
    if (broker.cluster_id.value_or(std::string(*wanted)) != *wanted) {
      return Failure(StartError{"ottla.cluster.id: is " + std::string(*wanted) + ", but this node belongs to cluster " +
                                    *broker.cluster_id + "; use that id, or leave it unset",
                                ErrorCode::bad_setting});
    }
    broker.cluster_id = *wanted;
  }
  broker.disks = components->all_disks();
  OTTLA_TRY(components->broker, Broker::start(broker, monotonic_now(), wall_now()));

  std::vector<ListenerKeys> certificates;
  for (const BoundListener& client : clients) certificates.push_back(client.keys);
  components->certificates = std::make_unique<CertificateReloader>(loop, *options.threads, settings, *options.sink,
                                                                   std::move(certificates), options.renew_certificate);

  Components& all = *components;
  all.awaits_ca_keys = options.awaits_ca_keys;
  components->handler.emplace(*components->broker, settings, options.sync_delay);
  components->host = std::make_unique<Host>(loop, *components->handler, *options.threads, &settings, *options.sink);
  for (const BoundListener& client : clients) {
    if (!client.keys.jwks) continue;
    all.issuers.push_back(std::make_unique<JwksFetcher>(loop, *options.sink, client.endpoint.name, *client.keys.jwks,
                                                        *client.keys.tokens,
                                                        [&all](const auto& step) { all.in_broker(step); }));
  }
  // Nodes that share a loop serve tests and demos, whose clients seldom spread evenly.
  if (is_reachable) components->host->limit_clients(descriptors.clients_max);
  if (options.links != nullptr) {
    const PeerNode self{.cluster = components->broker->cluster_id(),
                        .id = BrokerId(static_cast<int32_t>(settings.get(settings::kNodeId))),
                        .incarnation = components->broker->incarnation(),
                        .features = {},
                        .address = inter_node_address(settings, controllers, clients),
                        .recovery = components->broker->recovery(),
                        .founding = components->broker->founding()};
    components->peer_address = self.address;
    options.links->start(self, *components->handler);
    components->host->connect_peers(*options.links);
  }
  if (is_reachable) {
    const auto find = [&all](BrokerId node) { return all.handler->registered_address(node); };
    components->addresses =
        std::make_unique<AddressBook>(loop, *options.threads, *components->disks.front(), *components->broker, find);
  }
  if (components->monitoring != nullptr) {
    components->metrics_address = components->monitoring->metrics_url();
    components->monitoring->attach(
        *components->broker, *components->host, [&all] { return all.readiness(); },
        [&all, options](std::string& page) { all.write_metrics(page, options); });
  }
  if (options.registry != nullptr && !clients.empty()) {
    components->registry = options.registry;
    options.registry->add(*components->handler, *components->host);
  }
  if (!clients.empty())
    components->first_client_listener = {clients.front().endpoint, clients.front().keys.tls,
                                         http_host_names(options, clients)};
  components->listen(settings, std::move(clients), std::move(controllers));
  return std::unique_ptr<Node>(new Node(std::move(components)));
}

void Node::Components::listen(const SettingValues& settings, std::vector<BoundListener> clients,
                              std::vector<BoundListener> controllers) {
  const Endpoint& first = (clients.empty() ? controllers : clients).front().endpoint;
  bootstrap = address_text(first.advertised_host, first.advertised_port);
  const bool is_wildcard = first.host.empty() || first.host == "0.0.0.0";
  local_address = address_text(is_wildcard ? "127.0.0.1" : first.host, first.port);
  uint32_t id = 0;
  for (BoundListener& client : clients) {
    const Endpoint& endpoint = client.endpoint;
    listeners.push_back(endpoint_text(endpoint.name, endpoint.host, endpoint.port));
    host->listen(ListenerId(id++), endpoint.name, std::move(client.socket), socket_options(settings),
                 {.tls = std::move(client.keys.tls), .has_sasl = !endpoint.mechanisms.empty()});
  }
  for (BoundListener& controller : controllers) {
    const Endpoint& endpoint = controller.endpoint;
    if (clients.empty()) listeners.push_back(endpoint_text(endpoint.name, endpoint.host, endpoint.port));
    host->reserve_for_nodes(endpoint.name);
    host->listen(ListenerId(id++), endpoint.name, std::move(controller.socket), socket_options(settings));
  }
}

void Node::Components::in_broker(const std::function<void()>& step) {
  broker->tick(monotonic_now(), wall_now());
  step();
  host->request_turn();
}

// Without the keys, the loss of the node that has them would leave the cluster unable to admit any node.
Readiness Node::Components::readiness() {
  const Readiness of_broker = broker->readiness();
  if (of_broker != Readiness::ready) return of_broker;
  if (awaits_ca_keys && awaits_ca_keys()) return Readiness::awaits_vote;
  awaits_ca_keys = nullptr;
  return Readiness::ready;
}

void Node::Components::write_metrics(std::string& text, const NodeOptions& options) {
  PrometheusPage page(text);
  write_host_metrics(page, host->counts());
  if (options.links != nullptr) write_link_metrics(page, options.links->counts());
  if (registry != nullptr && registry->server() != nullptr) write_http_metrics(page, registry->server()->counts());
  write_certificate_metrics(page, certificates->listeners());
  write_issuer_metrics(page, issuers);
  write_node_metrics(page, BrokerId(static_cast<int32_t>(options.settings->get(settings::kNodeId))),
                     broker->cluster_id(), readiness(), started);
  if (options.write_metrics) options.write_metrics(page);
  write_process_metrics(page);
}

Node::Node(std::unique_ptr<Components> components) : components_(std::move(components)) {}
Node::~Node() {
  if (components_->registry != nullptr) components_->registry->remove(*components_->handler);
}

bool Node::ready() const { return components_->broker->ready(); }
Readiness Node::readiness() const { return components_->readiness(); }
const std::optional<StartError>& Node::failed() const { return components_->broker->failed(); }

void Node::stop(Duration drain, Broker::Stop what) {
  components_->host->stop_listening();
  components_->broker->stop(drain, what);
  components_->host->drain();
}

bool Node::stopped() const { return components_->broker->stopped(); }

void Node::pause() {
  components_->host->pause();
  if (components_->monitoring != nullptr) components_->monitoring->host().pause();
  if (components_->registry != nullptr) components_->registry->remove(*components_->handler);
}

void Node::resume() {
  if (paused() && components_->registry != nullptr)
    components_->registry->add(*components_->handler, *components_->host);
  components_->host->resume();
  if (components_->monitoring != nullptr) components_->monitoring->host().resume();
}

bool Node::paused() const { return components_->host->paused(); }
const std::vector<std::string>& Node::listeners() const { return components_->listeners; }
NodeOrigin Node::origin() const { return components_->origin; }
const std::string& Node::bootstrap() const { return components_->bootstrap; }
const std::optional<Node::ClientListener>& Node::first_client_listener() const {
  return components_->first_client_listener;
}
const std::string& Node::local_address() const { return components_->local_address; }
const std::string& Node::peer_address() const { return components_->peer_address; }
std::string Node::address_of(BrokerId node) const { return components_->handler->registered_address(node); }
const std::string& Node::metrics_address() const { return components_->metrics_address; }
RegistryAddress Node::registry_address() const {
  return components_->registry == nullptr ? RegistryAddress() : components_->registry->address();
}
std::string Node::registry_url() const { return components_->registry == nullptr ? "" : components_->registry->url(); }
const Broker& Node::broker() const { return *components_->broker; }
const Host& Node::host() const { return *components_->host; }
CertificateReloader& Node::certificates() { return *components_->certificates; }

void Node::change(const std::function<void(Broker&)>& step) {
  components_->in_broker([&] { step(*components_->broker); });
}

}  // namespace ottla
