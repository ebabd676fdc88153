// Checks the tokens of OAUTHBEARER, which are JSON Web Tokens (RFC 7519). A token is valid if one of the issuer's keys
// has signed it with RS256, PS256 or ES256, if it names that issuer and one of our audiences, and until it expires.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/transport/net/signing_key.h"
#include "core/access/bearer.h"

namespace ottla {

struct IssuerKey {
  std::string id;
  std::string algorithm;  // empty: any that the key supports
  SigningKey key;
};

// Reads a key set (RFC 7517). Keys that cannot verify a token are left out. It fails if that leaves none of them.
Result<std::vector<IssuerKey>, std::string> read_jwks(std::string_view json);

class JwtValidator final : public TokenValidator {
 public:
  struct Options {
    std::string issuer;
    std::vector<std::string> audiences;
    std::string subject_claim;
    Duration skew;               // by which the issuer's clock may differ
    std::string groups_claim{};  // empty: users have no groups
  };
  explicit JwtValidator(Options options) : options_(std::move(options)) {}

  void set_keys(std::vector<IssuerKey> keys) { keys_ = std::move(keys); }
  // `fetch` does the work of await_keys(). Without it, a token of an unknown key is refused at once.
  void on_unknown_key(std::function<void(std::weak_ptr<SaslWaiter>)> fetch) { fetch_ = std::move(fetch); }

  [[nodiscard]] Result<TokenClaims, TokenRefusal> validate(std::string_view token, Timestamp now) const override;
  void await_keys(std::weak_ptr<SaslWaiter> waiter) const override { fetch_(std::move(waiter)); }

 private:
  Options options_;
  std::vector<IssuerKey> keys_;
  std::function<void(std::weak_ptr<SaslWaiter>)> fetch_;
};

}  // namespace ottla
