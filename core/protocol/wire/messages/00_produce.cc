#include "core/protocol/wire/messages/00_produce.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ProduceRequest);
OTTLA_WIRE_MESSAGE(ProduceResponse);

}  // namespace ottla::wire
