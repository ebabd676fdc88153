#include "core/wire/messages/1000_mirror_append.h"

#include "core/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(MirrorAppendRequest);
OTTLA_WIRE_MESSAGE(MirrorAppendResponse);

}  // namespace ottla::wire
