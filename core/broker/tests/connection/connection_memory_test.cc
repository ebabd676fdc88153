// The connections' share of the memory budget: who waits, and who is closed.
#include <gtest/gtest.h>

#include "core/broker/tests/connection/connection_testing.h"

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
  EXPECT_EQ(offer(open("ann"), BytesView::of(large)), 0U);
  EXPECT_EQ(host.requests.begun, 1U);
}

TEST_F(MemoryOfConnections, is_not_scarce_because_many_are_idle) {
  host.requests.respond_at_once = true;
  while (host.connections.memory_size() < kShare * 2 / 3) open("ann");
  EXPECT_EQ(offer(open("ann"), BytesView::of(large)), 0U);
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
