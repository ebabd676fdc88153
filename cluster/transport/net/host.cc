#include "cluster/transport/net/host.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "core/foundation/model/limits/certificates.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

// How much a byte of the connection counts in a turn. With TLS on the loop, it is also encrypted and copied.
size_t weight_of(const ClientSocket& connection) { return connection.tls() != nullptr ? 8 : 1; }

void log_close(LogSink& sink, LogRateLimiter& rate, const ClientSocket& connection, std::string_view reason) {
  if (!rate.try_acquire(monotonic_now())) return;
  sink.info("closed a connection",
            {{"client", connection.address().text}, {"reason", reason}, {"suppressed", rate.take_suppressed_count()}});
}

}  // namespace

Host::Host(Loop& loop, ProtocolHandler& handler, JobThreads& threads, const SettingValues* settings, LogSink& sink)
    : loop_(loop), handler_(handler), sink_(sink), quotas_(settings), submitter_(threads, [&loop] { loop.wake(); }) {
  loop_.add_handler(*this);
}

// The outputs may have slices of files, which must be released before their disk goes.
Host::~Host() {
  connections_.clear();
  if (network_threads_ != nullptr) network_threads_->await_closes();
  loop_.remove_handler(*this);
}

void Host::use_bucket_threads(JobThreads& threads) {
  bucket_submitter_.emplace(threads, [this] { loop_.wake(); });
}

void Host::listen(ListenerId id, std::string name, FileDescriptor socket, const SocketOptions& options,
                  ListenerSecurity security) {
  listener_names_.emplace(id.value(), name);
  listeners_.push_back(std::make_unique<Listener>(id, std::move(name), std::move(socket), options, loop_.port(),
                                                  [this] { turn_requested_ = true; }));
  listeners_.back()->security = std::move(security);
  turn_requested_ = true;
}

std::vector<FileDescriptor> Host::release_listeners() {
  std::vector<FileDescriptor> sockets;
  for (const auto& listener : listeners_) sockets.push_back(listener->release());
  listeners_.clear();
  return sockets;
}

HostStats Host::counts() const {
  HostStats counts = counts_;
  counts.connections = connections_.size();
  counts.loop_busy_time = loop_.busy_time();
  return counts;
}

bool Host::wants_turn() const {
  if (paused_) return false;
  return turn_requested_ || !scheduled_.empty() || !handshaking_.empty() || submitter_.any_finished() ||
         (bucket_submitter_ && bucket_submitter_->any_finished()) || (peers_ != nullptr && peers_->has_events());
}

Instant Host::next_deadline() const {
  if (paused_) return Instant::never();
  Instant deadline = handler_.next_deadline();
  if (peers_ != nullptr) deadline = std::min(deadline, peers_->next_delivery());
  if (!closing_.empty()) deadline = std::min(deadline, closing_.front().first);
  for (const auto& listener : listeners_) {
    if (listener->ready()) deadline = std::min(deadline, listener->not_before);
  }
  return deadline;
}

void Host::turn(Instant now) {
  ++counts_.turns;
  turn_requested_ = false;
  handler_.tick(now, wall_now());
  finish_jobs(submitter_);
  if (bucket_submitter_) finish_jobs(*bucket_submitter_);
  if (peers_ != nullptr) peers_->deliver_events();
  close_expired(now);
  for (const auto& listener : listeners_) accept_clients(*listener, now);
  serving_.swap(scheduled_);
  served_size_ = 0;
  size_t served = 0;
  for (; served < std::min(serving_.size(), kServedMax) && served_size_ < kServedSizeMax; ++served) {
    ClientSocket* connection = find(serving_[served]);
    if (connection == nullptr) continue;
    connection->scheduled = false;
    serve(*connection);
  }
  scheduled_.insert(scheduled_.begin(), serving_.begin() + static_cast<std::ptrdiff_t>(served), serving_.end());
  serving_.clear();
  run_handshakes();
  handler_.take_effects(effects_);
  apply_effects(now);
  handler_.turn_ended(monotonic_now());
}

void Host::finish_jobs(JobThreads::Submitter& submitter) {
  submitter.take_finished(finished_);
  for (auto& [id, result] : finished_) handler_.completed(id, std::move(result));
  finished_.clear();
}

void Host::schedule(ClientSocket& connection) {
  if (connection.scheduled) return;
  connection.scheduled = true;
  if (connection.in_handshake && !connection.may_be_peer) {
    handshaking_.push_back(connection.id());
  } else {
    scheduled_.push_back(connection.id());
  }
}

void Host::run_handshakes() {
  if (!has_handshakes() || !loop_.may_handshake(*this)) return;
  const Instant until = monotonic_now() + kHandshakeTimePerTurn;
  while (!handshaking_.empty() && monotonic_now() < until) {
    ClientSocket* connection = find(handshaking_.front());
    handshaking_.pop_front();
    if (connection == nullptr) continue;
    connection->scheduled = false;
    const ClientSocket::Handshake outcome = connection->continue_handshake();
    if (outcome == ClientSocket::Handshake::waits) continue;
    if (outcome == ClientSocket::Handshake::failed) {
      if (connection->tls()->is_rejected()) {
        std::erase_if(failed_handshakes_, [&](const auto& each) { return each.second == connection->address().text; });
        if (failed_handshakes_.size() == limits::kListedClientsMax) failed_handshakes_.pop_front();
        failed_handshakes_.emplace_back(monotonic_now(), connection->address().text);
      }
      if (connection->tls()->is_rejected() && rejection_log_.try_acquire(monotonic_now())) {
        sink_.warn("a TLS handshake failed", {{"client", connection->address().text},
                                              {"why", connection->tls()->error()},
                                              {"suppressed", rejection_log_.take_suppressed_count()}});
      }
      drop(*connection);
      continue;
    }
    connection->in_handshake = false;
    ClientAddress address = connection->address();
    address.certificate_subject = connection->tls()->peer_name();
    address.is_encrypted = true;
    connection->own_issuer = connection->tls()->own_issuer();
    allow_offloading(*connection);
    handler_.client_opened(connection->id(), connection->listener(), address);
    schedule(*connection);
  }
}

void Host::allow_offloading(ClientSocket& connection) {
  if (network_threads_ == nullptr || connection.offloading.has_value()) return;
  connection.offloading.emplace(*network_threads_, connection, listener_names_.at(connection.listener().value()));
}

std::vector<std::string> Host::clients_of_issuer(const std::string& issuer) const {
  std::vector<std::string> addresses;
  for (const auto& [id, connection] : connections_) {
    if (addresses.size() == limits::kListedClientsMax) break;
    if (connection->own_issuer.empty() || connection->own_issuer != issuer) continue;
    const std::string& address = connection->address().text;
    if (std::ranges::count(addresses, address) == 0) addresses.push_back(address);
  }
  return addresses;
}

std::vector<std::string> Host::clients_with_failed_handshakes(Instant since) const {
  std::vector<std::string> addresses;
  for (const auto& [at, address] : failed_handshakes_) {
    if (at >= since) addresses.push_back(address);
  }
  return addresses;
}

// Drops a connection that the handler has not closed.
void Host::drop(ClientSocket& connection) {
  handler_.client_closed(connection.id());
  remove_connection(connection);
}

// --- New connections

void Host::accept_clients(Listener& listener, Instant now) {
  if (!listener.ready()) return;
  for (int taken = 0; taken < kAcceptMax; ++taken) {
    const Instant available_at = quotas_.next_accept_time(listener.name(), now);
    // The nodes of a secure cluster connect to the client port, and must not wait until a client leaves.
    const bool accepts_peers = listener.security.tls != nullptr && peers_ != nullptr && peers_->authenticates_peers();
    const bool is_over_quota = accepts_peers && available_at == Instant::never();
    const bool was_blocked = listener.not_before == Instant::never();
    listener.not_before = is_over_quota ? now : available_at;
    if (!was_blocked && quotas_.is_at_total_limit(listener.name())) ++counts_.accept_failed;
    if (quotas_.is_at_total_limit(listener.name()) && rejection_log_.try_acquire(now)) {
      sink_.warn(
          "not accepting more clients, because they have used up their share of the file descriptors. Raise `ulimit "
          "-n`",
          {{"connections", quotas_.count()}, {"suppressed", rejection_log_.take_suppressed_count()}});
    }
    if (listener.not_before > now) return;
    auto accepted = listener.accept();
    if (accepted.ok()) {
      open(listener, std::move(accepted).value(), now, is_over_quota);
      continue;
    }
    if (accepted.error() == AcceptError::none_waiting) return;
    if (accepted.error() == AcceptError::no_resources) {
      // The clients wait in the system's queue. By the next try another connection may have closed.
      ++counts_.accept_failed;
      sink_.warn("cannot accept a connection for lack of descriptors or memory",
                 {{"listener", listener.name()}, {"connections", connections_.size()}});
      listener.not_before = now + kAcceptRetry;
      return;
    }
  }
  turn_requested_ = true;  // more clients may be waiting
}

void Host::open(Listener& listener, AcceptedSocket accepted, Instant now, bool is_over_quota) {
  ++counts_.accepted;
  if (!is_over_quota && !quotas_.count_opened(listener.name(), accepted.address.text, now)) {
    ++counts_.rejected;
    if (address_limit_log_.try_acquire(now)) {
      sink_.info("refused a connection because its address has too many",
                 {{"address", accepted.address.text}, {"suppressed", address_limit_log_.take_suppressed_count()}});
    }
    return;
  }
  const ConnectionId id(next_id_++);
  const TlsServer* const tls = listener.security.tls.get();
  if (tls == nullptr) handler_.client_opened(id, listener.id(), accepted.address);
  ClientSocket::Owner& owner = *this;
  auto connection = std::make_unique<ClientSocket>(id, listener.id(), std::move(accepted.address),
                                                   std::move(accepted.socket), loop_.port(), owner);
  if (tls != nullptr && listener.security.takes_plain_text) {
    connection->optional_tls = listener.security.tls;
  } else if (tls != nullptr) {
    connection->encrypt(tls->accept(connection->descriptor()));
    connection->in_handshake = true;
  }
  if (tls != nullptr) handler_.client_accepted(id, connection->address());
  connection->is_over_quota = is_over_quota;
  connection->may_be_peer =
      peers_ != nullptr && (peers_->authenticates_peers() || (tls == nullptr && !listener.security.has_sasl));
  schedule(*connection);
  connections_.emplace(id.value(), std::move(connection));
}

ClientSocket* Host::find(ConnectionId id) {
  const auto at = connections_.find(id.value());
  return at == connections_.end() ? nullptr : at->second.get();
}

// A connection counts against the quotas until its descriptor is closed.
void Host::remove_connection(ClientSocket& connection) {
  if (connection.is_offloaded()) {
    connection.offloading->on_close([this, listener = connection.listener(), address = connection.address().text] {
      count_closed(listener, address);
    });
  } else if (!connection.is_over_quota) {
    count_closed(connection.listener(), connection.address().text);
  }
  connections_.erase(connection.id().value());
}

// The listener may be closed by now, but its counters remain.
void Host::count_closed(ListenerId listener, const std::string& address) {
  quotas_.count_closed(listener_names_.at(listener.value()), address);
  for (const auto& each : listeners_) each->not_before = Instant();  // a slot may be free again
}

// --- Bytes

// Sends before it reads: responses that are sent free memory for new requests.
void Host::serve(ClientSocket& connection) {
  if (connection.may_be_peer && try_hand_off_to_peer_transport(connection)) return;
  if (connection.is_over_quota) {
    ++counts_.rejected;
    if (rejection_log_.try_acquire(monotonic_now())) {
      sink_.warn("refused a client, because max.connections is reached",
                 {{"client", connection.address().text}, {"suppressed", rejection_log_.take_suppressed_count()}});
    }
    return drop(connection);
  }
  if (connection.optional_tls != nullptr) return choose_tls_or_plain_text(connection);
  if (connection.in_handshake) return schedule(connection);
  if (connection.can_send() && !send_to(connection)) return;
  if (connection.closing || connection.has_sent_all || connection.reading_stopped || !connection.readable()) return;
  if (read_from(connection)) return;
  if (connection.tls() != nullptr && connection.tls()->is_rejected())
    log_close(sink_, close_log_, connection, "a TLS error: " + connection.tls()->error());
  connection.has_sent_all = connection.is_half_closed() && handler_.client_half_closed(connection.id());
  if (!connection.has_sent_all) drop(connection);
}

// Returns true if the connection comes from another node and was handed to the peer transport, or if that is not known
// yet.
bool Host::try_hand_off_to_peer_transport(ClientSocket& connection) {
  if (!connection.readable()) return true;
  std::array<uint8_t, kConnectionPreface.size()> first{};
  const ClientSocket::Read seen = connection.peek(first);
  const bool fits = !seen.ended && std::equal(first.begin(), first.begin() + seen.size, kConnectionPreface.begin());
  if (fits && seen.size == first.size()) {
    AcceptedSocket socket{connection.release(), connection.address()};
    drop(connection);
    peers_->take(std::move(socket));
    return true;
  }
  connection.may_be_peer = fits && (seen.size == 0 || connection.wait_for_more(seen.size));
  return connection.may_be_peer;
}

void Host::choose_tls_or_plain_text(ClientSocket& connection) {
  constexpr uint8_t kTlsHandshakeRecord = 22;
  if (!connection.readable()) return;
  std::array<uint8_t, 1> first{};
  const ClientSocket::Read seen = connection.peek(first);
  if (seen.ended) return drop(connection);
  if (seen.size == 0) return;
  const std::shared_ptr<const TlsServer> tls = std::exchange(connection.optional_tls, nullptr);
  if (first[0] == kTlsHandshakeRecord) {
    connection.encrypt(tls->accept(connection.descriptor()));
    connection.in_handshake = true;
  } else {
    handler_.client_opened(connection.id(), connection.listener(), connection.address());
  }
  schedule(connection);
}

// Returns false when the connection has ended.
bool Host::read_from(ClientSocket& connection) {
  for (size_t total = 0; connection.readable();) {
    if (total >= kReadMax) {
      schedule(connection);
      return true;
    }
    const std::span<uint8_t> into = handler_.receive_buffer(connection.id());
    if (into.empty()) {
      schedule(connection);  // the handler may have buffer space in the next turn
      return true;
    }
    const ClientSocket::Read read = connection.read(into);
    if (read.ended) return false;
    if (read.size != 0) handler_.client_received(connection.id(), read.size);
    total += read.cost;
    served_size_ += read.cost * weight_of(connection);
  }
  return true;
}

// Returns false when the connection is gone.
bool Host::send_to(ClientSocket& connection) {
  const size_t weight = weight_of(connection);
  const OutputQueue::Sent sent = connection.send(kSendMax / weight);
  served_size_ += sent.size * weight;
  counts_.zero_copy_size += sent.zero_copy_size;
  counts_.copied_size += sent.size - sent.zero_copy_size;
  // Without TLS only consumers gain from a thread, because it would copy a producer's records once more.
  if (sent.zero_copy_size >= NetworkThreads::kPlainTransferSizeMin) allow_offloading(connection);
  if (sent.size != 0 && !connection.closing) {
    handler_.client_sent(connection.id(), sent.size);
    // The handler may want to read from this client again, or may have waited for this.
    if (connection.reading_stopped || draining_) turn_requested_ = true;
  }
  if (sent.state == OutputQueue::State::more) schedule(connection);
  const bool done = connection.closing && sent.state == OutputQueue::State::empty;
  if (!done && sent.state != OutputQueue::State::broken) return true;
  if (connection.error() == EIO) log_close(sink_, close_log_, connection, "a file of its response cannot be read");
  if (!connection.closing) {
    handler_.client_closed(connection.id());
    turn_requested_ = true;
  }
  remove_connection(connection);
  return false;
}

void Host::apply_effects(Instant now) {
  for (auto& [id, job] : effects_.jobs) {
    JobThreads::Submitter& submitter = bucket_submitter_ && job->uses_bucket() ? *bucket_submitter_ : submitter_;
    submitter.start(id, std::move(job));
  }
  for (Output& output : effects_.outputs) {
    ClientSocket* connection = find(output.connection);
    if (connection == nullptr) continue;
    if (connection->output().empty()) touched_.push_back(connection->id());
    connection->output().push(std::move(output));
  }
  for (const auto& [id, change] : effects_.reading) {
    ClientSocket* connection = find(id);
    if (connection == nullptr) continue;
    connection->reading_stopped = change == ReadingChange::stop;
    if (!connection->reading_stopped && connection->readable()) schedule(*connection);
  }
  for (const ConnectionId id : effects_.close) {
    ClientSocket* connection = find(id);
    if (connection == nullptr) continue;
    connection->closing = true;
    if (connection->output_size() == 0) {
      remove_connection(*connection);
    } else {
      closing_.emplace_back(now + kCloseTimeout, id);
    }
  }
  if (peers_ != nullptr && !effects_.messages.empty()) peers_->send(effects_.messages);
  for (const ConnectionId id : touched_) {
    ClientSocket* connection = find(id);
    if (connection != nullptr && connection->can_send()) (void)send_to(*connection);
  }
  touched_.clear();
  for (const ConnectionId id : effects_.discard) {
    if (ClientSocket* connection = find(id)) remove_connection(*connection);
  }
  effects_.clear();
}

void Host::close_expired(Instant now) {
  size_t due = 0;
  while (due < closing_.size() && closing_[due].first <= now) {
    ClientSocket* connection = find(closing_[due++].second);
    if (connection != nullptr) remove_connection(*connection);
  }
  closing_.erase(closing_.begin(), closing_.begin() + static_cast<std::ptrdiff_t>(due));
}

}  // namespace ottla
