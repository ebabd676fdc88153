// A listening socket on the loop. It reports when clients may be waiting, and accepts them.
#pragma once

#include <kj/async-unix.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "cluster/transport/net/socket.h"
#include "cluster/transport/net/tls.h"
#include "core/broker/effects.h"

namespace ottla {

// How a listener keeps out unauthenticated clients. A listener with TLS or SASL accepts connections from other nodes
// only if the peer transport authenticates them.
struct ListenerSecurity {
  std::shared_ptr<const TlsServer> tls{};  // null: plain text. The handler gets a client after its handshake
  bool has_sasl = false;                   // the handler performs the authentication
  bool takes_plain_text = false;           // beside TLS. The first byte of a client decides
};

class Listener {
 public:
  // `became_ready` is called when a client waits.
  Listener(ListenerId id, std::string name, FileDescriptor socket, const SocketOptions& options,
           kj::UnixEventPort& port, std::function<void()> became_ready);
  // Shuts the socket down, so that the system refuses new clients even if a forked child has a copy of the socket.
  ~Listener();
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  [[nodiscard]] ListenerId id() const { return id_; }
  [[nodiscard]] const std::string& name() const { return name_; }

  Result<AcceptedSocket, AcceptError> accept();
  // A client may be waiting.
  [[nodiscard]] bool ready() const { return ready_; }

  // Hands over the open socket. This object cannot be used afterwards.
  FileDescriptor release() { return std::move(socket_); }

  ListenerSecurity security;

  // The owner accepts no client before this time. never() means until it changes this.
  Instant not_before;

 private:
  void wait();

  ListenerId id_;
  std::string name_;
  SocketOptions options_;
  std::function<void()> became_ready_;
  bool ready_ = true;
  FileDescriptor socket_;
  kj::UnixEventPort::FdObserver observer_;
  kj::Promise<void> waiting_ = nullptr;
};

}  // namespace ottla
