#include "cluster/server/node/security/node_client.h"

#include "cluster/server/node/security/members.h"
#include "cluster/transport/rpc/links.h"

namespace ottla {

Result<std::shared_ptr<TlsClient>, std::string> NodeClient::tls_of(const SecretsDirectory& secrets) {
  OTTLA_TRY(const std::string own, secrets.read(secure_file::kNode));
  OTTLA_TRY(const std::string trusted, secrets.read(secure_file::kNodeTruststore));
  return TlsClient::make({.trusted = trusted, .verify_hostname = false, .own = own});
}

Result<CertificateResponse, std::string> NodeClient::send(const std::string& address,
                                                          const CertificateRequest& request) {
  std::optional<Result<CertificateResponse, std::string>> response;
  Loop loop;
  JobThreads threads(1);
  const auto links = Links::make(loop, threads, *this);
  links->set_authenticator(*this);
  links->send_certificate_request(address, request, [&](const auto& received) { response.emplace(received); });
  if (!response) loop.run_until([&] { return response.has_value(); });
  if (!response->ok()) return Failure(address + ": " + response->error());
  return std::move(*response);
}

std::optional<NodeIdentity> NodeClient::find_member(const std::string& subject) const {
  auto identity = parse_identity(subject);
  if (identity && wanted_ && (identity->id != wanted_->id || identity->admitted != wanted_->admitted))
    return std::nullopt;
  return identity;
}

bool NodeClient::accepts(const NodeIdentity& node) {
  callee_ = node;
  return !wanted_ || wanted_->certificate.empty() || wanted_->certificate == node.certificate;
}

}  // namespace ottla
