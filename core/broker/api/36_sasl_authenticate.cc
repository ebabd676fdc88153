// SaslAuthenticate, versions 0 to 2: one message of the mechanism that SaslHandshake has named. After a refusal the
// connection is closed. An unauthenticated client never learns whether a user exists.
#include "core/protocol/wire/messages/36_sasl_authenticate.h"

#include <string>

#include "core/access/bearer.h"
#include "core/broker/api/handlers.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/connection/sasl_authenticator.h"

namespace ottla::api::sasl_authenticate {
namespace {

void respond_with_step(RequestContext& context, const std::string& mechanism, const SaslStep& step) {
  // A temporary failure only closes the connection, because clients reconnect after that but give up after an error
  // code.
  if (step.is_temporary) {
    context.end_authentication(step);
    return context.close_connection(step.why);
  }
  wire::SaslAuthenticateResponse response;
  const std::string refused = mechanism == kBearerMechanism
                                  ? "Authentication failed: the token was refused; the node's log says why."
                                  : "Authentication failed: wrong user or password for " + mechanism + ".";
  if (step.outcome == SaslStep::Outcome::refused) {
    response.error_code = static_cast<int16_t>(ErrorCode::sasl_authentication_failed);
    response.error_message = std::string_view(refused);
  } else {
    response.error_message = wire::null;
    response.auth_bytes = wire::Bytes(BytesView::of(step.response));
    response.session_lifetime_ms = step.lifetime.value_or(Duration()).ms();
  }
  context.respond(response);
  if (step.outcome != SaslStep::Outcome::in_progress) context.end_authentication(step);
}

}  // namespace

void handle(Services&, RequestContextPtr context, const wire::SaslAuthenticateRequest& request) {
  wire::SaslAuthenticateResponse response;
  SaslAuthenticator* authenticator = context->authenticator();
  if (authenticator == nullptr) {
    response.error_code = static_cast<int16_t>(ErrorCode::illegal_sasl_state);
    response.error_message = "This listener does not require authentication.";
    return context->respond(response);
  }
  if (!authenticator->has_begun()) return context->close_connection("SaslAuthenticate before SaslHandshake");
  authenticator->evaluate(
      request.auth_bytes.view().text(),
      [mechanism = authenticator->mechanism(), kept = std::make_shared<RequestContextPtr>(std::move(context))](
          const SaslStep& step) { respond_with_step(**kept, mechanism, step); });
}

}  // namespace ottla::api::sasl_authenticate
