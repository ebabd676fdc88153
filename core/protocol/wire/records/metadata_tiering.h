// Ottla's own records for tiered storage. core/foundation/model/remote_log.h explains their fields.
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

// Replaces the remote log of a partition. A tombstone is identified by its folder instead.
struct RemoteLogRecord {
  static constexpr Record kRecord{RecordFamily::metadata, 1000, only(0), always};

  struct Span {
    int64_t end = 0;
    int32_t last_epoch = 0;
    int64_t size = 0;
    int64_t largest_timestamp = 0;

    static constexpr auto fields() {
      using M = Span;
      return wire::fields(field<&M::end>(), field<&M::last_epoch>(), field<&M::size>(), field<&M::largest_timestamp>());
    }
  };

  Uuid topic_id;
  int32_t partition_id = 0;
  Uuid folder_topic_id;
  Uuid folder_id;
  int8_t state = 0;
  int64_t start = 0;
  int64_t version = 0;
  Uuid nonce;
  uint32_t root_crc = 0;
  uint32_t topic_crc = 0;
  int64_t root_start = 0;
  int32_t root_start_epoch = 0;
  Span all;
  Span oldest;
  String halt_reason;
  int64_t deleted_at = 0;
  int64_t foreign_start = 0;
  int64_t foreign_end = 0;
  int64_t missing_start = 0;
  int64_t missing_end = 0;
  bool is_removed = false;  // the tombstone's folder is done with

  static constexpr auto fields() {
    using M = RemoteLogRecord;
    return wire::fields(field<&M::topic_id>(),
                        field<&M::partition_id>(),
                        field<&M::folder_topic_id>(),
                        field<&M::folder_id>(),
                        field<&M::state>(),
                        field<&M::start>(),
                        field<&M::version>(),
                        field<&M::nonce>(),
                        field<&M::root_crc>(),
                        field<&M::topic_crc>(),
                        field<&M::root_start>(),
                        field<&M::root_start_epoch>(),
                        field<&M::all>(),
                        field<&M::oldest>(),
                        field<&M::halt_reason>(),
                        field<&M::deleted_at>(),
                        field<&M::foreign_start>(),
                        field<&M::foreign_end>(),
                        field<&M::missing_start>(),
                        field<&M::missing_end>(),
                        field<&M::is_removed>());
  }
};

// The body of a broker's request to the controller. No listener serves such a request.
struct RemoteLogChangeMessage {
  static constexpr Record kRecord{RecordFamily::plain, -1, only(0), always};

  int8_t kind = 0;
  int32_t leader_epoch = 0;
  int64_t previous_version = 0;
  Bytes record;  // a RemoteLogRecord, without its prefix

  static constexpr auto fields() {
    using M = RemoteLogChangeMessage;
    return wire::fields(
        field<&M::kind>(), field<&M::leader_epoch>(), field<&M::previous_version>(), field<&M::record>());
  }
};

}  // namespace ottla::wire
