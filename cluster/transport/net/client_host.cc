#include "cluster/transport/net/client_host.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "cluster/transport/net/certificates.h"
#include "cluster/transport/net/socket.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/os/named_file.h"
#include "core/foundation/os/os_error.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

Result<std::string, std::string> read_store(const ClientNetwork::Encryption::Store& store, const std::string& setting) {
  if (store.file.empty()) return store.pem;
  const auto bytes = read_user_file(store.file, limits::kPropertiesSizeMax);
  if (!bytes.ok()) return Failure(setting + ": " + bytes.error());
  auto pem = keystore_to_pem(*bytes, store.password);
  if (!pem.ok()) return Failure(setting + ": " + store.file + ": " + pem.error());
  return pem;
}

}  // namespace

Result<std::shared_ptr<TlsClient>, std::string> make_client_tls(const ClientNetwork::Encryption& wanted) {
  TlsClient::Options options{.verify_hostname = wanted.checks_name,
                             .key_password = wanted.key_password,
                             .enable_tls_1_2 = wanted.enable_tls_1_2,
                             .enable_tls_1_3 = wanted.enable_tls_1_3,
                             .cipher_suites = wanted.cipher_suites};
  OTTLA_TRY(options.trusted, read_store(wanted.truststore, "ssl.truststore.location"));
  OTTLA_TRY(options.own, read_store(wanted.keystore, "ssl.keystore.location"));
  return TlsClient::make(options);
}

// The client needs the time before its first turn: the deadlines of early requests count from here.
ClientHost::ClientHost(Client& client, LockHooks* lock_hooks)
    : client_(client), buffer_(kReadMax), lock_hooks_(lock_hooks) {
  client_.tick(monotonic_now());
}

template <class Call>
auto ClientHost::unlocked(Call&& call) {
  if (lock_hooks_ == nullptr) return call();
  lock_hooks_->release_lock();
  auto result = call();
  lock_hooks_->acquire_lock();
  return result;
}

bool ClientHost::run_until(const std::function<bool()>& done, Duration limit) {
  const Instant deadline = monotonic_now() + limit;
  while (true) {
    const Instant now = monotonic_now();
    client_.tick(now);
    apply_effects();
    if (done()) return true;
    if (now >= deadline) return false;
    take_turn();  // `done` may have made new requests
    wait(std::min(deadline, client_.next_deadline()));
  }
}

void ClientHost::apply_effects() {
  client_.take_effects(effects_);
  for (const auto& [id, endpoint] : effects_.connect) connect(id, endpoint);
  for (auto& [id, bytes] : effects_.outputs) {
    const auto at = sockets_.find(id);
    if (at != sockets_.end()) at->second.output.push({{}, std::move(bytes), {}});
  }
  for (const ClientConnectionId id : effects_.close) sockets_.erase(id);
  effects_.clear();
  std::vector<ClientConnectionId> broken;
  for (auto& [id, socket] : sockets_) {
    if (!socket.connecting && !send_to(socket)) broken.push_back(id);
  }
  for (const ClientConnectionId id : broken) close_connection(id);
}

void ClientHost::connect(ClientConnectionId id, const ClientEndpoint& endpoint) {
  // A name server may take seconds to respond.
  const auto address = unlocked([&] { return look_up(endpoint.host, endpoint.port); });
  if (!address.ok()) return fail_to_connect(id, endpoint, address.error().text);
  const ClientNetwork::Options& options = client_.network().options();
  auto socket = connect_to(*address, kKeepaliveTimeout,
                           {.send_buffer = options.send_buffer_size, .receive_buffer = options.receive_buffer_size});
  if (!socket.ok()) return fail_to_connect(id, endpoint, std::strerror(socket.error()));
  const auto& wanted = client_.network().encryption();
  if (wanted && tls_ == nullptr) {
    auto made = make_client_tls(*wanted);
    if (!made.ok()) return fail_to_connect(id, endpoint, made.error());
    tls_ = std::move(*made);
  }
  sockets_.emplace(id, Socket{.descriptor = std::move(*socket), .endpoint = endpoint, .output = {}});
}

void ClientHost::take_turn() {
  client_.tick(monotonic_now());
  apply_effects();
}

void ClientHost::add_sockets(std::vector<pollfd>& polled) {
  polled_ids_.clear();
  for (const auto& [id, socket] : sockets_) {
    const bool writes = socket.connecting ? socket.wants_writable : !socket.output.empty();
    polled.push_back({socket.descriptor.number(), static_cast<short>(writes ? POLLIN | POLLOUT : POLLIN), 0});
    polled_ids_.push_back(id);
  }
}

void ClientHost::wait(Instant until) {
  std::vector<pollfd> polled;
  add_sockets(polled);
  // Rounded up, since a turn before the deadline would do nothing.
  const Duration left = std::max(until - monotonic_now(), Duration());
  const int64_t ms = std::min<int64_t>((left + Duration::from_ns(999'999)).ms(), 1000);
  const int found = lock_hooks_ != nullptr
                        ? lock_hooks_->sleep(polled, static_cast<int>(ms))
                        : ::poll(polled.data(), static_cast<nfds_t>(polled.size()), static_cast<int>(ms));
  if (found > 0) handle_sockets(polled);
}

void ClientHost::handle_sockets(std::span<const pollfd> polled) {
  client_.tick(monotonic_now());
  for (size_t at = 0; at < polled_ids_.size(); ++at) {
    if (polled[at].revents != 0) handle_events(polled_ids_[at], polled[at].revents);
  }
}

void ClientHost::handle_events(ClientConnectionId id, short events) {
  const auto at = sockets_.find(id);
  if (at == sockets_.end()) return;
  if (at->second.connecting && !finish_connecting(id, at->second)) return;
  if ((events & POLLOUT) != 0 && !send_to(at->second)) return close_connection(id);
  if ((events & (POLLIN | POLLHUP | POLLERR)) != 0) read_from(id);
}

// Returns true when the handshake is done.
bool ClientHost::continue_handshake(ClientConnectionId id, Socket& socket) {
  using Outcome = TlsSession::Outcome;
  const Outcome outcome = socket.tls->continue_handshake();
  if (outcome == Outcome::done) return true;
  socket.wants_writable = outcome == Outcome::wants_write;
  if (!TlsSession::is_blocked(outcome)) {
    std::string why = "TLS: " + socket.tls->error();
    if (why.ends_with("local issuer certificate"))
      why += "; ssl.truststore.location must name its CA, which a secure node keeps in ottla.secure/trust.pem";
    fail_to_connect(id, ClientEndpoint(socket.endpoint), why);
  }
  return false;
}

bool ClientHost::finish_connecting(ClientConnectionId id, Socket& socket) {
  if (socket.tls != nullptr) return continue_handshake(id, socket) && on_connected(id, socket);
  int error = 0;
  socklen_t size = sizeof(error);
  if (::getsockopt(socket.descriptor.number(), SOL_SOCKET, SO_ERROR, &error, &size) != 0 || error != 0) {
    fail_to_connect(id, ClientEndpoint(socket.endpoint), std::strerror(error));
    return false;
  }
  if (tls_ == nullptr) return on_connected(id, socket);
  socket.tls = tls_->connect(socket.descriptor.number(), socket.endpoint.host);
  return continue_handshake(id, socket) && on_connected(id, socket);
}

bool ClientHost::on_connected(ClientConnectionId id, Socket& socket) {
  connect_error_.clear();
  connect_errors_.erase(socket.endpoint);
  socket.connecting = false;
  client_.network().connected(id);
  return true;
}

// As recv() does. A session may hold bytes that poll() does not know of, so the buffer is filled if possible.
int64_t ClientHost::receive(Socket& socket) {
  if (socket.tls == nullptr) {
    const int number = socket.descriptor.number();
    return retry_interrupted([&] { return ::recv(number, buffer_.data(), buffer_.size(), 0); });
  }
  size_t size = 0;
  while (size < buffer_.size()) {
    const TlsSession::Transfer transfer = socket.tls->read(std::span(buffer_).subspan(size));
    size += transfer.size;
    if (transfer.outcome == TlsSession::Outcome::done) continue;
    if (size == 0 && TlsSession::is_blocked(transfer.outcome)) {
      errno = EAGAIN;
      return -1;
    }
    break;
  }
  return static_cast<int64_t>(size);
}

void ClientHost::read_from(ClientConnectionId id) {
  Socket& socket = sockets_.at(id);
  while (true) {
    int error = 0;
    const int64_t size = unlocked([&] {
      const int64_t received = receive(socket);
      error = errno;
      return received;
    });
    // With TLS 1.3 a client learns only now that the broker rejects its certificate.
    if (size == 0 && socket.tls != nullptr && socket.tls->error().find("alert") != std::string::npos) {
      return fail_to_connect(id, ClientEndpoint(socket.endpoint), "TLS: " + socket.tls->error());
    }
    if (size == 0 || (size < 0 && error != EAGAIN)) return close_connection(id);
    if (size < 0) return;
    client_.network().received(id, {buffer_.data(), static_cast<size_t>(size)});
    if (socket.tls == nullptr || static_cast<size_t>(size) < buffer_.size()) return;
  }
}

bool ClientHost::send_to(Socket& socket) {
  if (socket.output.empty()) return true;
  const auto send = [&] {
    return socket.tls != nullptr ? socket.output.send(*socket.tls, SIZE_MAX)
                                 : socket.output.send(socket.descriptor.number(), SIZE_MAX);
  };
  return unlocked([&] { return send().state; }) != OutputQueue::State::broken;
}

void ClientHost::close_connection(ClientConnectionId id) {
  sockets_.erase(id);
  client_.network().disconnected(id);
}

void ClientHost::fail_to_connect(ClientConnectionId id, const ClientEndpoint& endpoint, std::string why) {
  connect_errors_[endpoint] = why;
  connect_error_ = std::move(why);
  close_connection(id);
}

bool poll_clients(std::span<ClientHost* const> hosts, int wakeup, int ms) {
  std::vector<pollfd> polled{{wakeup, POLLIN, 0}};
  std::vector<size_t> firsts;
  for (ClientHost* host : hosts) firsts.push_back(polled.size()), host->add_sockets(polled);
  if (::poll(polled.data(), static_cast<nfds_t>(polled.size()), ms) <= 0) return false;
  for (size_t at = 0; at < hosts.size(); ++at) hosts[at]->handle_sockets(std::span(polled).subspan(firsts[at]));
  return polled[0].revents != 0;
}

}  // namespace ottla
