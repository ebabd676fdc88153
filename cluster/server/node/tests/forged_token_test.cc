// Attacks on the verification of OAuth tokens.
#include <gtest/gtest.h>

#include <string>

#include "cluster/server/node/security/jwt_validator.h"

namespace ottla {
namespace {

TEST(ForgedToken, is_rejected) {
  const std::string keys = R"({"keys": [{"kty": "EC", "crv": "P-256",
      "x": "zyUYMsbHr63fZboIcUwRvBfNSKwK2OeLI7xm5PLOtoc", "y": "Mk1egMv4FdbnGAmyHnMn7wxP60CzVeA0A2SSCz2x-LE"}]})";
  const std::string es256 = "eyJhbGciOiJFUzI1NiJ9.";  // {"alg":"ES256"}
  const std::string none = "eyJhbGciOiJub25lIn0.";    // {"alg":"none"}
  // These are {"iss":"i","aud":"a","sub":"alice","exp":2000}, and the same for root. The key has signed the first.
  const std::string alice = "eyJpc3MiOiJpIiwiYXVkIjoiYSIsInN1YiI6ImFsaWNlIiwiZXhwIjoyMDAwfQ.";
  const std::string root = "eyJpc3MiOiJpIiwiYXVkIjoiYSIsInN1YiI6InJvb3QiLCJleHAiOjIwMDB9.";
  const std::string signature =
      "Kr0ByiC05c1C-268fEqioeG6garbPg5mlei9mewqJEy5fXAEXg8QVU_sAyWiP41K2HjpA2axtF2CpbnLevUrmQ";

  JwtValidator tokens({.issuer = "i", .audiences = {"a"}, .subject_claim = "sub", .skew = Duration::from_s(0)});
  tokens.set_keys(read_jwks(keys).value());
  const auto is_accepted = [&](const std::string& token) {
    return tokens.validate(token, Timestamp::from_ms(1'000'000)).ok();
  };
  EXPECT_TRUE(is_accepted(es256 + alice + signature));
  for (const std::string& forged : {none + root, none + alice + signature, es256 + root, es256 + root + signature}) {
    EXPECT_FALSE(is_accepted(forged)) << "a forged token was accepted: " << forged;
  }
}

}  // namespace
}  // namespace ottla
