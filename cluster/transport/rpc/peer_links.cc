#include "cluster/transport/rpc/peer_links.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include <capnp/message.h>
#include <kj/debug.h>

#include "cluster/transport/net/socket_calls.h"
#include "cluster/transport/rpc/convert.h"
#include "core/foundation/base/sha2.h"
#include "core/foundation/model/limits/peers.h"
#include "core/foundation/model/settings/rules.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

// Looking up a name may take seconds.
class DnsLookupJob final : public Job {
 public:
  static constexpr std::string_view kName = "name lookup";
  DnsLookupJob(std::string host, uint16_t port) : host_(std::move(host)), port_(port) {}
  Step step() override {
    found_.emplace(look_up(host_, port_));
    return Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const Result<SocketAddress, NetError>& found() const { return *found_; }

 private:
  std::string host_;
  uint16_t port_;
  std::optional<Result<SocketAddress, NetError>> found_;
};

// Whether a request or a response would hold up the control connection. It need not be exact.
bool is_large(const PeerMessage& message) {
  constexpr size_t kIsrChangeSize = 128;
  size_t size = 0;
  if (const auto* response = std::get_if<ControllerResponse>(&message.what)) size = response->body.size();
  if (const auto* request = std::get_if<ControllerRequest>(&message.what)) {
    if (const auto* forwarded = std::get_if<ForwardedRequest>(&request->what)) size = forwarded->body.size();
    if (const auto* alter = std::get_if<AlterPartition>(&request->what))
      size = alter->partitions.size() * kIsrChangeSize;
  }
  if (const auto* request = std::get_if<RegistryRequest>(&message.what)) {
    if (const auto* change = std::get_if<RegistryWrite>(&request->what)) size = change->body.size();
  }
  if (const auto* response = std::get_if<RegistryResponse>(&message.what)) {
    const auto* records = std::get_if<RegistryRecords>(&response->what);
    size = records != nullptr ? records->batches.size() : std::get<RegistryWriteResult>(response->what).body.size();
  }
  if (const auto* request = std::get_if<ShareStateRequest>(&message.what)) {
    for (const auto& operation : request->operations) size += operation.key.group.size() + operation.snapshot.size();
  }
  if (const auto* response = std::get_if<LeaderResponse>(&message.what)) {
    for (const auto& outcome : response->outcomes) size += outcome.snapshot.size();
  }
  if (const auto* request = std::get_if<InternalProduceRequest>(&message.what)) size = request->batch.size();
  return size > limits::kPeerControlSizeMax;
}

std::string versions_text(const PeerNode& node) {
  return std::to_string(node.first_version) + " to " + std::to_string(node.last_version);
}

std::string describe(const PeerNode& node) {
  return "node " + std::to_string(node.id.value()) + (node.address.empty() ? "" : " at " + node.address);
}

}  // namespace

// A name on the network has at most 253 characters.
bool PeerLinks::is_address(std::string_view text) { return text.size() < 300 && read_endpoint(text).has_value(); }

// Whether the other node has missed its deadline. If this process was paused then, the other one gets a moment more:
// its response may have arrived, or it may have been paused on the same machine.
bool PeerLinks::OpenDeadline::has_passed(PeerConnection* connection, Instant now) {
  if (now < at) return false;
  if (awaits_accept && connection != nullptr && connection->stream().is_accepted()) {
    *this = {now + kHandshakeTimeout};
    return false;
  }
  if (now < at + kTimeoutGrace) return true;
  at = now + kTimeoutGrace;
  return false;
}

std::unique_ptr<Links> Links::make(Loop& loop, JobThreads& threads, LogSink& sink, Duration timeout) {
  return std::make_unique<PeerLinks>(loop, threads, sink, timeout);
}

PeerLinks::PeerLinks(Loop& loop, JobThreads& threads, LogSink& sink, Duration timeout)
    : loop_(loop),
      timeout_(timeout),
      sink_(sink),
      submitter_(threads, [&loop] { loop.wake(); }),
      prng_(static_cast<uint64_t>(monotonic_now().ns())) {
  loop_.add_handler(*this);
}

PeerLinks::~PeerLinks() { loop_.remove_handler(*this); }

void PeerLinks::add(BrokerId node, std::string address) {
  Peer& peer = peers_[node];
  peer.id = node;
  peer.address = std::move(address);
}

void PeerLinks::start(PeerNode self, PeerListener& listener) {
  self_ = std::move(self);
  listener_ = &listener;
}

// --- The loop

void PeerLinks::turn(Instant now) {
  std::erase_if(busy_, [](const PeerConnection* connection) { return connection->is_closed; });
  for (const uint64_t number : closed_) connections_.erase(number);
  closed_.clear();
  submitter_.take_finished(finished_);
  for (const auto& [id, result] : finished_) {
    const std::deque<OnResolved> waiting = std::move(lookups_.front().waiting);
    lookups_.pop_front();
    if (!lookups_.empty()) begin_lookup();
    for (const OnResolved& on_resolved : waiting) on_resolved(finished<DnsLookupJob>(*result).found());
  }
  finished_.clear();
  for (auto at = unlinked_.begin(); at != unlinked_.end();) {
    auto& [number, unlinked] = *at++;
    PeerConnection& connection = *connections_.at(number);
    if (unlinked.deadline.has_passed(&connection, now)) close_unlinked(connection, "does not answer");
  }
  for (auto at = connecting_.begin(); at != connecting_.end();) {
    Peer& peer = peers_.at(*at);
    if (peer.next != nullptr && peer.next->open_deadline.has_passed(peer.next->control, now))
      on_pending_link_failed(peer, false, true);
    if (peer.wants_link && peer.next == nullptr && peer.connect_at <= now) start_connect(peer, now);
    at = peer.wants_link || peer.next != nullptr ? std::next(at) : connecting_.erase(at);
  }
  if (authenticator_ != nullptr) continue_handshakes();
  for (size_t at = 0; at < busy_.size(); ++at) {  // NOLINT(modernize-loop-convert): the list may grow meanwhile
    if (!busy_[at]->is_closed) busy_[at]->stream().read_input();
  }
  flush_connections(now);
  if (now < next_trim_) return;
  next_trim_ = now + kTrimInterval;
  blocks_.trim();
}

void PeerLinks::on_work(PeerConnection& connection) {
  if (!connection.is_closed && !std::exchange(connection.is_listed, true)) busy_.push_back(&connection);
}

void PeerLinks::flush_connections(Instant now) {
  for (PeerConnection* connection : busy_) {
    if (!connection->is_closed) connection->stream().flush(now);
    connection->is_listed = connection->stream().has_work();
  }
  std::erase_if(busy_, [](const PeerConnection* connection) { return !connection->is_listed; });
}

bool PeerLinks::wants_turn() const {
  return !closed_.empty() || submitter_.any_finished() ||
         std::ranges::any_of(busy_, [](PeerConnection* connection) { return connection->stream().wants_turn(); });
}

Instant PeerLinks::next_deadline() const {
  Instant next = Instant::never();
  for (PeerConnection* connection : busy_) next = std::min(next, connection->stream().next_deadline());
  for (const auto& [number, unlinked] : unlinked_) next = std::min(next, unlinked.deadline.at);
  for (const BrokerId id : connecting_) {
    const Peer& peer = peers_.at(id);
    if (peer.next != nullptr) {
      next = std::min(next, peer.next->open_deadline.at);
    } else if (peer.wants_link) {
      next = std::min(next, peer.connect_at);
    }
  }
  return next;
}

// --- Outbound links

std::vector<std::string> PeerLinks::Peer::addresses() const {
  std::vector<std::string> all{address};
  for (const std::string* other : {&advertised_address, &registered_address}) {
    if (!other->empty() && std::ranges::find(all, *other) == all.end()) all.push_back(*other);
  }
  return all;
}

std::string PeerLinks::Peer::current_address() const {
  const std::vector<std::string> all = addresses();
  return all[address_index % all.size()];
}

void PeerLinks::want_link(Peer& peer, Instant now) {
  if (peer.wants_link) return;
  if (peer.address.empty()) {
    std::string registered = listener_->registered_address(peer.id);
    if (is_address(registered)) peer.address = std::move(registered);
  }
  if (peer.address.empty()) {
    if (peer.next == nullptr) give_up(peer, PeerCloseReason::link);
    return ask_for_addresses(now);
  }
  peer.wants_link = true;
  connecting_.insert(peer.id);
  peer.tried_count = 0;
  peer.is_refused = false;
  peer.connect_at = std::max(peer.connect_at, now);
  peer.connect_deadline = peer.connect_at + timeout_;
}

// A node with an empty disk has no metadata. It may hear of a leader that was not among the nodes that it found at its
// start, and that leader knows only its old address. The node that has named the leader has a link to it. So the linked
// nodes are asked in turn.
void PeerLinks::ask_for_addresses(Instant now) {
  if (now < ask_at_) return;
  std::vector<const Peer*> linked;
  for (const auto& [id, peer] : peers_) {
    if (peer.link != nullptr && !peer.current_address().empty()) linked.push_back(&peer);
  }
  if (linked.empty()) return;
  ask_at_ = Instant::never();
  const auto take_addresses = [this](const Result<NodeDescription, std::string>& response) {
    ask_at_ = monotonic_now() + kAskInterval;
    if (!response.ok() || response->node.cluster != self_.cluster) return;
    for (const auto& [id, address] : response->others) {
      const auto known = peers_.find(id);
      if (known != peers_.end() && known->second.address.empty()) known->second.address = address;
    }
  };
  describe_node(linked[ask_count_++ % linked.size()]->current_address(), take_addresses);
}

void PeerLinks::start_connect(Peer& peer, Instant now) {
  peer.next = std::make_unique<Link>();
  peer.next->is_outbound = true;
  peer.next->number = ++last_number_;
  peer.next->began = now;
  peer.next->open_deadline = {peer.connect_deadline};
  peer.refusal.clear();
  resolve_address(peer.current_address(),
                  [this, &peer, number = last_number_](const Result<SocketAddress, NetError>& found) {
                    if (peer.next == nullptr || peer.next->number != number) return;
                    if (found.ok()) return connect(peer, *found);
                    warn_once(peer, "cannot call a node", found.error().text);
                    on_connect_failed(peer, false, false);
                  });
}

void PeerLinks::resolve_address(const std::string& text, OnResolved on_resolved) {
  const auto endpoint = read_endpoint(text);
  OTTLA_ASSERT(endpoint.has_value(), text);
  const std::string host(endpoint->host);
  if (is_loopback(host) || is_ip_address(host)) return on_resolved(look_up(host, endpoint->port));
  const auto same =
      std::find_if(lookups_.begin(), lookups_.end(), [&](const Lookup& lookup) { return lookup.address == text; });
  if (same != lookups_.end()) {
    // Attempts are repeated while a name server is slow, and the oldest ones have given up.
    if (same->waiting.size() == limits::kUnauthenticatedPeersMax) same->waiting.pop_front();
    return same->waiting.push_back(std::move(on_resolved));
  }
  lookups_.push_back({text, {std::move(on_resolved)}});
  if (lookups_.size() == 1) begin_lookup();
}

void PeerLinks::begin_lookup() {
  const auto endpoint = read_endpoint(lookups_.front().address);
  submitter_.start(JobId(++last_number_), std::make_unique<DnsLookupJob>(std::string(endpoint->host), endpoint->port));
}

void PeerLinks::connect(Peer& peer, const SocketAddress& address) {
  auto socket = connect_to(address, kKeepaliveTimeout);
  if (!socket.ok()) return on_connect_failed(peer, socket.error() == ECONNREFUSED, true);
  peer.next->address = address;
  // A lookup or an earlier attempt may have left less than a round trip.
  peer.next->open_deadline = {.at = monotonic_now() + timeout_, .awaits_accept = true};
  PeerConnection& control = open_connection(std::move(*socket), PeerStream::Side::caller);
  peer.next->control = &control;
  control.peer = peer.id;
  auto request = control.service().openRequest();
  write(self_, request.initCaller());
  request.setCallee(peer.id.value());
  request.setReceiver(control.own_receiver());
  control.add(
      request.send().then([this, &control](auto&& received) { on_open_response(control, received.getResponse()); },
                          [this, &control](kj::Exception&&) { on_closed(control); }));
}

void PeerLinks::on_open_response(PeerConnection& control, peer::OpenResponse::Reader response) {
  if (control.is_closed) return;
  Peer& peer = peers_.at(control.peer);
  const auto node = read(response.getNode());
  std::string why = node.has_value() ? compatibility_error(*node, peer.id) : "its response is malformed";
  if (why.empty()) why = identity_error(control, *node);
  if (node.has_value() && node->id == peer.id && !node->cluster.empty() && node->is_of_other_cluster(self_))
    listener_->on_foreign_node(*node, false);
  bool retriable = false;
  if (response.isRefused()) {
    why = response.getRefused().getWhy().cStr();
    retriable = response.getRefused().getRetriable();
    const Offset recovery(response.getRefused().getRecovery());
    if (authenticator_ != nullptr && response.getRefused().getNotMember() && recovery >= self_.recovery)
      authenticator_->on_membership_revoked(why);
    if (response.getRefused().getSuperseded()) listener_->superseded_by(peer.id, recovery);
  }
  if (!why.empty()) {
    peer.refusal = std::move(why);
    return on_connect_failed(peer, false, retriable);
  }
  const auto accepted = response.getAccepted();
  control.set_authenticated(accepted.getReceiver(), limits::kPeerMessageSizeMax);
  peer.next->incarnation = node->incarnation;
  peer.next->open_deadline = {monotonic_now() + std::max(timeout_, kHandshakeTimeout)};
  auto socket = connect_to(peer.next->address, kKeepaliveTimeout);
  if (!socket.ok()) return on_connect_failed(peer, false, true);
  PeerConnection& data = open_connection(std::move(*socket), PeerStream::Side::caller);
  peer.next->data = &data;
  data.peer = peer.id;
  data.stream().raise_size_limits(
      limits::kPeerMessageSizeMax);  // the other node may send queued messages before it responds
  auto request = data.service().openDataRequest();
  request.setLink(accepted.getLink());
  request.setReceiver(data.own_receiver());
  data.add(request.send().then(
      [this, &data](auto&& received) {
        if (data.is_closed) return;
        if (data.identity != peers_.at(data.peer).next->control->identity) return on_closed(data);
        data.set_authenticated(received.getReceiver(), limits::kPeerMessageSizeMax);
        link_opened(peers_.at(data.peer));
      },
      [this, &data](kj::Exception&&) { on_closed(data); }));
}

void PeerLinks::on_connect_failed(Peer& peer, bool is_refused, bool retriable) {
  ++counts_.connects_failed;
  close(std::move(peer.next));
  const Instant now = monotonic_now();
  const Duration backoff = peer.backoff.next(kBackoffMin, kBackoffMax);
  peer.connect_at = now + Duration::from_ns(prng_.between(backoff.ns() / 2, backoff.ns()));
  if (!is_refused && retriable && peer.connect_at < peer.connect_deadline) return;
  if (!peer.refusal.empty()) warn_once(peer, "has no link to a node", peer.refusal);
  peer.is_refused |= is_refused;
  // The node may have moved. If this one has moved too, neither can call the other, and only the metadata tell.
  if (std::string registered = listener_->registered_address(peer.id); is_address(registered)) {
    peer.registered_address = std::move(registered);
  }
  const size_t address_count = peer.addresses().size();
  peer.address_index = (peer.address_index + 1) % address_count;
  if (++peer.tried_count < address_count && peer.connect_at < peer.connect_deadline) return;
  give_up(peer, peer.is_refused ? PeerCloseReason::process : PeerCloseReason::link);
}

void PeerLinks::give_up(Peer& peer, PeerCloseReason loss) {
  peer.wants_link = false;
  peer.waiting.clear();
  events_.push_back({peer.id, loss});
}

void PeerLinks::warn_once(Peer& peer, std::string_view what, std::string_view why) {
  if (peer.last_warning == why) return;
  peer.last_warning = why;
  const std::string address = peer.current_address();
  sink_.warn(what, {{"node", peer.id.value()}, {"address", address}, {"why", why}});
}

// --- Inbound links

// Unauthenticated connections must not keep nodes out. So the address with the most of them loses its oldest one, which
// has had the most time to identify itself.
void PeerLinks::evict_unlinked() {
  std::map<std::string_view, size_t> counts;
  for (const auto& [number, unlinked] : unlinked_) counts[unlinked.from] += unlinked.from.empty() ? 0 : 1;
  const auto victim =
      std::ranges::max_element(unlinked_, {}, [&](const auto& each) { return counts[each.second.from]; });
  on_closed(*connections_.at(victim->first));
}

void PeerLinks::take(AcceptedSocket connection) {
  if (unlinked_.size() >= limits::kUnauthenticatedPeersMax) evict_unlinked();
  os::set_tcp_timeout(connection.socket.number(), kKeepaliveTimeout);
  const PeerConnection& opened = open_connection(std::move(connection.socket), PeerStream::Side::callee);
  unlinked_.emplace(opened.number(), UnlinkedConnection{.deadline = {monotonic_now() + kHandshakeTimeout},
                                                        .failed = nullptr,
                                                        .from = connection.address.text});
}

// Why this node has no link to the other one; empty if it can have one.
std::string PeerLinks::compatibility_error(const PeerNode& other, BrokerId wanted) const {
  if (other.id != wanted) {
    return describe(other) + " was reached where node " + std::to_string(wanted.value()) + " was expected";
  }
  if (other.id == self_.id) return describe(other) + " and " + describe(self_) + " have the same node.id";
  if (other.cluster != self_.cluster) {
    return describe(other) + " belongs to cluster " + other.cluster + ", and " + describe(self_) + " to cluster " +
           self_.cluster;
  }
  if (other.founding != self_.founding) {
    return describe(other) + " and " + describe(self_) + " have the cluster id " + self_.cluster +
           ", but belong to two clusters that were created separately";
  }
  if (other.recovery != self_.recovery) {
    const PeerNode& later = other.recovery > self_.recovery ? other : self_;
    return describe(later) + " belongs to recovery " + std::to_string(later.recovery.value()) +
           " of the metadata quorum, and " + describe(&later == &other ? self_ : other) +
           " does not; `ottla quorum recover --follow` sets or corrects the recovery of a node";
  }
  if (other.last_version < self_.first_version || other.first_version > self_.last_version) {
    return describe(other) + " speaks versions " + versions_text(other) + " of the protocol between nodes, and " +
           describe(self_) + " speaks " + versions_text(self_);
  }
  return {};
}

void PeerLinks::on_open(PeerConnection& control, OpenContext context) {
  const auto params = context.getParams();
  const auto caller = read(params.getCaller());
  peer::MessageReceiver::Client receiver =
      params.getReceiver();  // fails if it is malformed, so it comes before any change
  KJ_REQUIRE(caller.has_value() && caller->id > kNoBroker && control.peer == kNoBroker && !control.is_closed);
  auto response = context.getResults().initResponse();
  const auto refuse = [&](const std::string& why, bool retriable) {
    auto refused = response.initRefused();
    refused.setWhy(why);
    refused.setRetriable(retriable);
    refused.setNotMember(authenticator_ != nullptr && !control.identity);
    refused.setRecovery(self_.recovery.value());
    ++counts_.connects_rejected;
  };
  if (const std::string why = identity_error(control, *caller); !why.empty()) return refuse(why, false);
  write(self_, response.initNode());
  if (listener_ == nullptr) return refuse(describe(self_) + " is still starting", true);
  if (BrokerId(params.getCallee()) != self_.id) {
    return refuse(describe(*caller) + " reached " + describe(self_) + " where node " +
                      std::to_string(params.getCallee()) + " was expected",
                  false);
  }
  if (const std::string why = compatibility_error(*caller, caller->id); !why.empty()) {
    const bool is_foreign = caller->is_of_other_cluster(self_);
    if (is_foreign) listener_->on_foreign_node(*caller, true);
    refuse(why, false);
    // A node that was given a wrong id of a recovery never finds a leader, so it stops nobody.
    return response.getRefused().setSuperseded(!is_foreign && caller->recovery < self_.recovery &&
                                               listener_->quorum_leader() != kNoBroker);
  }
  if (!peers_.contains(caller->id) && peers_.size() >= limits::kPeersMax) {
    return refuse(describe(self_) + " knows too many nodes", false);
  }
  Peer& peer = peers_[caller->id];
  peer.id = caller->id;
  const Instant now = monotonic_now();
  if (peer.link != nullptr && peer.link->incarnation != caller->incarnation) {
    return refuse("node " + std::to_string(caller->id.value()) + " at " + peer.current_address() + " is connected to " +
                      describe(self_) + ", so " + describe(*caller) + " cannot be: each needs its own node.id",
                  true);
  }
  // The caller drops its attempt when this node's arrives, so both must not give way. But this node's attempt may go to
  // an old address, where no machine accepts it, or where a proxy accepts it and never responds.
  const bool has_moved = is_address(caller->address) && std::ranges::count(peer.addresses(), caller->address) == 0;
  if (peer.next != nullptr && peer.next->is_outbound && self_.id < caller->id &&
      (now < peer.next->began + kOwnConnectPriority ||
       (!has_moved && peer.next->control != nullptr && peer.next->control->stream().is_accepted()))) {
    return refuse(describe(self_) + " is calling " + describe(*caller), true);
  }
  if (peer.next != nullptr) close(std::move(peer.next));
  if (peer.link != nullptr) close_superseded_link(peer);
  peer.wants_link = false;
  if (is_address(caller->address)) {
    if (peer.address.empty()) peer.address = caller->address;
    peer.advertised_address = caller->address;
  }
  peer.next = std::make_unique<Link>();
  peer.next->number = ++last_number_;
  peer.next->incarnation = caller->incarnation;
  peer.next->control = &control;
  peer.next->open_deadline = {now + std::max(timeout_, kHandshakeTimeout)};
  connecting_.insert(peer.id);
  control.peer = peer.id;
  unlinked_.erase(control.number());
  control.set_authenticated(kj::mv(receiver), limits::kPeerMessageSizeMax);
  auto accepted = response.initAccepted();
  accepted.setLink(peer.next->number);
  accepted.setReceiver(control.own_receiver());
}

void PeerLinks::on_open_data(PeerConnection& data, OpenDataContext context) {
  const uint64_t number = context.getParams().getLink();
  peer::MessageReceiver::Client receiver =
      context.getParams().getReceiver();  // fails if it is malformed, so it comes before any change
  const auto at = std::find_if(peers_.begin(), peers_.end(), [&](const auto& each) {
    const auto& next = each.second.next;
    return next != nullptr && !next->is_outbound && next->number == number && next->control->identity == data.identity;
  });
  KJ_REQUIRE(at != peers_.end() && data.peer == kNoBroker && !data.is_closed, "there is no such link");
  Peer& peer = at->second;
  peer.next->data = &data;
  data.peer = peer.id;
  unlinked_.erase(data.number());
  data.set_authenticated(kj::mv(receiver), limits::kPeerMessageSizeMax);
  context.getResults().setReceiver(data.own_receiver());
  link_opened(peer);
}

// --- Connections

PeerConnection& PeerLinks::open_connection(FileDescriptor socket, PeerStream::Side side) {
  const uint64_t number = ++last_number_;
  PeerConnection::Owner& owner = *this;
  const auto role = side == PeerStream::Side::caller ? TlsSession::Side::client : TlsSession::Side::server;
  auto tls = authenticator_ == nullptr ? nullptr : authenticator_->begin_tls(socket.number(), role);
  auto connection =
      std::make_unique<PeerConnection>(number, owner, std::move(socket), loop_.port(), side, std::move(tls), blocks_);
  on_work(*connection);
  return *connections_.emplace(number, std::move(connection)).first->second;
}

// A connection is destroyed in the next turn, since one of its calls may run now.
void PeerLinks::close(PeerConnection* connection) {
  if (connection == nullptr || connection->is_closed) return;
  connection->is_closed = true;
  closed_.push_back(connection->number());
}

void PeerLinks::close(std::unique_ptr<Link> link) {
  close(link->control);
  close(link->data);
}

void PeerLinks::on_closed(PeerConnection& connection) {
  if (connection.is_closed) return;
  if (connection.peer == kNoBroker) {
    const std::string why = connection.stream().failure();
    const bool was_rejected = why.empty() || connection.stream().error() == ECONNRESET;
    return close_unlinked(
        connection,
        was_rejected
            ? "does not speak the protocol between nodes, or is secure and requires an invitation (ottla invite)"
            : why);
  }
  Peer& peer = peers_.at(connection.peer);
  if (peer.link != nullptr && peer.link->has(connection)) return link_ended(peer);
  OTTLA_ASSERT(peer.next != nullptr && peer.next->has(connection));
  on_pending_link_failed(peer, connection.stream().error() == ECONNREFUSED, true);
}

// The link that was being opened has failed.
void PeerLinks::on_pending_link_failed(Peer& peer, bool is_refused, bool retriable) {
  if (peer.next->is_outbound) return on_connect_failed(peer, is_refused, retriable);
  close(std::move(peer.next));
  want_link(peer, monotonic_now());
}

void PeerLinks::link_opened(Peer& peer) {
  if (peer.link != nullptr) close_superseded_link(peer);
  peer.link = std::move(peer.next);
  os::set_tcp_timeout(peer.link->data->stream().descriptor(), kDataTimeout);
  if (network_threads_ != nullptr && authenticator_ != nullptr) peer.link->data->allow_offloading(*network_threads_);
  ++counts_.opened;
  peer.wants_link = false;
  peer.backoff.reset();
  peer.connect_at = Instant();
  peer.last_warning.clear();
  events_.push_back({peer.id, peer.link->incarnation});
  for (OutOfOrder& early : std::exchange(peer.link->early, {})) {
    peer.link->out_of_order_size -= early.size;
    events_.push_back({peer.id, std::move(early.message)});
  }
  deliver_in_order(peer);
  for (const PeerMessage& message : std::exchange(peer.waiting, {})) send_over_link(peer, message);
}

// Whether the other process is running is known when a new link opens, or is refused.
void PeerLinks::link_ended(Peer& peer) {
  close(std::move(peer.link));
  events_.push_back({peer.id, PeerCloseReason::link});
  if (peer.address.empty()) return;
  peer.connect_at = Instant();
  want_link(peer, monotonic_now());
}

// The other node has begun a new link. Its undelivered messages of the old one are dropped.
void PeerLinks::close_superseded_link(Peer& peer) {
  close(std::move(peer.link));
  std::erase_if(events_, [&](const PeerEvent& events) {
    return events.peer == peer.id && std::holds_alternative<PeerMessage>(events.what);
  });
  events_.push_back({peer.id, PeerCloseReason::link});
}

// --- Messages. peer.capnp says which connection each channel takes, and how it keeps its order.

void PeerLinks::send(std::vector<PeerEnvelope>& messages) {
  const Instant now = monotonic_now();
  for (PeerEnvelope& envelope : messages) {
    if (envelope.to == kNoBroker) {
      respond_to_new_node(std::move(envelope.message));
      continue;
    }
    Peer& peer = peers_[envelope.to];
    peer.id = envelope.to;
    if (peer.link != nullptr) {
      send_over_link(peer, envelope.message);
    } else if (!has_undelivered_loss(peer.id)) {
      peer.waiting.push_back(std::move(envelope.message));
      want_link(peer, now);
    }
  }
  messages.clear();
  flush_connections(now);  // producers wait for the one-way messages
}

// Whether the broker has yet to be notified that a link has ended. Then it will take all that it sent before for lost,
// so none of that may go by the next link.
bool PeerLinks::has_undelivered_loss(BrokerId peer) const {
  return std::any_of(events_.begin(), events_.end(), [&](const PeerEvent& events) {
    return events.peer == peer && std::holds_alternative<PeerCloseReason>(events.what);
  });
}

void PeerLinks::send_over_link(Peer& peer, const PeerMessage& message) {
  if (peer.link == nullptr) return;  // it has just ended
  Link& link = *peer.link;
  if (link.control->in_flight_size() + link.data->in_flight_size() > limits::kPeerInFlightSizeMax) {
    sink_.warn("a node is not reading its messages, so its link is closed", {{"node", peer.id.value()}});
    return link_ended(peer);
  }
  const PeerChannel channel = channel_of(message);
  if (channel == PeerChannel::replication) return send_one_way(link, message);
  const bool has_number = channel == PeerChannel::requests;
  const bool takes_data = has_number && is_large(message);
  PeerConnection& connection = takes_data ? *link.data : *link.control;
  PeerConnection::Delivery delivery = connection.begin_delivery(has_number ? link.last_sent + 1 : 0);
  write(message, delivery.initMessage());
  const size_t size = delivery.asReader().getMessage().totalSize().wordCount * sizeof(capnp::word);
  if (size > limits::kPeerMessageSizeMax) {
    return sink_.warn("a message to another node is too large, and is not sent",
                      {{"node", peer.id.value()}, {"size", size}});
  }
  if (has_number) ++link.last_sent;
  (takes_data ? counts_.data_sent : counts_.control_sent).add(size);
  connection.send(kj::mv(delivery), size);
}

void PeerLinks::send_one_way(Link& link, const PeerMessage& message) {
  capnp::word first_segment[128]{};  // a message with a few partitions needs no more
  capnp::MallocMessageBuilder builder(kj::arrayPtr(first_segment, std::size(first_segment)));
  write(message, builder.initRoot<peer::OneWayMessage>(), batches_);
  PeerStream& stream = link.data->stream();
  const size_t before = stream.unsent_size();
  stream.write_one_way(builder.getSegmentsForOutput(), batches_);
  counts_.data_sent.add(stream.unsent_size() - before);
  batches_.clear();
}

void PeerLinks::on_ack(Duration took) {
  ++counts_.acks;
  counts_.ack_time = counts_.ack_time + took;
}

LinkStats PeerLinks::counts() const {
  LinkStats counts = counts_;
  counts.open = static_cast<size_t>(
      std::count_if(peers_.begin(), peers_.end(), [](const auto& each) { return each.second.link != nullptr; }));
  return counts;
}

void PeerLinks::on_message(PeerConnection& connection, uint64_t number, peer::Message::Reader received) {
  KJ_REQUIRE(connection.peer != kNoBroker && !connection.is_closed);
  auto message = read(received);
  const PeerChannel channel = number == 0 ? PeerChannel::quorum : PeerChannel::requests;
  if (message.has_value() && channel_of(*message) != channel) message.reset();
  accept_message(connection, number, std::move(message), received.totalSize().wordCount * sizeof(capnp::word));
}

void PeerLinks::on_one_way_message(PeerConnection& connection, const Bytes& received) {
  KJ_REQUIRE(connection.peer != kNoBroker && !connection.is_closed);
  accept_message(connection, 0, read_one_way(received), received.size());
}

void PeerLinks::accept_message(PeerConnection& connection, uint64_t number, std::optional<PeerMessage> message,
                               size_t size) {
  Peer& peer = peers_.at(connection.peer);
  // This node may have connected, and not know yet that the link is open.
  const bool is_open = peer.link != nullptr && peer.link->has(connection);
  Link& link = is_open ? *peer.link : *peer.next;
  // The message that the others wait for is always accepted.
  const bool waits = number == 0 ? !is_open : number != link.last_delivered + 1;
  const bool exceeds_window = waits && (link.out_of_order.size() + link.early.size() >= limits::kPeerOutOfOrderMax ||
                                        link.out_of_order_size > limits::kPeerInFlightSizeMax);
  const bool is_repeated = number != 0 && (number <= link.last_delivered || link.out_of_order.contains(number));
  if (!message.has_value() || is_repeated || exceeds_window) {
    sink_.warn("a node violated the protocol between nodes, so its link is closed", {{"node", peer.id.value()}});
    return on_closed(connection);
  }
  (&connection == link.data ? counts_.data_received : counts_.control_received).add(size);
  if (number == 0 && is_open) return events_.push_back({peer.id, std::move(*message)});
  link.out_of_order_size += size;
  if (number == 0) return link.early.push_back({std::move(*message), size});
  link.out_of_order.emplace(number, OutOfOrder{std::move(*message), size});
  if (is_open) deliver_in_order(peer);
}

void PeerLinks::deliver_in_order(Peer& peer) {
  Link& link = *peer.link;
  while (!link.out_of_order.empty() && link.out_of_order.begin()->first == link.last_delivered + 1) {
    OutOfOrder& next = link.out_of_order.begin()->second;
    link.out_of_order_size -= next.size;
    events_.push_back({peer.id, std::move(next.message)});
    link.out_of_order.erase(link.out_of_order.begin());
    ++link.last_delivered;
  }
}

void PeerLinks::deliver_events() {
  delivering_.swap(events_);
  for (PeerEvent& event : delivering_) dispatch_event(event, *listener_);
  delivering_.clear();
}

// --- Requests without a link

// Connects to a node of which only the address is known. `send_request` closes the connection when it has its response.
// If it gets none, `failed` is called with the reason.
void PeerLinks::connect_unlinked(const std::string& address, std::function<void(PeerConnection&)> send_request,
                                 std::function<void(std::string)> failed, Duration timeout) {
  resolve_address(
      address, [this, timeout, send_request = std::move(send_request), failed = std::move(failed)](const auto& found) {
        if (!found.ok()) return failed(found.error().text);
        // The other half is for inbound connections.
        const auto outbound_count =
            std::ranges::count_if(unlinked_, [](const auto& each) { return each.second.failed != nullptr; });
        if (static_cast<size_t>(outbound_count) >= limits::kUnauthenticatedPeersMax / 2)
          return failed("too many requests to other nodes are in flight");
        auto socket = connect_to(*found, kKeepaliveTimeout);
        if (!socket.ok()) return failed(std::strerror(socket.error()));
        PeerConnection& connection = open_connection(std::move(*socket), PeerStream::Side::caller);
        unlinked_.emplace(
            connection.number(),
            UnlinkedConnection{.deadline = {.at = monotonic_now() + timeout, .awaits_accept = true}, .failed = failed});
        send_request(connection);
      });
}

void PeerLinks::close_unlinked(PeerConnection& connection, const std::string& why) {
  const auto at = unlinked_.find(connection.number());
  const auto failed = at == unlinked_.end() ? nullptr : std::move(at->second.failed);
  unlinked_.erase(connection.number());
  close(&connection);
  if (failed != nullptr) failed(why);
}

void PeerLinks::describe_node(const std::string& address, Callback<NodeDescription> callback) {
  const auto on_response = [this, callback](PeerConnection& connection,
                                            peer::PeerService::DescribeResults::Reader received) {
    if (connection.is_closed) return;
    const auto node = read(received.getNode());
    const auto others = received.getOthers();
    if (!node.has_value() || others.size() > kDescribedPeersMax)
      return close_unlinked(connection, "sent a malformed response");
    NodeDescription description{.node = *node, .others = {}, .leader = BrokerId(received.getLeader())};
    for (const auto other : others) {
      std::string at = other.getAddress().cStr();
      if (is_address(at)) description.others.emplace(BrokerId(other.getId()), std::move(at));
    }
    unlinked_.at(connection.number()).failed = nullptr;
    on_closed(connection);
    callback(std::move(description));
  };
  connect_unlinked(
      address,
      [this, on_response](PeerConnection& connection) {
        connection.add(connection.service().describeRequest().send().then(
            [&connection, on_response](auto&& received) { on_response(connection, received); },
            [this, &connection](kj::Exception&&) { on_closed(connection); }));
      },
      [callback](std::string why) { callback(Failure(std::move(why))); }, timeout_);
}

void PeerLinks::allocate_id(const std::string& address, RegisterBroker broker, Callback<ControllerResponse> callback) {
  const auto on_response = [this, callback](PeerConnection& connection,
                                            peer::PeerService::AllocateIdResults::Reader received) {
    if (connection.is_closed) return;
    const auto message = read(received.getResponse());
    const auto* response = message.has_value() ? std::get_if<ControllerResponse>(&message->what) : nullptr;
    if (response == nullptr) return close_unlinked(connection, "sent a malformed response");
    unlinked_.at(connection.number()).failed = nullptr;
    on_closed(connection);
    callback(*response);
  };
  const PeerMessage message{.timeout = kHandshakeTimeout, .what = ControllerRequest{std::move(broker)}};
  connect_unlinked(
      address,
      [this, on_response, message](PeerConnection& connection) {
        auto request = connection.service().allocateIdRequest();
        write(message, request.initRequest());
        connection.add(
            request.send().then([&connection, on_response](auto&& received) { on_response(connection, received); },
                                [this, &connection](kj::Exception&&) { on_closed(connection); }));
      },
      [callback](std::string why) { callback(Failure(std::move(why))); }, timeout_);
}

// --- Responses without a link

void PeerLinks::on_describe(PeerConnection& connection, peer::PeerService::DescribeResults::Builder self) {
  KJ_REQUIRE(authenticator_ == nullptr || connection.identity.has_value(), "only for nodes of this cluster");
  write(self_, self.initNode());
  std::vector<const Peer*> linked;
  const BrokerId leader = listener_ == nullptr ? kNoBroker : listener_->quorum_leader();
  for (const auto& [id, peer] : peers_) {
    const bool is_listed = peer.link != nullptr && !peer.current_address().empty() &&
                           (linked.size() + 1 < kDescribedPeersMax || id == leader);
    if (is_listed) linked.push_back(&peer);
  }
  self.setLeader(leader.value());
  auto others = self.initOthers(static_cast<unsigned>(linked.size()));
  for (unsigned i = 0; i < others.size(); ++i) {
    others[i].setId(linked[i]->id.value());
    others[i].setAddress(linked[i]->current_address());
  }
}

kj::Promise<void> PeerLinks::on_allocate_id(PeerConnection& connection, AllocateIdContext context) {
  KJ_REQUIRE(authenticator_ == nullptr, "a secure cluster admits nodes only by invitation");
  auto message = read(context.getParams().getRequest());
  const auto* request = message.has_value() ? std::get_if<ControllerRequest>(&message->what) : nullptr;
  const auto* broker = request == nullptr ? nullptr : std::get_if<RegisterBroker>(&request->what);
  KJ_REQUIRE(broker != nullptr && broker->id == kNoBroker && connection.peer == kNoBroker);
  return register_new_node(std::move(*message)).then([context](const PeerMessage& received) mutable {
    write(received, context.getResults().initResponse());
  });
}

// The broker receives the request as one of node -1, and its response goes to that node.
kj::Promise<PeerMessage> PeerLinks::register_new_node(PeerMessage message) {
  KJ_REQUIRE(listener_ != nullptr && id_requests_.size() < limits::kUnauthenticatedPeersMax, "retry later");
  auto pending = kj::newPromiseAndFulfiller<PeerMessage>();
  message.correlation_id = ++last_number_;
  id_requests_.emplace(last_number_, kj::mv(pending.fulfiller));
  events_.push_back({kNoBroker, std::move(message)});
  return kj::mv(pending.promise);
}

void PeerLinks::respond_to_new_node(PeerMessage response) {
  const auto at = id_requests_.find(response.correlation_id);
  if (at == id_requests_.end()) return;
  response.correlation_id = 0;
  at->second->fulfill(std::move(response));
  id_requests_.erase(at);
}

// --- Authentication in a secure cluster

bool PeerLinks::has_handshakes() const {
  return authenticator_ != nullptr && std::ranges::any_of(busy_, [](PeerConnection* connection) {
           return !connection->is_closed && !connection->is_outbound() && connection->stream().wants_handshake();
         });
}

// Anybody can connect to this node, so inbound handshakes get only a part of a turn. Outbound ones always continue.
void PeerLinks::continue_handshakes() {
  const bool takes_inbound = has_handshakes() && loop_.may_handshake(*this);
  const Instant until = takes_inbound ? monotonic_now() + kHandshakeTimePerTurn : Instant();
  for (size_t at = 0; at < busy_.size(); ++at) {  // NOLINT(modernize-loop-convert): the list may grow meanwhile
    PeerConnection* const connection = busy_[at];
    const uint64_t number = connection->number();
    PeerStream& stream = connection->stream();
    if (connection->is_closed || !stream.wants_handshake()) continue;
    if (!connection->is_outbound() && monotonic_now() >= until) continue;
    const PeerStream::Handshake outcome = stream.advance_handshake();
    if (outcome == PeerStream::Handshake::failed) reject(*connection, stream.failure());
    if (outcome != PeerStream::Handshake::done) continue;
    const std::string& subject = connection->subject = stream.tls()->peer_name();
    connection->channel_binding = stream.tls()->channel_binding();
    connection->identity = authenticator_->find_member(subject);
    if (const auto chain = stream.tls()->peer_fingerprints(); connection->identity && !chain.empty()) {
      connection->identity->certificate = chain.front();
      connection->identity->authority = chain.back();
    }
    // The handshake may have begun before a CA was dropped. A refusal would tell the caller that it was removed.
    if (connection->identity && !authenticator_->accepts(*connection->identity)) {
      reject(*connection, "its certificate is not accepted: " + subject);
      continue;
    }
    if (connection->identity && unlinked_.contains(number)) unlinked_.at(number).from.clear();
    const auto on_handshake = unlinked_.contains(number) ? unlinked_.at(number).on_handshake : nullptr;
    if (connection->identity.has_value() || !connection->is_outbound() || on_handshake != nullptr) {
      stream.start_messages();
      if (on_handshake != nullptr) on_handshake(*connection);
    } else {
      reject(*connection, "its certificate does not belong to the expected node: " + subject);
    }
  }
}

void PeerLinks::reject(PeerConnection& connection, const std::string& why) {
  if (connection.peer == kNoBroker) return close_unlinked(connection, why);
  if (connection.stream().error() == 0) peers_.at(connection.peer).refusal = why;
  on_closed(connection);
}

std::string PeerLinks::identity_error(const PeerConnection& connection, const PeerNode& claimed) const {
  if (authenticator_ == nullptr) return "";
  const std::string node = "node " + std::to_string(claimed.id.value());
  if (!connection.identity)
    return node +
           " was removed from the secure cluster, or was never in it; it needs an invitation and an empty data "
           "directory";
  const bool fits = connection.identity->id == claimed.id && connection.identity->cluster == claimed.cluster;
  return fits ? ""
              : node + " has the certificate of node " + std::to_string(connection.identity->id.value()) +
                    " of cluster " + connection.identity->cluster;
}

void PeerLinks::drop_former_members() {
  for (const auto& [number, connection] : connections_) {
    if (!connection->identity) continue;
    const bool is_member = authenticator_->find_member(connection->subject).has_value();
    if (is_member && authenticator_->accepts(*connection->identity)) continue;
    std::erase_if(events_, [peer = connection->peer](const PeerEvent& events) {
      return peer != kNoBroker && events.peer == peer && std::holds_alternative<PeerMessage>(events.what);
    });
    connection->identity.reset();
    on_closed(*connection);
  }
}

// --- Certificate requests

void PeerLinks::send_certificate_request(const std::string& address, const CertificateRequest& certificate_request,
                                         Callback<CertificateResponse> callback) {
  OTTLA_ASSERT(authenticator_ != nullptr);
  const bool needs_proofs = certificate_request.what == CertificateRequest::What::bootstrap;
  const auto on_response = [this, callback, needs_proofs](PeerConnection& connection,
                                                          const CertificateResponse& response) {
    if (connection.is_closed) return;
    if (needs_proofs && !has_valid_proof(connection, TlsSession::Side::server, response.proof))
      return close_unlinked(connection, "has a different bootstrap secret, or none");
    unlinked_.at(connection.number()).failed = nullptr;
    on_closed(connection);
    callback(response);
  };
  const auto send_request = [this, on_response, certificate_request, needs_proofs](PeerConnection& connection) {
    CertificateRequest complete = certificate_request;
    if (needs_proofs)
      complete.secret = authenticator_->bootstrap_proof(TlsSession::Side::client, connection.channel_binding);
    auto request = connection.service().requestCertificateRequest();
    write(complete, request.initRequest());
    connection.add(request.send().then(
        [&connection, on_response](auto&& received) { on_response(connection, read(received.getResponse())); },
        [this, &connection](kj::Exception&&) { on_closed(connection); }));
  };
  if (!is_address(address)) return callback(Failure("\"" + address + "\" is not a valid address"));
  const auto on_connected = [this, send_request, needs_proofs](PeerConnection& connection) {
    if (!needs_proofs) return send_request(connection);
    unlinked_.at(connection.number()).on_handshake = send_request;
  };
  connect_unlinked(
      address, on_connected, [callback](std::string why) { callback(Failure(std::move(why))); }, kHandshakeTimeout);
}

bool PeerLinks::has_valid_proof(PeerConnection& connection, TlsSession::Side of, const std::string& proof) {
  const std::string expected = authenticator_->bootstrap_proof(of, connection.channel_binding);
  return !expected.empty() && constant_time_equal(BytesView::of(expected), BytesView::of(proof));
}

kj::Promise<void> PeerLinks::on_certificate_request(PeerConnection& connection, RequestCertificateContext context) {
  KJ_REQUIRE(authenticator_ != nullptr && !connection.is_closed);
  const CertificateRequest certificate_request = read(context.getParams().getRequest());
  const bool is_bootstrap = certificate_request.what == CertificateRequest::What::bootstrap;
  const bool is_proven =
      is_bootstrap && has_valid_proof(connection, TlsSession::Side::client, certificate_request.secret);
  const std::string proof =
      is_proven ? authenticator_->bootstrap_proof(TlsSession::Side::server, connection.channel_binding) : "";
  auto respond = [context, proof](CertificateResponse response) mutable {
    response.proof = proof;
    write(response, context.getResults().initResponse());
    return kj::Promise<void>(kj::READY_NOW);
  };
  if (is_bootstrap) {
    if (!is_proven) return respond({.refusal = "the proof of the bootstrap secret is wrong"});
    if (auto deferred = authenticator_->defer_bootstrap(certificate_request)) return respond(std::move(*deferred));
  } else if (certificate_request.what != CertificateRequest::What::join) {
    return respond(connection.identity ? authenticator_->serve(*connection.identity, certificate_request)
                                       : CertificateResponse{.refusal = "only a node of the cluster may ask this"});
  }
  const std::string authority = authenticator_->own_authority();
  auto broker = authenticator_->redeem(certificate_request);
  if (!broker.ok()) return respond({.refusal = broker.error()});
  return register_new_node({.what = ControllerRequest{std::move(*broker)}})
      .then([this, certificate_request, respond, authority](const PeerMessage& received) mutable {
        // The node may be registered in any case, and admit() records that.
        const auto admitted = authenticator_->admit(certificate_request, std::get<ControllerResponse>(received.what));
        // A thief of the old CA could have made the invitation.
        if (authenticator_->own_authority() != authority)
          return respond({.refusal = "the CAs were replaced in the meantime"});
        return respond(admitted);
      });
}

}  // namespace ottla
