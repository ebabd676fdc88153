// The text of a denial. A broker only says that "the principal" is not authorized, and a program with several
// configuration files may not be the user that its author thinks it is.
#pragma once

#include <string>
#include <string_view>

#include "core/client/network/network.h"
#include "core/foundation/model/errors.h"

namespace ottla {

// What a call needs ACLs for, as far as the caller knows. The command in the text has placeholders for the rest.
struct WantedAccess {
  std::string_view operation{};  // on the topic or the group
  std::string_view topic{};
  std::string_view group{};
  std::string_view transactional_id{};
};

inline bool is_denial(ErrorCode error) { return error_name(error).ends_with("AUTHORIZATION_FAILED"); }

// Appends the client's user and the `ottla acl why` command for it. The text of another error stays as it is, and so
// does one that has them already.
std::string explain_denial(const ClientNetwork& network, ErrorCode error, std::string text,
                           const WantedAccess& wanted = {});

}  // namespace ottla
