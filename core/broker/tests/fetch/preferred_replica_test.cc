// Fetching from the replica in the consumer's rack (KIP-392): which replica the leader prefers, and when a follower
// serves.
#include <gtest/gtest.h>

#include "core/broker/tests/fetch/fetch_testing.h"
#include "core/broker/tests/peers/other_node_testing.h"
#include "core/protocol/wire/messages/61_describe_producers.h"

namespace ottla::preferred_replica_test {
namespace {

// Node 1 is the broker, in the rack "here". Node 2 is the test, in the rack "there".
class PreferredReplica : public testing::Test {
 protected:
  const wire::FetchResponse::Partition& fetch(const std::string& topic, const std::string& rack, int64_t offset = 0) {
    SinglePartitionFetch single(topic, 0, offset);
    single.request.rack_id = std::string_view(rack);
    single.request.max_wait_ms = 0;
    return only(host.call<wire::FetchResponse>(host.client, single.request, 12));
  }

  // Node 2 begins to follow node 1, with a replica that has these records.
  void follow(const std::string& topic, int64_t log_start, int64_t log_end) {
    const PartitionImage& partition = host.partition(topic);
    const ReplicationRequest::Partition follower{
        .stream = {.topic = host.broker().image()->find_topic(topic)->id, .index = {}, .number = StreamNumber(1)},
        .leader_epoch = partition.leader_epoch,
        .partition_epoch = partition.partition_epoch,
        .log_start = Offset(log_start),
        .log_end = Offset(log_end),
        .last_epoch = log_end == 0 ? kNoLeaderEpoch : partition.leader_epoch};
    host.send_to_broker({.what = ReplicationMessage{ReplicationRequest{.broker_epoch = 5, .partitions = {follower}}}});
  }

  TwoNodeHost host{{{"broker.rack", "here"},
                    {"replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"}}};
};

TEST_F(PreferredReplica, is_chosen_by_the_leader_while_it_is_in_the_isr) {
  host.create_on("t", {1, 2});
  EXPECT_EQ(fetch("t", "there").preferred_read_replica, -1) << "node 2 does not follow yet";
  follow("t", 0, 0);
  EXPECT_EQ(fetch("t", "there").preferred_read_replica, 2);
  EXPECT_EQ(fetch("t", "here").preferred_read_replica, -1);
  EXPECT_EQ(fetch("t", "elsewhere").preferred_read_replica, -1);
  EXPECT_EQ(fetch("t", "").preferred_read_replica, -1);
  host.renew_leadership();  // node 2 was away, and has to catch up
  ASSERT_EQ(host.partition("t").isr().size(), 1);
  EXPECT_EQ(fetch("t", "there").preferred_read_replica, -1);
}

// The follower may have refused the consumer. Its session with the leader still has the partition, at the same offset.
TEST_F(PreferredReplica, is_named_again_to_a_consumer_that_comes_back) {
  host.create_on("t", {1, 2});
  follow("t", 0, 0);
  MultiPartitionFetch first("t", {{0, 0}});
  first.request.rack_id = "there";
  first.request.session_epoch = 0;
  const int32_t session = host.call<wire::FetchResponse>(host.client, first.request, 12).session_id;
  ASSERT_NE(session, 0);
  for (int32_t epoch = 1; epoch <= 2; ++epoch) {
    MultiPartitionFetch next("t", {});
    next.request.rack_id = "there";
    next.request.session_id = session;
    next.request.session_epoch = epoch;
    EXPECT_EQ(only(host.call<wire::FetchResponse>(host.client, next.request, 12)).preferred_read_replica, 2);
  }
}

// An earlier leader may have deleted records of which this one, after a power loss, does not know. The follower would
// only send the consumer back.
TEST_F(PreferredReplica, is_named_only_for_records_that_it_has) {
  host.create_on("t", {1, 2});
  for (int i = 0; i < 3; ++i) {
    SinglePartitionProduce produce("t", 0, make_batch({.value = "a"}));
    produce.request.acks = 1;
    ASSERT_EQ(only(host.call<wire::ProduceResponse>(host.client, produce.request, 9)).error_code, 0);
  }
  follow("t", 2, 3);
  EXPECT_EQ(fetch("t", "there", 1).preferred_read_replica, -1);
  EXPECT_EQ(fetch("t", "there", 2).preferred_read_replica, 2);
}

TEST_F(PreferredReplica, serves_while_it_is_in_sync) {
  host.create_on("t", {2, 1});
  EXPECT_EQ(fetch("t", "here").error_code, 0);
  EXPECT_EQ(fetch("t", "").error_code, 0);
  SinglePartitionFetch old("t", 0, 0);
  EXPECT_EQ(only(host.call<wire::FetchResponse>(host.client, old.request, 10)).error_code,
            code(ErrorCode::not_leader_or_follower));
  host.set_isr("t", {2});
  EXPECT_EQ(fetch("t", "here").error_code, code(ErrorCode::not_leader_or_follower));
}

TEST_F(PreferredReplica, describes_its_producers) {
  host.create_on("t", {2, 1});
  const int32_t index = 0;
  const wire::DescribeProducersRequest::Topic topic{.name = "t", .partition_indexes = std::span(&index, 1)};
  const wire::DescribeProducersRequest request{.topics = std::span(&topic, 1)};
  EXPECT_EQ(host.call<wire::DescribeProducersResponse>(host.client, request, 0).topics[0].partitions[0].error_code, 0);
}

// A consumer that waits at a follower must not wait there until the follower has caught up.
TEST_F(PreferredReplica, sends_waiting_consumers_away_when_it_falls_behind) {
  host.create_on("t", {2, 1});
  SinglePartitionFetch waiting("t", 0, 0);
  waiting.request.rack_id = "here";
  waiting.request.max_wait_ms = 1'000'000;
  host.send(host.client, waiting.request, 12);
  host.settle();
  ASSERT_FALSE(host.has_response(host.client));
  host.set_isr("t", {2});
  ASSERT_TRUE(host.has_response(host.client));
  EXPECT_EQ(only(host.receive<wire::FetchResponse>(host.client)).error_code, code(ErrorCode::not_leader_or_follower));
}

}  // namespace
}  // namespace ottla::preferred_replica_test
