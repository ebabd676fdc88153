// The SASL authentication of one connection. Until it completes, the connection accepts only ApiVersions,
// SaslHandshake and SaslAuthenticate, in small frames.
//
// SaslHandshake names the mechanism, whose messages follow in SaslAuthenticate. Old clients send them without Kafka's
// headers (`raw_tokens`).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "core/access/sasl.h"
#include "core/broker/auth/password_verifier.h"
#include "core/model/limits.h"

namespace ottla {

class SaslAuthenticator : public std::enable_shared_from_this<SaslAuthenticator> {
 public:
  explicit SaslAuthenticator(std::string address) : address_(std::move(address)) {}

  void begin(std::string mechanism, std::unique_ptr<SaslServer> server, PasswordVerifier& checks, bool raw_tokens) {
    mechanism_ = std::move(mechanism);
    server_ = std::move(server);
    checks_ = &checks;
    raw_tokens_ = raw_tokens;
  }
  [[nodiscard]] bool has_begun() const { return server_ != nullptr; }
  [[nodiscard]] bool takes_raw_tokens() const { return has_begun() && raw_tokens_; }

  // `reply` gets the step to send to the client: at once, or after the password check. It may end the authentication.
  using Reply = std::function<void(const SaslStep&)>;
  void evaluate(std::string_view message, Reply reply) {
    OTTLA_ASSERT(!waits());
    SaslStep step = server_->evaluate(message);
    if (step.outcome != SaslStep::Outcome::needs_work) return reply(step);
    work_ = std::move(step.work);
    reply_ = std::move(reply);
    checks_->add(address_, weak_from_this());
  }
  // Whether a reply is outstanding. The client's next message must wait until it is sent.
  [[nodiscard]] bool waits() const { return reply_ != nullptr; }
  // For PasswordVerifier.
  std::function<std::string()> take_work() { return std::move(work_); }
  void work_done(std::string_view result) { evaluate(result, std::exchange(reply_, nullptr)); }

  [[nodiscard]] const std::string& mechanism() const { return mechanism_; }
  [[nodiscard]] std::string_view user() const { return has_begun() ? server_->user() : std::string_view(); }

  // Whether an unauthenticated client may send this request.
  static bool is_allowed_api(int16_t api_key) { return api_key == 17 || api_key == 18 || api_key == 36; }
  // Counts a request. False: the client has sent too many.
  [[nodiscard]] bool count_request() { return ++request_count_ <= limits::kUnauthenticatedRequestsMax; }

 private:
  const std::string address_;
  std::string mechanism_;
  std::unique_ptr<SaslServer> server_;
  PasswordVerifier* checks_ = nullptr;
  std::function<std::string()> work_;
  Reply reply_;
  size_t request_count_ = 0;
  bool raw_tokens_ = false;
};

}  // namespace ottla
