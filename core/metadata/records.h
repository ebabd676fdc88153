// Encoded records for the metadata log. Records are encoded when they are added, so their views need not live longer.
//
//   RecordList records;
//   records.add(wire::TopicRecord{...});
//   const Bytes batch = records.batch(builder, {.leader_epoch = epoch, .timestamp = wall});
//
// Their versions are those of the only level of metadata.version that we finalize.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <type_traits>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/records/metadata_nodes.h"
#include "core/protocol/wire/records/metadata_topics.h"

namespace ottla {

inline constexpr int16_t kMetadataVersionLevel = 30;  // 4.3-IV0
inline constexpr int16_t kMetadataVersionMin = 30;    // the lowest level that we can write

// The version of each record at that level. All other records have only one version.
template <wire::WireMessage M>
inline constexpr wire::Version kRecordVersion = 0;
template <>
inline constexpr wire::Version kRecordVersion<wire::RegisterBrokerRecord> = 4;
template <>
inline constexpr wire::Version kRecordVersion<wire::BrokerRegistrationChangeRecord> = 3;
template <>
inline constexpr wire::Version kRecordVersion<wire::PartitionRecord> = 2;
template <>
inline constexpr wire::Version kRecordVersion<wire::PartitionChangeRecord> = 2;

class RecordList {
 public:
  struct BatchPosition {
    Offset base_offset{0};
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    Timestamp timestamp = Timestamp::none();
  };

  template <wire::WireMessage M>
  void add(const M& record) {
    add(wire::message_of<M>(), &record, kRecordVersion<M>);
  }
  // A record that is already encoded.
  void add_encoded(BytesView record);
  void append(const RecordList& others);

  [[nodiscard]] size_t size() const { return ends_.size(); }
  [[nodiscard]] bool empty() const { return ends_.empty(); }
  [[nodiscard]] BytesView operator[](size_t index) const;
  [[nodiscard]] size_t byte_size() const { return bytes_.size(); }

  // The records [first, end) as one batch; at least one.
  [[nodiscard]] Bytes batch(BatchBuilder& builder, const BatchPosition& place, size_t first, size_t end) const;
  [[nodiscard]] Bytes batch(BatchBuilder& builder, const BatchPosition& place) const {
    return batch(builder, place, 0, size());
  }

  // Removes all records after the first `size`.
  void truncate(size_t size);

 private:
  void add(const wire::Message& message, const void* record, wire::Version version);

  BytesBuffer bytes_;
  std::vector<size_t> ends_;
};

}  // namespace ottla
