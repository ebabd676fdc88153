// The keys of one listener, as the settings name them: its own certificate, the CAs of client certificates, the
// keys that sign tokens, and the passwords of its JAAS users.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cluster/server/node/config/endpoints.h"
#include "cluster/server/node/security/jwks_fetcher.h"
#include "cluster/server/node/security/jwt_validator.h"
#include "cluster/server/node/security/principal_mapper.h"
#include "cluster/transport/net/tls.h"
#include "core/access/jaas.h"
#include "core/foundation/base/time.h"

namespace ottla {

struct ListenerKeys {
  using Files = std::map<std::string, std::string>;  // path -> content

  // Errors name the setting that is wrong or missing.
  static Result<ListenerKeys, std::string> read(const SettingValues& node, const Endpoint& endpoint);
  // Uses what `files` has now. What cannot be used leaves the old keys in place.
  Result<void, std::string> renew(const SettingValues& node);

  std::string listener;
  Files files;                                  // all that the keys came from
  std::shared_ptr<TlsServer> tls;               // null: plain text
  Timestamp expires_at;                         // its certificate
  std::shared_ptr<JwtValidator> tokens;         // null: it offers no OAUTHBEARER
  std::optional<JwksEndpoint> jwks;             // nothing: the issuer's keys are in a file
  PrincipalMapper map_subject;                  // null: a certificate's subject is its user's name
  std::shared_ptr<const JaasUsers> jaas_users;  // null: the settings name none
};

// Whether ssl.client.auth requires certificates, but not at this listener. As in Kafka (KIP-684), a SASL listener
// follows only listener.name.<name>.ssl.client.auth.
bool ignores_client_auth(const SettingValues& node, std::string_view listener);

}  // namespace ottla
