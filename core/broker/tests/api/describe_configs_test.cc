// DescribeConfigs and ListConfigResources: which value holds, and where it was set.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/api/handler_testing.h"
#include "core/protocol/wire/messages/32_describe_configs.h"
#include "core/protocol/wire/messages/74_list_config_resources.h"

namespace ottla::describe_configs_test {
namespace {

using Request = wire::DescribeConfigsRequest;
using Response = wire::DescribeConfigsResponse;

constexpr int8_t kTopic = 2;
constexpr int8_t kBroker = 4;
constexpr int8_t kGroup = 32;
constexpr int8_t kClientMetrics = 16;

class Describe {
 public:
  explicit Describe(Handlers& broker) : broker_(broker) {}

  const Response::Resource& operator()(int8_t type, const char* name, std::vector<wire::String> keys = {},
                                       wire::Version version = 4) {
    Request::Resource resource;
    resource.resource_type = type;
    resource.resource_name = name;
    resource.configuration_keys = keys.empty() ? wire::Nullable<wire::Array<wire::String>>() : keys;
    Request request;
    request.resources = std::span(&resource, 1);
    request.include_synonyms = synonyms;
    request.include_documentation = documentation;
    broker_.send(request, version);
    response_ = broker_.response<Response>();
    return response_.results[0];
  }
  bool synonyms = false;
  bool documentation = false;

 private:
  Handlers& broker_;
  Response response_;
};

const Response::Config* find(const Response::Resource& resource, std::string_view name) {
  for (const Response::Config& config : resource.configs) {
    if (config.name.view() == name) return &config;
  }
  return nullptr;
}

// A setting with its source: "retention.ms=5 (1)".
std::string text_of(const Response::Config* config) {
  if (config == nullptr) return "none";
  const std::string value = config->value ? std::string(*config->value) : "null";
  return std::string(config->name) + "=" + value + " (" + std::to_string(config->config_source) + ")";
}

TEST(DescribeConfigs, takes_a_topics_values_from_the_topic_then_the_node_then_defaults) {
  Handlers broker;
  broker.add_topic("t", 1);
  broker.set_config(ConfigResource::Type::topic, "t", "retention.ms", "5000");
  EXPECT_TRUE(broker.settings.set("message.max.bytes", "2000", ConfigSource::static_broker).ok());
  Describe describe(broker);
  const auto& response = describe(kTopic, "t");
  EXPECT_EQ(response.error_code, 0);
  EXPECT_TRUE(response.error_message.is_null());
  EXPECT_EQ(text_of(find(response, "retention.ms")), "retention.ms=5000 (1)");
  EXPECT_EQ(text_of(find(response, "max.message.bytes")), "max.message.bytes=2000 (4)");
  EXPECT_EQ(text_of(find(response, "cleanup.policy")), "cleanup.policy=delete (5)");
  EXPECT_EQ(text_of(find(response, "ottla.durability")), "ottla.durability=persisted (5)");
  EXPECT_GT(response.configs.size(), 30U);
  const Response::Config& retention = *find(response, "retention.ms");
  EXPECT_FALSE(retention.read_only);
  EXPECT_FALSE(retention.is_sensitive);
  EXPECT_TRUE(retention.synonyms.empty());
  EXPECT_TRUE(retention.documentation.is_null());
  EXPECT_EQ(retention.config_type, 5);
}

TEST(DescribeConfigs, lists_every_place_where_a_value_was_set) {
  Handlers broker;
  broker.add_topic("t", 1);
  broker.set_config(ConfigResource::Type::topic, "t", "retention.ms", "5000");
  EXPECT_TRUE(broker.settings.set("log.retention.hours", "2", ConfigSource::static_broker).ok());
  Describe describe(broker);
  describe.synonyms = true;
  const Response::Config& retention = *find(describe(kTopic, "t"), "retention.ms");
  ASSERT_GE(retention.synonyms.size(), 2U);
  EXPECT_EQ(retention.synonyms[0].name.view(), "retention.ms");
  EXPECT_EQ(retention.synonyms[0].source, 1);
  EXPECT_EQ(retention.synonyms[1].name.view(), "log.retention.hours");
  EXPECT_EQ(retention.synonyms[1].value->view(), "2");
  EXPECT_EQ(retention.synonyms[1].source, 4);
}

TEST(DescribeConfigs, lists_only_the_requested_settings) {
  Handlers broker;
  broker.add_topic("t", 1);
  Describe describe(broker);
  describe.documentation = true;
  const auto& response = describe(kTopic, "t", {"segment.bytes", "no.such.setting", "retention.ms"});
  ASSERT_EQ(response.configs.size(), 2U);
  EXPECT_NE(find(response, "segment.bytes"), nullptr);
  EXPECT_THAT(std::string(*find(response, "retention.ms")->documentation), testing::HasSubstr("Age"));
  EXPECT_EQ(describe(kTopic, "t", {"no.such.setting"}).configs.size(), 0U);
}

TEST(DescribeConfigs, marks_defaults_in_the_oldest_version) {
  Handlers broker;
  broker.add_topic("t", 1);
  broker.set_config(ConfigResource::Type::topic, "t", "retention.ms", "5000");
  Describe describe(broker);
  const auto& response = describe(kTopic, "t", {}, 0);
  EXPECT_FALSE(find(response, "retention.ms")->is_default);
  EXPECT_TRUE(find(response, "cleanup.policy")->is_default);
}

TEST(DescribeConfigs, reports_missing_and_invalid_topics) {
  Handlers broker;
  Describe describe(broker);
  EXPECT_EQ(describe(kTopic, "t").error_code, static_cast<int16_t>(ErrorCode::unknown_topic_or_partition));
  EXPECT_EQ(describe(kTopic, "a/b").error_code, static_cast<int16_t>(ErrorCode::invalid_topic_exception));
}

TEST(DescribeConfigs, describes_only_this_broker) {
  Handlers broker;
  EXPECT_TRUE(broker.settings.set("num.partitions", "7", ConfigSource::static_broker).ok());
  EXPECT_TRUE(broker.settings.set("message.max.bytes", "3000", ConfigSource::dynamic_broker).ok());
  Describe describe(broker);
  const auto& response = describe(kBroker, "1");
  EXPECT_EQ(response.error_code, 0);
  EXPECT_EQ(text_of(find(response, "num.partitions")), "num.partitions=7 (4)");
  EXPECT_EQ(text_of(find(response, "message.max.bytes")), "message.max.bytes=3000 (2)");
  EXPECT_TRUE(find(response, "node.id")->read_only);
  EXPECT_FALSE(find(response, "message.max.bytes")->read_only);
  for (const char* other : {"2", "x", "1 ", "99999999999"}) {
    EXPECT_EQ(describe(kBroker, other).error_code, static_cast<int16_t>(ErrorCode::invalid_request)) << other;
  }
}

TEST(DescribeConfigs, hides_sensitive_values) {
  Handlers broker;
  Describe describe(broker);
  describe.synonyms = true;
  const auto& response = describe(kBroker, "1");
  size_t sensitive = 0;
  for (const Response::Config& config : response.configs) {
    if (!config.is_sensitive) continue;
    ++sensitive;
    EXPECT_TRUE(config.value.is_null()) << config.name.view();
    EXPECT_EQ(config.config_type, 9);
    for (const auto& synonym : config.synonyms) EXPECT_TRUE(synonym.value.is_null());
  }
  EXPECT_GT(sensitive, 0U);
}

TEST(DescribeConfigs, lists_settings_of_all_brokers_under_the_empty_name) {
  Handlers broker;
  Describe describe(broker);
  EXPECT_TRUE(describe(kBroker, "").configs.empty());
  broker.set_config(ConfigResource::Type::broker, "", "message.max.bytes", "4000");
  describe.synonyms = true;
  const auto& response = describe(kBroker, "");
  ASSERT_EQ(response.configs.size(), 1U);
  EXPECT_EQ(text_of(&response.configs[0]), "message.max.bytes=4000 (3)");
  ASSERT_EQ(response.configs[0].synonyms.size(), 1U);
  EXPECT_EQ(response.configs[0].synonyms[0].value->view(), "4000");
}

TEST(DescribeConfigs, lists_the_settings_of_listeners_and_hides_their_secrets) {
  constexpr const char* kThreads = "listener.name.ssl.num.network.threads";
  constexpr const char* kPassword = "listener.name.ssl.ssl.key.password";
  Handlers broker;
  EXPECT_TRUE(broker.settings.set(kThreads, "2", ConfigSource::static_broker).ok());
  EXPECT_TRUE(broker.settings.set(kThreads, "0", ConfigSource::dynamic_broker).ok());
  EXPECT_TRUE(broker.settings.set(kPassword, "hunter", ConfigSource::static_broker).ok());
  Describe describe(broker);
  describe.synonyms = true;

  const auto& all = describe(kBroker, "1");
  EXPECT_EQ(text_of(find(all, "num.network.threads")), "num.network.threads=3 (5)");
  ASSERT_EQ(text_of(find(all, kThreads)), std::string(kThreads) + "=0 (2)");
  std::vector<std::string> values;
  for (const auto& synonym : find(all, kThreads)->synonyms) values.emplace_back(synonym.value->view());
  EXPECT_THAT(values, testing::ElementsAre("0", "2", "3"));
  ASSERT_EQ(text_of(find(all, kPassword)), std::string(kPassword) + "=null (4)");
  EXPECT_TRUE(find(all, kPassword)->is_sensitive);
  for (const auto& synonym : find(all, kPassword)->synonyms) EXPECT_TRUE(synonym.value.is_null());

  const auto& one = describe(kBroker, "1", {kThreads});
  ASSERT_EQ(one.configs.size(), 1U);
  EXPECT_EQ(one.configs[0].name.view(), kThreads);

  broker.set_config(ConfigResource::Type::broker, "", kThreads, "1");
  EXPECT_EQ(text_of(find(describe(kBroker, ""), kThreads)), std::string(kThreads) + "=1 (3)");
}

TEST(DescribeConfigs, describes_groups_and_client_metrics) {
  Handlers broker;
  broker.set_config(ConfigResource::Type::group, "g", "consumer.session.timeout.ms", "50000");
  broker.set_config(ConfigResource::Type::client_metrics, "m", "interval.ms", "1000");
  Describe describe(broker);
  EXPECT_EQ(text_of(find(describe(kGroup, "g"), "consumer.session.timeout.ms")),
            "consumer.session.timeout.ms=50000 (8)");
  EXPECT_EQ(text_of(find(describe(kGroup, "other"), "consumer.session.timeout.ms")),
            "consumer.session.timeout.ms=45000 (5)");
  EXPECT_EQ(describe(kGroup, "").error_code, static_cast<int16_t>(ErrorCode::invalid_request));
  EXPECT_EQ(text_of(find(describe(kClientMetrics, "m"), "interval.ms")), "interval.ms=1000 (7)");
  EXPECT_EQ(text_of(find(describe(kClientMetrics, "other"), "interval.ms")), "interval.ms=300000 (5)");
  EXPECT_EQ(describe(kClientMetrics, "").error_code, static_cast<int16_t>(ErrorCode::invalid_request));
}

// kafka-reassign-partitions takes a throttle that is listed for one that is set.
TEST(DescribeConfigs, lists_a_replication_throttle_only_where_it_is_set) {
  Handlers broker;
  EXPECT_TRUE(broker.settings.set("leader.replication.throttled.rate", "7", ConfigSource::dynamic_broker).ok());
  Describe describe(broker);
  EXPECT_NE(find(describe(kBroker, "1"), "leader.replication.throttled.rate"), nullptr);
  EXPECT_EQ(find(describe(kBroker, "1"), "follower.replication.throttled.rate"), nullptr);
}

TEST(DescribeConfigs, names_the_default_of_a_group_after_the_nodes_setting) {
  Handlers broker;
  Describe describe(broker);
  describe.synonyms = true;
  const Response::Config& timeout = *find(describe(kGroup, "g"), "consumer.session.timeout.ms");
  ASSERT_EQ(timeout.synonyms.size(), 1U);
  EXPECT_EQ(timeout.synonyms[0].name.view(), "group.consumer.session.timeout.ms");
}

TEST(DescribeConfigs, refuses_unknown_types) {
  Handlers broker;
  Describe describe(broker);
  for (const int type : {0, 3, -1, 127}) {
    EXPECT_EQ(describe(static_cast<int8_t>(type), "1").error_code, static_cast<int16_t>(ErrorCode::invalid_request));
  }
}

TEST(DescribeConfigs, describes_each_resource_once_and_not_too_many) {
  Handlers broker;
  broker.add_topic("t", 1);
  std::vector<std::string> names(20'100);
  const std::vector<wire::String> one_key = {"interval.ms"};
  std::vector<Request::Resource> resources;
  for (size_t i = 0; i < names.size(); ++i) {
    names[i] = i < 50 ? "t" : "g" + std::to_string(i);
    Request::Resource resource;
    resource.resource_type = i < 50 ? kTopic : kClientMetrics;
    resource.resource_name = std::string_view(names[i]);
    resource.configuration_keys = one_key;
    resources.push_back(resource);
  }
  Request request;
  request.resources = resources;
  broker.send(request, 4);
  const auto response = broker.response<Response>();
  ASSERT_EQ(response.results.size(), 20'051U);
  EXPECT_EQ(response.results[0].error_code, 0);
  EXPECT_EQ(response.results[19'999].error_code, 0);
  EXPECT_EQ(response.results[20'000].error_code, static_cast<int16_t>(ErrorCode::invalid_request));
}

// --- ListConfigResources

std::vector<std::string> listed(Handlers& broker, std::vector<int8_t> types, wire::Version version) {
  wire::ListConfigResourcesRequest request;
  request.resource_types = types;
  broker.send(request, version);
  const auto response = broker.response<wire::ListConfigResourcesResponse>();
  std::vector<std::string> names;
  if (response.error_code != 0) names.emplace_back(error_name(error_from_wire(response.error_code)));
  for (const auto& resource : response.config_resources) {
    names.push_back(std::to_string(resource.resource_type) + ":" + std::string(resource.resource_name));
  }
  return names;
}

TEST(ListConfigResources, lists_resources_with_settings) {
  using testing::ElementsAre;
  Handlers broker;
  broker.add_broker({.id = 2, .fenced = true});
  broker.add_topic("t", 1);
  broker.set_config(ConfigResource::Type::group, "g", "consumer.session.timeout.ms", "50000");
  broker.set_config(ConfigResource::Type::client_metrics, "m", "interval.ms", "1000");
  EXPECT_THAT(listed(broker, {}, 1), ElementsAre("2:t", "4:1", "8:1", "16:m", "32:g"));
  EXPECT_THAT(listed(broker, {}, 0), ElementsAre("16:m"));
  EXPECT_THAT(listed(broker, {32, 2, 32}, 1), ElementsAre("2:t", "32:g"));
  EXPECT_THAT(listed(broker, {8}, 1), ElementsAre("8:1"));
  for (const int8_t type : {int8_t{3}, int8_t{0}, int8_t{-1}, int8_t{64}, int8_t{127}}) {
    EXPECT_THAT(listed(broker, {2, type}, 1), ElementsAre("UNSUPPORTED_VERSION")) << int{type};
  }
}

}  // namespace
}  // namespace ottla::describe_configs_test
