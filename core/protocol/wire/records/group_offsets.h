// Committed offsets in __consumer_offsets, one record for each group and partition. The last one counts, and one
// without a value deletes. The oldest brokers wrote the legacy pair; we read it but never write it.
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct LegacyOffsetCommitKey {
  static constexpr Record kRecord{RecordFamily::group_key, 0, only(0)};

  String group;
  String topic;
  int32_t partition = 0;

  static constexpr auto fields() {
    using M = LegacyOffsetCommitKey;
    return wire::fields(field<&M::group>(), field<&M::topic>(), field<&M::partition>());
  }
};

struct LegacyOffsetCommitValue {
  static constexpr Record kRecord{RecordFamily::group_value, 0, only(0)};

  int64_t offset = 0;
  String metadata;
  int64_t commit_timestamp = 0;

  static constexpr auto fields() {
    using M = LegacyOffsetCommitValue;
    return wire::fields(field<&M::offset>(), field<&M::metadata>(), field<&M::commit_timestamp>());
  }
};

struct OffsetCommitKey {
  static constexpr Record kRecord{RecordFamily::group_key, 1, only(0)};

  String group;
  String topic;
  int32_t partition = 0;

  static constexpr auto fields() {
    using M = OffsetCommitKey;
    return wire::fields(field<&M::group>(), field<&M::topic>(), field<&M::partition>());
  }
};

struct OffsetCommitValue {
  static constexpr Record kRecord{RecordFamily::group_value, 1, between(0, 4), since(4)};

  // The offset of the next record to read.
  int64_t offset = 0;
  // The leader epoch of the last record that was read, or -1 if it is unknown.
  int32_t leader_epoch = -1;
  String metadata;
  int64_t commit_timestamp = 0;   // ms since 1970
  int64_t expire_timestamp = -1;  // ms since 1970; -1: as offsets.retention.minutes says
  Uuid topic_id;                  // zero: not known when it was committed

  static constexpr auto fields() {
    using M = OffsetCommitValue;
    return wire::fields(field<&M::offset>(),
                        field<&M::leader_epoch>(since(3)),
                        field<&M::metadata>(),
                        field<&M::commit_timestamp>(),
                        field<&M::expire_timestamp>(only(1)),
                        field<&M::topic_id>(since(4)).tagged(0));
  }
};

}  // namespace ottla::wire
