// Tests the schema registry of a single broker: its access checks, its jobs and its bounds. The simulator's workload
// `schemas` tests the replication.
#include <gtest/gtest.h>

#include "core/broker/partitions/batch_validator.h"
#include "core/broker/tests/broker_testing.h"
#include "core/coordinators/registry/toy_format.h"
#include "core/foundation/base/base64.h"
#include "core/foundation/model/limits/authentication.h"
#include "core/foundation/model/limits/jobs.h"
#include "core/foundation/model/limits/registry.h"
#include "core/foundation/model/topic_name.h"

namespace ottla::schema_registry_test {
namespace {

HttpRequest registration(const std::string& subject, const std::string& schema) {
  return {"POST", "/subjects/" + subject + "/versions", {}, R"({"schema":")" + schema + "\"}"};
}

HttpRequest with_password(const std::string& password) {
  return {"GET", "/subjects", {{"authorization", "Basic " + base64_encode(BytesView::of("admin:" + password))}}};
}

// Each record has the schema with this id.
std::string batch_of(char id, const std::string& payload, int count) {
  const std::string value = std::string(4, '\0') + id + payload;
  BytesBuffer out;
  BatchBuilder builder;
  builder.start({}, out);
  for (int at = 0; at < count; ++at)
    builder.append({.timestamp = Timestamp::from_ms(1'700'000'000'000), .value = BytesView::of(value)});
  builder.finish();
  return std::string(out.view().text());
}

class BrokerRegistry : public testing::Test {
 protected:
  HttpCallId send(HttpRequest request, const std::string& user = "root", ListenerId listener = ListenerId(0)) {
    const HttpCallId id(++last_id_);
    host_.broker().registry_request(id, std::move(request), listener, {"127.0.0.1", 1, user});
    return id;
  }
  // 0: there is no response yet.
  int32_t status_of(HttpCallId id) {
    if (host_.running()) host_.settle();
    return host_.http_responses.contains(id) ? host_.http_responses.at(id).status : 0;
  }
  const std::string& body_of(HttpCallId id) { return host_.http_responses.at(id).body; }
  void make_secure() {
    sim::SeededEntropy entropy(7);
    host_.stop();
    host_.admin = make_admin_credentials("secret", entropy);
    host_.start();
  }

  BrokerHost host_{{{"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
                    {"super.users", "User:root;User:alice;User:ANONYMOUS"}}};
  const std::string long_schema_ = "a" + std::string(limits::kRegistryInlineWorkSizeMax, ' ');
  uint64_t last_id_ = 0;
};

TEST_F(BrokerRegistry, needs_permissions_to_write_and_to_read) {
  EXPECT_EQ(status_of(send(registration("t-value", "a"), "mallory")), 403);
  EXPECT_EQ(host_.broker().image()->find_topic(kSchemasTopic), nullptr);
  ASSERT_EQ(status_of(send(registration("t-value", "a"))), 200);
  EXPECT_EQ(status_of(send({"GET", "/schemas/ids/1"})), 200);
  EXPECT_EQ(status_of(send(registration("t-value", "a,b?"), "mallory")), 403) << "the attack succeeded";
  EXPECT_EQ(status_of(send({"GET", "/schemas/ids/1"}, "mallory")), 403) << "the attack succeeded";
}

TEST_F(BrokerRegistry, lets_requests_wait_until_it_knows_the_acls) {
  host_.stop();
  HttpCallId early(0);
  host_.on_start = [&] { early = send({"GET", "/schemas/types"}); };
  host_.on_response = [&] { EXPECT_TRUE(host_.broker().ready()) << "the attack succeeded"; };
  host_.start();
  EXPECT_EQ(status_of(early), 200);
}

TEST_F(BrokerRegistry, checks_a_password_in_a_job_and_then_remembers_it) {
  make_secure();
  EXPECT_EQ(status_of(send(with_password("secret"), "", BrokerHost::kSaslListener)), 200);
  EXPECT_EQ(status_of(send(with_password("wrong"), "", BrokerHost::kSaslListener)), 401) << "the attack succeeded";
  EXPECT_EQ(status_of(send({"GET", "/subjects"}, "root", BrokerHost::kSaslListener)), 401);

  host_.jobs_run = false;
  for (size_t i = 0; i < limits::kHttpPasswordChecksMax; ++i)
    send(with_password("wrong"), "", BrokerHost::kSaslListener);
  EXPECT_EQ(status_of(HttpCallId(last_id_)), 0);
  EXPECT_EQ(status_of(send(with_password("wrong"), "", BrokerHost::kSaslListener)), 503);
  EXPECT_EQ(status_of(send(with_password("secret"), "", BrokerHost::kSaslListener)), 200);
}

TEST_F(BrokerRegistry, serves_others_while_jobs_parse_and_ends_every_wait) {
  ASSERT_EQ(status_of(send(registration("t-value", "a"))), 200);
  host_.jobs_run = false;
  const HttpCallId first = send(registration("u-value", long_schema_));
  for (int i = 0; i < 5; ++i) send(registration("v-value", long_schema_));
  EXPECT_EQ(status_of(send({"GET", "/subjects"})), 200);
  EXPECT_EQ(status_of(first), 0);
  EXPECT_EQ(host_.job_count(), limits::kJobsOfOneUserMax);

  host_.pass(Duration::from_s(11));
  EXPECT_EQ(status_of(first), 500);
  host_.jobs_run = true;
  host_.pass(Duration::from_s(1));
  const HttpCallId list = send({"GET", "/subjects"});
  ASSERT_EQ(status_of(list), 200);
  EXPECT_EQ(body_of(list), R"(["t-value"])");
}

TEST_F(BrokerRegistry, bounds_the_requests_that_wait) {
  const HttpCallId first = send({"GET", "/subjects"});
  for (size_t i = 1; i < limits::kRegistryRequestsMax; ++i) send({"GET", "/subjects"});
  EXPECT_EQ(status_of(send({"GET", "/subjects"})), 503);
  EXPECT_EQ(status_of(first), 200);
  EXPECT_EQ(status_of(send({"GET", "/subjects"})), 200);
}

TEST_F(BrokerRegistry, answers_what_waits_when_the_broker_stops) {
  const HttpCallId waiting = send(registration("t-value", long_schema_));
  host_.stop();
  EXPECT_NE(status_of(waiting), 0);
}

TEST_F(BrokerRegistry, leaves_places_and_jobs_to_other_users) {
  host_.stop();
  host_.memory = MemoryBudget(MemoryBudget::kSizeMin);
  host_.start();
  ASSERT_EQ(status_of(send(registration("t-value", "a"))), 200);
  host_.jobs_run = false;
  int32_t status = 0;
  for (int i = 0; i < 500 && status == 0; ++i) status = status_of(send(registration("u-value", long_schema_)));
  EXPECT_EQ(status, 503);
  EXPECT_EQ(host_.log().count_of("limit=http_memory where=User:root"), 1U);
  const HttpCallId other = send(registration("v-value", long_schema_), "alice");
  EXPECT_EQ(status_of(other), 0) << "the attack succeeded";
  EXPECT_EQ(host_.job_count(), limits::kJobsOfOneUserMax + 1) << "the attack succeeded";
  host_.jobs_run = true;
  EXPECT_EQ(status_of(other), 200);
}

TEST_F(BrokerRegistry, ends_the_work_for_a_client_that_has_gone) {
  ASSERT_EQ(status_of(send(registration("t-value", "a"))), 200);
  host_.jobs_run = false;
  const HttpCallId gone = send(registration("u-value", long_schema_));
  ASSERT_EQ(status_of(gone), 0);
  host_.broker().registry_request_abandoned(gone);
  host_.settle();
  host_.jobs_run = true;
  host_.pass(Duration::from_s(1));
  EXPECT_EQ(status_of(send({"GET", "/subjects/u-value/versions"})), 404) << "the work went on";
}

TEST_F(BrokerRegistry, gives_the_payloads_of_a_batch_one_budget) {
  host_.create_topic("t", 1, {{"ottla.schema.validation.payload", "true"}});
  ASSERT_EQ(status_of(send(registration("t-value", "slow"))), 200);
  const ConnectionId client = host_.connect();
  const auto produce = [&](int count) {
    const SinglePartitionProduce sent("t", 0, batch_of(1, "slow", count));
    return only(host_.call<wire::ProduceResponse>(client, sent.request, 9)).error_code;
  };
  EXPECT_EQ(produce(9), 0);
  EXPECT_EQ(produce(11), code(ErrorCode::invalid_record)) << "the attack succeeded";
  EXPECT_EQ(host_.log().count_of("limit=job_work where=User:ANONYMOUS"), 1U);
  EXPECT_EQ(produce(9), 0);
}

TEST(SchemaValidation, parses_in_its_job_what_the_cache_has_dropped) {
  const auto content = std::make_shared<const registry::SchemaContent>(registry::SchemaContent{.text = "a"});
  const auto known =
      std::make_shared<KnownSchemas>(KnownSchemas{.by_key = {}, .parser = &toy_parser(), .job_size_max = 4096});
  known->by_key[1] =
      std::make_shared<KnownSchema>(KnownSchema{{"a"}, std::make_shared<registry::Parse>(registry::Parse{content})});
  BatchToValidate input{.batch = Bytes::copy_of(BytesView::of(batch_of(1, "a", 2))),
                        .rules = {},
                        .now = Timestamp::from_ms(1'700'000'000'000),
                        .schemas = known};
  input.rules.batch_size_max = 4096;
  input.rules.schemas.value = SubjectStrategy::record;
  using enum BatchValidator::Where;
  BatchValidator validator;
  EXPECT_EQ(validator.validate(input, event_loop).error().schemas.needed.size(), 1U);
  input.are_schemas_current = true;
  EXPECT_TRUE(validator.validate(input, event_loop).error().too_large_for_event_loop);
  std::atomic<bool> is_cancelled = false;
  EXPECT_TRUE(validator.validate(input, background_job, &is_cancelled).ok());
  is_cancelled = true;
  EXPECT_FALSE(validator.validate(input, background_job, &is_cancelled).ok());
}

}  // namespace
}  // namespace ottla::schema_registry_test
