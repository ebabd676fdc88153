#include "cluster/node/security/invitation.h"

#include <algorithm>
#include <sstream>

#include "cluster/net/certificates.h"
#include "cluster/node/security/node_authenticator.h"
#include "cluster/node/security/client_config_file.h"
#include "cluster/node/config/ports.h"
#include "core/model/settings_handles.h"

namespace ottla {
namespace {

struct Token {
  NodeIdentity controller;  // without its cluster, which has an authority of its own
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
  return Failure(std::string("the token is not complete; expects all that `ottla invite` has printed, from ottla- on"));
}

// Calls nodes, and is none itself.
class Visitor final : PeerAuthenticator, LogSink {
 public:
  Visitor(std::shared_ptr<TlsClient> tls, std::optional<NodeIdentity> wanted)
      : tls_(std::move(tls)), wanted_(std::move(wanted)) {}

  Result<CertificateResponse, std::string> ask(const std::string& address, const CertificateRequest& errand) {
    std::optional<Result<CertificateResponse, std::string>> answer;
    Loop loop;
    JobThreads threads(1);
    const auto links = Links::make(loop, threads, *this);
    links->set_authenticator(*this);
    links->send_certificate_request(address, errand, [&](const auto& heard) { answer.emplace(heard); });
    if (!answer) loop.run_until([&] { return answer.has_value(); });
    if (!answer->ok()) return Failure(address + ": " + answer->error());
    return std::move(*answer);
  }

 private:
  std::unique_ptr<TlsSession> begin_tls(int socket, TlsSession::Side) override { return tls_->connect(socket, ""); }
  [[nodiscard]] std::optional<NodeIdentity> find_member(const std::string& subject) const override {
    auto pass = read_pass(subject);
    if (pass && wanted_ && (pass->id != wanted_->id || pass->admitted != wanted_->admitted)) return std::nullopt;
    return pass;
  }
  void write(LogLevel, std::string_view, std::span<const LogField>) override {}  // the answer says all
  [[nodiscard]] bool wants(LogLevel) const override { return false; }

  std::shared_ptr<TlsClient> tls_;
  std::optional<NodeIdentity> wanted_;
};

Result<CertificateResponse, std::string> bring_token(const Token& token, const std::vector<std::string>& addresses,
                                              const CertificateRequest& errand) {
  OTTLA_TRY(auto tls, TlsClient::make({.checks_name = false, .pinned = token.fingerprint}));
  Visitor visitor(std::move(tls), token.controller);
  std::string troubles;
  for (const std::string& address : addresses) {
    auto answer = visitor.ask(address, errand);
    if (answer.ok() && answer->refusal.empty()) return answer;
    if (answer.ok()) return Failure("cannot join: " + answer->refusal + " (`ottla invite` makes a new invitation)");
    troubles += answer.error() + "; ";
  }
  return Failure("cannot join: " + troubles + "the token is for node " + std::to_string(token.controller.id.value()) +
                 " of its cluster, at the address that `ottla invite` has printed");
}

}  // namespace

Result<Invitation, std::string> invite(const SecureFolder& folder, Entropy& entropy) {
  OTTLA_TRY(const std::string own, folder.read(secure_file::kNode));
  OTTLA_TRY(const std::string trusted, folder.read(secure_file::kNodesTrust));
  OTTLA_TRY(const std::string address, folder.read(secure_file::kAddress));
  OTTLA_TRY(const CertificateInfo authority, read_certificate(trusted));
  OTTLA_TRY(auto tls, TlsClient::make({.trusted = trusted, .checks_name = false, .own = own}));
  Visitor visitor(std::move(tls), std::nullopt);
  const std::string secret = make_password(entropy);
  const CertificateRequest errand{.what = CertificateRequest::What::invite, .secret = hash_of_invitation(secret)};
  auto answer = visitor.ask(address, errand);
  if (answer.ok() && !answer->refusal.empty() && !answer->controller.empty())
    answer = visitor.ask(answer->controller, errand);
  if (!answer.ok()) return Failure("does the node run? " + answer.error());
  if (!answer->refusal.empty()) return Failure(answer->refusal);
  OTTLA_TRY(const CertificateInfo controller, read_certificate(answer->node_certificate));
  const Token token{read_pass(controller.subject).value_or(NodeIdentity()), authority.fingerprint, secret};
  return Invitation{token.text(), answer->controller};
}

Result<void, std::string> accept_invitation(const std::string& text, const SettingValues& node,
                                            const SecureFiles& files, const Incarnation& incarnation) {
  OTTLA_TRY(const Token token, read_token(text));
  OTTLA_TRY(const KeyPair for_links, make_key_pair());
  OTTLA_TRY(const KeyPair for_clients, make_key_pair());
  const Endpoint entrance = client_endpoints(node).front();
  const CertificateRequest errand{
      .what = CertificateRequest::What::join,
      .secret = token.secret,
      .id = chosen_id(node),
      .incarnation = incarnation,
      .address = address_text(entrance.advertised_host.empty() ? machine_name() : entrance.advertised_host,
                              entrance.advertised_port),
      .node_key = for_links.public_key,
      .server_key = for_clients.public_key,
      .names = files.names()};
  OTTLA_TRY(const CertificateResponse answer, bring_token(token, cluster_to_join(node), errand));
  return files.folder().make(
      {{secure_file::kInvited, std::to_string(entrance.port)},
       {secure_file::kNode, answer.node_certificate + for_links.private_key},
       {secure_file::kNodesTrust, answer.nodes_authority},
       {secure_file::kServer, files.server_file(answer.server_certificate, for_clients.private_key)},
       {secure_file::kTrust, answer.clients_authority},
       {secure_file::kLoginSecret, answer.login_secret}});
}

}  // namespace ottla
