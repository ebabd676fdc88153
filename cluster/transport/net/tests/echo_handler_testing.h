// A handler for tests of the host. It sends every byte back, except for three commands that do what a broker does:
//
//   '!'   closes the connection once everything before it is echoed
//   'F'   responds with the file slice `slice`
//   'J'   responds with "j" when a job has run on another thread
//
// It stops reading from a connection with more than kUnsentMax unsent bytes, as the broker does.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "cluster/transport/net/protocol_handler.h"

namespace ottla {

class EchoHandler final : public ProtocolHandler {
 public:
  static constexpr size_t kUnsentMax = size_t{1} << 20;

  struct Client {
    ListenerId listener;
    ClientAddress address;
    size_t unsent = 0;
    bool stopped = false;
  };

  FileSlice slice;
  std::map<uint64_t, Client> clients;
  std::set<uint64_t> in_handshake;
  std::vector<uint64_t> closed;
  size_t received_size = 0;
  size_t received_in_turn = 0;
  size_t received_in_turn_max = 0;
  size_t turns = 0;
  bool closes_clients = false;  // at the end of the next turn
  Instant wake_at = Instant::never();
  std::set<std::thread::id> job_threads;

  void tick(Instant now, Timestamp) override {
    ++turns;
    now_ = now;
    received_in_turn = 0;
    if (wake_at <= now) wake_at = Instant::never();
  }
  [[nodiscard]] Instant next_deadline() const override { return wake_at; }
  void client_accepted(ConnectionId connection, const ClientAddress&) override {
    in_handshake.insert(connection.value());
  }
  void close_handshakes() {
    for (const uint64_t id : std::exchange(in_handshake, {})) effects_.close.emplace_back(id);
  }
  void client_opened(ConnectionId connection, ListenerId listener, const ClientAddress& address) override {
    in_handshake.erase(connection.value());
    EXPECT_TRUE(clients.try_emplace(connection.value(), Client{listener, address}).second);
  }
  std::span<uint8_t> receive_buffer(ConnectionId connection) override {
    if (!clients.contains(connection.value())) return {};  // it was closed in this turn
    return buffer_;
  }
  void client_received(ConnectionId connection, size_t size) override;
  void client_sent(ConnectionId connection, size_t size) override {
    Client& client = clients.at(connection.value());
    ASSERT_GE(client.unsent, size);
    client.unsent -= size;
    if (!client.stopped || client.unsent > kUnsentMax / 2) return;
    client.stopped = false;
    effects_.reading.emplace_back(connection, ReadingChange::resume);
  }
  void client_closed(ConnectionId connection) override {
    EXPECT_EQ(clients.erase(connection.value()) + in_handshake.erase(connection.value()), 1U);
    closed.push_back(connection.value());
  }
  void completed(JobId id, JobResult result) override;
  void take_effects(Effects& effects) override {
    if (std::exchange(closes_clients, false)) {
      for (const auto& [id, client] : std::exchange(clients, {})) effects_.close.emplace_back(id);
    }
    effects.clear();
    std::swap(effects, effects_);
  }
  void turn_ended(Instant now) override { EXPECT_GE(now, now_); }

 private:
  void respond(ConnectionId connection, Output output) {
    Client& client = clients.at(connection.value());
    client.unsent += output.size();
    if (!client.stopped && client.unsent > kUnsentMax) {
      client.stopped = true;
      effects_.reading.emplace_back(connection, ReadingChange::stop);
    }
    effects_.outputs.push_back(std::move(output));
  }

  std::vector<uint8_t> buffer_ = std::vector<uint8_t>(size_t{64} * 1024);
  Effects effects_;
  Instant now_;
  uint64_t next_job_ = 1;
  std::map<uint64_t, ConnectionId> jobs_;
};

// A job of three steps that notes its thread.
class ThreadJob final : public Job {
 public:
  static constexpr std::string_view kName = "thread job";
  Step step() override {
    thread = std::this_thread::get_id();
    return ++steps_ == 3 ? Step::done : Step::more;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }
  std::thread::id thread;

 private:
  int steps_ = 0;
};

}  // namespace ottla
