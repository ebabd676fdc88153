// The holes that can be planted in logins and rights: see core/base/planted.h. Most lie in the rooms that use this one.
#pragma once

#include <cstdint>

#include "core/base/planted.h"

namespace ottla {

enum class AccessBug : uint8_t {
  none,
  nonce_not_compared,     // SCRAM takes a last message that names the nonce of another login
  acts_for_another,       // SCRAM lets a user become the one that it wants to act for
  unsigned_token_taken,   // a token counts if it says that it needs no signature
  producer_id_is_enough,  // a batch with a producer id is written without a right to the topic
  anybody_ends,           // EndTxn does not ask for a right to the transactional id
  follower_believed,      // a client that claims to be a follower reads without a right
  deny_goes_along,        // the removal of a rule also removes the denials of its resource
  secrets_described,      // DescribeConfigs tells the values of passwords
  login_before_replay,    // a node takes logins before it has read the metadata log
};

#ifdef OTTLA_ACCESS_BUG
template <>
inline constexpr AccessBug kPlanted<AccessBug> = AccessBug::OTTLA_ACCESS_BUG;
#endif

}  // namespace ottla
