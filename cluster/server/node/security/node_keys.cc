#include "cluster/server/node/security/node_keys.h"

#include <algorithm>
#include <utility>

#include "cluster/server/node/security/members.h"
#include "core/foundation/model/limits/certificates.h"

namespace ottla {
namespace {

std::string_view last_word(std::string_view text) { return text.substr(text.rfind(' ') + 1); }

// The last CA of a file, with its key.
std::string last_authority(const std::string& text) {
  return text.substr(std::min(text.rfind(kCertificateBegin), text.size()));
}

}  // namespace

// Both names end in the same word. A node knows the new CA for clients by that.
Result<NewAuthorities, std::string> NewAuthorities::make(const std::string& random_word) {
  NewAuthorities made;
  OTTLA_TRY(made.for_nodes, make_ca("Ottla's authority for nodes " + random_word));
  OTTLA_TRY(made.for_clients, make_ca("Ottla's authority for clients " + random_word));
  return made;
}

Result<NodeKeys, std::string> NodeKeys::read(const SecretsDirectory& secrets) {
  using namespace secure_file;
  NodeKeys keys;
  for (const std::string_view file : {kNode, kNodeTruststore, kNodeCa, kClientTruststore, kClientCa, kRetiredSecret}) {
    if (!secrets.has(file)) continue;
    OTTLA_TRY(keys.files_[file], secrets.read(file));
  }
  if (const auto parsed = keys.parse(); !parsed.ok()) return Failure(secrets.path("") + ": " + parsed.error());
  return keys;
}

Result<NodeKeys, std::string> NodeKeys::with(Files changes) const {
  NodeKeys keys;
  keys.files_ = std::move(changes);
  keys.files_.insert(files_.begin(), files_.end());
  OTTLA_TRY_DONE(keys.parse());
  return keys;
}

Result<void, std::string> NodeKeys::parse() {
  if (!files_.contains(secure_file::kNode)) return {};
  const std::string& own = text(secure_file::kNode);
  const std::string& trusted = text(secure_file::kNodeTruststore);
  node_cas_ = read_certificates(trusted);
  client_cas_ = read_certificates(text(secure_file::kClientTruststore));
  if (node_cas_.empty()) return Failure(std::string(secure_file::kNodeTruststore) + " has no certificate");
  const auto info = read_certificate(own);
  const auto identity = info.ok() ? parse_identity(info->subject) : std::nullopt;
  if (!identity) return Failure(std::string(secure_file::kNode) + " has no node certificate");
  identity_ = *identity;
  identity_.certificate = info->fingerprint;
  identity_.authority = (info->issuer == node_cas_.back().subject ? node_cas_.back() : node_cas_.front()).fingerprint;
  certificate_ = info->pem;
  // The chain includes the CA, because an invited node knows only its fingerprint.
  OTTLA_TRY(server_, TlsServer::make({.certificates = certificate_ + trusted,
                                      .key = own,
                                      .enable_tls_1_2 = false,
                                      .trusted = trusted,
                                      .client_chain_size_max = limits::kPeerChainSizeMax}));
  OTTLA_TRY(client_, TlsClient::make({.trusted = trusted, .verify_hostname = false, .own = own}));
  return {};
}

const std::string& NodeKeys::text(std::string_view file) const {
  static const std::string none;
  const auto found = files_.find(file);
  return found == files_.end() ? none : found->second;
}

bool NodeKeys::holds_ca_keys() const {
  return !text(secure_file::kNodeCa).empty() && !text(secure_file::kClientCa).empty();
}

std::unique_ptr<TlsSession> NodeKeys::begin_tls(int socket, TlsSession::Side side) const {
  OTTLA_ASSERT(server_ != nullptr);
  return side == TlsSession::Side::server ? server_->accept(socket) : client_->connect(socket, "");
}

bool NodeKeys::trusts(const std::string& authority) const {
  return std::ranges::count(node_cas_, authority, &CertificateInfo::fingerprint) != 0;
}

bool NodeKeys::is_new(const CertificateInfo& client_ca) const {
  return last_word(client_ca.subject) == last_word(node_cas_.back().subject);
}

std::string NodeKeys::client_issuer() const { return client_cas_.empty() ? "" : client_cas_.front().subject; }

std::string NodeKeys::old_client_issuer() const {
  return client_cas_.size() < 2 ? "" : client_cas_[is_new(client_cas_.front()) ? 1 : 0].subject;
}

RotationStage NodeKeys::stage() const {
  using enum RotationStage;
  if (node_cas_.size() > 1) return own_authority() == newest_authority() ? uses_node_ca : trusts_node_ca;
  if (client_cas_.size() < 2) return none;
  return is_new(client_cas_.front()) ? uses_client_ca : awaits_clients;
}

bool NodeKeys::allows(const NodeIdentity& requester, CertificateRequest::What what) const {
  // The old CA for clients signs as long as the old CA for nodes is trusted, so a renewal gives a thief nothing new.
  if (what == CertificateRequest::What::renew || requester.authority == own_authority()) return true;
  return what == CertificateRequest::What::use_node_ca && requester.authority == newest_authority();
}

Result<NodeKeys::Files, std::string> NodeKeys::changes_for(const NodeIdentity& requester,
                                                           const CertificateRequest& step,
                                                           const std::string& node_key) const {
  using namespace secure_file;
  using What = CertificateRequest::What;
  if (!allows(requester, step.what))
    return Failure(std::string("it does not accept rotation steps from a certificate issued by the old CA"));
  // Otherwise a thief could swap the new CA for his own, just before this node gets the new keys.
  if (step.newest_authority != newest_authority())
    return Failure(std::string("it trusts a different new CA; is another `ottla ca rotate` running?"));
  const RotationStage now = stage();
  if (step.what == What::trust_node_ca && now <= RotationStage::trusts_node_ca) {
    OTTLA_TRY(const CertificateInfo added, read_certificate(step.nodes_authority));
    if (added.subject == node_cas_.front().subject) return Failure(std::string("the new CA has the old one's name"));
    return Files{{kNodeTruststore, node_cas_.front().pem + added.pem}};
  }
  if (step.what == What::use_node_ca && now == RotationStage::trusts_node_ca) {
    OTTLA_TRY(const CertificateInfo own, read_certificate(step.node_certificate));
    if (own.subject != "CN=" + name_of(identity_) || own.issuer != node_cas_.back().subject)
      return Failure(std::string("the certificate is not for this node, or not from the new CA"));
    return Files{{kNode, own.pem + node_key},
                 {kNodeCa, step.nodes_authority},
                 {kClientCa, step.clients_authority},
                 {kClientTruststore, step.clients_trust}};
  }
  if (step.what == What::drop_node_ca && now == RotationStage::uses_node_ca)
    return Files{{kNodeTruststore, node_cas_.back().pem}};
  // A voter may have fetched the keys from one that was a step behind. So both steps drop the old key.
  const std::string client_ca = last_authority(text(kClientCa));
  if (step.what == What::use_client_ca && now == RotationStage::awaits_clients)
    return Files{{kClientCa, client_ca}, {kClientTruststore, client_cas_.back().pem + client_cas_.front().pem}};
  if (step.what == What::use_client_ca && now == RotationStage::uses_client_ca) return Files{{kClientCa, client_ca}};
  if (step.what == What::drop_client_ca && now == RotationStage::uses_client_ca)
    return Files{{kClientCa, client_ca}, {kClientTruststore, client_cas_.front().pem}};
  return Failure(std::string("it is at a different stage of the rotation"));
}

}  // namespace ottla
