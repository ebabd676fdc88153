// What a broker waits for when it stops, and that it waits for nothing else.
#include <gtest/gtest.h>

#include "core/broker/control/boot_file.h"
#include "core/broker/tests/broker_testing.h"
#include "core/foundation/io/whole_file.h"
#include "core/protocol/wire/messages/19_create_topics.h"

namespace ottla::stop_test {
namespace {

// A client may go in any turn of the stop, after the host has asked for a buffer and read the end of the connection.
// Nothing else comes after that, so only the broker's own deadline can wake it.
TEST(Stop, needs_no_clock_when_the_last_client_goes) {
  for (int turns = 0; turns < 12; ++turns) {
    SCOPED_TRACE(turns);
    BrokerHost host;
    host.create_topic("t", 1);
    const ConnectionId client = host.connect();
    host.broker().stop(Duration::from_s(10));
    for (int i = 0; i < turns && !host.broker().stopped(); ++i) host.turn();
    (void)host.broker().receive_buffer(client);
    host.broker().client_closed(client);
    const Instant before = host.now();
    host.settle();
    EXPECT_TRUE(host.broker().stopped());
    EXPECT_LT(host.now() - before, Duration::from_ms(10));
  }
}

// The same holds for bytes that come during the stop, whose request is not begun any more.
TEST(Stop, needs_no_clock_when_the_last_bytes_come) {
  for (int turns = 0; turns < 12; ++turns) {
    SCOPED_TRACE(turns);
    BrokerHost host;
    host.create_topic("t", 1);
    const ConnectionId client = host.connect();
    host.broker().stop(Duration::from_s(10));
    for (int i = 0; i < turns && !host.broker().stopped(); ++i) host.turn();
    if (!host.closed(client)) host.send(client, SinglePartitionFetch("t", 0, 0).request, 12);
    const Instant before = host.now();
    host.settle();
    EXPECT_TRUE(host.broker().stopped());
    EXPECT_LT(host.now() - before, Duration::from_ms(10));
  }
}

// It also holds for a client that never stops sending.
TEST(Stop, needs_no_clock_when_bytes_keep_coming) {
  BrokerHost host;
  host.create_topic("t", 1);
  const ConnectionId client = host.connect();
  const std::string never_ends("\0\0\xff\xff\0\x12\0\0", 8);
  host.send_bytes(client, BytesView::of(never_ends));
  host.broker().stop(Duration::from_s(10));
  const Instant before = host.now();
  for (int turn = 0; turn < 100 && !host.broker().stopped(); ++turn) {
    if (!host.closed(client)) host.send_bytes(client, BytesView::of("x"));
    host.turn();
  }
  EXPECT_TRUE(host.broker().stopped());
  EXPECT_LT(host.now() - before, Duration::from_ms(10));
}

// The host reports after the turn that the last response was sent, and that counts at once.
TEST(Stop, needs_no_clock_when_the_last_response_is_sent) {
  BrokerHost host;
  host.create_topic("t", 1);
  const ConnectionId client = host.connect();
  SinglePartitionFetch waiting("t", 0, 0);
  waiting.request.max_wait_ms = 1'000'000;
  host.send(client, waiting.request, 12);
  host.settle();
  host.broker().stop(Duration::from_s(10));
  const Instant before = host.now();
  host.settle();
  EXPECT_TRUE(host.has_response(client));
  EXPECT_TRUE(host.broker().stopped());
  EXPECT_LT(host.now() - before, Duration::from_ms(10));
}

// The controller gives nothing to brokers that stop, and would refuse the topic for good. So the client gets no
// response, and retries when a broker is up.
TEST(Stop, begins_no_request_when_no_other_broker_is_left) {
  BrokerHost host;
  const ConnectionId client = host.connect();
  host.broker().stop(Duration::from_s(10));
  wire::CreateTopicsRequest::Topic topic;
  topic.name = "late";
  topic.num_partitions = topic.replication_factor = 1;
  wire::CreateTopicsRequest request;
  request.topics = std::span(&topic, 1);
  for (int turn = 0; turn < 100 && !host.broker().stopped(); ++turn) {
    if (!host.closed(client)) host.send(client, request, 7);
    host.turn();
  }
  EXPECT_TRUE(host.broker().stopped());
  EXPECT_FALSE(host.has_response(client));
}

TEST(Stop, tells_the_controller_unless_the_controlled_shutdown_is_off) {
  for (const bool is_controlled : {true, false}) {
    BrokerHost host(BrokerHost::Settings{{"controlled.shutdown.enable", is_controlled ? "true" : "false"}});
    host.broker().stop(Duration::from_s(10));
    host.settle();
    EXPECT_TRUE(host.broker().stopped());
    EXPECT_EQ(host.broker().image()->find_broker(BrokerId(1))->shutting_down, is_controlled);
  }
}

// The client does not read its response. The broker waits for it as long as the drain time, and no longer.
TEST(Stop, waits_only_so_long_for_a_client_that_does_not_read) {
  BrokerHost host;
  host.create_topic("t", 1);
  const ConnectionId client = host.connect();
  host.keep_unsent = true;
  host.send(client, SinglePartitionFetch("t", 7, 0).request, 12);
  host.settle();
  host.broker().stop(Duration::from_s(2));
  host.settle();
  EXPECT_FALSE(host.broker().stopped());
  EXPECT_GT(host.broker().next_deadline(), host.now());
  host.pass(Duration::from_s(2));
  EXPECT_TRUE(host.broker().stopped());
}

// The node may stop again before it has registered. Only the boot file then tells that it may have lost records.
TEST(Start, records_a_power_loss_even_on_a_full_disk) {
  constexpr int64_t kCapacity = int64_t{1} << 30;
  BrokerHost host;
  host.stop();
  host.disk().set_capacity(kCapacity);
  host.start();
  host.create_topic("t", 1);
  ASSERT_TRUE(host.disk().sync_all().ok());
  host.cut_power();
  // The simulated disk forgets preallocations in a crash, and a real one does not.
  ASSERT_TRUE(host.disk().open("ottla.reserve", Access::read_write).value()->preallocate(1 << 20).ok());
  host.disk().set_capacity(kCapacity - host.disk().space()->available);
  std::string recorded;
  host.on_start = [&] {
    if (const auto file = read_whole_file(host.disk(), kBootFile, 100); file.ok()) recorded = file->view().text();
    host.disk().set_capacity(kCapacity);
  };
  host.start();
  EXPECT_EQ(recorded, "lost power") << host.log().text();
}

}  // namespace
}  // namespace ottla::stop_test
