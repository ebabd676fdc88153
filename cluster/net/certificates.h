// Makes certificates, so that nobody has to, and reads those of others. Texts are PEM.
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"

namespace ottla {

struct KeyPair {
  std::string private_key;
  std::string public_key;
};
Result<KeyPair, std::string> make_key_pair();

// An authority is its certificate, followed by its private key. It vouches for others, for a hundred years.
Result<std::string, std::string> make_authority(const std::string& name);
// Whether a name or address can stand in a certificate.
Result<void, std::string> check_host_name(const std::string& name);
// For a server that clients call by these names or addresses.
Result<std::string, std::string> issue_server_certificate(const std::string& authority, const std::string& public_key,
                                                const std::vector<std::string>& names, int days);
// For both ends of links between nodes, for 99 years.
Result<std::string, std::string> issue_node_certificate(const std::string& authority, const std::string& public_key,
                                              const std::string& name);

struct CertificateInfo {
  std::string pem;  // the certificate alone
  std::string subject;
  std::string fingerprint;
  Duration time_left;
};
// Of the first certificate in a text.
Result<CertificateInfo, std::string> read_certificate(const std::string& text);

// What a key store or trust store holds, which may be PEM already, or PKCS12. The error for JKS says how to convert it.
Result<std::string, std::string> pem_of_store(const std::string& store, const std::string& password);

}  // namespace ottla
