// SaslHandshake (key 17): names the SASL mechanism that the client wants; the response lists the enabled ones.
//
// This is the first request on a SASL connection; only ApiVersions may come before it. A client sends it again to renew
// its authentication. There is no v2, because clients up to 2.4 use the broker's highest version without checking
// whether they know it.
//
//   v0  bare SASL tokens follow, each after its length in four bytes, without Kafka's headers
//   v1  SaslAuthenticate requests follow
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct SaslHandshakeRequest {
  static constexpr Api kApi{17, between(0, 1)};

  String mechanism;

  static constexpr auto fields() {
    using M = SaslHandshakeRequest;
    return wire::fields(field<&M::mechanism>());
  }
};

struct SaslHandshakeResponse {
  static constexpr Api kApi{17, between(0, 1)};

  int16_t error_code = 0;
  Array<String> mechanisms;

  static constexpr auto fields() {
    using M = SaslHandshakeResponse;
    return wire::fields(field<&M::error_code>(), field<&M::mechanisms>());
  }
};

}  // namespace ottla::wire
