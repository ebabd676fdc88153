// Tests the audit log of a single broker against hostile clients. cluster/cli/tests/audit_command_test.py sends every
// API to three nodes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/access/plain.h"
#include "core/broker/security/audit_entry.h"
#include "core/broker/tests/broker_testing.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/model/limits/audit.h"
#include "core/foundation/model/topic_name.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/10_find_coordinator.h"
#include "core/protocol/wire/messages/17_sasl_handshake.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/20_delete_topics.h"
#include "core/protocol/wire/messages/24_add_partitions_to_txn.h"
#include "core/protocol/wire/messages/27_write_txn_markers.h"
#include "core/protocol/wire/messages/30_create_acls.h"
#include "core/protocol/wire/messages/36_sasl_authenticate.h"
#include "core/protocol/wire/messages/44_incremental_alter_configs.h"
#include "core/protocol/wire/messages/51_alter_user_scram_credentials.h"
#include "core/protocol/wire/registry.h"

namespace ottla::audit_log_test {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::SizeIs;

constexpr int32_t kChanges = 0;
constexpr int32_t kOthers = 1;
constexpr int8_t kTopic = 2;
constexpr int8_t kBroker = 4;

std::vector<std::string> entries_of(BrokerHost& host, int32_t partition) {
  host.settle();
  const ConnectionId reader = host.connect();
  std::vector<std::string> entries;
  for (size_t count = SIZE_MAX; std::exchange(count, entries.size()) != entries.size();) {
    SinglePartitionFetch fetch(std::string(kAuditTopic), partition, static_cast<int64_t>(entries.size()));
    fetch.request.max_wait_ms = 0;
    for (auto& [offset, value] : records_of(only(host.call<wire::FetchResponse>(reader, fetch.request, 12))))
      entries.push_back(std::move(value));
  }
  return entries;
}

int64_t metric_of(BrokerHost& host, const std::string& name) {
  std::string page;
  host.broker().write_metrics(page);
  return std::stoll(page.substr(page.find('\n' + name + ' ') + name.size() + 2));
}

class Audit : public testing::Test {
 protected:
  ConnectionId connect(const std::string& user) { return host_.connect(ListenerId(0), {"User", user}); }
  std::vector<std::string> entries(int32_t partition) { return entries_of(host_, partition); }
  int64_t count_of(const std::string& fate) {
    return metric_of(host_, "ottla_audit_entries_total{outcome=\"" + fate + "\"}");
  }

  ErrorCode set(int8_t type, std::string_view resource, std::string_view name, std::optional<std::string_view> value) {
    wire::IncrementalAlterConfigsRequest::Config config{.name = name, .config_operation = !value};
    if (value) config.value = *value;
    wire::IncrementalAlterConfigsRequest::Resource changed;
    changed.resource_type = type, changed.resource_name = resource, changed.configs = std::span(&config, 1);
    wire::IncrementalAlterConfigsRequest request;
    request.resources = std::span(&changed, 1);
    return error_from_wire(
        host_.call<wire::IncrementalAlterConfigsResponse>(root_, request, 1).responses[0].error_code);
  }
  // The request has about `padding_size` bytes of names that no topic has, and then `last`.
  void send_deletion(ConnectionId client, std::string_view last, size_t padding_size = 0) {
    const std::string padding(30'000, 'p');
    std::vector<wire::String> names(padding_size / padding.size(), std::string_view(padding));
    names.emplace_back(last);
    wire::DeleteTopicsRequest request;
    request.topic_names = names;
    request.timeout_ms = 1000;
    host_.send(client, request, 5);
    host_.settle();
  }
  void exceed_rate(const std::string& user) {
    for (size_t size = 0; size <= limits::kAuditBurstSize + limits::kAuditBytesPerSecond; size += 900'000)
      send_deletion(connect(user), "none", 900'000);
  }
  void send_password(ConnectionId client, std::string_view user, std::string_view password) {
    const Digest salted = pbkdf2(Sha2::sha512, BytesView::of(password), BytesView::of("the salt"), 4096);
    wire::AlterUserScramCredentialsRequest::Upsertion upsertion{user, 2, 4096, wire::Bytes(BytesView::of("the salt")),
                                                                wire::Bytes(salted.view())};
    wire::AlterUserScramCredentialsRequest request;
    request.upsertions = std::span(&upsertion, 1);
    host_.send(client, request, 0);
    host_.settle();
  }
  ConnectionId log_in(std::string_view user, std::string_view password) {
    const ConnectionId client = host_.connect(BrokerHost::kSaslListener);
    host_.call<wire::SaslHandshakeResponse>(client, wire::SaslHandshakeRequest{.mechanism = "PLAIN"}, 1);
    const std::string message = plain_message(user, password);
    host_.call<wire::SaslAuthenticateResponse>(
        client, wire::SaslAuthenticateRequest{.auth_bytes = wire::Bytes(BytesView::of(message))}, 2);
    return client;
  }
  void ask_for_topic(ConnectionId client, std::string_view name) {
    wire::MetadataRequest::Topic topic;
    topic.name = name;
    wire::MetadataRequest request;
    request.topics = wire::Array<wire::MetadataRequest::Topic>(std::span(&topic, 1));
    host_.call<wire::MetadataResponse>(client, request, 9);
  }
  int32_t register_schema(const std::string& user, const std::string& query = "") {
    const HttpCallId id(host_.http_responses.size() + 1);
    host_.broker().registry_request(id, {"POST", "/subjects/s/versions" + query, {}, R"({"schema":"hunter"})"},
                                    ListenerId(0), {"127.0.0.1", 1, user});
    host_.settle();
    return host_.http_responses.at(id).status;
  }
  bool exists(std::string_view topic) { return host_.broker().image()->find_topic(topic) != nullptr; }

  BrokerHost host_{{{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
                    {"super.users", "User:root;User:alice;User:ANONYMOUS"},
                    {"ottla.audit.enable", "true"}}};
  ConnectionId root_ = connect("root");
};

TEST_F(Audit, takes_no_markers_of_transactions) {
  send_deletion(connect("root"), "none");
  ASSERT_THAT(entries(kOthers), SizeIs(1));
  const wire::WriteTxnMarkersRequest::Topic marked{kAuditTopic, std::span(&kChanges, 1)};
  const wire::WriteTxnMarkersRequest::Marker marker{.topics = std::span(&marked, 1)};
  const auto& written =
      host_.call<wire::WriteTxnMarkersResponse>(root_, wire::WriteTxnMarkersRequest{std::span(&marker, 1)}, 1);
  EXPECT_EQ(written.markers[0].topics[0].partitions[0].error_code, code(ErrorCode::invalid_topic_exception));

  host_.call<wire::FindCoordinatorResponse>(root_, wire::FindCoordinatorRequest{"t", 1, {}}, 2);
  const wire::AddPartitionsToTxnRequest::Topic topic{kAuditTopic, std::span(&kChanges, 1)};
  const wire::AddPartitionsToTxnRequest::Transaction transaction{.transactional_id = "t",
                                                                 .topics = std::span(&topic, 1)};
  wire::AddPartitionsToTxnRequest request;
  request.transactions = std::span(&transaction, 1);
  const auto& added = host_.call<wire::AddPartitionsToTxnResponse>(root_, request, 4);
  EXPECT_EQ(added.results_by_transaction[0].topic_results[0].results_by_partition[0].partition_error_code,
            code(ErrorCode::topic_authorization_failed));
}

TEST_F(Audit, says_who_has_changed_what_from_where_and_with_what_result) {
  host_.client_address = "10.1.2.3";
  wire::CreateAclsRequest::Creation acl{2, "orders", 4, "User:bob", "*", 3, 3};
  wire::CreateAclsRequest request;
  request.creations = std::span(&acl, 1);
  host_.call<wire::CreateAclsResponse>(connect("alice"), request, 3);
  const std::string entry =
      R"({"time":"2023-11-14T22:13:20.000Z","event":"change","operation":"CreateAcls","outcome":"success",)"
      R"("principal":"User:alice","client":"10.1.2.3","clientId":"test","via":"PLAINTEXT","node":1,)"
      R"("request":{"creations":[{"resourceType":"TOPIC","resourceName":"orders","resourcePatternType":"PREFIXED",)"
      R"("principal":"User:bob","host":"*","operation":"READ","permissionType":"ALLOW"}]},)"
      R"("response":{"results":[{"errorCode":"NONE"}]}})";
  EXPECT_THAT(entries(kChanges), ElementsAre(entry));
  EXPECT_THAT(host_.log().text(), HasSubstr("User:bob"));
  EXPECT_EQ(count_of("stored"), 1);
}

TEST_F(Audit, can_write_every_array_of_every_request_that_it_records) {
  const std::function<void(const wire::Schema&)> check = [&](const wire::Schema& schema) {
    for (const wire::Field& field : schema.all()) {
      if (field.kind == wire::Kind::structure) check(*field.nested);
      using enum wire::Kind;
      const bool is_scalar = field.kind == int32 || field.kind == int64 || field.kind == uuid || field.kind == string;
      EXPECT_TRUE(!field.array || field.kind == structure || is_scalar) << field.name;
    }
  };
#define OTTLA_SERVED(key, Name, name, order, audit) \
  if (std::string_view(#audit) != "none") check(*wire::find_api(int16_t{key})->request().schema);
#include "core/broker/api/served.inc"
#undef OTTLA_SERVED
}

TEST_F(Audit, has_no_secret) {
  send_password(connect("root"), "bob", "hunter");
  set(kBroker, "1", "ssl.keystore.password", "hunter");
  set(kBroker, "1", "listener.name.x.ssl.keystore.password", "hunter");
  set(kBroker, "1", "ssl.keystore.pasword", "hunter");
  set(kBroker, "1", "sasl.oauthbearer.jwks.endpoint.url", "https://bob:hunter@keys");
  set(kBroker, "1", "sasl.oauthbearer.jwks.endpoint.url", "https://keys/?secret=hunter");
  EXPECT_EQ(set(kBroker, "", "log.retention.ms", "1234567"), ErrorCode::none);
  EXPECT_EQ(register_schema("root", "?access_token=hunter"), 200);
  std::vector<std::string> all = entries(kChanges);
  for (const std::string& entry : entries(kOthers)) all.push_back(entry);
  EXPECT_THAT(all, AllOf(SizeIs(8), Contains(HasSubstr("1234567")), Contains(HasSubstr(R"("iterations":4096)"))));
  EXPECT_THAT(all, Each(AllOf(Not(HasSubstr("hunter")), Not(HasSubstr("salt"))))) << "a secret is in the log";
}

TEST_F(Audit, keeps_refused_changes_apart_so_that_they_push_no_change_out) {
  host_.create_topic("t", 1);
  send_deletion(connect("mallory"), "t", 60'000);
  send_deletion(root_, "none");
  EXPECT_EQ(register_schema("mallory"), 403);
  EXPECT_THAT(entries(kChanges), SizeIs(1)) << "the attack succeeded";
  EXPECT_THAT(entries(kOthers), ElementsAre(HasSubstr(R"("truncated":true)"), HasSubstr(R"("outcome":"failure")"),
                                            HasSubstr(R"("outcome":"denied")")));
  EXPECT_LT(entries(kOthers)[0].size(), limits::kAuditExcerptSizeMax);
}

TEST_F(Audit, lets_no_change_hide_behind_padding) {
  host_.create_topic("first", 1);
  host_.create_topic("second", 1);
  send_deletion(root_, "first", limits::kAuditRequestSizeMax - 30'000);
  EXPECT_THAT(entries(kChanges).back(), AllOf(HasSubstr(R"("first")"), HasSubstr(R"("outcome":"partial")")));
  send_deletion(root_, "second", limits::kAuditRequestSizeMax + 30'000);
  EXPECT_TRUE(exists("second")) << "the attack succeeded";
  EXPECT_TRUE(host_.closed(root_));
  EXPECT_THAT(entries(kOthers), ElementsAre(HasSubstr(R"("outcome":"failure")")));
}

TEST_F(Audit, delays_the_changes_of_a_user_who_floods_it_and_leaves_none_out) {
  host_.create_topic("t", 1);
  exceed_rate("alice");
  const ConnectionId alice = connect("alice");
  send_deletion(alice, "t");
  EXPECT_TRUE(exists("t")) << "the flood goes on";
  ask_for_topic(connect("alice"), "by-alice");
  EXPECT_FALSE(exists("by-alice")) << "the flood goes on";
  EXPECT_EQ(register_schema("alice"), 503) << "the flood goes on";
  ask_for_topic(root_, "by-root");
  host_.pass(Duration::from_s(60));
  EXPECT_TRUE(host_.has_response(alice));
  EXPECT_THAT(entries(kChanges), ElementsAre(HasSubstr("CreateTopics"), HasSubstr("by-root"),
                                             AllOf(HasSubstr("DeleteTopics"), HasSubstr("User:alice"))));
}

// Users who may delete the topics "t...", and are no administrators.
class AuditFlood : public Audit {
 protected:
  static constexpr size_t kLargeSize = 300'000;
  static constexpr int kFlooderCount = 20;

  AuditFlood() {
    wire::CreateAclsRequest::Creation acl{2, "t", 4, "User:*", "*", 6, 3};
    wire::CreateAclsRequest request;
    request.creations = std::span(&acl, 1);
    host_.call<wire::CreateAclsResponse>(root_, request, 3);
  }
  // Each user asks for one large change. Together they exceed the common burst by more than 10 seconds.
  void flood() {
    for (int index = 0; index < kFlooderCount; ++index) host_.create_topic("t" + std::to_string(index), 1);
    for (int index = 0; index < kFlooderCount; ++index)
      send_deletion(connect("flooder-" + std::to_string(index)), "t" + std::to_string(index), kLargeSize);
  }
  size_t deleted_count() {
    size_t count = 0;
    for (int index = 0; index < kFlooderCount; ++index) count += exists("t" + std::to_string(index)) ? 0 : 1;
    return count;
  }
};

TEST_F(AuditFlood, stays_within_the_common_rate_and_leaves_no_change_out) {
  flood();
  EXPECT_LE(deleted_count(), limits::kAuditAllBurstSize / kLargeSize + 1) << "the flood goes on";
  const size_t at_first = deleted_count();
  host_.pass(Duration::from_s(5));
  EXPECT_LE(deleted_count(), at_first + 5 * limits::kAuditAllBytesPerSecond / kLargeSize + 1) << "the flood goes on";
  host_.pass(Duration::from_s(20));
  EXPECT_EQ(deleted_count(), kFlooderCount);
  EXPECT_THAT(entries(kChanges), Contains(HasSubstr("DeleteTopics")).Times(kFlooderCount));
}

TEST_F(AuditFlood, counts_changes_that_have_not_ended) {
  for (int index = 0; index < kFlooderCount; ++index) host_.create_topic("t" + std::to_string(index), 1);
  host_.jobs_run = false;
  for (int index = 0; index < kFlooderCount; ++index)
    send_deletion(connect("flooder-" + std::to_string(index)), "t" + std::to_string(index), 900'000);
  host_.jobs_run = true;
  host_.pass(Duration::from_s(1));
  EXPECT_EQ(count_of("lost"), 0) << "the flood goes on";
}

TEST_F(AuditFlood, does_not_delay_an_administrator) {
  host_.create_topic("t", 1);
  flood();
  send_deletion(root_, "t", 900'000);
  EXPECT_FALSE(exists("t")) << "the flood delays others";
}

TEST_F(AuditFlood, delays_another_user_only_by_the_size_of_its_own_change) {
  host_.create_topic("t", 1);
  flood();
  send_deletion(connect("bob"), "t");
  host_.pass(Duration::from_ms(100));
  EXPECT_FALSE(exists("t")) << "the flood delays others";
}

TEST_F(AuditFlood, does_not_keep_another_user_from_the_registry) {
  flood();
  EXPECT_EQ(register_schema("bob"), 403) << "the flood delays others";
}

TEST_F(AuditFlood, of_refused_changes_delays_nobody) {
  host_.create_topic("t", 1);
  host_.create_topic("closed", 1);
  for (size_t size = 0; size <= 2 * limits::kAuditAllBurstSize; size += 900'000)
    send_deletion(connect("mallory-" + std::to_string(size)), "closed", 900'000);
  send_deletion(connect("bob"), "t");
  EXPECT_FALSE(exists("t")) << "the flood delays others";
}

TEST_F(AuditFlood, of_more_users_than_have_a_rate_does_not_delay_an_administrator) {
  host_.create_topic("t", 1);
  for (size_t index = 0; index < limits::kAuditRatesMax; ++index)
    host_.broker().audit({.outcome = AuditOutcome::success, .principal = {"User", std::to_string(index)}});
  exceed_rate("one too many");
  send_deletion(connect("alice"), "t");
  EXPECT_FALSE(exists("t")) << "the flood delays others";
}

TEST(AuditTopic, cannot_be_blocked_by_a_topic_whose_name_collides) {
  BrokerHost host;
  for (const char* name : {"__audit.log", "_.audit_log", "__consumer.offsets"}) {
    wire::CreateTopicsRequest::Topic topic{name, 1, 1, {}, {}};
    const wire::CreateTopicsRequest creation{.topics = std::span(&topic, 1)};
    EXPECT_EQ(host.call<wire::CreateTopicsResponse>(host.connect(), creation, 7).topics[0].error_code,
              code(ErrorCode::invalid_topic_exception))
        << "the attack succeeded with " << name;
  }
}

TEST_F(Audit, drops_a_delayed_request_when_its_user_gets_a_new_password) {
  send_password(root_, "alice", "stolen");
  const ConnectionId thief = log_in("alice", "stolen");
  exceed_rate("alice");
  send_password(thief, "alice", "the thief's");
  send_password(root_, "alice", "new");
  host_.pass(Duration::from_s(60));
  EXPECT_FALSE(host_.closed(log_in("alice", "new"))) << "the attack succeeded";
}

TEST_F(Audit, has_a_change_whose_client_has_not_waited) {
  const auto abandon_deletion = [&](HttpCallId id) {
    host_.jobs_run = false;
    host_.broker().registry_request(id, {"DELETE", "/subjects/s"}, ListenerId(0), {"127.0.0.1", 1, "root"});
    host_.settle();
    host_.broker().registry_request_abandoned(id);
  };
  host_.create_topic("t", 1);
  abandon_deletion(HttpCallId(8));  // while the registry does not exist, so it cannot have begun
  host_.jobs_run = true;
  ASSERT_EQ(register_schema("root"), 200);
  abandon_deletion(HttpCallId(9));
  send_deletion(root_, "t");
  ASSERT_FALSE(host_.has_response(root_));
  host_.disconnect(root_);
  host_.jobs_run = true;
  host_.pass(Duration::from_s(1));
  EXPECT_THAT(entries(kChanges),
              ElementsAre(HasSubstr("CreateTopics"), HasSubstr("POST"), HasSubstr(R"("DELETE","outcome":"unknown")"),
                          HasSubstr(R"("DeleteTopics","outcome":"success")")))
      << "the attack succeeded";
  EXPECT_THAT(entries(kOthers), ElementsAre(HasSubstr(R"("DELETE","outcome":"failure")")));
}

TEST_F(Audit, has_a_dry_run_only_if_it_is_denied) {
  wire::CreateTopicsRequest::Topic topic{"t", 1, 1, {}, {}};
  wire::CreateTopicsRequest request{.topics = std::span(&topic, 1), .validate_only = true};
  for (const char* user : {"root", "mallory"}) host_.call<wire::CreateTopicsResponse>(connect(user), request, 7);
  EXPECT_THAT(entries(kChanges), IsEmpty());
  EXPECT_THAT(entries(kOthers), ElementsAre(HasSubstr(R"("outcome":"denied","principal":"User:mallory")")));
}

TEST_F(Audit, counts_the_failed_logins_of_a_flood_and_still_has_those_of_others) {
  send_password(connect("root"), "alice", "right");
  log_in("alice", "right");
  EXPECT_THAT(entries(kOthers), IsEmpty());
  ASSERT_EQ(set(kBroker, "", "ottla.audit.include", "logins"), ErrorCode::none);
  const std::string address(500, '6');  // few entries use up the burst
  const auto flood = [&] {
    host_.broker().audit({AuditEvent::login, "PLAIN", AuditOutcome::denied, {"User", "alice"}, address});
  };
  for (size_t size = 0; size < limits::kAuditBurstSize; size += 500) flood();
  EXPECT_GT(count_of("suppressed"), 0) << "the flood goes on";
  log_in("alice", "right");
  log_in("alice", "wrong");
  const HttpRequest guess{"GET", "/", {{"authorization", "Basic " + base64_encode(BytesView::of("alice:wrong"))}}};
  host_.broker().registry_request(HttpCallId(1), guess, BrokerHost::kSaslListener, {"10.0.0.1"});
  host_.pass(Duration::from_s(1));
  flood();
  const std::vector<std::string> all = entries(kOthers);
  EXPECT_THAT(std::vector(all.end() - 4, all.end()),
              ElementsAre(HasSubstr(R"("PLAIN","outcome":"success","principal":"User:alice","client":"127.0.0.1")"),
                          HasSubstr(R"("PLAIN","outcome":"denied","principal":"User:alice","client":"127.0.0.1")"),
                          HasSubstr(R"("HTTP","outcome":"denied","principal":"User:alice","client":"10.0.0.1")"),
                          HasSubstr(R"("suppressed":)")))
      << "a login is hidden";
}

TEST_F(Audit, cannot_be_forged_or_erased_even_by_a_super_user) {
  wire::CreateTopicsRequest::Topic topic{kAuditTopic, 1, 1, {}, {}};
  const wire::CreateTopicsRequest creation{.topics = std::span(&topic, 1)};
  EXPECT_EQ(host_.call<wire::CreateTopicsResponse>(root_, creation, 7).topics[0].error_code,
            code(ErrorCode::invalid_request))
      << "the attack succeeded";
  host_.client_id = "__admin_client";
  const SinglePartitionProduce forged(std::string(kAuditTopic), 0, make_batch());
  EXPECT_EQ(only(host_.call<wire::ProduceResponse>(root_, forged.request, 9)).error_code,
            code(ErrorCode::invalid_topic_exception))
      << "the attack succeeded";
  for (const auto& [name, value] : BrokerHost::Settings{{"retention.ms", "1"},
                                                        {"retention.bytes", "1"},
                                                        {"cleanup.policy", "compact"},
                                                        {"max.message.bytes", "100"}}) {
    EXPECT_EQ(set(kTopic, kAuditTopic, name, value), ErrorCode::invalid_config) << "the attack succeeded";
    EXPECT_EQ(set(kTopic, kAuditTopic, name, std::nullopt), ErrorCode::invalid_config) << "the attack succeeded";
  }
  EXPECT_EQ(set(kTopic, kAuditTopic, "retention.ms", "-1"), ErrorCode::none);
  EXPECT_EQ(set(kTopic, kAuditTopic, "retention.bytes", "268435456"), ErrorCode::none);
  const TopicId id = host_.topic_id(kAuditTopic);
  send_deletion(connect("root"), kAuditTopic);
  ASSERT_NE(host_.broker().image()->find_topic(id), nullptr) << "the attack succeeded";
  EXPECT_EQ(set(kBroker, "", "message.max.bytes", "100"), ErrorCode::none);
  EXPECT_EQ(set(kBroker, "", "ottla.audit.enable", "false"), ErrorCode::none);
  host_.create_topic("later", 1);
  EXPECT_THAT(entries(kChanges), Contains(HasSubstr("later"))) << "the attack succeeded";
}

TEST_F(Audit, stores_what_waits_before_the_broker_stops) {
  host_.create_topic("t", 1);
  host_.jobs_run = false;
  EXPECT_EQ(set(8, "1", "root", "LOUD"), ErrorCode::invalid_config);
  EXPECT_EQ(set(8, "1", "root", "LOUDER"), ErrorCode::invalid_config);
  host_.jobs_run = true;
  host_.stop();
  host_.start();
  EXPECT_THAT(entries(kOthers), SizeIs(2));
}

TEST(AuditSetting, is_off_by_default_and_the_requests_that_turn_it_on_and_off_have_entries) {
  BrokerHost host;
  const auto turn = [&](std::string_view value) {
    wire::IncrementalAlterConfigsRequest::Config config{.name = "ottla.audit.enable", .value = value};
    wire::IncrementalAlterConfigsRequest::Resource brokers{kBroker, "", std::span(&config, 1)};
    const wire::IncrementalAlterConfigsRequest request{.resources = std::span(&brokers, 1)};
    host.call<wire::IncrementalAlterConfigsResponse>(host.connect(), request, 1);
  };
  host.create_topic("before", 1);
  EXPECT_EQ(host.broker().image()->find_topic(kAuditTopic), nullptr);
  turn("true");
  turn("false");
  host.create_topic("after", 1);
  EXPECT_THAT(entries_of(host, kChanges), ElementsAre(HasSubstr(R"("value":"true")"), HasSubstr(R"("value":"false")")))
      << "it ends without a trace";
}

// The leader of the topic takes longer to commit than the sender waits.
TEST(AuditStorage, a_batch_that_is_sent_again_is_stored_once) {
  BrokerHost host({{"ottla.audit.enable", "true"}, {"offsets.commit.timeout.ms", "100"}});
  host.create_topic("t", 1);
  host.jobs_run = false;
  host.broker().audit({.operation = "Test", .outcome = AuditOutcome::success});
  host.pass(Duration::from_s(1));
  EXPECT_THAT(host.log().text(), HasSubstr("audit log entries are waiting for their topic"));
  EXPECT_EQ(metric_of(host, "ottla_audit_waiting_entries"), 1);
  host.jobs_run = true;
  host.pass(Duration::from_s(1));
  EXPECT_THAT(entries_of(host, kChanges), SizeIs(2)) << "an entry is there twice";
  EXPECT_EQ(metric_of(host, "ottla_audit_waiting_entries"), 0);
}

TEST(AuditStorage, an_entry_without_room_is_counted_and_logged) {
  BrokerHost host(BrokerHost::Settings{{"ottla.audit.enable", "true"}});
  host.jobs_run = false;
  const std::string large = '"' + std::string(limits::kAuditQueueSizeMax / 2, 'x') + '"';
  for (const char* operation : {"Kept", "Lost"})
    host.broker().audit({.operation = operation, .outcome = AuditOutcome::success, .request = large});
  EXPECT_EQ(metric_of(host, R"(ottla_audit_entries_total{outcome="lost"})"), 1) << "the queue has no limit";
  EXPECT_TRUE(host.log().text().find("an entry may be missing from the audit log") != std::string::npos);
  host.jobs_run = true;
  host.pass(Duration::from_s(1));
  EXPECT_EQ(metric_of(host, R"(ottla_audit_entries_total{outcome="stored"})"), 1);
}

}  // namespace
}  // namespace ottla::audit_log_test
