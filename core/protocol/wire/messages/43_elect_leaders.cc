#include "core/protocol/wire/messages/43_elect_leaders.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(ElectLeadersRequest);
OTTLA_WIRE_MESSAGE(ElectLeadersResponse);

}  // namespace ottla::wire
