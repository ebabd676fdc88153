// MD5 (RFC 1321), for the header Content-MD5. OpenSSL is not used, because it may be missing or refuse MD5.
#pragma once

#include <array>
#include <cstdint>

#include "core/foundation/base/bytes.h"

namespace ottla {

std::array<uint8_t, 16> md5(BytesView bytes);

}  // namespace ottla
