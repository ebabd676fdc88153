// Delegation tokens are not implemented. Their requests get the same errors as from a Kafka broker that has no secret
// key for tokens.
#pragma once

#include "core/broker/connection/request_context.h"

namespace ottla {

template <class Response>
void refuse_delegation_tokens(RequestContext& context) {
  const bool is_authenticated = context.principal() != Principal::anonymous();
  context.respond_with_error<Response>(is_authenticated ? ErrorCode::delegation_token_auth_disabled
                                                        : ErrorCode::delegation_token_request_not_allowed);
}

}  // namespace ottla
