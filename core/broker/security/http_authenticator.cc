#include "core/broker/security/http_authenticator.h"

#include <algorithm>

#include "core/access/bearer.h"
#include "core/access/credentials.h"
#include "core/access/plain.h"
#include "core/broker/connection/sasl_authenticator.h"
#include "core/broker/security/audit_log.h"
#include "core/broker/security/certificate_principal.h"
#include "core/broker/security/sasl_servers.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/base/split.h"
#include "core/foundation/model/limits/authentication.h"

namespace ottla {
namespace {

// An Authorization header, converted to the first message of a SASL mechanism.
struct HttpCredentials {
  std::string_view mechanism;
  std::string message;
};

bool takes_tokens(const BrokerListener& listener) {
  return std::ranges::find(listener.mechanisms, kBearerMechanism) != listener.mechanisms.end();
}

bool takes_passwords(const BrokerListener& listener) {
  return std::ranges::any_of(listener.mechanisms,
                             [](const std::string& mechanism) { return mechanism != kBearerMechanism; });
}

std::string scheme_of(std::string_view authorization) { return lower_case(take_token(authorization, ' ')); }

// The Basic scheme needs a listener with PLAIN or SCRAM, and Bearer needs one with OAUTHBEARER. An error is a message
// for the node's log.
Result<HttpCredentials, std::string> read_credentials(const BrokerListener& listener, std::string_view authorization) {
  const std::string scheme = scheme_of(authorization);
  const std::string_view value =
      authorization.substr(std::min(authorization.size(), authorization.find_first_not_of(' ', scheme.size())));
  if (scheme == "bearer" && takes_tokens(listener)) return HttpCredentials{kBearerMechanism, bearer_message(value)};
  if (scheme != "basic" || !takes_passwords(listener))
    return Failure(std::string("this listener does not offer the scheme"));
  const Bytes decoded = base64_decode(value).value_or(Bytes());
  const auto pair = split_once(decoded.view().text(), ':');
  if (!pair) return Failure(std::string("a malformed message"));
  return HttpCredentials{kPlainMechanism, plain_message(pair->first, pair->second)};
}

}  // namespace

bool HttpAuthenticator::has_token(const HttpRequest& request) {
  return scheme_of(request.header("authorization").value_or("")) == "bearer";
}

HttpAuthenticator::Pending HttpAuthenticator::authenticate(const HttpRequest& request, ListenerId listener_id,
                                                           const ClientAddress& address,
                                                           std::function<void(Outcome)> done) {
  const BrokerListener& listener = (*broker_.listeners)[listener_id.value()];
  const auto end_with = [&](Outcome outcome) {
    done(std::move(outcome));
    return nullptr;
  };
  if (listener.mechanisms.empty()) {
    const std::string& name = address.certificate_subject;
    if (name.empty()) return end_with({Outcome::What::authenticated, Principal::anonymous()});
    const auto certified = principal_of_certificate(*broker_.image, listener, name);
    if (!certified.ok()) return end_with(refuse(name, address.text, certified.error()));
    return end_with({Outcome::What::authenticated, *certified});
  }
  const std::optional<std::string_view> header = request.header("authorization");
  // Many clients send their credentials only after a refusal, so a request without credentials is not logged.
  if (!header.has_value()) return end_with({});
  const auto credentials = read_credentials(listener, *header);
  if (!credentials.ok()) return end_with(refuse({}, address.text, credentials.error()));

  ++*pending_count_;
  const std::shared_ptr<SaslAuthenticator> sasl(new SaslAuthenticator(address.text),
                                                [count = pending_count_](const SaslAuthenticator* ended) {
                                                  --*count;
                                                  delete ended;
                                                });
  sasl->begin(std::string(credentials->mechanism),
              make_sasl_server(broker_, passwords_, listener, credentials->mechanism), passwords_, false);
  sasl->evaluate(credentials->message,
                 [this, done, running = sasl.get(), image = broker_.image, client = address.text](
                     const SaslStep& step) { done(conclude(step, std::string(running->user()), *image, client)); });
  if (!sasl->waits()) return nullptr;
  // Only the password checks that have to wait are limited in number, so clients with wrong passwords cannot lock out
  // those whose passwords are cached.
  if (*pending_count_ <= limits::kHttpPasswordChecksMax) return sasl;
  return end_with({Outcome::What::overloaded});
}

HttpAuthenticator::Outcome HttpAuthenticator::conclude(const SaslStep& step, std::string user,
                                                       const MetadataImage& image_before, std::string_view client) {
  if (step.outcome != SaslStep::Outcome::done) {
    const Outcome refused = refuse(user, client, step.why);
    return step.is_temporary ? Outcome{Outcome::What::overloaded} : refused;
  }
  if (&image_before != broker_.image.get() && !has_same_password(image_before, *broker_.image, user))
    return refuse(user, client, "its user's password has changed");
  return {Outcome::What::authenticated, {"User", std::move(user), step.groups}};
}

HttpAuthenticator::Outcome HttpAuthenticator::refuse(std::string_view user, std::string_view client,
                                                     std::string_view why) {
  audit_.add_login({"User", std::string(user)}, client, "", "HTTP", false);
  if (failure_log_.try_acquire(broker_.now)) {
    broker_.sink->warn(
        "authentication failed",
        {{"user", user}, {"client", client}, {"why", why}, {"suppressed", failure_log_.take_suppressed_count()}});
  }
  return {};
}

HttpResponse HttpAuthenticator::refusal(ListenerId listener_id,
                                        const std::function<HttpResponse(const std::string& why)>& error) const {
  const BrokerListener& listener = (*broker_.listeners)[listener_id.value()];
  std::string expected = takes_passwords(listener) ? "Basic with a user of the cluster and its password" : "";
  if (takes_tokens(listener)) expected += std::string(expected.empty() ? "" : ", or ") + "Bearer with a valid token";
  HttpResponse response = error("The Authorization header is missing or was refused; expects " + expected);
  if (takes_passwords(listener)) response.headers.push_back({"WWW-Authenticate", R"(Basic realm="Ottla")"});
  if (takes_tokens(listener)) response.headers.push_back({"WWW-Authenticate", R"(Bearer realm="Ottla")"});
  return response;
}

}  // namespace ottla
