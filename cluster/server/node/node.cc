#include "cluster/server/node/node.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include "cluster/schema/codec.h"
#include "cluster/server/node/broker_handler.h"
#include "cluster/server/node/config/data_directory.h"
#include "cluster/server/node/config/isolated_sync.h"
#include "cluster/server/node/config/resource_limits.h"
#include "cluster/server/node/descriptor_budget.h"
#include "cluster/server/node/membership/address_book.h"
#include "cluster/server/node/membership/membership.h"
#include "cluster/server/node/monitoring_port.h"
#include "cluster/server/node/process_metrics.h"
#include "cluster/server/node/registry_port.h"
#include "cluster/server/node/security/certificate_reloader.h"
#include "cluster/server/node/security/security_setup.h"
#include "cluster/transport/bucket/open_bucket.h"
#include "cluster/transport/net/host.h"
#include "cluster/transport/net/socket.h"
#include "core/broker/control/feature_check.h"
#include "core/foundation/io/io_error.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/replicas.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/handles/tiering.h"
#include "core/foundation/model/settings/rules.h"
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
  OTTLA_TRY(std::unique_ptr<PosixDisk> disk, PosixDisk::open_or_create(directory));
  isolate_file_system_syncs(*disk);
  return std::unique_ptr<Disk>(std::move(disk));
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

std::vector<Disk*> disk_pointers(const std::vector<std::unique_ptr<Disk>>& disks) {
  std::vector<Disk*> pointers;
  for (const auto& disk : disks) pointers.push_back(disk.get());
  return pointers;
}

void Node::use_directory(SettingValues& settings, LockedDirectory own) {
  const auto set = settings.set(settings::kLogDirs.name, own.name, ConfigSource::static_broker);
  OTTLA_ASSERT(set.ok(), own.name);
  disks_.push_back(std::move(own.disk));
}

Result<std::unique_ptr<Node>, StartError> Node::start(Loop& loop, const NodeOptions& options) {
  std::unique_ptr<Node> node(new Node);
  OTTLA_TRY_DONE(node->open(loop, options));
  return node;
}

Result<void, StartError> Node::open(Loop& loop, const NodeOptions& options) {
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
  const bool has_bucket = !settings.get(settings::kRemoteUrl).empty();
  const DescriptorBudget descriptors = DescriptorBudget::of_this_process(options.nodes_in_process, has_bucket);
  if (has_bucket) OTTLA_TRY_DONE(open_remote_storage(options, descriptors.bucket_calls_max));
  // The ports come first: if another node already runs with these settings, its directories stay untouched.
  OTTLA_TRY(std::vector<BoundListener> clients, bind_listeners(settings, client_endpoints(settings), *options.sink));
  std::vector<BoundListener> controllers;
  if (is_reachable) {
    OTTLA_TRY(controllers, bind_listeners(settings, controller_endpoints(settings), *options.sink));
  }
  if (clients.empty() && (controllers.empty() || has_role(settings, "broker"))) {
    return Failure(StartError{"listeners: there is no client listener; add one", ErrorCode::bad_setting});
  }
  OTTLA_TRY_DONE(open_monitoring_port(loop, options, clients, controllers));
  if (options.registry != nullptr) OTTLA_TRY_DONE(options.registry->configure(clients));
  // Nodes that join may share a working directory, so each looks for a directory of its own.
  const bool chooses = joins && settings.source(settings::kLogDirs.name) == ConfigSource::default_config;
  const std::string directory(settings.get(settings::kLogDirs).next().value_or(""));
  if (!chooses) {
    OTTLA_TRY(disks_, open_disks(settings, options.open_disk));
  } else {
    OTTLA_TRY(LockedDirectory left, find_previous_directory(directory, configured_node_id(settings)));
    if (left.disk != nullptr) use_directory(settings, std::move(left));
  }

  if (!disks_.empty()) OTTLA_TRY_DONE(check_finalized_features(*disks_.front()));
  if (!disks_.empty() && monitoring_ != nullptr) monitoring_->publish(first_directory(settings));

  BrokerOptions broker;
  broker.settings = &settings;
  broker.sink = options.sink;
  broker.entropy = options.entropy;
  broker.ephemeral = options.ephemeral;
  broker.time_advances = options.time_advances;
  broker.bucket = bucket_.get();
  broker.files_open_max = descriptors.files_max;
  broker.memory = memory_budget(settings, options.nodes_in_process);
  broker.boot_id = boot_id();
  broker.replication_window_size = static_cast<size_t>(settings.get(settings::kReplicationWindowBytes));
  broker.admin = options.admin;
  broker.sasl_secret = options.sasl_secret;
  broker.awaited_voters = options.awaited_voters;
  broker.has_secure_links = !is_reachable || options.links->authenticates_peers();
  for (const BoundListener& listener : clients) {
    const auto session_max = Duration::from_ms(settings.get(settings::kConnectionsMaxReauthMs, listener.endpoint.name));
    broker.listeners.push_back({listener.endpoint.name, listener.endpoint.advertised_host,
                                listener.endpoint.advertised_port, false, listener.endpoint.mechanisms,
                                listener.keys.tokens,
                                session_max > Duration() ? std::optional(session_max) : std::nullopt,
                                listener.keys.map_subject, listener.keys.jaas_users});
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
    OTTLA_TRY(const std::optional<DirectoryOwner> owner, Broker::find_meta_properties(disk_pointers(disks_)));
    if (owner.has_value() && owner->joined) {
      return Failure(
          StartError{std::string(disks_.front()->name()) +
                         ": holds the data of a node that was run with --nodes or --join; start it the same way again",
                     ErrorCode::bad_setting});
    }
    // The links within a process do not compare recoveries.
    if (owner.has_value() && owner->recovery > Offset(0) && options.cluster->voters.size() > 1) {
      return Failure(StartError{
          std::string(disks_.front()->name()) + ": its metadata quorum was recovered; run each node in its own process",
          ErrorCode::bad_setting});
    }
    broker.cluster_id = options.cluster->id;
    broker.voters = options.cluster->voters;
    broker.founding = options.cluster->founding;
  } else if (!is_reachable) {
    broker.founding = Uuid::random(*options.entropy);
  }
  if (is_reachable) {
    OTTLA_TRY(const std::optional<DirectoryOwner> owner, Broker::find_meta_properties(disk_pointers(disks_)));
    if (!disks_.empty()) {
      for (const auto& [id, address] : read_address_book(*disks_.front())) {
        options.links->add(id, address);
        broker.known_nodes.push_back(id);
      }
    }
    broker.disks = disk_pointers(disks_);
    OTTLA_TRY(origin_, find_membership(loop, options, owner, clients, controllers, broker));
    if (disks_.empty()) {
      OTTLA_TRY(LockedDirectory fresh, make_new_directory(directory));
      use_directory(settings, std::move(fresh));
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
  broker.disks = disk_pointers(disks_);
  OTTLA_TRY(broker_, Broker::start(broker, monotonic_now(), wall_now()));

  std::vector<ListenerKeys> certificates;
  for (const BoundListener& client : clients) certificates.push_back(client.keys);
  certificates_ = std::make_unique<CertificateReloader>(loop, *options.threads, settings, *options.sink,
                                                        std::move(certificates), options.renew_certificate);

  awaits_ca_keys_ = options.awaits_ca_keys;
  handler_ = std::make_unique<BrokerHandler>(*broker_, settings, options.sync_delay);
  host_ = std::make_unique<Host>(loop, *handler_, *options.threads, &settings, *options.sink);
  if (has_bucket) host_->use_bucket_threads(*bucket_threads_);
  if (options.network_threads != nullptr) host_->use_network_threads(*options.network_threads);
  for (const BoundListener& client : clients) {
    if (!client.keys.jwks) continue;
    issuers_.push_back(std::make_unique<JwksFetcher>(loop, *options.sink, client.endpoint.name, *client.keys.jwks,
                                                     *client.keys.tokens,
                                                     [this](const auto& step) { in_broker(step); }));
  }
  // Nodes that share a loop serve tests and demos, whose clients seldom spread evenly.
  if (is_reachable) host_->limit_clients(descriptors.clients_max);
  if (options.links != nullptr) {
    const PeerNode self{.cluster = broker_->cluster_id(),
                        .id = BrokerId(static_cast<int32_t>(settings.get(settings::kNodeId))),
                        .incarnation = broker_->incarnation(),
                        .features = {},
                        .address = inter_node_address(settings, controllers, clients),
                        .recovery = broker_->recovery(),
                        .founding = broker_->founding()};
    peer_address_ = self.address;
    options.links->start(self, *handler_);
    host_->connect_peers(*options.links);
  }
  if (is_reachable) {
    const auto find = [this](BrokerId node) { return handler_->registered_address(node); };
    addresses_ = std::make_unique<AddressBook>(loop, *options.threads, *disks_.front(), *broker_, find);
  }
  if (monitoring_ != nullptr) {
    metrics_address_ = monitoring_->metrics_url();
    // A node that joins may have chosen its directory only now.
    monitoring_->publish(first_directory(settings));
    monitoring_->attach(
        *broker_, *host_, [this] { return readiness(); },
        [this, options](std::string& page) { write_metrics(page, options); });
  }
  if (options.registry != nullptr && !clients.empty()) {
    registry_ = options.registry;
    options.registry->add(*handler_, *host_);
  }
  if (!clients.empty())
    first_client_listener_ = {clients.front().endpoint, clients.front().keys.tls, http_host_names(options, clients)};
  listen(settings, std::move(clients), std::move(controllers));
  return {};
}

Result<void, StartError> Node::open_remote_storage(const NodeOptions& options, size_t calls_max) {
  const auto refuse = [](const std::string& why) {
    return Failure(StartError{"ottla.remote.url: " + why, ErrorCode::bad_setting});
  };
  const auto url = BucketUrl::parse(options.settings->get(settings::kRemoteUrl));
  if (!url.ok()) return refuse(url.error());
  auto opened = open_bucket(*url, calls_max);
  if (!opened.ok()) return refuse(opened.error());
  bucket_ = options.wrap_bucket ? options.wrap_bucket(std::move(*opened)) : std::move(*opened);
  try {
    bucket_threads_ = std::make_unique<JobThreads>(1, calls_max);
  } catch (const std::system_error& error) {
    return Failure(StartError{std::string("cannot start a thread: ") + error.what(), ErrorCode::out_of_resources});
  }
  return {};
}

Result<void, StartError> Node::open_monitoring_port(Loop& loop, const NodeOptions& options,
                                                    const std::vector<BoundListener>& clients,
                                                    const std::vector<BoundListener>& controllers) {
  SettingValues& settings = *options.settings;
  MonitoringPort::Options port{.allowed = HttpLimits(options),
                               .host_names = http_host_names(options, clients.empty() ? controllers : clients),
                               .has_default_address = options.has_default_metrics_port};
  if (!clients.empty()) {
    const Endpoint& first = clients.front().endpoint;
    if (authenticates_over_tls(settings, clients.front())) port.tls = clients.front().keys.tls;
    port.restricts_clients = !first.mechanisms.empty() || !settings.get(settings::kAuthorizerClassName).empty();
    port.owns_default_client_port = first.port == kDefaultClientPort && !first.allows_port_fallback;
  }
  OTTLA_TRY(monitoring_, MonitoringPort::open(loop, *options.threads, *options.sink, settings, std::move(port)));
  // From this value the broker learns that it has to measure the lag of groups, and clients where the port is.
  if (monitoring_ != nullptr && monitoring_->is_default())
    OTTLA_ASSERT(
        settings.set(settings::kMetricsListener.name, monitoring_->address(), ConfigSource::default_config).ok());
  return {};
}

void Node::listen(const SettingValues& settings, std::vector<BoundListener> clients,
                  std::vector<BoundListener> controllers) {
  const Endpoint& first = (clients.empty() ? controllers : clients).front().endpoint;
  bootstrap_ = address_text(first.advertised_host, first.advertised_port);
  const bool is_wildcard = first.host.empty() || first.host == "0.0.0.0";
  local_address_ = address_text(is_wildcard ? "127.0.0.1" : first.host, first.port);
  uint32_t id = 0;
  for (BoundListener& client : clients) {
    const Endpoint& endpoint = client.endpoint;
    client_addresses_.push_back({endpoint.name, address_text(endpoint.advertised_host, endpoint.advertised_port)});
    listeners_.push_back(endpoint_text(endpoint.name, endpoint.host, endpoint.port));
    host_->listen(ListenerId(id++), endpoint.name, std::move(client.socket), socket_options(settings),
                  {.tls = std::move(client.keys.tls), .has_sasl = !endpoint.mechanisms.empty()});
  }
  for (BoundListener& controller : controllers) {
    const Endpoint& endpoint = controller.endpoint;
    if (clients.empty()) listeners_.push_back(endpoint_text(endpoint.name, endpoint.host, endpoint.port));
    host_->reserve_for_nodes(endpoint.name);
    host_->listen(ListenerId(id++), endpoint.name, std::move(controller.socket), socket_options(settings));
  }
}

void Node::in_broker(const std::function<void()>& step) {
  broker_->tick(monotonic_now(), wall_now());
  step();
  host_->request_turn();
}

// Without the keys, the loss of the node that has them would leave the cluster unable to admit any node.
Readiness Node::readiness() const {
  const Readiness of_broker = broker_->readiness();
  if (of_broker != Readiness::ready) return of_broker;
  if (awaits_ca_keys_ && awaits_ca_keys_()) return Readiness::awaits_vote;
  awaits_ca_keys_ = nullptr;
  return Readiness::ready;
}

void Node::write_metrics(std::string& text, const NodeOptions& options) {
  PrometheusPage page(text);
  write_host_metrics(page, host_->counts());
  if (options.network_threads != nullptr) write_network_thread_metrics(page, options.network_threads->stats());
  if (options.links != nullptr) write_link_metrics(page, options.links->counts());
  if (registry_ != nullptr && registry_->server() != nullptr) write_http_metrics(page, registry_->server()->counts());
  write_certificate_metrics(page, certificates_->listeners());
  write_issuer_metrics(page, issuers_);
  write_node_metrics(page, BrokerId(static_cast<int32_t>(options.settings->get(settings::kNodeId))),
                     broker_->cluster_id(), readiness(), started_);
  if (options.write_metrics) options.write_metrics(page);
  write_process_metrics(page);
}

Node::Node() : started_(wall_now()) {}
Node::~Node() {
  if (registry_ != nullptr) registry_->remove(*handler_);
}

void Node::stop(Duration drain, Broker::Stop what) {
  host_->stop_listening();
  broker_->stop(drain, what);
  host_->drain();
}

void Node::pause() {
  host_->pause();
  if (monitoring_ != nullptr) monitoring_->host().pause();
  if (registry_ != nullptr) registry_->remove(*handler_);
}

void Node::resume() {
  if (paused() && registry_ != nullptr) registry_->add(*handler_, *host_);
  host_->resume();
  if (monitoring_ != nullptr) monitoring_->host().resume();
}

bool Node::paused() const { return host_->paused(); }
std::string Node::address_of(BrokerId node) const { return handler_->registered_address(node); }
RegistryAddress Node::registry_address() const {
  return registry_ == nullptr ? RegistryAddress() : registry_->address();
}
std::string Node::registry_url() const { return registry_ == nullptr ? "" : registry_->url(); }

void Node::change(const std::function<void(Broker&)>& step) {
  in_broker([&] { step(*broker_); });
}

}  // namespace ottla
