// CreateDelegationToken (key 38): creates a token that lets its holder act as its owner for a while.
//
// The token id and the HMAC (in base64) then serve as user and password for SCRAM. All four token requests need a
// connection that is authenticated, and not by a token: a token must not create tokens. Others get
// DELEGATION_TOKEN_REQUEST_NOT_ALLOWED. In the responses, the throttle time comes last.
//
//   v1  as v0; a throttled response is sent before the client is muted
//   v2  flexible
//   v3  a token for another owner; the response names the requester
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct CreateDelegationTokenRequest {
  static constexpr Api kApi{38, between(0, 3), since(2)};

  struct Renewer {
    String principal_type;  // "User"; others are refused
    String principal_name;

    static constexpr auto fields() {
      using M = Renewer;
      return wire::fields(field<&M::principal_type>(), field<&M::principal_name>());
    }
  };

  Nullable<String> owner_principal_type = "";  // null, or no name: the requester
  Nullable<String> owner_principal_name = "";  // null: the requester
  Array<Renewer> renewers;
  int64_t max_lifetime_ms = 0;  // may only shorten the broker's maximum; -1: that maximum

  static constexpr auto fields() {
    using M = CreateDelegationTokenRequest;
    return wire::fields(field<&M::owner_principal_type>(since(3)).nullable(),
                        field<&M::owner_principal_name>(since(3)).nullable(),
                        field<&M::renewers>(),
                        field<&M::max_lifetime_ms>());
  }
};

struct CreateDelegationTokenResponse {
  static constexpr Api kApi{38, between(0, 3), since(2)};

  int16_t error_code = 0;
  String principal_type;
  String principal_name;
  String token_requester_principal_type;
  String token_requester_principal_name;
  int64_t issue_timestamp_ms = 0;
  int64_t expiry_timestamp_ms = 0;  // ms since 1970; renewing moves it, up to max_timestamp_ms
  int64_t max_timestamp_ms = 0;
  String token_id;
  Bytes hmac;
  int32_t throttle_time_ms = 0;

  static constexpr auto fields() {
    using M = CreateDelegationTokenResponse;
    return wire::fields(field<&M::error_code>(),
                        field<&M::principal_type>(),
                        field<&M::principal_name>(),
                        field<&M::token_requester_principal_type>(since(3)),
                        field<&M::token_requester_principal_name>(since(3)),
                        field<&M::issue_timestamp_ms>(),
                        field<&M::expiry_timestamp_ms>(),
                        field<&M::max_timestamp_ms>(),
                        field<&M::token_id>(),
                        field<&M::hmac>().secret(),
                        field<&M::throttle_time_ms>());
  }
};

}  // namespace ottla::wire
