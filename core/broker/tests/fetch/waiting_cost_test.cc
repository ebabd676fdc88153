// While a fetch waits, an append costs one look at the partition that moved, however many partitions the fetch names.
#include <gtest/gtest.h>

#include "core/broker/runtime/metrics.h"
#include "core/broker/tests/broker_testing.h"

namespace ottla::waiting_cost_test {
namespace {

constexpr int32_t kPartitions = 3'000;
constexpr int kAppends = 400;

class WaitingCost : public testing::TestWithParam<bool> {
 protected:
  WaitingCost() : partitions(kPartitions) {
    host.log().set_min_level(LogLevel::warn);
    host.create_topic("t", kPartitions, {{"ottla.durability", "replicated"}});
    producer = host.connect();
    // Each partition has records, but not enough for a response.
    for (int32_t index = 0; index < kPartitions; ++index) append(index);
    for (int32_t index = 0; index < kPartitions; ++index) {
      partitions[static_cast<size_t>(index)].partition = index;
      partitions[static_cast<size_t>(index)].partition_max_bytes = 1 << 20;
    }
    topic.topic = "t";
    topic.partitions = partitions;
    request.topics = std::span(&topic, 1);
  }

  void append(int32_t partition) {
    const SinglePartitionProduce produce("t", partition, make_batch());
    ASSERT_EQ(only(host.call<wire::ProduceResponse>(producer, produce.request, 9)).error_code, 0);
  }

  BrokerHost host;
  ConnectionId producer;
  std::vector<wire::FetchRequest::Partition> partitions;
  wire::FetchRequest::Topic topic;
  wire::FetchRequest request;
};

TEST_P(WaitingCost, does_not_grow_with_the_partitions_of_a_fetch) {
  const ConnectionId client = host.connect();
  request.max_wait_ms = 0;
  request.min_bytes = 0;
  if (GetParam()) {
    request.session_epoch = 0;
    request.session_id = host.call<wire::FetchResponse>(client, request, 12).session_id;
    ASSERT_NE(request.session_id, 0);
    request.session_epoch = 1;
    request.topics = {};
  } else {
    request.session_epoch = -1;
  }
  request.max_wait_ms = 1'000'000;
  request.min_bytes = 100'000'000;
  request.max_bytes = 200'000'000;
  host.send(client, request, 12);
  host.settle();
  ASSERT_FALSE(host.has_response(client));
  const uint64_t before = host.broker().metrics().fetch_reads();
  for (int i = 0; i < kAppends; ++i) append(i);
  EXPECT_FALSE(host.has_response(client));
  const uint64_t reads = host.broker().metrics().fetch_reads() - before;
  EXPECT_GE(reads, uint64_t{kAppends});
  EXPECT_LT(reads, uint64_t{10 * kAppends}) << "a look at every partition would make " << kAppends * kPartitions;
}

INSTANTIATE_TEST_SUITE_P(, WaitingCost, testing::Bool(),
                         [](const auto& test) { return test.param ? "in_a_session" : "without_a_session"; });

}  // namespace
}  // namespace ottla::waiting_cost_test
