// Whose certificates count in a secure cluster. The metadata say it, but a node that starts can read them only when it
// has links. So it keeps what it knew in a file, or a removed node could come back whenever another one starts.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/rpc/peer_authenticator.h"
#include "core/metadata/image.h"

namespace ottla {

// The common name in a node's certificate, "node 2 since 17 of CLUSTER", and the pass that a subject with that name
// means.
std::string name_of(const NodeIdentity& pass);
std::optional<NodeIdentity> read_pass(const std::string& subject);

struct Members {
  Offset end{0};  // of the metadata that say this
  std::map<BrokerId, int64_t> admitted;
  bool votes_alone = true;  // this node does

  // A node that was admitted beyond `end` counts: this one is behind, and may need it to catch up.
  [[nodiscard]] bool has(const NodeIdentity& pass) const;

  [[nodiscard]] std::string text() const;
  static std::optional<Members> parse(const std::string& text);
};

}  // namespace ottla
