// Carries the requests of a RegistryClient: finds the registry, chooses the credentials, and retries.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/records/registry_client.h"
#include "cluster/transport/http/client.h"
#include "cluster/transport/http/token_client.h"
#include "core/client/client_settings.h"
#include "core/foundation/base/backoff.h"

namespace ottla {

// The credentials for the registry at `url`, which the cluster has named if `is_clusters` is set. Nothing: it gets only
// what the URL has.
std::optional<ClientRegistryOptions::Credentials> registry_credentials(const ClientRegistryOptions& options,
                                                                       const HttpUrl& url, bool is_clusters);
// The Authorization header, for credentials without a token endpoint.
std::string authorization_of(const ClientRegistryOptions::Credentials& credentials);

class RegistryTransport {
 public:
  // `urls` are those of the options, parsed. Without any, `cluster` is asked; it may be null.
  RegistryTransport(ClientRegistryOptions options, std::vector<HttpUrl> urls, std::shared_ptr<SharedClient> cluster,
                    RegistryClientLimits allowed = {});

  [[nodiscard]] const RegistryClientLimits& allowed() const { return allowed_; }

  // As in RegistryClient.
  Result<std::string, ClientError> url(Instant deadline);
  Result<bool, ClientError> may_have_schemas(Instant deadline);
  Result<HttpResponse, ClientError> send(HttpRequest request, Instant deadline);
  void close();
  [[nodiscard]] bool is_closed() const { return is_closed_; }

  // Whether the same request may get another status later.
  static bool is_retriable_status(int32_t status);

 private:
  struct Server {
    std::unique_ptr<HttpClient> http;
    std::optional<ClientRegistryOptions::Credentials> credentials;
  };
  using Servers = std::shared_ptr<const std::vector<Server>>;
  // What a broker says about the cluster's own registry.
  struct BrokerAnswer {
    ErrorCode error = ErrorCode::none;
    std::string url{};
    bool has_schemas = false;
  };

  [[nodiscard]] bool must_give_up() const { return is_closed_ || (allowed_.is_cancelled && allowed_.is_cancelled()); }
  // Fails if nothing may be sent any more.
  [[nodiscard]] Result<void, ClientError> check_may_send(Instant deadline) const;
  // Returns false, at once, if no time would be left after the pause.
  bool pause_before_retry(Backoff& backoff, Instant deadline);
  Result<Servers, ClientError> find_servers(Instant deadline);
  // A question for the URL opens the port of an embedded cluster.
  Result<BrokerAnswer, ClientError> ask_cluster(bool wants_url, Instant deadline);
  BrokerAnswer ask_broker(SharedClient& cluster, bool wants_url, Instant deadline) const;
  [[nodiscard]] Result<Server, ClientError> make_server(const HttpUrl& url, bool is_clusters) const;

  const ClientRegistryOptions options_;
  const std::vector<HttpUrl> urls_;
  const RegistryClientLimits allowed_;
  std::unique_ptr<TokenClient> tokens_;  // null unless the cluster's credentials have a token endpoint
  std::atomic<size_t> preferred_ = 0;    // the server that answered last
  std::atomic<bool> is_closed_ = false;
  std::condition_variable closing_;
  std::mutex mutex_;  // guards the pointers below
  std::shared_ptr<SharedClient> cluster_;
  Servers servers_;  // null: they are still to be found
};

}  // namespace ottla
