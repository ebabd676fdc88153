// A login, whatever the mechanism. Either side takes what the other one has said, and says what comes next.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace ottla {

struct SaslStep {
  enum class Outcome : unsigned char { in_progress, done, refused, needs_work };
  Outcome outcome = Outcome::refused;
  std::string response;  // for the other side
  std::string why;       // it was refused: for a log or for a client's user, never for an unknown client
  // With `needs_work`: takes milliseconds, and may run on any thread. The server takes its result as the next message.
  std::function<std::string()> work{};

  static SaslStep refuse(std::string why) { return {Outcome::refused, {}, std::move(why)}; }
};

class SaslServer {
 public:
  virtual ~SaslServer() = default;
  virtual SaslStep evaluate(std::string_view message) = 0;
  // The user that the client claims to be. It is proved only when the login is done.
  [[nodiscard]] virtual const std::string& user() const = 0;
};

class SaslClient {
 public:
  virtual ~SaslClient() = default;
  virtual std::string begin() = 0;
  // With `done`, the server has proved who it is, or need not.
  virtual SaslStep evaluate(std::string_view message) = 0;
};

// Says one message, and has nothing to check in the answer.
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
