#include "core/protocol/wire/messages/92_delete_share_group_offsets.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DeleteShareGroupOffsetsRequest);
OTTLA_WIRE_MESSAGE(DeleteShareGroupOffsetsResponse);

}  // namespace ottla::wire
