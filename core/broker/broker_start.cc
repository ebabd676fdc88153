#include <algorithm>
#include <utility>

#include "core/broker/broker_parts.h"
#include "core/broker/feature_check.h"
#include "core/io/whole_file.h"
#include "core/model/settings_handles.h"
#include "core/model/settings_load.h"

namespace ottla {
namespace {

Duration milliseconds(const SettingValues& node, const settings::IntegerSetting& handle) {
  return Duration::from_ms(node.get(handle));
}

// The number by which a registration names a listener's protocol.
int16_t security_protocol(const SettingValues& node, std::string_view listener) {
  constexpr std::string_view kProtocols[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
  const auto* found = std::ranges::find(kProtocols, listener_protocol(node, listener));
  return found == std::end(kProtocols) ? int16_t{0} : static_cast<int16_t>(found - kProtocols);
}

bool serves_closest_replica(const SettingValues& node) {
  return node.find(settings::kReplicaSelectorClass) == "org.apache.kafka.common.replica.RackAwareReplicaSelector";
}

StartError start_error(const DirectoryError& error) {
  return {error.text, error.cause ? code_of(*error.cause) : ErrorCode::bad_setting};
}

Connections::Options connection_options(const SettingValues& node) {
  Connections::Options options{.frame_size_max = static_cast<size_t>(node.get(settings::kSocketRequestMaxBytes)),
                               .idle_max = milliseconds(node, settings::kConnectionsMaxIdleMs)};
  options.unauthenticated_frame_size_max = static_cast<size_t>(node.get(settings::kSaslServerMaxReceiveSize));
  options.failed_authentication_delay = milliseconds(node, settings::kConnectionFailedAuthenticationDelayMs);
  if (*options.idle_max < Duration()) options.idle_max.reset();  // as in Kafka
  // With 0 a connection whose request waits would be due at every tick, and the loop would never rest.
  if (options.idle_max == Duration()) options.idle_max = Duration::from_ms(1);
  return options;
}

}  // namespace

Broker::Parts::Parts(const BrokerOptions& given, BrokerId id, Instant at, Timestamp date)
    : options(given),
      self(id),
      topics(*given.settings, given.settings->profile(), *given.sink),
      connections(connection_options(*given.settings), *this, *given.sink, &metrics),
      now(at),
      wall(date) {
  connections.tick(at);
}

// A fetch that waits leaves its session when it is destroyed, so the parked requests go before the sessions. Requests
// that wait for another node go before the connections.
Broker::Parts::~Parts() {
  connections.close_all("the broker goes");
  parking.reset();
  if (transaction_route != nullptr) transaction_route->drop_pending();
}

Result<std::optional<DirectoryOwner>, StartError> Broker::find_meta_properties(const std::vector<Disk*>& disks) {
  auto found = ottla::find_meta_properties(disks);
  if (!found.ok()) return Failure(start_error(found.error()));
  if (!found->has_value()) return std::optional<DirectoryOwner>();
  const MetaProperties& owner = **found;
  return std::optional(DirectoryOwner{.cluster_id = owner.cluster_id, .node = owner.node, .joined = owner.joined});
}

Result<std::unique_ptr<Broker>, StartError> Broker::start(const BrokerOptions& options, Instant now, Timestamp wall) {
  const SettingValues& node = *options.settings;
  auto id = node.get(settings::kNodeId);
  if (id < 0) id = node.get(settings::kBrokerId);
  if (id < 0) return Failure(StartError{"node.id is not set", ErrorCode::bad_setting});
  Disk& first = *options.disks.front();
  if (const std::string features = find_unsupported_features(first); !features.empty()) {
    return Failure(StartError{std::string(first.name()) + ": uses features that Ottla does not support: " + features +
                                  ". Nothing was changed; kafka-features.sh changes them while Kafka runs on it",
                              ErrorCode::unsupported_setting});
  }
  auto parts = std::make_unique<Parts>(options, BrokerId(static_cast<int32_t>(id)), now, wall);

  DataDirectoryOptions directories;
  directories.disks = options.disks;
  directories.node = parts->self;
  directories.cluster_id = options.cluster_id;
  directories.joined = options.joined;
  directories.logs.checkpoint_interval = milliseconds(node, settings::kLogFlushOffsetCheckpointIntervalMs);
  directories.logs.expiry_interval = milliseconds(node, settings::kProducerIdExpirationCheckIntervalMs);
  auto opened = open_data_directories(directories, parts->jobs, *options.sink, parts->marks, *options.entropy, now);
  if (!opened.ok()) return Failure(start_error(opened.error()));
  parts->open(std::move(opened).value());
  return std::unique_ptr<Broker>(new Broker(std::move(parts)));
}

void Broker::Parts::open(OpenDirectories opened) {
  directories = std::move(opened);
  make_replicas();
  const SettingValues& node = *options.settings;
  OpenDirectory& first = directories.directories.front();
  quorum = std::make_unique<Quorum>(
      QuorumOptions{.self = self,
                    .directory = first.id,
                    .voters = options.voters,
                    // A node that was removed from them may have lost its log before. Then nobody calls it.
                    .peers = options.voters.value_or(std::vector<BrokerId>()),
                    .ephemeral = options.ephemeral,
                    .segment_size_max = node.get(settings::kMetadataLogSegmentBytes),
                    .segment_age_max = milliseconds(node, settings::kMetadataLogSegmentMs),
                    .snapshot_after = node.get(settings::kMetadataLogMaxRecordBytesBetweenSnapshots),
                    .snapshot_interval = milliseconds(node, settings::kMetadataLogMaxSnapshotIntervalMs),
                    .may_vote = has_role(node, "controller"),
                    .push_size_max = options.metadata_push_max},
      *first.logs, jobs, *options.sink, now, wall);
  incarnation = options.incarnation.has_value() ? *options.incarnation : Uuid::random(*options.entropy);
  controller = std::make_unique<ControllerRuntime>(ControllerRuntime::Options{.incarnation = incarnation,
                                                                              .node = options.settings,
                                                                              .entropy = options.entropy,
                                                                              .sink = options.sink,
                                                                              .log = quorum.get(),
                                                                              .check = quorum.get(),
                                                                              .admin = options.admin},
                                                   now, wall);
  quorum_requests = std::make_unique<QuorumRequests>(QuorumRequests::Options{.self = self,
                                                                             .cluster_id = &directories.cluster_id,
                                                                             .controller = controller.get(),
                                                                             .quorum = quorum.get(),
                                                                             .listeners = &options.listeners},
                                                     now);
  route = std::make_unique<ControllerRoute>(
      ControllerRoute::Options{.self = self, .alone = !options.voters.has_value(), .controller = quorum_requests.get()},
      now);
  if (options.voters.has_value()) transaction_route = std::make_unique<TransactionRoute>(services);
  alter_partition = std::make_unique<AlterPartitionManager>(self, *replicas, *route);
  parking = std::make_unique<ParkingLot>(route.get());
  fetch_sessions = std::make_unique<FetchSessions>(
      static_cast<size_t>(node.get(settings::kMaxIncrementalFetchSessionCacheSlots)), *parking, *options.entropy);

  groups = std::make_unique<GroupCoordinators>(GroupCoordinators::Options{.self = self,
                                                                          .node = options.settings,
                                                                          .replicas = replicas.get(),
                                                                          .parking = parking.get(),
                                                                          .entropy = options.entropy,
                                                                          .sink = options.sink},
                                               now, wall);

  MarkerChannel* marker_channel = &markers;
  if (transaction_route != nullptr) marker_channel = transaction_route.get();
  transactions = std::make_unique<TransactionCoordinators>(TransactionCoordinators::Options{.self = self,
                                                                                            .node = options.settings,
                                                                                            .services = &services,
                                                                                            .replicas = replicas.get(),
                                                                                            .parking = parking.get(),
                                                                                            .markers = marker_channel,
                                                                                            .sink = options.sink},
                                                           now, wall);
  make_registration(incarnation);
  fill_services();
}

void Broker::Parts::make_registration(const Incarnation& incarnation) {
  const SettingValues& node = *options.settings;
  RegisterBroker broker;
  broker.id = self;
  broker.incarnation = incarnation;
  if (const auto rack = node.find(settings::kBrokerRack); rack.has_value() && !rack->empty()) {
    broker.rack = std::string(*rack);
  }
  for (const BrokerListener& listener : options.listeners) {
    broker.listeners.push_back({.name = listener.name,
                                .host = listener.advertised_host,
                                .port = listener.advertised_port,
                                .security_protocol = security_protocol(node, listener.name)});
  }
  // A node that is only a controller keeps no partitions.
  if (has_role(node, "broker")) {
    for (const OpenDirectory& directory : directories.directories) broker.directories.push_back(directory.id);
  }
  broker.last_shutdown = last_shutdown();
  registration = std::make_unique<Registration>(
      std::move(broker),
      Registration::Times{.heartbeat_interval = milliseconds(node, settings::kBrokerHeartbeatIntervalMs),
                          .registration_timeout = milliseconds(node, settings::kInitialBrokerRegistrationTimeoutMs)},
      *route, *options.sink);
}

// After a clean stop everything is on the disk, and after a kill the system has it, as long as the machine runs. A loss
// is noted until the controller knows of it, because the node may stop before it has registered, even cleanly.
ShutdownKind Broker::Parts::last_shutdown() const {
  Disk& disk = *options.disks.front();
  const auto noted = read_whole_file(disk, kBootFile, limits::kMetaPropertiesSizeMax);
  const auto is_note = [&](std::string_view text) { return noted.ok() && noted->view() == BytesView::of(text); };
  if (is_note(kLossNote)) return ShutdownKind::power_lost;
  const auto is_clean = [](const OpenDirectory& directory) { return directory.logs->started_clean(); };
  if (std::ranges::all_of(directories.directories, is_clean)) return ShutdownKind::killed;
  if (!options.boot_id.empty() && is_note(options.boot_id)) return ShutdownKind::killed;
  if (const auto done = replace_file(disk, kBootFile, BytesView::of(kLossNote)); !done.ok()) {
    options.sink->warn("could not note that records may be lost", {{"error", describe(done.error(), kBootFile)}});
  }
  return ShutdownKind::power_lost;
}

void Broker::Parts::fill_services() {
  services.self = self;
  services.lost_nodes = &lost_nodes;
  services.serves_closest_replica = serves_closest_replica(*options.settings);
  services.cluster_id = directories.cluster_id;
  services.sasl_secret = options.sasl_secret.empty() ? Uuid::random(*options.entropy).text() : options.sasl_secret;
  services.password_checks = &password_checks;
  services.denials = &denials;
  services.settings = options.settings;
  services.listeners = &options.listeners;
  services.image = controller->image();
  services.now = now;
  services.wall = wall;
  services.replicas = replicas.get();
  services.parking = parking.get();
  services.jobs = &jobs;
  services.metrics = &metrics;
  services.sink = options.sink;
  services.entropy = options.entropy;
  services.validator = &validator;
  services.cold_reads = &cold_reads;
  services.fetch_sessions = fetch_sessions.get();
  services.fetch_scratch = &fetch_scratch;
  services.producer_ids = &producer_ids;
  services.refused_batches = &refused_batches;
  services.topics = &topics;
  services.groups = groups.get();
  services.markers = &markers;
  services.transactions = transactions.get();
  services.transaction_route = transaction_route.get();
}

void Broker::Parts::make_replicas() {
  std::vector<ReplicaManager::Directory> places;
  for (const OpenDirectory& directory : directories.directories) {
    places.push_back({.logs = directory.logs.get(), .id = directory.id});
  }
  replicas = std::make_unique<ReplicaManager>(
      ReplicaManager::Options{.self = self,
                              .node = options.settings,
                              .profile = options.settings->profile(),
                              .ephemeral = options.ephemeral,
                              .replication_window_size = options.replication_window_size,
                              .fetch_from_follower = serves_closest_replica(*options.settings)},
      std::move(places), jobs, *options.entropy, *options.sink, now);
}

}  // namespace ottla
