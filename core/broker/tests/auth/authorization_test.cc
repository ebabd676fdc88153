// With an authorizer, the super user creates ACLs, and alice tries what they allow.
#include "core/broker/api/request_authorizer.h"

#include <gtest/gtest.h>

#include "core/access/credentials.h"
#include "core/broker/tests/broker_testing.h"
#include "core/coordinators/group/state/wire_values.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/08_offset_commit.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/20_delete_topics.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/protocol/wire/messages/27_write_txn_markers.h"
#include "core/protocol/wire/messages/29_describe_acls.h"
#include "core/protocol/wire/messages/30_create_acls.h"
#include "core/protocol/wire/messages/31_delete_acls.h"
#include "core/protocol/wire/messages/49_alter_client_quotas.h"
#include "core/protocol/wire/messages/51_alter_user_scram_credentials.h"
#include "core/protocol/wire/messages/76_share_group_heartbeat.h"
#include "core/protocol/wire/messages/77_share_group_describe.h"
#include "core/protocol/wire/messages/90_describe_share_group_offsets.h"
#include "core/protocol/wire/messages/91_alter_share_group_offsets.h"
#include "core/sim/seeded_entropy.h"

namespace ottla::authorization_test {
namespace {

using enum AclOperation;

const BrokerHost::Settings kWithAuthorizer = {
    {"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}, {"super.users", "User:root"}};

class AuthorizationTest : public testing::Test {
 protected:
  AuthorizationTest() { create_topic(root, "orders"); }

  ErrorCode create_topic(ConnectionId client, std::string_view name) {
    wire::CreateTopicsRequest::Topic topic;
    topic.name = name;
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    wire::CreateTopicsRequest request;
    request.topics = std::span(&topic, 1);
    request.timeout_ms = 1000;
    return code(host.call<wire::CreateTopicsResponse>(client, request, 7).topics[0].error_code);
  }
  void allow(AclOperation operation, std::string_view name, ResourceType type = ResourceType::topic,
             AclPermission permission = AclPermission::allow) {
    wire::CreateAclsRequest::Creation acl;
    acl.resource_type = static_cast<int8_t>(type);
    acl.resource_name = name;
    acl.principal = "User:alice";
    acl.host = "*";
    acl.operation = static_cast<int8_t>(operation);
    acl.permission_type = static_cast<int8_t>(permission);
    wire::CreateAclsRequest request;
    request.creations = std::span(&acl, 1);
    EXPECT_EQ(host.call<wire::CreateAclsResponse>(root, request, 3).results[0].error_code, 0);
  }
  size_t delete_acls(AclOperation operation) {
    wire::DeleteAclsRequest::Filter filter;
    filter.resource_type_filter = filter.pattern_type_filter = filter.permission_type = 1;  // any
    filter.resource_name_filter = filter.principal_filter = filter.host_filter = wire::null;
    filter.operation = static_cast<int8_t>(operation);
    wire::DeleteAclsRequest request;
    request.filters = std::span(&filter, 1);
    return host.call<wire::DeleteAclsResponse>(root, request, 3).filter_results[0].matching_acls.size();
  }

  ErrorCode produce(const std::string& topic) {
    return code(only(host.call<wire::ProduceResponse>(alice, SinglePartitionProduce(topic, 0, make_batch()).request, 9))
                    .error_code);
  }
  ErrorCode fetch(const std::string& topic) {
    return code(only(host.call<wire::FetchResponse>(alice, SinglePartitionFetch(topic, 0, 0).request, 11)).error_code);
  }
  ErrorCode commit(std::string_view group, std::string_view topic) {
    wire::OffsetCommitRequest::Partition partition;
    wire::OffsetCommitRequest::Topic requested;
    requested.name = topic;
    requested.partitions = std::span(&partition, 1);
    wire::OffsetCommitRequest request;
    request.group_id = group;
    request.topics = std::span(&requested, 1);
    return code(host.call<wire::OffsetCommitResponse>(alice, request, 8).topics[0].partitions[0].error_code);
  }
  // The first such request makes the topic of the offsets.
  void find_coordinator(std::string_view group) {
    wire::FindCoordinatorRequest request;
    request.key = group;
    host.send(root, request, 3);
    host.pass(Duration::from_s(1));
    EXPECT_EQ(host.receive<wire::FindCoordinatorResponse>(root).error_code, 0);
  }
  std::vector<std::string> topics(ConnectionId client) {
    std::vector<std::string> names;
    wire::MetadataRequest request;
    request.topics = wire::null;
    for (const auto& topic : host.call<wire::MetadataResponse>(client, request, 12).topics)
      names.emplace_back(topic.name.or_empty().view());
    return names;
  }
  ErrorCode metadata(std::string_view topic) {
    wire::MetadataRequest::Topic requested;
    requested.name = topic;
    wire::MetadataRequest request;
    request.topics = wire::Array<wire::MetadataRequest::Topic>(std::span(&requested, 1));
    request.allow_auto_topic_creation = true;
    return code(host.call<wire::MetadataResponse>(alice, request, 9).topics[0].error_code);
  }
  static ErrorCode code(int16_t number) { return error_from_wire(number); }

  BrokerHost host{kWithAuthorizer};
  ConnectionId root = host.connect(ListenerId(0), {"User", "root"});
  ConnectionId alice = host.connect(ListenerId(0), {"User", "alice"});
};

TEST_F(AuthorizationTest, a_share_group_gives_no_access_to_its_topics) {
  using Alter = wire::AlterShareGroupOffsetsRequest;
  const std::vector<wire::String> orders{"orders"};
  const std::vector<wire::String> groups{"g"};
  const auto heartbeat = [&](ConnectionId client, int32_t epoch) {
    const wire::ShareGroupHeartbeatRequest request{"g", "m", epoch, {}, wire::Array<wire::String>(orders)};
    return code(host.call<wire::ShareGroupHeartbeatResponse>(client, request, 1).error_code);
  };
  const auto describe_members = [&] {
    return code(host.call<wire::ShareGroupDescribeResponse>(alice, wire::ShareGroupDescribeRequest{groups}, 1)
                    .groups[0]
                    .error_code);
  };
  const auto count_topics = [&] {
    const std::vector<wire::DescribeShareGroupOffsetsRequest::Group> all{{"g", wire::null}};
    return host.call<wire::DescribeShareGroupOffsetsResponse>(alice, wire::DescribeShareGroupOffsetsRequest{all}, 1)
        .groups[0]
        .topics.size();
  };
  const auto reset = [&] {
    const std::vector<Alter::Partition> partitions{{0, 0}};
    const std::vector<Alter::Topic> named{{"orders", partitions}};
    return code(host.call<wire::AlterShareGroupOffsetsResponse>(alice, Alter{"g", named}, 0)
                    .responses[0]
                    .partitions[0]
                    .error_code);
  };
  find_coordinator("g");
  EXPECT_EQ(heartbeat(root, 0), ErrorCode::none);
  allow(read, "g", ResourceType::group);
  EXPECT_EQ(heartbeat(alice, 0), ErrorCode::topic_authorization_failed);
  EXPECT_EQ(describe_members(), ErrorCode::topic_authorization_failed);
  EXPECT_EQ(count_topics(), 0U);
  allow(describe, "orders");
  EXPECT_EQ(describe_members(), ErrorCode::none);
  EXPECT_EQ(count_topics(), 1U);
  EXPECT_EQ(heartbeat(root, -1), ErrorCode::none);
  EXPECT_EQ(reset(), ErrorCode::topic_authorization_failed);
  allow(read, "orders");
  EXPECT_EQ(reset(), ErrorCode::none);
}

class StreamsAuthorizationTest : public AuthorizationTest {
 protected:
  StreamsAuthorizationTest() { find_coordinator("app"); }

  // Alice joins, some seconds after her last attempt.
  const wire::StreamsGroupHeartbeatResponse& join() {
    using Request = wire::StreamsGroupHeartbeatRequest;
    host.pass(Duration::from_s(4));
    wire::Arena arena;
    Request request;
    request.group_id = "app";
    request.member_id = "m";
    request.rebalance_timeout_ms = 1000;
    request.active_tasks = request.standby_tasks = request.warmup_tasks = wire::empty;
    request.topology = arena.make<Request::Topology>({0, subtopology_list<Request::Subtopology>(topology, arena)});
    return host.call<wire::StreamsGroupHeartbeatResponse>(alice, request, 1);
  }
  const wire::StreamsGroupDescribeResponse::Group& describe_group() {
    const wire::String id = "app";
    const wire::StreamsGroupDescribeRequest request{std::span(&id, 1), false, true};
    return host.call<wire::StreamsGroupDescribeResponse>(alice, request, 1).groups[0];
  }

  Topology topology{
      0, {{.id = "0", .sources = {"orders"}, .changelogs = {{"log", 0, 0, {{"cleanup.policy", "compact"}}}}}}};
};

TEST_F(StreamsAuthorizationTest, internal_topics_are_created_with_the_permissions_of_the_member) {
  EXPECT_EQ(code(join().error_code), ErrorCode::group_authorization_failed);
  allow(read, "app", ResourceType::group);
  allow(describe, "orders");
  EXPECT_EQ(code(join().error_code), ErrorCode::topic_authorization_failed) << "alice may not know the changelog";
  allow(describe, "log");
  EXPECT_EQ(code(join().error_code), ErrorCode::none);
  ASSERT_EQ(host.broker().image()->find_topic("log"), nullptr) << "alice may not create the changelog";
  const std::string_view detail = (*join().status)[0].status_detail;
  EXPECT_TRUE(detail.starts_with("Internal topics are missing: log. Creating log failed with TOPIC_AUTH")) << detail;
  allow(create, "log");
  join();
  EXPECT_EQ(join().active_tasks->size(), 1U);
  EXPECT_EQ(host.broker().image()->configs(ConfigResource::Type::topic, "log")->at("cleanup.policy"), "compact");

  EXPECT_EQ(describe_group().group_state.view(), "Stable");
  EXPECT_EQ(describe_group().topology_description_status, 1) << "not stored";
  allow(describe, "log", ResourceType::topic, AclPermission::deny);
  EXPECT_EQ(code(describe_group().error_code), ErrorCode::topic_authorization_failed) << "the description names it";
}

TEST_F(StreamsAuthorizationTest, internal_topics_count_against_the_quota_of_the_member) {
  allow(read, "app", ResourceType::group);
  allow(all, "*");
  using Alter = wire::AlterClientQuotasRequest;
  const Alter::EntityPart user{"user", "alice"};
  const Alter::Op rate{"controller_mutation_rate", 0.001, false};
  const Alter::Entry entry{std::span(&user, 1), std::span(&rate, 1)};
  host.call<wire::AlterClientQuotasResponse>(root, Alter{std::span(&entry, 1)}, 1);
  join();
  EXPECT_TRUE(join().status->empty());
  const wire::String name = "log";
  wire::DeleteTopicsRequest deletion;
  deletion.topic_names = std::span(&name, 1);
  host.call<wire::DeleteTopicsResponse>(root, deletion, 5);
  EXPECT_TRUE((*join().status)[0].status_detail.view().ends_with("controller_mutation_rate."));
  EXPECT_EQ(host.broker().image()->find_topic("log"), nullptr);
}

TEST_F(AuthorizationTest, produce_needs_write_and_fetch_needs_read) {
  EXPECT_EQ(produce("orders"), ErrorCode::topic_authorization_failed);
  EXPECT_EQ(fetch("orders"), ErrorCode::topic_authorization_failed);
  allow(write, "orders");
  EXPECT_EQ(produce("orders"), ErrorCode::none);
  EXPECT_EQ(fetch("orders"), ErrorCode::topic_authorization_failed);
  allow(read, "orders");
  EXPECT_EQ(fetch("orders"), ErrorCode::none);
  allow(write, "orders", ResourceType::topic, AclPermission::deny);
  EXPECT_EQ(produce("orders"), ErrorCode::topic_authorization_failed);
  EXPECT_EQ(delete_acls(write), 2U);
  EXPECT_EQ(produce("orders"), ErrorCode::topic_authorization_failed);
}

// A fetch that waits is authorized again when there is something to return.
TEST_F(AuthorizationTest, a_fetch_that_waits_gets_nothing_that_was_forbidden_meanwhile) {
  allow(read, "orders");
  SinglePartitionFetch waiting("orders", 0, 0);
  waiting.request.max_wait_ms = 60'000;
  waiting.request.min_bytes = 1;
  host.send(alice, waiting.request, 11);
  host.settle();
  ASSERT_FALSE(host.has_response(alice));
  EXPECT_EQ(delete_acls(read), 1U);
  host.call<wire::ProduceResponse>(root, SinglePartitionProduce("orders", 0, make_batch()).request, 9);
  host.pass(Duration::from_s(61));
  ASSERT_TRUE(host.has_response(alice));
  const auto& response = only(host.receive<wire::FetchResponse>(alice));
  EXPECT_EQ(code(response.error_code), ErrorCode::topic_authorization_failed);
  EXPECT_TRUE(response.records.or_empty().view().empty());
}

// A client that may not see a topic cannot find out whether it exists.
TEST_F(AuthorizationTest, an_unauthorized_client_cannot_learn_whether_a_topic_exists) {
  EXPECT_EQ(topics(alice), std::vector<std::string>());
  EXPECT_EQ(metadata("orders"), ErrorCode::topic_authorization_failed);
  EXPECT_EQ(metadata("nothing"), ErrorCode::topic_authorization_failed);
  EXPECT_EQ(produce("nothing"), ErrorCode::topic_authorization_failed);
  EXPECT_EQ(fetch("nothing"), ErrorCode::topic_authorization_failed);
  EXPECT_EQ(topics(root), std::vector<std::string>{"orders"});
  allow(describe, "orders");
  EXPECT_EQ(topics(alice), std::vector<std::string>{"orders"});
  EXPECT_EQ(metadata("orders"), ErrorCode::none);
}

TEST_F(AuthorizationTest, creating_and_deleting_topics_need_their_acls) {
  EXPECT_EQ(create_topic(alice, "mine"), ErrorCode::topic_authorization_failed);
  allow(describe, "mine");
  EXPECT_EQ(metadata("mine"), ErrorCode::topic_authorization_failed) << "it would be created";
  allow(create, "mine");
  EXPECT_EQ(create_topic(alice, "mine"), ErrorCode::none);
  EXPECT_EQ(create_topic(alice, "other"), ErrorCode::topic_authorization_failed);
  wire::DeleteTopicsRequest request;
  const wire::String name = "mine";
  request.topic_names = std::span(&name, 1);
  request.timeout_ms = 1000;
  const auto remove_mine = [&] {
    return code(host.call<wire::DeleteTopicsResponse>(alice, request, 5).responses[0].error_code);
  };
  EXPECT_EQ(remove_mine(), ErrorCode::topic_authorization_failed);
  allow(remove, "mine");
  EXPECT_EQ(remove_mine(), ErrorCode::none);
}

TEST_F(AuthorizationTest, a_commit_needs_read_on_the_group_and_on_the_topic) {
  EXPECT_EQ(commit("billing", "orders"), ErrorCode::group_authorization_failed);
  allow(read, "billing", ResourceType::group);
  find_coordinator("billing");
  EXPECT_EQ(commit("billing", "orders"), ErrorCode::topic_authorization_failed);
  allow(read, "orders");
  EXPECT_EQ(commit("billing", "orders"), ErrorCode::none);
}

TEST_F(AuthorizationTest, an_idempotent_producer_needs_write_on_some_topic) {
  wire::InitProducerIdRequest request;
  request.transactional_id = wire::null;
  const auto begin = [&] { return code(host.call<wire::InitProducerIdResponse>(alice, request, 4).error_code); };
  EXPECT_EQ(begin(), ErrorCode::cluster_authorization_failed);
  allow(write, "orders");
  EXPECT_EQ(begin(), ErrorCode::none);
  request.transactional_id = "t";
  EXPECT_EQ(begin(), ErrorCode::transactional_id_authorization_failed);
}

TEST_F(AuthorizationTest, only_administrators_change_the_cluster) {
  wire::AlterUserScramCredentialsRequest::Deletion deletion;
  deletion.name = "root";
  deletion.mechanism = 1;
  wire::AlterUserScramCredentialsRequest passwords;
  passwords.deletions = std::span(&deletion, 1);
  const auto change = [&](ConnectionId client) {
    return code(host.call<wire::AlterUserScramCredentialsResponse>(client, passwords, 0).results[0].error_code);
  };
  EXPECT_EQ(change(alice), ErrorCode::cluster_authorization_failed);
  EXPECT_EQ(change(root), ErrorCode::resource_not_found);

  wire::CreateAclsRequest::Creation acl;
  acl.resource_type = 2;
  acl.resource_name = "orders";
  acl.principal = "User:alice";
  acl.host = "*";
  acl.operation = 2;
  acl.permission_type = 3;
  wire::CreateAclsRequest acls;
  acls.creations = std::span(&acl, 1);
  EXPECT_EQ(code(host.call<wire::CreateAclsResponse>(alice, acls, 3).results[0].error_code),
            ErrorCode::cluster_authorization_failed);

  wire::DescribeAclsRequest describe_all;
  describe_all.resource_type_filter = describe_all.pattern_type_filter = 1;
  describe_all.operation = describe_all.permission_type = 1;
  describe_all.resource_name_filter = describe_all.principal_filter = describe_all.host_filter = wire::null;
  EXPECT_EQ(code(host.call<wire::DescribeAclsResponse>(alice, describe_all, 3).error_code),
            ErrorCode::cluster_authorization_failed);
  EXPECT_EQ(host.call<wire::DescribeAclsResponse>(root, describe_all, 3).resources.size(), 0U);
  allow(read, "orders");
  allow(read, "orders");  // an ACL that exists is not written again
  const auto& response = host.call<wire::DescribeAclsResponse>(root, describe_all, 3);
  ASSERT_EQ(response.resources.size(), 1U);
  EXPECT_EQ(response.resources[0].acls.size(), 1U);

  wire::WriteTxnMarkersRequest::Topic topic;
  const int32_t index = 0;
  topic.name = "orders";
  topic.partition_indexes = std::span(&index, 1);
  wire::WriteTxnMarkersRequest::Marker marker;
  marker.producer_id = 1;
  marker.topics = std::span(&topic, 1);
  wire::WriteTxnMarkersRequest markers;
  markers.markers = std::span(&marker, 1);
  EXPECT_EQ(
      code(host.call<wire::WriteTxnMarkersResponse>(alice, markers, 1).markers[0].topics[0].partitions[0].error_code),
      ErrorCode::cluster_authorization_failed);
}

TEST_F(AuthorizationTest, denials_are_logged_with_a_rate_limit) {
  for (int i = 0; i < 100; ++i) produce("orders");
  const std::string log = host.log().text();
  EXPECT_NE(log.find("authorization failed user=User:alice client=127.0.0.1 operation=WRITE on=TOPIC name=orders"),
            std::string::npos)
      << log;
  size_t lines = 0;
  for (size_t at = log.find("authorization failed"); at != log.npos; at = log.find("authorization failed", at + 1))
    ++lines;
  EXPECT_EQ(lines, 10U);
}

TEST(Authorization, allows_everything_without_an_authorizer) {
  BrokerHost host;
  host.create_topic("t", 1);
  const ConnectionId client = host.connect();
  EXPECT_EQ(only(host.call<wire::ProduceResponse>(client, SinglePartitionProduce("t", 0, make_batch()).request, 9))
                .error_code,
            0);
  EXPECT_EQ(error_from_wire(host.call<wire::DescribeAclsResponse>(client, wire::DescribeAclsRequest(), 3).error_code),
            ErrorCode::security_disabled);
}

// The cluster was open before, and its nodes' settings never enable the authorizer.
TEST(SecureCluster, enforces_acls_regardless_of_the_settings) {
  BrokerHost host;
  const auto may_create = [&](std::string_view topic, const Principal& as) {
    wire::CreateTopicsRequest::Topic requested;
    requested.name = topic;
    requested.num_partitions = requested.replication_factor = 1;
    wire::CreateTopicsRequest request;
    request.topics = std::span(&requested, 1);
    request.timeout_ms = 1000;
    const auto client = host.connect(ListenerId(0), as);
    return error_from_wire(host.call<wire::CreateTopicsResponse>(client, request, 7).topics[0].error_code);
  };
  const Principal admin{"User", "admin"};
  EXPECT_EQ(may_create("a", Principal::anonymous()), ErrorCode::none);
  sim::SeededEntropy entropy(7);
  host.admin = make_admin_credentials("secret", entropy);
  for (int start = 0; start < 3; ++start) {
    host.stop();
    host.start();
    EXPECT_EQ(may_create("b", Principal::anonymous()), ErrorCode::topic_authorization_failed);
    EXPECT_EQ(may_create("c" + std::to_string(start), admin), ErrorCode::none);
    // It stays so without the password at the start.
    host.admin.reset();
  }
}

TEST(SecureCluster, takes_a_new_password_of_the_admin_at_a_start) {
  BrokerHost host;
  sim::SeededEntropy entropy(7);
  const auto key_after_start_with = [&](const std::optional<AdminCredentials>& admin) {
    host.admin = admin;
    host.stop();
    host.start();
    return find_credential(*host.broker().image(), ScramMechanism::sha512, "admin")->stored_key;
  };
  const AdminCredentials first = make_admin_credentials("first", entropy);
  const AdminCredentials second = make_admin_credentials("second", entropy);
  EXPECT_EQ(key_after_start_with(first), first.sha512.stored_key);
  EXPECT_EQ(key_after_start_with(std::nullopt), first.sha512.stored_key);
  EXPECT_EQ(key_after_start_with(second), second.sha512.stored_key);
}

}  // namespace
}  // namespace ottla::authorization_test
