#include "core/broker/connection/connection.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <numeric>

#include "core/broker/tests/connection/connection_testing.h"
#include "core/foundation/base/prng.h"
#include "core/foundation/model/limits/connections.h"

namespace ottla::connection_test {
namespace {

using testing::ElementsAre;

BytesView bytes_of(const std::string& text) { return BytesView::of(text); }

TEST(Connection, assembles_requests_however_the_bytes_are_split) {
  const std::string two = heartbeat_frame(1, 100) + list_groups_frame(2);
  for (size_t split = 1; split < two.size(); ++split) {
    ConnectionHost host;
    host.requests.respond_at_once = true;
    const ConnectionId id = host.open();
    host.send(id, bytes_of(two).first(split));
    host.end_turn();
    host.send(id, bytes_of(two).from(split));
    host.end_turn();
    EXPECT_THAT(host.responses(id), ElementsAre(1, 2)) << split;
  }
}

TEST(Connection, accepts_single_bytes) {
  ConnectionHost host;
  host.requests.respond_at_once = true;
  const ConnectionId id = host.open();
  host.send(id, bytes_of(heartbeat_frame(1, 9000) + list_groups_frame(2)), 1);
  host.end_turn();
  EXPECT_THAT(host.responses(id), ElementsAre(1, 2));
}

TEST(Connection, sends_responses_in_the_order_of_requests) {
  ConnectionHost host;
  const ConnectionId id = host.open();
  host.send(id, bytes_of(heartbeat_frame(1) + heartbeat_frame(2) + heartbeat_frame(3)));
  ASSERT_EQ(host.requests.waiting.size(), 3U);
  StubSink::respond(std::move(host.requests.waiting[2]));
  StubSink::respond(std::move(host.requests.waiting[1]));
  host.end_turn();
  EXPECT_THAT(host.responses(id), ElementsAre());
  StubSink::respond(std::move(host.requests.waiting[0]));
  host.end_turn();
  EXPECT_THAT(host.responses(id), ElementsAre(1, 2, 3));
}

TEST(Connection, begins_nothing_beside_an_exclusive_request) {
  ConnectionHost host;
  const ConnectionId id = host.open();
  host.send(id, bytes_of(heartbeat_frame(1) + list_groups_frame(2) + heartbeat_frame(3)));
  host.end_turn();
  EXPECT_EQ(host.requests.begun, 1U);
  host.requests.respond_to_next();
  host.end_turn();
  EXPECT_EQ(host.requests.begun, 2U);  // the second is ListGroups; the heartbeat after it waits
  host.requests.respond_to_next();
  host.end_turn();
  EXPECT_EQ(host.requests.begun, 3U);
  host.requests.respond_to_next();
  host.end_turn();
  EXPECT_THAT(host.responses(id), ElementsAre(1, 2, 3));
}

TEST(Connection, begins_nothing_while_it_is_muted) {
  ConnectionHost host;
  std::vector<RequestContextPtr> kept;
  host.requests.handler = [&](RequestContextPtr context) {
    if (kept.empty()) context->mute_connection();
    kept.push_back(std::move(context));
  };
  const ConnectionId id = host.open();
  host.send(id, bytes_of(heartbeat_frame(1) + heartbeat_frame(2)));
  host.end_turn();
  EXPECT_EQ(kept.size(), 1U);
  kept[0]->unmute_connection();
  host.end_turn();
  ASSERT_EQ(kept.size(), 2U);
  StubSink::respond(std::move(kept[1]));
  StubSink::respond(std::move(kept[0]));
  host.end_turn();
  EXPECT_THAT(host.responses(id), ElementsAre(1, 2));
}

// Otherwise a client could make the broker hold any number of large responses behind one that never comes.
TEST(Connection, begins_nothing_while_large_responses_wait_for_an_earlier_one) {
  ConnectionHost host;
  std::vector<RequestContextPtr> kept;
  host.requests.handler = [&](RequestContextPtr context) { kept.push_back(std::move(context)); };
  const ConnectionId id = host.open();
  const auto send = [&](int32_t first, int32_t last) {
    std::string frames;
    for (int32_t i = first; i <= last; ++i) frames += heartbeat_frame(i);
    host.send(id, bytes_of(frames));
    host.end_turn();
  };
  send(1, 6);
  ASSERT_EQ(kept.size(), 6U);
  for (size_t i = 1; i < 6; ++i) {
    kept[i]->respond_with_body(Bytes::copy_of(BytesView::of(std::string(limits::kOutputUnsentMax / 4, 'x'))));
    kept[i].reset();
  }
  host.end_turn();
  EXPECT_FALSE(host.reading(id));
  send(7, 12);
  EXPECT_EQ(kept.size(), 6U);
  StubSink::respond(std::move(kept[0]));
  host.end_turn();
  host.end_turn();
  EXPECT_TRUE(host.reading(id));
  send(7, 12);
  ASSERT_EQ(kept.size(), 12U);
  for (size_t i = 6; i < 12; ++i) StubSink::respond(std::move(kept[i]));
  host.end_turn();
  EXPECT_EQ(host.responses(id).size(), 12U);
}

TEST(Connection, responds_to_ten_thousand_pipelined_requests_in_order) {
  ConnectionHost host;
  const ConnectionId id = host.open();
  std::string all;
  for (int32_t i = 0; i < 10'000; ++i) all += i % 7 == 3 ? list_groups_frame(i) : heartbeat_frame(i, i % 300);
  Prng prng(7);
  std::vector<int32_t> responded;
  size_t at = 0;
  size_t most = 0;
  for (int turn = 0; turn < 100'000 && responded.size() < 10'000; ++turn) {
    if (host.reading(id)) at += host.send(id, bytes_of(all).from(at), 1 + prng.below(3000));
    host.end_turn();
    most = std::max(most, host.requests.waiting.size());
    for (size_t i = prng.below(host.requests.waiting.size() + 1); i > 0; --i) host.requests.respond_to_next();
    host.end_turn();
    for (const int32_t correlation_id : host.responses(id)) responded.push_back(correlation_id);
  }
  std::vector<int32_t> expected(10'000);
  std::iota(expected.begin(), expected.end(), 0);
  EXPECT_EQ(responded, expected);
  EXPECT_LE(most, limits::kRequestsInFlightMax);
}

TEST(Connection, responds_to_many_requests_in_one_turn) {
  ConnectionHost host;
  host.requests.respond_at_once = true;
  const ConnectionId id = host.open();
  std::string all;
  for (int32_t i = 0; i < 100; ++i) all += list_groups_frame(i);
  host.send(id, bytes_of(all));
  host.end_turn();
  EXPECT_EQ(host.responses(id).size(), 100U);
}

TEST(Connection, keeps_requests_until_the_broker_is_ready) {
  ConnectionHost host;
  host.connections.set_running(false);
  const ConnectionId id = host.open();
  host.requests.respond_at_once = true;
  host.send(id, bytes_of(heartbeat_frame(1)));
  host.end_turn();
  EXPECT_EQ(host.requests.begun, 0U);
  host.connections.set_running(true);
  host.end_turn();
  EXPECT_THAT(host.responses(id), ElementsAre(1));
}

// --- Ends

TEST(Connection, may_be_idle_forever_without_a_limit) {
  ConnectionHost host({.idle_max = std::nullopt});
  const ConnectionId idle = host.open();
  host.now = host.now + Duration::from_s(1'000'000'000);
  host.connections.tick(host.now);
  host.end_turn();
  EXPECT_FALSE(host.closed(idle));
  EXPECT_EQ(host.connections.next_deadline(), Instant::never());
}

TEST(Connection, is_closed_when_idle_unless_a_request_waits) {
  ConnectionHost host({.idle_max = Duration::from_s(60)});
  const ConnectionId idle = host.open();
  const ConnectionId waiting = host.open();
  host.send(waiting, bytes_of(heartbeat_frame(1)));
  host.end_turn();
  host.now = host.now + Duration::from_s(60);
  EXPECT_LE(host.connections.next_deadline(), host.now);
  host.connections.tick(host.now);
  host.end_turn();
  EXPECT_TRUE(host.closed(idle));
  EXPECT_FALSE(host.closed(waiting));
}

TEST(Connection, ignores_responses_after_it_has_closed) {
  ConnectionHost host;
  const ConnectionId id = host.open();
  host.send(id, bytes_of(heartbeat_frame(1) + heartbeat_frame(2)));
  host.connections.closed(id);
  EXPECT_FALSE(host.requests.waiting[0]->open());
  EXPECT_EQ(host.requests.waiting[0]->principal(), Principal::anonymous());
  host.requests.respond_to_next();
  host.requests.respond_to_next();
  host.end_turn();
  EXPECT_EQ(host.sent(id), "");
  EXPECT_EQ(host.connections.in_flight(), 0U);
}

TEST(Connection, sends_earlier_responses_when_a_handler_closes_it) {
  ConnectionHost host;
  host.requests.handler = [&](RequestContextPtr context) {
    if (context->header().correlation_id == 2) {
      context->close_connection("test");
    } else {
      StubSink::respond(std::move(context));
    }
  };
  const ConnectionId id = host.open();
  host.send(id, bytes_of(heartbeat_frame(1) + heartbeat_frame(2) + heartbeat_frame(3)));
  host.end_turn();
  EXPECT_THAT(host.responses(id), ElementsAre(1));
  EXPECT_TRUE(host.closed(id));
  EXPECT_EQ(host.requests.begun, 2U);
}

TEST(Connection, answers_the_complete_requests_of_a_half_closed_client_and_then_closes) {
  ConnectionHost host;
  const ConnectionId id = host.open();
  host.send(id, bytes_of(heartbeat_frame(1) + list_groups_frame(2) + heartbeat_frame(3).substr(0, 9)));
  ASSERT_TRUE(host.connections.half_closed(id));
  for (const int32_t correlation_id : {1, 2}) {
    host.end_turn();
    host.requests.respond_to_next();
    host.end_turn(true);
    EXPECT_FALSE(host.closed(id));
    const size_t size = host.sent(id).size();
    EXPECT_THAT(host.responses(id), ElementsAre(correlation_id));
    host.acknowledge(id, size);
  }
  host.end_turn();
  EXPECT_TRUE(host.closed(id));
  EXPECT_FALSE(host.connections.half_closed(host.open())) << "an idle connection has nothing to wait for";
}

TEST(Connection, keeps_a_half_closed_client_only_for_a_bounded_time) {
  ConnectionHost host;
  const ConnectionId id = host.open();
  host.send(id, bytes_of(heartbeat_frame(1)));
  ASSERT_TRUE(host.connections.half_closed(id));
  const Instant deadline = host.now + Connections::kHalfClosedMax;
  host.connections.tick(host.now = deadline - Duration::from_ms(1));
  host.end_turn();
  EXPECT_FALSE(host.closed(id));
  EXPECT_EQ(host.connections.next_deadline(), deadline);
  host.connections.tick(host.now = deadline);
  host.end_turn();
  EXPECT_TRUE(host.closed(id));
  EXPECT_EQ(host.connections.in_flight(), 0U);
}

TEST(Connection, goes_on_after_a_request_without_a_response) {
  ConnectionHost host;
  host.requests.handler = [&](RequestContextPtr context) {
    if (context->header().correlation_id == 1) {
      context->finish_without_response();
    } else {
      StubSink::respond(std::move(context));
    }
  };
  const ConnectionId id = host.open();
  host.send(id, bytes_of(heartbeat_frame(1) + heartbeat_frame(2)));
  host.end_turn();
  EXPECT_THAT(host.responses(id), ElementsAre(2));
}

}  // namespace
}  // namespace ottla::connection_test
