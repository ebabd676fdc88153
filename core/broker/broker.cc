#include "core/broker/broker.h"

#include <algorithm>
#include <utility>

#include "core/access/authorizer.h"
#include "core/broker/api/append_queue.h"
#include "core/broker/broker_parts.h"
#include "core/broker/connection/password_verifier.h"
#include "core/broker/control/metadata_cache.h"
#include "core/broker/control/node_liveness.h"
#include "core/broker/health/activity.h"
#include "core/broker/health/clock_check.h"
#include "core/broker/health/condition_monitor.h"
#include "core/broker/health/digest_server.h"
#include "core/broker/health/directory_health.h"
#include "core/broker/health/foreign_nodes.h"
#include "core/broker/health/isolation_check.h"
#include "core/broker/health/replica_comparisons.h"
#include "core/broker/metrics_page.h"
#include "core/broker/partitions/confirmation_wait.h"
#include "core/broker/partitions/fetch_sessions.h"
#include "core/broker/partitions/log_bounds_router.h"
#include "core/broker/partitions/mirror_reports.h"
#include "core/broker/partitions/partition_access.h"
#include "core/broker/power_cut.h"
#include "core/broker/registry/registry_access.h"
#include "core/broker/registry/schema_lookup.h"
#include "core/broker/registry/schema_registry.h"
#include "core/broker/runtime/dynamic_settings.h"
#include "core/broker/runtime/file_budget.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/runtime/topic_log_config.h"
#include "core/broker/security/audit_log.h"
#include "core/broker/security/certificate_principal.h"
#include "core/broker/security/http_authenticator.h"
#include "core/broker/shares/share_manager.h"
#include "core/broker/shares/share_router.h"
#include "core/broker/transactions/markers.h"
#include "core/broker/transactions/transaction_router.h"
#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/node_event.h"
#include "core/foundation/model/settings_handles.h"
#include "core/foundation/model/settings_load.h"
#include "core/metadata/features.h"

namespace ottla {
namespace {

// A turn repeats until no component makes progress, but at most this often. The next turn does the rest.
constexpr int kRoundsMax = 64;
// A client that reads no responses delays a stop by this much.
constexpr Duration kClientDrainMax = Duration::from_s(3);

// The controller waits until all brokers have new partitions or a change of ACLs or credentials, or know that another
// one stops.
bool is_awaited(const MetadataDelta& delta) {
  if (delta.after()->brokers().size() > 1 && delta.creates_partitions()) return true;
  const auto stops = [](const auto& each) { return each.second->shutting_down && !each.second->fenced; };
  return delta.acls_changed() || delta.credentials_changed() || std::ranges::any_of(delta.after()->brokers(), stops);
}

Duration milliseconds(const SettingValues& node, const settings::IntegerSetting& handle) {
  return Duration::from_ms(node.get(handle));
}

// The number by which a registration names a listener's protocol.
int16_t security_protocol(const SettingValues& node, std::string_view listener) {
  constexpr std::string_view kProtocols[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
  const auto* found = std::ranges::find(kProtocols, listener_protocol(node, listener));
  return found == std::end(kProtocols) ? int16_t{0} : static_cast<int16_t>(found - kProtocols);
}

bool has_rack_aware_selector(const SettingValues& node) {
  return node.find(settings::kReplicaSelectorClass) == "org.apache.kafka.common.replica.RackAwareReplicaSelector";
}

StartError start_error(const DirectoryError& error) {
  return {error.text, error.cause ? code_of(*error.cause) : ErrorCode::bad_setting};
}

// Only then can a partition that a fetch has not found appear.
bool adds_partitions(const MetadataDelta& delta) {
  return std::ranges::any_of(delta.topics(), [](const TopicChange& change) {
    return change.after != nullptr &&
           (change.before == nullptr || change.before->partitions.size() != change.after->partitions.size());
  });
}

Connections::Options connection_options(const SettingValues& node, MemoryBudget memory) {
  Connections::Options options{.frame_size_max = static_cast<size_t>(node.get(settings::kSocketRequestMaxBytes)),
                               .idle_max = milliseconds(node, settings::kConnectionsMaxIdleMs)};
  options.unauthenticated_frame_size_max = static_cast<size_t>(node.get(settings::kSaslServerMaxReceiveSize));
  options.failed_authentication_delay = milliseconds(node, settings::kConnectionFailedAuthenticationDelayMs);
  options.memory_max = memory.of(MemoryShare::connections);
  options.quotas = QuotaOptions::of(node);
  if (*options.idle_max < Duration()) options.idle_max.reset();  // as in Kafka
  // With 0 a connection whose request waits would be due at every tick, and the loop would never rest.
  if (options.idle_max == Duration()) options.idle_max = Duration::from_ms(1);
  return options;
}

}  // namespace

// --- Start

Broker::Parts::Parts(const BrokerOptions& given, BrokerId id, Instant at, Timestamp date)
    : Services(id, *given.settings, *given.sink, *given.entropy),
      options(given),
      http_authenticator(*this, *password_checks, *audit),
      connections(connection_options(*given.settings, given.memory), *this, *sink, metrics.get(), &budget) {
  options.sink = sink;
  budget = TurnBudget(options.turn_work_max);
  memory = options.memory;
  listeners = &options.listeners;
  registry_url = options.registry_url;
  *metadata_cache = MetadataCache(std::min(limits::kMetadataCacheSizeMax, memory.of(MemoryPart::metadata_cache)));
  metadata_cache->budget = TurnBudget(options.turn_work_max);
  fetch_from_follower = has_rack_aware_selector(*given.settings);
  now = at;
  wall = date;
  connections.tick(at);
  if (options.make_interceptor) interceptor = options.make_interceptor(*this, connections.requests());
}

// Whatever holds a request is destroyed first, because requests return to the pool of the connections. The coordinators
// reject what still waits after the purgatory is gone, so their callbacks must not park or wake a request then.
Broker::Parts::~Parts() {
  jobs->forget_running();
  audit->stop();
  connections.close_all("the broker is destroyed");
  append_queue.reset();
  shares.reset();
  purgatory.reset();
  peer_requests->drop_pending();
  schema_lookup.reset();
  schema_registry.reset();
  transactions.reset();
  groups.reset();
}

Result<std::optional<DirectoryOwner>, StartError> Broker::find_meta_properties(const std::vector<Disk*>& disks) {
  auto found = ottla::find_meta_properties(disks);
  if (!found.ok()) return Failure(start_error(found.error()));
  if (!found->has_value()) return std::optional<DirectoryOwner>();
  const MetaProperties& owner = **found;
  return std::optional(DirectoryOwner{.cluster_id = owner.cluster_id,
                                      .node = owner.node,
                                      .joined = owner.joined,
                                      .recovery = owner.recovery,
                                      .founding = owner.founding});
}

Result<void, StartError> Broker::check_directories_are_new(const std::vector<Disk*>& disks) {
  if (std::ranges::none_of(disks, [](Disk* disk) { return disk->status(kMetaPropertiesFile).ok(); })) return {};
  return Failure(start_error(DirectoryError{lost_first_directory_text(disks), std::nullopt}));
}

Result<std::unique_ptr<Broker>, StartError> Broker::start(const BrokerOptions& options, Instant now, Timestamp wall) {
  const SettingValues& node = *options.settings;
  auto id = node.get(settings::kNodeId);
  if (id < 0) id = node.get(settings::kBrokerId);
  if (id < 0) return Failure(StartError{"node.id is not set", ErrorCode::bad_setting});
  auto parts = std::make_unique<Parts>(options, BrokerId(static_cast<int32_t>(id)), now, wall);

  DataDirectoryOptions directories;
  directories.disks = options.disks;
  directories.node = parts->self;
  directories.cluster_id = options.cluster_id;
  directories.joined = options.joined;
  directories.recovery = options.recovery;
  directories.founding = options.founding;
  directories.is_alone =
      options.known_nodes.empty() && options.voters.value_or(std::vector{parts->self}) == std::vector{parts->self};
  directories.logs.checkpoint_interval = milliseconds(node, settings::kLogFlushOffsetCheckpointIntervalMs);
  directories.logs.journal_file_size_max = node.get(settings::kJournalFileBytes);
  directories.logs.expiry_interval = milliseconds(node, settings::kProducerIdExpirationCheckIntervalMs);
  directories.logs.producers = {.count_max = options.memory.producers_max() / options.disks.size(),
                                .retry_window = milliseconds(node, settings::kProducerRetryWindowMs)};
  const FileBudget files = FileBudget::of(options.files_open_max, options.disks.size());
  parts->jobs->set_throttled_max(files.reads_max);
  directories.logs.files_open_max = files.pool_max;
  directories.logs.loads_max = files.loads_max;
  directories.logs.many_logs_min = std::min(directories.logs.many_logs_min, options.files_open_max);
  directories.logs.turn_work_max = options.turn_work_max;
  auto opened = open_data_directories(directories, *parts->jobs, *parts->sink, *parts->marks, *options.entropy, now);
  if (!opened.ok()) return Failure(start_error(opened.error()));
  parts->open(std::move(opened).value());
  return std::unique_ptr<Broker>(new Broker(std::move(parts)));
}

void Broker::Parts::open(OpenDirectories opened) {
  directories = std::make_unique<OpenDirectories>(std::move(opened));
  make_replicas();
  directory_health = std::make_unique<DirectoryHealth>(*this, *directories, *replicas, *jobs, options.ephemeral);
  make_controller();
  purgatory->set_controller(*route);
  alter_partition = std::make_unique<AlterPartitionManager>(self, *replicas, *route);
  partitions = std::make_unique<PartitionLookup>(*this, *replicas);
  confirmations = std::make_unique<LeadershipConfirmations>(*this, replicas.get(), *purgatory);
  internal_appends = std::make_unique<InternalAppends>(*this, *partitions, *replicas, *topics, *purgatory);
  log_bounds = std::make_unique<LogBoundsRouter>(*this, *peer_requests, *replicas);
  append_queue = AppendQueue::make(*this);
  fetch_sessions = std::make_unique<FetchSessions>(
      static_cast<size_t>(settings->get(settings::kMaxIncrementalFetchSessionCacheSlots)), *purgatory, *options.entropy,
      *sink, memory.of(MemoryPart::fetch_sessions));
  make_coordinators();
  make_registration();
  comparisons = std::make_unique<ReplicaComparisons>(*this, *peer_requests, *replicas);
  digests = std::make_unique<DigestServer>(*this, *peer_requests, *replicas, *comparisons, *jobs);
  conditions = std::make_unique<ConditionMonitor>(*this);
  cluster_id = directories->cluster_id;
  sasl_secret = options.sasl_secret.empty() ? Uuid::random(*options.entropy).text() : options.sasl_secret;
  image = controller->image();
}

void Broker::Parts::make_controller() {
  const SettingValues& node = *options.settings;
  OpenDirectory& first = directories->directories.front();
  const bool is_new_voter = !directories->voter.is_zero();  // it has lost a metadata log, so it bootstraps no cluster
  std::string names;
  for (const Disk* disk : options.disks) names.append(names.empty() ? "" : ",").append(disk->name());
  quorum = std::make_unique<Quorum>(
      QuorumOptions{.self = self,
                    .directory = is_new_voter ? directories->voter : first.id,
                    .voters = is_new_voter ? std::vector<BrokerId>() : options.voters,
                    .awaited_voters = options.awaited_voters,
                    // A node that was removed from the voters may have lost its log before. Then no leader contacts it.
                    .peers = options.voters.value_or(std::vector<BrokerId>()),
                    .ephemeral = options.ephemeral,
                    .segment_size_max = node.get(settings::kMetadataLogSegmentBytes),
                    .segment_age_max = milliseconds(node, settings::kMetadataLogSegmentMs),
                    .snapshot_after = node.get(settings::kMetadataLogMaxRecordBytesBetweenSnapshots),
                    .snapshot_interval = milliseconds(node, settings::kMetadataLogMaxSnapshotIntervalMs),
                    .may_vote = has_role(node, "controller"),
                    .machine = std::string(node.find(settings::kMachine).value_or("")),
                    .append_size_max = options.metadata_append_size_max,
                    .first_election_wait = milliseconds(node, settings::kFirstElectionWaitMs),
                    .turn_work_max = options.turn_work_max,
                    .recovery = directories->recovery,
                    .data_directories = names},
      *first.logs, *jobs, *options.sink, now, wall);
  incarnation = options.incarnation.has_value() ? *options.incarnation : Uuid::random(*options.entropy);
  const bool disk_ignores_case = std::ranges::any_of(
      directories->directories, [](const OpenDirectory& each) { return each.logs->disk.ignores_case(); });
  controller = std::make_unique<ControllerRuntime>(ControllerRuntime::Options{.incarnation = incarnation,
                                                                              .node = options.settings,
                                                                              .entropy = options.entropy,
                                                                              .sink = options.sink,
                                                                              .log = quorum.get(),
                                                                              .check = quorum.get(),
                                                                              .admin = options.admin,
                                                                              .jobs = jobs.get(),
                                                                              .turn_work_max = options.turn_work_max,
                                                                              .disk_ignores_case = disk_ignores_case},
                                                   now, wall);
  quorum_requests =
      std::make_unique<QuorumRequestHandler>(QuorumRequestHandler::Options{.self = self,
                                                                           .cluster_id = &directories->cluster_id,
                                                                           .controller = controller.get(),
                                                                           .quorum = quorum.get(),
                                                                           .listeners = &options.listeners},
                                             now);
  route = std::make_unique<ControllerRouter>(ControllerRouter::Options{.self = self,
                                                                       .single_node = !options.voters.has_value(),
                                                                       .controller = quorum_requests.get(),
                                                                       .peers = peer_requests.get(),
                                                                       .sink = sink},
                                             now);
}

void Broker::Parts::make_coordinators() {
  groups = std::make_unique<GroupCoordinators>(
      GroupCoordinators::Options{.self = self,
                                 .node = options.settings,
                                 .replicas = replicas.get(),
                                 .purgatory = purgatory.get(),
                                 .entropy = options.entropy,
                                 .sink = options.sink,
                                 .turn_work_max = options.turn_work_max,
                                 .memory_size_max = memory.of(MemoryShare::coordinators),
                                 .request_budget = &budget},
      now, wall);
  markers = std::make_unique<Markers>(*this, *partitions, *internal_appends, *groups);
  if (options.voters.has_value())
    transaction_router = std::make_unique<TransactionRouter>(*this, *peer_requests, markers.get());
  MarkerChannel* marker_channel = markers.get();
  if (transaction_router != nullptr) marker_channel = transaction_router.get();
  transactions =
      std::make_unique<TransactionCoordinators>(TransactionCoordinators::Options{.self = self,
                                                                                 .node = options.settings,
                                                                                 .producer_ids = producer_ids.get(),
                                                                                 .replicas = replicas.get(),
                                                                                 .purgatory = purgatory.get(),
                                                                                 .markers = marker_channel,
                                                                                 .sink = options.sink,
                                                                                 .turn_work_max = options.turn_work_max,
                                                                                 .memory = &groups->memory()},
                                                now, wall);
  transaction_checks =
      std::make_unique<TransactionChecks>(*this, *transactions, *confirmations, *purgatory, transaction_router.get());

  share_requests =
      std::make_unique<ShareRequests>(*this, *groups, *replicas, *internal_appends, *topics, *validator, *metrics);
  share_router = std::make_unique<ShareRouter>(*this, *peer_requests, share_requests.get());
  audit->set_writer(std::bind_front(&ShareRouter::write_dead_letters, share_router.get()));
  shares = std::make_unique<ShareManager>(
      ShareDependencies{*this, *partitions, *topics, *cold_reads, *jobs, *purgatory, *share_router, *metrics},
      options.turn_work_max);

  if (options.schema_parser != nullptr) {
    schema_registry =
        std::make_unique<SchemaRegistry>(access(), http_authenticator, *peer_requests, *replicas, *purgatory, *jobs,
                                         *options.schema_parser, options.turn_work_max);
  }
  schema_lookup = std::make_unique<SchemaLookup>(*this, schema_registry.get());
  group_lag = std::make_unique<GroupLagMonitor>(*this, *groups, *log_bounds,
                                                settings->find(settings::kMetricsListener).value_or("off") != "off",
                                                options.turn_work_max);
  if (options.time_advances != nullptr) {
    time_catch_up = std::make_unique<TimeCatchUp>(*this, *replicas, *groups, *transactions, *rejected_batches,
                                                  *options.time_advances);
  }
}

void Broker::Parts::make_registration() {
  const SettingValues& node = *options.settings;
  RegisterBroker broker;
  broker.id = self;
  broker.incarnation = incarnation;
  if (const auto rack = node.find(settings::kBrokerRack); rack.has_value() && !rack->empty()) {
    broker.rack = std::string(*rack);
  }
  broker.machine = node.find(settings::kMachine).value_or("");
  for (const BrokerListener& listener : options.listeners) {
    broker.listeners.push_back({.name = listener.name,
                                .host = listener.advertised_host,
                                .port = listener.advertised_port,
                                .security_protocol = security_protocol(node, listener.name)});
  }
  // A node that is only a controller keeps no partitions.
  if (has_role(node, "broker")) {
    for (const OpenDirectory& directory : directories->directories) broker.directories.push_back(directory.id);
  }
  broker.last_shutdown = last_shutdown();
  broker.positions = replicas->logs().journal_positions();
  registration = std::make_unique<Registration>(
      std::move(broker),
      Registration::Times{.heartbeat_interval = milliseconds(node, settings::kBrokerHeartbeatIntervalMs),
                          .registration_timeout = milliseconds(node, settings::kInitialBrokerRegistrationTimeoutMs)},
      *route, *options.sink, std::bind_front(&ClockCheck::on_comparison, clock.get()));
}

// After a clean stop everything is on the disk. After a kill the system has it, as long as the machine runs and no sync
// has failed. A loss stays recorded until the controller knows of it, because the node may stop before it has registered, even cleanly.
ShutdownKind Broker::Parts::last_shutdown() const {
  Disk& disk = *options.disks.front();
  const auto boot_file = read_whole_file(disk, kBootFile, limits::kMetaPropertiesSizeMax);
  const auto file_contains = [&](std::string_view text) {
    return boot_file.ok() && boot_file->view() == BytesView::of(text);
  };
  if (file_contains(kPowerLossMarker)) return ShutdownKind::power_lost;
  const auto is_clean = [](const OpenDirectory& directory) { return directory.logs->started_clean; };
  if (std::ranges::all_of(directories->directories, is_clean)) return ShutdownKind::log_intact;
  const auto has_losses = [](const OpenDirectory& directory) { return directory.logs->may_have_lost_records(); };
  const bool is_same_boot = !options.boot_id.empty() && file_contains(options.boot_id);
  if (is_same_boot && std::ranges::none_of(directories->directories, has_losses)) return ShutdownKind::log_intact;
  if (const auto done = replace_file(disk, kBootFile, BytesView::of(kPowerLossMarker)); !done.ok()) {
    options.sink->warn("could not record that records may be lost", {{"error", describe(done.error(), kBootFile)}});
  }
  return ShutdownKind::power_lost;
}

void Broker::Parts::make_replicas() {
  for (const OpenDirectory& directory : directories->directories) directory.logs->time_advances = options.time_advances;
  replicas = std::make_unique<ReplicaManager>(
      ReplicaManager::Options{.self = self,
                              .node = options.settings,
                              .replication_window_size = options.replication_window_size,
                              .fetch_from_follower = fetch_from_follower,
                              .turn_work_max = options.turn_work_max,
                              .memory = memory},
      directories->directories, *jobs, *options.entropy, *options.sink, now);
}

Broker::Broker(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Broker::~Broker() = default;

// --- Inputs

void Broker::tick(Instant now, Timestamp wall) {
  Parts& p = *parts_;
  p.append_queue->flush();
  p.now = now;
  p.clock->tick(now, wall);
  const Timestamp own_wall = std::exchange(wall, p.clock->corrected_wall());
  p.wall = wall;
  p.limit_monitor.tick(now);
  p.foreign_nodes->tick();
  p.budget.renew();
  p.connections.tick(now);
  p.quorum->tick(now, wall);
  p.controller->tick(now, wall);
  p.metadata_cache->budget.renew();
  p.quorum_requests->tick(now);
  p.route->tick(now);
  p.peer_requests->tick();
  p.registration->tick(now, own_wall);
  const NodeHealth health = p.check_health();
  // A digest holds up a compaction, so it gets the scrub's rate first.
  p.digests->tick();
  p.replicas->tick(now, wall, health);
  p.shares->tick();
  p.groups->tick(now, wall, health);
  p.transactions->tick(now, wall, health);
  if (p.schema_registry != nullptr) p.schema_registry->tick();
  if (p.stage == Parts::Stage::ready) {
    p.group_lag->tick();
    if (p.time_catch_up != nullptr) p.time_catch_up->tick();
    p.activity->tick(wall, *p.metrics, p.quorum_leader);
    p.comparisons->tick();
  }
  if (p.stage <= Parts::Stage::ready) p.conditions->tick();
  // Three kinds of requests get a budget each, so that none can starve another: those that earlier turns left undone,
  // those whose deadline has come, and those that begin or are woken in the rest of this turn.
  p.purgatory->wake_deferred();
  p.request_work = p.budget.spent();
  p.budget.renew();
  p.purgatory->tick(now);
  p.request_work += p.budget.spent();
  p.budget.renew();
  p.connections.admit_waiting();
}

NodeHealth Broker::Parts::check_health() {
  if (stage < Stage::closing) directory_health->watch_disks(*registration);
  if (!failure.has_value() && !directory_health->fatal_error().empty())
    failure = StartError{directory_health->fatal_error()};
  if (stage == Stage::ready) directory_health->watch_syncs(*registration, *quorum, *controller->latest());
  const bool may_be_replaced = stage == Stage::ready && image->brokers().size() > 1 && !quorum->has_lost_majority();
  const bool has_changed = isolation->tick(registration->confirmed_at(), may_be_replaced, raft::kElectionTimeout);
  return {.is_clock_trusted =
              clock->is_trusted() || (options.time_advances != nullptr && options.time_advances->count() > 0),
          .cut_off_from = isolation->cut_off_from(),
          .has_isolation_changed = has_changed,
          .critical_directories = directory_health->critical_directories()};
}

void Broker::set_disks_full(bool are_full) { parts_->directory_health->set_full(are_full, *parts_->registration); }

const Replica* Broker::wake_everything() {
  parts_->woken = true;
  parts_->purgatory->wake_watchers();
  return parts_->replicas->recompute();
}

std::vector<UnsyncedTails> Broker::unsynced_tails() const {
  std::vector<UnsyncedTails> all;
  for (const OpenDirectory& directory : parts_->directories->directories)
    all.push_back(find_unsynced_tails(*directory.logs));
  return all;
}

bool Broker::is_secure() const { return parts_->image->feature(kSecure) != 0; }

void Broker::client_accepted(ConnectionId connection, const ClientAddress& address) {
  parts_->connections.arrived(connection, address.text);
}

void Broker::client_opened(ConnectionId connection, ListenerId listener, const ClientAddress& address,
                           const Principal& principal) {
  const BrokerListener& at = parts_->options.listeners[listener.value()];
  const bool requires_sasl = !at.mechanisms.empty();
  if (requires_sasl || address.certificate_subject.empty())
    return parts_->connections.opened(connection, listener, address.text, principal, requires_sasl,
                                      address.is_encrypted);
  const auto certified = principal_of_certificate(*image(), at, address.certificate_subject);
  parts_->connections.opened(connection, listener, address.text, certified.ok() ? *certified : principal, false,
                             address.is_encrypted);
  if (!certified.ok()) parts_->connections.refuse(connection, address.certificate_subject, certified.error());
  parts_->audit->add_login(certified.ok() ? *certified : Principal{"User", address.certificate_subject}, address.text,
                           at.name, "certificate", certified.ok());
}

void Broker::Parts::on_login(const RequestOwner& client, const SaslAuthenticator& sasl, bool has_succeeded) {
  audit->add_login({"User", std::string(sasl.user())}, client.host(), options.listeners[client.listener().value()].name,
                   sasl.mechanism(), has_succeeded);
}

std::span<uint8_t> Broker::receive_buffer(ConnectionId connection) {
  return parts_->connections.receive_buffer(connection);
}

void Broker::client_received(ConnectionId connection, size_t size) {
  parts_->connections.received(connection, size);
  parts_->woken = true;
}

void Broker::client_sent(ConnectionId connection, size_t size) {
  parts_->connections.sent(connection, size);
  parts_->woken |= parts_->connections.has_work();
}

bool Broker::client_half_closed(ConnectionId connection) {
  const bool is_kept = parts_->connections.half_closed(connection);
  parts_->woken |= is_kept;
  return is_kept;
}

void Broker::client_closed(ConnectionId connection) {
  parts_->connections.closed(connection);
  parts_->shares->sessions().connection_closed(connection);
}

// The request that waits for the job looks at the result first. Then the job's owner takes it, and the notice of its
// log wakes the other requests.
void Broker::completed(JobId id, JobResult result) {
  Parts& p = *parts_;
  p.woken = true;
  p.append_queue->flush();
  p.jobs->ended(*result);
  if (result->is_cancelled() && !result->is_throttled()) return;  // a log waits for the end of its reads
  if (p.password_checks->completed(id, *result)) return;
  if (p.schema_registry != nullptr && p.schema_registry->jobs().completed(*result)) return;
  if (p.controller->completed(id, *result)) return;
  if (p.directory_health->completed(id, *result) || p.digests->completed(id, *result)) return;
  p.cold_reads->ended(id);
  p.purgatory->job_ended(id, *result);
  if (!p.quorum->completed(id, *result)) p.replicas->completed(id, std::move(result));
}

void Broker::registry_request(HttpCallId id, HttpRequest request, ListenerId listener, const ClientAddress& address) {
  OTTLA_ASSERT(parts_->schema_registry != nullptr);
  parts_->woken = true;
  parts_->schema_registry->requests().add(id, std::move(request), listener, address);
}

void Broker::registry_request_abandoned(HttpCallId id) {
  parts_->woken = true;
  parts_->schema_registry->requests().abandon(id);
}

// --- Other nodes

void Broker::peer_opened(BrokerId peer, const Incarnation& incarnation) {
  Parts& p = *parts_;
  p.woken = true;
  p.controller->broker_reconnected(peer);
  p.node_liveness->reconnected(peer);
  const Incarnation known = p.last_known(peer);
  if (known != incarnation && !known.is_zero()) p.on_peer_process_exited(peer, known);
  p.peers[peer] = incarnation;
  p.purgatory->on_log_advanced(kMetadataChangeKey);
}

void Broker::peer_closed(BrokerId peer, PeerCloseReason loss) {
  Parts& p = *parts_;
  p.woken = true;
  p.peer_requests->peer_closed(peer);
  p.replicas->peer_closed(peer);
  p.node_liveness->link_closed(peer, p.now);
  if (loss != PeerCloseReason::process) return;
  p.on_peer_process_exited(peer, p.last_known(peer));
  p.peers.erase(peer);
}

Uuid Broker::founding() const { return parts_->directories->founding; }

void Broker::on_foreign_node(BrokerId node, std::string_view address, bool is_caller) {
  parts_->foreign_nodes->add(node, address, is_caller, parts_->directories->formatted);
}

Offset Broker::recovery() const { return parts_->directories->recovery; }

void Broker::superseded_by(BrokerId peer, Offset later_recovery) {
  Parts& p = *parts_;
  if (p.failure.has_value()) return;
  p.woken = true;
  const std::string data(p.options.disks.front()->name());
  p.failure = StartError{
      "the metadata quorum was recovered without this node, as node " + std::to_string(peer.value()) +
          " reports. The data in " + data +
          " is kept, and may be the only copy of some records. To bring the node back with it, run " +
          "`ottla quorum recover --follow " + std::to_string(later_recovery.value()) + " --data " + data + "`",
      ErrorCode::bad_setting};
}

// The process of a peer, by its latest link. If there was none yet, only the metadata know it.
Incarnation Broker::Parts::last_known(BrokerId peer) const {
  if (const auto known = peers.find(peer); known != peers.end()) return known->second;
  const BrokerImage* registered = image->find_broker(peer);
  return registered == nullptr ? Incarnation() : registered->incarnation;
}

void Broker::Parts::on_peer_process_exited(BrokerId peer, const Incarnation& incarnation) {
  quorum->on_peer_exited(peer);
  node_liveness->process_exited(peer, incarnation, now);
  controller->broker_exited(peer, incarnation);
}

void Broker::peer_message(BrokerId from, PeerMessage message) {
  Parts& p = *parts_;
  if (!p.options.has_secure_links && is_secure()) return;  // the sender is not authenticated
  p.woken = true;
  if (const auto* body = std::get_if<QuorumMessage>(&message.what)) return p.quorum->receive(from, *body);
  if (const auto* body = std::get_if<ReplicationMessage>(&message.what)) return p.replicas->receive(from, *body);
  p.peer_requests->receive(from, std::move(message));
}

void Broker::Parts::collect_messages(std::vector<PeerEnvelope>& messages) {
  for (QuorumEnvelope& envelope : quorum->take_messages()) {
    messages.push_back({.to = envelope.to, .message = {.what = std::move(envelope.message)}});
  }
  replicas->drain_messages(replication_messages);
  for (ReplicationEnvelope& envelope : replication_messages)
    messages.push_back({.to = envelope.to, .message = {.what = std::move(envelope.message)}});
  replication_messages.clear();
  peer_requests->collect(messages);
}

// --- The turn

void Broker::take_effects(Effects& effects) {
  Parts& p = *parts_;
  effects.clear();
  p.append_queue->flush();
  p.woken = false;
  for (int round = 0; round < kRoundsMax; ++round) {
    bool moved = p.quorum->turn();
    moved |= p.quorum_requests->turn();
    // A directory that is stopping takes no new partitions, and a broker may be stopped while it still reads the
    // metadata.
    while (p.stage < Parts::Stage::closing) {
      const MetadataDelta* delta = p.controller->take_committed();
      if (delta == nullptr) break;
      p.take_committed(*delta);
      moved = true;
    }
    moved |= p.dispatch_controller_replies();
    p.registration->turn(*p.image, p.route->controller(), p.replicas.get());
    p.broker_epoch = p.registration->epoch();
    p.quorum_leader = p.quorum->leader();
    p.voter_count = static_cast<int64_t>(p.quorum->voters().count());
    moved |= p.take_change_events();
    p.alter_partition->turn(p.broker_epoch);
    if (p.stage == Parts::Stage::starting && p.registration->may_serve(*p.image)) {
      p.stage = Parts::Stage::ready;
      p.has_served = true;
      p.connections.set_running(true);
    }
    // The last broker to stop begins no new requests: it could not create a topic any more, and nobody else will.
    if (p.stage == Parts::Stage::controlled_shutdown && p.is_last()) p.connections.set_running(false);
    if (p.interceptor != nullptr) moved |= p.interceptor->turn(p.connections.is_running());
    moved |= p.connections.run();
    moved |= p.append_queue->flush();
    moved |= p.shares->turn();
    moved |= p.transactions->shards().turn();
    if (p.has_served) moved |= p.audit->turn();
    if (p.stage < Parts::Stage::closing) moved |= p.share_router->turn();
    moved |= p.groups->shards().turn();
    if (p.schema_registry != nullptr) moved |= p.schema_registry->turn(p.has_served);
    moved |= p.route->turn();
    moved |= p.peer_requests->turn();
    // A single node calls its controller directly, and a request that writes nothing has its response at once.
    if (!moved && !p.dispatch_controller_replies()) break;
    p.woken = round + 1 == kRoundsMax;
  }
  if (!p.failure.has_value()) {
    if (p.controller->failed().has_value()) p.failure = StartError{*p.controller->failed()};
    if (!p.quorum->failure().empty()) p.failure = StartError{p.quorum->failure()};  // the cause of the controller's
    if (!p.registration->error().empty()) p.failure = StartError{p.registration->error(), ErrorCode::bad_setting};
  }
  if (p.stage >= Parts::Stage::controlled_shutdown && p.stage != Parts::Stage::stopped) p.continue_shutdown();
  for (const OpenDirectory& directory : p.directories->directories) {
    if (const auto took = directory.logs->take_round_time()) p.metrics->sync_round(*took);
  }
  // This comes after all appends of the turn, so that one round syncs them all.
  p.replicas->sync();
  p.connections.collect(effects);
  if (p.connections.take_abandoned()) p.purgatory->sweep_soon();
  for (const ConnectionId closed : effects.close) p.shares->sessions().connection_closed(closed);
  p.woken |= p.connections.has_work();
  p.collect_messages(effects.messages);
  if (p.schema_registry != nullptr) p.schema_registry->collect(effects);
  p.jobs->take(effects.jobs);
  // Once drained, the broker goes on to close, whatever comes in before the next turn: a client may send for ever, but
  // its requests are not begun any more.
  if (p.stage == Parts::Stage::draining && p.drained()) p.drain_until = p.now;
}

void Broker::Parts::take_committed(const MetadataDelta& delta) {
  image = delta.after();
  const bool first = !replicas->applier().has_image();
  const bool brokers_changed =
      std::any_of(delta.configs().begin(), delta.configs().end(),
                  [](const ConfigResource& resource) { return resource.type == ConfigResource::Type::broker; });
  if ((first || brokers_changed) && apply_broker_settings(*options.settings, *image, self, *options.sink)) {
    topics->invalidate_all();
    audit->reconfigure();
    groups->reconfigure();
    transactions->reconfigure();
  }
  fetch_size_max = options.settings->get(settings::kFetchMaxBytes);
  const bool acls_changed = first || delta.acls_changed() || delta.features_changed();
  if (acls_changed && Authorizer::is_enabled(*image, *options.settings)) {
    authorizer = std::make_shared<Authorizer>(*image, *options.settings);
  }
  node_liveness->apply(delta, now);
  metadata_cache->apply(delta);
  if (time_catch_up != nullptr) time_catch_up->apply(delta);
  if (first) {
    on_first_image();
  } else {
    if (is_awaited(delta)) registration->report(image->end());
    metrics->count_partition_changes(delta, self, quorum->leading().has_value());
    if (stage == Stage::ready) activity->apply(delta, wall);  // what it reads while it starts has happened earlier
  }
  connections.apply_quotas(delta);
  if (delta.credentials_changed()) {
    connections.revoke_sessions(
        [&](std::string_view user) { return !has_same_password(*delta.before(), *delta.after(), user); });
  }
  replicas->apply(image, delta);
  groups->apply(image, delta);
  transactions->apply(image, delta);
  share_router->on_new_image();
  if (schema_registry != nullptr) schema_registry->apply(delta);
  topics->changed(delta);
  mirror_reports->changed(delta);
  shares->apply(delta);
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) metrics->forget(change.before->name);
  }
  if (adds_partitions(delta)) fetch_sessions->partitions_added();
  purgatory->image_reached(image->end());
  purgatory->on_log_advanced(kMetadataChangeKey);
}

void Broker::Parts::on_first_image() {
  write_boot_id();
  if (image->brokers().size() > 1) clock->await_comparison();
  for (const OpenDirectory& directory : directories->directories) {
    if (!std::ranges::binary_search(image->find_broker(self)->restored, directory.id)) continue;
    report_event(*sink, NodeEvent::older_copy_found, {{"directory", directory.logs->disk.name()}});
  }
}

// The first image has this broker's registration. If the boot id were written earlier, a node that loses power, starts,
// and is killed before it has registered would say that nothing was lost. A lost write costs only its membership in the
// ELR, so nobody waits for the disk.
void Broker::Parts::write_boot_id() {
  Disk& disk = *options.disks.front();
  const std::string_view boot = options.boot_id.empty() ? "unknown" : std::string_view(options.boot_id);
  if (!write_replacement(disk, kBootFile, BytesView::of(boot)).ok()) return;
  (void)commit_replacement(disk, kBootFile);
}

bool Broker::Parts::dispatch_controller_replies() {
  const std::span<const ControllerReply> replies = route->take_responses();
  for (const ControllerReply& reply : replies) {
    if (registration->on_response(reply) || alter_partition->on_response(reply)) continue;
    purgatory->on_response(reply, image->end());
  }
  return !replies.empty();
}

bool Broker::Parts::take_change_events() {
  const std::span<const ReplicaNotice> notices = replicas->take_change_events();
  for (const ReplicaNotice& notice : notices) {
    fetch_sessions->on_log_advanced(notice.number);
    shares->on_log_advanced(notice.number);
    purgatory->on_log_advanced(notice.number);
  }
  return !notices.empty();
}

// --- Stop

void Broker::stop(Duration drain, Stop what) {
  Parts& p = *parts_;
  if (p.stage > Parts::Stage::ready) return;
  p.stage = Parts::Stage::controlled_shutdown;
  p.drain = drain;
  p.drain_until = p.now + drain;
  p.cluster_keeps_running = what == Stop::one_node;
  const bool is_controlled = p.cluster_keeps_running && p.settings->get(settings::kControlledShutdownEnable);
  is_controlled ? p.registration->begin_controlled_shutdown() : p.registration->skip_controlled_shutdown();
  if (!is_controlled || p.is_last()) p.connections.set_running(false);
  p.woken = true;
}

void Broker::Parts::continue_shutdown() {
  if (stage == Stage::controlled_shutdown) {
    // Until others lead its partitions, this broker serves them. If it just went away, clients would wait for responses
    // that never come. This way they learn the new leaders at once.
    if ((!may_stop() && !route->is_stopping() && now < drain_until) || !has_resigned()) return;
    stage = Stage::draining;
    drain_until = now + std::min(drain, kClientDrainMax);
    connections.set_running(false);
    purgatory->complete_read_only();
    groups->shards().stop_waiting();
  }
  if (stage == Stage::draining) {
    if (!drained() && now < drain_until) return;
    shares->stop();
    share_router->stop();
    groups->shards().stop();
    transactions->shards().stop();
    if (schema_registry != nullptr) schema_registry->stop();
    purgatory->stop();
    connections.close_all("the broker is stopping");
    audit->stop();
    replicas->stop();
    stage = Stage::closing;
  }
  if (replicas->stopped()) stage = Stage::stopped;
}

// The others may have the record of this node's shutdown, and not know yet that it is committed. They learn that only
// from the controller's next message. Without it, leaders would wait for this node until there is a new controller.
bool Broker::Parts::has_resigned() {
  constexpr Duration kLastRequestsMax = Duration::from_s(1);
  constexpr Duration kResignMax = Duration::from_ms(300);
  if (!resigned_end.has_value()) {
    const bool has_successor_voters =
        cluster_keeps_running && quorum->voters().count() > 1 && !quorum->has_lost_majority();
    const bool leads = has_successor_voters && quorum->leader() == self;
    if (leads && !route->is_stopping()) drain_until = now + kLastRequestsMax;
    if (leads && !route->stop_serving() && now < drain_until) return false;
    resigned_end = leads ? quorum->log_end() : Offset(-1);
    drain_until = leads ? now + kResignMax : now;
    if (leads) {
      quorum->resign();
      woken = true;
    }
  }
  return quorum->committed_end() > *resigned_end || now >= drain_until;
}

bool Broker::Parts::is_last() const {
  return std::ranges::none_of(image->brokers(), [&](const auto& other) {
    return other.first != self && !other.second->fenced && !other.second->shutting_down;
  });
}

// Without a majority nobody can take over what this node leads: the whole cluster stops.
bool Broker::Parts::may_stop() const { return registration->may_stop() || quorum->has_lost_majority(); }

bool Broker::Parts::drained() const {
  return connections.in_flight() == 0 && connections.all_sent() && audit->is_idle();
}

// --- State

Instant Broker::next_deadline() const {
  const Parts& p = *parts_;
  if (p.stage == Parts::Stage::stopped) return Instant::never();
  if (p.woken) return p.now;
  Instant next =
      std::min({p.connections.next_deadline(), p.purgatory->next_deadline(), p.groups->shards().next_deadline(),
                p.transactions->shards().next_deadline(), p.quorum->next_deadline(), p.controller->next_deadline(),
                p.quorum_requests->next_deadline(), p.route->next_deadline(), p.registration->next_deadline(),
                p.replicas->next_deadline(), p.peer_requests->next_deadline(), p.shares->next_deadline()});
  if (p.stage < Parts::Stage::closing) next = std::min(next, p.share_router->next_deadline());
  if (p.has_served) next = std::min(next, p.audit->next_deadline());
  if (p.interceptor != nullptr) next = std::min(next, p.interceptor->next_deadline());
  if (p.schema_registry != nullptr) next = std::min(next, p.schema_registry->next_deadline());
  next = std::min(next, p.digests->next_deadline());
  if (p.stage == Parts::Stage::ready)
    next = std::min({next, p.group_lag->next_deadline(), p.comparisons->next_deadline()});
  if (p.stage == Parts::Stage::ready && p.image->brokers().size() > 1)
    next = std::min({next, p.isolation->next_deadline(p.registration->confirmed_at(), !p.quorum->has_lost_majority()),
                     p.directory_health->next_sync_deadline()});
  if (p.time_catch_up != nullptr && ready()) next = std::min(next, p.time_catch_up->next_deadline());
  if (p.stage < Parts::Stage::closing) next = std::min(next, p.directory_health->next_disk_deadline());
  // The stop may have waited for the last response to be sent, which the host reports after the turn.
  if (p.stage == Parts::Stage::draining) next = p.drained() ? p.now : std::min(next, p.drain_until);
  if (p.stage == Parts::Stage::controlled_shutdown) {
    const bool may_resign = p.route->is_stopping() ? !p.route->serves_a_client() : p.may_stop();
    next = may_resign && !p.resigned_end.has_value() ? p.now : std::min(next, p.drain_until);
  }
  return next;
}

bool Broker::ready() const { return parts_->stage == Parts::Stage::ready; }
const std::optional<StartError>& Broker::failed() const { return parts_->failure; }
std::string Broker::coordinator_error() const {
  std::string error = parts_->groups->shards().error();
  if (error.empty() && parts_->schema_registry != nullptr) error = parts_->schema_registry->error();
  return error.empty() ? parts_->transactions->shards().error() : error;
}
std::string Broker::check_invariants() const {
  std::string violation;
  const InvariantCheck check(violation);
  parts_->controller->check_invariants(check);
  if (!parts_->woken) parts_->controller->check_no_response_is_due(check);
  parts_->groups->shards().check_invariants(check);
  parts_->transactions->shards().check_invariants(check);
  return violation;
}
const ImagePtr& Broker::image() const { return parts_->image; }
const std::string& Broker::cluster_id() const { return parts_->cluster_id; }
const TimeCatchUp* Broker::time_catch_up() const { return parts_->time_catch_up.get(); }
size_t Broker::dirty_log_count() const { return parts_->replicas->maintenance().compaction_stats().backlog.log_count; }
std::vector<ConditionReport> Broker::conditions() const { return parts_->conditions->reports(); }
ReplicaComparisons& Broker::comparisons() { return *parts_->comparisons; }
const Metrics& Broker::metrics() const { return *parts_->metrics; }
const Incarnation& Broker::incarnation() const { return parts_->incarnation; }
QuorumView Broker::quorum() const {
  const Quorum& quorum = *parts_->quorum;
  return {.epoch = quorum.epoch(), .leader = quorum.leader(), .is_voter = quorum.is_voter()};
}
void Broker::force_leader(const ForcedElection& election) {
  parts_->woken = true;
  parts_->controller->force_leader(election);
}

ErrorCode Broker::force_rebalance(std::string_view group) {
  parts_->woken = true;
  const GroupCoordinators::Access access = parts_->groups->find(group);
  return access.error != ErrorCode::none ? access.error : access.coordinator->force_rebalance(group);
}

const Replica* Broker::replica(const TopicImage& topic, PartitionIndex partition) const {
  return parts_->replicas->table().peek({topic.id, partition});
}

std::vector<DirectoryPosition> Broker::journal_positions() const {
  return parts_->replicas->logs().journal_positions();
}

std::vector<BrokerId> Broker::voters() const {
  std::vector<BrokerId> ids;
  for (const Voter& voter : parts_->quorum->voters()) ids.push_back(voter.id);
  return ids;
}
int64_t Broker::turn_work() const {
  int64_t work = parts_->replicas->turn_work() + parts_->shares->turn_work();
  work += parts_->request_work + parts_->budget.spent() + parts_->groups->shards().turn_work() +
          parts_->transactions->shards().turn_work();
  work += parts_->quorum->turn_work() + parts_->controller->turn_work() + parts_->metadata_cache->budget.spent();
  if (parts_->schema_registry != nullptr) work += parts_->schema_registry->turn_work();
  return work;
}

bool Broker::stopped() const { return parts_->stage == Parts::Stage::stopped; }
void Broker::turn_ended(Instant now) {
  parts_->metrics->turn_ended(now);
  parts_->metrics->turn_took(now - parts_->now);
}

// --- Monitoring

// A broker is unfenced only when it votes, if it is going to. A node that is only a controller is never unfenced.
Readiness Broker::readiness() const {
  Parts& p = *parts_;
  if (p.stage > Parts::Stage::ready || p.failure.has_value()) return Readiness::stopping;
  if (p.stage == Parts::Stage::starting) return Readiness::starting;
  if (p.isolation->is_isolated() || p.foreign_nodes->is_claimed()) return Readiness::isolated;
  if (p.has_caught_up) return Readiness::ready;
  if (p.quorum->awaits_vote()) return Readiness::awaits_vote;
  p.has_caught_up = p.initial_catch_up.is_done(*p.image, p.self);
  return p.has_caught_up ? Readiness::ready : Readiness::catching_up;
}

std::shared_ptr<void> Broker::authorize_scrape(const HttpRequest& request, ListenerId listener,
                                               const ClientAddress& address,
                                               std::function<void(std::optional<HttpResponse>)> done) {
  using Outcome = HttpAuthenticator::Outcome;
  Parts& p = *parts_;
  if (!p.has_served) {
    done(plain_error(503, "the node does not know the cluster's users yet"));
    return nullptr;
  }
  const auto authorize = [&p, listener, host = address.text, done = std::move(done)](const Outcome& outcome) {
    if (outcome.what == Outcome::What::overloaded)
      return done(plain_error(503, "the credentials cannot be checked now"));
    if (outcome.what == Outcome::What::refused)
      return done(p.http_authenticator.refusal(listener, [](const std::string& why) { return plain_error(401, why); }));
    if (RegistryPermissions(p.access(), outcome.principal, host).on_cluster(AclOperation::describe))
      return done(std::nullopt);
    done(plain_error(403, "the metrics require permission to describe the cluster"));
  };
  return p.http_authenticator.authenticate(request, listener, address, authorize);
}

void Broker::audit(const AuditEntry& entry) { parts_->audit->add(entry); }

LogSink& Broker::sink() const { return *parts_->sink; }

void Broker::reset_longest_turn() { parts_->metrics->reset_longest_turn(); }

void Broker::write_metrics(std::string& page) const {
  write_metrics_page(page, *parts_->metrics, parts_->image.get(), parts_->replicas.get(),
                     static_cast<size_t>(parts_->settings->get(settings::kMetricsPartitionsMax)));
  write_replication_metrics(page, *parts_, parts_->quorum->leading().has_value());
  write_storage_metrics(page, *parts_, parts_->controller->balancer(), recovery());
  write_health_metrics(page, *parts_);
  write_mirror_metrics(page, *parts_, *parts_->mirror_reports, *parts_->replicas);
  write_coordinator_metrics(page, *parts_, parts_->group_lag->result());
  parts_->shares->write_metrics(page);
  write_load_metrics(page, *parts_->jobs, parts_->limit_monitor);
  write_memory_metrics(page, *parts_, parts_->connections);
  write_quota_metrics(page, parts_->connections);
  parts_->audit->write_metrics(page);
  write_quorum_metrics(page, *parts_->quorum, parts_->wall);
  if (parts_->schema_registry != nullptr) write_registry_metrics(page, *parts_->schema_registry);
}

}  // namespace ottla
