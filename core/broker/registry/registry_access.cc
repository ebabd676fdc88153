#include "core/broker/registry/registry_access.h"

#include <algorithm>

#include "core/access/authorizer.h"
#include "core/access/bearer.h"
#include "core/access/denial_log.h"
#include "core/access/plain.h"
#include "core/base/base64.h"

namespace ottla {
namespace {

bool takes_tokens(const BrokerListener& listener) {
  return std::ranges::find(listener.mechanisms, kBearerMechanism) != listener.mechanisms.end();
}

bool takes_passwords(const BrokerListener& listener) {
  return std::ranges::any_of(listener.mechanisms, [](const std::string& one) { return one != kBearerMechanism; });
}

}  // namespace

Result<HttpCredentials, std::string> read_credentials(const BrokerListener& listener, std::string_view authorization) {
  std::string scheme(authorization.substr(0, authorization.find(' ')));
  for (char& c : scheme) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  const std::string_view value =
      authorization.substr(std::min(authorization.size(), authorization.find_first_not_of(' ', scheme.size())));
  if (scheme == "bearer" && takes_tokens(listener)) return HttpCredentials{kBearerMechanism, bearer_message(value)};
  if (scheme != "basic" || !takes_passwords(listener))
    return Failure(std::string("this listener does not offer the scheme"));
  const Bytes decoded = base64_decode(value).value_or(Bytes());
  const std::string_view pair = decoded.view().text();
  const size_t colon = pair.find(':');
  if (colon == std::string_view::npos) return Failure(std::string("a malformed message"));
  return HttpCredentials{kPlainMechanism, plain_message(pair.substr(0, colon), pair.substr(colon + 1))};
}

HttpResponse unauthenticated_response(const BrokerListener& listener) {
  constexpr int32_t kUnauthenticated = 40101;
  std::string expected = takes_passwords(listener) ? "Basic with a user of the cluster and its password" : "";
  if (takes_tokens(listener)) expected += std::string(expected.empty() ? "" : ", or ") + "Bearer with a valid token";
  HttpResponse response = registry::error_response(
      kUnauthenticated, "The header Authorization is missing or was refused; expects " + expected);
  if (takes_passwords(listener)) response.headers.push_back({"WWW-Authenticate", R"(Basic realm="Ottla")"});
  if (takes_tokens(listener)) response.headers.push_back({"WWW-Authenticate", R"(Bearer realm="Ottla")"});
  return response;
}

bool RegistryPermissions::on_topic(AclOperation operation, std::string_view topic, bool is_quiet) const {
  return authorize(operation, ResourceType::topic, topic, is_quiet);
}

bool RegistryPermissions::on_cluster(AclOperation operation) const {
  return authorize(operation, ResourceType::cluster, kClusterResourceName, false);
}

bool RegistryPermissions::authorize(AclOperation operation, ResourceType type, std::string_view name,
                                    bool is_quiet) const {
  if (services_.authorizer == nullptr) return true;
  const Authorizer::Client client{principal_, host_};
  const Authorizer::Decision decision = services_.authorizer->authorize(client, operation, type, name);
  if (!decision.allowed && !is_quiet && !is_quiet_)
    services_.denials->log(*services_.sink, services_.now, client, {operation, type, name, decision});
  return decision.allowed;
}

}  // namespace ottla
