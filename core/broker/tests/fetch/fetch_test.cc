// Fetch without sessions, on a whole broker.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "core/broker/tests/fetch/fetch_testing.h"
#include "core/protocol/wire/messages/02_list_offsets.h"

namespace ottla::fetch_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;
using testing::SizeIs;
using wire::FetchResponse;

using Fetch = FetchTest;

TEST_F(Fetch, reads_from_an_offset_in_every_version) {
  for (int i = 0; i < 4; ++i) produce("v" + std::to_string(i));
  for (wire::Version version = 4; version <= 18; ++version) {
    const TopicId id = version >= 13 ? host.topic_id("t") : TopicId();
    const auto& response = only(fetch(SinglePartitionFetch("t", 0, 2, id).request, version));
    EXPECT_EQ(response.error_code, 0) << version;
    EXPECT_EQ(response.high_watermark, 4);
    EXPECT_EQ(response.last_stable_offset, 4);
    EXPECT_THAT(records_of(response), ElementsAre(Pair(2, "v2"), Pair(3, "v3")));
  }
}

TEST_F(Fetch, sends_large_reads_as_slices_of_the_file) {
  produce(std::string(100'000, 'x'));
  EXPECT_EQ(host.sliced_bytes(), 0U);
  EXPECT_THAT(records_of(only(fetch(SinglePartitionFetch("t", 0, 0).request))), SizeIs(1));
  EXPECT_GT(host.sliced_bytes(), 100'000U);
}

TEST_F(Fetch, waits_for_records_and_is_woken_by_them) {
  host.send(client, SinglePartitionFetch("t", 0, 0).request, 12);
  host.settle();
  EXPECT_FALSE(host.has_response(client));
  produce("there", 1);
  EXPECT_FALSE(host.has_response(client));
  produce("here", 0);
  ASSERT_TRUE(host.has_response(client));
  EXPECT_THAT(records_of(only(host.receive<FetchResponse>(client))), ElementsAre(Pair(0, "here")));
}

// Kafka Streams asks for its lag like this. It takes an end below its position for an unknown lag, and waits for ever.
TEST_F(Fetch, is_not_followed_by_an_older_response) {
  wire::ListOffsetsRequest::Partition latest;
  latest.timestamp = -1;
  const wire::ListOffsetsRequest::Topic topic{.name = "t", .partitions = std::span(&latest, 1)};
  wire::ListOffsetsRequest request;
  request.topics = std::span(&topic, 1);
  host.send(client, SinglePartitionFetch("t", 0, 0).request, 12);
  host.send(client, request, 7);
  host.settle();
  produce("here", 0);
  EXPECT_EQ(only(host.receive<FetchResponse>(client)).high_watermark, 1);
  EXPECT_EQ(host.receive<wire::ListOffsetsResponse>(client).topics[0].partitions[0].offset, 1) << "the end went back";
}

TEST_F(Fetch, is_answered_without_records_after_its_maximal_wait) {
  host.send(client, SinglePartitionFetch("t", 0, 0).request, 12);
  host.pass(Duration::from_ms(499));
  EXPECT_FALSE(host.has_response(client));
  host.pass(Duration::from_ms(2));
  ASSERT_TRUE(host.has_response(client));
  const auto& response = only(host.receive<FetchResponse>(client));
  EXPECT_EQ(response.error_code, 0);
  EXPECT_EQ(response.high_watermark, 0);
  EXPECT_THAT(records_of(response), IsEmpty());
}

TEST_F(Fetch, waits_for_its_minimal_size) {
  SinglePartitionFetch fetch("t", 0, 0);
  fetch.request.min_bytes = 140;
  host.send(client, fetch.request, 12);
  host.settle();
  produce("1");
  EXPECT_FALSE(host.has_response(client));
  produce("2");
  ASSERT_TRUE(host.has_response(client));
  EXPECT_THAT(records_of(only(host.receive<FetchResponse>(client))), SizeIs(2));
}

TEST_F(Fetch, gives_at_least_one_batch_and_otherwise_keeps_to_the_maximal_size) {
  for (int32_t partition = 0; partition < 3; ++partition) produce(std::string(10'000, 'x'), partition);
  MultiPartitionFetch many("t", {{0, 0}, {1, 0}, {2, 0}});
  many.request.max_bytes = 100;
  const auto& tiny = fetch(many.request);
  ASSERT_THAT(partitions_of(tiny), ElementsAre(0, 1, 2));
  EXPECT_THAT(records_of(tiny.responses[0].partitions[0]), SizeIs(1));
  EXPECT_THAT(records_of(tiny.responses[0].partitions[1]), IsEmpty());
  EXPECT_EQ(tiny.responses[0].partitions[1].high_watermark, 1);
  many.request.max_bytes = 21'000;
  const auto& two = fetch(many.request);
  EXPECT_THAT(records_of(two.responses[0].partitions[1]), SizeIs(1));
  EXPECT_THAT(records_of(two.responses[0].partitions[2]), IsEmpty());
}

TEST_F(Fetch, reports_an_error_for_each_partition) {
  produce("a");
  SinglePartitionFetch beyond("t", 0, 2);
  EXPECT_EQ(only(fetch(beyond.request)).error_code, code(ErrorCode::offset_out_of_range));
  EXPECT_EQ(only(fetch(SinglePartitionFetch("nowhere", 0, 0).request)).error_code,
            code(ErrorCode::unknown_topic_or_partition));
  EXPECT_EQ(only(fetch(SinglePartitionFetch("t", 9, 0).request)).error_code,
            code(ErrorCode::unknown_topic_or_partition));
  EXPECT_EQ(only(fetch(SinglePartitionFetch("", 0, 0, Uuid{{9}}).request, 13)).error_code,
            code(ErrorCode::unknown_topic_id));
  SinglePartitionFetch fenced("t", 0, 0);
  const int32_t epoch = host.broker().image()->find_topic("t")->partitions[0].leader_epoch.value();
  fenced.partitions[0].current_leader_epoch = epoch + 1;
  EXPECT_EQ(only(fetch(fenced.request)).error_code, code(ErrorCode::unknown_leader_epoch));
  SinglePartitionFetch follower("t", 0, 0);
  follower.request.replica_id = 2;
  EXPECT_EQ(only(fetch(follower.request)).error_code, code(ErrorCode::not_leader_or_follower));
}

TEST_F(Fetch, names_the_leader_and_its_address_since_version_16) {
  const TopicId id = host.topic_id("t");
  for (wire::Version version = 13; version <= 18; ++version) {
    SinglePartitionFetch follower_fetch("t", 0, 0, id);
    (version < 15 ? follower_fetch.request.replica_id : follower_fetch.request.replica_state.replica_id) = 2;
    const auto& response = fetch(follower_fetch.request, version);
    EXPECT_EQ(only(response).error_code, code(ErrorCode::not_leader_or_follower)) << version;
    EXPECT_EQ(only(response).current_leader.leader_id, version >= 16 ? 1 : -1) << version;
    ASSERT_EQ(response.node_endpoints.size(), version >= 16 ? 1U : 0U) << version;
    if (version < 16) continue;
    EXPECT_EQ(response.node_endpoints[0].node_id, 1);
    EXPECT_EQ(response.node_endpoints[0].host.view(), "here");
    EXPECT_EQ(response.node_endpoints[0].port, 9092);
    EXPECT_TRUE(fetch(SinglePartitionFetch("t", 7, 0, id).request, version)
                    .node_endpoints.empty());  // this error does not concern the leader
  }
}

TEST_F(Fetch, reports_where_the_log_diverges_from_what_the_reader_has) {
  produce("a");
  const int32_t epoch = host.broker().image()->find_topic("t")->partitions[0].leader_epoch.value();
  host.stop();
  host.start();  // begins a new epoch at offset 1
  producer = host.connect();
  client = host.connect();
  produce("b");
  SinglePartitionFetch single("t", 0, 2);
  single.partitions[0].last_fetched_epoch = epoch;
  // A session repeats it until the reader moves.
  for (const int32_t session_epoch : {-1, 0, 1, 2}) {
    single.request.session_epoch = session_epoch;
    if (session_epoch > 0) single.request.topics = {};
    const auto& response = fetch(single.request);
    single.request.session_id = response.session_id;
    EXPECT_EQ(only(response).diverging_epoch.epoch, epoch);
    EXPECT_EQ(only(response).diverging_epoch.end_offset, 1);
  }
}

TEST_F(Fetch, checks_records_of_an_earlier_process_in_a_job) {
  for (int i = 0; i < 20; ++i) produce(std::string(1000, static_cast<char>('a' + i)));
  host.stop();
  host.start();
  client = host.connect();
  host.jobs_run = false;
  SinglePartitionFetch fetch("t", 0, 0);
  fetch.request.max_wait_ms = 0;
  host.send(client, fetch.request, 12);
  host.turn();
  EXPECT_FALSE(host.has_response(client));
  host.jobs_run = true;
  host.run_jobs();
  host.settle();
  ASSERT_TRUE(host.has_response(client));
  EXPECT_FALSE(records_of(only(host.receive<FetchResponse>(client))).empty());
}

TEST_F(Fetch, reports_a_disk_that_does_not_give_the_records) {
  for (int i = 0; i < 20; ++i) produce(std::string(1000, static_cast<char>('a' + i)));
  host.stop();
  host.start();
  client = host.connect();
  SinglePartitionFetch end("t", 0, 20);
  end.request.max_wait_ms = 0;
  host.call<FetchResponse>(client, end.request, 12);  // the log is loaded
  host.disk().faults().add({.operation = IoOperation::read, .permanent = true, .path_contains = "t-0/"});
  SinglePartitionFetch fetch("t", 0, 0);
  fetch.request.max_wait_ms = 30'000;
  host.send(client, fetch.request, 12);
  host.settle();
  ASSERT_TRUE(host.has_response(client));
  EXPECT_EQ(only(host.receive<FetchResponse>(client)).error_code, code(ErrorCode::kafka_storage_error));
  EXPECT_LE(host.disk().faults().hit_count(), 3U) << "the read was repeated";
}

TEST_F(Fetch, does_not_blame_the_disk_for_records_that_it_had_no_space_for) {
  host.create_topic("rolled", 2, {{"segment.bytes", "1048576"}});
  produce("small", 0, "rolled");
  for (int i = 0; i < 2; ++i) produce(std::string(600'000, 'x'), 1, "rolled");
  host.stop();
  host.start();
  producer = host.connect();
  client = host.connect();
  MultiPartitionFetch both("rolled", {{0, 0}, {1, 0}});
  both.partitions[1].partition_max_bytes = 100;
  MultiPartitionFetch first("rolled", {{0, 0}, {1, 2}});
  fetch(first.request);  // Both logs are loaded, and the small record is in memory.
  both.request.min_bytes = 1'000;
  both.request.max_wait_ms = 300'000;
  host.send(client, both.request, 12);
  host.pass(Duration::from_s(130));  // The closed segment drops the indexes that the cold read has brought.
  ASSERT_FALSE(host.has_response(client));
  produce("wakes the fetch", 1, "rolled");
  EXPECT_FALSE(host.has_response(client));
}

TEST_F(Fetch, does_not_blame_the_disk_when_a_session_returns_long_after_a_cold_read) {
  host.create_topic("rolled", 2, {{"segment.bytes", "1048576"}});
  produce("small", 0, "rolled");
  for (int i = 0; i < 2; ++i) produce(std::string(600'000, 'x'), 1, "rolled");
  host.stop();
  host.start();
  client = host.connect();
  fetch(MultiPartitionFetch("rolled", {{0, 0}, {1, 2}}).request);
  MultiPartitionFetch both("rolled", {{0, 0}, {1, 0}});
  both.request.session_epoch = 0;
  MultiPartitionFetch next("rolled", {{0, 1}});
  next.request.session_id = fetch(both.request).session_id;
  next.request.session_epoch = 1;
  host.pass(Duration::from_s(130));
  const auto& response = only(fetch(next.request));
  EXPECT_EQ(response.error_code, 0);
  EXPECT_THAT(records_of(response), SizeIs(1));
}

TEST_F(Fetch, is_dropped_when_its_client_goes) {
  SinglePartitionFetch single("t", 0, 0);
  single.request.max_wait_ms = INT32_MAX;
  host.send(client, single.request, 12);
  host.settle();
  host.disconnect(client);
  host.pass(Duration::from_s(6));
  produce("x");
  client = host.connect();
  EXPECT_THAT(records_of(only(fetch(SinglePartitionFetch("t", 0, 0).request))), SizeIs(1));
}

TEST_F(Fetch, is_answered_after_earlier_requests_of_its_connection) {
  produce("a");
  host.send(client, SinglePartitionFetch("t", 1, 0).request, 12);  // has nothing to read yet
  host.send(client, SinglePartitionFetch("t", 0, 0).request, 12);  // has something to read
  host.settle();
  EXPECT_FALSE(host.has_response(client));
  produce("b", 1);
  EXPECT_THAT(records_of(only(host.receive<FetchResponse>(client))), ElementsAre(Pair(0, "b")));
  EXPECT_THAT(records_of(only(host.receive<FetchResponse>(client))), ElementsAre(Pair(0, "a")));
}

}  // namespace
}  // namespace ottla::fetch_test
