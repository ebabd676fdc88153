#include "cluster/server/node/security/members.h"

#include <sstream>

#include "core/foundation/model/properties.h"
#include "core/foundation/model/settings.h"

namespace ottla {

std::string name_of(const NodeIdentity& identity) {
  return "node " + std::to_string(identity.id.value()) + " since " + std::to_string(identity.admitted) + " of " +
         identity.cluster;
}

std::optional<NodeIdentity> parse_identity(const std::string& subject) {
  NodeIdentity identity;
  int32_t id = -1;
  std::string word;
  std::istringstream(subject) >> word >> id >> word >> identity.admitted >> word >> identity.cluster;
  identity.id = BrokerId(id);
  if (id < 0 || subject != "CN=" + name_of(identity)) return std::nullopt;
  return identity;
}

bool Members::has(const NodeIdentity& identity) const {
  const auto found = admitted.find(identity.id);
  return identity.admitted >= end.value() || (found != admitted.end() && found->second == identity.admitted);
}

std::string Members::text() const {
  std::string text = "end=" + std::to_string(end.value()) + "\nvotes.alone=" + (is_sole_voter ? "1" : "0") + "\n";
  for (const auto& [id, epoch] : admitted) text += std::to_string(id.value()) + "=" + std::to_string(epoch) + "\n";
  return text;
}

std::optional<Members> Members::parse(const std::string& text) {
  const auto lines = parse_properties(text);
  if (!lines.ok()) return std::nullopt;
  Members members;
  for (const Property& line : *lines) {
    const int64_t value = read_integer(line.value).value_or(0);
    if (line.name == "end") members.end = Offset(value);
    if (line.name == "votes.alone") members.is_sole_voter = value != 0;
    if (const auto id = read_integer(line.name)) members.admitted.emplace(BrokerId(static_cast<int32_t>(*id)), value);
  }
  if (members.text() != text) return std::nullopt;
  return members;
}

}  // namespace ottla
