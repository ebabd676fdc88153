// RenewDelegationToken, versions 0 to 2: always refused.
#include "core/protocol/wire/messages/39_renew_delegation_token.h"
#include "core/broker/api/delegation_tokens.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::renew_delegation_token {

void handle(Services&, RequestContextPtr context, const wire::RenewDelegationTokenRequest&) {
  refuse_delegation_tokens<wire::RenewDelegationTokenResponse>(*context);
}

}  // namespace ottla::api::renew_delegation_token
