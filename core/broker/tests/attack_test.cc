// Attacks on a broker with ACLs. Each first shows that its request works, so a rejection cannot come from a malformed
// request.
#include <gtest/gtest.h>

#include "core/access/authorizer.h"
#include "core/broker/tests/broker_testing.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"
#include "core/protocol/wire/messages/26_end_txn.h"
#include "core/protocol/wire/messages/30_create_acls.h"
#include "core/protocol/wire/messages/31_delete_acls.h"
#include "core/protocol/wire/messages/32_describe_configs.h"

namespace ottla::attack_test {
namespace {

class Attacker {
 public:
  Attacker() {
    host_.create_topic("orders", 1);
    EXPECT_TRUE(writes(root_, {}));
  }

  bool writes_with_producer_id() {
    EXPECT_TRUE(writes(root_, {.producer = ProducerId(1)}));
    return writes(mallory_, {.producer = ProducerId(2)});
  }

  bool reads_as_follower() {
    EXPECT_TRUE(reads(root_));
    return reads(mallory_, 2);
  }

  bool ends_foreign_transaction() {
    wire::FindCoordinatorRequest find;
    find.key = "billing";
    find.key_type = 1;
    host_.send(root_, find, 3);
    host_.pass(Duration::from_s(1));
    host_.receive<wire::FindCoordinatorResponse>(root_);
    const auto aborts = [&](ConnectionId client) {
      wire::InitProducerIdRequest begin;
      begin.transactional_id = "billing";
      begin.transaction_timeout_ms = 60'000;
      const auto& producer = host_.call<wire::InitProducerIdResponse>(root_, begin, 4);
      wire::EndTxnRequest end;
      end.transactional_id = "billing";
      end.producer_id = producer.producer_id;
      end.producer_epoch = producer.producer_epoch;
      return host_.call<wire::EndTxnResponse>(client, end, 5).error_code == 0;
    };
    EXPECT_TRUE(aborts(root_));
    return aborts(mallory_);
  }

  bool reads_after_another_acl_is_deleted() {
    add_acl("User:*", AclPermission::allow);
    add_acl("User:bob", AclPermission::allow);
    EXPECT_TRUE(reads(mallory_));
    add_acl("User:mallory", AclPermission::deny);
    EXPECT_FALSE(reads(mallory_));
    wire::DeleteAclsRequest::Filter filter;
    filter.resource_type_filter = filter.pattern_type_filter = filter.permission_type = filter.operation = 1;  // any
    filter.resource_name_filter = "orders";
    filter.principal_filter = "User:bob";
    filter.host_filter = wire::null;
    wire::DeleteAclsRequest request;
    request.filters = std::span(&filter, 1);
    EXPECT_FALSE(host_.call<wire::DeleteAclsResponse>(root_, request, 3).filter_results[0].matching_acls.empty());
    return reads(mallory_);
  }

  // Not even a super user may see a password, in any part of the response.
  bool sees_password() {
    wire::DescribeConfigsRequest::Resource broker;
    broker.resource_type = 4;
    broker.resource_name = "1";
    wire::DescribeConfigsRequest request;
    request.resources = std::span(&broker, 1);
    request.include_synonyms = true;
    host_.send(root_, request, 4);
    host_.settle();
    EXPECT_NE(host_.received(root_).find("User:ANONYMOUS"), std::string::npos);
    return host_.received(root_).find("open sesame") != std::string::npos;
  }

  // The broker restarts, and a client connects before the first turn.
  bool authenticates_before_replay() {
    host_.stop();
    SettingValues values(SettingScope::node, SettingProfile::node);
    EXPECT_TRUE(values.set("node.id", "1", ConfigSource::static_broker).ok());
    sim::SeededEntropy entropy(2);
    BrokerOptions options;
    options.settings = &values;
    options.disks = {&host_.disk()};
    options.listeners = {
        {.name = "SASL_SSL", .advertised_host = "here", .advertised_port = 1, .mechanisms = {"PLAIN"}}};
    options.sink = &host_.log();
    options.entropy = &entropy;
    const auto broker = Broker::start(options, host_.now(), host_.wall()).value();
    const ConnectionId client(1);
    broker->client_opened(client, ListenerId(0), {.text = "127.0.0.1", .port = 1}, Principal::anonymous());
    const uint8_t handshake[] = {0, 0, 0, 17, 0, 17, 0, 1, 0, 0, 0, 1, 0, 0, 0, 5, 'P', 'L', 'A', 'I', 'N'};
    std::ranges::copy(handshake, broker->receive_buffer(client).begin());
    broker->client_received(client, sizeof handshake);
    Effects effects;
    for (int turn = 0; turn < 1000 && effects.outputs.empty(); ++turn) {
      broker->tick(host_.now() + Duration::from_ms(turn), host_.wall());
      broker->take_effects(effects);
      for (auto& [id, job] : effects.jobs) {
        run_to_completion(*job);
        broker->completed(id, std::move(job));
      }
    }
    EXPECT_FALSE(effects.outputs.empty());
    return broker->image()->find_topic("orders") == nullptr;
  }

 private:
  bool writes(ConnectionId client, const TestBatch& batch) {
    const SinglePartitionProduce produce("orders", 0, make_batch(batch));
    return only(host_.call<wire::ProduceResponse>(client, produce.request, 9)).error_code == 0;
  }
  bool reads(ConnectionId client, int32_t replica_id = -1) {
    SinglePartitionFetch fetch("orders", 0, 0);
    fetch.request.replica_id = replica_id;
    return !only(host_.call<wire::FetchResponse>(client, fetch.request, 11)).records.or_empty().view().empty();
  }
  void add_acl(std::string_view principal, AclPermission permission) {
    wire::CreateAclsRequest::Creation acl;
    acl.resource_type = static_cast<int8_t>(ResourceType::topic);
    acl.resource_name = "orders";
    acl.principal = principal;
    acl.host = "*";
    acl.operation = static_cast<int8_t>(AclOperation::read);
    acl.permission_type = static_cast<int8_t>(permission);
    wire::CreateAclsRequest request;
    request.creations = std::span(&acl, 1);
    EXPECT_EQ(host_.call<wire::CreateAclsResponse>(root_, request, 3).results[0].error_code, 0);
  }

  BrokerHost host_{{{"node.id", "1"},
                    {"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
                    {"super.users", "User:ANONYMOUS"},
                    {"ssl.key.password", "open sesame"}}};
  ConnectionId root_ = host_.connect();
  ConnectionId mallory_ = host_.connect(ListenerId(0), {"User", "mallory"});
};

TEST(BrokerAttack, produce_with_a_producer_id_needs_write) {
  EXPECT_FALSE(Attacker().writes_with_producer_id()) << "the attack succeeded";
}

TEST(BrokerAttack, fetch_as_a_follower_needs_cluster_action) {
  EXPECT_FALSE(Attacker().reads_as_follower()) << "the attack succeeded";
}

TEST(BrokerAttack, end_txn_needs_write_on_the_transactional_id) {
  EXPECT_FALSE(Attacker().ends_foreign_transaction()) << "the attack succeeded";
}

TEST(BrokerAttack, deleting_an_acl_keeps_the_denials) {
  EXPECT_FALSE(Attacker().reads_after_another_acl_is_deleted()) << "the attack succeeded";
}

TEST(BrokerAttack, describe_configs_hides_passwords) {
  EXPECT_FALSE(Attacker().sees_password()) << "the attack succeeded";
}

TEST(BrokerAttack, authentication_waits_for_the_metadata_log) {
  EXPECT_FALSE(Attacker().authenticates_before_replay()) << "the attack succeeded";
}

}  // namespace
}  // namespace ottla::attack_test
