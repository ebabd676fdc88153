// ListOffsets, OffsetForLeaderEpoch, DeleteRecords and DescribeProducers, also across a stop and a start of the broker.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/broker_testing.h"
#include "core/foundation/base/tests/alloc_count_testing.h"
#include "core/foundation/model/limits/units.h"
#include "core/protocol/record/batch_builder.h"
#include "core/protocol/wire/messages/02_list_offsets.h"
#include "core/protocol/wire/messages/21_delete_records.h"
#include "core/protocol/wire/messages/23_offset_for_leader_epoch.h"
#include "core/protocol/wire/messages/61_describe_producers.h"

namespace ottla::offsets_test {
namespace {

using wire::ProduceResponse;

class Offsets : public testing::Test {
 protected:
  Offsets() {
    host.create_topic("t", 1);
    client = host.connect();
  }
  void produce(int64_t timestamp_ms, int count = 1) {
    const SinglePartitionProduce single("t", 0,
                                        make_batch({.count = count, .timestamp = Timestamp::from_ms(timestamp_ms)}));
    ASSERT_EQ(only(host.call<ProduceResponse>(client, single.request, 9)).error_code, 0);
  }
  void send_request(int64_t timestamp, wire::Version version = 11, int32_t count = 1) {
    std::vector<wire::ListOffsetsRequest::Partition> partitions(1);
    partitions[0].timestamp = timestamp;
    partitions[0].max_num_offsets = count;
    std::vector<wire::ListOffsetsRequest::Topic> topics(1);
    topics[0].name = "t";
    topics[0].partitions = partitions;
    wire::ListOffsetsRequest request;
    request.replica_id = replica_id;
    request.topics = topics;
    host.send(client, request, version);
    host.settle();
  }
  wire::ListOffsetsResponse::Partition receive() {
    return host.receive<wire::ListOffsetsResponse>(client).topics[0].partitions[0];
  }
  wire::ListOffsetsResponse::Partition list(int64_t timestamp, wire::Version version = 11, int32_t count = 1) {
    send_request(timestamp, version, count);
    return receive();
  }
  wire::DeleteRecordsResponse::Partition remove(int64_t offset, const char* topic = "t") {
    std::vector<wire::DeleteRecordsRequest::Partition> partitions(1);
    partitions[0].offset = offset;
    std::vector<wire::DeleteRecordsRequest::Topic> topics(1);
    topics[0].name = topic;
    topics[0].partitions = partitions;
    wire::DeleteRecordsRequest request;
    request.topics = topics;
    return host.call<wire::DeleteRecordsResponse>(client, request, 2).topics[0].partitions[0];
  }

  BrokerHost host;
  ConnectionId client;
  int32_t replica_id = -1;
};

// kafka-python 3.0.0 to 3.0.11 sends the id 0.
TEST_F(Offsets, are_listed_for_a_consumer_with_a_brokers_id) {
  produce(1000, 3);
  for (const int32_t id : {0, 1, 7}) {
    replica_id = id;
    EXPECT_EQ(list(-2).offset, 0) << id;
    EXPECT_EQ(list(-1).offset, 3) << id;
    EXPECT_EQ(list(1000).offset, 0) << id;
  }
}

TEST_F(Offsets, are_listed_for_special_timestamps) {
  EXPECT_EQ(list(-1).offset, 0);
  EXPECT_EQ(list(-3).offset, -1);
  for (const int64_t timestamp : {1000, 3000, 2000}) produce(timestamp);
  EXPECT_EQ(list(-1).offset, 3);
  EXPECT_EQ(list(-1).timestamp, -1);
  EXPECT_EQ(list(-2).offset, 0);
  EXPECT_EQ(list(-3).offset, 1);
  EXPECT_EQ(list(-3).timestamp, 3000);
  EXPECT_EQ(list(-4).offset, 0);
  EXPECT_EQ(list(-5).offset, -1);
  EXPECT_EQ(list(-6).offset, -1);
  EXPECT_EQ(list(-3, 6).error_code, code(ErrorCode::unsupported_version));
  EXPECT_EQ(list(-6, 10).error_code, code(ErrorCode::unsupported_version));
}

// An unknown negative number must not be taken for a very early time.
TEST_F(Offsets, are_refused_for_unknown_special_timestamps) {
  produce(1000);
  const std::map<int64_t, wire::Version> since = {{-1, 1}, {-2, 1}, {-3, 7}, {-4, 8}, {-5, 9}, {-6, 11}};
  for (wire::Version version = 1; version <= 11; ++version) {
    for (const int64_t timestamp :
         {-1LL, -2LL, -3LL, -4LL, -5LL, -6LL, -7LL, -1000LL, static_cast<long long>(INT64_MIN)}) {
      const auto known = since.find(timestamp);
      const bool served = known != since.end() && version >= known->second;
      const auto response = list(timestamp, version);
      EXPECT_EQ(response.error_code, served ? 0 : code(ErrorCode::unsupported_version)) << timestamp << " " << version;
      EXPECT_TRUE(served || response.offset == -1) << timestamp << " " << version;
    }
  }
}

TEST_F(Offsets, are_found_by_time) {
  for (const int64_t timestamp : {1000, 3000, 2000}) produce(timestamp, 2);
  for (wire::Version version = 1; version <= 11; ++version) {
    EXPECT_EQ(list(0, version).offset, 0) << version;
    EXPECT_EQ(list(1001, version).offset, 2);
    EXPECT_EQ(list(1001, version).timestamp, 3000);
    EXPECT_EQ(list(3001, version).offset, -1);
    EXPECT_EQ(list(3001, version).error_code, 0);
  }
  const auto old = list(-1, 0, 5);
  ASSERT_EQ(old.old_style_offsets.size(), 2U);
  EXPECT_EQ(old.old_style_offsets[0], 6);
  EXPECT_EQ(old.old_style_offsets[1], 0);
}

TEST_F(Offsets, are_refused_for_every_entry_of_a_partition_that_is_named_twice) {
  host.create_topic("u", 2);
  std::vector<wire::ListOffsetsRequest::Partition> many(2000);
  many[1000].partition_index = 1;
  std::vector<wire::ListOffsetsRequest::Topic> topics(4);
  topics[0].name = topics[3].name = "t";
  topics[0].partitions = topics[3].partitions = std::span(many).first(1);
  topics[1].name = "u";
  topics[1].partitions = many;
  topics[2].name = "unknown";
  topics[2].partitions = std::span(many).first(1);
  wire::ListOffsetsRequest request;
  request.topics = topics;
  const auto& response = host.call<wire::ListOffsetsResponse>(client, request, 7);
  for (size_t at = 0; at < many.size(); ++at)
    ASSERT_EQ(response.topics[1].partitions[at].error_code, at == 1000 ? 0 : code(ErrorCode::invalid_request)) << at;
  EXPECT_EQ(response.topics[0].partitions[0].error_code, code(ErrorCode::invalid_request));
  EXPECT_EQ(response.topics[3].partitions[0].error_code, code(ErrorCode::invalid_request));
  EXPECT_EQ(response.topics[2].partitions[0].error_code, code(ErrorCode::unknown_topic_or_partition));
}

class OffsetsAfterLoweringTheBudget : public Offsets {
 protected:
  void store(const std::string& batch) {
    const SinglePartitionProduce single("t", 0, batch);
    ASSERT_EQ(only(host.call<ProduceResponse>(client, single.request, 9)).error_code, 0);
    host.memory = MemoryBudget(48 * limits::kMiB);
    host.stop();
    host.start();
    client = host.connect();
  }
  const std::string large = std::string(5 * limits::kMiB, 'x');
};

TEST_F(OffsetsAfterLoweringTheBudget, are_found_behind_a_large_record_without_holding_it) {
  BatchBuilder builder;
  BytesBuffer batch;
  builder.start({.compression = CompressionType::gzip}, batch);
  builder.append({.timestamp = Timestamp::from_ms(1000), .value = BytesView::of(large)});
  builder.append({.timestamp = Timestamp::from_ms(2000), .value = BytesView::of("small")});
  builder.append({.timestamp = Timestamp::from_ms(3000), .value = BytesView::of(large)});
  builder.finish();
  store(std::string(batch.view().text()));
  const AllocCount allocated;
  EXPECT_EQ(list(1000).offset, 0);
  EXPECT_EQ(list(1001).offset, 1);
  EXPECT_EQ(list(2001).offset, 2);
  EXPECT_EQ(list(2001).timestamp, 3000);
  EXPECT_LT(static_cast<size_t>(allocated.peak_size()), host.memory.of_one_job()) << "over the budget";
}

TEST_F(OffsetsAfterLoweringTheBudget, are_refused_if_the_codec_needs_more_than_a_job_has) {
  // This level has a window of 4 MiB.
  BatchBuilder builder;
  BytesBuffer batch;
  builder.start({.compression = CompressionType::zstd, .compression_level = 9}, batch);
  builder.append({.timestamp = Timestamp::from_ms(1000), .value = BytesView::of(large)});
  builder.finish();
  store(std::string(batch.view().text()));
  EXPECT_EQ(list(0).error_code, code(ErrorCode::message_too_large)) << "over the budget";
  EXPECT_EQ(host.log().count_of("limit=job_memory where=User:ANONYMOUS"), 1U) << host.log().text();
  EXPECT_EQ(list(-1).offset, 1) << "the partition is not taken for damaged";
}

// The offset of a deleted record would be of no use to the client.
TEST_F(Offsets, of_the_latest_record_ignore_deleted_records) {
  for (const int64_t timestamp : {1000, 9000, 2000, 3000, 3000, 500}) produce(timestamp);
  EXPECT_EQ(list(-3).offset, 1);
  EXPECT_EQ(remove(2).low_watermark, 2);
  EXPECT_EQ(list(-3).offset, 3);
  EXPECT_EQ(list(-3).timestamp, 3000);
  EXPECT_EQ(remove(5).low_watermark, 5);
  EXPECT_EQ(list(-3).offset, 5);
  EXPECT_EQ(remove(6).low_watermark, 6);
  EXPECT_EQ(list(-3).offset, -1);
  EXPECT_EQ(list(-3).error_code, 0);
}

// While the newest record is not durable yet, the one before it is the latest.
TEST_F(Offsets, of_the_latest_record_ignore_records_that_may_not_be_read_yet) {
  for (const int64_t timestamp : {1000, 2000}) produce(timestamp);
  host.jobs_run = false;
  const ConnectionId other = host.connect();
  const SinglePartitionProduce waiting("t", 0, make_batch({.timestamp = Timestamp::from_ms(9000)}));
  host.send(other, waiting.request, 9);
  host.turn();
  send_request(-3);
  host.run_jobs("write journal");
  host.settle();
  const auto response = receive();
  EXPECT_EQ(response.offset, 1);
  EXPECT_EQ(response.timestamp, 2000);
  EXPECT_FALSE(host.has_response(other));
  host.jobs_run = true;
  host.run_jobs();
  EXPECT_EQ(list(-3).offset, 2);
}

TEST_F(Offsets, below_the_log_start_are_out_of_range) {
  for (int i = 0; i < 5; ++i) produce(1000 + i);
  EXPECT_EQ(remove(9).error_code, code(ErrorCode::offset_out_of_range));
  EXPECT_EQ(remove(3).low_watermark, 3);
  EXPECT_EQ(remove(1).low_watermark, 3);
  EXPECT_EQ(list(-2).offset, 3);
  EXPECT_EQ(only(host.call<wire::FetchResponse>(client, SinglePartitionFetch("t", 0, 2).request, 12)).error_code,
            code(ErrorCode::offset_out_of_range));
  EXPECT_EQ(remove(-1).low_watermark, 5);
  host.create_topic("compacted", 1, {{"cleanup.policy", "compact"}});
  EXPECT_EQ(remove(0, "compacted").error_code, code(ErrorCode::policy_violation));
  EXPECT_EQ(remove(0, "nowhere").error_code, code(ErrorCode::unknown_topic_or_partition));
  host.stop();
  host.start();
  client = host.connect();
  EXPECT_EQ(list(-2).offset, 5);
}

TEST_F(Offsets, are_returned_for_the_ends_of_leader_epochs) {
  produce(1000);
  const int32_t first = host.broker().image()->find_topic("t")->partitions[0].leader_epoch.value();
  host.cut_power();
  host.start();
  client = host.connect();
  produce(2000);
  const int32_t second = host.broker().image()->find_topic("t")->partitions[0].leader_epoch.value();
  EXPECT_GT(second, first);  // records may have been lost, and readers must be able to notice it
  const auto end_of = [&](int32_t epoch) {
    std::vector<wire::OffsetForLeaderEpochRequest::Partition> partitions(1);
    partitions[0].leader_epoch = epoch;
    std::vector<wire::OffsetForLeaderEpochRequest::Topic> topics(1);
    topics[0].topic = "t";
    topics[0].partitions = partitions;
    wire::OffsetForLeaderEpochRequest request;
    request.topics = topics;
    return host.call<wire::OffsetForLeaderEpochResponse>(client, request, 4).topics[0].partitions[0];
  };
  EXPECT_EQ(end_of(first).end_offset, 1);
  EXPECT_EQ(end_of(second).end_offset, 2);
  EXPECT_EQ(end_of(second).leader_epoch, second);
  EXPECT_EQ(end_of(second + 5).end_offset, -1);
}

TEST_F(Offsets, of_producers_are_described) {
  const SinglePartitionProduce produce("t", 0,
                                       make_batch({.count = 3, .producer = ProducerId(5), .epoch = ProducerEpoch(2)}));
  host.call<ProduceResponse>(client, produce.request, 9);
  std::vector<int32_t> indexes = {0, 4};
  std::vector<wire::DescribeProducersRequest::Topic> topics(1);
  topics[0].name = "t";
  topics[0].partition_indexes = indexes;
  wire::DescribeProducersRequest request;
  request.topics = topics;
  const auto& response = host.call<wire::DescribeProducersResponse>(client, request, 0).topics[0].partitions;
  ASSERT_EQ(response[0].active_producers.size(), 1U);
  EXPECT_EQ(response[0].active_producers[0].producer_id, 5);
  EXPECT_EQ(response[0].active_producers[0].producer_epoch, 2);
  EXPECT_EQ(response[0].active_producers[0].last_sequence, 2);
  EXPECT_EQ(response[1].error_code, code(ErrorCode::unknown_topic_or_partition));
}

// The second batch is smaller and would still fit on the disk. If it were stored first, the first one could never
// follow.
TEST_F(Offsets, keep_a_producers_order_when_its_first_batch_met_a_full_disk) {
  host.jobs_run = true;
  const auto batch = [](int32_t sequence) { return make_batch({.producer = ProducerId(7), .sequence = sequence}); };
  host.disk().faults().add({.operation = IoOperation::write, .code = IoError::no_space, .path_contains = "t-0/"});
  EXPECT_EQ(only(host.call<ProduceResponse>(client, SinglePartitionProduce("t", 0, batch(0)).request, 9)).error_code,
            code(ErrorCode::kafka_storage_error));
  EXPECT_EQ(only(host.call<ProduceResponse>(client, SinglePartitionProduce("t", 0, batch(1)).request, 9)).error_code,
            code(ErrorCode::kafka_storage_error));
  EXPECT_EQ(only(host.call<ProduceResponse>(client, SinglePartitionProduce("t", 0, batch(0)).request, 9)).error_code,
            0);
  EXPECT_EQ(only(host.call<ProduceResponse>(client, SinglePartitionProduce("t", 0, batch(1)).request, 9)).error_code,
            0);
}

TEST_F(Offsets, survive_a_stop_that_completes_waiting_requests) {
  produce(1000);
  SinglePartitionFetch waiting("t", 0, 1);
  waiting.request.max_wait_ms = 1'000'000;
  host.send(client, waiting.request, 12);
  host.settle();
  EXPECT_FALSE(host.has_response(client));
  host.broker().stop(Duration::from_s(10));
  while (!host.has_response(client) && !host.broker().stopped()) host.turn();
  EXPECT_TRUE(host.has_response(client));
  host.stop();
  host.start();
  client = host.connect();
  EXPECT_EQ(list(-1).offset, 1);
}

}  // namespace
}  // namespace ottla::offsets_test
