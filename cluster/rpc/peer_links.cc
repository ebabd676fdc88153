#include "cluster/rpc/peer_links.h"

#include <kj/debug.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "cluster/rpc/convert.h"
#include "core/model/limits.h"
#include "core/model/settings/rules.h"
#include "core/model/settings_load.h"
#include "core/os/posix_clock.h"

namespace ottla {
namespace {

// Looking up a name may take seconds.
class NameLookup final : public Job {
 public:
  static constexpr std::string_view kName = "name lookup";
  NameLookup(std::string host, uint16_t port) : host_(std::move(host)), port_(port) {}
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

std::string versions_text(const PeerNode& node) {
  return std::to_string(node.first_version) + " to " + std::to_string(node.last_version);
}

std::string describe(const PeerNode& node) {
  return "node " + std::to_string(node.id.value()) + (node.address.empty() ? "" : " at " + node.address);
}

}  // namespace

// A name on the network has at most 253 characters.
bool PeerLinks::is_address(std::string_view text) { return text.size() < 300 && read_endpoint(text).has_value(); }

// Whether the other node has missed its deadline. If this process was asleep then, the other one gets a moment
// more: its answer may have arrived, or it may have been asleep on the same machine.
bool PeerLinks::is_over(Instant& deadline, Instant now) {
  if (now < deadline) return false;
  if (now < deadline + kLatenessMax) return true;
  deadline = now + kLatenessMax;
  return false;
}

std::unique_ptr<Links> Links::make(Loop& loop, JobThreads& threads, LogSink& sink, Duration patience) {
  return std::make_unique<PeerLinks>(loop, threads, sink, patience);
}

PeerLinks::PeerLinks(Loop& loop, JobThreads& threads, LogSink& sink, Duration patience)
    : loop_(loop),
      patience_(patience),
      sink_(sink),
      submitter_(threads, [&loop] { loop.wake(); }),
      prng_(static_cast<uint64_t>(monotonic_now().ns())) {
  loop_.join(*this);
}

PeerLinks::~PeerLinks() { loop_.leave(*this); }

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
  for (const uint64_t number : closed_) connections_.erase(number);
  closed_.clear();
  submitter_.take_finished(finished_);
  for (const auto& [id, result] : finished_) {
    const std::deque<GoOn> waiting = std::move(lookups_.front().waiting);
    lookups_.pop_front();
    if (!lookups_.empty()) begin_lookup();
    for (const GoOn& go_on : waiting) go_on(finished<NameLookup>(*result).found());
  }
  finished_.clear();
  for (auto at = strangers_.begin(); at != strangers_.end();) {
    const auto& [number, stranger] = *at++;
    if (stranger.deadline <= now) leave(*connections_.at(number), "does not answer");
  }
  for (auto& [id, peer] : peers_) {
    if (peer.next != nullptr && is_over(peer.next->opens_until, now)) next_failed(peer, false, true);
    if (peer.wants_link && peer.next == nullptr && peer.call_at <= now) call(peer, now);
  }
  if (guard_ != nullptr) continue_handshake();
  for (const auto& [number, connection] : connections_) connection->stream().flush(now);
}

bool PeerLinks::wants_turn() const {
  return !closed_.empty() || submitter_.any_finished() ||
         std::any_of(connections_.begin(), connections_.end(), [](const auto& each) {
           return each.second->stream().wants_flush() || each.second->stream().wants_handshake();
         });
}

Instant PeerLinks::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [number, connection] : connections_) next = std::min(next, connection->stream().next_deadline());
  for (const auto& [number, stranger] : strangers_) next = std::min(next, stranger.deadline);
  for (const auto& [id, peer] : peers_) {
    if (peer.next != nullptr) {
      next = std::min(next, peer.next->opens_until);
    } else if (peer.wants_link) {
      next = std::min(next, peer.call_at);
    }
  }
  return next;
}

// --- Calling

void PeerLinks::want_link(Peer& peer, Instant now) {
  if (peer.wants_link) return;
  if (peer.address.empty()) {
    std::string registered = listener_->registered_address(peer.id);
    if (is_address(registered)) peer.address = std::move(registered);
  }
  if (peer.address.empty()) {
    if (peer.next == nullptr) give_up(peer, PeerLoss::link);
    return;
  }
  peer.wants_link = true;
  peer.tried_both = peer.is_refused = false;
  peer.call_at = std::max(peer.call_at, now);
  peer.gives_up = peer.call_at + patience_;
}

void PeerLinks::call(Peer& peer, Instant now) {
  peer.next = std::make_unique<Link>();
  peer.next->called_here = true;
  peer.next->number = ++last_number_;
  peer.next->began = now;
  peer.next->opens_until = peer.gives_up;
  peer.refusal.clear();
  with_address(peer.called_at(), [this, &peer, number = last_number_](const Result<SocketAddress, NetError>& found) {
    if (peer.next == nullptr || peer.next->number != number) return;
    if (found.ok()) return connect(peer, *found);
    complain(peer, "cannot call a node", found.error().text);
    call_failed(peer, false, false);
  });
}

void PeerLinks::with_address(const std::string& text, GoOn go_on) {
  const auto endpoint = read_endpoint(text);
  OTTLA_ASSERT(endpoint.has_value(), text);
  const std::string host(endpoint->host);
  if (is_loopback(host) || is_ip_address(host)) return go_on(look_up(host, endpoint->port));
  const auto same =
      std::find_if(lookups_.begin(), lookups_.end(), [&](const Lookup& lookup) { return lookup.address == text; });
  if (same != lookups_.end()) {
    // Calls are repeated while a name server is slow, and the oldest ones have given up.
    if (same->waiting.size() == limits::kUnauthenticatedPeersMax) same->waiting.pop_front();
    return same->waiting.push_back(std::move(go_on));
  }
  lookups_.push_back({text, {std::move(go_on)}});
  if (lookups_.size() == 1) begin_lookup();
}

void PeerLinks::begin_lookup() {
  const auto endpoint = read_endpoint(lookups_.front().address);
  submitter_.start(JobId(++last_number_), std::make_unique<NameLookup>(std::string(endpoint->host), endpoint->port));
}

void PeerLinks::connect(Peer& peer, const SocketAddress& address) {
  auto socket = connect_to(address, kSilenceMax);
  if (!socket.ok()) return call_failed(peer, socket.error() == ECONNREFUSED, true);
  peer.next->address = address;
  PeerConnection& control = open_connection(std::move(*socket), PeerStream::Side::caller);
  peer.next->control = &control;
  control.peer = peer.id;
  auto request = control.door().openRequest();
  write(self_, request.initCaller());
  request.setCalled(peer.id.value());
  request.setEar(control.own_ear());
  control.add(request.send().then([this, &control](auto&& said) { answered(control, said.getAnswer()); },
                                  [this, &control](kj::Exception&&) { ended(control); }));
}

void PeerLinks::answered(PeerConnection& control, peer::Answer::Reader answer) {
  if (control.is_closed) return;
  Peer& peer = peers_.at(control.peer);
  const auto node = read(answer.getNode());
  std::string why = node.has_value() ? refusal_of(*node, peer.id) : "its answer is malformed";
  if (why.empty()) why = doubt_about(control, *node);
  bool again = false;
  if (answer.isRefused()) {
    why = answer.getRefused().getWhy().cStr();
    again = answer.getRefused().getAgain();
    if (guard_ != nullptr && answer.getRefused().getNoMember()) guard_->on_membership_revoked(why);
  }
  if (!why.empty()) {
    peer.refusal = std::move(why);
    return call_failed(peer, false, again);
  }
  const auto accepted = answer.getAccepted();
  control.trust(accepted.getEar(), limits::kPeerControlSizeMax);
  peer.next->incarnation = node->incarnation;
  auto socket = connect_to(peer.next->address, kSilenceMax);
  if (!socket.ok()) return call_failed(peer, false, true);
  PeerConnection& data = open_connection(std::move(*socket), PeerStream::Side::caller);
  peer.next->data = &data;
  data.peer = peer.id;
  data.stream().allow(limits::kPeerMessageSizeMax);  // the other node may say what has waited before it answers
  auto request = data.door().openDataRequest();
  request.setLink(accepted.getLink());
  request.setEar(data.own_ear());
  data.add(request.send().then(
      [this, &data](auto&& said) {
        if (data.is_closed) return;
        if (data.pass != peers_.at(data.peer).next->control->pass) return ended(data);
        data.trust(said.getEar(), limits::kPeerMessageSizeMax);
        link_opened(peers_.at(data.peer));
      },
      [this, &data](kj::Exception&&) { ended(data); }));
}

void PeerLinks::call_failed(Peer& peer, bool is_refused, bool may_succeed) {
  ++counts_.connects_failed;
  close(std::move(peer.next));
  const Instant now = monotonic_now();
  peer.pause = std::min(peer.pause * 2, kPauseMax);
  peer.call_at = now + Duration::from_ns(prng_.between(peer.pause.ns() / 2, peer.pause.ns()));
  if (!is_refused && may_succeed && peer.call_at < peer.gives_up) return;
  if (!peer.refusal.empty()) complain(peer, "has no link to a node", peer.refusal);
  peer.is_refused |= is_refused;
  if (!peer.said_address.empty() && peer.said_address != peer.address) {  // it may have moved
    peer.is_elsewhere = !peer.is_elsewhere;
    if (!std::exchange(peer.tried_both, true) && peer.call_at < peer.gives_up) return;
  }
  give_up(peer, peer.is_refused ? PeerLoss::process : PeerLoss::link);
}

void PeerLinks::give_up(Peer& peer, PeerLoss loss) {
  peer.wants_link = false;
  peer.waiting.clear();
  news_.push_back({peer.id, loss});
}

void PeerLinks::complain(Peer& peer, std::string_view what, std::string_view why) {
  if (peer.complaint == why) return;
  peer.complaint = why;
  sink_.warn(what, {{"node", peer.id.value()}, {"address", peer.called_at()}, {"why", why}});
}

// --- Being called

// Strangers must not keep nodes out. So the address with the most of them loses its oldest one, which has had the most
// time to say who it is.
void PeerLinks::drop_a_stranger() {
  std::map<std::string_view, size_t> counts;
  for (const auto& [number, stranger] : strangers_) counts[stranger.from] += stranger.from.empty() ? 0 : 1;
  const auto victim =
      std::ranges::max_element(strangers_, {}, [&](const auto& each) { return counts[each.second.from]; });
  ended(*connections_.at(victim->first));
}

void PeerLinks::take(AcceptedSocket connection) {
  if (strangers_.size() >= limits::kUnauthenticatedPeersMax) drop_a_stranger();
  set_keepalive_timeout(connection.socket, kSilenceMax);
  const PeerConnection& opened = open_connection(std::move(connection.socket), PeerStream::Side::callee);
  strangers_.emplace(
      opened.number(),
      Stranger{.deadline = monotonic_now() + kStrangerPatience, .failed = nullptr, .from = connection.address.text});
}

// Why this node has no link to the other one; empty if it can have one.
std::string PeerLinks::refusal_of(const PeerNode& other, BrokerId wanted) const {
  if (other.id != wanted) {
    return describe(other) + " was reached where node " + std::to_string(wanted.value()) + " was expected";
  }
  if (other.id == self_.id) return describe(other) + " and " + describe(self_) + " have the same node.id";
  if (other.cluster != self_.cluster) {
    return describe(other) + " belongs to cluster " + other.cluster + ", and " + describe(self_) + " to cluster " +
           self_.cluster;
  }
  if (other.last_version < self_.first_version || other.first_version > self_.last_version) {
    return describe(other) + " speaks versions " + versions_text(other) + " of the protocol between nodes, and " +
           describe(self_) + " speaks " + versions_text(self_);
  }
  return {};
}

void PeerLinks::called(PeerConnection& control, OpenContext context) {
  const auto params = context.getParams();
  const auto caller = read(params.getCaller());
  peer::Ear::Client ear = params.getEar();  // fails if it is malformed, so it comes before any change
  KJ_REQUIRE(caller.has_value() && caller->id > kNoBroker && control.peer == kNoBroker && !control.is_closed);
  auto answer = context.getResults().initAnswer();
  const auto refuse = [&](const std::string& why, bool again) {
    auto refused = answer.initRefused();
    refused.setWhy(why);
    refused.setAgain(again);
    refused.setNoMember(guard_ != nullptr && !control.pass);
    ++counts_.connects_rejected;
  };
  if (const std::string why = doubt_about(control, *caller); !why.empty()) return refuse(why, false);
  write(self_, answer.initNode());
  if (listener_ == nullptr) return refuse(describe(self_) + " is still starting", true);
  if (BrokerId(params.getCalled()) != self_.id) {
    return refuse(describe(*caller) + " reached " + describe(self_) + " where node " +
                      std::to_string(params.getCalled()) + " was expected",
                  false);
  }
  if (const std::string why = refusal_of(*caller, caller->id); !why.empty()) {
    if (caller->cluster != self_.cluster) listener_->on_foreign_node(*caller);
    return refuse(why, false);
  }
  if (!peers_.contains(caller->id) && peers_.size() >= limits::kPeersMax) {
    return refuse(describe(self_) + " knows too many nodes", false);
  }
  Peer& peer = peers_[caller->id];
  peer.id = caller->id;
  const Instant now = monotonic_now();
  if (peer.link != nullptr && peer.link->incarnation != caller->incarnation) {
    return refuse("node " + std::to_string(caller->id.value()) + " at " + peer.called_at() + " is connected to " +
                      describe(self_) + ", so " + describe(*caller) + " cannot be: each needs its own node.id",
                  true);
  }
  if (peer.next != nullptr && peer.next->called_here && self_.id < caller->id && now < peer.next->began + kOwnCallMax) {
    return refuse(describe(self_) + " is calling " + describe(*caller), true);
  }
  if (peer.next != nullptr) close(std::move(peer.next));
  if (peer.link != nullptr) drop_older(peer);
  peer.wants_link = false;
  if (is_address(caller->address)) {
    if (peer.address.empty()) peer.address = caller->address;
    peer.said_address = caller->address;
  }
  peer.next = std::make_unique<Link>();
  peer.next->number = ++last_number_;
  peer.next->incarnation = caller->incarnation;
  peer.next->control = &control;
  peer.next->opens_until = now + patience_;
  control.peer = peer.id;
  strangers_.erase(control.number());
  control.trust(kj::mv(ear), limits::kPeerControlSizeMax);
  auto accepted = answer.initAccepted();
  accepted.setLink(peer.next->number);
  accepted.setEar(control.own_ear());
}

void PeerLinks::called_for_data(PeerConnection& data, OpenDataContext context) {
  const uint64_t number = context.getParams().getLink();
  peer::Ear::Client ear = context.getParams().getEar();  // fails if it is malformed, so it comes before any change
  const auto at = std::find_if(peers_.begin(), peers_.end(), [&](const auto& each) {
    const auto& next = each.second.next;
    return next != nullptr && !next->called_here && next->number == number && next->control->pass == data.pass;
  });
  KJ_REQUIRE(at != peers_.end() && data.peer == kNoBroker && !data.is_closed, "there is no such link");
  Peer& peer = at->second;
  peer.next->data = &data;
  data.peer = peer.id;
  strangers_.erase(data.number());
  data.trust(kj::mv(ear), limits::kPeerMessageSizeMax);
  context.getResults().setEar(data.own_ear());
  link_opened(peer);
}

// --- Connections

PeerConnection& PeerLinks::open_connection(FileDescriptor socket, PeerStream::Side side) {
  const uint64_t number = ++last_number_;
  PeerConnection::Owner& owner = *this;
  const auto role = side == PeerStream::Side::caller ? TlsSession::Side::client : TlsSession::Side::server;
  auto tls = guard_ == nullptr ? nullptr : guard_->begin_tls(socket.number(), role);
  auto connection =
      std::make_unique<PeerConnection>(number, owner, std::move(socket), loop_.port(), side, std::move(tls));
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

void PeerLinks::ended(PeerConnection& connection) {
  if (connection.is_closed) return;
  if (connection.peer == kNoBroker) {
    const std::string why = connection.stream().trouble();
    const bool is_rebuffed = why.empty() || connection.stream().error() == ECONNRESET;
    return leave(connection,
                 is_rebuffed
                     ? "does not speak the protocol between nodes, or is secure and wants an invitation (ottla invite)"
                     : why);
  }
  Peer& peer = peers_.at(connection.peer);
  if (peer.link != nullptr && peer.link->has(connection)) return link_ended(peer);
  OTTLA_ASSERT(peer.next != nullptr && peer.next->has(connection));
  next_failed(peer, connection.stream().error() == ECONNREFUSED, true);
}

// The link that was to open does not.
void PeerLinks::next_failed(Peer& peer, bool is_refused, bool may_succeed) {
  if (peer.next->called_here) return call_failed(peer, is_refused, may_succeed);
  close(std::move(peer.next));
  want_link(peer, monotonic_now());
}

void PeerLinks::link_opened(Peer& peer) {
  if (peer.link != nullptr) drop_older(peer);
  peer.link = std::move(peer.next);
  ++counts_.opened;
  peer.wants_link = false;
  peer.pause = kPauseMin;
  peer.call_at = Instant();
  peer.complaint.clear();
  news_.push_back({peer.id, peer.link->incarnation});
  take_up(peer);
  for (const PeerMessage& message : std::exchange(peer.waiting, {})) say(peer, message);
}

// Whether the other process lives is known when a new link opens, or is refused.
void PeerLinks::link_ended(Peer& peer) {
  close(std::move(peer.link));
  news_.push_back({peer.id, PeerLoss::link});
  if (peer.address.empty()) return;
  peer.call_at = Instant();
  want_link(peer, monotonic_now());
}

// The other node has begun a new link. What it said on the old one and was not served yet does not count any more.
void PeerLinks::drop_older(Peer& peer) {
  close(std::move(peer.link));
  std::erase_if(news_, [&](const PeerEvent& news) {
    return news.peer == peer.id && std::holds_alternative<PeerMessage>(news.what);
  });
  news_.push_back({peer.id, PeerLoss::link});
}

}  // namespace ottla
