#include "core/protocol/wire/messages/1004_revive_records.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ReviveRecordsRequest);
OTTLA_WIRE_MESSAGE(ReviveRecordsResponse);

}  // namespace ottla::wire
