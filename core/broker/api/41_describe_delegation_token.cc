// DescribeDelegationToken, versions 0 to 3: always refused.
#include "core/protocol/wire/messages/41_describe_delegation_token.h"
#include "core/broker/api/delegation_tokens.h"
#include "core/broker/api/handlers.h"

namespace ottla::api::describe_delegation_token {

void handle(Services&, RequestContextPtr context, const wire::DescribeDelegationTokenRequest&) {
  refuse_delegation_tokens<wire::DescribeDelegationTokenResponse>(*context);
}

}  // namespace ottla::api::describe_delegation_token
