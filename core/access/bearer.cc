#include "core/access/bearer.h"

#include "core/access/scram.h"
#include "core/foundation/model/limits/authentication.h"

namespace ottla {
namespace {

constexpr std::string_view kBeforeToken = "\1auth=Bearer ";

}  // namespace

std::string bearer_message(std::string_view token) {
  return "n,," + std::string(kBeforeToken) + std::string(token) + "\1\1";
}

// Other pairs than `auth` are extensions, and nothing here reads them.
SaslStep BearerServer::evaluate(std::string_view message) {
  if (waiting_.has_value()) {
    if (message.empty()) return authenticate(waiting_->first, waiting_->second);
    SaslStep step = SaslStep::refuse("the token is not signed by a known key, and " + std::string(message));
    step.is_temporary = true;
    return step;
  }
  const size_t at = message.find(kBeforeToken);
  if (at == message.npos || !message.ends_with("\1\1")) return SaslStep::refuse("a malformed message");
  const std::string_view header = message.substr(0, message.find('\1'));
  std::string_view token = message.substr(at + kBeforeToken.size());
  token = token.substr(0, token.find('\1'));
  if (header.size() + token.size() > limits::kTokenSizeMax) return SaslStep::refuse("the token is too large");
  return authenticate(header, token);
}

SaslStep BearerServer::authenticate(std::string_view header, std::string_view token) {
  auto claims = check_.validate(token, now_());
  if (!claims.ok() && claims.error().may_have_new_key && !waiting_.has_value()) {
    waiting_.emplace(header, token);
    SaslStep step{SaslStep::Outcome::waits, {}, {}};
    step.wait = [&check = check_](std::weak_ptr<SaslWaiter> waiter) { check.await_keys(std::move(waiter)); };
    return step;
  }
  if (!claims.ok()) return SaslStep::refuse(claims.error().why);
  if (claims->subject.empty() || claims->subject.size() > kUserNameSizeMax)
    return SaslStep::refuse("the token names no user");
  user_ = claims->subject;
  if (header != "n,," && header != "n,a=" + user_ + ",") return SaslStep::refuse("tried to act as another user");
  if (is_local_user_(user_))
    return SaslStep::refuse("the token names a user that authenticates by password or certificate");
  SaslStep step{SaslStep::Outcome::done, {}, {}};
  step.lifetime = claims->time_left;
  step.groups = std::move(claims->groups);
  return step;
}

}  // namespace ottla
