// Drives a Client (core/client) on its own sockets, in the thread that waits for it. This suits programs that do one
// thing after another, such as the commands of `ottla` and tests.
//
//   ClientHost host(client);
//   host.run_until([&] { return created.has_value(); }, Duration::from_s(10));
#pragma once

#include <poll.h>

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "cluster/transport/net/output_queue.h"
#include "core/client/client.h"
#include "core/foundation/os/file_descriptor.h"

namespace ottla {

// Reads the stores that the settings name. The error names the setting.
Result<std::shared_ptr<TlsClient>, std::string> make_client_tls(const ClientNetwork::Encryption& wanted);

class ClientHost {
 public:
  // For programs whose threads share the client: releases their lock while this thread is in a system call.
  class LockHooks {
   public:
    virtual ~LockHooks() = default;
    // Sleeps until one of the sockets is ready, or for `ms`, and returns what poll() returns.
    virtual int sleep(std::vector<pollfd>& sockets, int ms) = 0;
    virtual void release_lock() = 0;
    virtual void acquire_lock() = 0;
  };

  explicit ClientHost(Client& client, LockHooks* lock_hooks = nullptr);

  // Takes turns until `done` returns true after one of them. Returns false when `limit` passes first.
  bool run_until(const std::function<bool()>& done, Duration limit);
  // The parts of run_until(), for a program that drives several clients on one thread. It calls take_turn() of each,
  // sleeps in poll() on the sockets of all, and passes each host its own part of the result.
  void take_turn();
  void add_sockets(std::vector<pollfd>& polled);
  void handle_sockets(std::span<const pollfd> polled);

  // Why the last attempt to connect failed, as the system reports it; empty if none has failed since one succeeded.
  [[nodiscard]] const std::string& connect_error() const { return connect_error_; }
  // Returns the reason for each address at which the last attempt to connect failed.
  [[nodiscard]] const std::map<ClientEndpoint, std::string>& connect_errors() const { return connect_errors_; }

 private:
  static constexpr size_t kReadMax = size_t{256} * 1024;
  static constexpr Duration kKeepaliveTimeout =
      Duration::from_s(10);  // until the connections to an unresponsive host break
  struct Socket {
    FileDescriptor descriptor;
    ClientEndpoint endpoint;
    bool connecting = true;  // or in the TLS handshake
    OutputQueue output;
    std::unique_ptr<TlsSession> tls{};  // null: plain text
    bool wants_writable = true;         // what the connection or its handshake waits for
  };
  using Sockets = std::map<ClientConnectionId, Socket>;

  // Returns what `call` returns. Other threads may use the client during the call, but not this object.
  template <class Call>
  auto unlocked(Call&& call);
  void apply_effects();
  void connect(ClientConnectionId id, const ClientEndpoint& endpoint);
  void wait(Instant until);
  void handle_events(ClientConnectionId id, short events);
  bool finish_connecting(ClientConnectionId id, Socket& socket);
  bool continue_handshake(ClientConnectionId id, Socket& socket);
  bool on_connected(ClientConnectionId id, Socket& socket);
  int64_t receive(Socket& socket);
  void read_from(ClientConnectionId id);
  bool send_to(Socket& socket);
  void close_connection(ClientConnectionId id);
  void fail_to_connect(ClientConnectionId id, const ClientEndpoint& endpoint, std::string why);

  Client& client_;
  ClientEffects effects_;
  Sockets sockets_;
  // The connections whose sockets add_sockets() has added, in the same order.
  std::vector<ClientConnectionId> polled_ids_;
  std::vector<uint8_t> buffer_;
  std::shared_ptr<TlsClient> tls_;
  std::string connect_error_;
  std::map<ClientEndpoint, std::string> connect_errors_;
  LockHooks* const lock_hooks_;
};

// Sleeps until a socket of a host or the descriptor `wakeup` is ready, but at most for `ms`, and lets the hosts handle
// their sockets. Returns whether `wakeup` is ready.
bool poll_clients(std::span<ClientHost* const> hosts, int wakeup, int ms);

}  // namespace ottla
