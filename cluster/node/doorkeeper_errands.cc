// What a node of a secure cluster does for others: invitations, and certificates.
#include "cluster/net/certificates.h"
#include "cluster/node/security/node_authenticator.h"
#include "core/base/hex.h"
#include "core/base/sha2.h"
#include "core/model/limits.h"
#include "core/model/settings/rules.h"
#include "core/os/posix_clock.h"

namespace ottla {

std::string hash_of_invitation(const std::string& secret) {
  const Digest hash = sha2(Sha2::sha256, BytesView::of(secret));
  return hex_encode(hash.view());
}

CertificateResponse NodeAuthenticator::serve(const NodeIdentity& asker, const CertificateRequest& errand) {
  if (node_ == nullptr || !node_->ready()) return {.refusal = "the node is starting or stopping; try again"};
  const BrokerId controller = node_->broker().quorum().leader;
  if (errand.what == CertificateRequest::What::invite && controller != self_.id) {
    return {.refusal = "the cluster has no controller at the moment; try again",
            .controller = node_->address_of(controller)};
  }
  if (!has_authorities())
    return {.refusal = "node " + std::to_string(self_.id.value()) +
                       " does not have the keys of the authorities yet; try again"};
  if (errand.what == CertificateRequest::What::invite) return invite(asker, errand.secret);
  if (errand.what == CertificateRequest::What::renew) {
    const auto made = issue_server_certificate(clients_authority_, errand.server_key, errand.names, kServerCertificateDays);
    return made.ok() ? CertificateResponse{.server_certificate = *made} : CertificateResponse{.refusal = made.error()};
  }
  if (!votes(asker.id)) return {.refusal = "only a voter gets the keys of the authorities"};
  sink_.info("gave the keys of the authorities to a voter", {{"node", asker.id.value()}});
  return {.nodes_authority = nodes_authority_, .clients_authority = clients_authority_};
}

CertificateResponse NodeAuthenticator::invite(const NodeIdentity& asker, const std::string& hash) {
  const Instant now = monotonic_now();
  std::erase_if(invitations_, [&](const auto& each) { return each.second.ends <= now; });
  if (invitations_.size() >= limits::kInvitationsMax)
    return {.refusal = "too many invitations are open; each ends after 30 minutes"};
  invitations_[hash] = {asker, now + kInvitationTime};
  sink_.info("invites a node", {{"asked_by", asker.id.value()}});
  return {.controller = node_->address_of(self_.id), .node_certificate = certificate_};
}

Result<RegisterBroker, std::string> NodeAuthenticator::redeem(const CertificateRequest& errand) {
  const auto invitation = invitations_.extract(hash_of_invitation(errand.secret));
  // A node that was removed must not come back by an invitation that it has made before.
  if (!invitation || invitation.mapped().ends <= monotonic_now() || !members_.has(invitation.mapped().host)) {
    if (refused_invitations_.may_log(monotonic_now()))
      sink_.warn("refused a node whose invitation is not valid", {{"untold", refused_invitations_.take_suppressed_count()}});
    return Failure(std::string(
        "the invitation was used already, is older than 30 minutes, or ended with a restart of the controller"));
  }
  const auto address = read_endpoint(errand.address);
  if (!address) return Failure(std::string("the new node has no address"));
  if (errand.id == self_.id)
    return Failure("node " + std::to_string(self_.id.value()) + " runs, so node.id must be another one");
  // The broker registers again when it has started, with its real listeners and directories.
  return RegisterBroker{.id = errand.id,
                        .incarnation = errand.incarnation,
                        .rack = {},
                        .listeners = {{.name = "SASL_SSL", .host = std::string(address->host), .port = address->port}},
                        .directories = {},
                        .features = {},
                        .is_invited = true};
}

CertificateResponse NodeAuthenticator::admit(const CertificateRequest& errand, const ControllerResponse& response) {
  const auto* registered = std::get_if<BrokerRegistered>(&response.what);
  if (registered == nullptr) return {.refusal = "the controller says: " + response.message};
  const auto answer = certify(errand, {self_.cluster, registered->id, registered->epoch});
  if (!answer.ok()) return {.refusal = answer.error()};
  sink_.info("admitted a node", {{"node", registered->id.value()}, {"address", errand.address}});
  return *answer;
}

Result<CertificateResponse, std::string> NodeAuthenticator::certify(const CertificateRequest& errand, const NodeIdentity& pass) const {
  OTTLA_TRY(const CertificateInfo of_nodes, read_certificate(nodes_authority_));
  OTTLA_TRY(const CertificateInfo of_clients, read_certificate(clients_authority_));
  CertificateResponse answer{
      .nodes_authority = of_nodes.pem, .clients_authority = of_clients.pem, .login_secret = files_.login_secret()};
  OTTLA_TRY(answer.node_certificate, issue_node_certificate(nodes_authority_, errand.node_key, name_of(pass)));
  OTTLA_TRY(answer.server_certificate,
            issue_server_certificate(clients_authority_, errand.server_key, errand.names, kServerCertificateDays));
  return answer;
}

}  // namespace ottla
