#include "core/broker/security/security_module.h"

#include "core/access/authorizer.h"
#include "core/broker/connection/connections.h"
#include "core/broker/security/certificate_principal.h"
#include "core/metadata/delta.h"

namespace ottla {

SecurityModule::SecurityModule(BrokerRuntime& broker, InternalProducer& producer)
    : broker_(broker),
      password_checks(*broker.jobs),
      audit(broker, *broker.purgatory, producer),
      http_authenticator(broker, password_checks, audit) {
  const std::string& secret = broker.options.sasl_secret;
  broker.sasl_secret = secret.empty() ? Uuid::random(*broker.entropy).text() : secret;
}

void SecurityModule::apply(const MetadataDelta& delta, bool is_first) {
  const bool may_change_acls = is_first || delta.acls_changed() || delta.features_changed();
  if (may_change_acls && Authorizer::is_enabled(*broker_.image, *broker_.settings))
    broker_.authorizer = std::make_shared<Authorizer>(*broker_.image, *broker_.settings);
}

void SecurityModule::revoke_sessions(const MetadataDelta& delta, Connections& connections) {
  if (!delta.credentials_changed()) return;
  connections.revoke_sessions(
      [&](std::string_view user) { return !has_same_password(*delta.before(), *delta.after(), user); });
}

void SecurityModule::open(Connections& connections, ConnectionId connection, ListenerId listener,
                          const ClientAddress& address, const Principal& principal) {
  const BrokerListener& at = broker_.options.listeners[listener.value()];
  const bool requires_sasl = !at.mechanisms.empty();
  if (requires_sasl || address.certificate_subject.empty())
    return connections.opened(connection, listener, address.text, principal, requires_sasl, address.is_encrypted);
  const auto certified = principal_of_certificate(*broker_.image, at, address.certificate_subject);
  connections.opened(connection, listener, address.text, certified.ok() ? *certified : principal, false,
                     address.is_encrypted);
  if (!certified.ok()) connections.refuse(connection, address.certificate_subject, certified.error());
  audit.add_login(certified.ok() ? *certified : Principal{"User", address.certificate_subject}, address.text, at.name,
                  "certificate", certified.ok());
}

void SecurityModule::on_login(const RequestOwner& client, const SaslAuthenticator& sasl, bool has_succeeded) {
  audit.add_login({"User", std::string(sasl.user())}, client.host(),
                  broker_.options.listeners[client.listener().value()].name, sasl.mechanism(), has_succeeded);
}

}  // namespace ottla
