#include <gtest/gtest.h>
#include <map>

#include "core/broker/tests/api/handler_testing.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/protocol/wire/messages/11_join_group.h"
#include "core/protocol/wire/messages/16_list_groups.h"
#include "core/protocol/wire/messages/19_create_topics.h"

namespace ottla::find_coordinator_test {
namespace {

using Request = wire::FindCoordinatorRequest;
using Found = wire::FindCoordinatorResponse;

// The expected values come from Kafka: Utils.abs("...".hashCode()) % 50.
TEST(FindCoordinator, hashes_groups_to_partitions_as_kafka_does) {
  EXPECT_EQ(coordinating_partition("", 50), PartitionIndex(0));
  EXPECT_EQ(coordinating_partition("g", 50), PartitionIndex(103 % 50));
  EXPECT_EQ(coordinating_partition("ab", 1000), PartitionIndex((97 * 31 + 98) % 1000));
  EXPECT_EQ(coordinating_partition("billing", 50), PartitionIndex(9)) << "hashCode() is negative";
  EXPECT_EQ(coordinating_partition("polygenelubricants", 50), PartitionIndex(0)) << "hashCode() is -2^31";
  EXPECT_EQ(coordinating_partition("\xc3\xa4", 1000), PartitionIndex(228));  // a single unit of UTF-16
  EXPECT_EQ(coordinating_partition("\xf0\x9f\x98\x80", 100'000'000), PartitionIndex(0xd83d * 31 + 0xde00)) << "two";
}

TEST(FindCoordinator, names_the_leader_of_the_groups_partition) {
  Handlers broker;
  broker.add_topic("__consumer_offsets", 50);
  Request old;
  old.key = "g";
  broker.send(old, 2);
  const auto response = broker.response<Found>();
  EXPECT_EQ(response.error_code, 0);
  EXPECT_EQ(response.node_id, 1);
  EXPECT_EQ(response.host.view(), "here");
  EXPECT_EQ(response.port, 9092);
  const wire::String keys[] = {"g", "h"};
  Request request;
  request.coordinator_keys = keys;
  broker.send(request, 6);
  ASSERT_EQ(broker.response<Found>().coordinators.size(), 2U);
  EXPECT_EQ(broker.response<Found>().coordinators[1].node_id, 1);
}

TEST(FindCoordinator, creates_the_topic_and_responds_when_it_exists) {
  Handlers broker;
  Request old;
  old.key = "g";
  broker.send(old, 2);
  EXPECT_FALSE(broker.has_response());
  wire::CreateTopicsRequest made;
  wire::Arena arena;
  ASSERT_TRUE(wire::decode(broker.forwarded().body.view(), broker.forwarded().api_version, arena, made).ok());
  EXPECT_EQ(made.topics[0].name.view(), "__consumer_offsets");
  EXPECT_EQ(made.topics[0].num_partitions, 50);
  EXPECT_EQ(made.topics[0].replication_factor, 1) << "three are wanted, and there is one voter";
  EXPECT_EQ(made.topics[0].configs[0].name.view(), "cleanup.policy");
  EXPECT_EQ(made.topics[0].configs[0].value->view(), "compact");
  broker.add_topic("__consumer_offsets", 50);
  broker.controller_responds(wire::CreateTopicsResponse(), 7);
  EXPECT_EQ(broker.response<Found>().error_code, 0);
  EXPECT_EQ(broker.response<Found>().node_id, 1);
}

TEST(FindCoordinator, names_the_leader_of_a_transactional_ids_partition) {
  Handlers broker;
  Request old;
  old.key = "t";
  old.key_type = 1;
  broker.send(old, 2);
  EXPECT_FALSE(broker.has_response());
  wire::CreateTopicsRequest made;
  wire::Arena arena;
  ASSERT_TRUE(wire::decode(broker.forwarded().body.view(), broker.forwarded().api_version, arena, made).ok());
  EXPECT_EQ(made.topics[0].name.view(), "__transaction_state");
  EXPECT_EQ(made.topics[0].num_partitions, 50);
  EXPECT_EQ(made.topics[0].replication_factor, 1);
  std::map<std::string, std::string> configs;
  for (const auto& config : made.topics[0].configs) configs[std::string(config.name.view())] = config.value->view();
  const std::map<std::string, std::string> expected = {{"cleanup.policy", "compact"},
                                                       {"compression.type", "uncompressed"},
                                                       {"min.insync.replicas", "2"},
                                                       {"segment.bytes", "104857600"},
                                                       {"unclean.leader.election.enable", "false"}};
  EXPECT_EQ(configs, expected);
  broker.add_topic("__transaction_state", 50);
  broker.controller_responds(wire::CreateTopicsResponse(), 7);
  EXPECT_EQ(broker.response<Found>().error_code, 0);
  EXPECT_EQ(broker.response<Found>().node_id, 1);
}

// A topic that the first client gets while the other brokers still start would have one replica for ever.
TEST(FindCoordinator, creates_the_topic_only_when_as_many_brokers_are_there_as_it_gets_replicas) {
  Handlers broker;
  broker.services.voter_count = 3;
  broker.add_broker({.id = 2});
  Request old;
  old.key = "g";
  broker.send(old, 2);
  EXPECT_EQ(broker.response<Found>().error_code, static_cast<int16_t>(ErrorCode::coordinator_not_available));
  broker.add_broker({.id = 3, .fenced = true});
  broker.send(old, 2);
  wire::CreateTopicsRequest made;
  wire::Arena arena;
  ASSERT_TRUE(wire::decode(broker.forwarded().body.view(), broker.forwarded().api_version, arena, made).ok());
  EXPECT_EQ(made.topics[0].replication_factor, 3);
}

TEST(FindCoordinator, reports_no_coordinator_without_a_controller) {
  Handlers broker;
  Request old;
  old.key = "g";
  broker.send(old, 2);
  broker.pass(Duration::from_s(6));
  EXPECT_EQ(broker.response<Found>().error_code, static_cast<int16_t>(ErrorCode::coordinator_not_available));
}

TEST(FindCoordinator, reports_no_coordinator_for_group_requests_before_that) {
  Handlers broker;
  broker.send(wire::ListGroupsRequest(), 5);
  EXPECT_EQ(broker.response<wire::ListGroupsResponse>().error_code, 0);
  EXPECT_TRUE(broker.response<wire::ListGroupsResponse>().groups.empty());
  wire::JoinGroupRequest join;
  join.group_id = "g";
  broker.send(join, 9);
  EXPECT_EQ(broker.response<wire::JoinGroupResponse>().error_code, static_cast<int16_t>(ErrorCode::not_coordinator));
}

}  // namespace
}  // namespace ottla::find_coordinator_test
