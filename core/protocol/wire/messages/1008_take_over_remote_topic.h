// TakeOverRemoteTopic (key 1008) is Ottla's own. It makes this cluster the owner of the folders of a topic's attached and
// halted partitions. Their leaders do that after the response, and DescribeRemoteLogs shows when they are done.
//
//   v0  flexible
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct TakeOverRemoteTopicRequest {
  static constexpr Api kApi{kFirstOttlaApi + 8, only(0), always};

  String name;

  static constexpr auto fields() {
    using M = TakeOverRemoteTopicRequest;
    return wire::fields(field<&M::name>());
  }
};

struct TakeOverRemoteTopicResponse {
  static constexpr Api kApi{kFirstOttlaApi + 8, only(0), always};

  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  Nullable<String> error_message = null;
  int32_t partition_count = 0;  // those that are being taken over

  static constexpr auto fields() {
    using M = TakeOverRemoteTopicResponse;
    return wire::fields(field<&M::throttle_time_ms>(),
                        field<&M::error_code>(),
                        field<&M::error_message>().nullable(),
                        field<&M::partition_count>());
  }
};

}  // namespace ottla::wire
