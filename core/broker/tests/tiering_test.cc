// What the clients of one broker see of a tiered topic. core/sim/world tests several brokers, and random faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/peers/other_node_testing.h"
#include "core/protocol/wire/messages/02_list_offsets.h"
#include "core/protocol/wire/messages/1007_attach_remote_topic.h"
#include "core/protocol/wire/messages/1008_take_over_remote_topic.h"
#include "core/protocol/wire/messages/21_delete_records.h"
#include "core/replication/replica/replica.h"
#include "core/sim/sim_bucket.h"

namespace ottla::tiering_test {
namespace {

using testing::HasSubstr;

// The broker uploads every record at its next visit, and then drops those with old timestamps from its disk.
class TieredHost : public BrokerHost {
 public:
  explicit TieredHost(Bucket& shared, Settings settings = {}, uint64_t seed = 1)
      : BrokerHost(with_tiering(std::move(settings)), seed) {
    bucket = &shared;
    remote_layout = {.block_size = 1000, .object_size = 4000};
    restart();
  }

  void restart() {
    stop();
    start();
    client = connect();
  }
  void create(const std::string& retention_ms = "-1") {
    create_topic("t", 1,
                 {{"remote.storage.enable", "true"}, {"retention.ms", retention_ms}, {"local.retention.ms", "60000"}});
  }
  void work() { pass(Duration::from_s(2)); }
  int16_t produce(int64_t timestamp_ms, const std::string& value = "value") {
    const SinglePartitionProduce single(
        "t", 0, make_batch({.count = 2, .value = value, .timestamp = Timestamp::from_ms(timestamp_ms)}));
    return only(call<wire::ProduceResponse>(client, single.request, 9)).error_code;
  }
  // Creates the topic, and moves its offsets 0 to 5 to the bucket.
  void create_history() {
    create();
    for (const int64_t timestamp_ms : {1000, 3000, 2000}) ASSERT_EQ(produce(timestamp_ms), 0);
    work();
    ASSERT_EQ(list(-4).offset, 6) << log().text();
  }

  const wire::FetchResponse::Partition& fetch(int64_t offset) {
    SinglePartitionFetch single("t", 0, offset);
    single.request.max_wait_ms = 0;
    return only(call<wire::FetchResponse>(client, single.request, 12));
  }
  // Returns the first offset for which a fetch gets no record.
  int64_t read_from(int64_t offset) {
    for (int64_t before = -1; offset != before;) {
      before = offset;
      for (const auto& [at, value] : records_of(fetch(offset))) offset += at == offset ? 1 : 0;
    }
    return offset;
  }
  wire::ListOffsetsResponse::Partition list(int64_t timestamp) {
    wire::ListOffsetsRequest::Partition partition;
    partition.timestamp = timestamp;
    const wire::ListOffsetsRequest::Topic topic{"t", std::span(&partition, 1)};
    wire::ListOffsetsRequest request;
    request.replica_id = -1;
    request.topics = std::span(&topic, 1);
    return call<wire::ListOffsetsResponse>(client, request, 11).topics[0].partitions[0];
  }
  ConnectionId send_deletion(int64_t offset) {
    const wire::DeleteRecordsRequest::Partition partition{0, offset};
    const wire::DeleteRecordsRequest::Topic topic{"t", std::span(&partition, 1)};
    const ConnectionId admin = connect();
    send(admin, wire::DeleteRecordsRequest{std::span(&topic, 1), 10'000}, 2);
    settle();
    return admin;
  }
  wire::DeleteRecordsResponse::Partition deletion_result(ConnectionId admin) {
    return receive<wire::DeleteRecordsResponse>(admin).topics[0].partitions[0];
  }
  std::string metrics() {
    std::string page;
    broker().write_metrics(page);
    return page;
  }

  ConnectionId client;

 private:
  static Settings with_tiering(Settings settings) {
    settings.insert({{"ottla.remote.url", "file:/bucket"},
                     {"ottla.remote.upload.ms", "0"},
                     {"remote.log.manager.task.interval.ms", "100"},
                     {"remote.log.manager.task.retry.backoff.max.ms", "500"},
                     {"log.initial.task.delay.ms", "0"},
                     {"log.retention.check.interval.ms", "100"}});
    return settings;
  }
};

class TieredTopic : public testing::Test {
 protected:
  [[nodiscard]] size_t data_object_count() const {
    return static_cast<size_t>(
        std::ranges::count_if(bucket.keys(), [](const std::string& key) { return key.contains("/data/"); }));
  }

  sim::SimClock clock;
  sim::SimBucket bucket{clock, 1};
};

TEST_F(TieredTopic, is_read_from_both_tiers_also_after_a_restart) {
  TieredHost host(bucket);
  ASSERT_NO_FATAL_FAILURE(host.create_history());
  ASSERT_EQ(host.produce(host.wall().ms()), 0);
  EXPECT_EQ(host.read_from(0), 8);
  EXPECT_EQ(host.fetch(0).log_start_offset, 0);
  host.restart();
  EXPECT_EQ(host.read_from(3), 8);
  EXPECT_THAT(host.metrics(), HasSubstr("\nottla_remote_partitions 1\n"));
}

TEST_F(TieredTopic, lists_the_bounds_of_both_tiers_without_the_bucket) {
  TieredHost host(bucket);
  ASSERT_NO_FATAL_FAILURE(host.create_history());
  bucket.faults().outage = BucketError::unavailable;
  ASSERT_EQ(host.produce(host.wall().ms()), 0);
  host.work();
  for (const auto& [timestamp, offset] : {std::pair(-1, 8), {-2, 0}, {-3, 6}, {-4, 6}, {-5, 5}, {-6, 6}, {3001, 6}}) {
    EXPECT_EQ(host.list(timestamp).offset, offset) << timestamp;
    EXPECT_EQ(host.list(timestamp).leader_epoch, 0) << timestamp;
  }
}

TEST_F(TieredTopic, is_searched_by_time_in_both_tiers) {
  TieredHost host(bucket);
  ASSERT_NO_FATAL_FAILURE(host.create_history());
  ASSERT_EQ(host.produce(2500), 0);
  for (const auto& [timestamp, offset] : {std::pair(0, 0), {1001, 2}, {2500, 2}, {3001, -1}, {-3, 2}})
    EXPECT_EQ(host.list(timestamp).offset, offset) << timestamp;
  EXPECT_EQ(host.list(1001).timestamp, 3000);
  ASSERT_EQ(host.deletion_result(host.send_deletion(3)).error_code, 0);
  EXPECT_EQ(host.list(0).offset, 3);
  ASSERT_EQ(host.deletion_result(host.send_deletion(4)).error_code, 0);
  EXPECT_EQ(host.list(2001).offset, 6);
  EXPECT_EQ(host.list(-3).offset, 6);
}

TEST_F(TieredTopic, makes_no_consumer_skip_and_no_producer_wait_during_an_outage) {
  TieredHost host(bucket);
  ASSERT_NO_FATAL_FAILURE(host.create_history());
  bucket.faults().outage = BucketError::unavailable;
  EXPECT_EQ(host.fetch(0).error_code, code(ErrorCode::kafka_storage_error)) << "the consumer may skip";
  EXPECT_EQ(host.list(1500).error_code, code(ErrorCode::kafka_storage_error));
  ASSERT_EQ(host.produce(1000), 0);
  host.work();
  EXPECT_EQ(host.read_from(6), 8) << "records that were not uploaded have left the disk";
  EXPECT_THAT(host.metrics(), testing::Not(HasSubstr("\nottla_remote_waiting_bytes 0\n")));
  bucket.faults().outage.reset();
  host.work();
  EXPECT_EQ(host.list(-4).offset, 8);
  EXPECT_EQ(host.read_from(0), 8);
  EXPECT_THAT(host.metrics(), HasSubstr("\nottla_remote_waiting_bytes 0\n"));
}

TEST_F(TieredTopic, returns_a_storage_error_for_a_missing_object) {
  TieredHost host(bucket);
  ASSERT_NO_FATAL_FAILURE(host.create_history());
  std::erase_if(bucket.objects(), [](const auto& object) { return object.first.contains("/data/"); });
  EXPECT_EQ(host.fetch(0).error_code, code(ErrorCode::kafka_storage_error));
}

// Its image may be too old to say that the topic is tiered.
TEST(TieredFollower, sends_a_consumer_below_its_local_start_to_the_leader) {
  TwoNodeHost host;
  host.create_on("t", {2, 1});
  host.pass(Duration::from_s(1));
  ReplicationResponse response;
  for (const PeerMessage& message : host.take_messages()) {
    const auto* request = std::get_if<ReplicationRequest>(std::get_if<ReplicationMessage>(&message.what));
    if (request == nullptr) continue;
    response.partitions = {{.stream = request->partitions.at(0).stream,
                            .verdict = ReplicationResponse::Verdict::needs_full_truncation,
                            .epoch_end = {},
                            .log_start = Offset(5)}};
  }
  host.send_to_broker({.what = ReplicationMessage{response}});
  const auto error_at = [&](int64_t offset) {
    SinglePartitionFetch single("t", 0, offset);
    single.request.max_wait_ms = 0;
    return only(host.call<wire::FetchResponse>(host.client, single.request, 12)).error_code;
  };
  ASSERT_EQ(error_at(5), 0);
  EXPECT_EQ(error_at(4), code(ErrorCode::not_leader_or_follower)) << "the consumer may skip";
}

TEST_F(TieredTopic, confirms_a_deletion_when_the_record_has_it_and_needs_no_bucket_for_that) {
  TieredHost host(bucket);
  ASSERT_NO_FATAL_FAILURE(host.create_history());
  bucket.faults().outage = BucketError::unavailable;
  host.jobs_run = false;
  const ConnectionId admin = host.send_deletion(6);
  EXPECT_FALSE(host.has_response(admin)) << "the deletion is confirmed before it is committed";
  EXPECT_EQ(host.list(-2).offset, 0);
  host.jobs_run = true;
  host.work();
  EXPECT_EQ(host.deletion_result(admin).low_watermark, 6);
  host.cut_power();
  host.start();
  host.client = host.connect();
  EXPECT_EQ(host.list(-2).offset, 6);
  EXPECT_EQ(host.fetch(5).error_code, code(ErrorCode::offset_out_of_range));
  EXPECT_GT(data_object_count(), 0U);
  bucket.faults().outage.reset();
  host.work();
  EXPECT_EQ(data_object_count(), 0U);
}

// The record's log start ends with the tiering.
TEST_F(TieredTopic, confirms_a_deletion_only_when_the_local_start_is_durable_too) {
  TieredHost host(bucket, {{"ottla.remote.upload.ms", "3600000"}});
  host.create();
  ASSERT_EQ(host.produce(host.wall().ms()), 0);
  host.work();
  host.jobs_run = false;
  const ConnectionId admin = host.send_deletion(1);
  for (int turn = 0; turn < 100 && !host.has_response(admin); ++turn) {
    host.run_jobs();
    host.turn();
  }
  ASSERT_EQ(host.deletion_result(admin).low_watermark, 1);
  const Replica* replica = host.broker().replica(*host.broker().image()->find_topic("t"), PartitionIndex(0));
  EXPECT_EQ(replica->log().durability.durable_log_start(), Offset(1));
}

TEST_F(TieredTopic, expires_although_nobody_uses_it) {
  TieredHost host(bucket, {{"ottla.log.idle.ms", "1000"}});
  host.create("3600000");
  ASSERT_EQ(host.produce(host.wall().ms() - 100'000), 0);
  host.work();
  host.restart();
  host.pass(Duration::from_s(10));
  ASSERT_GT(data_object_count(), 0U);
  host.jump_clock(Duration::from_s(3600));
  host.work();
  EXPECT_EQ(data_object_count(), 0U) << "an idle history never expires";
  host.client = host.connect();
  EXPECT_EQ(host.list(-2).offset, 2);
}

TEST_F(TieredTopic, keeps_the_rate_limits_of_uploads_and_reads) {
  TieredHost host(bucket, {{"remote.log.manager.copy.max.bytes.per.second", "10000"},
                           {"remote.log.manager.fetch.max.bytes.per.second", "10000"}});
  host.create();
  // The batches have about 100,000 bytes.
  for (int count = 0; count < 100; ++count) ASSERT_EQ(host.produce(1000, std::string(460, 'v')), 0);
  host.pass(Duration::from_s(7));
  EXPECT_LT(host.list(-6).offset, 200);
  host.pass(Duration::from_s(4));
  ASSERT_EQ(host.list(-4).offset, 200);

  const Instant began = host.now();
  for (int64_t offset = 0; offset < 200 && host.now() - began < Duration::from_s(60);) {
    host.send(host.client, SinglePartitionFetch("t", 0, offset).request, 12);
    for (host.settle(); !host.has_response(host.client);) host.pass(Duration::from_ms(10));
    offset += std::ssize(records_of(only(host.receive<wire::FetchResponse>(host.client))));
  }
  EXPECT_NEAR(static_cast<double>((host.now() - began).ms()), 9000, 1000);
}

TEST_F(TieredTopic, leaves_the_bucket_a_while_after_its_deletion) {
  TieredHost host(bucket, {{"ottla.remote.delete.delay.ms", "10000"}});
  ASSERT_NO_FATAL_FAILURE(host.create_history());
  const std::vector<std::string> keys = bucket.keys();
  host.delete_topic("t");
  for (int second = 0; second < 9; ++second) host.pass(Duration::from_s(1));
  EXPECT_EQ(bucket.keys(), keys);
  host.work();
  host.work();
  EXPECT_THAT(bucket.keys(), testing::IsEmpty());
}

TEST_F(TieredTopic, is_attached_and_taken_over_by_another_cluster) {
  TieredHost owner(bucket);
  ASSERT_NO_FATAL_FAILURE(owner.create_history());
  const std::vector<std::string> keys = bucket.keys();
  TieredHost other(bucket, {}, 2);
  const auto found =
      other.call<wire::ListRemoteTopicsResponse>(other.client, wire::ListRemoteTopicsRequest(), 0).topics;
  ASSERT_EQ(found.size(), 1U);
  const wire::AttachRemoteTopicRequest attach{found[0].name, found[0].topic_id, found[0].folder_ids, 1,
                                              found[0].settings};
  ASSERT_EQ(other.call<wire::AttachRemoteTopicResponse>(other.client, attach, 0).error_code, 0);
  other.work();
  EXPECT_EQ(other.read_from(0), 6);
  EXPECT_EQ(other.produce(1000), code(ErrorCode::policy_violation));
  EXPECT_EQ(other.deletion_result(other.send_deletion(1)).error_code, code(ErrorCode::policy_violation));
  EXPECT_EQ(bucket.keys(), keys);

  const wire::TakeOverRemoteTopicRequest take_over{"t"};
  ASSERT_EQ(other.call<wire::TakeOverRemoteTopicResponse>(other.client, take_over, 0).error_code, 0);
  other.work();
  ASSERT_EQ(other.produce(1000), 0);
  other.work();
  EXPECT_EQ(other.list(-4).offset, 8);
  EXPECT_EQ(other.read_from(0), 8);

  const std::vector<std::string> taken_keys = bucket.keys();
  ASSERT_EQ(owner.produce(1000), 0);
  owner.work();
  EXPECT_THAT(owner.metrics(), HasSubstr("\nottla_remote_partitions_halted 1\n"));
  EXPECT_EQ(owner.read_from(6), 8);
  EXPECT_EQ(bucket.keys(), taken_keys);
}

}  // namespace
}  // namespace ottla::tiering_test
