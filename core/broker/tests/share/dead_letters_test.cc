#include <gtest/gtest.h>

#include <deque>
#include <numeric>

#include "core/access/dead_letter_owner.h"
#include "core/broker/shares/dead_reasons.h"
#include "core/broker/tests/share/share_testing.h"
#include "core/foundation/base/tests/alloc_count_testing.h"
#include "core/foundation/model/limits/shares.h"
#include "core/foundation/model/resource_pattern.h"
#include "core/protocol/wire/messages/1004_revive_records.h"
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

  // Returns the error, or "HANDLED handled, REVIVED revived", or "waits".
  std::string revive(ConnectionId client, const std::vector<int64_t>& offsets, std::string_view group = "g") {
    host.send(client, wire::ReviveRecordsRequest{group, ann.topic, 0, offsets}, 0);
    return revived(client);
  }
  std::string revived(ConnectionId client) {
    host.pass(Duration::from_ms(5));
    if (!host.has_response(client)) return "waits";
    const auto& response = host.receive<wire::ReviveRecordsResponse>(client);
    if (response.error_code != 0) return std::string(error_name(error_from_wire(response.error_code)));
    return std::to_string(response.handled_count) + " handled, " + std::to_string(response.revived_count) + " revived";
  }
  void reject_all(int32_t count) {
    create_topic("dlq.a");
    host.append({.count = count});
    ann.fetch(count);
    ann.acknowledge({{0, count - 1, {kReject}}});
    host.settle();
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

TEST_F(DeadLetterTest, a_letter_says_that_the_last_lock_expired) {
  create_topic("dlq.a");
  host.configure({{"share.delivery.count.limit", "2"}});
  host.append();
  ann.fetch(1);
  EXPECT_EQ(ann.fetch(1, {{0, 0, {kRelease}}}), "0-0x2");
  host.pass(Duration::from_s(31));
  const std::string why = "delivery count exceeded the threshold. Last attempt: its lock expired";
  EXPECT_EQ(letters(), std::vector{"0 key0=value" + headers(0, 2, why)});
}

TEST(DeadReasons, stay_within_the_limits_of_a_partition_and_of_the_node) {
  constexpr int64_t kCount = 3000;
  const ShareSnapshot dead{.next = Offset(kCount),
                           .leader_epoch = LeaderEpoch(0),
                           .unfinished = {{Offset(0), Offset(kCount), 1, DeadLetterCause::rejected}}};
  SharePartition state(dead, LeaderEpoch(0), {Offset(0), Offset(kCount), Offset(kCount)}, {.has_dead_letters = true});
  const std::string text(1000, 'r');
  size_t node_size = 0;
  std::deque<DeadReasons> all;
  for (size_t count = 1; count <= 10; ++count) {
    all.emplace_back(node_size);
    for (Offset at(0); at < Offset(kCount); ++at) all.back().keep(state, {at, at + 1, text});
    EXPECT_LE(node_size, std::min(count * limits::kPartitionDeadReasonsSizeMax, limits::kDeadReasonsSizeMax));
  }
  const FailureReasons first = all.front().for_letters(state);
  EXPECT_EQ(first.begin()->second.text, text);
  EXPECT_EQ(first.rbegin()->second.text, "the broker had no memory left for the reason");
  state.dead_letters_committed(dead.unfinished);
  for (DeadReasons& reasons : all) reasons.prune(state);
  EXPECT_EQ(node_size, 0U);
}

class RevivalTest : public DeadLetterTest {
 protected:
  ConnectionId admin = host.connect(ListenerId(0), Principal::anonymous());
};

TEST_F(RevivalTest, only_finished_records_change) {
  reject_all(4);
  host.append({.count = 2});
  EXPECT_EQ(ann.fetch(1), "4-4x1");
  EXPECT_EQ(revive(admin, {3, 1, 1, 4, 5}), "5 handled, 2 revived");
  EXPECT_EQ(host.progress().ottla_dead, 2);
  EXPECT_EQ(host.outcome("revived"), 2);
  EXPECT_EQ(ann.fetch(9, {{4, 4, {kAccept}}}), "1-1x1 3-3x1 5-5x1");
}

TEST_F(RevivalTest, the_response_waits_for_the_commit) {
  reject_all(1);
  const ConnectionId other = host.connect(ListenerId(0), Principal::anonymous());
  host.jobs_run = false;
  ASSERT_EQ(revive(admin, {0}), "waits") << "confirmed before its commit";
  ASSERT_EQ(revive(other, {0}), "waits") << "confirmed before its commit";
  host.jobs_run = true;
  EXPECT_EQ(revived(admin), "1 handled, 1 revived");
  EXPECT_EQ(revived(other), "1 handled, 0 revived");
  host.stop();
  host.start_again();
  EXPECT_EQ(ShareMember(host, "bob").fetch(9), "0-0x1");
}

TEST_F(RevivalTest, a_leader_whose_save_is_refused_confirms_nothing) {
  reject_all(1);
  host.reset_to(1);
  EXPECT_EQ(revive(admin, {0}), "NOT_LEADER_OR_FOLLOWER");
  EXPECT_EQ(host.progress().lag, 0);
  EXPECT_EQ(revive(admin, {0}), "1 handled, 1 revived");
  EXPECT_EQ(host.progress().lag, 1);
}

TEST_F(RevivalTest, it_stops_at_the_limit_of_unfinished_records) {
  reject_all(101);
  host.configure({{"share.partition.max.record.locks", "100"}});
  std::vector<int64_t> offsets(101);
  std::ranges::iota(offsets, 0);
  EXPECT_EQ(revive(admin, offsets), "100 handled, 100 revived");
  EXPECT_EQ(host.progress().lag, 100);
}

TEST_F(RevivalTest, a_wrong_request_changes_nothing) {
  reject_all(2);
  host.delete_records(1);
  EXPECT_EQ(revive(admin, {1, 0}), "OFFSET_OUT_OF_RANGE");
  EXPECT_EQ(revive(admin, {1, INT64_MAX}), "OFFSET_OUT_OF_RANGE");
  EXPECT_EQ(revive(admin, std::vector<int64_t>(limits::kRevivedOffsetsMax + 1, 1)), "INVALID_REQUEST");
  EXPECT_EQ(revive(admin, {1}, "nobody"), "GROUP_ID_NOT_FOUND");
  ann.topic = TopicId();
  EXPECT_EQ(revive(admin, {1}), "UNKNOWN_TOPIC_ID");
  EXPECT_EQ(host.progress().lag, 0);
}

TEST_F(RevivalTest, a_record_that_is_dead_after_a_restart_gets_no_further_letter) {
  host.append();
  ann.fetch(1);
  ann.acknowledge({{0, 0, {kReject}}});
  host.stop();
  host.start_again();
  create_topic("dlq.a");
  EXPECT_EQ(revive(host.connect(ListenerId(0), Principal::anonymous()), {0}), "1 handled, 1 revived");
  host.pass(Duration::from_s(2));
  EXPECT_EQ(host.fetch("dlq.a", false).high_watermark, 0);
  EXPECT_EQ(ShareMember(host, "bob").fetch(9), "0-0x1");
}

// The commit of the letter would finish the revived record, and nothing would ever revive it again.
TEST(Revival, a_record_waits_while_its_letter_is_in_flight) {
  const ShareSnapshot dead{.next = Offset(1),
                           .leader_epoch = LeaderEpoch(0),
                           .unfinished = {{Offset(0), Offset(1), 1, DeadLetterCause::rejected}}};
  SharePartition state(dead, LeaderEpoch(0), {Offset(0), Offset(1), Offset(1)}, {.has_dead_letters = true});
  const Offset offsets[] = {Offset(0)};
  EXPECT_EQ(state.revive(offsets, true).handled_count, 0);
  state.dead_letters_committed(dead.unfinished);
  EXPECT_EQ(state.revive(offsets, true).revived_count, 1);
  EXPECT_EQ(state.first_available(), Offset(0));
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

TEST_F(DeadLetterAclTest, a_revival_needs_read_on_the_group_and_on_the_topic) {
  reject_all(1);
  EXPECT_EQ(revive(eve, {0}), "GROUP_AUTHORIZATION_FAILED");
  allow(AclOperation::read, ResourceType::group, "g");
  allow(AclOperation::describe, ResourceType::topic, "a");
  EXPECT_EQ(revive(eve, {0}), "TOPIC_AUTHORIZATION_FAILED");
  allow(AclOperation::read, ResourceType::topic, "a");
  EXPECT_EQ(revive(eve, {0}), "1 handled, 1 revived");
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
