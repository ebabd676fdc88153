// Metadata: the brokers and topics that a client receives.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/api/cluster_view.h"
#include "core/broker/control/control_module.h"
#include "core/broker/tests/api/handler_testing.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/18_api_versions.h"
#include "core/protocol/wire/records/metadata_topics.h"

namespace ottla::metadata_test {
namespace {

using testing::ElementsAre;
using Request = wire::MetadataRequest;
using Response = wire::MetadataResponse;

constexpr auto code = [](ErrorCode error) { return static_cast<int16_t>(error); };

// A request for topics by name.
struct Names {
  explicit Names(std::initializer_list<const char*> names) {
    for (const char* name : names) topics.push_back({Uuid::zero(), wire::String(name)});
    request.topics = topics;
  }
  std::vector<Request::Topic> topics;
  Request request;
};

std::vector<std::string> names_of(const Response& response) {
  std::vector<std::string> names;
  for (const Response::Topic& topic : response.topics) names.emplace_back(topic.name.or_empty().view());
  return names;
}

TEST(Metadata, lists_all_topics_for_null_and_in_version_0_for_an_empty_list) {
  Handlers broker;
  broker.add_topic("b", 1);
  broker.add_topic("a", 2);
  Request all;
  all.topics = wire::null;
  broker.send(all, 12);
  EXPECT_THAT(names_of(broker.response<Response>()), ElementsAre("a", "b"));
  broker.send(Request(), 0);
  EXPECT_THAT(names_of(broker.response<Response>()), ElementsAre("a", "b"));
  broker.send(Request(), 1);  // no topics, only the brokers
  EXPECT_THAT(names_of(broker.response<Response>()), ElementsAre());
  EXPECT_EQ(broker.response<Response>().brokers.size(), 1U);
}

// Its null array is four bytes long instead of one, in every version with compact arrays. The rest is read as Kafka
// reads it.
TEST(Metadata, understands_librdkafkas_request_for_all_topics) {
  Handlers broker;
  broker.add_topic("t", 1);
  for (const wire::Version version : {wire::Version{11}, wire::Version{13}}) {
    broker.send(3, version, BytesView::of(std::string_view("\0\0\0\0\1\0\0", 7)));
    ASSERT_TRUE(broker.has_response());
    EXPECT_THAT(names_of(broker.response<Response>()), ElementsAre("t"));
  }
}

TEST(Metadata, a_large_response_is_built_over_several_turns_and_then_comes_from_the_cache) {
  Handlers broker;
  broker.add_broker({.id = 2});
  std::vector<std::string> names;
  for (int number = 100; number < 230; ++number) {
    broker.add_topic(names.emplace_back("t" + std::to_string(number)), number % 20 == 0 ? 400 : 1, {2, 1});
  }
  const TurnBudget& budget = broker.services.control->metadata_cache.budget = TurnBudget(150);
  Request all;
  for (wire::Version version = 0; version <= Response::kApi.versions.last; ++version) {
    SCOPED_TRACE(version);
    if (version > 0) all.topics = wire::null;
    for (const bool is_cached : {false, true}) {
      broker.send(all, version);
      EXPECT_EQ(broker.has_response(), is_cached);
      for (; !broker.has_response(); broker.pass(Duration::from_ms(1))) ASSERT_LE(budget.spent(), 260);
      const auto response = broker.response<Response>();
      ASSERT_EQ(names_of(response), names);
      EXPECT_EQ(response.brokers.size(), 2U);
      EXPECT_EQ(response.topics[120].partitions.size(), 400U);
      EXPECT_EQ(response.topics[120].partitions[399].partition_index, 399);
    }
  }
}

TEST(Metadata, a_cached_topic_follows_its_partitions_and_the_brokers) {
  Handlers broker;
  broker.add_broker({.id = 2});
  const TopicId id = broker.add_topic("t", 200, {2, 1});
  const auto leader = [&] {
    broker.send(Names({"t"}).request, 12);
    return broker.response<Response>().topics[0].partitions[7].leader_id;
  };
  EXPECT_EQ(leader(), 2);
  broker.services.control->node_liveness.link_closed(BrokerId(2), broker.services.now);
  broker.services.control->node_liveness.process_exited(
      BrokerId(2), broker.services.image->find_broker(BrokerId(2))->incarnation, broker.services.now);
  broker.pass(NodeLiveness::kDetectionMax);
  EXPECT_EQ(leader(), -1);
  wire::PartitionChangeRecord change;
  change.topic_id = id;
  change.partition_id = 7;
  change.leader = 1;
  RecordList records;
  records.add(change);
  broker.apply(records);
  EXPECT_EQ(leader(), 1);
}

TEST(Metadata, the_cache_keeps_within_its_size) {
  Handlers broker;
  for (const char* name : {"a", "b"}) broker.add_topic(name, 1);
  const MetadataImage& image = *broker.services.image;
  const Bytes bytes = Bytes::copy_of(BytesView::of("123456"));
  MetadataCache cache(10);
  for (const int16_t version : {int16_t{12}, int16_t{13}}) {
    auto& view = cache.view(version, ListenerId(0), image, broker.services.control->node_liveness, broker.services.now);
    for (const char* name : {"a", "b"}) cache.put(view, *image.find_topic(name), bytes);
    EXPECT_NE(view.find(*image.find_topic("a")), nullptr);
    EXPECT_EQ(cache.size(), 6U);
  }
}

TEST(Metadata, describes_partitions) {
  Handlers broker;
  broker.add_broker({.id = 2, .rack = "r2"});
  const TopicId id = broker.add_topic("t", 2, {2, 1});
  broker.send(Names({"t"}).request, 13);
  const auto response = broker.response<Response>();
  EXPECT_EQ(response.error_code, 0);
  EXPECT_EQ(response.cluster_id->view(), "a-cluster");
  EXPECT_EQ(response.controller_id, 1);
  ASSERT_EQ(response.brokers.size(), 2U);
  EXPECT_TRUE(response.brokers[0].rack.is_null());
  EXPECT_EQ(response.brokers[1].rack->view(), "r2");
  EXPECT_EQ(response.brokers[1].host.view(), "here");
  EXPECT_EQ(response.brokers[1].port, 9092);
  ASSERT_EQ(response.topics.size(), 1U);
  EXPECT_EQ(response.topics[0].topic_id, id);
  EXPECT_FALSE(response.topics[0].is_internal);
  EXPECT_EQ(response.topics[0].topic_authorized_operations, INT32_MIN);
  ASSERT_EQ(response.topics[0].partitions.size(), 2U);
  const auto& partition = response.topics[0].partitions[1];
  EXPECT_EQ(partition.partition_index, 1);
  EXPECT_EQ(partition.leader_id, 2);
  EXPECT_EQ(partition.leader_epoch, 0);
  EXPECT_THAT(list_of(partition.replica_nodes), ElementsAre(2, 1));
  EXPECT_THAT(list_of(partition.isr_nodes), ElementsAre(2, 1));
  EXPECT_TRUE(partition.offline_replicas.empty());
}

TEST(Metadata, lists_a_topic_once_that_is_named_twice) {
  Handlers broker;
  broker.add_topic("t", 1);
  broker.send(Names({"t", "u!", "t", "u!", "a!"}).request, 12);
  EXPECT_THAT(names_of(broker.response<Response>()), ElementsAre("t", "u!", "a!"));
}

TEST(Metadata, finds_topics_by_id) {
  Handlers broker;
  const TopicId id = broker.add_topic("t", 1);
  const TopicId unknown = Uuid::random(broker.entropy);
  const Request::Topic topics[] = {{unknown, wire::null}, {id, wire::null}, {Uuid::zero(), wire::String("ignored")}};
  Request request;
  request.topics = topics;
  broker.send(request, 12);
  const auto response = broker.response<Response>();
  ASSERT_EQ(response.topics.size(), 2U);
  EXPECT_EQ(response.topics[0].error_code, code(ErrorCode::unknown_topic_id));
  EXPECT_TRUE(response.topics[0].name.is_null());
  EXPECT_EQ(response.topics[0].topic_id, unknown);
  EXPECT_EQ(response.topics[1].name->view(), "t");
  EXPECT_EQ(response.topics[1].error_code, 0);
}

TEST(Metadata, refuses_ids_in_versions_that_may_not_use_them) {
  Handlers broker;
  const TopicId id = broker.add_topic("t", 1);
  for (const Request::Topic& topic :
       {Request::Topic{id, wire::String("t")}, Request::Topic{Uuid::zero(), wire::null}}) {
    Request request;
    request.topics = std::span(&topic, 1);
    broker.send(request, 11);
    const auto response = broker.response<Response>();
    ASSERT_EQ(response.topics.size(), 1U);
    EXPECT_EQ(response.topics[0].error_code, code(ErrorCode::invalid_request));
    EXPECT_TRUE(response.brokers.empty());
  }
}

TEST(Metadata, refuses_a_topic_without_name_and_id_alone) {
  Handlers broker;
  broker.add_topic("t", 1);
  const Request::Topic topics[] = {{Uuid::zero(), wire::null}, {Uuid::zero(), wire::String("t")}};
  Request request;
  request.topics = topics;
  broker.send(request, 12);
  const auto response = broker.response<Response>();
  ASSERT_EQ(response.topics.size(), 2U);
  EXPECT_EQ(response.topics[0].error_code, 0);
  EXPECT_EQ(response.topics[1].error_code, code(ErrorCode::invalid_request));
}

TEST(Metadata, lists_authorized_operations_on_request) {
  Handlers broker;
  broker.add_topic("t", 1);
  Names names({"t"});
  names.request.include_topic_authorized_operations = true;
  names.request.include_cluster_authorized_operations = true;
  broker.send(names.request, 10);
  EXPECT_EQ(broker.response<Response>().topics[0].topic_authorized_operations,
            0xdf8);  // the same as Kafka without an authorizer
  EXPECT_EQ(broker.response<Response>().cluster_authorized_operations, 0x1fa0);
  names.request.include_cluster_authorized_operations = false;
  broker.send(names.request, 11);  // from this version on only DescribeCluster has them
  EXPECT_EQ(broker.response<Response>().topics[0].topic_authorized_operations, kTopicOperations);
}

TEST(Metadata, gives_addresses_of_the_listener_that_the_client_uses) {
  Handlers broker;
  broker.listeners = {{"PLAINTEXT", "here", 9092}, {"OUTSIDE", "example.org", 19092}};
  broker.add_broker({.id = 1, .listeners = {{"PLAINTEXT", "here", 9092}, {"OUTSIDE", "example.org", 19092}}});
  broker.add_broker({.id = 2});  // lacks the client's listener
  broker.add_topic("t", 1, {2});
  broker.listener = ListenerId(1);
  broker.send(Names({"t"}).request, 6);
  auto response = broker.response<Response>();
  ASSERT_EQ(response.brokers.size(), 1U);
  EXPECT_EQ(response.brokers[0].host.view(), "example.org");
  EXPECT_EQ(response.brokers[0].port, 19092);
  EXPECT_EQ(response.topics[0].partitions[0].leader_id, -1);
  EXPECT_EQ(response.topics[0].partitions[0].error_code, code(ErrorCode::listener_not_found));
  EXPECT_THAT(list_of(response.topics[0].partitions[0].offline_replicas), ElementsAre(2));
  broker.send(Names({"t"}).request, 5);  // does not know that error
  EXPECT_EQ(broker.response<Response>().topics[0].partitions[0].error_code, code(ErrorCode::leader_not_available));
}

TEST(Metadata, names_no_leader_while_it_is_fenced) {
  Handlers broker;
  broker.add_broker({.id = 2, .fenced = true});
  broker.add_topic("t", 1, {2, 1});
  broker.send(Names({"t"}).request, 12);
  const auto response = broker.response<Response>();
  EXPECT_EQ(response.brokers.size(), 1U);
  EXPECT_EQ(response.topics[0].error_code, 0);
  EXPECT_EQ(response.topics[0].partitions[0].leader_id, -1);
  EXPECT_EQ(response.topics[0].partitions[0].error_code, code(ErrorCode::leader_not_available));
  EXPECT_THAT(list_of(response.topics[0].partitions[0].replica_nodes), ElementsAre(2, 1));
  EXPECT_THAT(list_of(response.topics[0].partitions[0].offline_replicas), ElementsAre(2));
}

TEST(Metadata, waits_for_the_new_leader_when_a_node_has_just_gone) {
  Handlers broker;
  broker.add_broker({.id = 2});
  const TopicId id = broker.add_topic("t", 1, {2, 1});
  broker.services.control->node_liveness.link_closed(BrokerId(2), broker.services.now);
  broker.send(Names({"t"}).request, 13);
  EXPECT_FALSE(broker.has_response());
  broker.add_topic("other", 1);
  EXPECT_FALSE(broker.has_response()) << "this is not what it waits for";

  RecordList records;
  wire::BrokerRegistrationChangeRecord fenced;
  fenced.broker_id = 2;
  fenced.broker_epoch = broker.services.image->find_broker(BrokerId(2))->epoch;
  fenced.fenced = 1;
  records.add(fenced);
  wire::PartitionChangeRecord elected;
  elected.partition_id = 0;
  elected.topic_id = id;
  elected.leader = 1;
  records.add(elected);
  broker.apply(records);
  const auto response = broker.response<Response>();
  EXPECT_EQ(response.topics[0].partitions[0].leader_id, 1);
  EXPECT_EQ(response.brokers.size(), 1U) << "Java's admin client would wait for the fenced node";
  for (const char* software : {"apache-kafka-java", "librdkafka", "ottla", "confluent-kafka-go"}) {
    wire::ApiVersionsRequest greeting;
    greeting.client_software_name = software;
    greeting.client_software_version = "1";
    broker.send(greeting, 3);
    broker.send(Names({"t"}).request, 13);
    const bool is_librdkafka = software[0] == 'l' || software[0] == 'c';
    EXPECT_EQ(broker.response<Response>().brokers.size(), is_librdkafka ? 2U : 1U)
        << software << ": librdkafka would lose the partition with its old leader";
  }
  broker.pass(NodeLiveness::kListedMax);
  broker.send(Names({"t"}).request, 13);
  EXPECT_EQ(broker.response<Response>().brokers.size(), 1U);
}

TEST(Metadata, waits_each_time_that_a_node_goes) {
  Handlers broker;
  broker.add_broker({.id = 2});
  broker.add_topic("t", 1, {2});
  NodeLiveness& lost = broker.services.control->node_liveness;
  for (int time = 0; time < 2; ++time) {
    lost.link_closed(BrokerId(2), broker.services.now);
    broker.send(Names({"t"}).request, 13);
    EXPECT_FALSE(broker.has_response()) << time;
    broker.pass(NodeLiveness::kDetectionMax);
    EXPECT_TRUE(broker.has_response());
    lost.reconnected(BrokerId(2));
    lost.process_exited(BrokerId(2), Uuid::random(broker.entropy),
                        broker.services.now);  // another one has taken its place
    broker.send(Names({"t"}).request, 13);
    EXPECT_EQ(broker.response<Response>().topics[0].partitions[0].leader_id, 2);
  }
}

TEST(Metadata, waits_for_a_new_leader_although_the_node_has_restarted_at_once) {
  Handlers broker;
  broker.add_broker({.id = 2});
  broker.add_topic("t", 1, {2});
  NodeLiveness& lost = broker.services.control->node_liveness;
  lost.link_closed(BrokerId(2), broker.services.now);
  lost.reconnected(BrokerId(2));
  lost.process_exited(BrokerId(2), broker.services.image->find_broker(BrokerId(2))->incarnation, broker.services.now);
  broker.send(Names({"t"}).request, 13);
  EXPECT_FALSE(broker.has_response()) << "librdkafka would ask for the leader only at its next refresh";
  broker.pass(NodeLiveness::kDetectionMax);
  EXPECT_EQ(broker.response<Response>().topics[0].partitions[0].leader_id, -1);
}

TEST(Metadata, names_a_leader_again_that_has_refused_a_link_and_is_not_fenced) {
  Handlers broker;
  broker.add_broker({.id = 2});
  broker.add_topic("t", 1, {2});
  broker.services.control->node_liveness.process_exited(
      BrokerId(2), broker.services.image->find_broker(BrokerId(2))->incarnation, broker.services.now);
  broker.pass(NodeLiveness::kFencingMax);
  broker.send(Names({"t"}).request, 13);
  EXPECT_EQ(broker.response<Response>().topics[0].partitions[0].leader_id, 2) << "it counts as dead for good";
}

TEST(Metadata, waits_only_a_moment_for_a_new_leader) {
  Handlers broker;
  broker.add_broker({.id = 2});
  broker.add_topic("t", 1, {2});
  broker.services.control->node_liveness.link_closed(BrokerId(2), broker.services.now);
  broker.services.control->node_liveness.process_exited(
      BrokerId(2), broker.services.image->find_broker(BrokerId(2))->incarnation, broker.services.now);
  broker.send(Names({"t"}).request, 13);
  EXPECT_FALSE(broker.has_response());
  broker.pass(NodeLiveness::kDetectionMax);
  EXPECT_EQ(broker.response<Response>().topics[0].partitions[0].leader_id, -1);
  broker.send(Names({"t"}).request, 13);
  EXPECT_TRUE(broker.has_response());
}

TEST(Metadata, lists_a_replica_in_a_lost_directory_as_offline) {
  Handlers broker;
  const Uuid good = Uuid::random(broker.entropy);
  broker.add_broker({.id = 1, .directories = {good}});
  const TopicId id = broker.add_topic("t", 3);
  const std::pair<Uuid, bool> cases[] = {{good, false}, {Uuid::random(broker.entropy), true}, {kLostDirectory, true}};
  for (int32_t i = 0; i < 3; ++i) {
    RecordList records;
    wire::PartitionChangeRecord record;
    record.partition_id = i;
    record.topic_id = id;
    record.directories = std::span(&cases[i].first, 1);
    records.add(record);
    broker.apply(records);
  }
  broker.send(Names({"t"}).request, 12);
  const auto response = broker.response<Response>();
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(!response.topics[0].partitions[i].offline_replicas.empty(), cases[i].second) << i;
  }
}

TEST(Metadata, leaves_out_unreachable_replicas_in_the_oldest_version) {
  Handlers broker;
  broker.add_broker({.id = 2, .fenced = true});
  broker.add_topic("t", 1, {1, 2});
  broker.send(Names({"t"}).request, 0);
  const auto& partition = broker.response<Response>().topics[0].partitions[0];
  EXPECT_EQ(partition.error_code, code(ErrorCode::replica_not_available));
  EXPECT_EQ(partition.leader_id, 1);
  EXPECT_THAT(list_of(partition.replica_nodes), ElementsAre(1));
  EXPECT_THAT(list_of(partition.isr_nodes), ElementsAre(1));
}

TEST(Metadata, names_a_reachable_broker_as_the_controller) {
  Handlers broker(BrokerId(3));
  broker.add_broker({.id = 2});
  broker.add_broker({.id = 1, .fenced = true});
  broker.send(Request(), 12);
  EXPECT_EQ(broker.response<Response>().controller_id, 3);
  broker.add_broker({.id = 3, .fenced = true});
  broker.send(Request(), 12);
  EXPECT_EQ(broker.response<Response>().controller_id, 2);
  broker.add_broker({.id = 2, .fenced = true});
  broker.send(Request(), 12);
  EXPECT_EQ(broker.response<Response>().controller_id, -1);
}

}  // namespace
}  // namespace ottla::metadata_test
