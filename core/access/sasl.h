// A SASL exchange, whatever the mechanism. Each side evaluates the other's message and returns the next step.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/foundation/base/time.h"

namespace ottla {

// An exchange that waits. The server takes the result as its next message.
class SaslWaiter {
 public:
  virtual ~SaslWaiter() = default;
  virtual void resume(std::string_view result) = 0;
};

struct SaslStep {
  enum class Outcome : unsigned char { in_progress, done, refused, needs_work, waits };
  Outcome outcome = Outcome::refused;
  std::string response;  // for the other side
  std::string why;  // why it was refused; for the log or the client's user, never sent to an unauthenticated client
  // With `needs_work`: takes milliseconds, and may run on any thread. The server takes its result as the next message.
  std::function<std::string()> work{};
  // With `waits`: has the waiter resumed in a later turn.
  std::function<void(std::weak_ptr<SaslWaiter>)> wait{};
  // With `refused`: the server could not check the credentials, so the client should try again.
  bool is_temporary = false;
  // With `done`: how long the authentication is valid, and the user's groups as in Principal.
  std::optional<Duration> lifetime{};
  std::string groups{};

  static SaslStep refuse(std::string why) { return {Outcome::refused, {}, std::move(why)}; }
};

class SaslServer {
 public:
  virtual ~SaslServer() = default;
  virtual SaslStep evaluate(std::string_view message) = 0;
  // The user that the client claims to be. It is proved only when the exchange is done.
  [[nodiscard]] virtual const std::string& user() const = 0;
};

class SaslClient {
 public:
  virtual ~SaslClient() = default;
  virtual std::string begin() = 0;
  // With `done`, the server has proved who it is, or need not.
  virtual SaslStep evaluate(std::string_view message) = 0;
};

// Sends one message, and expects an empty response.
class SingleMessageSaslClient final : public SaslClient {
 public:
  explicit SingleMessageSaslClient(std::string message) : message_(std::move(message)) {}
  std::string begin() override { return message_; }
  SaslStep evaluate(std::string_view message) override {
    return message.empty() ? SaslStep{SaslStep::Outcome::done, {}, {}} : SaslStep::refuse(std::string(message));
  }

 private:
  std::string message_;
};

}  // namespace ottla
