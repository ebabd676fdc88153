#include "core/protocol/wire/messages/44_incremental_alter_configs.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(IncrementalAlterConfigsRequest);
OTTLA_WIRE_MESSAGE(IncrementalAlterConfigsResponse);

}  // namespace ottla::wire
