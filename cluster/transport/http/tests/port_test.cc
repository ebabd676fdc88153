// The server and the client together, on sockets.
#include "cluster/transport/http/port.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <fstream>
#include <sstream>
#include <thread>

#include "cluster/transport/http/client.h"
#include "cluster/transport/net/tests/test_client_testing.h"
#include "cluster/transport/net/tls.h"
#include "core/foundation/base/tests/source_path.h"
#include "core/foundation/model/limits/http.h"

namespace ottla {
namespace {

// A private key and a self-signed certificate for localhost and 127.0.0.1.
std::string read_localhost_pem() {
  const std::ifstream file(source_path("cluster/transport/net/tests/testdata/localhost.pem"));
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

// Calls `use` on another thread. A port answers meanwhile, with the subject of the client's certificate and the body.
void with_echo_port(std::shared_ptr<const TlsServer> tls, const std::function<void(uint16_t port)>& use) {
  JobThreads threads(1);
  CountingSink sink;
  Loop loop;
  FileDescriptor socket = listen_at("127.0.0.1", 0, {.backlog = 100}).value();
  const uint16_t number = local_port(socket);
  std::optional<HttpPort> port;
  const auto echo = [&](HttpCallId id, const HttpRequest& request, const ClientAddress& client) {
    port->server.respond(id, {.body = client.certificate_subject + request.body});
  };
  port.emplace(loop, threads, sink, HttpServer::Options{.routes = {{"", echo, plain_error}}, .connections_max = 16},
               std::move(socket), ListenerSecurity{.tls = std::move(tls)});
  std::atomic<bool> is_done = false;
  std::thread user([&] {
    use(number);
    is_done = true;
    loop.wake();
  });
  loop.run_until([&] { return is_done.load(); });
  user.join();
}

// The body of the response, or the error.
std::string post_to(uint16_t port, const std::optional<TlsClient::Options>& tls, std::string body) {
  HttpClient client({.url = {.is_tls = tls.has_value(), .host = "127.0.0.1", .port = port},
                     .tls = tls.has_value() ? TlsClient::make(*tls).value() : nullptr});
  const auto response = client.send(
      {.method = "POST", .target = "/", .headers = {{"Content-Type", "application/json"}}, .body = std::move(body)},
      Duration::from_s(30));
  if (response.ok()) return response->body;
  return (response.error().kind == HttpError::Kind::rejected ? "rejected: " : "failed: ") + response.error().text;
}

TEST(HttpPort, speaks_tls_with_clients_that_it_trusts_and_that_trust_it) {
  const std::string pem = read_localhost_pem();
  const auto tls =
      TlsServer::make({.certificates = pem, .key = pem, .trusted = pem, .require_client_certificate = true});
  with_echo_port(tls.value(), [&](uint16_t port) {
    const std::string large(limits::kHttpBodySizeMax, 'x');
    EXPECT_TRUE(post_to(port, {{.trusted = pem, .own = pem}}, large) == "CN=localhost" + large);
    EXPECT_THAT(post_to(port, {{.own = pem}}, "1"), testing::MatchesRegex("rejected: .*self-signed certificate"));
    EXPECT_THAT(post_to(port, std::nullopt, "1"), testing::StartsWith("failed: "));
  });
}

TEST(HttpPort, serves_a_client_while_silent_ones_fill_it) {
  with_echo_port(nullptr, [](uint16_t port) {
    std::vector<TestClient> silent;
    for (int each = 0; each < 50; ++each) silent.emplace_back(port);
    const auto begun = std::chrono::steady_clock::now();
    EXPECT_EQ(post_to(port, std::nullopt, "1"), "1");
    EXPECT_LT(std::chrono::steady_clock::now() - begun, std::chrono::milliseconds(HttpServer::kHeadTimeout.ms()));
  });
}

}  // namespace
}  // namespace ottla
