// IncrementalAlterConfigs (key 44): changes the named settings and leaves the others as they are.
//
// A resource changes as a whole or not at all, and the request may name each of its settings once. Append and subtract
// add and remove entries of lists.
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct IncrementalAlterConfigsRequest {
  static constexpr Api kApi{44, between(0, 1), since(1)};

  struct Config {
    String name;
    int8_t config_operation = 0;  // 0 set, 1 delete, 2 append to a list, 3 remove from a list
    Nullable<String> value = "";  // null for delete only

    static constexpr auto fields() {
      using M = Config;
      return wire::fields(
          field<&M::name>(), field<&M::config_operation>(), field<&M::value>().nullable().setting_value());
    }
  };

  struct Resource {
    int8_t resource_type = 0;  // as in DescribeConfigs
    String resource_name;
    Array<Config> configs;
    String ottla_mirror_source{};  // see core/metadata/mirror_topics.h

    static constexpr auto fields() {
      using M = Resource;
      return wire::fields(field<&M::resource_type>(),
                          field<&M::resource_name>(),
                          field<&M::configs>(),
                          field<&M::ottla_mirror_source>(since(1)).tagged(kFirstOttlaTag));
    }
  };

  Array<Resource> resources;
  bool validate_only = false;

  static constexpr auto fields() {
    using M = IncrementalAlterConfigsRequest;
    return wire::fields(field<&M::resources>(), field<&M::validate_only>());
  }
};

struct IncrementalAlterConfigsResponse {
  static constexpr Api kApi{44, between(0, 1), since(1)};

  struct Resource {
    int16_t error_code = 0;
    Nullable<String> error_message = "";
    int8_t resource_type = 0;
    String resource_name;

    static constexpr auto fields() {
      using M = Resource;
      return wire::fields(field<&M::error_code>(),
                          field<&M::error_message>().nullable(),
                          field<&M::resource_type>(),
                          field<&M::resource_name>());
    }
  };

  int32_t throttle_time_ms = 0;
  Array<Resource> responses;

  static constexpr auto fields() {
    using M = IncrementalAlterConfigsResponse;
    return wire::fields(field<&M::throttle_time_ms>(), field<&M::responses>());
  }
};

}  // namespace ottla::wire
