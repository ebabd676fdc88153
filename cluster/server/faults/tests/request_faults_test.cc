// The rules of request faults that have mutants. bindings-tests/broker/faults/inject_test.py tests all else.
#include <gtest/gtest.h>

#include "cluster/server/embedded/embedded_cluster.h"
#include "cluster/transport/net/tests/test_client_testing.h"
#include "core/protocol/wire/frame.h"
#include "core/protocol/wire/messages/19_create_topics.h"
#include "core/protocol/wire/messages/36_sasl_authenticate.h"

namespace ottla {
namespace {

class RequestFaults : public testing::Test {
 protected:
  // Waits for the response, and returns the request's entry in the log.
  template <class Request>
  std::string send(const Request& request) {
    const std::string& servers = cluster_->bootstrap_servers();
    TestClient client(static_cast<uint16_t>(std::stoi(servers.substr(servers.rfind(':') + 1))));
    BytesBuffer out;
    EXPECT_TRUE(wire::encode_request(request, {.api_version = 2}, out).ok());
    client.send(std::string(out.view().text()));
    EXPECT_EQ(client.receive(wire::kFramePrefixSize).size(), wire::kFramePrefixSize);
    return cluster_->fault("requests", R"({"last":1})").value();
  }

  const std::unique_ptr<EmbeddedCluster> cluster_ = EmbeddedCluster::open({}).value();
};

TEST_F(RequestFaults, the_part_that_fails_has_no_effect) {
  ASSERT_TRUE(
      cluster_->fault("inject", R"({"api":"CreateTopics","error":"POLICY_VIOLATION","topic":"a","times":1})").ok());
  wire::CreateTopicsRequest::Topic topics[2];
  topics[0].name = "a";
  topics[1].name = "b";
  for (auto& topic : topics) topic.num_partitions = topic.replication_factor = 1;
  wire::CreateTopicsRequest request;
  request.topics = topics;
  ASSERT_NE(send(request).find(R"("errors":["POLICY_VIOLATION"])"), std::string::npos);
  request.topics = std::span(topics, 1);
  EXPECT_NE(send(request).find(R"("errors":[])"), std::string::npos) << "the failed topic was created";
}

TEST_F(RequestFaults, the_log_has_no_secrets) {
  ASSERT_TRUE(cluster_->fault("record_requests", "{}").ok());
  wire::SaslAuthenticateRequest login;
  login.auth_bytes = BytesView::of("hush");
  EXPECT_NE(send(login).find(R"({"authBytes":"[hidden]"})"), std::string::npos) << "the log has a token";

  const wire::CreateTopicsRequest::Config configs[] = {{"ssl.key.password", "hush"}};
  wire::CreateTopicsRequest::Topic topic;
  topic.configs = configs;
  wire::CreateTopicsRequest create;
  create.topics = std::span(&topic, 1);
  EXPECT_EQ(send(create).find("hush"), std::string::npos) << "the log has a password";
}

}  // namespace
}  // namespace ottla
