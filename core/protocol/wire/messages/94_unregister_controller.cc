#include "core/protocol/wire/messages/94_unregister_controller.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(UnregisterControllerRequest);
OTTLA_WIRE_MESSAGE(UnregisterControllerResponse);

}  // namespace ottla::wire
