#include "core/protocol/wire/messages/1000_mirror_append.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(MirrorAppendRequest);
OTTLA_WIRE_MESSAGE(MirrorAppendResponse);

}  // namespace ottla::wire
