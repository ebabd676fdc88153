#include "core/broker/auth/sasl_servers.h"

#include "core/access/bearer.h"
#include "core/access/credentials.h"
#include "core/broker/connection/password_verifier.h"

namespace ottla {

std::unique_ptr<SaslServer> make_sasl_server(const BrokerState& broker, PasswordVerifier& passwords,
                                             const BrokerListener& listener, std::string_view mechanism) {
  const auto find = [&broker](ScramMechanism kind, std::string_view user) {
    return find_credential(*broker.image, kind, user);
  };
  if (mechanism == kPlainMechanism) return std::make_unique<PlainServer>(find, broker.sasl_secret, passwords.known);
  if (mechanism == kBearerMechanism) {
    const auto is_local_user = [&broker](std::string_view user) {
      // As "CN=billing", and not as base64, which may end with "=".
      const bool is_of_certificate = user.find_first_not_of('=', user.find('=')) != user.npos;
      return is_of_certificate || user == kAdmin || user == Principal::anonymous().name ||
             has_password(*broker.image, user);
    };
    return std::make_unique<BearerServer>(*listener.tokens, [&broker] { return broker.wall; }, is_local_user);
  }
  const ScramMechanism kind = *find_scram_mechanism(mechanism);
  return std::make_unique<ScramServer>(kind, std::bind_front(find, kind), broker.sasl_secret, *broker.entropy);
}

}  // namespace ottla
