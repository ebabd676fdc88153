// The certificates and keys of a secure node as a value, and the rules by which a rotation replaces both CAs.
//
//   step             stage afterwards   the node
//   trust_node_ca    trusts_node_ca     trusts the new CA for nodes, too
//   use_node_ca      uses_node_ca       has a new key and a certificate of that CA, and trust.pem has both CAs for
//                                       clients. A voter has the keys of both new CAs
//   drop_node_ca     awaits_clients     trusts only the new CA for nodes
//   use_client_ca    uses_client_ca     renews its server certificate with the new CA for clients
//   drop_client_ca   none               has nothing of the old CAs
//
// All nodes take a step before any takes the next one (ca_rotation.h). The files alone say which stage a node is in.
//
// A thief of the old CA for nodes can pass for any node until that CA is dropped. The rules give him nothing of the new
// CAs meanwhile. They do not keep him from disturbing the rotation.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/server/node/security/secrets_directory.h"
#include "cluster/transport/net/certificates.h"
#include "cluster/transport/rpc/peer_authenticator.h"

namespace ottla {

// The two CAs of a rotation, each with its key.
struct NewAuthorities {
  static Result<NewAuthorities, std::string> make(const std::string& random_word);
  std::string for_nodes;
  std::string for_clients;
};

class NodeKeys {
 public:
  using Files = SecretsDirectory::Files;
  // Errors are messages for the user.
  static Result<NodeKeys, std::string> read(const SecretsDirectory& secrets);
  // These keys with some files replaced. It fails if they do not fit together.
  [[nodiscard]] Result<NodeKeys, std::string> with(Files changes) const;

  // Returns the content of one of the files that secure_file lists, or an empty string if the node does not have it.
  [[nodiscard]] const std::string& text(std::string_view file) const;
  [[nodiscard]] bool holds_ca_keys() const;
  // Its id is kNoBroker until the node has a certificate. The calls below need one.
  [[nodiscard]] const NodeIdentity& identity() const { return identity_; }
  [[nodiscard]] const std::string& certificate() const { return certificate_; }
  [[nodiscard]] std::unique_ptr<TlsSession> begin_tls(int socket, TlsSession::Side side) const;

  // CAs for nodes go by their fingerprints, because a thief can give his own CA any name.
  [[nodiscard]] const std::string& own_authority() const { return identity_.authority; }
  [[nodiscard]] const std::string& newest_authority() const { return node_cas_.back().fingerprint; }
  [[nodiscard]] bool trusts(const std::string& authority) const;
  // The subject of the CA that is to sign the server certificate.
  [[nodiscard]] std::string client_issuer() const;
  // The subject of the CA for clients that a rotation replaces; empty outside of one.
  [[nodiscard]] std::string old_client_issuer() const;

  // It is never `renews`, because only the listeners know which certificate they present.
  [[nodiscard]] RotationStage stage() const;
  // Whether the CA of a member's certificate is good enough for this request.
  [[nodiscard]] bool allows(const NodeIdentity& requester, CertificateRequest::What what) const;
  // The files that a step changes, or why it is refused. `node_key` is the private key for the new certificate.
  [[nodiscard]] Result<Files, std::string> changes_for(const NodeIdentity& requester, const CertificateRequest& step,
                                                       const std::string& node_key) const;

 private:
  Result<void, std::string> parse();
  [[nodiscard]] bool is_new(const CertificateInfo& client_ca) const;

  Files files_;
  NodeIdentity identity_;
  std::string certificate_;                  // without its key
  std::vector<CertificateInfo> node_cas_;    // the old one first
  std::vector<CertificateInfo> client_cas_;  // the one that signs first
  std::shared_ptr<TlsServer> server_;
  std::shared_ptr<TlsClient> client_;
};

}  // namespace ottla
