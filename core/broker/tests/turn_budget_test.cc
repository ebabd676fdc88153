// No turn grows with the number of requests, or with the partitions that one of them names.
#include <gtest/gtest.h>
#include <algorithm>
#include <string>
#include <vector>

#include "core/broker/tests/broker_testing.h"
#include "core/broker/tests/fetch/fetch_testing.h"
#include "core/protocol/wire/messages/02_list_offsets.h"
#include "core/protocol/wire/messages/18_api_versions.h"
#include "core/protocol/wire/messages/21_delete_records.h"
#include "core/protocol/wire/messages/23_offset_for_leader_epoch.h"
#include "core/protocol/wire/messages/35_describe_log_dirs.h"

namespace ottla::turn_budget_test {
namespace {

constexpr int32_t kPartitions = 600;
constexpr int64_t kWorkMax = 100;

class TurnBudgets : public testing::Test {
 protected:
  TurnBudgets() {
    host.log().set_min_level(LogLevel::warn);
    host.stop();
    host.turn_work_max = kWorkMax;
    host.start();
    host.create_topic("t", kPartitions, {{"ottla.durability", "replicated"}});
    client = host.connect();
    other = host.connect();
  }

  // Returns the number of turns.
  int turns_until_response(ConnectionId id) {
    int turns = 0;
    for (; turns < 10'000 && !host.has_response(id); ++turns) host.turn();
    return turns;
  }
  void append(int32_t partition, const std::string& value) {
    const SinglePartitionProduce produce("t", partition, make_batch({.value = value}));
    host.send(other, produce.request, 9);
    turns_until_response(other);
    ASSERT_EQ(only(host.receive<wire::ProduceResponse>(other)).error_code, 0);
  }
  static MultiPartitionFetch fetch_of_all() {
    std::vector<std::pair<int32_t, int64_t>> offsets;
    for (int32_t index = 0; index < kPartitions; ++index) offsets.emplace_back(index, 0);
    return {"t", offsets};
  }

  BrokerHost host;
  ConnectionId client;
  ConnectionId other;
};

TEST_F(TurnBudgets, a_produce_request_of_many_batches_keeps_its_order_and_lets_others_in) {
  constexpr int32_t kBatches = 100;
  append(0, "first");
  SinglePartitionProduce many("t", 0, "");
  std::vector<std::string> batches;
  for (int32_t at = 0; at <= kBatches; ++at) {
    batches.push_back(make_batch({.value = std::string(60'000, 'v'),
                                  .compression = CompressionType::zstd,
                                  .producer = ProducerId(1),
                                  .sequence = at}));
  }
  many.partitions.resize(kBatches);
  for (size_t at = 0; at < many.partitions.size(); ++at)
    many.partitions[at].records = wire::Records(BytesView::of(batches[at]));
  many.topics[0].partition_data = many.partitions;
  host.send(client, many.request, 9);
  host.send(client, SinglePartitionProduce("t", 0, batches.back()).request, 9);
  host.send(other, wire::ApiVersionsRequest(), 0);
  EXPECT_LE(turns_until_response(other), 2);
  EXPECT_GT(turns_until_response(client), kBatches / 2);
  host.settle();
  int64_t offset = 1;
  for (const auto& result : host.receive<wire::ProduceResponse>(client).responses[0].partition_responses) {
    EXPECT_EQ(result.base_offset, offset++);
  }
  EXPECT_EQ(only(host.receive<wire::ProduceResponse>(client)).base_offset, kBatches + 1);
}

TEST_F(TurnBudgets, a_produce_request_finds_the_logs_that_were_loaded_while_it_paused) {
  host.stop();
  host.start();
  client = host.connect();
  SinglePartitionProduce all("t", 0, make_batch());
  all.partitions.resize(kPartitions, all.partitions[0]);
  for (int32_t index = 0; index < kPartitions; ++index) all.partitions[static_cast<size_t>(index)].index = index;
  all.topics[0].partition_data = all.partitions;
  const auto& results = host.call<wire::ProduceResponse>(client, all.request, 9).responses[0].partition_responses;
  EXPECT_EQ(std::ranges::count(results, 0, &wire::ProduceResponse::Partition::base_offset), kPartitions);
}

TEST_F(TurnBudgets, connections_take_turns) {
  // All of them fit into the buffer that the host fills with one read.
  std::string frames;
  for (int32_t id = 0; id < 500; ++id) {
    BytesBuffer frame;
    ASSERT_TRUE(wire::encode_request(wire::ApiVersionsRequest(), {.correlation_id = id, .client_id = ""}, frame).ok());
    frames += frame.view().text();
  }
  host.send_bytes(client, BytesView::of(frames));
  EXPECT_TRUE(host.broker().receive_buffer(client).empty()) << "the host must not read the end of the connection yet";
  std::vector<ConnectionId> small;
  for (int i = 0; i < 100; ++i) host.send(small.emplace_back(host.connect()), wire::ApiVersionsRequest(), 0);
  EXPECT_LE(turns_until_response(small.front()), 1);
  EXPECT_FALSE(host.has_response(small.back()));
  turns_until_response(small.back());
  const size_t response_size = host.received(small.back()).size();
  EXPECT_LT(host.received(client).size(), 100 * response_size);
  host.settle();
  EXPECT_EQ(host.received(client).size(), 500 * response_size);
}

TEST_F(TurnBudgets, many_fetches_are_woken_over_several_turns) {
  std::vector<ConnectionId> consumers;
  for (int i = 0; i < 300; ++i) {
    host.send(consumers.emplace_back(host.connect()), SinglePartitionFetch("t", i % 2, 0).request, 12);
  }
  host.settle();
  const auto answered = [&] {
    return std::ranges::count_if(consumers, [&](ConnectionId id) { return host.has_response(id); });
  };
  append(0, "a");
  EXPECT_LT(answered(), 100);
  host.settle();
  EXPECT_EQ(answered(), 150);
  host.broker().tick(host.now() + Duration::from_s(1), host.wall());
  EXPECT_LT(host.broker().turn_work(), 2 * kWorkMax) << "the others have reached their deadline";
}

TEST_F(TurnBudgets, a_fetch_keeps_its_records_while_other_fetches_run) {
  const auto value_of = [](int32_t index) {
    return std::to_string(index) + std::string(index % 20 == 0 ? 5000 : 1, 'v');
  };
  for (int32_t index = 0; index < kPartitions; index += 10) append(index, value_of(index));
  host.call<wire::FetchResponse>(client, fetch_of_all().request, 12);  // loads the logs
  host.send(client, fetch_of_all().request, 12);
  int turns = 0;
  for (; !host.has_response(client) && turns < 100; ++turns) {
    host.send(host.connect(), SinglePartitionFetch("t", 20, 0).request, 12);
    host.turn();
  }
  EXPECT_GT(turns, 2);
  const auto& results = host.receive<wire::FetchResponse>(client).responses[0].partitions;
  ASSERT_EQ(results.size(), size_t{kPartitions});
  for (const auto& result : results) {
    const auto records = records_of(result);
    ASSERT_EQ(records.size(), result.partition_index % 10 == 0 ? 1U : 0U);
    EXPECT_TRUE(records.empty() || records[0].second == value_of(result.partition_index));
  }
}

TEST_F(TurnBudgets, a_fetch_finds_what_was_appended_while_it_paused) {
  append(1, "loads the producer's way");
  for (const bool in_session : {false, true}) {
    const int32_t partition = in_session ? 2 : 0;
    MultiPartitionFetch all = fetch_of_all();
    all.partitions[0].fetch_offset = in_session ? 1 : 0;
    all.partitions[1].fetch_offset = 1;
    all.request.session_epoch = in_session ? 0 : -1;
    all.request.session_id = host.call<wire::FetchResponse>(client, all.request, 12).session_id;
    all.request.session_epoch = in_session ? 1 : -1;
    all.request.max_wait_ms = 100'000;
    host.turn();
    host.send(client, all.request, 12);
    const SinglePartitionProduce produce("t", partition, make_batch());
    host.send(other, produce.request, 9);
    host.settle();
    ASSERT_TRUE(host.has_response(client)) << in_session;
    const auto& results = host.receive<wire::FetchResponse>(client).responses[0].partitions;
    EXPECT_EQ(results[0].partition_index, partition);
    EXPECT_EQ(records_of(results[0]).size(), 1U);
  }
}

TEST_F(TurnBudgets, a_session_keeps_what_was_appended_after_a_paused_fetch_had_reported_the_partition) {
  MultiPartitionFetch all = fetch_of_all();
  host.call<wire::FetchResponse>(client, all.request, 12);  // loads the logs
  all.request.session_epoch = 0;
  all.request.session_id = host.call<wire::FetchResponse>(client, all.request, 12).session_id;
  append(0, "skipped");  // so the next response has a new high watermark, and no records
  all.partitions[0].fetch_offset = 1;
  all.request.session_epoch = 1;
  host.turn();
  host.send(client, all.request, 12);
  append(0, "new");
  ASSERT_FALSE(host.has_response(client));
  host.settle();
  EXPECT_TRUE(records_of(only(host.receive<wire::FetchResponse>(client))).empty());
  all.request.session_epoch = 2;
  all.request.topics = {};
  const auto& next = host.call<wire::FetchResponse>(client, all.request, 12);
  ASSERT_EQ(next.responses.size(), 1U);
  EXPECT_EQ(records_of(only(next)).size(), 1U);
}

TEST_F(TurnBudgets, other_requests_about_all_partitions_take_several_turns) {
  append(kPartitions - 1, "a");
  host.call<wire::FetchResponse>(client, fetch_of_all().request, 12);  // loads the logs
  const auto last_result = [&]<class Response, class Request>(Request request, auto fill) {
    std::vector<typename Request::Partition> partitions(kPartitions);
    typename Request::Topic topic;
    for (int32_t index = 0; index < kPartitions; ++index) fill(topic, partitions[static_cast<size_t>(index)], index);
    topic.partitions = partitions;
    request.topics = std::span(&topic, 1);
    host.turn();
    host.send(client, request, 2);
    EXPECT_GT(turns_until_response(client), 1);
    const auto& results = host.receive<Response>(client).topics[0].partitions;
    EXPECT_EQ(std::ranges::count(results, 0, &Response::Partition::error_code), kPartitions);
    return results[kPartitions - 1];
  };
  wire::ListOffsetsRequest list;
  list.replica_id = -1;
  const auto listed =
      last_result.operator()<wire::ListOffsetsResponse>(list, [](auto& topic, auto& partition, int32_t index) {
        topic.name = "t";
        partition.partition_index = index;
        partition.timestamp = -1;
      });
  EXPECT_EQ(listed.offset, 1);
  const auto epoch = last_result.operator()<wire::OffsetForLeaderEpochResponse>(
      wire::OffsetForLeaderEpochRequest(), [](auto& topic, auto& partition, int32_t index) {
        topic.topic = "t";
        partition.partition = index;
      });
  EXPECT_EQ(epoch.end_offset, 1);
  const auto deleted = last_result.operator()<wire::DeleteRecordsResponse>(
      wire::DeleteRecordsRequest(), [](auto& topic, auto& partition, int32_t index) {
        topic.name = "t";
        partition.partition_index = index;
        partition.offset = -1;
      });
  EXPECT_EQ(deleted.low_watermark, 1);

  wire::DescribeLogDirsRequest directories;
  directories.topics = wire::null;
  host.send(client, directories, 2);
  EXPECT_GT(turns_until_response(client), 1);
  EXPECT_EQ(host.receive<wire::DescribeLogDirsResponse>(client).results[0].topics[0].partitions.size(),
            size_t{kPartitions});
}

}  // namespace
}  // namespace ottla::turn_budget_test
