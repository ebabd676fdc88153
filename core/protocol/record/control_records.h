// Control records, which a partition's leader writes among the records and clients never see. The key of such a record
// names its type. The values for transactions are declared below; those for the metadata log are messages of the wire
// protocol (core/protocol/wire).
#pragma once

#include <array>
#include <cstdint>

#include "core/protocol/record/batch_builder.h"

namespace ottla {

enum class ControlRecordType : int16_t {
  unknown = -1,  // from a later version: skip it
  abort = 0,
  commit = 1,
  leader_change = 2,
  snapshot_header = 3,
  snapshot_footer = 4,
  kraft_version = 5,
  kraft_voters = 6,
};

// A key of a later version begins with the fields of this one, so its type can be read all the same. Fails with
// control_key_too_short or, for a negative version, with control_version_invalid.
Result<ControlRecordType, BatchErrorKind> read_control_key(BytesView key);
std::array<uint8_t, 4> control_key(ControlRecordType type);

// The value of an abort record or a commit record.
struct EndTransactionMarker {
  int32_t coordinator_epoch = 0;

  friend bool operator==(const EndTransactionMarker&, const EndTransactionMarker&) = default;
};
Result<EndTransactionMarker, BatchErrorKind> read_end_transaction_marker(BytesView value);
std::array<uint8_t, 6> end_transaction_marker(const EndTransactionMarker& marker);

// The end of a producer's transaction in one partition.
struct TransactionEnd {
  ControlRecordType type = ControlRecordType::abort;  // or commit
  EndTransactionMarker marker;
  ProducerId producer_id = kNoProducer;
  ProducerEpoch producer_epoch = kNoProducerEpoch;
  Timestamp timestamp;
  Offset offset{0};
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
};
BytesView append_transaction_end(const TransactionEnd& end, BatchBuilder& builder, BytesBuffer& out);

}  // namespace ottla
