#include "core/protocol/wire/messages/91_alter_share_group_offsets.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(AlterShareGroupOffsetsRequest);
OTTLA_WIRE_MESSAGE(AlterShareGroupOffsetsResponse);

}  // namespace ottla::wire
