// OffsetForLeaderEpoch (key 23): the offset at which a leader epoch ends in the leader's log.
//
// After a change of leader, a consumer asks this before it reads on, to find out whether its position was truncated. A
// follower asks where to truncate its own log, unless it uses Fetch v12, whose responses include this.
//
// The response is for the largest known epoch that does not exceed the requested one. An epoch ends where the next one
// starts, and the newest ends at the log end. If the requested epoch is older than all known ones, the response repeats
// it, with the start of the first known one.
//
//   v1  the response names its epoch
//   v2  the client's current leader epoch fences; throttle time
//   v3  replica id; in older versions, which have none, it counts as -2
//   v4  flexible
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct OffsetForLeaderEpochRequest {
  static constexpr Api kApi{23, between(0, 4), since(4)};

  struct Partition {
    int32_t partition = 0;
    int32_t current_leader_epoch = -1;  // -1: unknown, fences nothing
    int32_t leader_epoch = 0;

    static constexpr auto fields() {
      using M = Partition;
      return wire::fields(field<&M::partition>(), field<&M::current_leader_epoch>(since(2)), field<&M::leader_epoch>());
    }
  };

  struct Topic {
    String topic;
    Array<Partition> partitions;

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::topic>(), field<&M::partitions>());
    }
  };

  int32_t replica_id = -2;  // -1: a consumer; -2: one that may see past the high watermark
  Array<Topic> topics;

  static constexpr auto fields() {
    using M = OffsetForLeaderEpochRequest;
    return wire::fields(field<&M::replica_id>(since(3)), field<&M::topics>());
  }
};

struct OffsetForLeaderEpochResponse {
  static constexpr Api kApi{23, between(0, 4), since(4)};

  struct Partition {
    int16_t error_code = 0;
    int32_t partition = 0;
    int32_t leader_epoch = -1;  // -1: none known
    int64_t end_offset = -1;    // exclusive; -1: none known

    static constexpr auto fields() {
      using M = Partition;
      return wire::fields(
          field<&M::error_code>(), field<&M::partition>(), field<&M::leader_epoch>(since(1)), field<&M::end_offset>());
    }
  };

  struct Topic {
    String topic;
    Array<Partition> partitions;

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::topic>(), field<&M::partitions>());
    }
  };

  int32_t throttle_time_ms = 0;
  Array<Topic> topics;

  static constexpr auto fields() {
    using M = OffsetForLeaderEpochResponse;
    return wire::fields(field<&M::throttle_time_ms>(since(2)), field<&M::topics>());
  }
};

}  // namespace ottla::wire
