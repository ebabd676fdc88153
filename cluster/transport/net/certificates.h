// Issues and reads X.509 certificates. All texts are PEM.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/result.h"
#include "core/foundation/base/time.h"

namespace ottla {

struct KeyPair {
  std::string private_key;
  std::string public_key;
};
Result<KeyPair, std::string> make_key_pair();

// Returns the certificate of a new CA, followed by its private key. It is valid for a hundred years.
Result<std::string, std::string> make_ca(const std::string& name);
// Whether a name or address can be used in a certificate.
Result<void, std::string> check_host_name(const std::string& name);
// For a server that clients reach at these names or addresses.
Result<std::string, std::string> issue_server_certificate(const std::string& authority, const std::string& public_key,
                                                          const std::vector<std::string>& names, int days);
// For both ends of links between nodes, for 99 years.
Result<std::string, std::string> issue_node_certificate(const std::string& authority, const std::string& public_key,
                                                        const std::string& name);

struct CertificateInfo {
  std::string pem;  // the certificate alone
  std::string subject;
  std::string issuer;
  std::string fingerprint;
  Duration time_left;
};
// Reads the first certificate in a text.
Result<CertificateInfo, std::string> read_certificate(const std::string& text);
// Reads them all.
std::vector<CertificateInfo> read_certificates(const std::string& text);
inline constexpr std::string_view kCertificateBegin = "-----BEGIN CERTIFICATE-----";

// Converts a key store or trust store in PEM or PKCS12 to PEM. The error for JKS says how to convert it.
Result<std::string, std::string> keystore_to_pem(const std::string& store, const std::string& password);

}  // namespace ottla
