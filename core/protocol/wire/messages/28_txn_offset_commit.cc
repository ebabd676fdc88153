#include "core/protocol/wire/messages/28_txn_offset_commit.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(TxnOffsetCommitRequest);
OTTLA_WIRE_MESSAGE(TxnOffsetCommitResponse);

}  // namespace ottla::wire
