#include <kj/debug.h>

#include "cluster/transport/rpc/convert.h"
#include "core/foundation/model/limits/certificates.h"
#include "core/foundation/model/limits/peers.h"

namespace ottla {
namespace {

void write_texts(const std::vector<std::string>& texts, capnp::List<capnp::Text>::Builder to) {
  for (unsigned i = 0; i < to.size(); ++i) to.set(i, texts[i]);
}

std::vector<std::string> read_texts(capnp::List<capnp::Text>::Reader from, size_t count_max) {
  KJ_REQUIRE(from.size() <= count_max);
  std::vector<std::string> texts;
  for (const auto text : from) texts.emplace_back(text.cStr());
  return texts;
}

void write_rotation(const RotationState& value, peer::RotationState::Builder to) {
  const auto& [stage, newest_authority, node_key, members, old_clients, failed_clients, has_retired_secret] = value;
  to.setStage(static_cast<uint8_t>(stage));
  to.setNewestAuthority(newest_authority);
  to.setNodeKey(node_key);
  auto list = to.initMembers(static_cast<unsigned>(members.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setId(members[i].id.value());
    list[i].setAdmitted(members[i].admitted);
    list[i].setAddress(members[i].address);
    list[i].setVotes(members[i].votes);
  }
  write_texts(old_clients, to.initOldClients(static_cast<unsigned>(old_clients.size())));
  write_texts(failed_clients, to.initFailedClients(static_cast<unsigned>(failed_clients.size())));
  to.setHasRetiredSecret(has_retired_secret);
}

RotationState read_rotation(peer::RotationState::Reader from) {
  const auto stage = static_cast<RotationStage>(from.getStage());
  KJ_REQUIRE(stage <= RotationStage::uses_client_ca && from.getMembers().size() <= limits::kPeersMax);
  RotationState value{.stage = stage,
                      .newest_authority = from.getNewestAuthority().cStr(),
                      .node_key = from.getNodeKey().cStr(),
                      .old_clients = read_texts(from.getOldClients(), limits::kListedClientsMax),
                      .failed_clients = read_texts(from.getFailedClients(), limits::kListedClientsMax),
                      .has_retired_secret = from.getHasRetiredSecret()};
  for (const auto each : from.getMembers())
    value.members.push_back({BrokerId(each.getId()), each.getAdmitted(), each.getAddress().cStr(), each.getVotes()});
  return value;
}

}  // namespace

void write(const CertificateRequest& value, peer::CertificateRequest::Builder to) {
  const auto& [what, secret, id, incarnation, address, node_key, server_key, names, newest_authority, node_certificate,
               nodes_authority, clients_authority, clients_trust] = value;
  to.setWhat(static_cast<peer::CertificateRequest::What>(what));
  to.setSecret(secret);
  write(PeerNode{.cluster = {}, .id = id, .incarnation = incarnation, .features = {}, .address = address},
        to.initNode());
  to.setNodeKey(node_key);
  to.setServerKey(server_key);
  write_texts(names, to.initNames(static_cast<unsigned>(names.size())));
  to.setNewestAuthority(newest_authority);
  to.setNodeCertificate(node_certificate);
  to.setNodesAuthority(nodes_authority);
  to.setClientsAuthority(clients_authority);
  to.setClientsTrust(clients_trust);
}

CertificateRequest read(peer::CertificateRequest::Reader from) {
  const auto node = read(from.getNode());
  KJ_REQUIRE(node.has_value() && from.getWhat() <= peer::CertificateRequest::What::DROP_CLIENT_CA);
  return {.what = static_cast<CertificateRequest::What>(from.getWhat()),
          .secret = from.getSecret().cStr(),
          .id = node->id,
          .incarnation = node->incarnation,
          .address = node->address,
          .node_key = from.getNodeKey().cStr(),
          .server_key = from.getServerKey().cStr(),
          .names = read_texts(from.getNames(), limits::kCertificateNamesMax),
          .newest_authority = from.getNewestAuthority().cStr(),
          .node_certificate = from.getNodeCertificate().cStr(),
          .nodes_authority = from.getNodesAuthority().cStr(),
          .clients_authority = from.getClientsAuthority().cStr(),
          .clients_trust = from.getClientsTrust().cStr()};
}

void write(const CertificateResponse& value, peer::CertificateResponse::Builder to) {
  const auto& [refusal, controller, node_certificate, server_certificate, nodes_authority, clients_authority,
               sasl_secret, proof, newcomer, rotation, retired_secret] = value;
  to.setRefusal(refusal);
  to.setController(controller);
  to.setNodeCertificate(node_certificate);
  to.setServerCertificate(server_certificate);
  to.setNodesAuthority(nodes_authority);
  to.setClientsAuthority(clients_authority);
  to.setSaslSecret(sasl_secret);
  to.setProof(proof);
  to.setRetiredSecret(retired_secret);
  if (!rotation.members.empty()) write_rotation(rotation, to.initRotation());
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
          .newcomer = node ? std::optional(CertificateResponse::Newcomer{node->id, node->incarnation}) : std::nullopt,
          .rotation = read_rotation(from.getRotation()),
          .retired_secret = from.getRetiredSecret().cStr()};
}

}  // namespace ottla
