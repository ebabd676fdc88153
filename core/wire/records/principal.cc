#include "core/wire/records/principal.h"

#include "core/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(DefaultPrincipalData);

}  // namespace ottla::wire
