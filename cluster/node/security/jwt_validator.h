// Checks the tokens of OAUTHBEARER, which are JSON Web Tokens (RFC 7519). A token is valid if one of the issuer's keys
// has signed it with RS256 or ES256, if it names that issuer and one of our audiences, and until it expires.
#pragma once

#include <string>
#include <vector>

#include "cluster/net/signing_key.h"
#include "core/access/bearer.h"

namespace ottla {

class JwtValidator final : public TokenValidator {
 public:
  struct Options {
    std::string issuer;
    std::vector<std::string> audiences;
    std::string subject_claim;
    Duration skew;  // by which the issuer's clock may differ
  };
  explicit JwtValidator(Options options) : options_(std::move(options)) {}

  // Takes a key set (RFC 7517) in place of the last one. Keys of other kinds or for other uses are left out. Nothing
  // changes if this fails.
  Result<void, std::string> load_jwks(const std::string& json);
  [[nodiscard]] Result<std::string, std::string> subject_of(std::string_view token, Timestamp now) const override;

 private:
  struct Key {
    std::string id;
    SigningKey key;
  };
  Options options_;
  std::vector<Key> keys_;
};

}  // namespace ottla
