#include "cluster/cli/admin/fault_requests.h"

#include <utility>

#include "cluster/cli/record_client.h"
#include "cluster/server/node/node_console.h"
#include "cluster/transport/http/client.h"
#include "core/foundation/model/settings_load.h"

namespace ottla::cli {
namespace {

constexpr Duration kFaultRequestTimeout = Duration::from_s(60);  // the console gives up sooner
constexpr std::string_view kLinkParameter = "link=";

std::string find_dev_console(const std::string& bootstrap) {
  for (const ClientEndpoint& endpoint : read_addresses(bootstrap)) {
    const auto url = find_published_console(address_text(endpoint.host, endpoint.port));
    if (url == "") throw CommandError("faults need the console, and the cluster at " + bootstrap + " has none");
    if (url) return *url;
  }
  throw CommandError("faults require `ottla node --dev`, and this user is not running one at " + bootstrap +
                     " on this machine; use --console to reach another one");
}

// A session of the console. It logs in if the URL has a token, or the settings have credentials.
class ConsoleSession {
 public:
  ConsoleSession(const std::string& url, const ClientRegistryOptions& access) : http_(http_options(url, access)) {
    JsonValue login = JsonValue::object();
    if (const size_t link = url.find(kLinkParameter); link != url.npos)
      login.add("link", JsonValue::of_string(url.substr(link + kLinkParameter.size())));
    if (const auto& credentials = access.cluster_credentials) {
      if (!http_.url().is_tls && !is_loopback(http_.url().host))
        throw CommandError("--console: the password would be sent without TLS; use https or a loopback address");
      if (credentials->user) login.add("user", JsonValue::of_string(*credentials->user));
      login.add(credentials->user ? "password" : "token", JsonValue::of_string(secret_of(*credentials)));
    }
    if (login.members().empty()) return;
    const JsonValue admitted = call("login", login);
    if (const JsonValue* token = admitted.find("session")) token_ = token->text();
  }
  ~ConsoleSession() {
    if (!token_.empty()) (void)post("logout", JsonValue::object());
  }

  JsonValue call(const std::string& operation, const JsonValue& arguments) {
    const auto response = expect_ok(post(operation, arguments));
    auto result = parse_json(response.body, {.value_count_max = response.body.size()});
    if (result.ok() && response.status == 200) return std::move(*result);
    const JsonValue* error = result.ok() ? result->find("error") : nullptr;
    if (error == nullptr) throw CommandError(http_.url().text() + " does not appear to be a console");
    throw CommandError(error->text() + (response.status == 401 ? "; provide credentials with --command-config" : ""));
  }

 private:
  static HttpClient::Options http_options(const std::string& url, const ClientRegistryOptions& access) {
    const auto parsed = expect_ok(HttpUrl::parse(url.substr(0, url.find('#'))), "--console: ");
    if (!parsed.is_tls) return {.url = parsed};
    if (!access.cluster_encryption)
      throw CommandError("the cluster requires TLS; provide client settings with --command-config");
    return {.url = parsed, .tls = expect_ok(make_client_tls(*access.cluster_encryption))};
  }

  Result<HttpResponse, HttpError> post(const std::string& operation, const JsonValue& arguments) {
    HttpRequest request{.method = "POST", .target = "/api/v1/" + operation, .body = arguments.dump()};
    request.headers.push_back({"content-type", "application/json"});
    if (!token_.empty()) request.headers.push_back({"authorization", "Bearer " + token_});
    return http_.send(request, kFaultRequestTimeout);
  }

  HttpClient http_;
  std::string token_;
};

}  // namespace

JsonValue request_fault(const ConnectionOptions& options, const std::string& console, const std::string& operation,
                        const JsonValue& arguments) {
  // --console names a cluster, too, which must not get the credentials of the current profile.
  const std::string bootstrap = options.bootstrap.empty() && !console.empty() ? kDefaultBootstrap : options.bootstrap;
  const ClientConfig config = find_client_config(bootstrap, options.config);
  const auto access = expect_ok(read_client_settings({bootstrap, options.config}).registry());
  ConsoleSession session(console.empty() ? find_dev_console(config.bootstrap) : console, access);
  return session.call("fault/" + operation, arguments);
}

}  // namespace ottla::cli
