// A schema's GUID is an MD5 hash that is written as a UUID.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/foundation/base/uuid.h"

namespace ottla::registry {

// Computes MD5 (RFC 1321). Anyone can make two texts with the same hash, so equal hashes prove nothing.
Uuid md5(std::string_view bytes);

// Formats a GUID in hexadecimal, in groups of 8, 4, 4, 4 and 12 digits.
std::string guid_text(const Uuid& guid);
// Parses a GUID with or without its dashes.
std::optional<Uuid> parse_guid(std::string_view text);

}  // namespace ottla::registry
