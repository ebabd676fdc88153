#include <gtest/gtest.h>

#include "core/access/dead_letter_owner.h"
#include "core/broker/tests/share/share_testing.h"
#include "core/foundation/base/tests/alloc_count_testing.h"
#include "core/foundation/model/resource_pattern.h"
#include "core/protocol/wire/messages/30_create_acls.h"
#include "core/protocol/wire/messages/33_alter_configs.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"

namespace ottla::share_test {
namespace {

class DeadLetterTest : public testing::Test {
 protected:
  explicit DeadLetterTest(BrokerHost::Settings node = {}) : host(std::move(node)) {
    host.configure({{kTopicSetting, "dlq.a"}, {"errors.deadletterqueue.copy.record.enable", "true"}});
  }

  void create_topic(const std::string& name, BrokerHost::Settings settings = {}) {
    settings.try_emplace("errors.deadletterqueue.group.enable", "true");
    host.create_topic(name, 1, settings);
  }
  std::vector<std::string> letters() { return describe_records(host.fetch("dlq.a", false).records->view()); }
  [[nodiscard]] std::string headers(int offset, int count = 1, const std::string& why = "rejected by client.") const {
    return " __dlq.errors.topic=a __dlq.errors.partition=0 __dlq.errors.offset=" + std::to_string(offset) +
           " __dlq.errors.group=g __dlq.errors.delivery.count=" + std::to_string(count) +
           " __dlq.errors.message=Offset " + why + " __dlq.errors.topic.id=" + ann.topic.text();
  }

  static constexpr const char* kTopicSetting = "errors.deadletterqueue.topic.name";
  ShareHost host;
  ShareMember ann{host, "ann"};
};

TEST_F(DeadLetterTest, rejected_and_exhausted_records_are_written_with_their_origin) {
  create_topic("dlq.a");
  host.configure({{"share.delivery.count.limit", "2"}});
  host.append({.count = 3, .compression = CompressionType::gzip});
  ann.fetch(3);
  EXPECT_EQ(ann.fetch(3, {{0, 2, {kAccept, kRelease, kReject}}}), "1-1x2");
  host.configure({{"errors.deadletterqueue.copy.record.enable", "false"}});
  host.disconnect(ann.connection);
  host.settle();
  const std::string why = "delivery count exceeded the threshold. Last attempt: its worker went away";
  EXPECT_EQ(letters(), (std::vector{"0 key2=value" + headers(2), "1 null=null" + headers(1, 2, why)}));
  EXPECT_EQ(host.progress().lag, 0);
  EXPECT_EQ(host.outcome("dead_lettered"), 2);
}

TEST_F(DeadLetterTest, a_record_waits_for_its_topic_also_across_a_restart) {
  host.append({.count = 2});
  ann.fetch(2);
  ann.acknowledge({{0, 1, {kReject}}});
  host.delete_records(1);
  host.stop();
  host.start_again();
  EXPECT_EQ(ShareMember(host, "bob").fetch(9), "");
  EXPECT_EQ(host.progress().ottla_dead_letter_problem.view(), "the topic dlq.a does not exist");
  create_topic("dlq.a");
  host.pass(Duration::from_s(2));
  EXPECT_EQ(letters(), (std::vector{"0 null=null" + headers(0), "1 key1=value" + headers(1)}));
  EXPECT_EQ(host.progress().ottla_dead_letter_problem.view(), "");
}

TEST_F(DeadLetterTest, an_unfit_topic_gets_nothing_and_the_group_says_why) {
  create_topic("plain");
  create_topic("dlq.closed", {{"errors.deadletterqueue.group.enable", "false"}});
  create_topic("dlq.table", {{"cleanup.policy", "compact"}});
  create_topic("dlq.tiny", {{"max.message.bytes", "100"}});
  host.append();
  ann.fetch(1);
  ann.acknowledge({{0, 0, {kReject}}});
  const std::map<std::string, std::string> problems = {{"plain", "needs a name that begins with dlq."},
                                                       {"dlq.closed", "needs errors.deadletterqueue.group.enable=true"},
                                                       {"dlq.table", "is compacted, which would remove dead letters"},
                                                       {"dlq.tiny", "needs a larger max.message.bytes"}};
  for (const auto& [name, why] : problems) {
    host.configure({{kTopicSetting, name}});
    host.pass(Duration::from_s(2));
    EXPECT_EQ(host.progress().ottla_dead_letter_problem.view(), "the topic " + name + " " + why);
    EXPECT_EQ(host.progress().lag, 1);
    EXPECT_EQ(host.fetch(name, false).high_watermark, 0);
  }
  host.configure({{kTopicSetting, ""}});
  EXPECT_EQ(host.progress().lag, 0);
}

TEST_F(DeadLetterTest, a_record_that_does_not_fit_waits_for_a_topic_that_takes_it) {
  create_topic("dlq.a", {{"max.message.bytes", "1000"}});
  const std::string value(500, 'v');
  host.append({.count = 2, .value = value});
  host.append({.value = value + value});
  ann.fetch(3);
  ann.acknowledge({{0, 2, {kReject}}});
  EXPECT_EQ(letters(), (std::vector{"0 key0=" + value + headers(0), "1 key1=" + value + headers(1)}));
  EXPECT_EQ(host.progress().ottla_dead_letter_problem.view(), "the topic dlq.a needs a larger max.message.bytes");
  EXPECT_EQ(host.progress().lag, 1);
  create_topic("dlq.large");
  host.configure({{kTopicSetting, "dlq.large"}});
  host.pass(Duration::from_s(2));
  EXPECT_EQ(host.fetch("dlq.large", false).high_watermark, 1);
  EXPECT_EQ(host.progress().lag, 0);
}

TEST_F(DeadLetterTest, a_letter_needs_no_consumer_after_a_failed_save) {
  create_topic("dlq.a");
  host.append();
  ann.fetch(1);
  host.jobs_run = false;
  ann.acknowledge({{0, 0, {kReject}}});
  host.disconnect(ann.connection);
  host.pass(Duration::from_s(12));
  EXPECT_EQ(host.log().count_of("cannot load the state of a share group"), 1U);
  host.jobs_run = true;
  host.pass(Duration::from_s(1));
  EXPECT_EQ(letters(), std::vector{"0 key0=value" + headers(0)});
  EXPECT_EQ(host.metric("partitions"), 0);
}

TEST_F(DeadLetterTest, a_batch_that_expands_beyond_the_memory_of_a_job_waits) {
  host.append({.value = std::string(20 << 20, 'v'), .compression = CompressionType::gzip});
  ann.fetch(1);
  ann.acknowledge({{0, 0, {kReject}}});
  host.stop();
  host.memory = MemoryBudget(MemoryBudget::kSizeMin);
  host.start_again();
  ShareMember(host, "bob").fetch(1);
  const AllocCount count;
  create_topic("dlq.a");
  host.pass(Duration::from_s(2));
  EXPECT_LT(count.peak_size(), 8 << 20);
  EXPECT_EQ(host.progress().ottla_dead_letter_problem.view(),
            "a batch of a-0 needs a larger ottla.memory.budget.bytes");
}

class DeadLetterAclTest : public DeadLetterTest {
 protected:
  DeadLetterAclTest()
      : DeadLetterTest({{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
                        {"super.users", "User:ANONYMOUS"}}) {
    allow(AclOperation::alter_configs, ResourceType::group, "g");
  }

  void allow(AclOperation operation, ResourceType type, std::string_view name, std::string_view principal = "User:eve",
             AclPermission permission = AclPermission::allow) {
    wire::CreateAclsRequest::Creation acl;
    acl.resource_type = static_cast<int8_t>(type);
    acl.resource_name = name;
    acl.principal = principal;
    acl.host = "127.0.0.1";
    acl.operation = static_cast<int8_t>(operation);
    acl.permission_type = static_cast<int8_t>(permission);
    host.call_and_wait<wire::CreateAclsResponse>(wire::CreateAclsRequest{std::span(&acl, 1)}, 3);
  }
  ErrorCode alter(std::string_view name, const char* value, int8_t operation = 0) {
    using Request = wire::IncrementalAlterConfigsRequest;
    const Request::Config config{name, operation, value};
    const Request::Resource group{32, "g", std::span(&config, 1)};
    return error_from_wire(host.call<wire::IncrementalAlterConfigsResponse>(eve, Request{std::span(&group, 1)}, 1)
                               .responses[0]
                               .error_code);
  }
  ErrorCode replace_all(const char* topic) {
    using Request = wire::AlterConfigsRequest;
    const Request::Config config{kTopicSetting, topic};
    const Request::Resource group{32, "g", std::span(&config, 1)};
    return error_from_wire(
        host.call<wire::AlterConfigsResponse>(eve, Request{std::span(&group, 1)}, 2).responses[0].error_code);
  }

  ConnectionId eve = host.connect(ListenerId(0), {"User", "eve"});
};

TEST_F(DeadLetterAclTest, turning_them_on_needs_read_on_the_group_and_write_on_the_topic) {
  EXPECT_EQ(alter(kTopicSetting, "dlq.eve"), ErrorCode::group_authorization_failed);
  EXPECT_EQ(replace_all("dlq.eve"), ErrorCode::group_authorization_failed);
  EXPECT_EQ(alter(kTopicSetting, "dlq.eve", 2), ErrorCode::invalid_config) << "it is not a list";
  EXPECT_EQ(replace_all("dlq.a"), ErrorCode::none) << "the topic stays, and copies end";
  allow(AclOperation::read, ResourceType::group, "g");
  EXPECT_EQ(alter(kTopicSetting, "dlq.eve"), ErrorCode::topic_authorization_failed);
  EXPECT_EQ(alter("errors.deadletterqueue.copy.record.enable", "TRUE"), ErrorCode::topic_authorization_failed);
  allow(AclOperation::write, ResourceType::topic, "dlq.eve");
  EXPECT_EQ(replace_all("dlq.eve"), ErrorCode::none);
  EXPECT_EQ(alter(kTopicSetting, "", 1), ErrorCode::none);
  EXPECT_EQ(host.broker().image()->configs(ConfigResource::Type::group, "g"), nullptr);
}

TEST_F(DeadLetterAclTest, records_are_copied_only_if_the_owner_may_read_them) {
  create_topic("dlq.eve");
  allow(AclOperation::read, ResourceType::group, "g");
  allow(AclOperation::write, ResourceType::topic, "dlq.eve");
  ASSERT_EQ(alter(kTopicSetting, "dlq.eve"), ErrorCode::none);
  EXPECT_EQ(alter(dead_letter_owner::kPrincipal, "User:ANONYMOUS"), ErrorCode::invalid_config);
  EXPECT_EQ(alter(dead_letter_owner::kPrincipal, "", 1), ErrorCode::none);
  host.append();
  ann.fetch(1);
  ann.acknowledge({{0, 0, {kReject}}});
  host.pass(Duration::from_s(2));
  EXPECT_EQ(host.fetch("dlq.eve", false).high_watermark, 0) << "eve got a record";
  EXPECT_EQ(host.progress().ottla_dead_letter_problem.view(),
            "User:eve enabled dead letters, and needs READ on the topic a");
  allow(AclOperation::read, ResourceType::topic, "a");
  host.pass(Duration::from_s(2));
  EXPECT_EQ(host.fetch("dlq.eve", false).high_watermark, 1);
}

TEST_F(DeadLetterAclTest, the_owner_keeps_the_groups_of_its_token) {
  eve = host.connect(ListenerId(0), {"User", "eve", "interns\n"});
  create_topic("dlq.eve");
  allow(AclOperation::read, ResourceType::group, "g");
  allow(AclOperation::write, ResourceType::topic, "dlq.eve");
  allow(AclOperation::read, ResourceType::topic, "a");
  allow(AclOperation::read, ResourceType::topic, "a", "Group:interns", AclPermission::deny);
  ASSERT_EQ(alter(kTopicSetting, "dlq.eve"), ErrorCode::none);
  EXPECT_EQ(alter(dead_letter_owner::kGroups, "", 1), ErrorCode::none);
  host.append();
  ann.fetch(1);
  ann.acknowledge({{0, 0, {kReject}}});
  host.pass(Duration::from_s(2));
  EXPECT_EQ(host.fetch("dlq.eve", false).high_watermark, 0) << "eve got a record";
}

}  // namespace
}  // namespace ottla::share_test
