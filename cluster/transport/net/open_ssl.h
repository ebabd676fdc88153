// OpenSSL, loaded when the first TLS connection needs it. So a node without TLS starts as fast as if there were none,
// uses no more memory, and runs on machines that lack it. No Mac has it, so there it is linked.
#pragma once

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/rand.h>
#include <openssl/rsa.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/foundation/base/result.h"

namespace ottla {

// The functions that we call. Those that OpenSSL's headers make of others, by macros, need only the others.
#define OTTLA_OPEN_SSL_FUNCTIONS(USE)    \
  USE(ASN1_INTEGER_set_uint64)           \
  USE(ASN1_TIME_diff)                    \
  USE(BIO_clear_flags)                   \
  USE(BIO_ctrl)                          \
  USE(BIO_free)                          \
  USE(BIO_get_data)                      \
  USE(BIO_meth_new)                      \
  USE(BIO_meth_set_ctrl)                 \
  USE(BIO_meth_set_read)                 \
  USE(BIO_meth_set_write)                \
  USE(BIO_new)                           \
  USE(BIO_new_mem_buf)                   \
  USE(BIO_s_mem)                         \
  USE(BIO_set_data)                      \
  USE(BIO_set_flags)                     \
  USE(BIO_set_init)                      \
  USE(ERR_clear_error)                   \
  USE(ERR_get_error)                     \
  USE(ERR_reason_error_string)           \
  USE(EVP_DigestVerify)                  \
  USE(EVP_DigestVerifyInit)              \
  USE(EVP_MD_CTX_free)                   \
  USE(EVP_MD_CTX_new)                    \
  USE(EVP_PKEY_CTX_set_rsa_padding)      \
  USE(EVP_PKEY_CTX_set_rsa_pss_saltlen)  \
  USE(EVP_PKEY_Q_keygen)                 \
  USE(EVP_PKEY_free)                     \
  USE(EVP_PKEY_get_bits)                 \
  USE(EVP_sha256)                        \
  USE(OPENSSL_sk_free)                   \
  USE(OPENSSL_sk_new_null)               \
  USE(OPENSSL_sk_num)                    \
  USE(OPENSSL_sk_push)                   \
  USE(OPENSSL_sk_shift)                  \
  USE(OPENSSL_sk_value)                  \
  USE(PEM_read_bio_PUBKEY)               \
  USE(PEM_read_bio_PrivateKey)           \
  USE(PEM_read_bio_X509)                 \
  USE(PEM_write_bio_PUBKEY)              \
  USE(PEM_write_bio_PrivateKey)          \
  USE(PEM_write_bio_X509)                \
  USE(PKCS12_free)                       \
  USE(PKCS12_parse)                      \
  USE(RAND_bytes)                        \
  USE(SSL_CIPHER_get_name)               \
  USE(SSL_CIPHER_standard_name)          \
  USE(SSL_CTX_add_client_CA)             \
  USE(SSL_CTX_check_private_key)         \
  USE(SSL_CTX_ctrl)                      \
  USE(SSL_CTX_free)                      \
  USE(SSL_CTX_get_cert_store)            \
  USE(SSL_CTX_get_ciphers)               \
  USE(SSL_CTX_get_security_callback)     \
  USE(SSL_CTX_new)                       \
  USE(SSL_CTX_set_cert_verify_callback)  \
  USE(SSL_CTX_set_cipher_list)           \
  USE(SSL_CTX_set_ciphersuites)          \
  USE(SSL_CTX_set_default_verify_paths)  \
  USE(SSL_CTX_set_num_tickets)           \
  USE(SSL_CTX_set_options)               \
  USE(SSL_CTX_set_security_callback)     \
  USE(SSL_CTX_set_verify)                \
  USE(SSL_CTX_use_PrivateKey)            \
  USE(SSL_CTX_use_certificate)           \
  USE(SSL_ctrl)                          \
  USE(SSL_do_handshake)                  \
  USE(SSL_export_keying_material)        \
  USE(SSL_free)                          \
  USE(SSL_get0_peer_certificate)         \
  USE(SSL_get0_verified_chain)           \
  USE(SSL_get_certificate)               \
  USE(SSL_get_error)                     \
  USE(SSL_get_verify_result)             \
  USE(SSL_new)                           \
  USE(SSL_read)                          \
  USE(SSL_set1_host)                     \
  USE(SSL_set_accept_state)              \
  USE(SSL_set_bio)                       \
  USE(SSL_set_connect_state)             \
  USE(SSL_shutdown)                      \
  USE(SSL_write)                         \
  USE(TLS_client_method)                 \
  USE(TLS_server_method)                 \
  USE(X509V3_EXT_conf_nid)               \
  USE(X509V3_set_ctx)                    \
  USE(X509_EXTENSION_free)               \
  USE(X509_NAME_add_entry_by_txt)        \
  USE(X509_NAME_print_ex)                \
  USE(X509_STORE_CTX_get0_untrusted)     \
  USE(X509_STORE_CTX_set0_trusted_stack) \
  USE(X509_STORE_add_cert)               \
  USE(X509_add_ext)                      \
  USE(X509_digest)                       \
  USE(X509_free)                         \
  USE(X509_get0_notAfter)                \
  USE(X509_get_issuer_name)              \
  USE(X509_get_serialNumber)             \
  USE(X509_get_subject_name)             \
  USE(X509_getm_notAfter)                \
  USE(X509_getm_notBefore)               \
  USE(X509_gmtime_adj)                   \
  USE(X509_new)                          \
  USE(X509_set_issuer_name)              \
  USE(X509_set_pubkey)                   \
  USE(X509_set_version)                  \
  USE(X509_sign)                         \
  USE(X509_verify_cert)                  \
  USE(X509_verify_cert_error_string)     \
  USE(d2i_PKCS12_bio)                    \
  USE(d2i_PUBKEY_bio)

struct OpenSsl {
#define OTTLA_DECLARE(name) decltype(&::name) name = nullptr;
  // NOLINTNEXTLINE(readability-identifier-naming): OpenSSL's names
  OTTLA_OPEN_SSL_FUNCTIONS(OTTLA_DECLARE)
#undef OTTLA_DECLARE

  // The error says what is missing on this machine.
  static Result<const OpenSsl*, std::string> load();
  // After a successful load().
  static const OpenSsl& get() { return **load(); }
};

// An object of OpenSSL's, with the function that frees it.
template <class T>
using SslPtr = std::unique_ptr<T, void (*)(T*)>;

// Bytes that OpenSSL reads or writes.
class MemoryBio {
 public:
  MemoryBio();
  explicit MemoryBio(std::string_view to_read);  // which outlives this object
  [[nodiscard]] BIO* bio() const { return bio_.get(); }
  [[nodiscard]] std::string written() const;

  // These read one block of PEM after another. Null: there is none.
  [[nodiscard]] SslPtr<X509> next_certificate() const;
  [[nodiscard]] SslPtr<EVP_PKEY> private_key(const std::optional<std::string>& password = std::nullopt) const;
  [[nodiscard]] SslPtr<EVP_PKEY> public_key() const;

 private:
  SslPtr<BIO> bio_;
};

// "CN=billing,O=Shop", as Kafka writes it (RFC 2253).
std::string subject_of(const X509* certificate);
std::string issuer_of(const X509* certificate);
// Its SHA-256, in hexadecimal digits.
std::string fingerprint_of(const X509* certificate);

}  // namespace ottla
