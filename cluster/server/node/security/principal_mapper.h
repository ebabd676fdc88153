// Kafka's ssl.principal.mapping.rules, which make a user's name of a certificate's subject:
//
//   RULE:^CN=([^,]+),OU=Services.*$/$1/L,DEFAULT
//
// The first rule decides whose pattern matches the whole subject. L and U change the result's ASCII letters to lower or
// upper case. DEFAULT keeps the subject. Patterns are those of RE2, which lacks Java's look-around and back references.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "core/foundation/base/result.h"

namespace ottla {

// Returns nothing if no rule matches.
using PrincipalMapper = std::function<std::optional<std::string>(const std::string& subject)>;

// The error names the rule that is wrong.
Result<PrincipalMapper, std::string> parse_mapping_rules(std::string_view text);

}  // namespace ottla
