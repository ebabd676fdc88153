// Connections of hostile clients: what closes them, and how little memory they can take.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/connection/connection_testing.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/base/prng.h"
#include "core/foundation/model/limits/connections.h"
#include "core/foundation/model/limits/protocol.h"

namespace ottla::connection_hostile_test {
namespace {

BytesView bytes_of(const std::string& text) { return BytesView::of(text); }

std::string raw_frame(size_t size, std::string_view content) {
  std::string frame(4, '\0');
  store_be(reinterpret_cast<uint8_t*>(frame.data()), static_cast<int32_t>(size));
  return frame + std::string(content);
}

TEST(HostileConnection, closes_at_once_when_it_gets_no_request) {
  const std::string unserved_key = raw_frame(1'000'000, std::string("\x00\x63\x00\x00", 4));
  const std::string unserved_version = raw_frame(1'000'000, std::string("\x00\x0c\x7f\xff", 4));
  const std::string negative = raw_frame(static_cast<size_t>(-1), "");
  const std::string huge = raw_frame(limits::kFrameSizeMax + 1, "");
  const std::string empty = raw_frame(0, "");
  const std::string short_header = raw_frame(6, std::string("\x00\x0c\x00\x04\x00\x00", 6));
  const std::string http = "GET / HTTP/1.1\r\n\r\n";
  const std::string tls = std::string("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", 11);
  for (const std::string& bytes : {unserved_key, unserved_version, negative, huge, empty, short_header, http, tls}) {
    ConnectionHost host;
    const ConnectionId id = host.open();
    host.send(id, bytes_of(bytes));
    host.end_turn();
    EXPECT_TRUE(host.closed(id)) << testing::PrintToString(bytes);
    EXPECT_EQ(host.connections.count(), 0U);
  }
}

TEST(HostileConnection, survives_random_bytes) {
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    ConnectionHost host;
    Prng prng(seed);
    const ConnectionId id = host.open();
    std::string bytes = heartbeat_frame(1, 50) + heartbeat_frame(2, 5000);
    for (uint64_t i = prng.below(6) + 1; i > 0; --i) bytes[prng.below(bytes.size())] = static_cast<char>(prng.next());
    host.requests.respond_at_once = true;
    host.send(id, bytes_of(bytes), 1 + prng.below(500));
    host.end_turn();
    EXPECT_LE(host.responses(id).size(), 2U) << seed;
  }
}

TEST(HostileConnection, holds_little_memory_before_a_valid_header) {
  ConnectionHost host;
  const ConnectionId id = host.open();
  // The header's tags never end. The frame claims 100 MB, and the client does send them.
  std::string bytes =
      raw_frame(limits::kFrameSizeMax - 4, std::string("\x00\x0c\x00\x04\x00\x00\x00\x01\x00\x01g", 11));
  bytes += std::string("\x01\x00\xff\xff\xff\x7f", 6);  // one tag of 256 MiB
  bytes += std::string(200'000, 'x');
  size_t at = 0;
  while (at < bytes.size() && !host.closed(id)) {
    const size_t taken = host.send(id, bytes_of(bytes).from(at).first(std::min<size_t>(1000, bytes.size() - at)));
    EXPECT_LE(host.connections.memory(id), limits::kReceivedBeforeHeaderMax);
    at += taken;
    host.end_turn();
  }
  EXPECT_TRUE(host.closed(id));
  EXPECT_LE(at, limits::kReceivedBeforeHeaderMax + 1000);
}

TEST(HostileConnection, buffers_grow_with_received_bytes_not_with_claims) {
  ConnectionHost host;
  const ConnectionId id = host.open();
  std::string frame = heartbeat_frame(1, 30'000);
  host.send(id, bytes_of(frame));  // one valid header
  host.requests.respond_to_next();
  host.end_turn();
  EXPECT_EQ(host.connections.memory(id), 0U);
  std::string claimed = raw_frame(90'000'000, heartbeat_frame(2, 30'000).substr(4));
  size_t received = 0;
  for (int i = 0; i < 300; ++i) {
    received += host.send(id, bytes_of(claimed));
    EXPECT_LE(host.connections.memory(id), 5 * received);
    claimed = std::string(10'000, 'x');
    host.end_turn();
  }
  EXPECT_GT(received, 2'900'000U);
}

TEST(HostileConnection, holds_no_memory_while_it_is_idle) {
  ConnectionHost host;
  host.requests.respond_at_once = true;
  const ConnectionId id = host.open();
  host.connections.receive_buffer(id);  // the host was ready to read, and nothing came
  host.end_turn();
  EXPECT_EQ(host.connections.memory(id), 0U);
  host.send(id, bytes_of(heartbeat_frame(1)));
  host.end_turn();
  EXPECT_EQ(host.connections.memory(id), 0U);
}

TEST(HostileConnection, stops_reading_a_client_that_does_not_read) {
  ConnectionHost host;
  // Responses of 60 KB.
  const std::string large(60'000, 'x');
  const Bytes body = Bytes::copy_of(bytes_of(large));
  host.requests.handler = [&](RequestContextPtr context) { context->respond_with_body(body); };
  const ConnectionId id = host.open();
  std::string all;
  for (int32_t i = 0; i < 300; ++i) all += heartbeat_frame(i, 50);
  size_t at = 0;
  for (int turn = 0; turn < 50 && host.reading(id); ++turn) {
    at += host.send(id, bytes_of(all).from(at).first(std::min<size_t>(2000, all.size() - at)));
    host.end_turn(true);
  }
  EXPECT_FALSE(host.reading(id));
  EXPECT_LE(host.sent(id).size(), limits::kOutputUnsentMax + 2 * large.size());
  const size_t begun = host.requests.begun;
  EXPECT_LT(begun, 30U);

  // The client reads again, and gets everything.
  size_t acknowledged = 0;
  for (int turn = 0; turn < 10'000 && host.requests.begun < 300; ++turn) {
    host.acknowledge(id, host.sent(id).size() - acknowledged);
    acknowledged = host.sent(id).size();
    if (host.reading(id)) at += host.send(id, bytes_of(all).from(at));
    host.end_turn(true);
  }
  EXPECT_EQ(host.requests.begun, 300U);
  EXPECT_EQ(host.responses(id).size(), 300U);
}

TEST(HostileConnection, stops_reading_while_too_many_requests_wait) {
  ConnectionHost host;
  const ConnectionId id = host.open();
  std::string all;
  for (int32_t i = 0; i < 10'000; ++i) all += heartbeat_frame(i, 200);
  const size_t taken = host.send(id, bytes_of(all));
  host.end_turn();
  EXPECT_FALSE(host.reading(id));
  EXPECT_EQ(host.requests.begun, limits::kRequestsInFlightMax);
  EXPECT_LT(taken, 64U * 1024);
}

}  // namespace
}  // namespace ottla::connection_hostile_test
