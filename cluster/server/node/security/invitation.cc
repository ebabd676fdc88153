#include "cluster/server/node/security/invitation.h"

#include <algorithm>
#include <sstream>

#include "cluster/server/node/config/ports.h"
#include "cluster/server/node/security/client_config_file.h"
#include "cluster/server/node/security/node_authenticator.h"
#include "cluster/server/node/security/node_client.h"
#include "cluster/transport/net/certificates.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {
namespace {

struct Token {
  NodeIdentity controller;  // only its id and epoch count: the cluster has its own CA
  std::string fingerprint;
  std::string secret;

  [[nodiscard]] std::string text() const {
    return "ottla-" + std::to_string(controller.id.value()) + "-" + std::to_string(controller.admitted) + "-" +
           fingerprint + "-" + secret;
  }
};

Result<Token, std::string> read_token(std::string text) {
  std::ranges::replace(text, '-', ' ');
  Token token;
  std::string first;
  int32_t id = -1;
  std::istringstream(text) >> first >> id >> token.controller.admitted >> token.fingerprint >> token.secret;
  token.controller.id = BrokerId(id);
  if (first == "ottla" && !token.secret.empty()) return token;
  return Failure(
      std::string("the token is incomplete; copy everything that `ottla invite` printed, starting at ottla-"));
}

Result<CertificateResponse, std::string> redeem_token(const Token& token, const std::vector<std::string>& addresses,
                                                      const CertificateRequest& request) {
  OTTLA_TRY(auto tls, TlsClient::make({.verify_hostname = false, .pinned = token.fingerprint}));
  NodeClient client(std::move(tls), token.controller);
  std::string errors;
  for (const std::string& address : addresses) {
    auto response = client.send(address, request);
    if (response.ok() && response->refusal.empty()) return response;
    if (response.ok())
      return Failure("cannot join: " + response->refusal + " (`ottla invite` creates a new invitation)");
    errors += response.error() + "; ";
  }
  return Failure("cannot join: " + errors + "the token is for node " + std::to_string(token.controller.id.value()) +
                 " of its cluster, at the address that `ottla invite` printed");
}

}  // namespace

Result<Invitation, std::string> invite(const SecretsDirectory& secrets, Entropy& entropy) {
  OTTLA_TRY(const std::string address, secrets.read(secure_file::kAddress));
  OTTLA_TRY(auto tls, NodeClient::tls_of(secrets));
  NodeClient client(std::move(tls), std::nullopt);
  const std::string secret = make_password(entropy);
  const CertificateRequest request{.what = CertificateRequest::What::invite, .secret = hash_of_invitation(secret)};
  auto response = client.send(address, request);
  if (response.ok() && !response->refusal.empty() && !response->controller.empty())
    response = client.send(response->controller, request);
  if (!response.ok()) return Failure("is the node running? " + response.error());
  if (!response->refusal.empty()) return Failure(response->refusal);
  const Token token{client.callee(), client.callee().authority, secret};
  return Invitation{token.text(), response->controller};
}

Result<JoinRequest, std::string> JoinRequest::make(const SettingValues& node, const SecuritySetup& files,
                                                   const Incarnation& incarnation) {
  JoinRequest join;
  OTTLA_TRY(join.for_links, make_key_pair());
  OTTLA_TRY(join.for_clients, make_key_pair());
  const Endpoint endpoint = client_endpoints(node).front();
  join.port = endpoint.port;
  join.request = {.what = CertificateRequest::What::join,
                  .id = configured_node_id(node),
                  .incarnation = incarnation,
                  .address = address_text(endpoint.advertised_host.empty() ? machine_name() : endpoint.advertised_host,
                                          endpoint.advertised_port),
                  .node_key = join.for_links.public_key,
                  .server_key = join.for_clients.public_key,
                  .names = files.names()};
  return join;
}

Result<void, std::string> JoinRequest::store(const CertificateResponse& response, const SecuritySetup& files) const {
  SecretsDirectory::Files all{
      {secure_file::kInvited, std::to_string(port)},
      {secure_file::kNode, response.node_certificate + for_links.private_key},
      {secure_file::kNodeTruststore, response.nodes_authority},
      {secure_file::kServerKeystore, files.server_file(response.server_certificate, for_clients.private_key)},
      {secure_file::kClientTruststore, response.clients_authority},
      {secure_file::kSaslSecret, response.sasl_secret}};
  if (!response.retired_secret.empty()) all[secure_file::kRetiredSecret] = response.retired_secret;
  return files.secrets().make(all);
}

Result<void, std::string> accept_invitation(const std::string& text, const SettingValues& node,
                                            const SecuritySetup& files, const Incarnation& incarnation) {
  OTTLA_TRY(const Token token, read_token(text));
  OTTLA_TRY(JoinRequest join, JoinRequest::make(node, files, incarnation));
  join.request.secret = token.secret;
  OTTLA_TRY(const CertificateResponse response, redeem_token(token, join_addresses(node), join.request));
  return join.store(response, files);
}

}  // namespace ottla
