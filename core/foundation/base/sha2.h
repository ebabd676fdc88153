// SHA-256 and SHA-512 (FIPS 180-4), with HMAC and PBKDF2 for SCRAM.
#pragma once

#include <array>
#include <cstdint>

#include "core/foundation/base/bytes.h"

namespace ottla {

enum class Sha2 : uint8_t { sha256, sha512 };

struct Digest {
  std::array<uint8_t, 64> bytes{};
  size_t size = 0;  // 32 or 64
  [[nodiscard]] BytesView view() const { return {bytes.data(), size}; }
};

Digest sha2(Sha2 kind, BytesView bytes);
Digest hmac(Sha2 kind, BytesView key, BytesView text);  // RFC 2104
// PBKDF2 (RFC 8018), as long as one digest. It is slow on purpose: 4096 iterations take milliseconds.
Digest pbkdf2(Sha2 kind, BytesView password, BytesView salt, int32_t iterations);

// Its time does not depend on the contents, which prevents timing attacks.
bool constant_time_equal(BytesView a, BytesView b);

}  // namespace ottla
