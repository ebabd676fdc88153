#include "core/protocol/wire/messages/36_sasl_authenticate.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(SaslAuthenticateRequest);
OTTLA_WIRE_MESSAGE(SaslAuthenticateResponse);

}  // namespace ottla::wire
