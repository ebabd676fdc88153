// Writes the records of __consumer_offsets.
#pragma once

#include "core/coordinators/group/state/group_state.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/internal_records.h"

namespace ottla {

// Encoding cannot fail, because all strings came in requests, whose validation keeps them short enough for a record.
template <wire::WireMessage M>
void append_record_part(const M& part, wire::Version version, BytesBuffer& out) {
  wire::write_record_prefix(wire::message_of<M>(), version, out);
  const auto written = wire::encode(part, version, out);
  OTTLA_ASSERT(written.ok());
}
template <wire::WireMessage K, wire::WireMessage V>
void add_record(CoordinatorRecords& records, const K& key, const V& value, wire::Version version) {
  // Nothing is added once the records exceed a batch. Each key repeats the group id, so they could become huge.
  if (records.is_oversized()) return;
  records.add([&](BytesBuffer& out) { append_record_part(key, 0, out); },
              [&](BytesBuffer& out) { append_record_part(value, version, out); });
}
template <wire::WireMessage K>
void add_tombstone(CoordinatorRecords& records, const K& key) {
  if (records.is_oversized()) return;
  records.add_tombstone([&](BytesBuffer& out) { append_record_part(key, 0, out); });
}

void add_offset(CoordinatorRecords& records, const OffsetKeyView& key, const CommittedOffset& offset);
void add_offset_tombstone(CoordinatorRecords& records, const OffsetKeyView& key);
void add_classic_group(CoordinatorRecords& records, std::string_view id, const ClassicGroupRecord& group);
void add_classic_tombstone(CoordinatorRecords& records, std::string_view id);

}  // namespace ottla
