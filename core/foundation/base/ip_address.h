// Literal IP addresses as text. Core resolves no names.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace ottla {

// The one spelling of an address (RFC 5952): "0:0:0:0:0:0:0:1" is "::1", and "::ffff:10.0.0.1" is "10.0.0.1". Nothing
// if the text is no IPv4 or IPv6 address.
std::optional<std::string> canonical_ip_address(std::string_view text);

}  // namespace ottla
