// The module that authenticates clients, keeps the authorizer current, and records denials and the audit log.
//
// The authorizer always reflects the ACLs of the broker's current image. Audit entries wait until the broker has been
// ready, because it cannot write to a topic before that. After stop() they are given up.
//
// A session ends when its user's password changes. Otherwise a stolen password would keep working for as long as
// the thief keeps a connection open.
#pragma once

#include <string>

#include "core/access/denial_log.h"
#include "core/broker/connection/password_verifier.h"
#include "core/broker/runtime/broker_runtime.h"
#include "core/broker/runtime/output.h"
#include "core/broker/security/audit_log.h"
#include "core/broker/security/http_authenticator.h"
#include "core/foundation/model/client_address.h"

namespace ottla {

class Connections;
class RequestOwner;

class SecurityModule {
  BrokerRuntime& broker_;

 public:
  // The references must outlive this object.
  SecurityModule(BrokerRuntime& broker, InternalProducer& producer);

  bool turn() { return broker_.has_been_ready && audit.turn(); }
  [[nodiscard]] Instant next_deadline() const {
    return broker_.has_been_ready ? audit.next_deadline() : Instant::never();
  }
  void apply(const MetadataDelta& delta, bool is_first);
  // Ends the sessions of the users whose passwords have changed.
  void revoke_sessions(const MetadataDelta& delta, Connections& connections);
  // Returns false if the job belongs to another module.
  bool completed(JobId id, Job& result) { return password_checks.completed(id, result); }
  void write_metrics(std::string& text) const { audit.write_metrics(text); }

  // Opens a client's connection as Broker::client_opened() describes. A certificate that maps to no principal is refused.
  void open(Connections& connections, ConnectionId connection, ListenerId listener, const ClientAddress& address,
            const Principal& principal);
  void on_login(const RequestOwner& client, const SaslAuthenticator& sasl, bool has_succeeded);

  PasswordVerifier password_checks;
  DenialLog denials;
  AuditLog audit;
  HttpAuthenticator http_authenticator;
};

}  // namespace ottla
