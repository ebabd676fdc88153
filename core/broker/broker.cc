#include "core/broker/broker.h"

#include <algorithm>
#include <utility>

#include "core/broker/api/append_queue.h"
#include "core/broker/broker_parts.h"
#include "core/broker/connection/quota_metrics.h"
#include "core/broker/control/control_module.h"
#include "core/broker/groups/group_module.h"
#include "core/broker/health/health_module.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/power_cut.h"
#include "core/broker/registry/registry_access.h"
#include "core/broker/registry/registry_module.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/broker/security/security_module.h"
#include "core/broker/shares/share_module.h"
#include "core/broker/tiering/tiering_module.h"
#include "core/broker/transactions/transaction_module.h"
#include "core/foundation/model/handles/broker.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/handles/security.h"
#include "core/metadata/features.h"

namespace ottla {
namespace {

// A turn calls all modules repeatedly until none makes progress, but at most this often. The next turn does the rest.
constexpr int kRoundsMax = 64;
// A client that reads no responses delays a stop by at most this time.
constexpr Duration kClientDrainMax = Duration::from_s(3);

Connections::Options connection_options(const BrokerRuntime& broker) {
  const SettingValues& node = *broker.settings;
  Connections::Options options{.frame_size_max = static_cast<size_t>(node.get(settings::kSocketRequestMaxBytes)),
                               .idle_max = broker.milliseconds(settings::kConnectionsMaxIdleMs)};
  options.unauthenticated_frame_size_max = static_cast<size_t>(node.get(settings::kSaslServerMaxReceiveSize));
  options.failed_authentication_delay = broker.milliseconds(settings::kConnectionFailedAuthenticationDelayMs);
  options.memory_max = broker.memory.of(MemoryShare::connections);
  options.quotas = QuotaOptions::of(node);
  // A negative time turns the limit off, as in Kafka.
  if (*options.idle_max < Duration()) options.idle_max.reset();
  // An idle timeout of 0 would expire at every tick for a connection with a waiting request, so the event loop would
  // spin.
  if (options.idle_max == Duration()) options.idle_max = Duration::from_ms(1);
  return options;
}

}  // namespace

// --- Start

Broker::Parts::Parts(const BrokerOptions& given, BrokerId id, Instant at, Timestamp date)
    : Services(given, id, at, date), connections(connection_options(*this), *this, *sink, metrics.get(), &budget) {
  connections.tick(at);
  if (options.make_interceptor) interceptor = options.make_interceptor(*this, connections.requests());
}

// Requests return to the pool of the connections, so whatever holds one is destroyed before the connections are.
Broker::Parts::~Parts() {
  if (partitions == nullptr) return;
  jobs->forget_running();
  security->audit.stop();
  connections.close_all("the broker is destroyed");
  release_requests();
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
  if (auto opened = parts->open(); !opened.ok()) return Failure(opened.error());
  if (options.time_advances != nullptr) {
    parts->time_catch_up = std::make_unique<TimeCatchUp>(
        *parts, parts->partitions->replicas, parts->groups->coordinators, *parts->transactions->coordinators,
        *parts->tiering, parts->partitions->rejected_batches, *options.time_advances);
  }
  return std::unique_ptr<Broker>(new Broker(std::move(parts)));
}

Broker::Broker(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Broker::~Broker() = default;

// --- The order of the modules

void Broker::tick(Instant now, Timestamp wall) { parts_->tick(now, wall); }

void Broker::Parts::tick(Instant at, Timestamp own_wall) {
  append_queue->flush();
  now = at;
  limit_monitor.tick(now);
  control->begin_tick(own_wall);
  health->begin_tick();
  budget.renew();
  connections.tick(now);
  control->tick(own_wall);
  peer_requests->tick();
  const NodeHealth verdict = health->check();
  partitions->tick(verdict);
  shares->tick();
  groups->tick(verdict);
  transactions->tick(verdict);
  registry->tick();
  if (tiering->is_in_use()) tiering->tick(verdict);
  groups->tick_background();
  if (time_catch_up != nullptr && is_ready()) time_catch_up->tick();
  health->tick_background();
  expire_requests();
  connections.admit_waiting();
}

void Broker::take_effects(Effects& effects) {
  Parts& p = *parts_;
  effects.clear();
  p.append_queue->flush();
  p.is_woken = false;
  for (int round = 1; round <= kRoundsMax && p.run_round(); ++round) p.is_woken = round == kRoundsMax;
  p.control->check_failure();
  p.continue_shutdown();
  p.partitions->sync();
  p.collect(effects);
  // Once all begun requests are answered, a stopping broker closes in the next turn, whatever arrives until then.
  // Otherwise a client that keeps sending could delay the stop.
  if (p.stage == BrokerStage::draining && p.is_drained()) p.drain_until = p.now;
}

bool Broker::Parts::run_round() {
  bool moved = control->turn_quorum();
  while (const MetadataDelta* delta = control->take_committed()) {
    apply(*delta);
    moved = true;
  }
  moved |= control->dispatch_responses();
  control->turn_registration();
  moved |= take_change_events();
  control->propose_isr_changes();
  update_stage();
  if (interceptor != nullptr) moved |= interceptor->turn(connections.is_running());
  moved |= connections.run();
  moved |= append_queue->flush();
  moved |= shares->turn();
  moved |= transactions->turn();
  moved |= security->turn();
  moved |= partitions->turn();
  moved |= groups->turn();
  moved |= registry->turn();
  moved |= tiering->is_in_use() && tiering->turn();
  moved |= control->send_requests();
  moved |= peer_requests->turn();
  // A single node calls its controller directly, and a request that writes nothing has its response at once.
  return moved || control->dispatch_responses();
}

void Broker::Parts::apply(const MetadataDelta& delta) {
  const bool is_first = !partitions->replicas.applier().has_image();
  const bool have_settings_changed = BrokerRuntime::apply(delta, is_first);
  if (have_settings_changed) {
    security->audit.reconfigure();
    groups->coordinators.reconfigure();
    transactions->coordinators->reconfigure();
  }
  security->apply(delta, is_first);
  control->apply(delta, is_first);
  if (time_catch_up != nullptr) time_catch_up->apply(delta);
  health->apply(delta, is_first);
  connections.apply_quotas(delta);
  security->revoke_sessions(delta, connections);
  partitions->apply(delta);
  groups->apply(delta);
  transactions->apply(delta);
  registry->apply(delta);
  forget_topics(delta);
  shares->apply(delta);
  tiering->apply(delta);
  partitions->finish_apply(delta);
  purgatory->image_reached(image->end());
  purgatory->on_log_advanced(kMetadataChangeKey);
}

bool Broker::Parts::take_change_events() {
  const std::span<const ReplicaNotice> notices = partitions->replicas.take_change_events();
  for (const ReplicaNotice& notice : notices) {
    partitions->fetch_sessions.on_log_advanced(notice.number);
    shares->on_log_advanced(notice.number);
    if (tiering->is_in_use()) tiering->on_replica_changed(notice.number);
    purgatory->on_log_advanced(notice.number);
  }
  return !notices.empty();
}

void Broker::completed(JobId id, JobResult result) {
  Parts& p = *parts_;
  p.is_woken = true;
  p.append_queue->flush();
  p.jobs->ended(*result);
  // A read from disk is passed on even if it was cancelled, because its log waits for the job to end.
  if (result->is_cancelled() && !result->is_throttled()) return;
  if (p.security->completed(id, *result) || p.registry->completed(*result)) return;
  if (p.control->completed(id, *result) || p.health->completed(id, *result)) return;
  if (p.tiering->is_in_use() && p.tiering->completed(id, *result)) return;
  p.partitions->completed(id, std::move(result));
}

void Broker::Parts::collect(Effects& effects) {
  connections.collect(effects);
  if (connections.take_abandoned()) purgatory->sweep_soon();
  for (const ConnectionId closed : effects.close) shares->sessions().connection_closed(closed);
  is_woken |= connections.has_work();
  control->collect(effects.messages);
  partitions->collect(effects.messages);
  peer_requests->collect(effects.messages);
  registry->collect(effects.http_responses);
  jobs->take(effects.jobs);
}

Instant Broker::next_deadline() const { return parts_->next_deadline(); }

Instant Broker::Parts::next_deadline() const {
  if (stage == BrokerStage::stopped) return Instant::never();
  // A stop may be waiting for the last response to be sent, which the host reports after the turn.
  if (is_woken || (stage == BrokerStage::draining && is_drained())) return now;
  Instant next = std::min({connections.next_deadline(), purgatory->next_deadline(), peer_requests->next_deadline(),
                           partitions->next_deadline(), control->next_deadline(), security->next_deadline(),
                           groups->next_deadline(), transactions->next_deadline(), shares->next_deadline(),
                           registry->next_deadline(), health->next_deadline()});
  if (tiering->is_in_use()) next = std::min(next, tiering->next_deadline());
  if (interceptor != nullptr) next = std::min(next, interceptor->next_deadline());
  if (time_catch_up != nullptr && is_ready()) next = std::min(next, time_catch_up->next_deadline());
  return stage == BrokerStage::draining ? std::min(next, drain_until) : next;
}

// --- The stages

void Broker::Parts::update_stage() {
  if (stage == BrokerStage::starting && control->registration().may_serve(*image)) {
    stage = BrokerStage::ready;
    has_been_ready = true;
    connections.set_running(true);
  }
  // The cluster's last running broker begins no new requests once it is stopping. A request might need a new topic,
  // which no node could create any more.
  if (stage == BrokerStage::controlled_shutdown && control->is_last_broker()) connections.set_running(false);
}

void Broker::stop(Duration drain, Stop what) {
  Parts& p = *parts_;
  if (p.stage > BrokerStage::ready) return;
  p.stage = BrokerStage::controlled_shutdown;
  p.drain_timeout = std::min(drain, kClientDrainMax);
  const bool is_controlled = p.control->begin_shutdown(drain, what == Stop::one_node);
  if (!is_controlled || p.control->is_last_broker()) p.connections.set_running(false);
  p.is_woken = true;
}

void Broker::Parts::continue_shutdown() {
  if (stage == BrokerStage::controlled_shutdown && control->continue_shutdown()) {
    stage = BrokerStage::draining;
    drain_until = now + drain_timeout;
    connections.set_running(false);
    purgatory->complete_read_only();
    groups->coordinators.shards().stop_waiting();
  }
  if (stage == BrokerStage::draining && (is_drained() || now >= drain_until)) {
    shares->stop();
    groups->stop();
    transactions->stop();
    registry->stop();
    tiering->stop();
    purgatory->stop();
    connections.close_all("the broker is stopping");
    security->audit.stop();
    partitions->stop();
    stage = BrokerStage::closing;
  }
  if (stage == BrokerStage::closing && partitions->replicas.stopped()) stage = BrokerStage::stopped;
}

bool Broker::Parts::is_drained() const {
  return connections.in_flight() == 0 && connections.all_sent() && security->audit.is_idle();
}

bool Broker::ready() const { return parts_->is_ready(); }
bool Broker::stopped() const { return parts_->stage == BrokerStage::stopped; }
const std::optional<StartError>& Broker::failed() const { return parts_->failure; }

// --- Clients

void Broker::client_accepted(ConnectionId connection, const ClientAddress& address) {
  parts_->connections.arrived(connection, address.text);
}

void Broker::client_opened(ConnectionId connection, ListenerId listener, const ClientAddress& address,
                           const Principal& principal) {
  parts_->security->open(parts_->connections, connection, listener, address, principal);
}

void Broker::Parts::on_login(const RequestOwner& client, const SaslAuthenticator& sasl, bool has_succeeded) {
  security->on_login(client, sasl, has_succeeded);
}

std::span<uint8_t> Broker::receive_buffer(ConnectionId connection) {
  return parts_->connections.receive_buffer(connection);
}

void Broker::client_received(ConnectionId connection, size_t size) {
  parts_->connections.received(connection, size);
  parts_->is_woken = true;
}

void Broker::client_sent(ConnectionId connection, size_t size) {
  parts_->connections.sent(connection, size);
  parts_->is_woken |= parts_->connections.has_work();
}

bool Broker::client_half_closed(ConnectionId connection) {
  const bool is_kept = parts_->connections.half_closed(connection);
  parts_->is_woken |= is_kept;
  return is_kept;
}

void Broker::client_closed(ConnectionId connection) {
  parts_->connections.closed(connection);
  parts_->shares->sessions().connection_closed(connection);
}

void Broker::registry_request(HttpCallId id, HttpRequest request, ListenerId listener, const ClientAddress& address) {
  parts_->is_woken = true;
  parts_->registry->requests().add(id, std::move(request), listener, address);
}

void Broker::registry_request_abandoned(HttpCallId id) {
  parts_->is_woken = true;
  parts_->registry->requests().abandon(id);
}

// --- Other nodes

void Broker::peer_opened(BrokerId peer, const Incarnation& incarnation) {
  parts_->is_woken = true;
  parts_->control->peer_opened(peer, incarnation);
  parts_->purgatory->on_log_advanced(kMetadataChangeKey);
}

void Broker::peer_closed(BrokerId peer, PeerCloseReason loss) {
  Parts& p = *parts_;
  p.is_woken = true;
  p.peer_requests->peer_closed(peer);
  p.partitions->replicas.peer_closed(peer);
  p.control->peer_closed(peer, loss);
}

void Broker::peer_message(BrokerId from, PeerMessage message) {
  Parts& p = *parts_;
  // A secure cluster ignores a sender that the host has not authenticated.
  if (!p.options.has_secure_links && is_secure()) return;
  p.is_woken = true;
  if (const auto* body = std::get_if<QuorumMessage>(&message.what)) return p.control->quorum.receive(from, *body);
  if (const auto* body = std::get_if<ReplicationMessage>(&message.what))
    return p.partitions->replicas.receive(from, *body);
  p.peer_requests->receive(from, std::move(message));
}

void Broker::on_foreign_node(BrokerId node, std::string_view address, bool is_caller) {
  parts_->health->foreign_nodes.add(node, address, is_caller, parts_->partitions->directories.formatted);
}

void Broker::superseded_by(BrokerId peer, Offset later_recovery) {
  Parts& p = *parts_;
  if (p.failure.has_value()) return;
  p.is_woken = true;
  const std::string data(p.options.disks.front()->name());
  p.failure = StartError{
      "the metadata quorum was recovered without this node, as node " + std::to_string(peer.value()) +
          " reports. The data in " + data +
          " is kept, and may be the only copy of some records. To bring the node back with it, run " +
          "`ottla quorum recover --follow " + std::to_string(later_recovery.value()) + " --data " + data + "`",
      ErrorCode::bad_setting};
}

// --- Faults that a test asks for

void Broker::force_leader(const ForcedElection& election) {
  parts_->is_woken = true;
  parts_->control->controller.force_leader(election);
}

ErrorCode Broker::force_rebalance(std::string_view group) {
  parts_->is_woken = true;
  const GroupCoordinators::Access access = parts_->groups->coordinators.find(group);
  return access.error != ErrorCode::none ? access.error : access.coordinator->force_rebalance(group);
}

const Replica* Broker::wake_everything() {
  parts_->is_woken = true;
  parts_->purgatory->wake_watchers();
  return parts_->partitions->replicas.recompute();
}

std::vector<UnsyncedTails> Broker::unsynced_tails() const {
  std::vector<UnsyncedTails> all;
  for (const OpenDirectory& directory : parts_->partitions->directories.directories)
    all.push_back(find_unsynced_tails(*directory.logs));
  return all;
}

void Broker::set_disks_full(bool are_full) {
  parts_->health->directories.set_full(are_full, parts_->control->registration());
}

// --- State

std::string Broker::coordinator_error() const {
  std::string error = parts_->groups->coordinators.shards().error();
  if (error.empty()) error = parts_->registry->error();
  return error.empty() ? parts_->transactions->coordinators->shards().error() : error;
}

std::string Broker::check_invariants() const {
  std::string violation;
  const InvariantCheck check(violation);
  parts_->control->controller.check_invariants(check);
  if (!parts_->is_woken) parts_->control->controller.check_no_response_is_due(check);
  parts_->groups->coordinators.shards().check_invariants(check);
  parts_->transactions->coordinators->shards().check_invariants(check);
  return violation;
}

QuorumView Broker::quorum() const {
  const Quorum& quorum = parts_->control->quorum;
  return {.epoch = quorum.epoch(), .leader = quorum.leader(), .is_voter = quorum.is_voter()};
}

std::vector<BrokerId> Broker::voters() const {
  std::vector<BrokerId> ids;
  for (const Voter& voter : parts_->control->quorum.voters()) ids.push_back(voter.id);
  return ids;
}

const Replica* Broker::replica(const TopicImage& topic, PartitionIndex partition) const {
  return parts_->partitions->replicas.table().peek({topic.id, partition});
}

std::vector<DirectoryPosition> Broker::journal_positions() const {
  return parts_->partitions->replicas.logs().journal_positions();
}

bool Broker::is_secure() const { return parts_->image->feature(kSecure) != 0; }
const ImagePtr& Broker::image() const { return parts_->image; }
const std::string& Broker::cluster_id() const { return parts_->cluster_id; }
Uuid Broker::founding() const { return parts_->partitions->directories.founding; }
Offset Broker::recovery() const { return parts_->partitions->directories.recovery; }
const Incarnation& Broker::incarnation() const { return parts_->control->incarnation; }
const TimeCatchUp* Broker::time_catch_up() const { return parts_->time_catch_up.get(); }
size_t Broker::dirty_log_count() const {
  return parts_->partitions->replicas.maintenance().compaction_stats().backlog.log_count;
}
ReplicaComparisons& Broker::comparisons() { return parts_->health->comparisons; }

int64_t Broker::turn_work() const {
  const Parts& p = *parts_;
  return p.turn_work() + p.partitions->turn_work() + p.control->turn_work() + p.groups->turn_work() +
         p.transactions->turn_work() + p.shares->turn_work() + p.registry->turn_work();
}

// --- Monitoring

Readiness Broker::readiness() const { return parts_->health->readiness(); }
std::vector<ConditionReport> Broker::conditions() const { return parts_->health->conditions.reports(); }
void Broker::audit(const AuditEntry& entry) { parts_->security->audit.add(entry); }
LogSink& Broker::sink() const { return *parts_->sink; }
const Metrics& Broker::metrics() const { return *parts_->metrics; }
void Broker::reset_longest_turn() { parts_->metrics->reset_longest_turn(); }

void Broker::turn_ended(Instant now) {
  parts_->metrics->turn_ended(now);
  parts_->metrics->turn_took(now - parts_->now);
}

std::shared_ptr<void> Broker::authorize_scrape(const HttpRequest& request, ListenerId listener,
                                               const ClientAddress& address,
                                               std::function<void(std::optional<HttpResponse>)> done) {
  using Outcome = HttpAuthenticator::Outcome;
  Parts& p = *parts_;
  if (!p.has_been_ready) {
    done(plain_error(503, "the node does not know the cluster's users yet"));
    return nullptr;
  }
  const auto authorize = [&p, listener, host = address.text, done = std::move(done)](const Outcome& outcome) {
    if (outcome.what == Outcome::What::overloaded)
      return done(plain_error(503, "the credentials cannot be checked now"));
    if (outcome.what == Outcome::What::refused)
      return done(p.security->http_authenticator.refusal(listener,
                                                         [](const std::string& why) { return plain_error(401, why); }));
    if (RegistryPermissions({p, p.security->denials, p.security->audit}, outcome.principal, host)
            .on_cluster(AclOperation::describe))
      return done(std::nullopt);
    done(plain_error(403, "the metrics require permission to describe the cluster"));
  };
  return p.security->http_authenticator.authenticate(request, listener, address, authorize);
}

void Broker::write_metrics(std::string& page) const {
  const Parts& p = *parts_;
  p.write_metrics(page);
  write_quota_metrics(page, p.connections);
  p.partitions->write_metrics(page);
  p.control->write_metrics(page);
  p.security->write_metrics(page);
  p.groups->write_metrics(page);
  p.transactions->write_metrics(page);
  p.shares->write_metrics(page);
  p.registry->write_metrics(page);
  p.tiering->write_metrics(page);
  p.health->write_metrics(page);
  p.write_memory_metrics(page);
}

void Broker::Parts::write_memory_metrics(std::string& text) const {
  const size_t used[] = {connections.memory_size(),
                         jobs->running_for_users() * memory.of_one_job(),
                         registry->schemas_size(),
                         groups->coordinators.memory_size(),
                         partitions->fetch_sessions.memory_size() + shares->sessions().memory_size(),
                         registry->requests_size(),
                         partitions->replicas.memory_size()};
  static_assert(std::size(used) == kMemoryShareNames.size());
  PrometheusPage page(text);
  page.describe("ottla_memory_budget_bytes", "gauge", "The shares of ottla.memory.budget.bytes.");
  for (size_t at = 0; at < std::size(used); ++at) {
    page.value("ottla_memory_budget_bytes", PrometheusPage::label("share", kMemoryShareNames[at]),
               memory.of(static_cast<MemoryShare>(at)));
  }
  page.describe("ottla_memory_used_bytes", "gauge",
                "What is charged to each share. A running job is charged the most that it may use. The http share "
                "includes only the registry's waiting requests, not the ports' buffers.");
  for (size_t at = 0; at < std::size(used); ++at)
    page.value("ottla_memory_used_bytes", PrometheusPage::label("share", kMemoryShareNames[at]), used[at]);
}

}  // namespace ottla
