// An HTTP/1.1 server without sockets. It reads whole requests, hands them to its routes, and writes their responses.
//
// A connection has one request in progress. Further ones wait in its socket, and so do those of a client that does not
// read. So responses keep their order, and each request sees what the one before it did.
//
// A connection counts as authenticated once a route has served it with a status below 500, other than 401 and 429.
// When connections or memory run short, the others go first. The bounds are in limits/http.h.
//
// A 401 to a request with an Authorization header is a failed login: it is delayed, and ends its connection.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "cluster/transport/http/parser.h"
#include "cluster/transport/net/protocol_handler.h"
#include "core/foundation/base/memory_account.h"
#include "core/foundation/model/limits/http.h"

namespace ottla {

struct HttpRoute {
  // It has this path and those below it: "/metrics". Empty: all paths.
  std::string path;
  // Must lead to one HttpServer::respond(), at once or within a bounded time, also if the client has left by then.
  std::function<void(HttpCallId, HttpRequest, const ClientAddress&)> handle;
  // The response for what the server itself refuses.
  std::function<HttpResponse(int32_t status, std::string_view why)> error;
  // Its responses tell nothing, so a client may call the node by any name.
  bool takes_any_host = false;
  // Whether a response with this status shows that the client is authenticated. Only such a client keeps its connection
  // when others need one.
  bool (*shows_authentication)(int32_t status) = [](int32_t status) {
    return status < 500 && status != 401 && status != 429;
  };
  // The connection of a call has closed, so its work may end. The route must still respond, and may do so from here.
  std::function<void(HttpCallId)> cancel = nullptr;
};

class HttpServer final : public ProtocolHandler {
 public:
  // For the handshake and for the head of a request. Also how long an unauthenticated connection may be idle.
  static constexpr Duration kHeadTimeout = Duration::from_s(10);
  static constexpr Duration kBodyTimeout = Duration::from_s(30);
  static constexpr Duration kResponseTimeout =
      Duration::from_s(60);  // for a route, and for a client that reads nothing
  static constexpr Duration kIdleTimeout = Duration::from_s(120);
  // Closing a socket with unread bytes resets it, and the client may lose the response. So after a refusal the server
  // discards what comes, until the client is silent for this long.
  static constexpr Duration kLingerTimeout = Duration::from_ms(500);

  struct Options {
    // The first that has the path gets a request. The last one shapes the errors of requests without a route.
    std::vector<HttpRoute> routes;
    std::vector<std::string> host_names{};  // see request_checks.h
    size_t connections_max = limits::kHttpConnectionsMax;
    // For connections, requests and responses. Only a single response may exceed it.
    size_t memory_size_max = limits::kHttpBufferedSizeMax;
    size_t connection_size = 0;  // what the host holds for each
    // A client has lost its request or its connection to that limit.
    std::function<void(std::string_view client)> on_memory_limit = nullptr;
    Duration failed_login_delay{};
  };
  // `request_turn` makes the host give the server a turn soon.
  HttpServer(Options options, std::function<void()> request_turn);

  // May be called between turns.
  void respond(HttpCallId call, HttpResponse response);
  // These two come before respond(). The name is for on_memory_limit.
  void name_user(HttpCallId call, const std::string& name);
  void fail_login(HttpCallId call);
  // Closes all connections in the next turn, without their unsent responses.
  void discard_connections();

  struct Counts {
    size_t connections = 0;
    size_t calls = 0;          // that their routes have not answered
    size_t buffered_size = 0;  // requests, and responses that are not sent
    // The buffered size, plus the memory of the connections themselves.
    size_t memory_size = 0;
    uint64_t requests = 0;  // passed to routes
    uint64_t refused = 0;   // answered by the server itself
    uint64_t evicted = 0;   // connections that made room for others
  };
  [[nodiscard]] Counts counts() const;

  void tick(Instant now, Timestamp wall_time) override;
  [[nodiscard]] Instant next_deadline() const override { return next_sweep_; }
  void client_accepted(ConnectionId id, const ClientAddress& address) override;
  void client_opened(ConnectionId id, ListenerId listener, const ClientAddress& address) override;
  std::span<uint8_t> receive_buffer(ConnectionId id) override;
  void client_received(ConnectionId id, size_t size) override;
  void client_sent(ConnectionId id, size_t size) override;
  void client_closed(ConnectionId id) override;
  void completed(JobId, JobResult) override {}
  void take_effects(Effects& effects) override;
  void turn_ended(Instant) override {}

 private:
  enum class Stage : uint8_t { idle, head, body, call, failed_login, lingering };
  struct Connection {
    ConnectionId id;
    ClientAddress address;
    HttpParser parser{HttpParser::Kind::request, limits::kHttpBodySizeMax};
    Stage stage = Stage::idle;
    Instant since;  // when the stage began
    Instant deadline;
    std::string waiting;  // bytes that came after the request in progress
    // The number of bytes in the connection's outputs that are not sent yet.
    size_t unsent_size = 0;
    std::vector<size_t> output_sizes;  // the host holds an output until its last byte is sent
    size_t outputs_size = 0;           // their sum
    MemoryAccount memory;
    std::string user;
    uint64_t read_turn = 0;
    size_t request_count = 0;
    bool is_authenticated = false;
    bool is_reading = true;
    // The remaining fields describe the request in progress.
    const HttpRoute* route = nullptr;
    std::optional<HttpCallId> call;  // until its route has responded
    size_t call_size = 0;
    // The response to a failed login, which is held back for a while.
    HttpResponse delayed;
    bool has_credentials = false;
    bool has_failed_login = false;
    bool is_head = false;
    bool is_version_1_0 = false;
    bool keeps_alive = false;
  };
  struct Call {
    ConnectionId connection;
    size_t size;
  };

  Connection* find(ConnectionId id);
  Connection* find(HttpCallId id) { return find(calls_.at(id.value()).connection); }
  void add(ConnectionId id, const ClientAddress& address);
  void evict_one();
  void close(Connection& connection);
  void discard(Connection& connection);
  void forget(Connection& connection);
  void count_authenticated(Connection& connection);
  void enter(Connection& connection, Stage stage);
  void set_deadline(Connection& connection, Instant deadline);
  void sweep();

  [[nodiscard]] static bool takes_input(const Connection& connection);
  bool parse(Connection& connection, std::string_view& input);
  void resume(ConnectionId id);
  void update_reading(Connection& connection);
  static void count_memory(Connection& connection);
  void limit_memory();
  void report_memory_limit(const Connection& connection) const;
  [[nodiscard]] const HttpRoute* route_of(std::string_view target) const;
  bool dispatch(Connection& connection);
  void refuse_and_linger(Connection& connection, int32_t status, const std::string& why);
  void finish_call(HttpCallId id, HttpResponse response);
  bool finish_request(Connection& connection, const HttpResponse& response);
  void write(Connection& connection, const HttpResponse& response);
  void send(Connection& connection, Bytes bytes);

  Options options_;
  const std::function<void()> request_turn_;
  // This account covers the memory of all connections.
  MemoryAccount memory_;
  std::unordered_map<uint64_t, Connection> connections_;
  std::map<std::string, size_t> unauthenticated_;  // connections by their address
  std::unordered_map<uint64_t, Call> calls_;
  std::vector<std::pair<HttpCallId, HttpResponse>> responses_;
  std::vector<ConnectionId> resumable_;  // they may take the input that waits
  std::vector<uint8_t> buffer_;          // made when the first client comes
  Effects effects_;
  Counts counts_;
  // The memory of the running calls whose connections have closed.
  size_t abandoned_size_ = 0;
  ConnectionId oversized_{0};  // the last one to get a response of more than half the memory
  uint64_t turn_ = 1;
  size_t turn_read_size_ = 0;
  uint64_t next_call_ = 1;
  Instant now_;
  Instant next_sweep_ = Instant::never();
};

}  // namespace ottla
