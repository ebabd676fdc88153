// Delegation tokens are not built. Their requests get the errors of a Kafka broker without a secret key for tokens.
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
