// Serves one page of text over HTTP, for programs that scrape metrics. GET and HEAD of its path get the page, anything
// else gets an error, and each response closes the connection. Use it on loopback only: it has no authentication.
#pragma once

#include <array>
#include <functional>
#include <string>
#include <unordered_map>
#include <vector>

#include "cluster/net/protocol_handler.h"

namespace ottla {

class MetricsHandler final : public ProtocolHandler {
 public:
  // `page` is called for each request, and returns text in Prometheus' format 0.0.4.
  MetricsHandler(std::string path, std::function<std::string()> page)
      : path_(std::move(path)), page_(std::move(page)) {}

  void tick(Instant now, Timestamp wall_time) override;
  [[nodiscard]] Instant next_deadline() const override;
  void client_opened(ConnectionId connection, ListenerId listener, const ClientAddress& address) override;
  std::span<uint8_t> receive_buffer(ConnectionId) override { return buffer_; }
  void client_received(ConnectionId connection, size_t size) override;
  void client_sent(ConnectionId, size_t) override {}
  void client_closed(ConnectionId connection) override { requests_.erase(connection.value()); }
  void completed(JobId, JobResult) override {}
  void take_effects(Effects& effects) override {
    effects.clear();
    std::swap(effects, effects_);
  }
  void turn_ended(Instant) override {}

  static constexpr size_t kRequestMax = size_t{8} * 1024;
  static constexpr Duration kRequestTimeout = Duration::from_s(10);

 private:
  struct Waiting {
    std::string head;
    Instant deadline;
  };

  void respond(ConnectionId connection, std::string_view request_line);
  void send(ConnectionId connection, std::string_view status, std::string_view body, bool head_only);

  std::string path_;
  std::function<std::string()> page_;
  std::array<uint8_t, 4096> buffer_{};
  std::unordered_map<uint64_t, Waiting> requests_;  // requests whose head is incomplete
  Effects effects_;
  Instant now_;
};

}  // namespace ottla
