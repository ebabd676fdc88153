// DescribeLogDirs on a whole broker: lists its directory and the partitions in it, but not the metadata log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/broker_testing.h"
#include "core/protocol/wire/messages/03_metadata.h"
#include "core/protocol/wire/messages/35_describe_log_dirs.h"

namespace ottla::log_dirs_test {
namespace {

using Request = wire::DescribeLogDirsRequest;
using Response = wire::DescribeLogDirsResponse;

class LogDirs : public testing::Test {
 protected:
  template <wire::WireMessage M, wire::WireMessage R>
  R call(const M& request, wire::Version version) {
    return host_.call<R>(connection_, request, version);
  }
  void make_topics(std::initializer_list<const char*> names) {
    std::vector<wire::MetadataRequest::Topic> topics;
    for (const char* name : names) topics.push_back({Uuid::zero(), wire::String(name)});
    wire::MetadataRequest request;
    request.topics = topics;
    const auto response = call<wire::MetadataRequest, wire::MetadataResponse>(request, 12);
    for (const auto& topic : response.topics) ASSERT_EQ(topic.error_code, 0) << topic.name.or_empty().view();
  }
  // The partitions in the only directory: "a:0,1 b:0".
  static std::string text_of(const Response& response) {
    OTTLA_ASSERT(response.results.size() == 1);
    std::string text;
    for (const auto& topic : response.results[0].topics) {
      text += (text.empty() ? "" : " ") + std::string(topic.name);
      for (const auto& partition : topic.partitions) text += ":" + std::to_string(partition.partition_index);
    }
    return text;
  }

  BrokerHost host_{{{"num.partitions", "2"}}};
  ConnectionId connection_ = host_.connect();
};

TEST_F(LogDirs, list_every_partition_and_the_free_space) {
  make_topics({"b", "a"});
  Request all;
  all.topics = wire::null;
  for (wire::Version version = 0; version <= 5; ++version) {
    const auto response = call<Request, Response>(all, version);
    EXPECT_EQ(response.error_code, 0);
    EXPECT_EQ(text_of(response), "a:0:1 b:0:1") << "the metadata log is none of them";
    EXPECT_EQ(response.results[0].error_code, 0);
    EXPECT_EQ(response.results[0].log_dir.view(), "sim");
    EXPECT_EQ(response.results[0].topics[0].partitions[0].partition_size, 0);
    EXPECT_FALSE(response.results[0].topics[0].partitions[0].is_future_key);
    if (version < 4) continue;
    EXPECT_GT(response.results[0].total_bytes, 0);
    EXPECT_LE(response.results[0].usable_bytes, response.results[0].total_bytes);
  }
}

TEST_F(LogDirs, list_the_requested_partitions_once) {
  make_topics({"a", "b", "c"});
  const int32_t partition_1[] = {1};
  const int32_t some[] = {7, 0, -1, 0};
  const Request::Topic topics[] = {
      {"c", partition_1}, {"a", some}, {"unknown", partition_1}, {"c", some}, {"__cluster_metadata", some}};
  Request request;
  request.topics = topics;
  EXPECT_EQ(text_of(call<Request, Response>(request, 5)), "a:0 c:0:1");
  request.topics = wire::empty;
  EXPECT_EQ(text_of(call<Request, Response>(request, 5)), "");
}

}  // namespace
}  // namespace ottla::log_dirs_test
