// PLAIN (RFC 4616): the client sends its password, so this is safe under TLS only. The server checks the password
// against the user's SCRAM credential, which is slow on purpose. So that is work for another thread, and a correct
// password is cached.
//
//   client  \0alice\0PASSWORD
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/access/scram.h"

namespace ottla {

inline constexpr std::string_view kPlainMechanism = "PLAIN";

std::string plain_message(std::string_view user, std::string_view password);

// For each user, a keyed hash of the credential and of the password that matches it. It matches no other credential.
using PasswordCache = std::map<std::string, Digest, std::less<>>;

class PlainServer final : public SaslServer {
 public:
  using Find = std::function<std::optional<ScramCredential>(ScramMechanism, std::string_view user)>;
  // `secret` is the key of the hashes in `known`, which outlives this object.
  PlainServer(Find find, std::string_view secret, PasswordCache& known)
      : find_(std::move(find)), secret_(secret), known_(known) {}

  SaslStep evaluate(std::string_view message) override;
  [[nodiscard]] const std::string& user() const override { return user_; }

 private:
  SaslStep begin(std::string_view message);
  SaslStep check(std::string_view stored_key);

  Find find_;
  std::string secret_;
  PasswordCache& known_;
  std::string user_;
  std::optional<ScramCredential> credential_;
  Digest hash_;  // for known_
  bool awaits_work_ = false;
};

}  // namespace ottla
