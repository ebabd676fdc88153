#include "cluster/transport/net/certificates.h"

#include <openssl/x509v3.h>

#include <algorithm>
#include <cctype>

#include "cluster/transport/net/open_ssl.h"
#include "cluster/transport/net/socket.h"
#include "core/foundation/model/limits/certificates.h"

namespace ottla {
namespace {

constexpr long kDay = 24L * 3600;
constexpr int kCaValidityDays = 100 * 365;
constexpr int kNodeValidityDays = 99 * 365;

std::string pem_of(const X509* certificate) {
  const MemoryBio text;
  return OpenSsl::get().PEM_write_bio_X509(text.bio(), certificate) == 1 ? text.written() : "";
}
std::string pem_of(const EVP_PKEY* key) {
  const MemoryBio text;
  return OpenSsl::get().PEM_write_bio_PrivateKey(text.bio(), key, nullptr, nullptr, 0, nullptr, nullptr) == 1
             ? text.written()
             : "";
}

// Adds an X.509 extension to a certificate.
bool add(X509* to, X509* issuer, int what, const std::string& value) {
  const OpenSsl& ssl = OpenSsl::get();
  X509V3_CTX context;
  ssl.X509V3_set_ctx(&context, issuer, to, nullptr, nullptr, 0);
  const SslPtr<X509_EXTENSION> extension(ssl.X509V3_EXT_conf_nid(nullptr, &context, what, value.c_str()),
                                         ssl.X509_EXTENSION_free);
  return extension != nullptr && ssl.X509_add_ext(to, extension.get(), -1) == 1;
}

struct CertificateSpec {
  std::string name;
  std::string uses{};   // extended key usage; empty: a self-signed CA
  std::string names{};  // subject alternative names
  int days = 0;
};

Result<std::string, std::string> issue_certificate(const std::string& authority, const std::string& public_key,
                                                   const CertificateSpec& wanted) {
  OTTLA_TRY_DONE(OpenSsl::load());
  const OpenSsl& ssl = OpenSsl::get();
  const auto& [name, uses, names, days] = wanted;
  const SslPtr<X509> made(ssl.X509_new(), ssl.X509_free);
  const auto key = MemoryBio(public_key).public_key();
  const auto issuer = MemoryBio(authority).next_certificate();
  const auto issuer_key = MemoryBio(authority).private_key();
  ssl.ERR_clear_error();
  if (made == nullptr || key == nullptr) return Failure(std::string("the public key cannot be read"));
  if (issuer_key == nullptr || (issuer == nullptr) != uses.empty())
    return Failure(std::string("the authority cannot be read"));
  X509_NAME* subject = ssl.X509_get_subject_name(made.get());
  constexpr size_t kNameMax = 64;  // the limit for a common name; the alternative names are not shortened
  const std::string short_name = name.substr(0, kNameMax);
  const auto* text = reinterpret_cast<const unsigned char*>(short_name.c_str());
  uint64_t number = 0;
  bool succeeded = ssl.RAND_bytes(reinterpret_cast<unsigned char*>(&number), sizeof(number)) == 1 &&
                   ssl.ASN1_INTEGER_set_uint64(ssl.X509_get_serialNumber(made.get()), number >> 1 | 1) == 1 &&
                   ssl.X509_set_version(made.get(), X509_VERSION_3) == 1 &&
                   ssl.X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, text, -1, -1, 0) == 1 &&
                   ssl.X509_set_issuer_name(
                       made.get(), issuer == nullptr ? subject : ssl.X509_get_subject_name(issuer.get())) == 1 &&
                   ssl.X509_set_pubkey(made.get(), key.get()) == 1;
  // The clocks of clients may be behind.
  ssl.X509_gmtime_adj(ssl.X509_getm_notBefore(made.get()), -kDay);
  ssl.X509_gmtime_adj(ssl.X509_getm_notAfter(made.get()), days * kDay);
  X509* signer = issuer == nullptr ? made.get() : issuer.get();
  succeeded = succeeded && add(made.get(), signer, NID_subject_key_identifier, "hash");
  if (issuer == nullptr) {
    succeeded = succeeded && add(made.get(), signer, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
                add(made.get(), signer, NID_key_usage, "critical,keyCertSign,cRLSign");
  } else {
    succeeded = succeeded && add(made.get(), signer, NID_basic_constraints, "critical,CA:FALSE") &&
                add(made.get(), signer, NID_key_usage, "critical,digitalSignature") &&
                add(made.get(), signer, NID_ext_key_usage, uses) &&
                add(made.get(), signer, NID_authority_key_identifier, "keyid") &&
                (names.empty() || add(made.get(), signer, NID_subject_alt_name, names));
  }
  if (!succeeded || ssl.X509_sign(made.get(), issuer_key.get(), ssl.EVP_sha256()) == 0) {
    ssl.ERR_clear_error();
    return Failure("OpenSSL cannot create a certificate for " + (names.empty() ? name : names));
  }
  return pem_of(made.get());
}

}  // namespace

Result<KeyPair, std::string> make_key_pair() {
  OTTLA_TRY(const OpenSsl* ssl, OpenSsl::load());
  const SslPtr<EVP_PKEY> key(ssl->EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), ssl->EVP_PKEY_free);
  const MemoryBio public_key;
  if (key == nullptr || ssl->PEM_write_bio_PUBKEY(public_key.bio(), key.get()) != 1)
    return Failure(std::string("OpenSSL cannot generate a key"));
  return KeyPair{pem_of(key.get()), public_key.written()};
}

Result<std::string, std::string> make_ca(const std::string& name) {
  OTTLA_TRY(const KeyPair keys, make_key_pair());
  OTTLA_TRY(const std::string certificate,
            issue_certificate(keys.private_key, keys.public_key, {.name = name, .days = kCaValidityDays}));
  return certificate + keys.private_key;
}

// Other characters mean something in the list that OpenSSL reads.
Result<void, std::string> check_host_name(const std::string& name) {
  const auto fits = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_'; };
  if (is_ip_address(name) || (!name.empty() && name.size() < 254 && std::ranges::all_of(name, fits))) return {};
  return Failure("\"" + name + "\" cannot be used in a certificate; expects a host name or address, without a port");
}

Result<std::string, std::string> issue_server_certificate(const std::string& authority, const std::string& public_key,
                                                          const std::vector<std::string>& names, int days) {
  if (names.empty() || names.size() > limits::kCertificateNamesMax)
    return Failure("a certificate needs 1 to " + std::to_string(limits::kCertificateNamesMax) + " names");
  std::string list;
  for (const std::string& name : names) {
    OTTLA_TRY_DONE(check_host_name(name));
    list += (list.empty() ? "" : ",") + std::string(is_ip_address(name) ? "IP:" : "DNS:") + name;
  }
  return issue_certificate(authority, public_key,
                           {.name = names.front(), .uses = "serverAuth", .names = list, .days = days});
}

Result<std::string, std::string> issue_node_certificate(const std::string& authority, const std::string& public_key,
                                                        const std::string& name) {
  return issue_certificate(authority, public_key,
                           {.name = name, .uses = "serverAuth,clientAuth", .days = kNodeValidityDays});
}

Result<CertificateInfo, std::string> read_certificate(const std::string& text) {
  OTTLA_TRY(const OpenSsl* ssl, OpenSsl::load());
  const auto read = MemoryBio(text).next_certificate();
  int days = 0;
  int seconds = 0;
  if (read == nullptr || ssl->ASN1_TIME_diff(&days, &seconds, nullptr, ssl->X509_get0_notAfter(read.get())) != 1) {
    ssl->ERR_clear_error();
    return Failure(std::string("expects a certificate in PEM"));
  }
  return CertificateInfo{pem_of(read.get()), subject_of(read.get()), issuer_of(read.get()), fingerprint_of(read.get()),
                         Duration::from_s(int64_t{days} * kDay + seconds)};
}

std::vector<CertificateInfo> read_certificates(const std::string& text) {
  std::vector<CertificateInfo> all;
  for (size_t at = text.find(kCertificateBegin); at != text.npos; at = text.find(kCertificateBegin, at + 1)) {
    if (auto info = read_certificate(text.substr(at)); info.ok()) all.push_back(std::move(*info));
  }
  return all;
}

Result<std::string, std::string> keystore_to_pem(const std::string& store, const std::string& password) {
  if (store.starts_with("\xFE\xED\xFE\xED")) {
    return Failure(
        std::string("is in Java's JKS format; convert it with: keytool -importkeystore -srckeystore FILE -destkeystore "
                    "store.p12 -deststoretype PKCS12"));
  }
  if (store.find("-----BEGIN ") != store.npos) return store;
  OTTLA_TRY(const OpenSsl* ssl, OpenSsl::load());
  const SslPtr<PKCS12> read(ssl->d2i_PKCS12_bio(MemoryBio(store).bio(), nullptr), ssl->PKCS12_free);
  EVP_PKEY* key = nullptr;
  X509* own = nullptr;
  STACK_OF(X509)* others = nullptr;
  const bool is_open = read != nullptr && ssl->PKCS12_parse(read.get(), password.c_str(), &key, &own, &others) == 1;
  ssl->ERR_clear_error();
  std::string pem = (key == nullptr ? "" : pem_of(key)) + (own == nullptr ? "" : pem_of(own));
  ssl->EVP_PKEY_free(key);
  ssl->X509_free(own);
  const SslPtr<OPENSSL_STACK> rest(reinterpret_cast<OPENSSL_STACK*>(others), ssl->OPENSSL_sk_free);
  while (auto* next = static_cast<X509*>(ssl->OPENSSL_sk_shift(rest.get()))) {
    pem += pem_of(next);
    ssl->X509_free(next);
  }
  if (read == nullptr) return Failure(std::string("expects PEM, which begins with -----BEGIN, or PKCS12"));
  if (!is_open)
    return Failure(
        std::string("cannot be opened; is the store's password right? If it is, the store's cipher is too old; convert "
                    "it with: openssl pkcs12 -legacy -in FILE -nodes -out store.pem"));
  if (pem.empty()) return Failure(std::string("holds no certificate"));
  return pem;
}

}  // namespace ottla
