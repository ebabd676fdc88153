// ExpireDelegationToken (key 40): ends a token now or after a period. The owner may do this, and the renewers that were
// named when it was created.
//
//   v1  as v0; a throttled response is sent before the client is muted
//   v2  flexible
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct ExpireDelegationTokenRequest {
  static constexpr Api kApi{40, between(0, 2), since(2)};

  Bytes hmac;                         // names the token
  int64_t expiry_time_period_ms = 0;  // negative: remove it now

  static constexpr auto fields() {
    using M = ExpireDelegationTokenRequest;
    return wire::fields(field<&M::hmac>().secret(), field<&M::expiry_time_period_ms>());
  }
};

struct ExpireDelegationTokenResponse {
  static constexpr Api kApi{40, between(0, 2), since(2)};

  int16_t error_code = 0;
  int64_t expiry_timestamp_ms = 0;  // ms since 1970
  int32_t throttle_time_ms = 0;

  static constexpr auto fields() {
    using M = ExpireDelegationTokenResponse;
    return wire::fields(field<&M::error_code>(), field<&M::expiry_timestamp_ms>(), field<&M::throttle_time_ms>());
  }
};

}  // namespace ottla::wire
