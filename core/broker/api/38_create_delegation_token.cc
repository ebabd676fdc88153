// CreateDelegationToken, versions 0 to 3: always refused.
#include "core/protocol/wire/messages/38_create_delegation_token.h"
#include "core/broker/api/delegation_tokens.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::create_delegation_token {

void handle(Services&, RequestContextPtr context, const wire::CreateDelegationTokenRequest&) {
  refuse_delegation_tokens<wire::CreateDelegationTokenResponse>(*context);
}

}  // namespace ottla::api::create_delegation_token
