#include "core/access/bearer.h"

#include "core/access/scram.h"
#include "core/model/limits.h"

namespace ottla {
namespace {

constexpr std::string_view kBeforeToken = "\1auth=Bearer ";

}  // namespace

std::string bearer_message(std::string_view token) {
  return "n,," + std::string(kBeforeToken) + std::string(token) + "\1\1";
}

// Other pairs than `auth` are extensions, and nothing here reads them.
SaslStep BearerServer::evaluate(std::string_view message) {
  const size_t at = message.find(kBeforeToken);
  if (at == message.npos || !message.ends_with("\1\1")) return SaslStep::refuse("a malformed message");
  std::string_view token = message.substr(at + kBeforeToken.size());
  token = token.substr(0, token.find('\1'));
  if (token.size() > limits::kTokenSizeMax) return SaslStep::refuse("the token is too large");
  const auto subject = check_.subject_of(token, now_);
  if (!subject.ok()) return SaslStep::refuse(subject.error());
  if (subject->empty() || subject->size() > kUserNameSizeMax) return SaslStep::refuse("the token names no user");
  user_ = *subject;
  const std::string_view header = message.substr(0, message.find('\1'));
  if (header != "n,," && header != "n,a=" + user_ + ",") return SaslStep::refuse("wants to act for another user");
  if (is_local_user_(user_))
    return SaslStep::refuse("the token names a user that authenticates by password or certificate");
  return {SaslStep::Outcome::done, {}, {}};
}

}  // namespace ottla
