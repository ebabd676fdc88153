// The connections' share of the memory budget: who waits, and who is closed.
#include <gtest/gtest.h>

#include "core/broker/tests/connection/connection_testing.h"
#include "core/foundation/base/prng.h"
#include "core/foundation/model/limits/connections.h"
#include "core/foundation/model/limits/units.h"

namespace ottla::connection_memory_test {
namespace {

constexpr size_t kShare = 4 * limits::kMiB;

class MemoryOfConnections : public testing::Test {
 protected:
  ConnectionId open(const std::string& user) {
    const ConnectionId id(++last_id);
    host.connections.opened(id, ListenerId(0), "127.0.0.1", {"User", user});
    return id;
  }
  // Returns the bytes that the connection has not taken in some turns.
  size_t offer(ConnectionId id, BytesView bytes) {
    for (int turn = 0; turn < 3; ++turn) {
      bytes = bytes.from(host.send(id, bytes));
      host.end_turn(true);
    }
    return bytes.size();
  }
  // Opens connections whose requests get no response, until the last one has to wait. Returns the bytes that it has left.
  size_t fill_with_requests(const std::string& user) {
    while (true) {
      if (const size_t left = offer(open(user), BytesView::of(large))) return left;
    }
  }
  void respond_with(size_t size) {
    host.requests.handler = [size](RequestContextPtr context) {
      context->respond_with_body(Bytes::copy_of(BytesView::of(std::string(size, 'x'))));
    };
  }

  ConnectionHost host{{.memory_max = kShare}};
  uint64_t last_id = 0;
  const std::string small = heartbeat_frame(1);
  const std::string large = heartbeat_frame(1, 500'000);
};

TEST_F(MemoryOfConnections, makes_producers_wait_and_closes_none) {
  host.requests.respond_at_once = true;
  std::map<ConnectionId, BytesView> unsent;
  for (int i = 0; i < 50; ++i) unsent[open("ann")] = BytesView::of(large);
  for (int turn = 0; turn < 1000 && host.requests.begun < unsent.size(); ++turn) {
    for (auto& [id, rest] : unsent) rest = rest.from(host.send(id, rest.first(std::min<size_t>(rest.size(), 50'000))));
    ASSERT_LE(host.connections.memory_size(), kShare);
    host.end_turn();
  }
  EXPECT_EQ(host.requests.begun, unsent.size());
  EXPECT_EQ(host.connections.count(), unsent.size());
}

// Producers pipeline their requests, so a read takes the beginning of the next frame along. The broker responds late.
TEST_F(MemoryOfConnections, serves_every_burst_of_producers_and_closes_none) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Prng prng(seed);
    const size_t frame_size_max = size_t{20'000} << prng.below(6);
    const size_t producer_count = size_t{5} << prng.below(6);
    std::string frames;
    for (int32_t i = 0; i < 8; ++i) frames += heartbeat_frame(i, prng.below(frame_size_max));
    std::map<ConnectionId, BytesView> unsent;
    for (size_t i = 0; i < producer_count; ++i)
      unsent[open("user" + std::to_string(prng.below(1 + seed % 3)))] = BytesView::of(frames);
    host.requests.begun = 0;
    for (int turn = 0; turn < 20'000 && host.requests.begun < 8 * producer_count; ++turn) {
      for (auto& [id, rest] : unsent)
        rest = rest.from(host.send(id, rest.first(std::min<size_t>(rest.size(), prng.below(frame_size_max)))));
      host.end_turn();
      ASSERT_EQ(host.connections.count(), producer_count) << "a producer was closed";
      for (size_t count = prng.below(8); count > 0 && !host.requests.waiting.empty(); --count)
        host.requests.respond_to_next();
    }
    ASSERT_EQ(host.requests.begun, 8 * producer_count) << "the producers are stalled";
    while (!host.requests.waiting.empty()) host.requests.respond_to_next();
    host.end_turn();
    for (const auto& [id, rest] : unsent) host.connections.closed(id);
    ASSERT_EQ(host.connections.memory_size(), 0U);
  }
}

TEST_F(MemoryOfConnections, is_not_scarce_because_many_wait) {
  const std::string medium = heartbeat_frame(1, 20'000);
  std::map<ConnectionId, BytesView> unsent;
  for (int i = 0; i < 580; ++i) unsent[open("ann")] = BytesView::of(medium);
  host.requests.respond_at_once = true;
  for (auto& [id, rest] : unsent) rest = rest.from(host.send(id, rest.first(100)));
  for (int turn = 0; turn < 1000 && host.requests.begun < unsent.size(); ++turn) {
    host.end_turn();
    for (auto& [id, rest] : unsent) rest = rest.from(host.send(id, rest));
  }
  EXPECT_EQ(host.requests.begun, unsent.size()) << "the producers are stalled";
}

TEST_F(MemoryOfConnections, closes_no_producer_while_the_broker_is_slow) {
  const size_t left = fill_with_requests("ann");
  const ConnectionId waiting(last_id);
  host.connections.tick(host.now + ConnectionMemory::kBacklogMax - Duration::from_s(1));
  EXPECT_EQ(offer(waiting, BytesView::of(large).from(large.size() - left)), left);
  EXPECT_EQ(host.connections.count(), last_id) << "a producer was closed";
  while (!host.requests.waiting.empty()) host.requests.respond_to_next();
  EXPECT_EQ(offer(waiting, BytesView::of(large).from(large.size() - left)), 0U);
}

TEST_F(MemoryOfConnections, closes_none_of_many_users_while_the_broker_is_slow) {
  for (int i = 0; i < 20; ++i) {
    const ConnectionId id = open("user" + std::to_string(i));
    offer(id, BytesView::of(large + large));
  }
  host.connections.tick(host.now + ConnectionMemory::kWaitMax);
  host.end_turn();
  host.connections.tick(host.now + ConnectionMemory::kWaitMax * 2);
  host.requests.respond_to_next();
  host.end_turn();
  EXPECT_LT(host.requests.begun, 10U);
  EXPECT_EQ(host.connections.count(), last_id) << "a producer was closed";
}

TEST_F(MemoryOfConnections, makes_small_requests_wait_for_earlier_ones) {
  std::string frames;
  for (size_t i = 0; i < limits::kRequestsInFlightMax; ++i) frames += heartbeat_frame(1, 10'000);
  std::map<ConnectionId, BytesView> unsent;
  for (int i = 0; i < 30; ++i) unsent[open("ann")] = BytesView::of(frames);
  for (int turn = 0; turn < 1000; ++turn) {
    for (auto& [id, rest] : unsent) rest = rest.from(host.send(id, rest));
    host.end_turn();
    ASSERT_EQ(host.connections.count(), unsent.size()) << "a producer was closed";
    if (!host.requests.waiting.empty()) host.requests.respond_to_next();
  }
  EXPECT_EQ(host.requests.begun, unsent.size() * limits::kRequestsInFlightMax);
}

// The host would drop the request with its connection, if it read on and found that a producer with acks=0 has gone.
TEST_F(MemoryOfConnections, stops_reading_behind_a_small_request_that_waits) {
  fill_with_requests("ann");
  const ConnectionId id = open("ann");
  offer(id, BytesView::of(small + small));
  EXPECT_TRUE(host.connections.receive_buffer(id).empty());
}

TEST_F(MemoryOfConnections, forgets_the_buffers_of_connections_that_sent_garbage) {
  const size_t size = host.connections.receive_buffer(open("ann")).size();
  for (int i = 0; i < 100; ++i) offer(open("mallory"), BytesView::of("GET / HTTP/1.1\r\n"));
  EXPECT_EQ(host.connections.receive_buffer(open("ann")).size(), size);
}

TEST_F(MemoryOfConnections, closes_requests_that_never_end_at_last) {
  fill_with_requests("ann");
  host.connections.tick(host.now + ConnectionMemory::kBacklogMax);
  host.end_turn();
  EXPECT_EQ(host.connections.count(), last_id - 1);
  EXPECT_FALSE(host.closed(ConnectionId(last_id))) << "to close the connection that waits frees nothing";
}

TEST_F(MemoryOfConnections, closes_requests_that_keep_a_smaller_user_waiting) {
  fill_with_requests("mallory");
  const std::string larger = heartbeat_frame(1, kShare / 4);
  const ConnectionId ann = open("ann");
  ASSERT_GT(offer(ann, BytesView::of(larger)), 0U);
  host.connections.tick(host.now + ConnectionMemory::kWaitMax);
  host.end_turn();
  EXPECT_EQ(host.connections.count(), last_id - 1);
  EXPECT_FALSE(host.closed(ann));
}

TEST_F(MemoryOfConnections, closes_those_of_the_largest_user_although_another_has_a_larger_one) {
  respond_with(900'000);
  const ConnectionId ann = open("ann");
  offer(ann, BytesView::of(small));
  respond_with(50'000);
  for (int i = 0; i < 200; ++i) {
    offer(open("mallory"), BytesView::of(small));
    ASSERT_LE(host.connections.memory_size(), kShare);
  }
  EXPECT_FALSE(host.closed(ann));
  EXPECT_LT(host.connections.count(), kShare / 50'000);
}

TEST_F(MemoryOfConnections, lets_a_small_user_pass_frames_that_never_end) {
  host.requests.respond_at_once = true;
  for (int i = 0; i < 20; ++i) offer(open("mallory"), BytesView::of(large).first(100'000));
  EXPECT_EQ(offer(open("ann"), BytesView::of(heartbeat_frame(1, kShare / 16))), 0U);
  EXPECT_EQ(host.requests.begun, 1U);
}

TEST_F(MemoryOfConnections, gives_little_to_clients_that_have_not_authenticated) {
  const std::string frame = heartbeat_frame(1, 60'000);
  for (int i = 0; i < 200; ++i) {
    const ConnectionId id(++last_id);
    host.connections.opened(id, ListenerId(0), "127.0.0.1", Principal::anonymous(), true);
    offer(id, BytesView::of(frame).first(20'000));
  }
  EXPECT_FALSE(host.closed(ConnectionId(1)));
  EXPECT_LT(host.connections.memory_size(), kShare / 6) << "the attack succeeded";
}

TEST_F(MemoryOfConnections, is_not_scarce_because_many_are_idle) {
  host.requests.respond_at_once = true;
  while (host.connections.memory_size() < kShare * 2 / 3) open("ann");
  EXPECT_EQ(offer(open("ann"), BytesView::of(large)), 0U);
}

TEST_F(MemoryOfConnections, closes_unused_connections_to_free_memory_for_a_large_request) {
  host.requests.respond_at_once = true;
  while (host.connections.memory_size() < kShare * 2 / 3) open("ann");
  host.connections.tick(host.now + ConnectionMemory::kWaitMax);
  const std::string huge = heartbeat_frame(1, kShare * 2 / 5);
  const ConnectionId producer = open("ann");
  offer(producer, BytesView::of(huge).first(100'000));
  EXPECT_LE(host.connections.memory_size(), kShare);
  EXPECT_EQ(offer(producer, BytesView::of(huge).from(100'000)), 0U);
  EXPECT_EQ(host.requests.begun, 1U);
}

TEST_F(MemoryOfConnections, closes_holders_that_make_no_progress) {
  host.requests.respond_at_once = true;
  while (host.connections.memory_size() <= kShare / 2) offer(open("ann"), BytesView::of(large).first(100'000));
  const ConnectionId waiting = open("ann");
  const size_t left = offer(waiting, BytesView::of(large));
  ASSERT_GT(left, 0U);
  EXPECT_EQ(host.connections.count(), last_id);
  host.connections.tick(host.now + ConnectionMemory::kWaitMax);
  EXPECT_EQ(offer(waiting, BytesView::of(large).from(large.size() - left)), 0U);
  EXPECT_EQ(host.connections.count(), last_id - 1);
}

TEST_F(MemoryOfConnections, counts_a_request_until_it_ends_although_its_client_has_gone) {
  const ConnectionId id = open("ann");
  offer(id, BytesView::of(small));
  host.requests.waiting.front()->arena().allocate(limits::kMiB);
  host.connections.closed(id);
  EXPECT_GT(host.connections.memory_size(), limits::kMiB);
  host.requests.respond_to_next();
  EXPECT_EQ(host.connections.memory_size(), 0U);
}

TEST_F(MemoryOfConnections, releases_what_a_client_has_read_although_it_never_catches_up) {
  respond_with(100'000);
  const ConnectionId id = open("ann");
  for (int i = 0; i < 200; ++i) {
    offer(id, BytesView::of(small));
    host.acknowledge(id, 100'000);
  }
  EXPECT_FALSE(host.closed(id));
  EXPECT_LT(host.connections.memory_size(), 300'000U);
}

}  // namespace
}  // namespace ottla::connection_memory_test
