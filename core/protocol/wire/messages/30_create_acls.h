// CreateAcls (key 30): adds ACLs. Each succeeds or fails independently, and the results have the order of the ACLs.
//
// Creating an ACL that exists succeeds. DescribeAcls lists the numbers; any and match are refused here.
//
//   v0  literal patterns only
//   v1  pattern types; a throttled response is sent before the client is muted
//   v2  flexible
//   v3  users are resources
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct CreateAclsRequest {
  static constexpr Api kApi{30, between(0, 3), since(2)};

  struct Creation {
    int8_t resource_type = 0;          // this and the numbers below: see DescribeAcls
    String resource_name;              // for a cluster: "kafka-cluster"
    int8_t resource_pattern_type = 3;  // 3 literal, 4 prefixed
    String principal;                  // "User:alice"; "User:*" is everybody
    String host;                       // an address; "*" is all of them
    int8_t operation = 0;
    int8_t permission_type = 0;

    static constexpr auto fields() {
      using M = Creation;
      return wire::fields(field<&M::resource_type>(),
                          field<&M::resource_name>(),
                          field<&M::resource_pattern_type>(since(1)),
                          field<&M::principal>(),
                          field<&M::host>(),
                          field<&M::operation>(),
                          field<&M::permission_type>());
    }
  };

  Array<Creation> creations;

  static constexpr auto fields() {
    using M = CreateAclsRequest;
    return wire::fields(field<&M::creations>());
  }
};

struct CreateAclsResponse {
  static constexpr Api kApi{30, between(0, 3), since(2)};

  struct CreationResult {
    int16_t error_code = 0;
    Nullable<String> error_message = "";

    static constexpr auto fields() {
      using M = CreationResult;
      return wire::fields(field<&M::error_code>(), field<&M::error_message>().nullable());
    }
  };

  int32_t throttle_time_ms = 0;
  Array<CreationResult> results;

  static constexpr auto fields() {
    using M = CreateAclsResponse;
    return wire::fields(field<&M::throttle_time_ms>(), field<&M::results>());
  }
};

}  // namespace ottla::wire
