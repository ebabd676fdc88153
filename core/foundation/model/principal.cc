#include "core/foundation/model/principal.h"

#include "core/foundation/base/split.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla {

std::optional<Principal> Principal::parse(std::string_view text) {
  const size_t colon = text.find(':');
  if (text.size() > limits::kPrincipalSizeMax || colon == std::string_view::npos) return std::nullopt;
  Principal principal{std::string(text.substr(0, colon)), std::string(text.substr(colon + 1))};
  if (principal.type.empty() || principal.name.empty()) return std::nullopt;
  return principal;
}

bool Principal::matches(const Principal& other) const {
  if (other.type != "Group") return *this == other;
  for (std::string_view rest = groups; !rest.empty();) {
    const std::string_view group = take_token(rest, '\n');
    if (group == other.name) return true;
  }
  return *this == other;
}

}  // namespace ottla
