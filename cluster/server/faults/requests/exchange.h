// One intercepted request with its response. The handler gets a second request, whose owner is the exchange. So the
// exchange can hold, change or lose either direction, and no handler knows of faults.
//
//   request held -> handled -> response held -> throttling -> done
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "cluster/server/faults/requests/request_log.h"
#include "cluster/server/faults/requests/rules.h"
#include "cluster/server/faults/requests/targets.h"

namespace ottla::intercept {

class Exchange final : public RequestOwner, public std::enable_shared_from_this<Exchange> {
 public:
  // The references outlive the exchange. `faults` are the rules that have hit the request.
  Exchange(Services& services, RequestPool& pool, RequestLog& log, Request request, std::vector<RulePtr> faults);
  ~Exchange() override;

  // When step() has to be called. Never, while the handler has the request.
  [[nodiscard]] Instant due() const;
  void step();
  // A producer with acks=0 may have closed its socket already. The host would lose the requests that have not begun if
  // it read up to that end, so this keeps it from reading until this request is handled.
  void pause_unacknowledged_producer() {
    if (!request_.expects_response()) client_.mute_connection();
  }

  [[nodiscard]] bool holds_request() const { return stage_ == Stage::request_held; }
  // Whether the connection's later requests must wait.
  [[nodiscard]] bool blocks_connection() const;
  // Whether they will never be handled, because this one closes the connection or has closed it.
  [[nodiscard]] bool ends_connection() const { return ends_connection_; }
  // Whether no step follows. A request that is held is handled even if its client has gone, as on a slow broker.
  [[nodiscard]] bool is_done() const;

  // --- RequestOwner
  [[nodiscard]] ConnectionId id() const override { return client_.connection(); }
  [[nodiscard]] ListenerId listener() const override { return client_.listener(); }
  [[nodiscard]] const Principal& principal() const override { return client_.principal(); }
  [[nodiscard]] std::string_view host() const override { return client_.client_host(); }
  [[nodiscard]] bool open() const override { return client_.open(); }
  void respond(RequestContext& context, const OutgoingResponse& response) override;
  void close(std::string_view reason) override;
  void mute(RequestContext& context) override;
  void unmute(RequestContext& context) override;
  SaslAuthenticator* authenticator() override { return client_.authenticator(); }
  void end_authentication(const SaslStep& sasl) override { client_.end_authentication(sasl); }
  MemoryAccount* memory() override { return client_.owner_memory(); }
  ClientThrottle* throttle(const RequestContext&) override { return client_.throttle(); }

 private:
  enum class Stage : uint8_t { request_held, handled, response_held, throttling, done };

  void enter(Stage stage);
  // How long the faults that are still there make a stage last.
  [[nodiscard]] Duration length_of(Stage stage) const;
  void handle();
  void hold_response();
  void send_response();
  void log_outcome(Outcome outcome);
  void log_loss() { log_outcome(was_handled_ ? Outcome::response_lost : Outcome::request_lost); }

  Services& services_;
  RequestPool& pool_;
  RequestLog& log_;
  Request request_;
  // The reference points into request_.
  RequestContext& client_;
  const std::vector<RulePtr> faults_;
  const bool has_errors_;
  const bool needs_connection_;  // its effect would belong to the connection: a SASL step or a share session
  bool ends_connection_;
  std::optional<RequestLog::Number> log_number_;  // until the outcome is logged

  Stage stage_ = Stage::request_held;
  Instant stage_began_;
  bool was_handled_ = false;
  bool is_muting_ = false;

  void* response_ = nullptr;  // in the client's arena
  std::vector<FileSlice> slices_;
  std::vector<Bytes> body_;  // is sent if there is no response_
};

}  // namespace ottla::intercept
