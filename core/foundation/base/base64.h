// Base64 with the standard alphabet and padding (RFC 4648, section 4), and its URL-safe variant (section 5).
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/foundation/base/bytes.h"

namespace ottla {

void base64_append(std::string& out, BytesView bytes);
std::string base64_encode(BytesView bytes);

// Decodes strictly, so that every value has one encoding. Missing padding, white space and stray bits are errors.
std::optional<Bytes> base64_decode(std::string_view text);

// Writes no padding.
std::string base64url_encode(BytesView bytes);
// Padding is optional, and the standard alphabet is accepted, too.
std::optional<Bytes> base64url_decode(std::string_view text);

}  // namespace ottla
