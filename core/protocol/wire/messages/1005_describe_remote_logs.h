// DescribeRemoteLogs (key 1005) is Ottla's own. It describes both tiers of the partitions of tiered topics. Every broker
// knows what is in the bucket. Only a partition's leader knows its local part, and its problem.
//
//   v0  flexible
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct DescribeRemoteLogsRequest {
  static constexpr Api kApi{kFirstOttlaApi + 5, only(0), always};

  Nullable<Array<String>> topics;  // null: all tiered topics that the client may describe

  static constexpr auto fields() {
    using M = DescribeRemoteLogsRequest;
    return wire::fields(field<&M::topics>().nullable());
  }
};

struct DescribeRemoteLogsResponse {
  static constexpr Api kApi{kFirstOttlaApi + 5, only(0), always};

  struct Partition {
    int32_t index = 0;
    int32_t leader = -1;
    int8_t state = -1;  // RemoteLogState; -1: no leader has created the remote log yet
    String folder;
    int64_t version = 0;
    int64_t log_start = -1;
    int64_t remote_end = -1;
    int64_t remote_size = 0;
    String halt_reason;
    // These are set only by the leader. But any broker gives a changed source as the problem of an attached partition.
    int64_t local_start = -1;
    int64_t log_end = -1;
    int64_t local_size = -1;
    int64_t waiting_size = -1;     // the local bytes above remote_end
    String problem;                // why its uploads fail, or which objects are missing
    bool is_source_empty = false;  // it is attached, and the leader has found no root to adopt

    static constexpr auto fields() {
      using M = Partition;
      return wire::fields(field<&M::index>(),
                          field<&M::leader>(),
                          field<&M::state>(),
                          field<&M::folder>(),
                          field<&M::version>(),
                          field<&M::log_start>(),
                          field<&M::remote_end>(),
                          field<&M::remote_size>(),
                          field<&M::halt_reason>(),
                          field<&M::local_start>(),
                          field<&M::log_end>(),
                          field<&M::local_size>(),
                          field<&M::waiting_size>(),
                          field<&M::problem>(),
                          field<&M::is_source_empty>());
    }
  };

  struct Topic {
    String name;
    int16_t error_code = 0;
    Array<Partition> partitions;  // empty if the topic is not tiered

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::name>(), field<&M::error_code>(), field<&M::partitions>());
    }
  };

  int32_t throttle_time_ms = 0;
  bool has_bucket = false;  // this broker has an ottla.remote.url
  Array<Topic> topics;

  static constexpr auto fields() {
    using M = DescribeRemoteLogsResponse;
    return wire::fields(field<&M::throttle_time_ms>(), field<&M::has_bucket>(), field<&M::topics>());
  }
};

}  // namespace ottla::wire
