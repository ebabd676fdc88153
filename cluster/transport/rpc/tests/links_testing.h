// Nodes without brokers, for tests of their links. They run on one loop in the test's thread, and their sockets are
// real. An echo handler serves any other protocol at their port.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "cluster/transport/net/host.h"
#include "cluster/transport/net/tests/echo_handler_testing.h"
#include "cluster/transport/rpc/links.h"

namespace ottla {

// Keeps the reasons that the links log.
class ReasonSink final : public LogSink {
 public:
  void write(LogLevel, std::string_view message, std::span<const LogField> fields) override;
  [[nodiscard]] bool is_enabled(LogLevel) const override { return true; }
  std::vector<std::string> lines;
};

// Records the events of a node's links, each as a short text.
class PeerRecorder final : public PeerListener {
 public:
  void peer_opened(BrokerId peer, const Incarnation& incarnation) override;
  void peer_closed(BrokerId peer, PeerCloseReason loss) override;
  void peer_message(BrokerId from, PeerMessage message) override;
  [[nodiscard]] std::string registered_address(BrokerId) const override { return registered; }
  [[nodiscard]] BrokerId quorum_leader() const override { return BrokerId(7); }
  void on_foreign_node(const PeerNode& foreign_node, bool) override {
    foreign_clusters.push_back(foreign_node.cluster);
  }

  // Responds to requests for an id with 5.
  void respond_to_id_requests_via(Links* links) { responder_ = links; }

  [[nodiscard]] size_t count(std::string_view text) const;
  std::vector<std::string> lines;
  std::vector<uint64_t> numbers;              // the numbers of the messages, in the order in which they came
  std::vector<Bytes> batches;                 // of partitions, in the same order
  std::vector<std::string> foreign_clusters;  // of the nodes that were refused as foreign
  std::string registered;                     // the address of every node that is not known otherwise

 private:
  Links* responder_ = nullptr;
};

class LinkedNode {
 public:
  // The node accepts connections at once. `process` makes its incarnation.
  LinkedNode(Loop& loop, JobThreads& threads, int32_t id, uint8_t process = 1, uint16_t port = 0,
             const std::function<void(PeerNode&)>& change = nullptr, Duration timeout = Duration::from_s(10));
  ~LinkedNode();

  void add_peer(const LinkedNode& other) { links_->add(BrokerId(other.id_), other.address()); }
  void add_peer(int32_t id, uint16_t port) { links_->add(BrokerId(id), "127.0.0.1:" + std::to_string(port)); }
  void send(int32_t to, PeerMessage message);
  // A request of about that size, which is recognised by its number.
  void send(int32_t to, uint64_t number, size_t size = 0);
  // Batches of partitions, in one message.
  void send_batches(int32_t to, uint64_t number, const std::vector<Bytes>& batches);
  [[nodiscard]] Links& links() { return *links_; }
  [[nodiscard]] LinkStats counts() const { return links_->counts(); }
  [[nodiscard]] uint16_t port() const { return port_; }
  [[nodiscard]] std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

  PeerRecorder recorder;
  ReasonSink sink;

 private:
  int32_t id_;
  uint16_t port_ = 0;
  EchoHandler handler_;
  std::unique_ptr<Links> links_;
  std::unique_ptr<Host> host_;
};

// A loop that a test runs until something holds.
class TestLoop final : private EventHandler {
 public:
  TestLoop() { loop.add_handler(*this); }
  ~TestLoop() noexcept override { loop.remove_handler(*this); }
  // Returns false when that takes too long.
  bool run_until(const std::function<bool()>& done, Duration limit = Duration::from_s(20));
  void run_for(Duration duration) {
    (void)run_until([] { return false; }, duration);
  }

  Loop loop;
  JobThreads threads{1};

 private:
  void turn(Instant now) override { next_ = now + Duration::from_ms(5); }
  [[nodiscard]] bool wants_turn() const override { return false; }
  [[nodiscard]] Instant next_deadline() const override { return next_; }
  Instant next_;
};

}  // namespace ottla
