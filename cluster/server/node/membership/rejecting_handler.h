// The handler of a host that accepts only other nodes, while its own node looks for its cluster.
#pragma once

#include <array>
#include <utility>

#include "cluster/transport/net/protocol_handler.h"

namespace ottla {

// Closes the connections of clients that come before the broker has started. They retry.
class RejectingHandler final : public ProtocolHandler {
 public:
  void tick(Instant, Timestamp) override {}
  [[nodiscard]] Instant next_deadline() const override { return Instant::never(); }
  void client_opened(ConnectionId, ListenerId, const ClientAddress&) override {}
  std::span<uint8_t> receive_buffer(ConnectionId) override { return buffer_; }
  void client_received(ConnectionId connection, size_t) override { effects_.close.push_back(connection); }
  void client_sent(ConnectionId, size_t) override {}
  void client_closed(ConnectionId) override {}
  void completed(JobId, JobResult) override {}
  void take_effects(Effects& effects) override {
    effects.clear();
    std::swap(effects, effects_);
  }
  void turn_ended(Instant) override {}

 private:
  std::array<uint8_t, 4096> buffer_{};
  Effects effects_;
};

}  // namespace ottla
