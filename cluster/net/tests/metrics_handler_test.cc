#include "cluster/net/metrics_handler.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

class MetricsHandlerTest : public testing::Test {
 protected:
  void receive(uint64_t connection, std::string_view text) {
    const auto buffer = page.receive_buffer(ConnectionId(connection));
    std::copy(text.begin(), text.end(), buffer.begin());
    page.client_received(ConnectionId(connection), text.size());
  }
  std::string request(std::string_view text) {
    page.client_opened(ConnectionId(1), ListenerId(0), {});
    receive(1, text);
    page.take_effects(effects);
    EXPECT_EQ(effects.close, std::vector{ConnectionId(1)});
    return effects.outputs.size() == 1 ? std::string(effects.outputs[0].bytes.view().text()) : "";
  }

  MetricsHandler page{"/metrics", [] { return std::string("ottla_up 1\n"); }};
  Effects effects;
};

TEST_F(MetricsHandlerTest, serves_the_page) {
  EXPECT_EQ(request("GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n"),
            "HTTP/1.1 200 OK\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\nContent-Length: 11\r\n"
            "Connection: close\r\n\r\nottla_up 1\n");
  EXPECT_TRUE(request("GET /metrics?name=up HTTP/1.0\r\n\r\n").starts_with("HTTP/1.1 200 "));
}

TEST_F(MetricsHandlerTest, responds_to_head_without_a_body) {
  const std::string response = request("HEAD /metrics HTTP/1.1\r\n\r\n");
  EXPECT_NE(response.find("Content-Length: 11\r\n"), std::string::npos);
  EXPECT_TRUE(response.ends_with("\r\n\r\n"));
}

TEST_F(MetricsHandlerTest, refuses_other_paths_and_methods) {
  EXPECT_TRUE(request("GET / HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 404 "));
  EXPECT_TRUE(request("POST /metrics HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 405 "));
  EXPECT_TRUE(request("nonsense\r\n\r\n").starts_with("HTTP/1.1 405 "));
  EXPECT_TRUE(request("\r\n\r\n").starts_with("HTTP/1.1 405 "));
}

TEST_F(MetricsHandlerTest, waits_for_the_whole_head_but_not_forever) {
  page.tick(Instant::from_ns(0), {});
  page.client_opened(ConnectionId(1), ListenerId(0), {});
  receive(1, "GET /metrics HTT");
  page.take_effects(effects);
  EXPECT_TRUE(effects.empty());
  EXPECT_EQ(page.next_deadline(), Instant::from_ns(0) + MetricsHandler::kRequestTimeout);
  receive(1, "P/1.1\r\n\r");
  page.take_effects(effects);
  EXPECT_TRUE(effects.empty());
  receive(1, "\n");
  page.take_effects(effects);
  EXPECT_EQ(effects.outputs.size(), 1U);
  EXPECT_EQ(page.next_deadline(), Instant::never());

  page.client_opened(ConnectionId(2), ListenerId(0), {});
  page.tick(Instant::from_ns(0) + MetricsHandler::kRequestTimeout, {});
  page.take_effects(effects);
  EXPECT_EQ(effects.close, std::vector{ConnectionId(2)});
}

TEST_F(MetricsHandlerTest, bounds_the_head) {
  page.client_opened(ConnectionId(1), ListenerId(0), {});
  const std::string part(4096, 'x');
  receive(1, part);
  page.take_effects(effects);
  EXPECT_TRUE(effects.empty());
  receive(1, part);
  page.take_effects(effects);
  EXPECT_TRUE(effects.outputs.at(0).bytes.view().text().starts_with("HTTP/1.1 431 "));
  receive(1, part);  // these bytes arrive before the connection closes
  page.take_effects(effects);
  EXPECT_TRUE(effects.empty());
}

}  // namespace
}  // namespace ottla
