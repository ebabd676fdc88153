// AlterPartitionReassignments (key 45): reassigns partitions to other brokers, or cancels a reassignment.
//
// The response means that the reassignment has begun. First the new replicas catch up, and once all of them are in sync
// the old ones are removed. ListPartitionReassignments shows the progress. If a reassignment is cancelled, the
// partition returns to its earlier replicas. If there is none, the response is NO_REASSIGNMENT_IN_PROGRESS.
//
//   v1  may refuse a reassignment that would change the replication factor
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct AlterPartitionReassignmentsRequest {
  static constexpr Api kApi{45, between(0, 1), always};

  struct Partition {
    int32_t partition_index = 0;
    Nullable<Array<int32_t>> replicas;  // the first is the preferred leader; null: cancel the reassignment

    static constexpr auto fields() {
      using M = Partition;
      return wire::fields(field<&M::partition_index>(), field<&M::replicas>().nullable());
    }
  };

  struct Topic {
    String name;
    Array<Partition> partitions;

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::name>(), field<&M::partitions>());
    }
  };

  int32_t timeout_ms = 60000;
  bool allow_replication_factor_change = true;
  Array<Topic> topics;
  bool ottla_is_planned = false;  // the planner has chosen the replicas, so the controller may move them again

  static constexpr auto fields() {
    using M = AlterPartitionReassignmentsRequest;
    return wire::fields(field<&M::timeout_ms>(),
                        field<&M::allow_replication_factor_change>(since(1)),
                        field<&M::topics>(),
                        field<&M::ottla_is_planned>().tagged(kFirstOttlaTag));
  }
};

struct AlterPartitionReassignmentsResponse {
  static constexpr Api kApi{45, between(0, 1), always};

  struct Partition {
    int32_t partition_index = 0;
    int16_t error_code = 0;
    Nullable<String> error_message = "";

    static constexpr auto fields() {
      using M = Partition;
      return wire::fields(field<&M::partition_index>(), field<&M::error_code>(), field<&M::error_message>().nullable());
    }
  };

  struct Topic {
    String name;
    Array<Partition> partitions;

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::name>(), field<&M::partitions>());
    }
  };

  int32_t throttle_time_ms = 0;
  bool allow_replication_factor_change = true;
  int16_t error_code = 0;
  Nullable<String> error_message = "";
  Array<Topic> responses;

  static constexpr auto fields() {
    using M = AlterPartitionReassignmentsResponse;
    return wire::fields(field<&M::throttle_time_ms>(),
                        field<&M::allow_replication_factor_change>(since(1)),
                        field<&M::error_code>(),
                        field<&M::error_message>().nullable(),
                        field<&M::responses>());
  }
};

}  // namespace ottla::wire
