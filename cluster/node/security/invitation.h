// How a node comes to a secure cluster. Somebody who can read the files of one of its nodes asks for an invitation, and
// takes its token to the new machine:
//
//   ottla-ID-EPOCH-FINGERPRINT-SECRET
//
// The fingerprint is that of the authority for nodes, and id and epoch name the controller's certificate. So the new
// node tells the secret to that controller and to nobody else. It makes its own keys, and gets certificates for them.
//
// Both functions block, and run a loop of their own. Errors are sentences for people.
#pragma once

#include <string>

#include "cluster/node/security/secure_files.h"

namespace ottla {

struct Invitation {
  std::string token;
  std::string address;  // of the controller, where the token is taken
};
// Asks the node that runs with this folder.
Result<Invitation, std::string> invite(const SecureFolder& folder, Entropy& entropy);

// Makes the folder of a new node. The cluster knows the node by `incarnation` then.
Result<void, std::string> accept_invitation(const std::string& token, const SettingValues& node,
                                            const SecureFiles& files, const Incarnation& incarnation);

}  // namespace ottla
