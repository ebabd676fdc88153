// Authenticates the clients of a node's HTTP ports the way a listener authenticates Kafka clients. A client can use
// Basic with a user's password, Bearer with a token, or the connection's certificate.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "core/access/sasl.h"
#include "core/broker/runtime/broker_state.h"
#include "core/foundation/base/log_rate_limiter.h"
#include "core/foundation/http/message.h"
#include "core/foundation/model/client_address.h"
#include "core/foundation/model/principal.h"

namespace ottla {

class AuditLog;
class PasswordVerifier;
class SaslAuthenticator;

class HttpAuthenticator {
 public:
  struct Outcome {
    // The outcome is also `overloaded` if the keys of the token's issuer are missing.
    enum class What : uint8_t { authenticated, refused, overloaded };
    // The outcome never reveals whether a user exists.
    What what = What::refused;
    Principal principal{};
  };
  // Dropping this handle cancels the authentication. The handle may outlive the authenticator.
  using Pending = std::shared_ptr<void>;

  // All arguments must outlive this object.
  HttpAuthenticator(const BrokerState& broker, PasswordVerifier& passwords, AuditLog& audit)
      : broker_(broker), passwords_(passwords), audit_(audit) {}

  // Calls `done` exactly once, either immediately or in a later turn. Returns null if `done` has already been called.
  [[nodiscard]] Pending authenticate(const HttpRequest& request, ListenerId listener, const ClientAddress& address,
                                     std::function<void(Outcome)> done);
  // Whether authenticate() would check the signature of a token, which is slow.
  [[nodiscard]] static bool has_token(const HttpRequest& request);

  // Returns a 401 response that lists the schemes which the listener accepts. `error` builds the body.
  [[nodiscard]] HttpResponse refusal(ListenerId listener,
                                     const std::function<HttpResponse(const std::string& why)>& error) const;

 private:
  Outcome conclude(const SaslStep& step, std::string user, const MetadataImage& image_before, std::string_view client);
  Outcome refuse(std::string_view user, std::string_view client, std::string_view why);

  const BrokerState& broker_;
  PasswordVerifier& passwords_;
  AuditLog& audit_;
  const std::shared_ptr<size_t> pending_count_ = std::make_shared<size_t>(0);
  LogRateLimiter failure_log_;
};

}  // namespace ottla
