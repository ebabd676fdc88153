// ListConfigResources (key 74): the names of resources that may have settings. DescribeConfigs then describes them.
//
//   v0  client metrics only; the API was called ListClientMetricsResources
//   v1  types in request and response
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct ListConfigResourcesRequest {
  static constexpr Api kApi{74, between(0, 1), always};

  Array<int8_t> resource_types;  // as in DescribeConfigs; empty: all

  static constexpr auto fields() {
    using M = ListConfigResourcesRequest;
    return wire::fields(field<&M::resource_types>(since(1)));
  }
};

struct ListConfigResourcesResponse {
  static constexpr Api kApi{74, between(0, 1), always};

  struct ConfigResource {
    String resource_name;
    int8_t resource_type = 16;  // 16: client metrics, the only type in v0

    static constexpr auto fields() {
      using M = ConfigResource;
      return wire::fields(field<&M::resource_name>(), field<&M::resource_type>(since(1)));
    }
  };

  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  Array<ConfigResource> config_resources;

  static constexpr auto fields() {
    using M = ListConfigResourcesResponse;
    return wire::fields(field<&M::throttle_time_ms>(), field<&M::error_code>(), field<&M::config_resources>());
  }
};

}  // namespace ottla::wire
