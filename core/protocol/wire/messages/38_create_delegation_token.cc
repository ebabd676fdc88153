#include "core/protocol/wire/messages/38_create_delegation_token.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(CreateDelegationTokenRequest);
OTTLA_WIRE_MESSAGE(CreateDelegationTokenResponse);

}  // namespace ottla::wire
