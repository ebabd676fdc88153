#include "cluster/server/node/security/listener_keys.h"

#include <algorithm>
#include <utility>

#include "cluster/transport/net/certificates.h"
#include "core/access/plain.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/model/handles/security.h"
#include "core/foundation/model/limits/authentication.h"
#include "core/foundation/model/limits/properties.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/named_file.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

constexpr std::string_view kFileScheme = "file:";

// Reads the settings of a listener, and each file that it does not have yet.
class KeyReader {
 public:
  KeyReader(const SettingValues& node, ListenerKeys& keys) : node_(node), keys_(keys) {}

  Result<TlsServer::Options, std::string> tls() {
    TlsServer::Options options;
    const std::vector<std::string> versions = list(settings::kSslEnabledProtocols);
    options.enable_tls_1_2 = std::ranges::count(versions, "TLSv1.2") != 0;
    options.enable_tls_1_3 = std::ranges::count(versions, "TLSv1.3") != 0 && text(settings::kSslProtocol) != "TLSv1.2";
    options.cipher_suites = list(settings::kSslCipherSuites);
    if (const auto password = node_.find(settings::kSslKeyPassword, keys_.listener)) options.key_password = *password;
    OTTLA_TRY(const std::string own,
              store(settings::kSslKeystoreLocation, settings::kSslKeystoreType, settings::kSslKeystorePassword));
    options.certificates = own.empty() ? text(settings::kSslKeystoreCertificateChain) : own;
    options.key = own.empty() ? text(settings::kSslKeystoreKey) : own;
    if (options.certificates.empty() || options.key.empty()) {
      return Failure(
          std::string("TLS needs a certificate: ssl.keystore.location must name a file with the private key and the "
                      "certificates, in PEM or PKCS12"));
    }
    if (text(settings::kSslClientAuth) == "none" || ignores_client_auth(node_, keys_.listener)) return options;
    OTTLA_TRY(const std::string trusted,
              store(settings::kSslTruststoreLocation, settings::kSslTruststoreType, settings::kSslTruststorePassword));
    options.trusted = trusted.empty() ? text(settings::kSslTruststoreCertificates) : trusted;
    options.require_client_certificate = text(settings::kSslClientAuth) == "required";
    if (!options.trusted->empty()) return options;
    return Failure(
        std::string("ssl.client.auth needs ssl.truststore.location: trusting the system's CAs would let anyone in"));
  }

  Result<JwtValidator::Options, std::string> tokens() {
    JwtValidator::Options options{text(settings::kTokenIssuer), list(settings::kTokenAudiences),
                                  text(settings::kTokenSubjectClaim),
                                  Duration::from_s(node_.get(settings::kTokenClockSkewSeconds, keys_.listener)),
                                  text(settings::kTokenGroupsClaim)};
    if (!options.issuer.empty() && !options.audiences.empty()) return options;
    return Failure(
        std::string("OAUTHBEARER needs sasl.oauthbearer.expected.issuer and sasl.oauthbearer.expected.audience"));
  }

  Result<void, std::string> load_token_keys() {
    const std::string url = text(settings::kTokenKeysUrl);
    OTTLA_TRY(const std::string json, file(settings::kTokenKeysUrl, url.substr(kFileScheme.size())));
    auto read = read_jwks(json);
    if (!read.ok()) return Failure(url + ": " + read.error());
    keys_.tokens->set_keys(std::move(*read));
    return {};
  }

  // Nothing if the URL is that of a file.
  Result<std::optional<JwksEndpoint>, std::string> jwks_endpoint() {
    const std::string url = text(settings::kTokenKeysUrl);
    if (url.starts_with(kFileScheme)) return std::optional<JwksEndpoint>();
    const std::string name(settings::kTokenKeysUrl.name);
    const auto parsed = HttpUrl::parse_with_target(url);
    if (!parsed.ok()) return Failure(name + ": " + parsed.error() + ", or a file, such as file:/etc/keys.json");
    const auto milliseconds = [&](const settings::IntegerSetting& handle) {
      return Duration::from_ms(node_.get(handle, keys_.listener));
    };
    JwksEndpoint endpoint{
        {.url = parsed->first, .response_size_max = limits::kIssuerResponseSizeMax, .may_use_proxy = true},
        parsed->second,
        milliseconds(settings::kTokenKeysRefreshMs),
        milliseconds(settings::kTokenKeysBackoffMs),
        milliseconds(settings::kTokenKeysBackoffMaxMs)};
    const HttpUrl& server = endpoint.http.url;
    if (server.user.has_value())
      return Failure(name + ": includes a user, whose password DescribeConfigs would show; expects a URL without one");
    if (!server.is_tls && !is_loopback(server.host) && !node_.get(settings::kInsecureListeners)) {
      return Failure(name +
                     ": has no TLS and is not on loopback, so anyone on the network path could forge tokens; expects "
                     "https. ottla.insecure.listeners=true allows it");
    }
    if (!server.is_tls) return std::optional(std::move(endpoint));
    TlsClient::Options trust;
    if (const std::string path = text(settings::kTokenIssuerTruststore); !path.empty()) {
      auto read = read_user_file(path, limits::kPropertiesSizeMax);
      if (!read.ok()) return Failure(std::string(settings::kTokenIssuerTruststore.name) + ": " + read.error());
      if (read->empty()) return Failure(std::string(settings::kTokenIssuerTruststore.name) + ": " + path + " is empty");
      trust.trusted = std::move(*read);
    }
    auto tls = TlsClient::make(trust);
    if (!tls.ok()) return Failure(std::string(settings::kTokenIssuerTruststore.name) + ": " + tls.error());
    endpoint.http.tls = std::move(*tls);
    return std::optional(std::move(endpoint));
  }

  Result<PrincipalMapper, std::string> mapper() const {
    const std::string rules = text(settings::kSslPrincipalMappingRules);
    if (rules == "DEFAULT") return PrincipalMapper();
    auto parsed = parse_mapping_rules(rules);
    if (!parsed.ok()) return Failure(std::string(settings::kSslPrincipalMappingRules.name) + ": " + parsed.error());
    return parsed;
  }

 private:
  [[nodiscard]] std::string text(const settings::TextSetting& handle) const {
    return std::string(node_.find(handle, keys_.listener).value_or(""));
  }
  [[nodiscard]] std::vector<std::string> list(const settings::ListSetting& handle) const {
    std::vector<std::string> all;
    SettingList parts = node_.get(handle, keys_.listener);
    while (const auto part = parts.next()) all.emplace_back(*part);
    return all;
  }
  Result<std::string, std::string> file(const settings::TextSetting& named_by, const std::string& path) {
    if (keys_.files.contains(path)) return keys_.files[path];
    const auto read = read_user_file(path, limits::kPropertiesSizeMax);
    if (!read.ok()) return Failure(std::string(named_by.name) + ": " + read.error());
    return keys_.files[path] = *read;
  }
  // As PEM; empty if the settings name none.
  Result<std::string, std::string> store(const settings::TextSetting& location, const settings::TextSetting& type,
                                         const settings::TextSetting& password) {
    if (text(location).empty()) return std::string();
    OTTLA_TRY(const std::string bytes, file(location, text(location)));
    if (text(type) == "PEM") return bytes;
    auto pem = keystore_to_pem(bytes, text(password));
    if (!pem.ok()) return Failure(std::string(location.name) + ": " + text(location) + ": " + pem.error());
    return pem;
  }

  const SettingValues& node_;
  ListenerKeys& keys_;
};

// The listener's own setting comes before the file. A wrong one is an error also where PLAIN is not offered.
Result<std::shared_ptr<const JaasUsers>, std::string> read_jaas_users(const SettingValues& node,
                                                                      const Endpoint& endpoint) {
  const bool offers_plain = std::ranges::count(endpoint.mechanisms, kPlainMechanism) != 0;
  const auto given = node.values_from(ConfigSource::static_broker);
  const auto own = given.find("listener.name." + lower_case(endpoint.name) + ".plain." +
                              std::string(settings::kListenerJaasConfig.name));
  const std::string path(offers_plain ? node.find(settings::kJaasFile).value_or("") : "");
  if (own == given.end() && path.empty()) return std::shared_ptr<const JaasUsers>();
  const std::string name = own != given.end() ? own->first : std::string(settings::kJaasFile.name);
  // Otherwise one node's settings could give a password to the admin, which the cluster could not take away.
  if (node.get(settings::kSecure)) {
    return Failure(name + " is refused: a secure cluster has only the users that `ottla user add` creates" +
                   (own == given.end() ? ". KAFKA_OPTS sets it with -Djava.security.auth.login.config" : ""));
  }
  using Text = Result<std::string, std::string>;
  const Text text = own != given.end() ? Text(own->second) : read_user_file(path, limits::kPropertiesSizeMax);
  if (!text.ok()) return Failure(name + ": " + text.error());
  auto users = own != given.end() ? read_jaas_setting(*text) : read_jaas_file(*text, endpoint.name);
  if (!users.ok()) return Failure(name + ": " + (own != given.end() ? "" : path + ": ") + users.error());
  return offers_plain ? std::make_shared<const JaasUsers>(std::move(*users)) : std::shared_ptr<const JaasUsers>();
}

// The server has taken these certificates, so the first one can be read.
Timestamp expiry_of(const TlsServer::Options& options) {
  const auto info = read_certificate(options.certificates);
  return info.ok() ? wall_now() + info->time_left : Timestamp();
}

}  // namespace

bool ignores_client_auth(const SettingValues& node, std::string_view listener) {
  if (listener_protocol(node, listener) != "SASL_SSL" || node.get(settings::kSslClientAuth) == "none") return false;
  const std::string own = "listener.name." + std::string(listener) + "." + std::string(settings::kSslClientAuth.name);
  return std::ranges::none_of(node.values_from(ConfigSource::static_broker),
                              [&](const auto& setting) { return same_listener(setting.first, own); });
}

Result<ListenerKeys, std::string> ListenerKeys::read(const SettingValues& node, const Endpoint& endpoint) {
  ListenerKeys keys;
  keys.listener = endpoint.name;
  KeyReader reader(node, keys);
  if (listener_protocol(node, endpoint.name).ends_with("SSL")) {
    OTTLA_TRY(const TlsServer::Options options, reader.tls());
    auto server = TlsServer::make(options);
    if (!server.ok()) {
      const bool names_setting = server.error().starts_with("ssl.");
      return Failure((names_setting ? "" : "its key store or trust store: ") + server.error());
    }
    keys.tls = std::move(*server);
    keys.expires_at = expiry_of(options);
  }
  if (std::ranges::count(endpoint.mechanisms, kBearerMechanism) != 0) {
    OTTLA_TRY(JwtValidator::Options options, reader.tokens());
    keys.tokens = std::make_shared<JwtValidator>(std::move(options));
    OTTLA_TRY(keys.jwks, reader.jwks_endpoint());
    if (!keys.jwks) OTTLA_TRY_DONE(reader.load_token_keys());
  }
  OTTLA_TRY(keys.map_subject, reader.mapper());
  OTTLA_TRY(keys.jaas_users, read_jaas_users(node, endpoint));
  return keys;
}

// A wrong file of one kind does not hold back those of the other.
Result<void, std::string> ListenerKeys::renew(const SettingValues& node) {
  KeyReader reader(node, *this);
  std::string problem;
  if (tls != nullptr) {
    const auto options = reader.tls();
    problem = options.ok() ? tls->renew(*options) : options.error();
    if (problem.empty()) expires_at = expiry_of(*options);
  }
  if (tokens != nullptr && !jwks) OTTLA_TRY_DONE(reader.load_token_keys());
  if (!problem.empty()) return Failure(std::move(problem));
  return {};
}

}  // namespace ottla
