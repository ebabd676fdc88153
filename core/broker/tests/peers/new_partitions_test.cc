// The response to CreateTopics and CreatePartitions waits for the other brokers.
#include <gtest/gtest.h>

#include "core/broker/tests/peers/other_node_testing.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/37_create_partitions.h"

namespace ottla {
namespace {

TEST(NewPartitions, of_a_new_topic_are_acknowledged_when_all_brokers_know_them) {
  TwoNodeHost host;
  host.send_creation("fresh", {1});
  ASSERT_FALSE(host.has_response(host.client)) << "node 2 does not know the topic";
  host.heartbeat();
  EXPECT_EQ(host.receive<wire::CreateTopicsResponse>(host.client).topics[0].error_code, 0);
}

TEST(NewPartitions, are_acknowledged_soon_although_a_broker_is_silent) {
  TwoNodeHost host;
  host.create_on("fresh", {1});
  wire::CreatePartitionsRequest::Topic topic;
  topic.name = "fresh";
  topic.count = 2;
  topic.assignments = wire::null;
  wire::CreatePartitionsRequest request;
  request.topics = std::span(&topic, 1);
  host.send(host.client, request, 3);
  host.settle();
  ASSERT_FALSE(host.has_response(host.client));
  host.pass(Duration::from_ms(501));
  EXPECT_EQ(host.receive<wire::CreatePartitionsResponse>(host.client).results[0].error_code, 0);
}

}  // namespace
}  // namespace ottla
