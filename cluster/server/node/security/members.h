// The nodes whose certificates are valid in a secure cluster. The metadata has them, but a starting node can read it
// only when it has links. So it keeps the last known members in a file. Otherwise a removed node could come back
// whenever another one starts.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/transport/rpc/peer_authenticator.h"

namespace ottla {

// The common name in a node's certificate, "node 2 since 17 of CLUSTER", and the identity in a subject with that name.
std::string name_of(const NodeIdentity& identity);
std::optional<NodeIdentity> parse_identity(const std::string& subject);

struct Members {
  Offset end{0};  // the end of the metadata log that this reflects
  std::map<BrokerId, int64_t> admitted;
  bool is_sole_voter = true;  // this node is the only voter

  // A node that was admitted beyond `end` is accepted: this one is behind, and may need it to catch up.
  [[nodiscard]] bool has(const NodeIdentity& identity) const;

  [[nodiscard]] std::string text() const;
  static std::optional<Members> parse(const std::string& text);
};

}  // namespace ottla
