#include "cluster/clients/records/registry_transport.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "cluster/transport/net/client_host.h"
#include "core/foundation/model/settings_load.h"
#include "core/foundation/os/posix_clock.h"
#include "core/protocol/wire/messages/60_describe_cluster.h"

namespace ottla {
namespace {

constexpr Duration kRegistryAttemptMax = Duration::from_s(15);  // a registry waits up to 10 s for its leader
constexpr Duration kRegistryPauseMin = Duration::from_ms(20);
constexpr Duration kRegistryPauseMax = Duration::from_s(1);
constexpr Duration kRegistryCloseCheck = Duration::from_ms(100);

Instant next_close_check(Instant deadline) { return std::min(deadline, monotonic_now() + kRegistryCloseCheck); }

Failure<ClientError> registry_was_closed() {
  return Failure(ClientError{ErrorCode::closed, "the schema registry client is closed"});
}

}  // namespace

std::optional<ClientRegistryOptions::Credentials> registry_credentials(const ClientRegistryOptions& options,
                                                                       const HttpUrl& url, bool is_clusters) {
  // HTTP shows the server a password that SCRAM would not. Without TLS, anybody on the way to the broker could have
  // named the URL, so the password stays on this machine.
  const bool is_safe = options.cluster_encryption ? url.is_tls : is_loopback(url.host);
  const bool inherits = is_clusters && is_safe && !url.user && !options.credentials;
  return inherits ? options.cluster_credentials : options.credentials;
}

std::string authorization_of(const ClientRegistryOptions::Credentials& credentials) {
  return credentials.user ? basic_authorization(*credentials.user, credentials.secret) : "Bearer " + credentials.secret;
}

RegistryTransport::RegistryTransport(ClientRegistryOptions options, std::vector<HttpUrl> urls,
                                     std::shared_ptr<SharedClient> cluster, RegistryClientLimits allowed)
    : options_(std::move(options)), urls_(std::move(urls)), allowed_(std::move(allowed)), cluster_(std::move(cluster)) {
  if (const auto& own = options_.cluster_credentials; own && own->token_endpoint)
    tokens_ = std::make_unique<TokenClient>(*own->token_endpoint);
}

bool RegistryTransport::is_retriable_status(int32_t status) {
  return status == 408 || status == 429 || status == 500 || (status >= 502 && status <= 504);
}

void RegistryTransport::close() {
  std::shared_ptr<SharedClient> cluster;  // its last owner waits for its thread, and must hold no lock then
  const std::lock_guard lock(mutex_);
  is_closed_ = true;
  cluster.swap(cluster_);
  servers_ = nullptr;
  closing_.notify_all();
}

Result<void, ClientError> RegistryTransport::check_may_send(Instant deadline) const {
  if (must_give_up()) return registry_was_closed();
  if (monotonic_now() < deadline) return {};
  return Failure(ClientError{ErrorCode::timed_out, "no time is left to query the schema registry"});
}

bool RegistryTransport::pause_before_retry(Backoff& backoff, Instant deadline) {
  const Duration pause = backoff.next(kRegistryPauseMin, kRegistryPauseMax);
  if (monotonic_now() + pause >= deadline) return false;
  std::unique_lock lock(mutex_);
  closing_.wait_for(lock, std::chrono::nanoseconds(pause.ns()), [&] { return must_give_up(); });
  return !must_give_up() && monotonic_now() < deadline;
}

RegistryTransport::BrokerAnswer RegistryTransport::ask_broker(SharedClient& cluster, bool wants_url,
                                                              Instant deadline) const {
  const auto answer = std::make_shared<std::optional<BrokerAnswer>>();
  SharedClient::Locked client = cluster.lock();
  client->admin().call<wire::DescribeClusterRequest, wire::DescribeClusterResponse>(
      std::clamp(deadline - monotonic_now(), kRegistryPauseMin, kRegistryAttemptMax),
      [wants_url](wire::DescribeClusterRequest& request, wire::Arena&, wire::Version) {
        request.ottla_include_schema_registry_url = wants_url;
        request.ottla_confirm_no_schemas = !wants_url;
      },
      [answer](ErrorCode error, const wire::DescribeClusterResponse& response) {
        *answer = BrokerAnswer{error != ErrorCode::none ? error : error_from_wire(response.error_code),
                               std::string(response.ottla_schema_registry_url.view()), response.ottla_has_schemas};
      });
  while (!*answer && check_may_send(deadline).ok()) (void)client.await_turn(next_close_check(deadline));
  return answer->value_or(BrokerAnswer{ErrorCode::timed_out});
}

Result<RegistryTransport::BrokerAnswer, ClientError> RegistryTransport::ask_cluster(bool wants_url, Instant deadline) {
  std::shared_ptr<SharedClient> cluster;
  {
    const std::lock_guard lock(mutex_);
    cluster = cluster_;
  }
  if (must_give_up()) return registry_was_closed();
  if (cluster == nullptr) return BrokerAnswer();
  OTTLA_TRY_DONE(check_may_send(deadline));
  // A connection that fails says more than a request that times out.
  while (true) {
    auto connected = cluster->connect(next_close_check(deadline));
    if (connected.ok()) break;
    if (must_give_up()) return registry_was_closed();
    if (connected.error().code != ErrorCode::transport) return Failure(std::move(connected).error());
    if (monotonic_now() >= deadline) return Failure(ClientError{ErrorCode::timed_out, connected.error().text});
  }
  for (Backoff backoff;;) {
    BrokerAnswer answer = ask_broker(*cluster, wants_url, deadline);
    if (answer.error == ErrorCode::none) return answer;
    // Only a broker of another kind refuses this request, and it names no registry.
    if (answer.error == ErrorCode::unsupported_version || answer.error == ErrorCode::cluster_authorization_failed) {
      return BrokerAnswer();
    }
    if (is_retriable(answer.error) && pause_before_retry(backoff, deadline)) continue;
    if (must_give_up()) return registry_was_closed();
    return Failure(ClientError{
        is_retriable(answer.error) ? ErrorCode::timed_out : answer.error,
        "cannot ask the cluster for its schema registry: " + std::string(error_info(answer.error).description)});
  }
}

Result<bool, ClientError> RegistryTransport::may_have_schemas(Instant deadline) {
  if (!urls_.empty()) return true;
  OTTLA_TRY(const BrokerAnswer answer, ask_cluster(false, deadline));
  return answer.has_schemas;
}

Result<RegistryTransport::Server, ClientError> RegistryTransport::make_server(const HttpUrl& url,
                                                                              bool is_clusters) const {
  HttpClient::Options http{.url = url, .response_size_max = allowed_.response_size_max};
  if (url.is_tls) {
    // Another registry is trusted like the brokers. But it gets no certificate, and its name is always checked.
    ClientNetwork::Encryption encryption;
    if (options_.cluster_encryption && is_clusters) encryption = *options_.cluster_encryption;
    if (options_.cluster_encryption) encryption.truststore = options_.cluster_encryption->truststore;
    if (!options_.truststore.empty()) encryption.truststore = {.file = options_.truststore};
    auto tls = make_client_tls(encryption);
    if (!tls.ok()) return Failure(ClientError{ErrorCode::bad_setting, "schema registry: " + tls.error()});
    http.tls = std::move(*tls);
  }
  return Server{std::make_unique<HttpClient>(std::move(http)), registry_credentials(options_, url, is_clusters)};
}

Result<RegistryTransport::Servers, ClientError> RegistryTransport::find_servers(Instant deadline) {
  {
    const std::lock_guard lock(mutex_);
    if (servers_ != nullptr) return servers_;
  }
  std::optional<HttpUrl> named;
  if (options_.needs_cluster()) {
    OTTLA_TRY(const BrokerAnswer answer, ask_cluster(true, deadline));
    if (!answer.url.empty()) {
      auto parsed = HttpUrl::parse(answer.url);
      if (!parsed.ok()) {
        return Failure(ClientError{ErrorCode::malformed,
                                   "the cluster advertises an invalid schema registry URL: " + parsed.error()});
      }
      named = std::move(*parsed);
    }
  }
  auto servers = std::make_shared<std::vector<Server>>();
  for (const HttpUrl& url : urls_.empty() && named ? std::vector{*named} : urls_) {
    OTTLA_TRY(Server server, make_server(url, named && named->text() == url.text()));
    servers->push_back(std::move(server));
  }
  const std::lock_guard lock(mutex_);
  if (must_give_up()) return registry_was_closed();
  if (!servers->empty()) servers_ = servers;
  return Servers(servers);
}

Result<std::string, ClientError> RegistryTransport::url(Instant deadline) {
  std::string text;
  for (const HttpUrl& url : urls_) text += (text.empty() ? "" : ",") + url.text();
  if (!text.empty()) return text;
  OTTLA_TRY(const Servers servers, find_servers(deadline));
  return servers->empty() ? "" : servers->front().http->url().text();
}

Result<HttpResponse, ClientError> RegistryTransport::send(HttpRequest request, Instant deadline) {
  OTTLA_TRY_DONE(check_may_send(deadline));
  // A second DELETE might take another version, or report that the first one has succeeded as an error.
  const bool is_repeatable = request.method != "DELETE";
  request.headers.push_back({"accept", "application/vnd.schemaregistry.v1+json, application/json"});
  // Confluent's server sends the GUID and the version only to clients that have this header.
  request.headers.push_back({"confluent-accept-unknown-properties", "true"});
  if (!request.body.empty()) request.headers.push_back({"content-type", "application/vnd.schemaregistry.v1+json"});
  const size_t header_count = request.headers.size();
  std::optional<HttpResponse> refusal;
  std::string failure = "no time was left for a request";
  Backoff backoff;
  do {
    OTTLA_TRY(const Servers servers, find_servers(deadline));
    if (servers->empty()) {
      return Failure(
          ClientError{ErrorCode::invalid_state,
                      "no schema registry is known: the cluster advertises none, and schema.registry.url is not set"});
    }
    const size_t first = preferred_;
    for (size_t tried = 0; tried < servers->size() && monotonic_now() < deadline; ++tried) {
      const size_t index = (first + tried) % servers->size();
      const Server& server = (*servers)[index];
      request.headers.resize(header_count);
      if (server.credentials && server.credentials->token_endpoint) {
        const auto token = tokens_->await(deadline, [this] { return must_give_up(); });
        if (!token.ok()) {
          failure = token.error();
          continue;
        }
        request.headers.push_back({"authorization", authorization_of({.secret = *token})});
      } else if (server.credentials) {
        request.headers.push_back({"authorization", authorization_of(*server.credentials)});
      }
      // A server that is silent leaves time for the others.
      const Duration share = (deadline - monotonic_now()) / static_cast<int64_t>(servers->size() - tried);
      auto response = server.http->send(request, std::min(share, kRegistryAttemptMax), is_repeatable,
                                        [this] { return must_give_up(); });
      if (response.ok()) {
        const int32_t status = response->status;
        if (status == 401 && tokens_ != nullptr) tokens_->on_refused();
        if (!is_retriable_status(status) || (!is_repeatable && status != 429 && status != 503)) {
          preferred_ = index;
          return std::move(*response);
        }
        refusal = std::move(*response);
        continue;
      }
      using enum HttpError::Kind;
      const HttpError::Kind kind = response.error().kind;
      failure = response.error().text;
      if (kind == cancelled) return registry_was_closed();
      if (kind == malformed) return Failure(ClientError{ErrorCode::malformed, "schema registry: " + failure});
      if (kind == rejected) {
        return Failure(ClientError{ErrorCode::sasl_authentication_failed, "schema registry: " + failure});
      }
      if (kind != unreachable && !is_repeatable) {
        return Failure(ClientError{ErrorCode::timed_out, "the schema registry may have deleted it: " + failure});
      }
    }
    // Each node names its own registry, so the next answer may lead to one that works.
    const std::lock_guard lock(mutex_);
    if (urls_.empty()) servers_ = nullptr;
  } while (pause_before_retry(backoff, deadline));
  if (must_give_up()) return registry_was_closed();
  if (refusal) return std::move(*refusal);
  return Failure(ClientError{ErrorCode::timed_out, "cannot reach the schema registry: " + failure});
}

}  // namespace ottla
