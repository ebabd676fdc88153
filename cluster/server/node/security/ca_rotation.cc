#include "cluster/server/node/security/ca_rotation.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "cluster/server/node/security/client_config_file.h"
#include "cluster/server/node/security/members.h"
#include "cluster/server/node/security/node_client.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

using What = CertificateRequest::What;
using enum RotationStage;

constexpr Duration kStepTimeMax = Duration::from_s(3);  // in which a node writes its files, or else is reported
constexpr std::chrono::milliseconds kStepPollInterval(20);

auto held_up_by(const CaRotation::Member& member, const std::string& why) {
  return Failure("node " + std::to_string(member.id.value()) + " holds up the rotation: " + why);
}

const CaRotation::Member* find_in_stages(const CaRotation::Members& members, RotationStage first, RotationStage last) {
  for (const CaRotation::Member& member : members) {
    if (member.state.stage >= first && member.state.stage <= last) return &member;
  }
  return nullptr;
}

// The controller is one of them. So if all know the same members, none that has a certificate is missing.
Result<void, std::string> check_all_respond(const CaRotation::Members& members) {
  for (const CaRotation::Member& member : members) {
    if (!member.problem.empty()) return held_up_by(member, member.problem);
  }
  for (const CaRotation::Member& member : members) {
    const auto is_known = [&](const RotationState::Member& one) {
      return std::ranges::count(member.state.members, one) != 0;
    };
    if (member.state.members.size() != members.size() || !std::ranges::all_of(members, is_known))
      return held_up_by(member, "it disagrees with this node about the cluster's members");
  }
  return {};
}

}  // namespace

// A step may change the files of this machine's node, so they are read for each request.
Result<CertificateResponse, std::string> CaRotation::call(Member& member, const CertificateRequest& request) const {
  OTTLA_TRY(auto tls, NodeClient::tls_of(secrets_));
  NodeIdentity wanted{.cluster = {}, .id = member.id, .admitted = member.admitted};
  // A step goes to the very certificate that has described its state.
  if (request.what != What::describe_rotation) wanted.certificate = member.identity.certificate;
  NodeClient client(std::move(tls), member.id == kNoBroker ? std::nullopt : std::optional(wanted));
  OTTLA_TRY(CertificateResponse response, client.send(member.address, request));
  if (!response.refusal.empty()) return Failure(response.refusal);
  member.identity = client.callee();
  return response;
}

Result<CaRotation::Members, std::string> CaRotation::survey() const {
  Member own;
  OTTLA_TRY(own.address, secrets_.read(secure_file::kAddress));
  const auto view = call(own, {.what = What::describe_rotation});
  if (!view.ok()) return Failure("the node in this directory did not report its state: " + view.error());
  Members members;
  for (const bool votes : {true, false}) {
    for (const RotationState::Member& known : view->rotation.members) {
      if (known.votes != votes) continue;
      Member& member = members.emplace_back(Member{known});
      auto response = call(member, {.what = What::describe_rotation});
      if (response.ok()) member.state = std::move(response->rotation);
      if (!response.ok()) member.problem = response.error();
    }
  }
  return members;
}

// A node describes its state again when the step is durable.
Result<void, std::string> CaRotation::take_step(Member member, CertificateRequest step) const {
  step.newest_authority = member.state.newest_authority;
  if (const auto begun = call(member, step); !begun.ok()) return held_up_by(member, begun.error());
  for (const Instant deadline = monotonic_now() + kStepTimeMax;;) {
    std::this_thread::sleep_for(kStepPollInterval);
    const auto done = call(member, {.what = What::describe_rotation});
    if (done.ok() && done->rotation.stage != renews) return {};
    if (monotonic_now() >= deadline)
      return held_up_by(member, done.ok() ? "it presents the old certificate to clients; see its log" : done.error());
  }
}

Result<void, std::string> CaRotation::take_step_on_all(const Members& members, What step, RotationStage before) const {
  for (const Member& member : members) {
    if (member.state.stage == before) OTTLA_TRY_DONE(take_step(member, {.what = step}));
  }
  return {};
}

// Each attempt has new CAs, and begins with the same node as issue_certificates(). So of two runs at once, only one gets
// beyond that node.
Result<void, std::string> CaRotation::trust_new_ca(const Members& members, const NodeKeys& own) {
  if (!own.holds_ca_keys()) return Failure(std::string("this node lacks the CA keys; run the command on a voter"));
  OTTLA_TRY(NewAuthorities made, NewAuthorities::make(make_password(entropy_).substr(0, 8)));
  OTTLA_TRY(const CertificateInfo info, read_certificate(made.for_nodes));
  for (const Member& member : members)
    OTTLA_TRY_DONE(take_step(member, {.what = What::trust_node_ca, .nodes_authority = info.pem}));
  authority_ = info.fingerprint;
  keys_ = {made.for_nodes, own.text(secure_file::kClientCa) + made.for_clients};
  return {};
}

Result<void, std::string> CaRotation::issue_certificates(const Members& members, const NodeKeys& own) {
  const Member* ahead = find_in_stages(members, uses_node_ca, uses_node_ca);
  if (ahead != nullptr && ahead->state.newest_authority != authority_) {
    if (own.stage() != uses_node_ca || !own.holds_ca_keys()) {
      return Failure("this node lacks the keys of the new CAs; run the command on node " +
                     std::to_string(ahead->id.value()));
    }
    authority_ = own.own_authority();
    keys_ = {own.text(secure_file::kNodeCa), own.text(secure_file::kClientCa)};
  }
  for (const Member& member : members) {
    if (member.state.newest_authority != authority_) return held_up_by(member, "it does not trust the new CA");
    if (member.state.stage != trusts_node_ca) continue;
    CertificateRequest step{.what = What::use_node_ca};
    OTTLA_TRY(step.node_certificate,
              issue_node_certificate(keys_.for_nodes, member.state.node_key, name_of(member.identity)));
    for (const CertificateInfo& each : read_certificates(keys_.for_clients)) step.clients_trust += each.pem;
    if (member.votes) step.nodes_authority = keys_.for_nodes;
    if (member.votes) step.clients_authority = keys_.for_clients;
    OTTLA_TRY_DONE(take_step(member, std::move(step)));
  }
  return {};
}

CaRotation::Progress CaRotation::replace_node_ca(const Members& members) {
  OTTLA_TRY_DONE(check_all_respond(members));
  OTTLA_TRY(const NodeKeys own, NodeKeys::read(secrets_));
  // A thief can take steps between ours, with CAs of his own.
  if (!continues_ && own.stage() >= uses_node_ca && own.newest_authority() != authority_)
    return Failure(
        std::string("this node received new CAs from elsewhere, such as a second `ottla ca rotate`. If keys were "
                    "stolen, finish that rotation and start another"));
  // A thief can claim any stage. So this node's files and the members' certificates have to confirm it.
  const Member* ahead = find_in_stages(members, awaits_clients, uses_client_ca);
  if (ahead != nullptr && own.stage() == none)
    return held_up_by(*ahead, "it is in the last steps of a rotation; use --finish");
  if (own.stage() >= awaits_clients && find_in_stages(members, trusts_node_ca, uses_node_ca) == nullptr)
    return Progress(std::nullopt);
  if (find_in_stages(members, none, trusts_node_ca) == nullptr) {
    for (const Member& member : members) {
      if (member.identity.authority != own.newest_authority())
        return held_up_by(member, "it does not present a certificate from the new CA");
    }
    OTTLA_TRY_DONE(take_step_on_all(members, What::drop_node_ca, uses_node_ca));
    return Progress("All nodes have dropped the old CA for nodes.");
  }
  for (const Member& member : members) {
    const auto is_presented = [&](const std::string& named) { return member.identity.certificate.starts_with(named); };
    if (member.state.stage <= trusts_node_ca && !fingerprints_.empty() &&
        std::ranges::none_of(fingerprints_, is_presented))
      return held_up_by(member, member.address + " presents a certificate that --only does not name");
  }
  const auto trusts_it = [&](const Member& member) { return member.state.newest_authority == authority_; };
  if (find_in_stages(members, uses_node_ca, uses_client_ca) == nullptr && !std::ranges::all_of(members, trusts_it)) {
    OTTLA_TRY_DONE(trust_new_ca(members, own));
    return Progress("All nodes trust a new CA for nodes.");
  }
  OTTLA_TRY_DONE(issue_certificates(members, own));
  return Progress("All nodes have a certificate from the new CA for nodes.");
}

CaRotation::Progress CaRotation::replace_client_ca(const Members& members) const {
  OTTLA_TRY_DONE(check_all_respond(members));
  if (const Member* behind = find_in_stages(members, trusts_node_ca, uses_node_ca))
    return held_up_by(*behind, "it still trusts the old CA for nodes; run without --finish first");
  if (find_in_stages(members, awaits_clients, renews) != nullptr) {
    OTTLA_TRY_DONE(take_step_on_all(members, What::use_client_ca, awaits_clients));
    OTTLA_TRY_DONE(take_step_on_all(members, What::use_client_ca, renews));
    return Progress("All nodes use the new CA for clients.");
  }
  if (find_in_stages(members, uses_client_ca, uses_client_ca) == nullptr) return Progress(std::nullopt);
  OTTLA_TRY_DONE(take_step_on_all(members, What::drop_client_ca, uses_client_ca));
  return Progress("All nodes have dropped the old CA for clients.");
}

}  // namespace ottla
