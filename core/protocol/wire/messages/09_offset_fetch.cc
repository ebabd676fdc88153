#include "core/protocol/wire/messages/09_offset_fetch.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(OffsetFetchRequest);
OTTLA_WIRE_MESSAGE(OffsetFetchResponse);

}  // namespace ottla::wire
