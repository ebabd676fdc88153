//! How the driver authenticates (../../README.md, "Authentication").

use std::env::var;
use std::sync::Arc;

use rskafka::client::{ClientBuilder, Credentials, OauthBearerCredentials, SaslConfig};
use rustls::pki_types::{pem::PemObject, CertificateDer};

fn secret() -> String {
    var("SASL_SECRET").expect("a secret")
}

pub fn add_to(builder: ClientBuilder) -> ClientBuilder {
    let Ok(mechanism) = var("SASL_MECHANISM") else {
        return builder;
    };
    let authority = CertificateDer::from_pem_file(var("SASL_TRUST").expect("a file")).expect("PEM");
    let mut trusted = rustls::RootCertStore::empty();
    trusted.add(authority).expect("a certificate");
    let tls = rustls::ClientConfig::builder()
        .with_root_certificates(trusted)
        .with_no_client_auth();
    let credentials = Credentials::new(var("SASL_USER").expect("a user"), secret());
    builder.tls_config(Arc::new(tls)).sasl_config(match mechanism.as_str() {
        "SCRAM-SHA-256" => SaslConfig::ScramSha256(credentials),
        "SCRAM-SHA-512" => SaslConfig::ScramSha512(credentials),
        "PLAIN" => SaslConfig::Plain(credentials),
        "OAUTHBEARER" => SaslConfig::Oauthbearer(OauthBearerCredentials {
            callback: Arc::new(|| Box::pin(async { Ok(secret()) })),
            authz_id: None,
            bearer_kvs: Vec::new(),
        }),
        other => panic!("no mechanism {other}"),
    })
}
