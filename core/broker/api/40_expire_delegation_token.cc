// ExpireDelegationToken, versions 0 to 2: always refused.
#include "core/protocol/wire/messages/40_expire_delegation_token.h"
#include "core/broker/api/delegation_tokens.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::expire_delegation_token {

void handle(Services&, RequestContextPtr context, const wire::ExpireDelegationTokenRequest&) {
  refuse_delegation_tokens<wire::ExpireDelegationTokenResponse>(*context);
}

}  // namespace ottla::api::expire_delegation_token
