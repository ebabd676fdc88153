// Bytes as hexadecimal digits for people: on the command line, in packet captures and in tests.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/foundation/base/bytes.h"

namespace ottla {

std::string hex_encode(BytesView bytes);  // lower case, without spaces

// Accepts both cases, and white space between bytes but not between the two digits of one byte.
std::optional<Bytes> hex_decode(std::string_view text);

}  // namespace ottla
