// A broker with a topic, a producer and a client that fetches, for tests of Fetch.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "core/broker/tests/broker_testing.h"

namespace ottla {

class FetchTest : public testing::Test {
 protected:
  FetchTest() {
    host.create_topic("t", 3);
    producer = host.connect();
    client = host.connect();
  }
  void produce(const std::string& value, int32_t partition = 0, const std::string& topic = "t") {
    const SinglePartitionProduce write(topic, partition, make_batch({.value = value}));
    ASSERT_EQ(only(host.call<wire::ProduceResponse>(producer, write.request, 9)).error_code, 0);
  }
  const wire::FetchResponse& fetch(const wire::FetchRequest& request, wire::Version version = 12) {
    return host.call<wire::FetchResponse>(client, request, version);
  }

  BrokerHost host;
  ConnectionId producer;
  ConnectionId client;
};

// A request of many partitions of one topic.
struct MultiPartitionFetch {
  MultiPartitionFetch(std::string topic, const std::vector<std::pair<int32_t, int64_t>>& offsets, TopicId id = {})
      : name(std::move(topic)) {
    for (const auto& [partition, offset] : offsets) {
      partitions.emplace_back();
      partitions.back().partition = partition;
      partitions.back().fetch_offset = offset;
      partitions.back().partition_max_bytes = 1 << 20;
    }
    topics.resize(partitions.empty() ? 0 : 1);
    if (!topics.empty()) {
      topics[0].topic = std::string_view(name);
      topics[0].topic_id = id;
      topics[0].partitions = partitions;
    }
    request.topics = topics;
    request.min_bytes = 1;
    request.max_wait_ms = 0;
  }
  wire::FetchRequest request;
  std::string name;
  std::vector<wire::FetchRequest::Partition> partitions;
  std::vector<wire::FetchRequest::Topic> topics;
};

inline std::vector<int32_t> partitions_of(const wire::FetchResponse& response) {
  std::vector<int32_t> indexes;
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partitions) indexes.push_back(partition.partition_index);
  }
  return indexes;
}

}  // namespace ottla
