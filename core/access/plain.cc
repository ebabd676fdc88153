#include "core/access/plain.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/limits/authentication.h"

namespace ottla {

std::string plain_message(std::string_view user, std::string_view password) {
  return '\0' + std::string(user) + '\0' + std::string(password);
}

SaslStep PlainServer::evaluate(std::string_view message) {
  return std::exchange(awaits_work_, false) ? check(message) : begin(message);
}

SaslStep PlainServer::begin(std::string_view message) {
  if (std::ranges::count(message, '\0') != 2) return SaslStep::refuse("a malformed message");
  const std::string_view authzid = message.substr(0, message.find('\0'));
  const std::string_view user = message.substr(authzid.size() + 1, message.rfind('\0') - authzid.size() - 1);
  std::string password(message.substr(message.rfind('\0') + 1));
  if (user.empty() || user.size() > kUserNameSizeMax || password.empty() || password.size() > limits::kPasswordSizeMax)
    return SaslStep::refuse("a malformed message");
  user_ = user;
  if (!authzid.empty() && authzid != user) return SaslStep::refuse("tried to act as another user");

  const bool has_only_256 = !find_(ScramMechanism::sha512, user) && find_(ScramMechanism::sha256, user);
  const ScramMechanism mechanism = has_only_256 ? ScramMechanism::sha256 : ScramMechanism::sha512;
  credential_ = find_(mechanism, user);
  ScramCredential against = credential_.value_or(ScramCredential());  // an unknown user takes as long
  const std::string hashed = against.stored_key + password;
  hash_ = hmac(Sha2::sha256, BytesView::of(secret_), BytesView::of(hashed));
  const auto known = known_.find(user);
  if (credential_ && known != known_.end() && constant_time_equal(known->second.view(), hash_.view()))
    return {SaslStep::Outcome::done, {}, {}};
  awaits_work_ = true;
  const auto work = [mechanism, password = std::move(password), against = std::move(against)] {
    const Digest salted =
        pbkdf2(hash_of(mechanism), BytesView::of(password), BytesView::of(against.salt), against.iterations);
    return make_credential(mechanism, salted.view().text(), against.salt, against.iterations).stored_key;
  };
  return {SaslStep::Outcome::needs_work, {}, {}, work};
}

SaslStep PlainServer::check(std::string_view stored_key) {
  if (!credential_ || !constant_time_equal(BytesView::of(stored_key), BytesView::of(credential_->stored_key)))
    return SaslStep::refuse("wrong user or password");
  if (known_.size() >= limits::kCachedPasswordsMax) known_.clear();
  known_[user_] = hash_;
  return {SaslStep::Outcome::done, {}, {}};
}

}  // namespace ottla
