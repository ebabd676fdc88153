// DescribeCluster, DescribeTopicPartitions and ListPartitionReassignments.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/api/cluster_view.h"
#include "core/broker/tests/api/handler_testing.h"
#include "core/protocol/wire/messages/46_list_partition_reassignments.h"
#include "core/protocol/wire/messages/60_describe_cluster.h"
#include "core/protocol/wire/messages/75_describe_topic_partitions.h"

namespace ottla::cluster_test {
namespace {

using testing::ElementsAre;

TEST(DescribeCluster, lists_brokers_that_have_the_clients_listener) {
  Handlers broker;
  broker.add_broker({.id = 2, .fenced = true, .rack = "r"});
  broker.add_broker({.id = 3, .listeners = {{"OTHER", "there", 1}}});
  wire::DescribeClusterRequest request;
  broker.send(request, 2);
  auto response = broker.response<wire::DescribeClusterResponse>();
  EXPECT_EQ(response.error_code, 0);
  EXPECT_EQ(response.cluster_id.view(), "a-cluster");
  EXPECT_EQ(response.controller_id, 1);
  EXPECT_EQ(response.cluster_authorized_operations, INT32_MIN);
  ASSERT_EQ(response.brokers.size(), 1U);
  EXPECT_EQ(response.brokers[0].broker_id, 1);

  request.include_fenced_brokers = true;
  request.include_cluster_authorized_operations = true;
  broker.send(request, 2);
  response = broker.response<wire::DescribeClusterResponse>();
  ASSERT_EQ(response.brokers.size(), 2U);
  EXPECT_TRUE(response.brokers[1].is_fenced);
  EXPECT_EQ(response.brokers[1].rack->view(), "r");
  EXPECT_EQ(response.cluster_authorized_operations, kClusterOperations);
}

TEST(DescribeCluster, lists_controllers_at_a_controllers_listener) {
  Handlers broker;
  broker.listeners.push_back({"CONTROLLER", "here", 9093, true});
  broker.services.quorum_leader = BrokerId(2);
  broker.add_broker({.id = 2, .fenced = true, .listeners = {{"PLAINTEXT", "there", 1}, {"CONTROLLER", "there", 2}}});
  broker.add_broker({.id = 3, .listeners = {{"PLAINTEXT", "there", 1}}});
  broker.listener = ListenerId(1);
  wire::DescribeClusterRequest request;
  request.endpoint_type = 2;
  broker.send(request, 1);
  auto response = broker.response<wire::DescribeClusterResponse>();
  EXPECT_EQ(response.error_code, 0);
  EXPECT_EQ(response.endpoint_type, 2);
  EXPECT_EQ(response.controller_id, 2);
  ASSERT_EQ(response.brokers.size(), 1U);
  EXPECT_EQ(response.brokers[0].broker_id, 2);
  EXPECT_EQ(response.brokers[0].port, 2);

  request.endpoint_type = 1;
  broker.send(request, 1);
  response = broker.response<wire::DescribeClusterResponse>();
  EXPECT_EQ(response.error_code, static_cast<int16_t>(ErrorCode::mismatched_endpoint_type));
  EXPECT_EQ(response.error_message->view(), "This port is for controllers, not for clients. Use here:9092.");
}

TEST(DescribeCluster, refuses_to_list_controllers_at_a_clients_listener) {
  Handlers broker;
  wire::DescribeClusterRequest request;
  request.endpoint_type = 2;
  broker.send(request, 1);
  EXPECT_EQ(broker.response<wire::DescribeClusterResponse>().error_code,
            static_cast<int16_t>(ErrorCode::mismatched_endpoint_type));
  request.endpoint_type = 7;
  broker.send(request, 1);
  EXPECT_EQ(broker.response<wire::DescribeClusterResponse>().error_code,
            static_cast<int16_t>(ErrorCode::unsupported_endpoint_type));
}

// --- DescribeTopicPartitions

using PartitionsRequest = wire::DescribeTopicPartitionsRequest;
using PartitionsResponse = wire::DescribeTopicPartitionsResponse;

// The partitions on the page, and the cursor of the next one: "a:0,1 b:0 -> b:1".
std::string text_of(const PartitionsResponse& response) {
  std::string text;
  for (const auto& topic : response.topics) {
    text += std::string(topic.name.or_empty()) + ":";
    if (topic.error_code != 0) text += error_name(error_from_wire(topic.error_code));
    for (const auto& partition : topic.partitions) text += std::to_string(partition.partition_index);
    text += " ";
  }
  if (response.next_cursor) {
    text += "-> " + std::string(response.next_cursor->topic_name) + ":" +
            std::to_string(response.next_cursor->partition_index);
  }
  return text;
}

struct Page {
  explicit Page(std::vector<PartitionsRequest::Topic> names = {}) : topics(std::move(names)) {
    request.topics = topics;
  }
  Page& limit(int32_t partitions) {
    request.response_partition_limit = partitions;
    return *this;
  }
  Page& from(const char* topic, int32_t partition) {
    cursor = {topic, partition};
    request.cursor = &cursor;
    return *this;
  }
  std::string of(Handlers& broker) {
    broker.send(request, 0);
    return text_of(broker.response<PartitionsResponse>());
  }
  std::vector<PartitionsRequest::Topic> topics;
  PartitionsRequest::Cursor cursor;
  PartitionsRequest request;
};

TEST(DescribeTopicPartitions, lists_all_topics_in_pages) {
  Handlers broker;
  for (const char* name : {"c", "a", "b"}) broker.add_topic(name, name[0] == 'b' ? 4 : 2);
  EXPECT_EQ(Page().of(broker), "a:01 b:0123 c:01 ");
  EXPECT_EQ(Page().limit(3).of(broker), "a:01 b:0 -> b:1");
  EXPECT_EQ(Page().limit(3).from("b", 1).of(broker), "b:123 -> c:0");
  EXPECT_EQ(Page().limit(3).from("c", 0).of(broker), "c:01 ");
  EXPECT_EQ(Page().limit(2).of(broker), "a:01 -> b:0");
  EXPECT_EQ(Page().limit(0).of(broker), "a:0 -> a:1") << "a page holds at least one";
  EXPECT_EQ(Page().from("b", 99).of(broker), "b: c:01 ");
  EXPECT_EQ(Page().from("bb", 0).of(broker), "c:01 ") << "the cursor's topic is gone";
}

TEST(DescribeTopicPartitions, lists_named_topics_sorted_and_once) {
  Handlers broker;
  broker.add_topic("a", 2);
  broker.add_topic("b", 2);
  EXPECT_EQ(Page({{"b"}, {"a"}, {"b"}}).of(broker), "a:01 b:01 ");
  EXPECT_EQ(Page({{"b"}, {"x"}, {"!"}}).of(broker), "!:INVALID_TOPIC_EXCEPTION b:01 x:UNKNOWN_TOPIC_OR_PARTITION ");
  EXPECT_EQ(Page({{"a"}, {"b"}}).from("b", 1).of(broker), "b:1 ");
  EXPECT_EQ(Page({{"a"}, {"b"}}).from("bb", 0).of(broker), "a:INVALID_REQUEST b:INVALID_REQUEST ");
  EXPECT_EQ(Page({{"a"}}).from("a", -1).of(broker), "a:INVALID_REQUEST ");
}

TEST(DescribeTopicPartitions, keeps_pages_within_the_brokers_limit) {
  Handlers broker;
  EXPECT_TRUE(broker.settings.set("max.request.partition.size.limit", "2", ConfigSource::static_broker).ok());
  broker.add_topic("a", 5);
  EXPECT_EQ(Page().limit(1000).of(broker), "a:01 -> a:2");
}

TEST(DescribeTopicPartitions, lists_eligible_leaders) {
  Handlers broker;
  broker.add_broker({.id = 2});
  const TopicId id = broker.add_topic("t", 1, {1, 2});
  const int32_t one[] = {1};
  const int32_t two[] = {2};
  RecordList records;
  wire::PartitionChangeRecord change;
  change.partition_id = 0;
  change.topic_id = id;
  change.isr = one;
  change.eligible_leader_replicas = two;
  change.last_known_elr = one;
  records.add(change);
  broker.apply(records);
  broker.send(PartitionsRequest(), 0);
  const auto response = broker.response<PartitionsResponse>();
  const auto& partition = response.topics[0].partitions[0];
  EXPECT_EQ(response.topics[0].topic_id, id);
  EXPECT_EQ(response.topics[0].topic_authorized_operations, kTopicOperations);
  EXPECT_THAT(list_of(partition.isr_nodes), ElementsAre(1));
  EXPECT_THAT(list_of(*partition.eligible_leader_replicas), ElementsAre(2));
  EXPECT_THAT(list_of(*partition.last_known_elr), ElementsAre(1));
}

// --- ListPartitionReassignments

TEST(ListPartitionReassignments, lists_only_partitions_that_are_being_reassigned) {
  Handlers broker;
  broker.add_broker({.id = 2});
  broker.add_topic("still", 2);
  const TopicId id = broker.add_topic("moving", 3);
  const int32_t both[] = {1, 2};
  const int32_t two[] = {2};
  const int32_t one[] = {1};
  RecordList records;
  wire::PartitionChangeRecord change;
  change.partition_id = 1;
  change.topic_id = id;
  change.replicas = both;
  change.adding_replicas = two;
  change.removing_replicas = one;
  const Uuid unassigned[] = {kUnassignedDirectory, kUnassignedDirectory};
  change.directories = unassigned;
  records.add(change);
  broker.apply(records);

  using Request = wire::ListPartitionReassignmentsRequest;
  using Response = wire::ListPartitionReassignmentsResponse;
  broker.send(Request(), 0);
  auto response = broker.response<Response>();
  ASSERT_EQ(response.topics.size(), 1U);
  EXPECT_EQ(response.topics[0].name.view(), "moving");
  ASSERT_EQ(response.topics[0].partitions.size(), 1U);
  EXPECT_EQ(response.topics[0].partitions[0].partition_index, 1);
  EXPECT_THAT(list_of(response.topics[0].partitions[0].replicas), ElementsAre(1, 2));
  EXPECT_THAT(list_of(response.topics[0].partitions[0].adding_replicas), ElementsAre(2));
  EXPECT_THAT(list_of(response.topics[0].partitions[0].removing_replicas), ElementsAre(1));

  const int32_t indexes[] = {1, 0, 1, 7, -1};
  const Request::Topic topics[] = {{"moving", indexes}, {"still", indexes}, {"unknown", indexes}};
  Request request;
  request.topics = topics;
  broker.send(request, 0);
  response = broker.response<Response>();
  ASSERT_EQ(response.topics.size(), 1U);
  EXPECT_EQ(response.topics[0].partitions.size(), 1U);
}

}  // namespace
}  // namespace ottla::cluster_test
