// CreatePartitions (key 37): adds partitions to topics. Each topic succeeds or fails independently. Partitions can
// never be removed. Records stay where they are, but keys move, because a key's partition depends on the number of
// partitions.
//
//   v1  as v0; a throttled response is sent before the client is muted
//   v2  flexible
//   v3  a topic over controller_mutation_rate is refused, THROTTLING_QUOTA_EXCEEDED; before, the client was slowed down
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct CreatePartitionsRequest {
  static constexpr Api kApi{37, between(0, 3), since(2)};

  struct Assignment {
    Array<int32_t> broker_ids;  // the first is the preferred leader

    static constexpr auto fields() {
      using M = Assignment;
      return wire::fields(field<&M::broker_ids>());
    }
  };

  struct Topic {
    String name;
    int32_t count = 0;                                // including the old ones
    Nullable<Array<Assignment>> assignments = empty;  // only for the new ones, in order; null: the cluster places them
    String ottla_mirror_source{};                     // see core/metadata/mirror_topics.h

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::name>(),
                          field<&M::count>(),
                          field<&M::assignments>().nullable(),
                          field<&M::ottla_mirror_source>(since(2)).tagged(kFirstOttlaTag));
    }
  };

  Array<Topic> topics;
  int32_t timeout_ms = 0;
  bool validate_only = false;

  static constexpr auto fields() {
    using M = CreatePartitionsRequest;
    return wire::fields(field<&M::topics>(), field<&M::timeout_ms>(), field<&M::validate_only>());
  }
};

struct CreatePartitionsResponse {
  static constexpr Api kApi{37, between(0, 3), since(2)};

  struct Topic {
    String name;
    int16_t error_code = 0;
    Nullable<String> error_message;

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::name>(), field<&M::error_code>(), field<&M::error_message>().nullable());
    }
  };

  int32_t throttle_time_ms = 0;
  Array<Topic> results;

  static constexpr auto fields() {
    using M = CreatePartitionsResponse;
    return wire::fields(field<&M::throttle_time_ms>(), field<&M::results>());
  }
};

}  // namespace ottla::wire
