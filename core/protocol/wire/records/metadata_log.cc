#include "core/protocol/wire/records/metadata_log.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(BeginTransactionRecord);
OTTLA_WIRE_MESSAGE(EndTransactionRecord);
OTTLA_WIRE_MESSAGE(AbortTransactionRecord);
OTTLA_WIRE_MESSAGE(NoOpRecord);
OTTLA_WIRE_MESSAGE(ZkMigrationStateRecord);

}  // namespace ottla::wire
