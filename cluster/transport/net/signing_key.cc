#include "cluster/transport/net/signing_key.h"

#include "cluster/transport/net/open_ssl.h"
#include "core/foundation/base/bytes.h"

namespace ottla {
namespace {

// The size of a P-256 coordinate, and of each half of a signature.
constexpr size_t kP256Size = 32;
constexpr int kRsaBitsMin = 2048;
constexpr size_t kRsaSizeMax = 1024;

// OpenSSL reads keys and signatures in DER, where a value is its tag, its size and its bytes.
enum class DerTag : char { integer = 2, bits = 3, sequence = 0x30 };
std::string der(DerTag tag, std::string_view bytes) {
  std::string out(1, static_cast<char>(tag));
  if (bytes.size() >= 0x80) out += bytes.size() < 0x100 ? '\x81' : '\x82';
  if (bytes.size() >= 0x100) out += static_cast<char>(bytes.size() >> 8);
  out += static_cast<char>(bytes.size());
  return out.append(bytes);
}

std::string der_number(std::string_view bytes) {
  while (bytes.starts_with('\0')) bytes.remove_prefix(1);
  const bool needs_zero = bytes.empty() || (bytes.front() & 0x80) != 0;  // or it would be negative
  return der(DerTag::integer, std::string(needs_zero ? 1 : 0, '\0').append(bytes));
}

std::string der_pair(std::string_view first, std::string_view second) {
  return der(DerTag::sequence, der_number(first) + der_number(second));
}

// The algorithm identifiers of the two kinds of keys (RFC 3279 and RFC 5480).
constexpr std::string_view kRsaKind("\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01\x05\x00", 13);
constexpr std::string_view kP256Kind("\x06\x07\x2a\x86\x48\xce\x3d\x02\x01\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07");

}  // namespace

Result<SigningKey, std::string> SigningKey::rsa(std::string_view modulus, std::string_view exponent) {
  if (modulus.size() > kRsaSizeMax || exponent.empty() || exponent.size() > sizeof(uint64_t))
    return Failure(std::string("expects an RSA key of up to 8192 bits"));
  return read(kRsaKind, der_pair(modulus, exponent), true);
}

Result<SigningKey, std::string> SigningKey::p256(std::string_view x, std::string_view y) {
  if (x.size() != kP256Size || y.size() != kP256Size) return Failure(std::string("expects x and y of 32 bytes each"));
  return read(kP256Kind, std::string("\4").append(x).append(y), false);  // 4: both coordinates follow
}

Result<SigningKey, std::string> SigningKey::read(std::string_view kind, const std::string& key, bool is_rsa) {
  OTTLA_TRY(const OpenSsl* ssl, OpenSsl::load());
  const std::string whole = der(DerTag::sequence, der(DerTag::sequence, kind) + der(DerTag::bits, '\0' + key));
  SigningKey made;
  made.key_.reset(ssl->d2i_PUBKEY_bio(MemoryBio(whole).bio(), nullptr), ssl->EVP_PKEY_free);
  made.is_rsa_ = is_rsa;
  ssl->ERR_clear_error();
  if (made.key_ == nullptr) return Failure(std::string("its numbers do not form a valid key"));
  if (is_rsa && ssl->EVP_PKEY_get_bits(made.key_.get()) < kRsaBitsMin)
    return Failure(std::string("expects an RSA key of 2048 bits or more"));
  return made;
}

bool SigningKey::verify_signature(std::string_view algorithm, std::string_view text, std::string_view signature) const {
  if (!supports(algorithm) || (!is_rsa_ && signature.size() != 2 * kP256Size)) return false;
  const std::string proof =
      is_rsa_ ? std::string(signature) : der_pair(signature.substr(0, kP256Size), signature.substr(kP256Size));
  const OpenSsl& ssl = OpenSsl::get();
  const SslPtr<EVP_MD_CTX> check(ssl.EVP_MD_CTX_new(), ssl.EVP_MD_CTX_free);
  EVP_PKEY_CTX* of_key = nullptr;  // `check` owns it
  const auto use_pss = [&] {
    return ssl.EVP_PKEY_CTX_set_rsa_padding(of_key, RSA_PKCS1_PSS_PADDING) == 1 &&
           ssl.EVP_PKEY_CTX_set_rsa_pss_saltlen(of_key, RSA_PSS_SALTLEN_DIGEST) == 1;
  };
  const bool fits = check != nullptr &&
                    ssl.EVP_DigestVerifyInit(check.get(), &of_key, ssl.EVP_sha256(), nullptr, key_.get()) == 1 &&
                    (algorithm != "PS256" || use_pss()) &&
                    ssl.EVP_DigestVerify(check.get(), BytesView::of(proof).data(), proof.size(),
                                         BytesView::of(text).data(), text.size()) == 1;
  ssl.ERR_clear_error();
  return fits;
}

}  // namespace ottla
