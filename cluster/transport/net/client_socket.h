// The socket of one client. The Host and the ProtocolHandler behind it make all decisions.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "cluster/transport/net/network_threads.h"
#include "cluster/transport/net/stream_socket.h"
#include "core/broker/broker.h"

namespace ottla {

class ClientSocket final : public StreamSocket {
 public:
  // Called when there is something to read, or space in the send buffer again.
  class Owner {
   public:
    virtual void became_ready(ClientSocket& connection) = 0;

   protected:
    ~Owner() = default;
  };

  ClientSocket(ConnectionId id, ListenerId listener, ClientAddress address, FileDescriptor socket,
               kj::UnixEventPort& port, Owner& owner)
      : StreamSocket(std::move(socket), port),
        id_(id),
        listener_(listener),
        owner_(owner),
        address_(std::move(address)) {}

  [[nodiscard]] ConnectionId id() const { return id_; }
  [[nodiscard]] ListenerId listener() const { return listener_; }
  [[nodiscard]] const ClientAddress& address() const { return address_; }

  // State that the owner keeps here.
  bool reading_stopped = false;
  bool has_sent_all = false;   // the client has half-closed it, and the handler still has responses for it
  bool closing = false;        // the connection ends once everything is sent
  bool scheduled = false;      // it is in the owner's list of connections with work
  bool in_handshake = false;   // its TLS handshake is not finished
  bool may_be_peer = false;    // its first bytes will show whether it comes from another node
  bool is_over_quota = false;  // it may stay only if it comes from another node
  std::shared_ptr<const TlsServer> optional_tls;  // set until its first byte has shown whether it speaks TLS
  // The issuer of the certificate that this node presented in the connection's handshake.
  std::string own_issuer;
  std::optional<NetworkThreads::Registration> offloading;

 private:
  void became_ready() override { owner_.became_ready(*this); }

  ConnectionId id_;
  ListenerId listener_;
  Owner& owner_;
  ClientAddress address_;
};

}  // namespace ottla
