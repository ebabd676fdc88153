#include "core/client/network/denial.h"

#include <algorithm>

#include "core/foundation/base/base64.h"
#include "core/foundation/json/json.h"

namespace ottla {
namespace {

constexpr std::string_view kAclWhy = "`ottla acl why ";

struct ClientUser {
  std::string name;  // empty: only the cluster knows it
  std::string sentence;
};

// The claim `sub` of a JWT; empty for any other token.
std::string token_subject(std::string_view token) {
  const size_t first = token.find('.');
  const size_t last = token.rfind('.');
  const auto payload = first == last ? std::nullopt : base64url_decode(token.substr(first + 1, last - first - 1));
  if (!payload) return {};
  const auto claims = parse_json(payload->view().text());
  const JsonValue* subject = claims.ok() ? claims->find("sub") : nullptr;
  return subject == nullptr ? std::string() : subject->text();
}

// The cluster's settings say how a token or a certificate becomes a user, and no request asks for the result.
ClientUser user_of(const ClientNetwork& network) {
  const auto& credentials = network.credentials();
  if (credentials && credentials->mechanism == "OAUTHBEARER") {
    const std::string subject =
        token_subject(credentials->tokens == nullptr ? credentials->password : credentials->tokens->current().token);
    return {subject, subject.empty() ? "The user is the one that this client's token names"
                                     : "This client's token has the subject " + subject};
  }
  if (credentials) return {credentials->user, "The user is " + credentials->user};
  const auto& tls = network.encryption();
  if (tls && !(tls->keystore.pem.empty() && tls->keystore.file.empty()))
    return {"", "The user is the one that this client's certificate names"};
  return {"ANONYMOUS", "The user is ANONYMOUS, because this client has no credentials"};
}

// An argument of the command, quoted for a shell if it needs that.
std::string command_word(std::string_view word, std::string_view placeholder) {
  if (word.empty()) return std::string(placeholder);
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("._-@").contains(c);
  };
  if (std::ranges::all_of(word, is_plain)) return std::string(word);
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return quoted + "'";
}

std::string access_words(ErrorCode error, const WantedAccess& wanted) {
  const std::string operation = command_word(wanted.operation, "OPERATION");
  if (error == ErrorCode::transactional_id_authorization_failed)
    return (wanted.transactional_id.empty() ? operation : "write") + " transactional_id " +
           command_word(wanted.transactional_id, "NAME");
  if (error == ErrorCode::group_authorization_failed) return operation + " group " + command_word(wanted.group, "NAME");
  // A user who may write to no topic at all gets no producer id, with the error for the cluster.
  if (error == ErrorCode::topic_authorization_failed || !wanted.topic.empty())
    return operation + " topic " + command_word(wanted.topic, "NAME");
  return operation + (error == ErrorCode::cluster_authorization_failed ? " cluster" : " TYPE NAME");
}

}  // namespace

std::string explain_denial(const ClientNetwork& network, ErrorCode error, std::string text,
                           const WantedAccess& wanted) {
  if (!is_denial(error) || text.contains(kAclWhy)) return text;
  if (text.empty()) text = error_info(error).description;
  const ClientUser user = user_of(network);
  return text + (text.ends_with('.') ? " " : ". ") + user.sentence + ". An administrator can find the cause with " +
         std::string(kAclWhy) + command_word(user.name, "USER") + " " + access_words(error, wanted) + "`.";
}

}  // namespace ottla
