#include "cluster/transport/net/open_ssl.h"

#include <dlfcn.h>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/hex.h"

namespace ottla {
namespace {

Result<OpenSsl, std::string> load_once() {
#ifdef __APPLE__
  OpenSsl functions;
#define OTTLA_FIND(name) functions.name = &::name;
#else
  // It also loads libcrypto, where dlsym() then finds what belongs to that.
  void* library = ::dlopen("libssl.so.3", RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) {
    return Failure(
        std::string("TLS needs OpenSSL 3 (libssl.so.3; Debian's package is libssl3), and this machine has none: ") +
        ::dlerror());
  }
  OpenSsl functions;
#define OTTLA_FIND(name)                                                                \
  functions.name = reinterpret_cast<decltype(functions.name)>(::dlsym(library, #name)); \
  if (functions.name == nullptr) return Failure(std::string("this machine's OpenSSL has no " #name));
#endif
  OTTLA_OPEN_SSL_FUNCTIONS(OTTLA_FIND)
#undef OTTLA_FIND
  return functions;
}

void free_bio(BIO* bio) { (void)OpenSsl::get().BIO_free(bio); }

// Without this, OpenSSL would prompt at the terminal.
int password_callback(char* into, int capacity, int, void* password) {
  const auto* text = static_cast<const std::string*>(password);
  if (text == nullptr || text->size() > static_cast<size_t>(capacity)) return -1;
  return static_cast<int>(text->copy(into, text->size()));
}

std::string name_text(const X509_NAME* name) {
  const MemoryBio text;
  constexpr unsigned long kInUtf8 = XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB;
  return OpenSsl::get().X509_NAME_print_ex(text.bio(), name, 0, kInUtf8) < 0 ? "" : text.written();
}

}  // namespace

Result<const OpenSsl*, std::string> OpenSsl::load() {
  static const Result<OpenSsl, std::string> loaded = load_once();
  if (!loaded.ok()) return Failure(std::string(loaded.error()));
  return &*loaded;
}

MemoryBio::MemoryBio() : bio_(OpenSsl::get().BIO_new(OpenSsl::get().BIO_s_mem()), &free_bio) {
  OTTLA_ASSERT(bio_ != nullptr);
}

MemoryBio::MemoryBio(std::string_view to_read)
    : bio_(OpenSsl::get().BIO_new_mem_buf(to_read.empty() ? "" : to_read.data(), static_cast<int>(to_read.size())),
           &free_bio) {
  OTTLA_ASSERT(bio_ != nullptr);
}

std::string MemoryBio::written() const {
  char* text = nullptr;
  const long size = OpenSsl::get().BIO_ctrl(bio(), BIO_CTRL_INFO, 0, &text);
  return size <= 0 ? std::string() : std::string(text, static_cast<size_t>(size));
}

SslPtr<X509> MemoryBio::next_certificate() const {
  return {OpenSsl::get().PEM_read_bio_X509(bio(), nullptr, &password_callback, nullptr), OpenSsl::get().X509_free};
}

SslPtr<EVP_PKEY> MemoryBio::private_key(const std::optional<std::string>& password) const {
  auto* given = const_cast<std::string*>(password ? &*password : nullptr);
  return {OpenSsl::get().PEM_read_bio_PrivateKey(bio(), nullptr, &password_callback, given),
          OpenSsl::get().EVP_PKEY_free};
}

SslPtr<EVP_PKEY> MemoryBio::public_key() const {
  return {OpenSsl::get().PEM_read_bio_PUBKEY(bio(), nullptr, &password_callback, nullptr),
          OpenSsl::get().EVP_PKEY_free};
}

std::string subject_of(const X509* certificate) { return name_text(OpenSsl::get().X509_get_subject_name(certificate)); }
std::string issuer_of(const X509* certificate) { return name_text(OpenSsl::get().X509_get_issuer_name(certificate)); }

std::string fingerprint_of(const X509* certificate) {
  uint8_t digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  return OpenSsl::get().X509_digest(certificate, OpenSsl::get().EVP_sha256(), digest, &size) == 1
             ? hex_encode({digest, size})
             : "";
}

}  // namespace ottla
