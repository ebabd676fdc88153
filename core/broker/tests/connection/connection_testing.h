// Tests connections with a stub in place of the handlers. It keeps requests until the test answers them, or answers
// them at once.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/broker/connection/connections.h"
#include "core/broker/connection/request_context.h"
#include "core/broker/effects.h"

namespace ottla {

class NullSink final : public LogSink {
 public:
  void write(LogLevel, std::string_view, std::span<const LogField>) override {}
  [[nodiscard]] bool is_enabled(LogLevel) const override { return false; }
};

// Serves only Heartbeat, which is pipelined, and ListGroups, which is exclusive. Their content does not matter.
class StubSink final : public RequestSink {
 public:
  static constexpr int16_t kPipelined = 12;
  static constexpr int16_t kExclusive = 16;

  [[nodiscard]] const SupportedApi* find(int16_t key) const override;
  void begin(const SupportedApi& api, RequestContextPtr context) override;

  std::deque<RequestContextPtr> waiting;  // requests without a response, in the order in which they began
  bool respond_at_once = false;
  std::function<void(RequestContextPtr)> handler;  // if set, it gets the requests instead
  size_t begun = 0;

  static void respond(RequestContextPtr context);
  void respond_to_next() {
    RequestContextPtr context = std::move(waiting.front());
    waiting.pop_front();
    respond(std::move(context));
  }
};

// Plays the host of a broker's connections, without sockets.
class ConnectionHost {
 public:
  explicit ConnectionHost(Connections::Options options = {});
  ~ConnectionHost();

  ConnectionId open();
  // Sends bytes in pieces of at most `piece`, within the turn. Returns how many the connection took.
  size_t send(ConnectionId id, BytesView bytes, size_t piece = SIZE_MAX);
  // Ends the turn and adds its outputs to sent(). They are reported as sent unless `keep_unsent`.
  void end_turn(bool keep_unsent = false);
  [[nodiscard]] std::string& sent(ConnectionId id) { return sent_[id.value()]; }
  [[nodiscard]] bool closed(ConnectionId id) const;
  [[nodiscard]] bool reading(ConnectionId id) const;
  // Takes the complete responses out of sent(id) and returns their correlation ids in order.
  std::vector<int32_t> responses(ConnectionId id);
  // Reports bytes as sent.
  void acknowledge(ConnectionId id, size_t size) { connections.sent(id, size); }

  NullSink sink;
  StubSink requests;
  Connections connections;
  Instant now;

 private:
  Effects effects_;
  std::map<uint64_t, std::string> sent_;
  std::map<uint64_t, bool> reading_;
  std::vector<ConnectionId> closed_;
  uint64_t next_id_ = 1;
};

// Frames of the requests that the stub serves. `padding` adds that many bytes to the group id.
std::string heartbeat_frame(int32_t correlation_id, size_t padding = 0);
std::string list_groups_frame(int32_t correlation_id);

}  // namespace ottla
