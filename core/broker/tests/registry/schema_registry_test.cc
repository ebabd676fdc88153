// Tests the schema registry of a single broker: its access checks, its jobs and its bounds. The simulator's workload
// `schemas` tests the replication.
#include <gtest/gtest.h>

#include "core/base/base64.h"
#include "core/broker/tests/broker_testing.h"
#include "core/model/topic_name.h"

namespace ottla::schema_registry_test {
namespace {

HttpRequest registration(const std::string& subject, const std::string& schema) {
  return {"POST", "/subjects/" + subject + "/versions", {}, R"({"schema":")" + schema + "\"}"};
}

HttpRequest with_password(const std::string& password) {
  return {"GET", "/subjects", {{"authorization", "Basic " + base64_encode(BytesView::of("admin:" + password))}}};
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
                    {"super.users", "User:root"}}};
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
  EXPECT_EQ(host_.job_count(), limits::kSchemaJobsMax);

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

}  // namespace
}  // namespace ottla::schema_registry_test
