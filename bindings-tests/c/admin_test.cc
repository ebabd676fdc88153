// Tests the admin operations.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <ottla/ottla.hpp>

namespace {

ottla::Client client_at(const std::string& servers) {
  ottla::Options options;
  options.set("bootstrap.servers", servers);
  return ottla::Client(options);
}

TEST(CAdmin, creates_describes_and_deletes_a_topic) {
  const ottla::Cluster cluster;
  const ottla::Client client = client_at(cluster.bootstrap_servers());
  EXPECT_EQ(client.admin("create_topic", R"({"topic": "t", "partitions": 2})"), R"({"topic":"t"})");
  EXPECT_THAT(client.admin("list_topics"), testing::HasSubstr(R"({"topic":"t","partitions":2,"replicationFactor":1,)"));
  EXPECT_THAT(client.admin("describe_cluster"), testing::HasSubstr(R"("health":"healthy")"));
  EXPECT_THAT(client.admin("can_stop", R"({"nodes": [1]})"), testing::HasSubstr(R"("canStop":false)"));

  const ottla::Queue queue(1);
  client.admin("create_topic", R"({"topic": "t"})", 30'000, queue, 7);
  const ottla::Events events = queue.poll(-1);
  EXPECT_EQ(events.tag(0), 7U);
  EXPECT_EQ(events.code(0), OTTLA_ERROR_TOPIC_ALREADY_EXISTS);
  EXPECT_THAT(std::string(events.text(0)), testing::StartsWith("topic t: "));

  EXPECT_EQ(client.admin("delete_topic", R"({"topic": "t"})"), R"({"topic":"t"})");
  EXPECT_EQ(client.admin("list_topics"), "[]");
}

TEST(CAdmin, creates_describes_and_deletes_a_share_group) {
  const ottla::Cluster cluster;
  const ottla::Client client = client_at(cluster.bootstrap_servers());
  EXPECT_EQ(client.admin("create_topic", R"({"topic": "t"})"), R"({"topic":"t"})");
  EXPECT_THAT(client.admin("reset_offsets", R"({"group": "g", "topic": "t", "to": "earliest", "share": true})"),
              testing::HasSubstr(R"("previousOffset":null,"offset":0,)"));
  EXPECT_THAT(client.admin("describe_group", R"({"group": "g"})"),
              testing::HasSubstr(R"("lag":0,"waiting":0,"unfinished":0,"dead":0,"deadLetterProblem":null,)"));
  EXPECT_EQ(client.admin("delete_group", R"({"group": "g"})"), R"({"group":"g"})");
}

TEST(CAdmin, refuses_wrong_arguments_at_once_and_keeps_the_slot_of_the_queue) {
  const ottla::Client client = client_at("127.0.0.1:1");
  const ottla::Queue queue(1);
  const auto refusal = [&](const char* operation, const char* arguments) {
    ottla_error* error = ottla_client_admin(client.handle(), operation, arguments, 0, queue.handle(), 0);
    EXPECT_EQ(ottla_error_code(error), OTTLA_ERROR_INVALID_ARGUMENT);
    const std::string message = ottla_error_message(error);
    ottla_error_destroy(error);
    return message;
  };
  EXPECT_THAT(refusal(nullptr, "{}"), testing::HasSubstr("the operation's name is NULL"));
  EXPECT_THAT(refusal("stop", "{}"), testing::HasSubstr("there is no operation stop, only describe_cluster, "));
  EXPECT_THAT(refusal("can_stop", "{"), testing::StartsWith("can_stop: "));
  EXPECT_EQ(refusal("can_stop", nullptr), "can_stop: needs the argument nodes");
  EXPECT_EQ(refusal("can_stop", R"({"nodes": 1})"), "can_stop: nodes: expects an array");
  EXPECT_THAT(refusal("delete_topic", R"({"name": "t"})"), testing::HasSubstr("no argument name, only topic, "));
  client.admin("list_topics", "{}", 20, queue, 0);
  EXPECT_EQ(queue.poll(-1).code(0), OTTLA_ERROR_TIMED_OUT);
}

TEST(CAdmin, an_operation_ends_when_its_client_is_destroyed) {
  const ottla::Queue queue(1);
  client_at("127.0.0.1:1").admin("list_groups", "{}", -1, queue, 0);
  EXPECT_EQ(queue.poll(0).code(0), OTTLA_ERROR_CLOSED);
}

}  // namespace
