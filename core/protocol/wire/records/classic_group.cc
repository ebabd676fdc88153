#include "core/protocol/wire/records/classic_group.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(GroupMetadataKey);
OTTLA_WIRE_MESSAGE(GroupMetadataValue);

}  // namespace ottla::wire
