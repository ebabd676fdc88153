// What the links of a secure cluster need: TLS in which both ends show a node's certificate, and an authenticator that
// decides which certificates are valid. peer.capnp has the protocol, and cluster/server/node/security/node_authenticator.h the
// authenticator of a running node.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/transport/net/tls.h"
#include "core/broker/peers/peer_message.h"

namespace ottla {

// What a node's certificate says.
struct NodeIdentity {
  std::string cluster;
  BrokerId id = kNoBroker;
  int64_t admitted = 0;  // as in BrokerImage
  // The links fill in the fingerprints of the certificate, and of the CA that has signed it.
  std::string certificate{};
  std::string authority{};

  friend bool operator==(const NodeIdentity&, const NodeIdentity&) = default;
};

// A request about certificates, which needs no link. Keys are public ones, in PEM.
struct CertificateRequest {
  enum class What : uint8_t {
    invite,
    join,
    renew,
    fetch_authorities,
    bootstrap,
    describe_rotation,
    // The steps of a rotation, in their order:
    trust_node_ca,
    use_node_ca,
    drop_node_ca,
    use_client_ca,
    drop_client_ca,
  };
  What what = What::invite;
  // The secret of an invitation, or its hash in an `invite` request. For `bootstrap`, the links fill in the proof.
  std::string secret{};
  // To join, and for bootstrap:
  BrokerId id = kNoBroker;  // kNoBroker: any free one
  Incarnation incarnation{};
  std::string address{};
  std::string node_key{};
  // To join or to renew:
  std::string server_key{};
  std::vector<std::string> names{};
  // For a step of a rotation:
  std::string newest_authority{};  // as in RotationState. The step is refused if it has changed
  std::string node_certificate{};
  std::string nodes_authority{};
  std::string clients_authority{};
  std::string clients_trust{};
};

// How far a node has come in a rotation of the CAs (cluster/server/node/security/node_keys.h).
enum class RotationStage : uint8_t { none, trusts_node_ca, uses_node_ca, awaits_clients, renews, uses_client_ca };

struct RotationState {
  struct Member {
    BrokerId id = kNoBroker;
    int64_t admitted = 0;
    std::string address;
    bool votes = false;

    friend bool operator==(const Member&, const Member&) = default;
  };
  RotationStage stage = RotationStage::none;
  std::string newest_authority{};  // the fingerprint of the last CA for nodes that it trusts
  std::string node_key{};          // a new public key, in the stage trusts_node_ca
  std::vector<Member> members{};
  std::vector<std::string> old_clients{};     // addresses whose open connections have got a certificate of the old CA
  std::vector<std::string> failed_clients{};  // addresses whose handshakes have failed lately
  bool has_retired_secret = false;            // its bootstrap secret is older than the last rotation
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
  RotationState rotation{};            // to describe_rotation
  std::string retired_secret{};  // to a new node: the fingerprint of the bootstrap secret that admits nobody any more
};

class PeerAuthenticator {
 public:
  virtual std::unique_ptr<TlsSession> begin_tls(int socket, TlsSession::Side side) = 0;
  // The node that a trusted certificate names, if it belongs to the cluster now.
  [[nodiscard]] virtual std::optional<NodeIdentity> find_member(const std::string& subject) const = 0;

  // Whether a connection to this member may begin, or go on. If not, it is closed without a response.
  [[nodiscard]] virtual bool accepts(const NodeIdentity&) { return true; }

  // The proof that one side of a TLS session has the bootstrap secret; empty if this node has none.
  virtual std::string bootstrap_proof(TlsSession::Side, const std::string& /*channel_binding*/) { return {}; }

  // Only an authenticator whose node accepts connections needs the rest.
  // The fingerprint of the CA by which this node admits others.
  [[nodiscard]] virtual std::string own_authority() const { return {}; }
  // A member reports that this node is no member any more.
  virtual void on_membership_revoked(const std::string& /*why*/) {}
  virtual CertificateResponse serve(const NodeIdentity& /*asker*/, const CertificateRequest&) {
    return {.refusal = "this node does not serve such requests"};
  }
  // The response to a caller that has proved the bootstrap secret, if this node does not admit it now.
  virtual std::optional<CertificateResponse> defer_bootstrap(const CertificateRequest&) { return std::nullopt; }
  // A new node joins in two steps. This uses up its invitation, if it needs one, and returns how the controller is to register it.
  virtual Result<RegisterBroker, std::string> redeem(const CertificateRequest&) {
    return Failure(std::string("this node does not serve such requests"));
  }
  virtual CertificateResponse admit(const CertificateRequest&, const ControllerResponse&) {
    return {.refusal = "this node does not serve such requests"};
  }

 protected:
  ~PeerAuthenticator() = default;
};

}  // namespace ottla
