// Metadata creates topics that a client asks for and that do not exist.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/api/handler_testing.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/19_create_topics.h"

namespace ottla::metadata_creation_test {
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

TEST(MetadataCreation, creates_a_missing_topic_and_then_responds) {
  Handlers broker;
  EXPECT_TRUE(broker.settings.set("num.partitions", "3", ConfigSource::static_broker).ok());
  Names names({"new"});
  broker.send(names.request, 12);
  EXPECT_FALSE(broker.has_response());
  ASSERT_EQ(broker.controller.requests.size(), 1U);
  EXPECT_EQ(broker.forwarded().api_key, 19);
  wire::Arena arena;
  wire::CreateTopicsRequest creation;
  ASSERT_TRUE(wire::decode(broker.forwarded().body, broker.forwarded().api_version, arena, creation).ok());
  ASSERT_EQ(creation.topics.size(), 1U);
  EXPECT_EQ(creation.topics[0].name.view(), "new");
  EXPECT_EQ(creation.topics[0].num_partitions, 3);
  EXPECT_EQ(creation.topics[0].replication_factor, -1) << "the controller knows the default";
  EXPECT_FALSE(creation.validate_only);

  broker.add_topic("new", 3);
  wire::CreateTopicsResponse::Topic made;
  made.name = "new";
  wire::CreateTopicsResponse created;
  created.topics = std::span(&made, 1);
  broker.controller_responds(created, 7);
  ASSERT_TRUE(broker.has_response());
  const auto response = broker.response<Response>();
  EXPECT_EQ(response.topics[0].error_code, 0);
  EXPECT_EQ(response.topics[0].partitions.size(), 3U);
  EXPECT_EQ(response.topics[0].partitions[0].leader_id, 1);
}

TEST(MetadataCreation, leaves_to_the_controller_what_the_broker_does_not_set) {
  Handlers broker;
  EXPECT_TRUE(broker.settings.set("default.replication.factor", "2", ConfigSource::static_broker).ok());
  broker.send(Names({"new"}).request, 12);
  wire::Arena arena;
  wire::CreateTopicsRequest creation;
  ASSERT_TRUE(wire::decode(broker.forwarded().body, broker.forwarded().api_version, arena, creation).ok());
  EXPECT_EQ(creation.topics[0].num_partitions, -1);
  EXPECT_EQ(creation.topics[0].replication_factor, 2);
}

TEST(MetadataCreation, passes_on_the_controllers_error_for_a_topic) {
  Handlers broker;
  broker.send(Names({"a.b", "made"}).request, 12);
  wire::CreateTopicsResponse::Topic topics[2];
  topics[0].name = "a.b";
  topics[0].error_code = code(ErrorCode::invalid_topic_exception);
  topics[1].name = "made";
  topics[1].error_code = code(ErrorCode::topic_already_exists);  // another client created it a moment ago
  wire::CreateTopicsResponse created;
  created.topics = topics;
  broker.controller_responds(created, 7);
  const auto response = broker.response<Response>();
  EXPECT_EQ(response.topics[0].error_code, code(ErrorCode::invalid_topic_exception));
  EXPECT_EQ(response.topics[1].error_code, code(ErrorCode::leader_not_available));
}

TEST(MetadataCreation, responds_without_the_topic_when_the_controller_fails) {
  Handlers broker;
  broker.send(Names({"new"}).request, 12);
  broker.pass(Duration::from_s(4));
  EXPECT_FALSE(broker.has_response());
  broker.pass(Duration::from_s(1));
  EXPECT_EQ(broker.response<Response>().topics[0].error_code, code(ErrorCode::unknown_topic_or_partition));

  broker.send(Names({"new"}).request, 12);
  broker.controller.requests.pop_front();  // its client has been answered already
  ControllerResponse refusal;
  refusal.error = ErrorCode::not_controller;
  broker.controller_responds(refusal);
  EXPECT_EQ(broker.response<Response>().topics[0].error_code, code(ErrorCode::unknown_topic_or_partition));
}

TEST(MetadataCreation, creates_a_topic_only_if_client_and_broker_allow_it) {
  Handlers broker;
  Names names({"new"});
  names.request.allow_auto_topic_creation = false;
  broker.send(names.request, 12);
  EXPECT_EQ(broker.response<Response>().topics[0].error_code, code(ErrorCode::unknown_topic_or_partition));
  names.request.allow_auto_topic_creation = true;
  EXPECT_TRUE(broker.settings.set("auto.create.topics.enable", "false", ConfigSource::static_broker).ok());
  broker.send(names.request, 12);
  EXPECT_EQ(broker.response<Response>().topics[0].error_code, code(ErrorCode::unknown_topic_or_partition));
  EXPECT_TRUE(broker.controller.requests.empty());
}

TEST(MetadataCreation, creates_neither_invalid_nor_internal_topics) {
  Handlers broker;
  broker.send(Names({"a/b", "", "__consumer_offsets", "__transaction_state"}).request, 12);
  EXPECT_TRUE(broker.controller.requests.empty());
  const auto response = broker.response<Response>();
  EXPECT_EQ(response.topics[0].error_code, code(ErrorCode::invalid_topic_exception));
  EXPECT_EQ(response.topics[1].error_code, code(ErrorCode::invalid_topic_exception));
  EXPECT_EQ(response.topics[2].error_code, code(ErrorCode::unknown_topic_or_partition));
  EXPECT_TRUE(response.topics[2].is_internal);
}

TEST(MetadataCreation, creates_a_bounded_number_of_topics_for_one_request) {
  Handlers broker;
  std::vector<std::string> names(1500);
  std::vector<Request::Topic> topics;
  for (size_t i = 0; i < names.size(); ++i) {
    names[i] = "t" + std::to_string(i);
    topics.push_back({Uuid::zero(), wire::String(std::string_view(names[i]))});
  }
  Request request;
  request.topics = topics;
  broker.send(request, 12);
  wire::Arena arena;
  wire::CreateTopicsRequest creation;
  ASSERT_TRUE(wire::decode(broker.forwarded().body, broker.forwarded().api_version, arena, creation).ok());
  EXPECT_EQ(creation.topics.size(), 1000U);
  broker.pass(Duration::from_s(5));
  EXPECT_EQ(broker.response<Response>().topics.size(), 1500U);
}

}  // namespace
}  // namespace ottla::metadata_creation_test
