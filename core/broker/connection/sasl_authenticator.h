// Runs one SASL authentication of a connection, either the first one or a re-authentication (KIP-368). Until it
// completes, the connection accepts only ApiVersions, SaslHandshake and SaslAuthenticate, in small frames.
//
// SaslHandshake names the mechanism, whose messages follow in SaslAuthenticate. Old clients send them without Kafka's
// headers (`raw_tokens`).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/access/sasl.h"
#include "core/broker/connection/password_verifier.h"
#include "core/foundation/model/limits/connections.h"

namespace ottla {

class SaslAuthenticator final : public SaslWaiter, public std::enable_shared_from_this<SaslAuthenticator> {
 public:
  // For a re-authentication, `previous_user` is the user that the connection is authenticated as.
  explicit SaslAuthenticator(std::string address, std::optional<std::string> previous_user = std::nullopt)
      : address_(std::move(address)), previous_user_(std::move(previous_user)) {}

  void begin(std::string mechanism, std::unique_ptr<SaslServer> server, PasswordVerifier& checks, bool raw_tokens,
             std::optional<Duration> lifetime_max = std::nullopt) {
    mechanism_ = std::move(mechanism);
    server_ = std::move(server);
    checks_ = &checks;
    raw_tokens_ = raw_tokens;
    lifetime_max_ = lifetime_max;
  }
  [[nodiscard]] bool has_begun() const { return server_ != nullptr; }
  [[nodiscard]] bool takes_raw_tokens() const { return has_begun() && raw_tokens_; }

  // `reply` is called with the step to send to the client, which may end the authentication. The call happens at once,
  // or after the password has been checked or the token issuer's keys have been fetched.
  using Reply = std::function<void(const SaslStep&)>;
  void evaluate(std::string_view message, Reply reply);
  // Returns whether a reply is outstanding. The client's next message must wait until that reply has been sent.
  [[nodiscard]] bool waits() const { return reply_ != nullptr; }
  // PasswordVerifier takes the password check from here, and passes its result to resume().
  std::function<std::string()> take_work() { return std::move(work_); }
  void resume(std::string_view result) override { evaluate(result, std::exchange(reply_, nullptr)); }

  [[nodiscard]] const std::string& mechanism() const { return mechanism_; }
  [[nodiscard]] std::string_view user() const { return has_begun() ? server_->user() : std::string_view(); }

  // Returns whether an unauthenticated client may use this API.
  static bool is_allowed_api(int16_t api_key) { return api_key == 17 || api_key == 18 || api_key == 36; }
  // Counts a request, and returns false if the client has sent too many before authenticating.
  [[nodiscard]] bool count_request() { return ++request_count_ <= limits::kUnauthenticatedRequestsMax; }

 private:
  const std::string address_;
  const std::optional<std::string> previous_user_;
  std::optional<Duration> lifetime_max_;
  std::string mechanism_;
  std::unique_ptr<SaslServer> server_;
  PasswordVerifier* checks_ = nullptr;
  std::function<std::string()> work_;
  Reply reply_;
  size_t request_count_ = 0;
  bool raw_tokens_ = false;
};

}  // namespace ottla
