// Base64 with the standard alphabet and padding (RFC 4648, section 4), in which JSON carries bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/foundation/base/bytes.h"

namespace ottla {

void base64_append(std::string& out, BytesView bytes);
std::string base64_encode(BytesView bytes);

// Strict, so that every value has exactly one text: refuses missing padding, white space and stray bits at the end.
std::optional<Bytes> base64_decode(std::string_view text);

}  // namespace ottla
