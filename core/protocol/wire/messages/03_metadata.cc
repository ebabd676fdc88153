#include "core/protocol/wire/messages/03_metadata.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(MetadataRequest);
OTTLA_WIRE_MESSAGE(MetadataResponse);

}  // namespace ottla::wire
