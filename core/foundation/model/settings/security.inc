// TLS, SASL, authorization and delegation tokens, for nodes and clients. Of these, nodes have TLS, SASL and ACLs. Each setting is supported or refused (SECURITY.md), unless a node loses no protection by ignoring it.

node("authorizer.class.name", string, "", "The authorizer, which lets clients do only what ACLs allow.")
    .only("org.apache.kafka.metadata.authorizer.StandardAuthorizer", kNoJava),
node("super.users", string, "", "Users who may do everything, as User:alice;User:bob. In a secure cluster it is admin."),
node("allow.everyone.if.no.acl.found", boolean, "false",
     "Lets everyone use a resource that has no ACL, until its first ACL is added. It never applies in a secure "
     "cluster."),
node("principal.builder.class", class_name,
     "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
     "A class that determines the principal of a connection.").per_broker().any_listener().refused(kNoJava),
everywhere("security.providers", string, nullptr, "Java classes that provide cryptography.").refused(kNoJava),
clients("security.protocol", string, "PLAINTEXT", "The client's security protocol.")
    .one_of_ignore_case("PLAINTEXT SSL SASL_PLAINTEXT SASL_SSL").built(),

node("ssl.client.auth", string, "none",
     "Whether clients must present a certificate. For a SASL_SSL listener, it must be set with the listener's prefix.")
    .one_of("required requested none").any_listener(),
node("ssl.principal.mapping.rules", string, "DEFAULT",
     "How a certificate's subject becomes a user name, such as RULE:^CN=([^,]+).*$/$1/L,DEFAULT. The first rule that "
     "matches decides. Patterns use RE2 syntax.").any_listener(),
node("ssl.allow.dn.changes", boolean, "false", "Accepts a new certificate with a different name.").any_listener()
    .no_effect(kAnyNewCertificate),
node("ssl.allow.san.changes", boolean, "false", "Accepts a new certificate with different host names.").any_listener()
    .no_effect(kAnyNewCertificate),
everywhere("ssl.protocol", string, "TLSv1.3", "Newest version of TLS to use.").one_of("TLSv1.3 TLSv1.2 TLS")
    .any_listener(),
everywhere("ssl.provider", string, nullptr, "The Java provider of TLS.").per_broker().any_listener().refused(kNoJava),
node("ssl.enabled.protocols", list, "TLSv1.2,TLSv1.3", "Versions of TLS to use.")
    .one_of("TLSv1.2 TLSv1.3 TLSv1.1 TLSv1").any_listener().only("TLSv1.2 TLSv1.3", "older versions are broken")
    .clamped(),
clients("ssl.enabled.protocols", list, "TLSv1.2,TLSv1.3", "Versions of TLS to use. Those before 1.2 are never used.")
    .one_of("TLSv1.2 TLSv1.3 TLSv1.1 TLSv1").built(),
everywhere("ssl.cipher.suites", list, "",
           "Cipher suites to use, by IANA name, such as TLS_AES_256_GCM_SHA384. A TLS version is disabled if none of "
           "them works with it. If empty, OpenSSL's defaults are used.").any_listener(),
node("ssl.keystore.type", string, "JKS", "Format of the key store: PEM or PKCS12. With JKS, the file may be either.").any_listener(),
clients("ssl.keystore.type", string, "JKS", "Format of the key store.").fixed("PEM PKCS12 JKS", kStoreFormats),
everywhere("ssl.keystore.location", string, nullptr, "File with the private key and the certificates.").any_listener(),
everywhere("ssl.keystore.password", password, nullptr, "Password of the key store.").any_listener(),
everywhere("ssl.key.password", password, nullptr, "Password of the private key.").any_listener(),
everywhere("ssl.keystore.key", password, nullptr, "The private key itself, as PEM.").any_listener(),
everywhere("ssl.keystore.certificate.chain", password, nullptr, "The certificate chain itself, as PEM.").any_listener(),
node("ssl.truststore.type", string, "JKS", "Format of the trust store: PEM or PKCS12. With JKS, the file may be either.").any_listener(),
clients("ssl.truststore.type", string, "JKS", "Format of the trust store.").fixed("PEM PKCS12 JKS", kStoreFormats),
everywhere("ssl.truststore.location", string, nullptr,
           "File with the certificates to trust. Without it, a client uses the system's trust store.").any_listener(),
everywhere("ssl.truststore.password", password, nullptr, "Password of the trust store.").any_listener(),
everywhere("ssl.truststore.certificates", password, nullptr, "The trusted certificates themselves, as PEM.").any_listener(),
everywhere("ssl.keymanager.algorithm", string, "SunX509", "Java's way to choose a key.").per_broker().any_listener()
    .refused(kNoJava),
everywhere("ssl.trustmanager.algorithm", string, "PKIX", "Java's way to check a chain.").per_broker().any_listener()
    .refused(kNoJava),
node("ssl.endpoint.identification.algorithm", string, "https",
     "How host names are compared with certificates; empty turns the check off.")
    .per_broker().any_listener()
    .no_effect("a node connects to no listener as a client, and always checks the name of a token's issuer"),
clients("ssl.endpoint.identification.algorithm", string, "https",
        "How host names are compared with certificates; empty turns the check off.").built(),
everywhere("ssl.secure.random.implementation", string, nullptr, "Java's source of randomness.").per_broker()
    .any_listener().refused(kNoJava),
everywhere("ssl.engine.factory.class", class_name, nullptr, "A class that creates TLS engines.").per_broker()
    .any_listener().refused(kNoJava),

clients("sasl.mechanism", string, "GSSAPI", "The client's SASL mechanism.")
    .ours("SCRAM-SHA-512", "Kerberos is not implemented")
    .only("SCRAM-SHA-512 SCRAM-SHA-256 PLAIN OAUTHBEARER", "Kerberos is not implemented")
    .built(),
node("sasl.enabled.mechanisms", list, "GSSAPI", "SASL mechanisms that clients of SASL listeners can use.")
    .any_listener().ours("SCRAM-SHA-512,SCRAM-SHA-256", "Kerberos is not implemented")
    .only("SCRAM-SHA-512 SCRAM-SHA-256 PLAIN OAUTHBEARER", "Kerberos is not implemented"),
node("sasl.mechanism.inter.broker.protocol", string, "GSSAPI", "SASL mechanism between nodes.")
    .no_effect(kNoProtocolBetweenNodes),
node("sasl.mechanism.controller.protocol", string, "GSSAPI", "SASL mechanism from nodes to the controller.")
    .no_effect(kNoProtocolBetweenNodes),
node("connections.max.reauth.ms", int64, "0",
     "Maximum lifetime of a SASL authentication. A client must re-authenticate before then, or its next request "
     "closes the connection. With 0, a password is valid indefinitely, and a token until it expires.")
    .at_least(0).any_listener(),
node("sasl.server.max.receive.size", int32, "524288", "Maximum size of a request before a client is authenticated.")
    .between(1, limits::kUnauthenticatedFrameSizeMax).clamped(),
node("sasl.jaas.config", password, nullptr,
     "The PLAIN users of a listener, if set as `listener.name.LISTENER.plain.sasl.jaas.config`: "
     "`...PlainLoginModule required user_alice=\"...\";`. A secure cluster refuses them.").any_listener(),
clients("sasl.jaas.config", password, nullptr,
        "The user and the password: `...ScramLoginModule required username=\"alice\" password=\"...\";`. With OAUTHBEARER, "
        "`token=\"...\";`, or `clientId`, `clientSecret`, `scope` and `ssl.truststore.location` for the token endpoint.").built(),
node("sasl.server.callback.handler.class", class_name, nullptr, "A class that verifies credentials.").any_listener()
    .refused(kNoJava),
everywhere("sasl.client.callback.handler.class", class_name, nullptr, "A class that handles the client's SASL callbacks.")
    .any_listener().refused(kNoJava),
everywhere("sasl.login.class", class_name, nullptr, "A class that performs the JAAS login.").per_broker().any_listener()
    .refused(kNoJava),
node("sasl.login.callback.handler.class", class_name, nullptr, "A class that provides the secrets for the JAAS login.")
    .any_listener().refused(kNoJava),
clients("sasl.login.callback.handler.class", class_name, nullptr,
        "Java's class that gets tokens from sasl.oauthbearer.token.endpoint.url. Ottla's client does that with or "
        "without this setting.")
    .only("org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler "
          "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler", kNoJava).built(),
everywhere("sasl.login.refresh.window.factor", float64, "0.8",
           "Fraction of a token's lifetime after which a new one is fetched.").between_reals(0.5, 1.0).any_listener()
    .refused(kNoSaslToTune),
everywhere("sasl.login.refresh.window.jitter", float64, "0.05",
           "Random jitter, as a fraction, of the time after which a token is renewed.")
    .between_reals(0.0, 0.25).any_listener()
    .refused(kNoSaslToTune),
everywhere("sasl.login.refresh.min.period.seconds", int16, "60", "Minimum time between two tokens.").between(0, 900)
    .any_listener().refused(kNoSaslToTune),
everywhere("sasl.login.refresh.buffer.seconds", int16, "300",
           "A new token is fetched at least this long before the current one expires.").between(0, 3600).any_listener()
    .refused(kNoSaslToTune),
everywhere("sasl.login.connect.timeout.ms", int32, nullptr, "How long a connection to the token's issuer may take.")
    .any_listener().refused(kNoSaslToTune),
node("sasl.login.read.timeout.ms", int32, nullptr, "How long the response of a token's issuer may take.")
    .any_listener().refused(kNoTokenRequests),
clients("sasl.login.read.timeout.ms", int32, nullptr, "How long a request for a token may take. Defaults to 10 s.")
    .at_least(1).built(),
node("sasl.login.retry.backoff.max.ms", int64, "10000", "Maximum delay between attempts to reach a token's issuer.")
    .any_listener().refused(kNoTokenRequests),
clients("sasl.login.retry.backoff.max.ms", int64, "10000", "Maximum delay between attempts to reach a token's issuer.")
    .at_least(1).built(),
node("sasl.login.retry.backoff.ms", int64, "100", "Initial delay between attempts to reach a token's issuer.")
    .any_listener().refused(kNoTokenRequests),
clients("sasl.login.retry.backoff.ms", int64, "100", "Initial delay between attempts to reach a token's issuer.")
    .at_least(1).built(),

node("sasl.kerberos.service.name", string, nullptr, "The service's name in Kerberos.").per_broker().any_listener()
    .no_effect("no listener offers Kerberos, which is not implemented"),
clients("sasl.kerberos.service.name", string, nullptr, "The service's name in Kerberos.").refused(kNoSasl),
everywhere("sasl.kerberos.kinit.cmd", string, "/usr/bin/kinit", "The program that fetches tickets.").per_broker()
    .any_listener().refused(kNoSaslToTune),
everywhere("sasl.kerberos.ticket.renew.window.factor", float64, "0.8",
           "Fraction of a ticket's lifetime after which it is renewed.")
    .per_broker().any_listener().refused(kNoSaslToTune),
everywhere("sasl.kerberos.ticket.renew.jitter", float64, "0.05",
           "Random jitter, as a fraction, of the time after which a ticket is renewed.").per_broker().any_listener()
    .refused(kNoSaslToTune),
everywhere("sasl.kerberos.min.time.before.relogin", int64, "60000", "Minimum time between two logins to Kerberos.")
    .per_broker().any_listener().refused(kNoSaslToTune),
node("sasl.kerberos.principal.to.local.rules", list, "DEFAULT", "How a Kerberos name becomes a principal.").per_broker()
    .any_listener().refused(kNoSasl),

everywhere("sasl.oauthbearer.jwt.retriever.class", class_name,
           "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever", "A class that fetches tokens.")
    .any_listener().refused(kNoSasl),
everywhere("sasl.oauthbearer.jwt.validator.class", class_name,
           "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", "A class that checks tokens.")
    .any_listener().refused(kNoSasl),
node("sasl.oauthbearer.scope", string, nullptr, "Scope of the tokens to request.").any_listener().refused(kNoTokenRequests),
clients("sasl.oauthbearer.scope", string, nullptr, "Scope of the tokens to request.").built(),
node("sasl.oauthbearer.client.credentials.client.id", string, nullptr, "Client id for token requests.").any_listener()
    .refused(kNoTokenRequests),
clients("sasl.oauthbearer.client.credentials.client.id", string, nullptr, "Client id for token requests.").built(),
node("sasl.oauthbearer.client.credentials.client.secret", password, nullptr, "Client secret for token requests.")
    .any_listener().refused(kNoTokenRequests),
clients("sasl.oauthbearer.client.credentials.client.secret", password, nullptr, "Client secret for token requests.").built(),
everywhere("sasl.oauthbearer.assertion.algorithm", string, "RS256", "How the client's own assertion is signed.")
    .any_listener().refused(kNoSaslToTune),
everywhere("sasl.oauthbearer.assertion.claim.aud", string, nullptr, "The assertion's audience.").any_listener()
    .refused(kNoSasl),
everywhere("sasl.oauthbearer.assertion.claim.exp.seconds", int32, "300", "The assertion's lifetime.").between(0, 86400)
    .any_listener().refused(kNoSaslToTune),
everywhere("sasl.oauthbearer.assertion.claim.iss", string, nullptr, "The assertion's issuer.").any_listener()
    .refused(kNoSasl),
everywhere("sasl.oauthbearer.assertion.claim.jti.include", boolean, "false", "The assertion carries an id.")
    .any_listener().refused(kNoSaslToTune),
everywhere("sasl.oauthbearer.assertion.claim.nbf.seconds", int32, "60", "How far back the assertion's lifetime begins.")
    .between(0, 3600).any_listener().refused(kNoSaslToTune),
everywhere("sasl.oauthbearer.assertion.claim.sub", string, nullptr, "The assertion's subject.").any_listener()
    .refused(kNoSasl),
everywhere("sasl.oauthbearer.assertion.file", string, nullptr, "A file with a pre-generated assertion.").any_listener()
    .refused(kNoSasl),
everywhere("sasl.oauthbearer.assertion.private.key.file", string, nullptr, "File of the key that signs the assertion.")
    .any_listener().refused(kNoSasl),
everywhere("sasl.oauthbearer.assertion.private.key.passphrase", password, nullptr,
           "Passphrase of the key that signs the assertion.").any_listener().refused(kNoSasl),
everywhere("sasl.oauthbearer.assertion.template.file", string, nullptr, "File of the assertion's fixed part.")
    .any_listener().refused(kNoSasl),
everywhere("sasl.oauthbearer.scope.claim.name", string, "scope", "The claim that holds the scope.").any_listener()
    .refused(kNoSaslToTune),
node("sasl.oauthbearer.sub.claim.name", string, "sub", "The claim that holds the subject.").any_listener(),
clients("sasl.oauthbearer.sub.claim.name", string, "sub", "The claim that holds the subject.")
    .refused(kNoSaslToTune),
node("sasl.oauthbearer.token.endpoint.url", string, nullptr, "Address of the token issuer.").any_listener()
    .refused(kNoTokenRequests),
clients("sasl.oauthbearer.token.endpoint.url", string, nullptr,
        "Where the client gets its tokens for OAUTHBEARER, using its client id and secret.").built(),
node("sasl.oauthbearer.jwks.endpoint.url", string, nullptr,
     "The issuer's keys, such as https://login.example/certs or file:/etc/keys.json.").any_listener(),
clients("sasl.oauthbearer.jwks.endpoint.url", string, nullptr, "Address of the issuer's keys.")
    .refused(kNoSasl),
node("sasl.oauthbearer.jwks.endpoint.refresh.ms", int64, "3600000",
     "How often the issuer's keys are fetched. A token signed by an unknown key also triggers a fetch.")
    .at_least(1000).any_listener(),
clients("sasl.oauthbearer.jwks.endpoint.refresh.ms", int64, "3600000", "How often the issuer's keys are fetched.")
    .refused(kNoSaslToTune),
node("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", int64, "100",
     "Initial delay after the issuer's keys could not be fetched.").at_least(1).any_listener(),
clients("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", int64, "100",
        "Initial delay after the issuer's keys could not be fetched.").refused(kNoSaslToTune),
node("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", int64, "10000",
     "Maximum delay after the issuer's keys could not be fetched.").at_least(1).any_listener(),
clients("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", int64, "10000",
        "Maximum delay after the issuer's keys could not be fetched.").refused(kNoSaslToTune),
node("sasl.oauthbearer.clock.skew.seconds", int32, "30",
           "How far clocks may differ when a token's times are checked.").at_least(0).any_listener(),
clients("sasl.oauthbearer.clock.skew.seconds", int32, "30",
           "How far clocks may differ when a token's times are checked.").at_least(0)
    .refused(kNoSaslToTune),
everywhere("sasl.oauthbearer.allow.unverified.audience", boolean, "false", "Accepts tokens for other audiences.")
    .any_listener().refused(kNoSasl),
node("sasl.oauthbearer.expected.audience", list, "", "Audiences that a token can have.").any_listener(),
clients("sasl.oauthbearer.expected.audience", list, "", "Audiences that a token can have.")
    .refused(kNoSasl),
everywhere("sasl.oauthbearer.allow.unverified.issuer", boolean, "false", "Accepts tokens from any issuer.")
    .any_listener()
    .refused(kNoSasl),
node("sasl.oauthbearer.expected.issuer", string, nullptr, "The issuer that tokens must have.").any_listener(),
clients("sasl.oauthbearer.expected.issuer", string, nullptr, "The issuer that tokens must have.")
    .refused(kNoSasl),
clients("sasl.oauthbearer.header.urlencode", boolean, "false",
        "Encodes the client's id and secret as the standard says.").built(),

node("delegation.token.secret.key", password, nullptr, "Secret for signing delegation tokens.")
    .refused(kNoTokens),
node("delegation.token.max.lifetime.ms", int64, "604800000", "Maximum lifetime of a delegation token.").at_least(1)
    .refused(kNoTokens),
node("delegation.token.expiry.time.ms", int64, "86400000", "Lifetime of a delegation token that is not renewed.")
    .at_least(1).refused(kNoTokens),
node("delegation.token.expiry.check.interval.ms", int64, "3600000", "How often expired delegation tokens are removed.")
    .at_least(1).refused(kNoTokens),
