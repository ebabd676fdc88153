#include "core/broker/broker.h"

#include <algorithm>
#include <utility>

#include "core/broker/broker_parts.h"
#include "core/broker/dynamic_settings.h"
#include "core/broker/metrics_page.h"
#include "core/io/whole_file.h"
#include "core/metadata/features.h"
#include "core/model/settings_handles.h"

namespace ottla {
namespace {

// A turn goes round until nothing moves any more, but no more often than this. The next turn does the rest.
constexpr int kRoundsMax = 64;

// The controller waits until all brokers have a change of rights, or know that another one stops.
bool is_awaited(const MetadataDelta& delta) {
  const auto stops = [](const auto& each) { return each.second->shutting_down && !each.second->fenced; };
  return delta.acls_changed() || delta.credentials_changed() || std::ranges::any_of(delta.after()->brokers(), stops);
}

}  // namespace

Broker::Broker(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Broker::~Broker() = default;

// --- What comes in

void Broker::tick(Instant now, Timestamp wall) {
  Parts& p = *parts_;
  p.now = now;
  p.wall = wall;
  p.services.now = now;
  p.services.wall = wall;
  p.connections.tick(now);
  p.quorum->tick(now, wall);
  p.controller->tick(now, wall);
  p.quorum_requests->tick(now);
  p.route->tick(now);
  if (p.transaction_route != nullptr) p.transaction_route->tick();
  p.registration->tick(now);
  p.replicas->tick(now, wall);
  p.groups->tick(now, wall);
  p.transactions->tick(now, wall);
  p.parking->tick(now);
}

bool Broker::is_secure() const { return parts_->services.image->feature(kSecure) != 0; }

void Broker::client_arrived(ConnectionId connection, const ClientAddress& address) {
  parts_->connections.arrived(connection, address.text);
}

void Broker::client_opened(ConnectionId connection, ListenerId listener, const ClientAddress& address,
                           const Principal& principal) {
  const BrokerListener& at = parts_->options.listeners[listener.value()];
  parts_->connections.opened(connection, listener, address.text, principal, !at.mechanisms.empty());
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

void Broker::client_closed(ConnectionId connection) { parts_->connections.closed(connection); }

// The request that waits for the job looks at the result first. Then the job's owner takes it, and the notice of its
// log wakes the other requests.
void Broker::completed(JobId id, JobResult result) {
  Parts& p = *parts_;
  p.woken = true;
  p.jobs.ended();
  if (p.password_checks.completed(id, *result)) return;
  p.cold_reads.ended(id);
  p.parking->job_ended(id, *result);
  if (!p.quorum->completed(id, *result)) p.replicas->completed(id, std::move(result));
}

// --- Other nodes

void Broker::peer_opened(BrokerId peer, const Incarnation& incarnation) {
  Parts& p = *parts_;
  p.woken = true;
  p.controller->broker_reconnected(peer);
  p.lost_nodes.reconnected(peer);
  const Incarnation known = p.last_known(peer);
  if (known != incarnation && !known.is_zero()) p.peer_ended(peer, known);
  p.peers[peer] = incarnation;
  p.parking->noticed(kClusterChanges);
}

void Broker::peer_closed(BrokerId peer, PeerLoss loss) {
  Parts& p = *parts_;
  p.woken = true;
  p.route->peer_closed(peer);
  p.replicas->peer_closed(peer);
  if (p.transaction_route != nullptr) p.transaction_route->peer_closed(peer);
  p.lost_nodes.link_closed(peer, p.now);
  if (loss != PeerLoss::process) return;
  p.peer_ended(peer, p.last_known(peer));
  p.peers.erase(peer);
}

// The process of a peer, by its latest link. If there was none yet, only the metadata know it.
Incarnation Broker::Parts::last_known(BrokerId peer) const {
  if (const auto known = peers.find(peer); known != peers.end()) return known->second;
  const BrokerImage* registered = services.image->find_broker(peer);
  return registered == nullptr ? Incarnation() : registered->incarnation;
}

void Broker::Parts::peer_ended(BrokerId peer, const Incarnation& incarnation) {
  quorum->on_peer_exited(peer);
  lost_nodes.process_exited(peer, incarnation);
  controller->broker_exited(peer, incarnation);
}

void Broker::peer_message(BrokerId from, PeerMessage message) {
  Parts& p = *parts_;
  if (!p.options.has_secure_links && is_secure()) return;  // anybody could have said it
  p.woken = true;
  if (const auto* body = std::get_if<QuorumMessage>(&message.what)) return p.quorum->receive(from, *body);
  if (const auto* body = std::get_if<ReplicationMessage>(&message.what)) return p.replicas->receive(from, *body);
  const bool is_for_controller = std::holds_alternative<ControllerRequest>(message.what) ||
                                 std::holds_alternative<ControllerResponse>(message.what);
  if (is_for_controller) return p.route->receive(from, std::move(message));
  if (p.transaction_route != nullptr) p.transaction_route->receive(from, std::move(message));
}

void Broker::Parts::collect_messages(std::vector<PeerEnvelope>& messages) {
  for (QuorumEnvelope& envelope : quorum->take_messages()) {
    messages.push_back({.to = envelope.to, .message = {.what = std::move(envelope.message)}});
  }
  replicas->drain_messages(replication_messages);
  for (ReplicationEnvelope& envelope : replication_messages)
    messages.push_back({.to = envelope.to, .message = {.what = std::move(envelope.message)}});
  replication_messages.clear();
  route->collect(messages);
  if (transaction_route != nullptr) transaction_route->collect(messages);
}

// --- The turn

void Broker::take_effects(Effects& effects) {
  Parts& p = *parts_;
  effects.clear();
  p.woken = false;
  for (int round = 0; round < kRoundsMax; ++round) {
    bool moved = p.quorum->turn();
    moved |= p.quorum_requests->turn();
    // A directory that was told to stop takes no new partitions, and a broker may be stopped while it still reads the
    // metadata.
    while (p.stage < Parts::Stage::closing) {
      const MetadataDelta* delta = p.controller->take_committed();
      if (delta == nullptr) break;
      p.take_committed(*delta);
      moved = true;
    }
    moved |= p.dispatch_controller_replies();
    p.registration->turn(*p.services.image, p.route->controller(), p.replicas.get());
    p.services.broker_epoch = p.registration->epoch();
    p.services.quorum_leader = p.quorum->leader();
    p.services.internal_replicas_max = static_cast<int64_t>(p.quorum->voters().count());
    moved |= p.take_notices();
    p.alter_partition->turn(p.services.broker_epoch);
    if (p.stage == Parts::Stage::starting && p.registration->may_serve(*p.services.image)) {
      p.stage = Parts::Stage::ready;
      p.connections.set_running(true);
    }
    // Whoever is the last to stop begins nothing new: it could not create a topic any more, and nobody else will.
    if (p.stage == Parts::Stage::controlled_shutdown && p.is_last()) p.connections.set_running(false);
    moved |= p.connections.run();
    moved |= p.transactions->turn();
    moved |= p.groups->turn();
    moved |= p.route->turn();
    if (!moved) break;
    p.woken = round + 1 == kRoundsMax;
  }
  if (!p.failure.has_value()) {
    if (!p.quorum->failure().empty()) p.failure = StartError{p.quorum->failure()};
    if (p.controller->failed().has_value()) p.failure = StartError{*p.controller->failed()};
    if (!p.registration->error().empty()) p.failure = StartError{p.registration->error(), ErrorCode::bad_setting};
  }
  if (p.stage >= Parts::Stage::controlled_shutdown && p.stage != Parts::Stage::stopped) p.continue_shutdown();
  for (const OpenDirectory& directory : p.directories.directories) {
    if (const auto took = directory.logs->take_round_time()) p.metrics.sync_round(*took);
  }
  // This comes after all appends of the turn, so that one round syncs them all.
  p.replicas->sync();
  p.connections.collect(effects);
  p.collect_messages(effects.messages);
  p.jobs.take(effects.jobs);
  // Once drained, the broker goes on to close, whatever comes in before the next turn: a client may send for ever, but
  // its requests are not begun any more.
  if (p.stage == Parts::Stage::draining && p.drained()) p.drain_until = p.now;
}

void Broker::Parts::take_committed(const MetadataDelta& delta) {
  services.image = delta.after();
  const bool first = !replicas->has_image();
  const bool brokers_changed =
      std::any_of(delta.configs().begin(), delta.configs().end(),
                  [](const ConfigResource& resource) { return resource.type == ConfigResource::Type::broker; });
  if ((first || brokers_changed) && apply_broker_settings(*options.settings, *services.image, self, *options.sink)) {
    topics.forget_all();
    groups->take_settings();
    transactions->take_settings();
  }
  services.fetch_size_max = options.settings->get(settings::kFetchMaxBytes);
  const bool acls_changed = first || delta.acls_changed() || delta.features_changed();
  if (acls_changed && Authorizer::is_enabled(*services.image, *options.settings)) {
    services.authorizer = &authorizer.emplace(*services.image, *options.settings);
  }
  lost_nodes.apply(delta, now);
  if (first) {
    note_boot();
  } else {
    if (is_awaited(delta)) registration->report(services.image->end());
  }
  if (delta.credentials_changed()) {
    connections.revoke_sessions(
        [&](std::string_view user) { return !has_same_password(*delta.before(), *delta.after(), user); });
  }
  replicas->apply(services.image, delta);
  groups->apply(services.image, delta);
  transactions->apply(services.image, delta);
  topics.changed(delta);
  for (const TopicChange& change : delta.topics()) {
    if (change.after == nullptr) metrics.forget(change.before->name);
  }
  fetch_sessions->image_changed();
  parking->image_reached(services.image->end());
  parking->noticed(kClusterChanges);
}

// The first image has this broker's registration. If the note were written earlier, a node that loses power, starts,
// and is killed before it has registered would say that nothing was lost. A note that is lost costs only a place among
// those who may lead, so nobody waits for the disk.
void Broker::Parts::note_boot() {
  Disk& disk = *options.disks.front();
  const std::string_view boot = options.boot_id.empty() ? "unknown" : std::string_view(options.boot_id);
  if (!write_replacement(disk, kBootFile, BytesView::of(boot)).ok()) return;
  (void)put_in_place(disk, kBootFile);
}

bool Broker::Parts::dispatch_controller_replies() {
  const std::span<const ControllerReply> replies = route->take_responses();
  for (const ControllerReply& reply : replies) {
    if (registration->on_response(reply) || alter_partition->on_response(reply)) continue;
    parking->on_response(reply, services.image->end());
  }
  return !replies.empty();
}

bool Broker::Parts::take_notices() {
  const std::span<const ReplicaNotice> notices = replicas->take_notices();
  for (const ReplicaNotice& notice : notices) {
    fetch_sessions->noticed(notice.number);
    parking->noticed(notice.number);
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
  p.stops_alone = what == Stop::one_node;
  p.stops_alone ? p.registration->begin_controlled_shutdown() : p.registration->skip_controlled_shutdown();
  if (!p.stops_alone || p.is_last()) p.connections.set_running(false);
  p.woken = true;
}

void Broker::Parts::continue_shutdown() {
  if (stage == Stage::controlled_shutdown) {
    // Until others lead its partitions, this broker serves them. If it only fell silent, clients would wait for answers
    // that never come. This way they hear at once who leads now.
    if ((!may_stop() && now < drain_until) || !has_resigned()) return;
    stage = Stage::draining;
    drain_until = now + drain;
    connections.set_running(false);
    parking->stop_readers();
    groups->stop_waiting();
  }
  if (stage == Stage::draining) {
    if (!drained() && now < drain_until) return;
    groups->stop();
    transactions->stop();
    parking->stop();
    connections.close_all("the broker stops");
    replicas->stop();
    stage = Stage::closing;
  }
  if (replicas->stopped()) stage = Stage::stopped;
}

// The others may have the record that this node goes, and not know yet that it is committed. Only the controller's next
// message tells them. Without it, leaders would wait for this node until there is a new controller.
bool Broker::Parts::has_resigned() {
  constexpr Duration kResignMax = Duration::from_ms(300);
  if (!resigned_end.has_value()) {
    const bool has_successors = stops_alone && quorum->voters().count() > 1 && !quorum->has_lost_majority();
    const bool leads = has_successors && quorum->leader() == self;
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
  return std::ranges::none_of(services.image->brokers(), [&](const auto& other) {
    return other.first != self && !other.second->fenced && !other.second->shutting_down;
  });
}

// Without a majority nobody can take over what this node leads: the whole cluster stops.
bool Broker::Parts::may_stop() const { return registration->may_stop() || quorum->has_lost_majority(); }

bool Broker::Parts::drained() const { return connections.in_flight() == 0 && connections.all_sent(); }

// --- What it is

Instant Broker::next_deadline() const {
  const Parts& p = *parts_;
  if (p.stage == Parts::Stage::stopped) return Instant::never();
  if (p.woken) return p.now;
  Instant next = std::min({p.connections.next_deadline(), p.parking->next_deadline(), p.groups->next_deadline(),
                           p.transactions->next_deadline(), p.quorum->next_deadline(), p.controller->next_deadline(),
                           p.quorum_requests->next_deadline(), p.route->next_deadline(),
                           p.registration->next_deadline(), p.replicas->next_deadline()});
  if (p.transaction_route != nullptr) next = std::min(next, p.transaction_route->next_deadline());
  // The stop may have waited for the last answer to be sent, which the host reports after the turn.
  if (p.stage == Parts::Stage::draining) next = p.drained() ? p.now : std::min(next, p.drain_until);
  if (p.stage == Parts::Stage::controlled_shutdown) {
    next = p.may_stop() && !p.resigned_end.has_value() ? p.now : std::min(next, p.drain_until);
  }
  return next;
}

bool Broker::ready() const { return parts_->stage == Parts::Stage::ready; }
const std::optional<StartError>& Broker::failed() const { return parts_->failure; }
std::string Broker::coordinator_error() const {
  std::string error = parts_->groups->error();
  return error.empty() ? parts_->transactions->error() : error;
}
const ImagePtr& Broker::image() const { return parts_->services.image; }
const std::string& Broker::cluster_id() const { return parts_->services.cluster_id; }
const Metrics& Broker::metrics() const { return parts_->metrics; }
const Incarnation& Broker::incarnation() const { return parts_->incarnation; }
QuorumView Broker::quorum() const {
  const Quorum& quorum = *parts_->quorum;
  return {.epoch = quorum.epoch(), .leader = quorum.leader(), .is_voter = quorum.is_voter()};
}
std::vector<BrokerId> Broker::voters() const {
  std::vector<BrokerId> ids;
  for (const Voter& voter : parts_->quorum->voters()) ids.push_back(voter.id);
  return ids;
}
bool Broker::stopped() const { return parts_->stage == Parts::Stage::stopped; }
void Broker::turn_ended(Instant now) { parts_->metrics.turn_ended(now); }

void Broker::write_metrics(std::string& page) const {
  write_metrics_page(page, parts_->metrics, parts_->services.image.get(), parts_->replicas.get());
  write_quorum_metrics(page, *parts_->quorum, parts_->wall);
}

}  // namespace ottla
