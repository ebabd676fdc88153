// How a node joins a secure cluster. An operator who can read the files of one of its nodes requests an invitation, and
// takes its token to the new machine:
//
//   ottla-ID-EPOCH-FINGERPRINT-SECRET
//
// The fingerprint is that of the CA for nodes, and id and epoch name the controller's certificate. So the new
// node sends the secret only to that controller. It generates its own keys, and gets certificates for them.
//
// invite() and accept_invitation() block, and run a loop of their own. Errors are messages for the user.
#pragma once

#include <string>

#include "cluster/server/node/security/security_setup.h"
#include "cluster/transport/net/certificates.h"

namespace ottla {

struct Invitation {
  std::string token;
  // The address of the controller, where the token is redeemed.
  std::string address;
};
// Requests an invitation from the node that runs with this secrets directory.
Result<Invitation, std::string> invite(const SecretsDirectory& secrets, Entropy& entropy);

// A new node's keys, and its request for certificates for them.
struct JoinRequest {
  static Result<JoinRequest, std::string> make(const SettingValues& node, const SecuritySetup& files,
                                               const Incarnation& incarnation);
  // Makes the node's secrets directory.
  [[nodiscard]] Result<void, std::string> store(const CertificateResponse& response, const SecuritySetup& files) const;

  KeyPair for_links;
  KeyPair for_clients;
  uint16_t port = 0;
  CertificateRequest request;
};

// Makes the secrets directory of a new node. The cluster knows the node by `incarnation` then.
Result<void, std::string> accept_invitation(const std::string& token, const SettingValues& node,
                                            const SecuritySetup& files, const Incarnation& incarnation);

}  // namespace ottla
