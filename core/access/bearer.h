// OAUTHBEARER (RFC 7628): the client presents a token that an issuer has signed, and authenticates as the user that the
// token names.
//
//   client  n,,\1auth=Bearer TOKEN\1\1
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "core/access/sasl.h"
#include "core/base/result.h"
#include "core/base/time.h"

namespace ottla {

inline constexpr std::string_view kBearerMechanism = "OAUTHBEARER";

std::string bearer_message(std::string_view token);

// Signatures need a library, so the host checks tokens (cluster/node/security/jwt_validator.h).
class TokenValidator {
 public:
  virtual ~TokenValidator() = default;
  // The user that the token names, or why the token is invalid.
  [[nodiscard]] virtual Result<std::string, std::string> subject_of(std::string_view token, Timestamp now) const = 0;
};

class BearerServer final : public SaslServer {
 public:
  // An issuer must not vouch for users that have a password here: it could make anybody the admin.
  using IsLocalUser = std::function<bool(std::string_view user)>;
  // The check outlives this object.
  BearerServer(const TokenValidator& check, Timestamp now, IsLocalUser is_local_user)
      : check_(check), now_(now), is_local_user_(std::move(is_local_user)) {}

  SaslStep evaluate(std::string_view message) override;
  [[nodiscard]] const std::string& user() const override { return user_; }

 private:
  const TokenValidator& check_;
  Timestamp now_;
  IsLocalUser is_local_user_;
  std::string user_;
};

}  // namespace ottla
