#include "core/access/plain.h"

#include <algorithm>
#include <utility>

#include "core/model/limits.h"

namespace ottla {

std::string plain_message(std::string_view user, std::string_view password) {
  return '\0' + std::string(user) + '\0' + std::string(password);
}

SaslStep PlainServer::take(std::string_view said) { return std::exchange(works_, false) ? check(said) : begin(said); }

SaslStep PlainServer::begin(std::string_view said) {
  if (std::ranges::count(said, '\0') != 2) return SaslStep::refuse("a malformed message");
  const std::string_view acts_for = said.substr(0, said.find('\0'));
  const std::string_view user = said.substr(acts_for.size() + 1, said.rfind('\0') - acts_for.size() - 1);
  std::string password(said.substr(said.rfind('\0') + 1));
  if (user.empty() || user.size() > kUserNameSizeMax || password.empty() || password.size() > limits::kPasswordSizeMax)
    return SaslStep::refuse("a malformed message");
  user_ = user;
  if (!acts_for.empty() && acts_for != user) return SaslStep::refuse("wants to act for another user");

  const bool has_only_256 = !find_(ScramMechanism::sha512, user) && find_(ScramMechanism::sha256, user);
  const ScramMechanism mechanism = has_only_256 ? ScramMechanism::sha256 : ScramMechanism::sha512;
  credential_ = find_(mechanism, user);
  ScramCredential against = credential_.value_or(ScramCredential());  // an unknown user takes as long
  const std::string hashed = against.stored_key + password;
  hash_ = hmac(Sha2::sha256, BytesView::of(secret_), BytesView::of(hashed));
  const auto known = known_.find(user);
  if (credential_ && known != known_.end() && constant_time_equal(known->second.view(), hash_.view()))
    return {SaslStep::Outcome::done, {}, {}};
  works_ = true;
  const auto work = [mechanism, password = std::move(password), against = std::move(against)] {
    const Digest salted =
        pbkdf2(hash_of(mechanism), BytesView::of(password), BytesView::of(against.salt), against.iterations);
    return make_credential(mechanism, salted.view().text(), against.salt, against.iterations).stored_key;
  };
  return {SaslStep::Outcome::works, {}, {}, work};
}

SaslStep PlainServer::check(std::string_view stored_key) {
  if (!credential_ || !constant_time_equal(BytesView::of(stored_key), BytesView::of(credential_->stored_key)))
    return SaslStep::refuse("wrong user or password");
  if (known_.size() >= limits::kKnownPasswordsMax) known_.clear();
  known_[user_] = hash_;
  return {SaslStep::Outcome::done, {}, {}};
}

}  // namespace ottla
