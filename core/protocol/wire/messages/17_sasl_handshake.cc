#include "core/protocol/wire/messages/17_sasl_handshake.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(SaslHandshakeRequest);
OTTLA_WIRE_MESSAGE(SaslHandshakeResponse);

}  // namespace ottla::wire
