#include "core/protocol/wire/records/consumer_protocol.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ConsumerProtocolSubscription);
OTTLA_WIRE_MESSAGE(ConsumerProtocolAssignment);

}  // namespace ottla::wire
