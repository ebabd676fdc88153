#include "core/protocol/wire/messages/01_fetch.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(FetchRequest);
OTTLA_WIRE_MESSAGE(FetchResponse);

}  // namespace ottla::wire
