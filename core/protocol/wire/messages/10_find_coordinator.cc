#include "core/protocol/wire/messages/10_find_coordinator.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(FindCoordinatorRequest);
OTTLA_WIRE_MESSAGE(FindCoordinatorResponse);

}  // namespace ottla::wire
