// Gets the tokens of an OAuth provider by client credentials. It asks for a new token after 80% of the last one's lifetime.
// While the provider fails, it retries with a backoff, and keeps the last token for as long as that is valid.
//
// Any threads may call it at the same time.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "cluster/transport/http/client.h"
#include "cluster/transport/net/thread.h"
#include "core/client/client.h"
#include "core/foundation/base/backoff.h"

namespace ottla {

class TokenClient final : public TokenSource {
 public:
  // An invalid URL or trust store is the error of each call.
  explicit TokenClient(TokenEndpoint endpoint);
  ~TokenClient() override;

  // The first call starts a thread, which renews the token from then on.
  State current() override;
  // The next request follows the last one after the longest backoff.
  void on_refused() override;
  // For callers that may block. If there is no valid token, it waits for one or for an error. It calls `is_cancelled` ten
  // times a second.
  Result<std::string, std::string> await(Instant deadline, const std::function<bool()>& is_cancelled = nullptr);

 private:
  struct Token {
    std::string text;
    Duration lifetime;
  };
  Result<Token, std::string> request();
  void keep_renewing();

  const TokenEndpoint endpoint_;
  std::string target_;
  std::unique_ptr<HttpClient> http_;  // null: error_ says why
  std::mutex mutex_;                  // guards everything below
  std::string token_;
  std::string error_;
  Instant valid_until_;
  Instant requested_at_;
  Instant request_at_;
  Backoff backoff_;
  bool is_stopping_ = false;
  std::condition_variable changed_;
  Thread thread_;
};

// Adds what a client needs of the system for SASL: entropy, and a TokenClient if the options name a token endpoint.
Client::Options with_sasl_support(Client::Options options);

}  // namespace ottla
