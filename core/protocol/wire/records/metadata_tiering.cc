#include "core/protocol/wire/records/metadata_tiering.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(RemoteLogRecord);
OTTLA_WIRE_MESSAGE(RemoteLogChangeMessage);

}  // namespace ottla::wire
