#include "core/protocol/wire/messages/39_renew_delegation_token.h"

#include "core/protocol/wire/schema_builder.h"

namespace ottla::wire {

OTTLA_WIRE_MESSAGE(RenewDelegationTokenRequest);
OTTLA_WIRE_MESSAGE(RenewDelegationTokenResponse);

}  // namespace ottla::wire
