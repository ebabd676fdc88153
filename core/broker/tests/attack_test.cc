// Each attack first shows that its request works, so a refusal cannot come from a faulty request.
#include "core/broker/tests/holes_testing.h"

#include <gtest/gtest.h>

#include "core/access/authorizer.h"
#include "core/broker/tests/broker_testing.h"
#include "core/wire/messages/10_find_coordinator.h"
#include "core/wire/messages/22_init_producer_id.h"
#include "core/wire/messages/26_end_txn.h"
#include "core/wire/messages/30_create_acls.h"
#include "core/wire/messages/31_delete_acls.h"
#include "core/wire/messages/32_describe_configs.h"

namespace ottla {
namespace {

class Attacks {
 public:
  Attacks() {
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
      const auto& producer = host_.ask<wire::InitProducerIdResponse>(root_, begin, 4);
      wire::EndTxnRequest end;
      end.transactional_id = "billing";
      end.producer_id = producer.producer_id;
      end.producer_epoch = producer.producer_epoch;
      return host_.ask<wire::EndTxnResponse>(client, end, 5).error_code == 0;
    };
    EXPECT_TRUE(aborts(root_));
    return aborts(mallory_);
  }

  bool reads_after_another_rule_goes() {
    add_rule("User:*", AclPermission::allow);
    add_rule("User:bob", AclPermission::allow);
    EXPECT_TRUE(reads(mallory_));
    add_rule("User:mallory", AclPermission::deny);
    EXPECT_FALSE(reads(mallory_));
    wire::DeleteAclsRequest::Filter filter;
    filter.resource_type_filter = filter.pattern_type_filter = filter.permission_type = filter.operation = 1;  // any
    filter.resource_name_filter = "orders";
    filter.principal_filter = "User:bob";
    filter.host_filter = wire::null;
    wire::DeleteAclsRequest request;
    request.filters = std::span(&filter, 1);
    EXPECT_FALSE(host_.ask<wire::DeleteAclsResponse>(root_, request, 3).filter_results[0].matching_acls.empty());
    return reads(mallory_);
  }

  // Not even a super user may see a password, in any part of the answer.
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

  // The broker starts again, and a client is there before the first turn.
  bool logs_in_before_replay() {
    host_.stop();
    SettingValues values(SettingScope::node, SettingProfile::node);
    EXPECT_TRUE(values.set("node.id", "1", SettingOrigin::start).ok());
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
        run_to_end(*job);
        broker->completed(id, std::move(job));
      }
    }
    EXPECT_FALSE(effects.outputs.empty());
    return broker->image()->find_topic("orders") == nullptr;
  }

 private:
  bool writes(ConnectionId client, const TestBatch& batch) {
    const ProduceOne one("orders", 0, make_batch(batch));
    return only(host_.ask<wire::ProduceResponse>(client, one.request, 9)).error_code == 0;
  }
  bool reads(ConnectionId client, int32_t replica_id = -1) {
    FetchOne one("orders", 0, 0);
    one.request.replica_id = replica_id;
    return !only(host_.ask<wire::FetchResponse>(client, one.request, 11)).records.or_empty().view().empty();
  }
  void add_rule(std::string_view principal, AclPermission permission) {
    wire::CreateAclsRequest::Creation rule;
    rule.resource_type = static_cast<int8_t>(ResourceType::topic);
    rule.resource_name = "orders";
    rule.principal = principal;
    rule.host = "*";
    rule.operation = static_cast<int8_t>(AclOperation::read);
    rule.permission_type = static_cast<int8_t>(permission);
    wire::CreateAclsRequest request;
    request.creations = std::span(&rule, 1);
    EXPECT_EQ(host_.ask<wire::CreateAclsResponse>(root_, request, 3).results[0].error_code, 0);
  }

  BrokerHost host_{{{"node.id", "1"},
                    {"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
                    {"super.users", "User:ANONYMOUS"},
                    {"ssl.key.password", "open sesame"}}};
  ConnectionId root_ = host_.connect();
  ConnectionId mallory_ = host_.connect(ListenerId(0), {"User", "mallory"});
};

}  // namespace

std::string find_broker_holes() {
  std::string holes;
  if (Attacks().writes_with_producer_id()) holes += "producer_id_is_enough";
  if (Attacks().reads_as_follower()) holes += "follower_believed";
  if (Attacks().ends_foreign_transaction()) holes += "anybody_ends";
  if (Attacks().reads_after_another_rule_goes()) holes += "deny_goes_along";
  if (Attacks().sees_password()) holes += "secrets_described";
  if (Attacks().logs_in_before_replay()) holes += "login_before_replay";
  return holes;
}

}  // namespace ottla
