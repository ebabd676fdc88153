// The public key of a token issuer: RSA or the curve P-256, both with SHA-256 (RS256, PS256 and ES256 in RFC 7518).
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "core/foundation/base/result.h"

struct evp_pkey_st;

namespace ottla {

class SigningKey {
 public:
  // The numbers are big-endian.
  static Result<SigningKey, std::string> rsa(std::string_view modulus, std::string_view exponent);
  static Result<SigningKey, std::string> p256(std::string_view x, std::string_view y);

  [[nodiscard]] bool supports(std::string_view algorithm) const {
    return is_rsa_ ? algorithm == "RS256" || algorithm == "PS256" : algorithm == "ES256";
  }
  // False also for an algorithm that this key does not support.
  [[nodiscard]] bool verify_signature(std::string_view algorithm, std::string_view text,
                                      std::string_view signature) const;

 private:
  static Result<SigningKey, std::string> read(std::string_view kind, const std::string& key, bool is_rsa);

  std::shared_ptr<evp_pkey_st> key_;
  bool is_rsa_ = false;
};

}  // namespace ottla
