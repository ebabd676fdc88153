// Leads the nodes of a secure cluster through a rotation of both CAs (node_keys.h), from a program that can read the
// files of one of them. It calls each node at its registered address, so no node gets a new key by asking for it.
//
// The state is in the nodes' files, so any later run continues a rotation. The controller has no part in it. A step
// begins only when all members have responded, and have taken the step before. So none is ever locked out.
//
// All calls block. Errors are messages for the user.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/server/node/security/node_keys.h"
#include "core/foundation/base/entropy.h"

namespace ottla {

class CaRotation {
 public:
  struct Member : RotationState::Member {
    std::string problem{};  // why it has not described its state; empty: the rest is valid
    // The identity in the certificate that the node responded with.
    NodeIdentity identity{};
    RotationState state{};
  };
  using Members = std::vector<Member>;

  // If `fingerprints` has any, only the nodes that present these certificates get new ones. Both references outlive
  // this object. Unless it `continues` a rotation, it accepts no new CAs but those that it has made itself.
  CaRotation(const SecretsDirectory& secrets, Entropy& entropy, std::vector<std::string> fingerprints,
             bool continues = false)
      : secrets_(secrets), entropy_(entropy), fingerprints_(std::move(fingerprints)), continues_(continues) {}

  // Asks all members for their state. The voters come first.
  [[nodiscard]] Result<Members, std::string> survey() const;

  // These two take one step on the members of a fresh survey, and return what has been done. They return nothing if no
  // step is left. After an error they can be called again.
  using Progress = Result<std::optional<std::string>, std::string>;
  // Replaces the CA for nodes, and makes the new CA for clients. It begins a rotation if none is in progress.
  Progress replace_node_ca(const Members& members);
  // Locks out the clients that do not trust the new CA.
  Progress replace_client_ca(const Members& members) const;

 private:
  [[nodiscard]] Result<CertificateResponse, std::string> call(Member& member, const CertificateRequest& request) const;
  [[nodiscard]] Result<void, std::string> take_step(Member member, CertificateRequest step) const;
  [[nodiscard]] Result<void, std::string> take_step_on_all(const Members& members, CertificateRequest::What step,
                                                           RotationStage before) const;
  Result<void, std::string> trust_new_ca(const Members& members, const NodeKeys& own);
  Result<void, std::string> issue_certificates(const Members& members, const NodeKeys& own);

  const SecretsDirectory& secrets_;
  Entropy& entropy_;
  std::vector<std::string> fingerprints_;
  bool continues_;
  // The new CAs, as a voter's files will have them. Only this object has their keys until the first voter gets them.
  std::string authority_;  // the fingerprint of the one for nodes
  NewAuthorities keys_;
};

}  // namespace ottla
