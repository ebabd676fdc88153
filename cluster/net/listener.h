// A listening socket on the loop. It says when clients may be waiting, and accepts them.
#pragma once

#include <kj/async-unix.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "cluster/net/socket.h"
#include "cluster/net/tls.h"
#include "core/broker/effects.h"

namespace ottla {

// Keeps strangers out. A listener with TLS or logins accepts links between nodes only if these have a guard of their
// own.
struct ListenerSecurity {
  std::shared_ptr<const TlsServer> tls{};  // null: plain text. The brain hears of a client after its handshake
  bool has_sasl = false;                 // which are the brain's affair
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

  // Gives the socket away, still open, which ends this one.
  FileDescriptor release() { return std::move(socket_); }

  ListenerSecurity guard;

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
