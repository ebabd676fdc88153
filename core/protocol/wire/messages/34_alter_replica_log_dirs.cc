#include "core/protocol/wire/messages/34_alter_replica_log_dirs.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(AlterReplicaLogDirsRequest);
OTTLA_WIRE_MESSAGE(AlterReplicaLogDirsResponse);

}  // namespace ottla::wire
