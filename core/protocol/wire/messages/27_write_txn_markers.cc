#include "core/protocol/wire/messages/27_write_txn_markers.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(WriteTxnMarkersRequest);
OTTLA_WIRE_MESSAGE(WriteTxnMarkersResponse);

}  // namespace ottla::wire
