// ReviveRecords (key 1004) is Ottla's own. The leader of a partition makes records that a share group has finished
// available to that group again, with a delivery count of 0. The log and all other groups stay as they are.
//
// The leader takes the offsets in their order, and stops at the first that has to wait. It responds when the group's
// coordinator has committed the result.
//
//   v0  flexible
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct ReviveRecordsRequest {
  static constexpr Api kApi{kFirstOttlaApi + 4, only(0), always};

  String group_id;
  Uuid topic_id;
  int32_t partition = 0;
  Array<int64_t> offsets;  // at most limits::kRevivedOffsetsMax

  static constexpr auto fields() {
    using M = ReviveRecordsRequest;
    return wire::fields(field<&M::group_id>(), field<&M::topic_id>(), field<&M::partition>(), field<&M::offsets>());
  }
};

struct ReviveRecordsResponse {
  static constexpr Api kApi{kFirstOttlaApi + 4, only(0), always};

  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  Nullable<String> error_message = null;
  int32_t handled_count = 0;  // the group is going to get the first so many offsets
  int32_t revived_count = 0;  // those of them that it had finished or given up
  String obstacle;            // why the next offset has to wait

  static constexpr auto fields() {
    using M = ReviveRecordsResponse;
    return wire::fields(field<&M::throttle_time_ms>(),
                        field<&M::error_code>(),
                        field<&M::error_message>().nullable(),
                        field<&M::handled_count>(),
                        field<&M::revived_count>(),
                        field<&M::obstacle>());
  }
};

}  // namespace ottla::wire
