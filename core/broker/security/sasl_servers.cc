#include "core/broker/security/sasl_servers.h"

#include <algorithm>

#include "core/access/bearer.h"
#include "core/access/credentials.h"
#include "core/access/jaas.h"
#include "core/broker/connection/password_verifier.h"
#include "core/foundation/model/principal.h"

namespace ottla {
namespace {

bool is_jaas_user(const BrokerListener& listener, std::string_view user) {
  return listener.jaas_users != nullptr && listener.jaas_users->credentials.contains(user);
}

// As in Kafka, a listener with JAAS users accepts no other users, unless it also offers SCRAM.
std::optional<ScramCredential> find_plain_credential(const BrokerState& broker, const BrokerListener& listener,
                                                     ScramMechanism kind, std::string_view user) {
  if (is_jaas_user(listener, user)) {
    if (kind != JaasUsers::kMechanism) return std::nullopt;
    return listener.jaas_users->credentials.find(user)->second;
  }
  const auto is_scram = [](const std::string& name) { return find_scram_mechanism(name).has_value(); };
  if (listener.jaas_users != nullptr && std::ranges::none_of(listener.mechanisms, is_scram)) return std::nullopt;
  return find_credential(*broker.image, kind, user);
}

}  // namespace

std::unique_ptr<SaslServer> make_sasl_server(const BrokerState& broker, PasswordVerifier& passwords,
                                             const BrokerListener& listener, std::string_view mechanism) {
  const auto find = [&broker](ScramMechanism kind, std::string_view user) {
    return find_credential(*broker.image, kind, user);
  };
  if (mechanism == kPlainMechanism) {
    return std::make_unique<PlainServer>(std::bind_front(find_plain_credential, std::cref(broker), std::cref(listener)),
                                         broker.sasl_secret, passwords.known);
  }
  if (mechanism == kBearerMechanism) {
    const auto is_local_user = [&broker](std::string_view user) {
      // A name with "=", such as "CN=billing", may be a certificate's principal, and so is reserved like a local
      // user's. A trailing "=" does not count, because base64 names end that way.
      const bool is_of_certificate = user.find_first_not_of('=', user.find('=')) != user.npos;
      return is_of_certificate || user == kAdmin || user == Principal::anonymous().name ||
             has_password(*broker.image, user) ||
             std::ranges::any_of(*broker.listeners, [&](const BrokerListener& at) { return is_jaas_user(at, user); });
    };
    return std::make_unique<BearerServer>(*listener.tokens, [&broker] { return broker.wall; }, is_local_user);
  }
  const ScramMechanism kind = *find_scram_mechanism(mechanism);
  return std::make_unique<ScramServer>(kind, std::bind_front(find, kind), broker.sasl_secret, *broker.entropy);
}

}  // namespace ottla
