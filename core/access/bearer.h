// OAUTHBEARER (RFC 7628): the client presents a token that an issuer has signed, and authenticates as the user that the
// token names.
//
//   client  n,,\1auth=Bearer TOKEN\1\1
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/access/sasl.h"
#include "core/foundation/base/result.h"
#include "core/foundation/base/time.h"

namespace ottla {

inline constexpr std::string_view kBearerMechanism = "OAUTHBEARER";

std::string bearer_message(std::string_view token);

struct TokenClaims {
  std::string subject;
  std::string groups{};  // as in Principal
  Duration time_left{};  // until the token is refused as expired
};
struct TokenRefusal {
  std::string why;
  bool may_have_new_key = false;  // TokenValidator::await_keys() may help
};

// Signatures need a library, so the host checks tokens (cluster/server/node/security/jwt_validator.h).
class TokenValidator {
 public:
  virtual ~TokenValidator() = default;
  [[nodiscard]] virtual Result<TokenClaims, TokenRefusal> validate(std::string_view token, Timestamp now) const = 0;
  // Fetches the issuer's keys again, and resumes the waiter within seconds. The result is empty, or says why there are no
  // fresh keys.
  virtual void await_keys(std::weak_ptr<SaslWaiter>) const {}  // NOLINT(performance-unnecessary-value-param)
};

class BearerServer final : public SaslServer {
 public:
  // An issuer must not vouch for users that have a password here: it could make anybody the admin.
  using IsLocalUser = std::function<bool(std::string_view user)>;
  // A client can delay its message, so a token is checked against the time at which it comes.
  using Clock = std::function<Timestamp()>;
  // The check outlives this object.
  BearerServer(const TokenValidator& check, Clock now, IsLocalUser is_local_user)
      : check_(check), now_(std::move(now)), is_local_user_(std::move(is_local_user)) {}

  SaslStep evaluate(std::string_view message) override;
  [[nodiscard]] const std::string& user() const override { return user_; }

 private:
  SaslStep authenticate(std::string_view header, std::string_view token);

  const TokenValidator& check_;
  Clock now_;
  IsLocalUser is_local_user_;
  std::string user_;
  std::optional<std::pair<std::string, std::string>>
      waiting_;  // the header and the token that wait for the issuer's keys
};

}  // namespace ottla
