#include "cluster/transport/http/server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "core/foundation/model/limits/http.h"
#include "core/foundation/model/limits/units.h"

namespace ottla {
namespace {

using testing::ElementsAre;
using testing::EndsWith;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

constexpr std::string_view kGet = "GET /a HTTP/1.1\r\nHost: localhost\r\n\r\n";
const std::string kPostHead = "POST /a HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n";

// A server with the test as its host and its routes.
class Served {
 public:
  explicit Served(size_t connections_max = 100, size_t memory_size_max = limits::kHttpBufferedSizeMax)
      : server({.routes = {route("/metrics", "text"), route("/a", "json")},
                .host_names = {"Kafka.Example"},
                .connections_max = connections_max,
                .memory_size_max = memory_size_max,
                .on_memory_limit = [this](std::string_view client) { reported.emplace_back(client); },
                .failed_login_delay = Duration::from_s(1)},
               [] {}) {}

  uint64_t open(const std::string& address = "10.0.0.1") {
    server.client_opened(ConnectionId(++last_), ListenerId(0), {address});
    turn();
    return last_;
  }
  // Returns how much the server has taken.
  size_t send(uint64_t id, std::string_view text) {
    size_t taken = 0;
    while (taken < text.size() && !closed.contains(id) && !stopped.contains(id)) {
      const auto buffer = server.receive_buffer(ConnectionId(id));
      const size_t size = text.copy(reinterpret_cast<char*>(buffer.data()), buffer.size(), taken);
      server.client_received(ConnectionId(id), size);
      taken += size;
      turn();
    }
    return taken;
  }
  void respond(HttpResponse response = {.body = "ok"}) {
    const HttpCallId call = calls.front();
    calls.erase(calls.begin());
    server.respond(call, std::move(response));
    turn();
  }
  std::string read(uint64_t id) {
    const std::string text = std::exchange(outputs_[id], {});
    if (!text.empty() && !closed.contains(id)) server.client_sent(ConnectionId(id), text.size());
    turn();
    return text;
  }
  // The response to one request on a new connection.
  std::string ask(std::string_view request, int32_t status = 200, const std::string& address = "10.0.0.1") {
    const uint64_t id = open(address);
    send(id, request);
    if (!calls.empty()) respond({.status = status, .body = "ok"});
    return read(id);
  }
  void wait(Duration time) {
    now_ = now_ + time;
    if (server.next_deadline() <= now_) server.tick(now_, {});
    turn();
  }

  HttpServer server;
  std::vector<HttpCallId> calls;
  std::vector<HttpCallId> cancelled;
  std::vector<HttpRequest> requests;
  std::vector<std::string> reported;
  std::set<uint64_t> closed;
  std::set<uint64_t> discarded;
  std::set<uint64_t> stopped;

 private:
  HttpRoute route(std::string path, const std::string& shape) {
    return {.path = std::move(path),
            .handle =
                [this](HttpCallId id, HttpRequest request, const ClientAddress&) {
                  calls.push_back(id);
                  requests.push_back(std::move(request));
                },
            .error = [shape](int32_t status,
                             std::string_view why) { return HttpResponse{status, shape, std::string(why)}; },
            .cancel = [this](HttpCallId id) { cancelled.push_back(id); }};
  }
  void turn() {
    Effects effects;
    server.tick(now_, {});
    server.take_effects(effects);
    for (const Output& output : effects.outputs) outputs_[output.connection.value()] += output.bytes.view().text();
    for (const auto& [id, change] : effects.reading) {
      if (change == ReadingChange::stop) stopped.insert(id.value());
      if (change == ReadingChange::resume) stopped.erase(id.value());
    }
    for (const ConnectionId id : effects.discard) discarded.insert(id.value());
    for (const ConnectionId id : effects.close) EXPECT_TRUE(closed.insert(id.value()).second);
  }

  std::map<uint64_t, std::string> outputs_;
  uint64_t last_ = 0;
  Instant now_;
};

TEST(HttpServer, passes_on_a_request_that_comes_byte_by_byte_and_keeps_the_connection) {
  Served served;
  const uint64_t id = served.open();
  const std::string request = kPostHead +
                              "X-Empty:\r\nX-Name: a b \r\nTransfer-Encoding: Chunked\r\n\r\n"
                              "2;x=y\r\n{\n\r\n2\r\n }\r\n0\r\nOrigin: a trailer\r\n\r\n";
  for (const char& c : request) served.send(id, {&c, 1});
  ASSERT_EQ(served.requests.size(), 1U) << served.read(id);
  EXPECT_EQ(served.requests[0].body, "{\n }");
  EXPECT_EQ(served.requests[0].header("x-empty"), "");
  EXPECT_EQ(served.requests[0].header("x-name"), "a b");
  EXPECT_EQ(served.requests[0].header("origin"), std::nullopt);
  served.respond({.status = 409, .content_type = "a/b", .body = "no", .headers = {{"Ottla-Stale", "true"}}});
  EXPECT_EQ(served.read(id),
            "HTTP/1.1 409 Conflict\r\nContent-Type: a/b\r\nContent-Length: 2\r\nOttla-Stale: true\r\n"
            "X-Content-Type-Options: nosniff\r\n\r\nno");
  EXPECT_THAT(served.closed, IsEmpty());
}

TEST(HttpServer, answers_head_without_a_body_and_closes_as_the_version_says) {
  Served served;
  EXPECT_THAT(served.ask("HEAD /a HTTP/1.1\r\nHost: localhost\r\n\r\n"),
              testing::AllOf(HasSubstr("Content-Length: 2\r\n"), EndsWith("\r\n\r\n")));
  EXPECT_EQ(served.requests[0].method, "GET");
  EXPECT_THAT(served.ask("GET /a HTTP/1.0\r\n\r\n"), HasSubstr("Connection: close\r\n"));
  EXPECT_THAT(served.ask("GET /a HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"), HasSubstr("Connection: keep-alive\r\n"));
  EXPECT_THAT(served.ask("GET /a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"), EndsWith("ok"));
  EXPECT_THAT(served.closed, ElementsAre(2, 4));
}

TEST(HttpServer, invites_the_body_and_ignores_an_upgrade) {
  Served served;
  const uint64_t id = served.open();
  served.send(id, kPostHead +
                      "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nExpect: 100-Continue\r\n"
                      "Content-Length: 2\r\n\r\n");
  EXPECT_EQ(served.read(id), "HTTP/1.1 100 Continue\r\n\r\n");
  served.send(
      id, "{}GET /a HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n" + std::string(kGet));
  for (int each = 0; each < 3; ++each) {
    served.respond();
    EXPECT_THAT(served.read(id), StartsWith("HTTP/1.1 200"));
  }
  EXPECT_EQ(served.requests[0].body, "{}");
}

TEST(HttpServer, takes_pipelined_requests_one_by_one_and_only_while_the_client_reads) {
  Served served;
  const uint64_t id = served.open();
  served.send(id, std::string(kGet) + std::string(kGet) + std::string(kGet));
  EXPECT_EQ(served.requests.size(), 1U);
  EXPECT_THAT(served.stopped, ElementsAre(id));
  served.respond({.body = "first"});
  served.respond({.body = std::string(limits::kHttpUnsentSizeMax, 'x')});
  EXPECT_EQ(served.requests.size(), 2U);
  EXPECT_THAT(served.read(id), HasSubstr("firstHTTP/1.1 200"));
  EXPECT_EQ(served.requests.size(), 3U);
  EXPECT_THAT(served.stopped, IsEmpty());
}

TEST(HttpServer, refuses_what_another_program_might_cut_differently) {
  const std::string chunked = kPostHead + "Transfer-Encoding: chunked\r\n\r\n";
  for (const std::string& request : {
           kPostHead + "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
           kPostHead + "Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n",
           kPostHead + "Content-Length: 0\r\nContent-Length: 0\r\n\r\n",
           kPostHead + "Content-Length: 0, 0\r\n\r\n",
           kPostHead + "Content-Length: +0\r\n\r\n",
           kPostHead + "Content-Length: 0x0\r\n\r\n",
           kPostHead + "Content-Length: 1 1\r\n\r\n",
           kPostHead + "Content-Length:\r\n\r\n",
           kPostHead + "Content-Length : 0\r\n\r\n",
           kPostHead + "Content-Length:\r\n 0\r\n\r\n",
           kPostHead + "Content-Length: 18446744073709551616\r\n\r\n",
           kPostHead + "X: y\r\n Content-Length: 5\r\n\r\n",
           kPostHead + "X: y\nContent-Length: 0\r\n\r\n",
           kPostHead + "X:\rTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
           kPostHead + ": y\r\n\r\n",
           kPostHead + "X: y\r\n\rZ",
           kPostHead + "X: y\r\n\n",
           kPostHead + "X: a" + '\0' + "b\r\n\r\n",
           kPostHead + "Transfer-Encoding : chunked\r\n\r\n0\r\n\r\n",
           kPostHead + "Transfer-Encoding:\r\n\r\n",
           kPostHead + "Transfer-Encoding: chunkedchunked\r\n\r\n0\r\n\r\n",
           kPostHead + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
           kPostHead + "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
           kPostHead + "Transfer-Encoding: chunked\r\n , identity\r\n\r\n0\r\n\r\n",
           kPostHead + "Connection: upgrade\r\nUpgrade: h2c\r\nTransfer-Encoding: gzip\r\n\r\n",
           chunked + "2\n{}\r\n0\r\n\r\n",
           chunked + "2;a\nb\r\n{}\r\n0\r\n\r\n",
           chunked + "2\r\n{}\n0\r\n\r\n",
           chunked + "2\r\n{}xx0\r\n\r\n",
           chunked + "0x2\r\n{}\r\n0\r\n\r\n",
           chunked + "10000000000000002\r\n{}\r\n0\r\n\r\n",
           chunked + "0\r\n\rZ",
           std::string("POST /a HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n"),
           std::string("GET /a HTTP/1.1\nHost: localhost\n\n"),
           std::string("\x16\x03\x01"),
       }) {
    Served served;
    const std::string response = served.ask(request + std::string(kGet));
    EXPECT_THAT(response, StartsWith("HTTP/1.1 400")) << request;
    EXPECT_THAT(response, HasSubstr("Connection: close")) << request;
    EXPECT_EQ(served.requests.size(), 0U) << "a smuggled request was served: " << request;
    served.wait(HttpServer::kLingerTimeout);
    EXPECT_THAT(served.closed, ElementsAre(1)) << request;
  }
}

TEST(HttpServer, refuses_in_the_shape_of_the_route) {
  std::string many;
  for (size_t each = 0; each < limits::kHttpHeadersMax; ++each) many += "X: y\r\n";
  const std::string too_large(limits::kHttpBodySizeMax + 1, 'x');
  const std::string chunked = kPostHead + "Transfer-Encoding: chunked\r\n\r\n";
  const std::pair<std::string, const char*> cases[] = {
      {kPostHead + many + "\r\n", "431"},
      {kPostHead + "X: " + std::string(limits::kHttpHeadSizeMax, 'y'), "431"},
      {kPostHead + "Expect: 100-continue\r\nContent-Length: " + std::to_string(too_large.size()) + "\r\n\r\n", "413"},
      {chunked + "ffffff\r\n" + too_large, "413"},
      {chunked + "1;" + too_large + too_large + too_large, "413"},
      {"GET /a HTTP/2.0\r\n\r\n", "505"},
      {"CONNECT localhost:22 HTTP/1.1\r\n\r\n", "501"},
      {"GET /ab HTTP/1.1\r\nHost: localhost\r\n\r\n", "404"},
      {"GET /a HTTP/1.1\r\n\r\n", "400"},
      {"GET /a HTTP/1.1\r\nHost: localhost\r\nHost: evil\r\n\r\n", "400"},
      {"GET http://evil/a HTTP/1.1\r\nHost: localhost\r\n\r\n", "400"},
  };
  for (const auto& [request, status] : cases) {
    Served served;
    const std::string response = served.ask(request);
    EXPECT_THAT(response, StartsWith(std::string("HTTP/1.1 ") + status)) << request.substr(0, 200);
    EXPECT_THAT(response, HasSubstr("Content-Type: json"));
    EXPECT_EQ(served.server.counts().buffered_size, 0U);
  }
  EXPECT_THAT(Served().ask("GET /metrics?x HTTP/1.1\r\n\r\n"), HasSubstr("Content-Type: text"));
}

TEST(HttpServer, keeps_web_pages_out) {
  const auto get = [](const std::string& host) {
    return Served().ask("GET /a HTTP/1.1\r\nHost: " + host + "\r\n\r\n");
  };
  for (const char* host : {"LocalHost:8081", "10.1.2.3", "[::1]:8081", "[::1]", "kafka.example:1"})
    EXPECT_THAT(get(host), StartsWith("HTTP/1.1 200")) << host;
  for (const char* host : {"evil.example", "localhost.evil.example:8081", "127.0.0.1.evil.example", "localhost:x", ""})
    EXPECT_THAT(get(host), HasSubstr("ottla.http.host.names")) << "a rebound name was served: " << host;

  const auto post = [](const std::string& headers) {
    return Served().ask("POST /a HTTP/1.1\r\nHost: localhost:1\r\nContent-Length: 2\r\n" + headers + "\r\n{}");
  };
  const std::string json = "Content-Type: application/vnd.schemaregistry.v1+json; charset=utf-8\r\n";
  EXPECT_THAT(post(json), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(post(json + "Origin: http://localhost:1\r\n"), StartsWith("HTTP/1.1 200"));
  for (const char* origin : {"http://localhost:2", "null", "http://localhost:1.evil.example"})
    EXPECT_THAT(post(json + "Origin: " + origin + "\r\n"), StartsWith("HTTP/1.1 403")) << "a forged request was served";
  for (const char* type :
       {"", "Content-Type: text/plain; application/json\r\n", "Content-Type: multipart/form-data\r\n"})
    EXPECT_THAT(post(type), StartsWith("HTTP/1.1 415")) << type;
  EXPECT_THAT(Served().ask("DELETE /a HTTP/1.1\r\nHost: localhost\r\n\r\n"), StartsWith("HTTP/1.1 200"));
}

TEST(HttpServer, closes_slow_and_idle_connections) {
  Served served;
  served.ask(kGet);
  served.ask(kGet, 401);
  served.server.client_accepted(ConnectionId(99), {"10.0.0.1"});
  const uint64_t slow = served.open();
  const uint64_t slow_body = served.open();
  served.send(slow_body, kPostHead + "Content-Length: 9\r\n\r\n{");
  for (int second = 0; second < 10; ++second) {
    served.send(slow, kGet.substr(second, 1));
    served.wait(Duration::from_s(1));
  }
  EXPECT_THAT(served.read(slow), StartsWith("HTTP/1.1 408"));
  served.wait(HttpServer::kLingerTimeout);
  EXPECT_THAT(served.closed, ElementsAre(2, slow, 99));
  served.wait(HttpServer::kBodyTimeout);
  EXPECT_THAT(served.read(slow_body), StartsWith("HTTP/1.1 408"));
  served.wait(HttpServer::kIdleTimeout);
  EXPECT_EQ(served.server.counts().connections, 0U);
  EXPECT_EQ(served.server.next_deadline(), Instant::never());
}

TEST(HttpServer, keeps_nothing_of_a_client_that_left_during_its_call) {
  Served served;
  const uint64_t id = served.open();
  served.send(id, kPostHead + "Content-Length: 2\r\n\r\n{}");
  const size_t size = served.server.counts().buffered_size;
  EXPECT_GT(size, kPostHead.size());
  served.server.client_closed(ConnectionId(id));
  EXPECT_EQ(served.server.counts().buffered_size, size);
  served.respond();
  EXPECT_EQ(served.read(id), "");
  EXPECT_EQ(served.server.counts().calls + served.server.counts().buffered_size, 0U);
}

TEST(HttpServer, lets_a_flood_of_connections_displace_only_itself) {
  Served served(8);
  for (int each = 0; each < 4; ++each) served.ask(kGet);
  const uint64_t newcomer = served.open("10.0.0.2");
  for (int each = 0; each < 100; ++each) served.ask(kGet, 401, "10.6.6.6");
  EXPECT_EQ(served.server.counts().connections, 8U);
  EXPECT_GT(*served.closed.begin(), newcomer);

  Served full(8);
  for (int each = 0; each < 9; ++each) EXPECT_THAT(full.ask(kGet), EndsWith("ok"));
  EXPECT_THAT(full.closed, ElementsAre(1));
}

TEST(HttpServer, closes_a_connection_that_keeps_failing_to_authenticate) {
  Served served;
  const uint64_t id = served.open();
  for (size_t each = 0; each < limits::kHttpUnauthenticatedRequestsMax; ++each) {
    ASSERT_THAT(served.closed, IsEmpty());
    served.send(id, kGet);
    served.respond({.status = 401});
  }
  EXPECT_THAT(served.closed, ElementsAre(id));
}

TEST(HttpServer, bounds_the_memory_of_all_bodies_at_the_cost_of_unauthenticated_clients) {
  Served served;
  const std::string large = kPostHead + "Content-Length: " + std::to_string(limits::kHttpBodySizeMax) + "\r\n\r\n" +
                            std::string(limits::kHttpBodySizeMax - 1, ' ');
  served.ask(kGet);
  served.send(1, large);
  for (int each = 0; each < 20; ++each) served.send(served.open(), std::string_view(large).substr(0, large.size() - 9));
  std::string refusals;
  for (uint64_t id = 2; id <= 21; ++id) refusals += served.read(id);
  EXPECT_THAT(refusals, StartsWith("HTTP/1.1 503"));
  EXPECT_LE(served.server.counts().buffered_size, limits::kHttpBufferedSizeMax);
  EXPECT_THAT(served.ask(kPostHead + "Content-Length: 2\r\n\r\n{}"), EndsWith("ok"));
  served.send(1, " ");
  EXPECT_EQ(served.requests.back().body.size(), limits::kHttpBodySizeMax);
}

TEST(HttpServer, bounds_the_memory_of_responses_that_nobody_reads) {
  Served served(100, 1'000'000);
  const auto get = [&](size_t size) {
    const uint64_t id = served.open();
    served.send(id, kGet);
    served.respond({.body = std::string(size, 'x')});
    return id;
  };
  const uint64_t largest = get(450'000);
  served.server.client_sent(ConnectionId(largest), 449'000);  // the host still holds all of it
  const uint64_t silent = get(400'000);
  EXPECT_THAT(served.read(get(300'000)), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(served.discarded, ElementsAre(largest)) << "the memory has no limit";
  EXPECT_THAT(served.reported, ElementsAre("10.0.0.1"));
  const uint64_t oversized = get(2'000'000);
  EXPECT_THAT(served.closed, ElementsAre(largest));
  EXPECT_GT(served.read(get(2'000'000)).size(), 2'000'000U);
  EXPECT_THAT(served.closed, ElementsAre(largest, oversized));
  served.wait(HttpServer::kResponseTimeout);
  EXPECT_THAT(served.discarded, ElementsAre(largest, silent, oversized));
  EXPECT_EQ(served.server.counts().buffered_size, 0U);
}

TEST(HttpServer, counts_a_large_last_response_and_closes_when_it_is_sent) {
  Served served;
  const uint64_t id = served.open();
  served.send(id, "GET /a HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n" + std::string(kGet));
  served.respond({.body = std::string(limits::kMiB, 'x')});
  served.wait(HttpServer::kBodyTimeout);
  EXPECT_THAT(served.closed, IsEmpty());
  EXPECT_GT(served.server.counts().buffered_size, limits::kMiB);
  EXPECT_THAT(served.read(id).substr(0, 200), HasSubstr("Connection: close\r\n"));
  EXPECT_THAT(served.closed, ElementsAre(id));
  EXPECT_EQ(served.requests.size(), 1U);
  EXPECT_EQ(served.server.counts().buffered_size, 0U);
}

TEST(HttpServer, cancels_a_call_without_a_response_when_its_connection_closes) {
  Served served;
  for (int each = 0; each < 3; ++each) served.send(served.open(), kGet);
  served.server.respond(served.calls[0], {});
  served.server.client_closed(ConnectionId(1));
  served.server.client_closed(ConnectionId(2));
  EXPECT_THAT(served.cancelled, ElementsAre(served.calls[1])) << "the call goes on";
  served.wait(HttpServer::kResponseTimeout);
  EXPECT_THAT(served.cancelled, ElementsAre(served.calls[1], served.calls[2]));
}

TEST(HttpServer, counts_heads_and_the_requests_of_calls) {
  Served served(100, 200'000);
  for (int each = 0; each < 20; ++each) served.send(served.open(), kPostHead + "X: " + std::string(30'000, 'x'));
  EXPECT_GE(served.reported.size(), 14U);

  Served calls(100, 20'000);
  calls.send(calls.open(), kPostHead + "Content-Length: 12000\r\n\r\n" + std::string(12'000, ' '));
  calls.server.name_user(calls.calls[0], "ann");
  calls.send(calls.open(), kPostHead + "Content-Length: 9000\r\n\r\n" + std::string(9'000, ' '));
  EXPECT_THAT(calls.cancelled, ElementsAre(calls.calls[0]));
  EXPECT_THAT(calls.reported, ElementsAre("ann"));
}

TEST(HttpServer, delays_a_failed_login_and_closes_its_connection) {
  Served served;
  EXPECT_THAT(served.ask(kGet, 401), StartsWith("HTTP/1.1 401"));
  const std::string guess = "GET /a HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic YTpi\r\n\r\n";
  EXPECT_EQ(served.ask(guess + guess, 401), "") << "a guess was answered at once";
  served.wait(Duration::from_ms(999));
  EXPECT_EQ(served.read(2), "");
  served.wait(Duration::from_ms(1));
  EXPECT_THAT(served.read(2), testing::AllOf(StartsWith("HTTP/1.1 401"), HasSubstr("Connection: close")));
  EXPECT_THAT(served.closed, ElementsAre(2));
  EXPECT_EQ(served.requests.size(), 2U);
}

TEST(HttpServer, admits_a_client_while_another_keeps_all_connections_busy) {
  Served served(8);
  for (uint64_t id = 1; id <= 8; ++id) served.ask(kGet), served.send(id, kPostHead);
  EXPECT_THAT(served.ask(kGet), EndsWith("ok"));
}

TEST(HttpServer, reads_little_in_one_turn_but_something_of_each_connection) {
  Served served;
  for (int each = 0; each < 50; ++each) served.send(served.open(), kPostHead + "Content-Length: 999999\r\n\r\n");
  size_t total = 0;
  for (uint64_t id = 1; id <= 50; ++id) {
    EXPECT_FALSE(served.server.receive_buffer(ConnectionId(id)).empty());
    while (const size_t size = served.server.receive_buffer(ConnectionId(id)).size()) {
      served.server.client_received(ConnectionId(id), size);
      ASSERT_LT(total += size, 2 * limits::kHttpTurnReadSizeMax) << "a turn has no limit";
    }
  }
}

TEST(HttpServer, refuses_pipelined_requests_over_many_turns) {
  Served served;
  std::string many;
  for (int each = 0; each < 10; ++each) many += "GET /none HTTP/1.1\r\nHost: localhost\r\n\r\n";
  served.send(served.open(), many);
  EXPECT_EQ(served.server.counts().refused, 2U);
  for (int turn = 0; turn < 8; ++turn) served.read(1);
  EXPECT_EQ(served.server.counts().refused, 10U);
}

}  // namespace
}  // namespace ottla
