#include "core/broker/control/control_module.h"

#include <algorithm>
#include <utility>

#include "core/broker/control/boot_file.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/runtime/metrics.h"
#include "core/foundation/model/handles/broker.h"
#include "core/foundation/model/handles/controller.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/limits/metadata.h"
#include "core/foundation/model/settings_load.h"
#include "core/metadata/delta.h"

namespace ottla {
namespace {

// Returns whether the controller waits for all brokers to see this change. It does so for new partitions, changed ACLs
// or credentials, and the shutdown of a broker.
bool is_awaited(const MetadataDelta& delta) {
  if (delta.after()->brokers().size() > 1 && delta.creates_partitions()) return true;
  const auto stops = [](const auto& each) { return each.second->shutting_down && !each.second->fenced; };
  return delta.acls_changed() || delta.credentials_changed() || std::ranges::any_of(delta.after()->brokers(), stops);
}

// Returns the number by which a registration names a listener's protocol.
int16_t security_protocol(const SettingValues& node, std::string_view listener) {
  constexpr std::string_view kProtocols[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
  const auto* found = std::ranges::find(kProtocols, listener_protocol(node, listener));
  return found == std::end(kProtocols) ? int16_t{0} : static_cast<int16_t>(found - kProtocols);
}

QuorumOptions quorum_options(const BrokerRuntime& broker, const OpenDirectories& directories) {
  const BrokerOptions& options = broker.options;
  const SettingValues& node = *broker.settings;
  const OpenDirectory& first = directories.directories.front();
  // A node that has lost its metadata log is a new voter, and must not bootstrap a cluster.
  const bool is_new_voter = !directories.voter.is_zero();
  std::string names;
  for (const Disk* disk : options.disks) names.append(names.empty() ? "" : ",").append(disk->name());
  return {.self = broker.self,
          .directory = is_new_voter ? directories.voter : first.id,
          .voters = is_new_voter ? std::vector<BrokerId>() : options.voters,
          .awaited_voters = options.awaited_voters,
          // The node asks the configured voters who leads, because no leader contacts a node that was removed from the
          // voters and has lost its log.
          .peers = options.voters.value_or(std::vector<BrokerId>()),
          .ephemeral = options.ephemeral,
          .segment_size_max = node.get(settings::kMetadataLogSegmentBytes),
          .segment_age_max = broker.milliseconds(settings::kMetadataLogSegmentMs),
          .snapshot_after = node.get(settings::kMetadataLogMaxRecordBytesBetweenSnapshots),
          .snapshot_interval = broker.milliseconds(settings::kMetadataLogMaxSnapshotIntervalMs),
          .may_vote = has_role(node, "controller"),
          .machine = std::string(node.find(settings::kMachine).value_or("")),
          .append_size_max = options.metadata_append_size_max,
          .first_election_wait = broker.milliseconds(settings::kFirstElectionWaitMs),
          .turn_work_max = options.turn_work_max,
          .recovery = directories.recovery,
          .data_directories = names};
}

bool has_case_insensitive_disk(const OpenDirectories& directories) {
  return std::ranges::any_of(directories.directories,
                             [](const OpenDirectory& each) { return each.logs->disk.ignores_case(); });
}

RegisterBroker registration_request(const BrokerRuntime& broker, const PartitionModule& partitions,
                                    const Incarnation& incarnation) {
  const SettingValues& node = *broker.settings;
  RegisterBroker request;
  request.id = broker.self;
  request.incarnation = incarnation;
  if (const auto rack = node.find(settings::kBrokerRack); rack.has_value() && !rack->empty()) {
    request.rack = std::string(*rack);
  }
  request.machine = node.find(settings::kMachine).value_or("");
  for (const BrokerListener& listener : broker.options.listeners) {
    request.listeners.push_back({.name = listener.name,
                                 .host = listener.advertised_host,
                                 .port = listener.advertised_port,
                                 .security_protocol = security_protocol(node, listener.name)});
  }
  // A node that is only a controller keeps no partitions.
  if (has_role(node, "broker")) {
    for (const OpenDirectory& directory : partitions.directories.directories)
      request.directories.push_back(directory.id);
  }
  request.last_shutdown = find_last_shutdown(broker, partitions.directories);
  request.positions = partitions.replicas.logs().journal_positions();
  return request;
}

}  // namespace

ControlModule::ControlModule(BrokerRuntime& broker, PeerRequests& peers, PartitionModule& partitions)
    : broker_(broker),
      partitions_(partitions),
      quorum(quorum_options(broker, partitions.directories), *partitions.directories.directories.front().logs,
             *broker.jobs, *broker.sink, broker.now, broker.wall),
      incarnation(broker.options.incarnation.has_value() ? *broker.options.incarnation : Uuid::random(*broker.entropy)),
      controller({.incarnation = incarnation,
                  .node = broker.settings,
                  .entropy = broker.entropy,
                  .sink = broker.sink,
                  .log = &quorum,
                  .check = &quorum,
                  .admin = broker.options.admin,
                  .jobs = broker.jobs.get(),
                  .turn_work_max = broker.options.turn_work_max,
                  .disk_ignores_case = has_case_insensitive_disk(partitions.directories)},
                 broker.now, broker.wall),
      metadata_cache(std::min(limits::kMetadataCacheSizeMax, broker.memory.of(MemoryPart::metadata_cache))),
      quorum_requests_({.self = broker.self,
                        .cluster_id = &broker.cluster_id,
                        .controller = &controller,
                        .quorum = &quorum,
                        .listeners = broker.listeners},
                       broker.now),
      router_({.self = broker.self,
               .single_node = !broker.options.voters.has_value(),
               .controller = &quorum_requests_,
               .peers = &peers,
               .sink = broker.sink},
              broker.now),
      alter_partition_(broker.self, partitions.replicas, router_),
      registration_(registration_request(broker, partitions, incarnation),
                    {.heartbeat_interval = broker.milliseconds(settings::kBrokerHeartbeatIntervalMs),
                     .registration_timeout = broker.milliseconds(settings::kInitialBrokerRegistrationTimeoutMs)},
                    router_, *broker.sink, std::bind_front(&ClockCheck::on_comparison, &clock)) {
  metadata_cache.budget = TurnBudget(broker.options.turn_work_max);
  broker.purgatory->set_controller(router_);
  broker.image = controller.image();
}

void ControlModule::begin_tick(Timestamp own_wall) {
  clock.tick(broker_.now, own_wall);
  broker_.wall = clock.corrected_wall();
}

void ControlModule::tick(Timestamp own_wall) {
  quorum.tick(broker_.now, broker_.wall);
  controller.tick(broker_.now, broker_.wall);
  metadata_cache.budget.renew();
  quorum_requests_.tick(broker_.now);
  router_.tick(broker_.now);
  registration_.tick(broker_.now, own_wall);
}

Instant ControlModule::next_deadline() const {
  const Instant next = std::min({quorum.next_deadline(), controller.next_deadline(), quorum_requests_.next_deadline(),
                                 router_.next_deadline(), registration_.next_deadline()});
  if (broker_.stage != BrokerStage::controlled_shutdown) return next;
  const bool may_resign = router_.is_stopping() ? !router_.serves_a_client() : may_stop();
  return std::min(next, may_resign && !resigned_end_.has_value() ? broker_.now : shutdown_deadline_);
}

void ControlModule::apply(const MetadataDelta& delta, bool is_first) {
  node_liveness.apply(delta, broker_.now);
  metadata_cache.apply(delta);
  // The first metadata image contains this broker's registration, so the boot id may be written now.
  if (is_first) {
    write_boot_id(broker_.options);
    if (broker_.image->brokers().size() > 1) clock.await_comparison();
    return;
  }
  if (is_awaited(delta)) registration_.report(broker_.image->end());
  broker_.metrics->count_partition_changes(delta, broker_.self, quorum.leading().has_value());
}

int64_t ControlModule::turn_work() const {
  return quorum.turn_work() + controller.turn_work() + metadata_cache.budget.spent();
}

// --- The turn

bool ControlModule::turn_quorum() {
  const bool has_moved = quorum.turn();
  return quorum_requests_.turn() || has_moved;
}

// No more metadata changes are applied once the data directories are closing, because those take no new partitions.
const MetadataDelta* ControlModule::take_committed() {
  return broker_.is_closing() ? nullptr : controller.take_committed();
}

bool ControlModule::dispatch_responses() {
  const std::span<const ControllerReply> replies = router_.take_responses();
  for (const ControllerReply& reply : replies) {
    if (registration_.on_response(reply) || alter_partition_.on_response(reply)) continue;
    broker_.purgatory->on_response(reply, broker_.image->end());
  }
  return !replies.empty();
}

void ControlModule::turn_registration() {
  registration_.turn(*broker_.image, router_.controller(), &partitions_.replicas);
  broker_.broker_epoch = registration_.epoch();
  broker_.quorum_leader = quorum.leader();
  broker_.voter_count = static_cast<int64_t>(quorum.voters().count());
}

// The controller fails when the quorum does, so the quorum's error names the cause.
void ControlModule::check_failure() {
  if (!registration_.error().empty()) broker_.fail({registration_.error(), ErrorCode::bad_setting});
  if (!quorum.failure().empty()) broker_.fail({quorum.failure()});
  if (controller.failed().has_value()) broker_.fail({*controller.failed()});
}

void ControlModule::collect(std::vector<PeerEnvelope>& messages) {
  for (QuorumEnvelope& envelope : quorum.take_messages())
    messages.push_back({.to = envelope.to, .message = {.what = std::move(envelope.message)}});
}

// --- Other nodes

void ControlModule::peer_opened(BrokerId peer, const Incarnation& process) {
  controller.broker_reconnected(peer);
  node_liveness.reconnected(peer);
  const Incarnation known = last_known(peer);
  if (known != process && !known.is_zero()) on_process_exited(peer, known);
  processes_[peer] = process;
}

void ControlModule::peer_closed(BrokerId peer, PeerCloseReason loss) {
  node_liveness.link_closed(peer, broker_.now);
  if (loss != PeerCloseReason::process) return;
  on_process_exited(peer, last_known(peer));
  processes_.erase(peer);
}

// Returns the incarnation id of the peer's process, from its latest link or else from its registration.
Incarnation ControlModule::last_known(BrokerId peer) const {
  if (const auto known = processes_.find(peer); known != processes_.end()) return known->second;
  const BrokerImage* registered = broker_.image->find_broker(peer);
  return registered == nullptr ? Incarnation() : registered->incarnation;
}

void ControlModule::on_process_exited(BrokerId peer, const Incarnation& process) {
  quorum.on_peer_exited(peer);
  node_liveness.process_exited(peer, process, broker_.now);
  controller.broker_exited(peer, process);
}

// --- The controlled shutdown

bool ControlModule::begin_shutdown(Duration timeout, bool cluster_keeps_running) {
  shutdown_deadline_ = broker_.now + timeout;
  cluster_keeps_running_ = cluster_keeps_running;
  const bool is_controlled = cluster_keeps_running && broker_.settings->get(settings::kControlledShutdownEnable);
  is_controlled ? registration_.begin_controlled_shutdown() : registration_.skip_controlled_shutdown();
  return is_controlled;
}

bool ControlModule::continue_shutdown() {
  return (may_stop() || router_.is_stopping() || broker_.now >= shutdown_deadline_) && has_resigned();
}

// Without a majority, no node can take over this one's partitions. That happens when the whole cluster stops.
bool ControlModule::may_stop() const { return registration_.may_stop() || quorum.has_lost_majority(); }

// A controller resigns, and waits for its successor. The other nodes may have the record of its shutdown without knowing
// that it is committed, because they learn that only from the controller's next message. Until then, their leaders would
// keep waiting for this node's replicas.
bool ControlModule::has_resigned() {
  constexpr Duration kLastRequestsMax = Duration::from_s(1);
  constexpr Duration kResignMax = Duration::from_ms(300);
  if (!resigned_end_.has_value()) {
    const bool has_successor_voters =
        cluster_keeps_running_ && quorum.voters().count() > 1 && !quorum.has_lost_majority();
    const bool leads = has_successor_voters && quorum.leader() == broker_.self;
    if (leads && !router_.is_stopping()) shutdown_deadline_ = broker_.now + kLastRequestsMax;
    if (leads && !router_.stop_serving() && broker_.now < shutdown_deadline_) return false;
    resigned_end_ = leads ? quorum.log_end() : Offset(-1);
    shutdown_deadline_ = leads ? broker_.now + kResignMax : broker_.now;
    if (leads) {
      quorum.resign();
      broker_.is_woken = true;
    }
  }
  return quorum.committed_end() > *resigned_end_ || broker_.now >= shutdown_deadline_;
}

bool ControlModule::is_last_broker() const {
  return std::ranges::none_of(broker_.image->brokers(), [&](const auto& other) {
    return other.first != broker_.self && !other.second->fenced && !other.second->shutting_down;
  });
}

}  // namespace ottla
