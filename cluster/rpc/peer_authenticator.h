// What the links of a secure cluster need: TLS in which both ends show a node's certificate, and an authenticator that
// decides which certificates are valid. peer.capnp has the protocol, and cluster/node/security/node_authenticator.h the
// authenticator of a running node.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/net/tls.h"
#include "core/broker/peers/peer_message.h"

namespace ottla {

// The subject of a node's certificate.
struct NodeIdentity {
  std::string cluster;
  BrokerId id = kNoBroker;
  int64_t admitted = 0;  // as in BrokerImage

  friend bool operator==(const NodeIdentity&, const NodeIdentity&) = default;
};

// A request about certificates, which needs no link. Keys are public ones, in PEM.
struct CertificateRequest {
  enum class What : uint8_t { invite, join, renew, fetch_authorities, bootstrap };
  What what = What::invite;
  std::string secret{};  // of an invitation; to invite, its hash. For bootstrap the links fill in the proof
  // To join, and for bootstrap:
  BrokerId id = kNoBroker;  // kNoBroker: any free one
  Incarnation incarnation{};
  std::string address{};
  std::string node_key{};
  // To join or to renew:
  std::string server_key{};
  std::vector<std::string> names{};
};

struct CertificateResponse {
  std::string refusal{};     // an error message; empty on success
  std::string controller{};  // to an invite or a bootstrap, also a refused one: its "host:port"
  std::string node_certificate{};
  std::string server_certificate{};
  // Their certificates. Only fetch_authorities gets their private keys, too.
  std::string nodes_authority{};
  std::string clients_authority{};
  std::string sasl_secret{};
  // To a bootstrap request:
  struct Newcomer {
    BrokerId id;
    Incarnation incarnation;
  };
  std::string proof{};                 // the links fill it in, and check it
  std::optional<Newcomer> newcomer{};  // the callee, if it has no cluster yet
};

class PeerAuthenticator {
 public:
  virtual std::unique_ptr<TlsSession> begin_tls(int socket, TlsSession::Side side) = 0;
  // The node that a trusted certificate names, if it belongs to the cluster now.
  [[nodiscard]] virtual std::optional<NodeIdentity> find_member(const std::string& subject) const = 0;

  // The proof that one side of a TLS session has the bootstrap secret; empty if this node has none.
  virtual std::string bootstrap_proof(TlsSession::Side, const std::string& /*channel_binding*/) { return {}; }

  // Only an authenticator whose node accepts connections needs the rest.
  // A member reports that this node is no member any more.
  virtual void on_membership_revoked(const std::string& /*why*/) {}
  virtual CertificateResponse serve(const NodeIdentity& /*asker*/, const CertificateRequest&) {
    return {.refusal = "nobody serves here"};
  }
  // The response to a caller that has proved the bootstrap secret, if this node does not admit it now.
  virtual std::optional<CertificateResponse> defer_bootstrap(const CertificateRequest&) { return std::nullopt; }
  // A new node joins in two steps. This uses up its invitation, if it needs one, and returns how the controller is to register it.
  virtual Result<RegisterBroker, std::string> redeem(const CertificateRequest&) {
    return Failure(std::string("nobody serves here"));
  }
  virtual CertificateResponse admit(const CertificateRequest&, const ControllerResponse&) {
    return {.refusal = "nobody serves here"};
  }

 protected:
  ~PeerAuthenticator() = default;
};

}  // namespace ottla
