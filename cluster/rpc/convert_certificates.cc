#include <kj/debug.h>

#include "cluster/rpc/convert.h"
#include "core/model/limits.h"

namespace ottla {

void write(const CertificateRequest& value, peer::CertificateRequest::Builder to) {
  const auto& [what, secret, id, incarnation, address, node_key, server_key, names] = value;
  to.setWhat(static_cast<peer::CertificateRequest::What>(what));
  to.setSecret(secret);
  write(PeerNode{.cluster = {}, .id = id, .incarnation = incarnation, .features = {}, .address = address},
        to.initNode());
  to.setNodeKey(node_key);
  to.setServerKey(server_key);
  auto list = to.initNames(static_cast<unsigned>(names.size()));
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, names[i]);
}

CertificateRequest read(peer::CertificateRequest::Reader from) {
  const auto node = read(from.getNode());
  KJ_REQUIRE(node.has_value() && from.getWhat() <= peer::CertificateRequest::What::BOOTSTRAP);
  KJ_REQUIRE(from.getNames().size() <= limits::kCertificateNamesMax);
  CertificateRequest value{.what = static_cast<CertificateRequest::What>(from.getWhat()),
                           .secret = from.getSecret().cStr(),
                           .id = node->id,
                           .incarnation = node->incarnation,
                           .address = node->address,
                           .node_key = from.getNodeKey().cStr(),
                           .server_key = from.getServerKey().cStr()};
  for (const auto name : from.getNames()) value.names.emplace_back(name.cStr());
  return value;
}

void write(const CertificateResponse& value, peer::CertificateResponse::Builder to) {
  const auto& [refusal, controller, node_certificate, server_certificate, nodes_authority, clients_authority,
               sasl_secret, proof, newcomer] = value;
  to.setRefusal(refusal);
  to.setController(controller);
  to.setNodeCertificate(node_certificate);
  to.setServerCertificate(server_certificate);
  to.setNodesAuthority(nodes_authority);
  to.setClientsAuthority(clients_authority);
  to.setSaslSecret(sasl_secret);
  to.setProof(proof);
  if (!newcomer.has_value()) return;
  write(
      PeerNode{.cluster = {}, .id = newcomer->id, .incarnation = newcomer->incarnation, .features = {}, .address = {}},
      to.initNewcomer());
}

CertificateResponse read(peer::CertificateResponse::Reader from) {
  const auto node = from.hasNewcomer() ? read(from.getNewcomer()) : std::nullopt;
  return {.refusal = from.getRefusal().cStr(),
          .controller = from.getController().cStr(),
          .node_certificate = from.getNodeCertificate().cStr(),
          .server_certificate = from.getServerCertificate().cStr(),
          .nodes_authority = from.getNodesAuthority().cStr(),
          .clients_authority = from.getClientsAuthority().cStr(),
          .sasl_secret = from.getSaslSecret().cStr(),
          .proof = from.getProof().cStr(),
          .newcomer = node ? std::optional(CertificateResponse::Newcomer{node->id, node->incarnation}) : std::nullopt};
}

}  // namespace ottla
