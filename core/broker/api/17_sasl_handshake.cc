// SaslHandshake, versions 0 to 1: the client names its SASL mechanism. As in Kafka, the request gets ILLEGAL_SASL_STATE
// if the connection needs no authentication, or already has a session that does not expire.
#include "core/protocol/wire/messages/17_sasl_handshake.h"

#include <algorithm>

#include "core/broker/api/handlers.h"
#include "core/broker/api/services.h"
#include "core/broker/connection/sasl_authenticator.h"
#include "core/broker/security/sasl_servers.h"
#include "core/broker/security/security_module.h"

namespace ottla::api::sasl_handshake {
namespace {

constexpr wire::Version kSaslAuthenticateMinVersion = 1;

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::SaslHandshakeRequest& request) {
  SaslAuthenticator* authenticator = context->authenticator();
  if (authenticator == nullptr || authenticator->has_begun())
    return context->respond_with_error<wire::SaslHandshakeResponse>(ErrorCode::illegal_sasl_state);
  const BrokerListener& listener = services.listener_of(*context);
  const std::vector<std::string>& served = listener.mechanisms;
  const auto mechanisms = context->arena().array<wire::String>(served.size());
  std::transform(served.begin(), served.end(), mechanisms.begin(),
                 [](const std::string& name) { return std::string_view(name); });
  wire::SaslHandshakeResponse response;
  response.mechanisms = mechanisms;
  if (std::ranges::find(served, request.mechanism.view()) == served.end()) {
    response.error_code = static_cast<int16_t>(ErrorCode::unsupported_sasl_mechanism);
    context->respond(response);
    return context->end_authentication(SaslStep::refuse("this listener does not offer the mechanism"));
  }
  authenticator->begin(
      std::string(request.mechanism.view()),
      make_sasl_server(services, services.security->password_checks, listener, request.mechanism.view()),
      services.security->password_checks, context->version() < kSaslAuthenticateMinVersion, listener.session_max);
  context->respond(response);
}

}  // namespace ottla::api::sasl_handshake
