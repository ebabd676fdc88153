// Handles for the settings of TLS, authentication, authorization and the audit log.
#pragma once

#include "core/foundation/model/handles/handle.h"

namespace ottla::settings {

inline constexpr BooleanSetting kAllowEveryoneIfNoAclFound{SettingScope::node, "allow.everyone.if.no.acl.found"};
inline constexpr BooleanSetting kAuditEnable{SettingScope::node, "ottla.audit.enable"};
inline constexpr ListSetting kAuditInclude{SettingScope::node, "ottla.audit.include"};
inline constexpr TextSetting kAuthorizerClassName{SettingScope::node, "authorizer.class.name"};
inline constexpr IntegerSetting kConnectionFailedAuthenticationDelayMs{SettingScope::node,
                                                                       "connection.failed.authentication.delay.ms"};
inline constexpr BooleanSetting kInsecureListeners{SettingScope::node, "ottla.insecure.listeners"};
inline constexpr IntegerSetting kConnectionsMaxReauthMs{SettingScope::node, "connections.max.reauth.ms"};
inline constexpr ListSetting kSaslEnabledMechanisms{SettingScope::node, "sasl.enabled.mechanisms"};
inline constexpr TextSetting kListenerJaasConfig{SettingScope::node, "sasl.jaas.config"};
inline constexpr TextSetting kJaasFile{SettingScope::node, "ottla.jaas.file"};
inline constexpr IntegerSetting kSaslServerMaxReceiveSize{SettingScope::node, "sasl.server.max.receive.size"};
inline constexpr BooleanSetting kSecure{SettingScope::node, "ottla.secure"};
inline constexpr ListSetting kSslCipherSuites{SettingScope::node, "ssl.cipher.suites"};
inline constexpr TextSetting kSslClientAuth{SettingScope::node, "ssl.client.auth"};
inline constexpr ListSetting kSslEnabledProtocols{SettingScope::node, "ssl.enabled.protocols"};
inline constexpr TextSetting kSslKeyPassword{SettingScope::node, "ssl.key.password"};
inline constexpr TextSetting kSslKeystoreCertificateChain{SettingScope::node, "ssl.keystore.certificate.chain"};
inline constexpr TextSetting kSslKeystoreKey{SettingScope::node, "ssl.keystore.key"};
inline constexpr TextSetting kSslKeystoreLocation{SettingScope::node, "ssl.keystore.location"};
inline constexpr TextSetting kSslKeystoreType{SettingScope::node, "ssl.keystore.type"};
inline constexpr TextSetting kSslKeystorePassword{SettingScope::node, "ssl.keystore.password"};
inline constexpr TextSetting kSslPrincipalMappingRules{SettingScope::node, "ssl.principal.mapping.rules"};
inline constexpr TextSetting kSslProtocol{SettingScope::node, "ssl.protocol"};
inline constexpr TextSetting kSslTruststoreCertificates{SettingScope::node, "ssl.truststore.certificates"};
inline constexpr TextSetting kSslTruststoreLocation{SettingScope::node, "ssl.truststore.location"};
inline constexpr TextSetting kSslTruststorePassword{SettingScope::node, "ssl.truststore.password"};
inline constexpr TextSetting kSslTruststoreType{SettingScope::node, "ssl.truststore.type"};
inline constexpr ListSetting kTokenAudiences{SettingScope::node, "sasl.oauthbearer.expected.audience"};
inline constexpr IntegerSetting kTokenClockSkewSeconds{SettingScope::node, "sasl.oauthbearer.clock.skew.seconds"};
inline constexpr TextSetting kTokenGroupsClaim{SettingScope::node, "ottla.oauthbearer.groups.claim.name"};
inline constexpr TextSetting kTokenIssuer{SettingScope::node, "sasl.oauthbearer.expected.issuer"};
inline constexpr TextSetting kTokenIssuerTruststore{SettingScope::node, "ottla.oauthbearer.truststore.location"};
inline constexpr IntegerSetting kTokenKeysBackoffMaxMs{SettingScope::node,
                                                       "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"};
inline constexpr IntegerSetting kTokenKeysBackoffMs{SettingScope::node,
                                                    "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"};
inline constexpr IntegerSetting kTokenKeysRefreshMs{SettingScope::node, "sasl.oauthbearer.jwks.endpoint.refresh.ms"};
inline constexpr TextSetting kTokenKeysUrl{SettingScope::node, "sasl.oauthbearer.jwks.endpoint.url"};
inline constexpr TextSetting kTokenSubjectClaim{SettingScope::node, "sasl.oauthbearer.sub.claim.name"};
inline constexpr TextSetting kSuperUsers{SettingScope::node, "super.users"};
inline constexpr TextSetting kAdminPasswordFile{SettingScope::node, "ottla.admin.password.file"};
inline constexpr TextSetting kBootstrapSecretFile{SettingScope::node, "ottla.bootstrap.secret.file"};

}  // namespace ottla::settings
