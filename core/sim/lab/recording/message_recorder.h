// Follows each message from its sender to its receiver, or until it is lost. It only listens to the links and to the
// connections of the clients, so it changes nothing.
#pragma once

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "core/protocol/wire/header.h"
#include "core/sim/lab/recording/node_messages.h"

namespace ottla::sim {

class MessageRecorder {
 public:
  // No client may have connected yet. The world must not run after this is destroyed.
  MessageRecorder(LabWorld& world, Recording& recording);
  ~MessageRecorder();
  MessageRecorder(const MessageRecorder&) = delete;
  MessageRecorder& operator=(const MessageRecorder&) = delete;

  // Is called for each message between a client and a node, when it leaves.
  std::function<void(const std::string& client, BrokerId node, const MessageSummary& message)> on_client_message;

  // The simulated client of a dead member still refreshes its metadata, which the real process could not do.
  std::function<bool(const std::string& client)> is_dead;

  // To be called after each event of the world.
  void sample();
  // To be called after each step, which may have cut a link.
  void on_step();
  // Adds the messages and the pulses to the result. Nothing may follow.
  void finish(JsonFields& result);

 private:
  struct Message {
    MessageSummary summary;
    JsonText from;
    JsonText to;
    std::optional<Duration> left{};  // none: before time 0, so it is not recorded
    std::optional<Duration> held{};
    std::optional<Duration> arrived{};
    std::optional<Duration> lost{};
    bool is_shown = false;
  };
  using MessagePtr = std::shared_ptr<Message>;
  using Route = std::tuple<JsonText, JsonText, std::string>;  // from, to and kind

  struct NodeMessage {
    MessagePtr message;
    BrokerId from;
    BrokerId to;
    Duration due;
  };
  // One direction of a connection.
  struct ByteStream {
    std::string unread;  // the bytes that are not part of a summarized message yet
    uint64_t written_size = 0;
    std::deque<std::pair<uint64_t, MessagePtr>> in_flight;  // each with the position of its end
  };
  struct Connection {
    std::string client;
    BrokerId node;
    std::weak_ptr<SimConnection> socket;
    ByteStream requests{};
    ByteStream responses{};
    std::map<int32_t, std::pair<wire::RequestHeader, MessagePtr>> unanswered{};  // by correlation id
  };
  struct Pulse {
    Route route;
    Layer layer;
    Duration start;
    Duration end;
    int64_t count = 0;
  };
  struct Repeats {
    JsonText content;
    size_t event_count = 0;
    int count = 0;
  };

  MessagePtr depart(MessageSummary summary, JsonText from, JsonText to);
  [[nodiscard]] bool is_repeat(const Message& message);
  void show(const MessagePtr& message);
  void end(Message& message, bool has_arrived);
  void check_held(const NodeMessage& in_flight);
  void listen(const SimClient& client, BrokerId node, const SimConnectionPtr& socket);
  MessagePtr read_request(Connection& connection, BytesView frame);
  MessagePtr read_response(Connection& connection, BytesView frame);
  void follow(Connection& connection, ByteStream& stream, const SimPipe* pipe);

  LabWorld& world_;
  Recording& recording_;
  NodeMessages node_messages_;
  std::map<uint64_t, NodeMessage> between_nodes_;  // in flight, by the number that the links gave it
  std::list<std::shared_ptr<Connection>> connections_;
  std::vector<MessagePtr> shown_;
  std::vector<Pulse> pulses_;
  std::map<Route, size_t> open_pulses_;                // indexes into pulses_
  std::map<std::pair<Route, bool>, Repeats> repeats_;  // by route, and by whether it is a response
};

}  // namespace ottla::sim
