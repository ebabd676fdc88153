#include "core/protocol/wire/records/principal.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DefaultPrincipalData);

}  // namespace ottla::wire
