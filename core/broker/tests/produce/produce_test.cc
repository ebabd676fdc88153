// Produce on a whole broker.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/broker_testing.h"
#include "core/foundation/model/limits/produce.h"
#include "core/protocol/record/batch_view.h"
#include "core/protocol/wire/messages/02_list_offsets.h"
#include "core/protocol/wire/messages/22_init_producer_id.h"

namespace ottla::produce_test {
namespace {

using testing::ElementsAre;
using testing::Pair;
using testing::SizeIs;
using wire::FetchResponse;
using wire::ProduceResponse;

class Produce : public testing::Test {
 protected:
  Produce() {
    host.create_topic("t", 2);
    client = host.connect();
  }
  const ProduceResponse::Partition& produce(const std::string& batch, wire::Version version = 9,
                                            const std::string& topic = "t", int16_t acks = -1) {
    const SinglePartitionProduce single(topic, 0, batch, acks);
    return only(host.call<ProduceResponse>(client, single.request, version));
  }
  std::vector<std::pair<int64_t, std::string>> fetched(const std::string& topic = "t") {
    SinglePartitionFetch fetch(topic, 0, 0);
    fetch.request.max_wait_ms = 0;
    return records_of(only(host.call<FetchResponse>(client, fetch.request, 12)));
  }

  BrokerHost host;
  ConnectionId client;
};

TEST_F(Produce, stores_records_in_every_version) {
  int64_t next = 0;
  for (wire::Version version = 3; version <= 12; ++version) {
    const auto& response = produce(make_batch({.count = 2, .value = "v" + std::to_string(version)}), version);
    EXPECT_EQ(response.error_code, 0) << version;
    EXPECT_EQ(response.base_offset, next);
    EXPECT_EQ(response.log_append_time_ms, -1);
    next += 2;
  }
  const SinglePartitionProduce by_id("", 0, make_batch({.value = "last"}), -1, host.topic_id("t"));
  EXPECT_EQ(only(host.call<ProduceResponse>(client, by_id.request, 13)).base_offset, next);
  const auto records = fetched();
  ASSERT_EQ(records.size(), 21U);
  EXPECT_THAT(records.front(), Pair(0, "v3"));
  EXPECT_THAT(records.back(), Pair(20, "last"));
}

TEST_F(Produce, waits_for_the_disk_if_the_topic_is_persisted) {
  host.jobs_run = false;
  for (const int16_t acks : {int16_t{1}, int16_t{-1}}) {
    host.send(client, SinglePartitionProduce("t", 0, make_batch(), acks).request, 9);
    host.settle();
    EXPECT_FALSE(host.has_response(client));
    EXPECT_GT(host.job_count(), 0U);
    host.run_jobs();
    host.settle();
    EXPECT_TRUE(host.has_response(client));
    EXPECT_EQ(only(host.receive<ProduceResponse>(client)).error_code, 0);
  }
}

TEST_F(Produce, is_answered_at_once_if_the_topic_is_replicated) {
  host.create_topic("fast", 1, {{"ottla.durability", "replicated"}});
  host.jobs_run = false;
  host.send(client, SinglePartitionProduce("fast", 0, make_batch(), -1).request, 9);
  host.turn();
  EXPECT_TRUE(host.has_response(client));
}

TEST_F(Produce, needs_one_sync_round_for_many_requests) {
  host.jobs_run = false;
  for (int i = 0; i < 20; ++i) host.send(client, SinglePartitionProduce("t", 0, make_batch(), -1).request, 9);
  host.turn();
  EXPECT_EQ(host.job_count(), 1U);
  host.run_jobs();
  host.turn();
  for (int i = 0; i < 20; ++i) EXPECT_EQ(only(host.receive<ProduceResponse>(client)).base_offset, i);
}

TEST_F(Produce, with_acks_0_gets_no_response_and_closes_the_connection_on_an_error) {
  host.send(client, SinglePartitionProduce("t", 0, make_batch({.value = "quiet"}), 0).request, 9);
  host.settle();
  EXPECT_FALSE(host.has_response(client));
  EXPECT_THAT(fetched(), ElementsAre(Pair(0, "quiet")));
  host.send(client, SinglePartitionProduce("nowhere", 0, make_batch(), 0).request, 9);
  host.settle();
  EXPECT_TRUE(host.closed(client));
}

TEST_F(Produce, refuses_unknown_partitions_and_invalid_acks) {
  EXPECT_EQ(produce(make_batch(), 9, "t", 2).error_code, code(ErrorCode::invalid_required_acks));
  EXPECT_EQ(produce(make_batch(), 9, "nowhere").error_code, code(ErrorCode::unknown_topic_or_partition));
  const SinglePartitionProduce no_partition("t", 7, make_batch());
  EXPECT_EQ(only(host.call<ProduceResponse>(client, no_partition.request, 9)).error_code,
            code(ErrorCode::unknown_topic_or_partition));
  const SinglePartitionProduce no_id("", 0, make_batch(), -1, Uuid{{1, 2, 3}});
  EXPECT_EQ(only(host.call<ProduceResponse>(client, no_id.request, 13)).error_code, code(ErrorCode::unknown_topic_id));
  EXPECT_THAT(fetched(), SizeIs(0));
}

TEST_F(Produce, refuses_malformed_batches_and_those_against_the_topics_rules) {
  std::string damaged = make_batch();
  damaged.back() = static_cast<char>(damaged.back() + 1);
  EXPECT_EQ(produce(damaged).error_code, code(ErrorCode::corrupt_message));

  host.create_topic("compacted", 1, {{"cleanup.policy", "compact"}});
  const auto& response = produce(make_batch({.count = 3, .keys = false}), 8, "compacted");
  EXPECT_EQ(response.error_code, code(ErrorCode::invalid_record));
  EXPECT_EQ(response.base_offset, -1);
  EXPECT_EQ(response.record_errors.size(), 3U);
  EXPECT_FALSE(response.error_message.is_null());

  host.create_topic("small", 1, {{"max.message.bytes", "200"}});
  EXPECT_EQ(produce(make_batch({.count = 1, .value = std::string(300, 'x')}), 9, "small").error_code,
            code(ErrorCode::message_too_large));
  EXPECT_EQ(produce(make_batch() + make_batch()).error_code, code(ErrorCode::invalid_record));
  EXPECT_EQ(produce(make_batch({.compression = CompressionType::zstd}), 6).error_code,
            code(ErrorCode::unsupported_compression_type));
  EXPECT_EQ(produce(make_batch({.compression = CompressionType::zstd}), 7).error_code, 0);
}

// Clients fail the records that are listed, and treat the others as good ones that were refused along with them.
TEST_F(Produce, lists_every_record_that_breaks_a_rule_of_the_topic) {
  host.create_topic("compacted", 1, {{"cleanup.policy", "compact"}});
  const TestBatch small{.count = 100, .keyless_every = 10};
  const TestBatch large{
      .count = 100, .value = std::string(10'000, 'x'), .compression = CompressionType::gzip, .keyless_every = 10};
  for (const TestBatch& batch : {small, large}) {  // the large one is checked by a job
    const auto& response = produce(make_batch(batch), 8, "compacted");
    EXPECT_EQ(response.error_code, code(ErrorCode::invalid_record));
    ASSERT_EQ(response.record_errors.size(), 10U);
    for (int32_t i = 0; i < 10; ++i) {
      const auto& error = response.record_errors[static_cast<size_t>(i)];
      EXPECT_EQ(error.batch_index, i * 10);
      EXPECT_EQ(error.batch_index_error_message->view(),
                "Compacted topic cannot accept message without key in topic partition compacted-0");
    }
  }
  EXPECT_THAT(fetched("compacted"), SizeIs(0));
}

TEST_F(Produce, lists_only_so_many_refused_records_in_one_response) {
  host.create_topic("compacted", 1, {{"cleanup.policy", "compact"}});
  const int count = static_cast<int>(limits::kRecordErrorsMax) + 10;
  const auto& response = produce(make_batch({.count = count, .value = "", .keys = false}), 8, "compacted");
  EXPECT_EQ(response.error_code, code(ErrorCode::invalid_record));
  EXPECT_EQ(response.record_errors.size(), limits::kRecordErrorsMax);
}

TEST_F(Produce, keeps_the_producers_timestamp_or_sets_the_brokers) {
  host.create_topic("stamped", 1, {{"message.timestamp.type", "LogAppendTime"}});
  const auto& stamped = produce(make_batch({.timestamp = Timestamp::from_ms(5)}), 9, "stamped");
  EXPECT_EQ(stamped.log_append_time_ms, host.wall().ms());
  host.create_topic("near", 1, {{"message.timestamp.after.max.ms", "1000"}});
  EXPECT_EQ(produce(make_batch({.timestamp = host.wall() + Duration::from_ms(900)}), 9, "near").error_code, 0);
  EXPECT_EQ(produce(make_batch({.timestamp = host.wall() + Duration::from_s(2)}), 9, "near").error_code,
            code(ErrorCode::invalid_timestamp));
}

TEST_F(Produce, stores_batches_as_sent_or_compressed_as_the_topic_says) {
  const std::string value(1000, 'x');
  for (const auto compression : {CompressionType::none, CompressionType::gzip, CompressionType::snappy,
                                 CompressionType::lz4, CompressionType::zstd}) {
    for (const std::string kind : {"producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"}) {
      const std::string topic = "c-" + kind + "-" + std::to_string(static_cast<int>(compression));
      host.create_topic(topic, 1, {{"compression.type", kind}});
      EXPECT_EQ(produce(make_batch({.count = 5, .value = value, .compression = compression, .producer = ProducerId(7)}),
                        9, topic)
                    .error_code,
                0);
      const auto& partition = only(host.call<FetchResponse>(client, SinglePartitionFetch(topic, 0, 0).request, 12));
      EXPECT_THAT(records_of(partition), SizeIs(5)) << topic;
      const auto batch = BatchView::only(partition.records->view());
      ASSERT_TRUE(batch.ok());
      const auto expected = kind == "producer"       ? compression
                            : kind == "uncompressed" ? CompressionType::none
                                                     : *find_compression(kind);
      EXPECT_EQ(batch->attributes().compression(), expected) << topic;
      EXPECT_EQ(batch->producer_id(), ProducerId(7));
    }
  }
}

TEST_F(Produce, checks_a_large_compressed_batch_in_a_job_and_keeps_the_order) {
  host.jobs_run = false;
  const std::string bomb =
      make_batch({.count = 10, .value = std::string(100'000, 'x'), .compression = CompressionType::gzip});
  host.send(client, SinglePartitionProduce("t", 0, bomb).request, 9);
  host.send(client, SinglePartitionProduce("t", 0, make_batch({.value = "behind"})).request, 9);
  host.turn();
  EXPECT_EQ(host.job_count(), 1U);  // no sync: nothing was appended yet
  host.jobs_run = true;
  host.run_jobs();
  host.settle();
  EXPECT_EQ(only(host.receive<ProduceResponse>(client)).base_offset, 0);
  EXPECT_EQ(only(host.receive<ProduceResponse>(client)).base_offset, 10);
}

// Compressing takes far longer than decompressing.
TEST_F(Produce, compresses_batches_in_a_job) {
  host.create_topic("gzipped", 1, {{"compression.type", "gzip"}, {"ottla.durability", "replicated"}});
  host.create_topic("plain", 1, {{"compression.type", "uncompressed"}, {"ottla.durability", "replicated"}});
  const auto jobs_for = [&](const std::string& topic, size_t size, CompressionType compression) {
    host.jobs_run = false;
    const auto batch = make_batch({.value = std::string(size, 'x'), .compression = compression});
    host.send(client, SinglePartitionProduce(topic, 0, batch, 1).request, 9);
    host.turn();
    const size_t count = host.job_count();
    host.jobs_run = true;
    host.run_jobs();
    host.settle();
    EXPECT_EQ(only(host.receive<ProduceResponse>(client)).error_code, 0);
    return count;
  };
  EXPECT_EQ(jobs_for("gzipped", 20'000, CompressionType::none), 1U);
  EXPECT_EQ(jobs_for("gzipped", 20'000, CompressionType::gzip), 0U);
  EXPECT_EQ(jobs_for("plain", 20'000, CompressionType::gzip), 0U);
  EXPECT_EQ(jobs_for("plain", 70'000, CompressionType::gzip), 1U);
}

TEST_F(Produce, calls_a_batch_from_before_the_window_a_duplicate_only_if_it_is_stored) {
  const auto error_of = [&](int32_t sequence, int64_t time_ms = 1'700'000'000'000) {
    TestBatch spec{.count = 2, .producer = ProducerId(7), .epoch = ProducerEpoch(0), .sequence = sequence};
    spec.timestamp = Timestamp::from_ms(time_ms);
    return error_from_wire(produce(make_batch(spec)).error_code);
  };
  for (int32_t sequence = 2; sequence <= 14; sequence += 2) ASSERT_EQ(error_of(sequence), ErrorCode::none);
  EXPECT_EQ(error_of(2), ErrorCode::duplicate_sequence_number);
  EXPECT_EQ(error_of(4), ErrorCode::duplicate_sequence_number);
  EXPECT_EQ(error_of(0), ErrorCode::out_of_order_sequence_number) << "it has never arrived";
  EXPECT_EQ(error_of(5), ErrorCode::out_of_order_sequence_number) << "it reaches into the window";
  EXPECT_EQ(error_of(2, 1'700'000'001'000), ErrorCode::out_of_order_sequence_number) << "it has other records";
  EXPECT_THAT(fetched(), SizeIs(14));
}

TEST_F(Produce, stores_a_repeated_batch_once) {
  const auto& id =
      host.call<wire::InitProducerIdResponse>(client, wire::InitProducerIdRequest{.transactional_id = wire::null}, 4);
  ASSERT_EQ(id.error_code, 0);
  const auto batch = [&](int32_t sequence, int16_t epoch = 0) {
    return make_batch(
        {.count = 2, .producer = ProducerId(id.producer_id), .epoch = ProducerEpoch(epoch), .sequence = sequence});
  };
  EXPECT_EQ(produce(batch(0)).base_offset, 0);
  EXPECT_EQ(produce(batch(2)).base_offset, 2);
  EXPECT_EQ(produce(batch(0)).base_offset, 0);  // the offsets of the first time
  EXPECT_EQ(produce(batch(6)).error_code, code(ErrorCode::out_of_order_sequence_number));
  EXPECT_EQ(produce(batch(0, 1)).base_offset, 4);
  EXPECT_EQ(produce(batch(4, 0)).error_code, code(ErrorCode::invalid_producer_epoch));
  EXPECT_THAT(fetched(), SizeIs(6));
}

TEST_F(Produce, refuses_transactional_batches_without_a_transactional_id) {
  EXPECT_EQ(produce(make_batch({.producer = ProducerId(1), .transactional = true})).error_code,
            code(ErrorCode::transactional_id_authorization_failed));
}

TEST_F(Produce, keeps_acknowledged_records_through_a_power_loss) {
  for (int i = 0; i < 10; ++i) EXPECT_EQ(produce(make_batch({.value = std::to_string(i)})).base_offset, i);
  host.cut_power();
  host.start();
  client = host.connect();
  const auto records = fetched();
  ASSERT_GE(records.size(), 10U);
  for (int i = 0; i < 10; ++i) EXPECT_THAT(records[static_cast<size_t>(i)], Pair(i, std::to_string(i)));
}

TEST_F(Produce, times_out_when_the_disk_does_not_sync_in_time) {
  host.jobs_run = false;
  host.send(client, SinglePartitionProduce("t", 0, make_batch()).request, 9);
  host.turn();
  host.pass(Duration::from_ms(1001));
  EXPECT_EQ(only(host.receive<ProduceResponse>(client)).error_code, code(ErrorCode::request_timed_out));
}

TEST_F(Produce, with_acks_1_ignores_the_timeout_for_replication) {
  host.jobs_run = false;
  SinglePartitionProduce produce("t", 0, make_batch(), 1);
  produce.request.timeout_ms = 0;
  host.send(client, produce.request, 9);
  host.turn();
  host.pass(Duration::from_ms(1001));
  EXPECT_FALSE(host.has_response(client));
  host.run_jobs();
  host.settle();
  EXPECT_EQ(only(host.receive<ProduceResponse>(client)).error_code, 0);
}

// The log is recovered at its first use. That takes longer than the first batch may wait, so the producer sends it
// again.
TEST_F(Produce, stores_a_batch_that_timed_out_before_the_ones_sent_after_it) {
  produce(make_batch());
  host.cut_power();
  host.start();
  client = host.connect();
  host.jobs_run = false;
  const auto batch = [](int32_t sequence) { return make_batch({.producer = ProducerId(99), .sequence = sequence}); };
  host.send(client, SinglePartitionProduce("t", 0, batch(0)).request, 9);
  host.turn();
  host.pass(Duration::from_ms(1001));
  EXPECT_EQ(only(host.receive<ProduceResponse>(client)).error_code, code(ErrorCode::request_timed_out));
  host.jobs_run = true;
  host.run_jobs();
  host.settle();
  EXPECT_EQ(produce(batch(1)).error_code, code(ErrorCode::request_timed_out));
  EXPECT_EQ(produce(batch(0)).error_code, 0);
  EXPECT_EQ(produce(batch(1)).error_code, 0);
}

// The partition's log is recovered at its first use, while three batches of one producer are in flight.
TEST_F(Produce, keeps_the_order_of_batches_while_the_log_is_recovered) {
  produce(make_batch());
  host.cut_power();
  host.start();
  client = host.connect();
  host.jobs_run = false;
  const auto send = [&](int32_t sequence) {
    const std::string batch = make_batch({.producer = ProducerId(99), .sequence = sequence});
    host.send(client, SinglePartitionProduce("t", 0, batch).request, 9);
  };
  send(0);
  send(1);
  host.turn();
  EXPECT_FALSE(host.has_response(client));
  EXPECT_TRUE(host.broker().receive_buffer(client).empty()) << "the end of the connection would drop the second one";
  host.jobs_run = true;
  for (int left = 10; left > 0 && host.broker().receive_buffer(client).empty(); --left) {
    host.run_jobs();
    host.turn();
  }
  send(2);
  host.settle();
  int64_t last = -1;
  for (int i = 0; i < 3; ++i) {
    const auto& response = only(host.receive<ProduceResponse>(client));
    EXPECT_EQ(response.error_code, 0);
    EXPECT_GT(response.base_offset, last);
    last = response.base_offset;
  }
}

// Requests that arrive together. The log has been written to before, so its file is open.
class ProduceInOneTurn : public Produce {
 protected:
  ProduceInOneTurn() {
    host.create_topic("r", 2, {{"ottla.durability", "replicated"}});
    for (const int32_t partition : {0, 1}) {
      send(client, {.value = "first", .producer = kProducer}, partition);
      expect_stored(client, 0);
    }
    writes_before_ = writes();
  }
  void send(ConnectionId from, const TestBatch& batch, int32_t partition = 0) {
    host.send(from, SinglePartitionProduce("r", partition, make_batch(batch)).request, 9);
  }
  const ProduceResponse::Partition& next_response(ConnectionId to) {
    host.settle();
    return only(host.receive<ProduceResponse>(to));
  }
  void expect_stored(ConnectionId to, int64_t offset) { EXPECT_EQ(next_response(to).base_offset, offset); }
  [[nodiscard]] uint64_t writes() { return host.disk().counters().of(IoOperation::write) - writes_before_; }

  static constexpr ProducerId kProducer{7};

 private:
  uint64_t writes_before_ = 0;
};

TEST_F(ProduceInOneTurn, takes_one_write_for_each_log) {
  const ConnectionId other = host.connect();
  for (int32_t sequence = 1; sequence <= 5; ++sequence) {
    send(client, {.value = "a", .producer = kProducer, .sequence = sequence});
    send(other, {.value = "b"});
    send(other, {.value = "c"}, 1);
  }
  for (int64_t round = 0; round < 5; ++round) {
    expect_stored(client, 2 * round + 1);
    expect_stored(other, 2 * round + 2);
    expect_stored(other, round + 1);
  }
  EXPECT_EQ(writes(), 2U);
  const auto records = fetched("r");
  ASSERT_EQ(records.size(), 11U);
  EXPECT_THAT(records[9], Pair(9, "a"));
  EXPECT_THAT(records[10], Pair(10, "b"));
}

TEST_F(ProduceInOneTurn, finds_duplicates_and_gaps_among_the_batches) {
  for (const int32_t sequence : {1, 2, 2, 4, 3, 1}) send(client, {.producer = kProducer, .sequence = sequence});
  for (const int64_t offset : {1, 2, 2}) expect_stored(client, offset);
  EXPECT_EQ(next_response(client).error_code, code(ErrorCode::out_of_order_sequence_number));
  for (const int64_t offset : {3, 1}) expect_stored(client, offset);
  EXPECT_THAT(fetched("r"), SizeIs(4));
}

TEST_F(ProduceInOneTurn, keeps_the_order_of_small_and_large_batches) {
  send(client, {.value = "small"});
  send(client, {.value = std::string(limits::kQueuedBatchSizeMax, 'x')});
  send(client, {.value = "small"});
  for (const int64_t offset : {1, 2, 3}) expect_stored(client, offset);
}

TEST_F(ProduceInOneTurn, stores_and_acknowledges_nothing_on_a_full_disk) {
  host.disk().faults().add(
      {.operation = IoOperation::write, .code = IoError::no_space, .permanent = true, .path_contains = "r-0/"});
  for (const int32_t sequence : {1, 2, 3}) send(client, {.producer = kProducer, .sequence = sequence});
  for (int i = 0; i < 3; ++i) EXPECT_EQ(next_response(client).error_code, code(ErrorCode::kafka_storage_error));
  EXPECT_THAT(fetched("r"), SizeIs(1));

  host.disk().faults().clear();
  for (const int32_t sequence : {1, 2, 3}) send(client, {.producer = kProducer, .sequence = sequence});
  for (const int64_t offset : {1, 2, 3}) expect_stored(client, offset);
  host.stop();
  host.start();
  client = host.connect();
  EXPECT_THAT(fetched("r"), SizeIs(4));
}

}  // namespace
}  // namespace ottla::produce_test
