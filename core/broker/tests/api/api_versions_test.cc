// ApiVersions: the list of APIs, and the special rules that let old and new clients begin.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/api/handler_testing.h"
#include "core/protocol/wire/messages/18_api_versions.h"

namespace ottla::api_versions_test {
namespace {

using Request = wire::ApiVersionsRequest;
using Response = wire::ApiVersionsResponse;

Request from_a_client() {
  Request request;
  request.client_software_name = "a-client";
  request.client_software_version = "1.2.3";
  return request;
}

TEST(ApiVersions, lists_exactly_the_served_apis) {
  Handlers broker;
  for (wire::Version version = 0; version <= 5; ++version) {
    broker.send(from_a_client(), version);
    const auto response = broker.response<Response>();
    EXPECT_EQ(response.error_code, 0);
    std::vector<int16_t> keys;
    for (const auto& api : response.api_keys) {
      keys.push_back(api.api_key);
      ASSERT_NE(find_supported_api(api.api_key), nullptr) << api.api_key;
      EXPECT_EQ(api.max_version, find_supported_api(api.api_key)->api().advertised().last);
    }
    EXPECT_TRUE(std::is_sorted(keys.begin(), keys.end()));
    EXPECT_THAT(keys, testing::IsSupersetOf({3, 10, 18, 19, 20, 32, 60}));
    EXPECT_THAT(keys, testing::Not(testing::Contains(testing::AnyOf(71, 72))));  // telemetry is not wanted
    EXPECT_EQ(keys.size() + 11, supported_apis().size());                        // Our own nine are left out, too.
  }
}

TEST(ApiVersions, lists_what_controllers_have_at_their_listener) {
  Handlers broker;
  broker.listeners.push_back({"CONTROLLER", "here", 9093, true});
  broker.listener = ListenerId(1);
  broker.send(from_a_client(), 3);
  std::vector<int16_t> keys;
  for (const auto& api : broker.response<Response>().api_keys) keys.push_back(api.api_key);
  EXPECT_THAT(keys, testing::IsSupersetOf({18, 45, 55, 57, 60, 80, 81}));
  EXPECT_THAT(keys, testing::Not(testing::Contains(testing::AnyOf(0, 3, 8, 11))));
}

TEST(ApiVersions, responds_to_an_unknown_version_in_version_0) {
  Handlers broker;
  broker.send(18, 6, BytesView::of("whatever a newer client may say"));
  const auto response = broker.response<Response>();
  EXPECT_EQ(response.error_code, static_cast<int16_t>(ErrorCode::unsupported_version));
  ASSERT_EQ(response.api_keys.size(), 1U);
  EXPECT_EQ(response.api_keys[0].api_key, 18);
  EXPECT_EQ(response.api_keys[0].min_version, 0);
  EXPECT_EQ(response.api_keys[0].max_version, 5);
  broker.send(18, -3, {});
  EXPECT_EQ(broker.response<Response>().api_keys.size(), 1U);
}

TEST(ApiVersions, refuses_malformed_software_names) {
  Handlers broker;
  for (const char* good : {"a", "librdkafka", "apache-kafka-java", "0.1", "a--.b"}) {
    Request request = from_a_client();
    request.client_software_name = good;
    request.client_software_version = good;
    broker.send(request, 3);
    EXPECT_EQ(broker.response<Response>().error_code, 0) << good;
  }
  for (const char* bad : {"", "-a", "a-", ".a", "a.", "a b", "\xc3\xbc", "a_b"}) {
    for (const bool in_name : {true, false}) {
      Request request = from_a_client();
      (in_name ? request.client_software_name : request.client_software_version) = bad;
      broker.send(request, 3);
      EXPECT_EQ(broker.response<Response>().error_code, static_cast<int16_t>(ErrorCode::invalid_request)) << bad;
      EXPECT_TRUE(broker.response<Response>().api_keys.empty());
      broker.send(request, 2);  // this version has no software name
      EXPECT_EQ(broker.response<Response>().error_code, 0);
    }
  }
}

TEST(ApiVersions, sends_clients_of_another_cluster_or_node_back_to_bootstrap) {
  Handlers broker;
  const auto error_for = [&](wire::Nullable<wire::String> cluster, int32_t node) {
    Request request = from_a_client();
    request.cluster_id = cluster;
    request.node_id = node;
    broker.send(request, 5);
    return static_cast<ErrorCode>(broker.response<Response>().error_code);
  };
  EXPECT_EQ(error_for("a-cluster", 1), ErrorCode::none);
  EXPECT_EQ(error_for(wire::null, -1), ErrorCode::none);
  EXPECT_EQ(error_for("another", 1), ErrorCode::rebootstrap_required);
  EXPECT_EQ(error_for("a-cluster", 2), ErrorCode::rebootstrap_required);
  EXPECT_EQ(error_for("a-cluster", -1), ErrorCode::rebootstrap_required);
  EXPECT_EQ(error_for(wire::null, 2), ErrorCode::none);
}

TEST(ApiVersions, lists_features_with_the_end_of_the_metadata) {
  Handlers broker;
  broker.send(from_a_client(), 4);
  auto response = broker.response<Response>();
  ASSERT_EQ(response.finalized_features.size(), 1U);
  EXPECT_EQ(response.finalized_features[0].name.view(), "metadata.version");
  EXPECT_EQ(response.finalized_features[0].max_version_level, 30);
  ASSERT_EQ(response.supported_features.size(), 6U);
  EXPECT_EQ(response.supported_features[0].max_version, 30);
  EXPECT_EQ(response.supported_features[1].name.view(), "group.version");
  EXPECT_EQ(response.supported_features[1].max_version, 1);
  EXPECT_EQ(response.supported_features[2].name.view(), "transaction.version");
  EXPECT_EQ(response.supported_features[2].max_version, 2);
  EXPECT_EQ(response.supported_features[3].name.view(), "ottla.version");
  EXPECT_FALSE(response.zk_migration_ready);
  const int64_t before = response.finalized_features_epoch;
  EXPECT_EQ(before, broker.services.image->end().value() - 1);
  broker.add_topic("t", 1);
  broker.send(from_a_client(), 4);
  EXPECT_GT(broker.response<Response>().finalized_features_epoch, before);
}

}  // namespace
}  // namespace ottla::api_versions_test
