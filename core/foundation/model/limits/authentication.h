// Limits on passwords, SCRAM and OAuth tokens.
#pragma once

#include <cstddef>

#include "core/foundation/model/limits/units.h"

namespace ottla::limits {

inline constexpr size_t kPasswordSizeMax = 4 * kKiB;
// This counts the users of one listener. A starting node hashes each password, which takes milliseconds.
inline constexpr size_t kJaasUsersMax = 1000;
// The next PLAIN authentication of this many users is fast.
inline constexpr size_t kCachedPasswordsMax = 10'000;
// This many HTTP requests may wait for the check of their password.
inline constexpr size_t kHttpPasswordChecksMax = 1024;

inline constexpr size_t kScramSaltMax = 1024;
// The server keeps copies of a client's first message. Real messages have 100 bytes.
inline constexpr size_t kScramMessageSizeMax = 2 * kKiB;

inline constexpr size_t kTokenSizeMax = 32 * kKiB;
// This bounds the names of all groups in one token together.
inline constexpr size_t kTokenGroupsSizeMax = 16 * kKiB;
// This counts the keys in the key set of one issuer.
inline constexpr size_t kTokenKeysMax = 100;
// An issuer responds with a key set or with a token.
inline constexpr size_t kIssuerResponseSizeMax = 256 * kKiB;

}  // namespace ottla::limits
