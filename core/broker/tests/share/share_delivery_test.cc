// Which records the consumers of a share group get, and when.
#include <gtest/gtest.h>

#include "core/broker/tests/share/share_testing.h"

namespace ottla::share_test {
namespace {

class ShareDelivery : public testing::Test {
 protected:
  using Lines = std::vector<std::string>;

  ShareHost host;
  ShareMember ann{host, "ann"};
  ShareMember bob{host, "bob"};
};

TEST_F(ShareDelivery, consumers_get_different_records_and_released_ones_come_first) {
  host.append({.count = 10});
  EXPECT_EQ(ann.fetch(4), "0-3x1");
  EXPECT_EQ(bob.fetch(2), "4-5x1");
  EXPECT_EQ(ann.fetch(4, {{0, 3, {kAccept, kRelease, kReject, kRelease}}}), "1-1x2 3-3x2 6-7x1");
  EXPECT_EQ(host.progress().lag, 8);
  EXPECT_EQ(host.progress().ottla_dead, 1);
  EXPECT_EQ(host.outcome("delivered"), 10);
  EXPECT_EQ(host.outcome("accepted"), 1);
  EXPECT_EQ(host.outcome("released"), 2);
  EXPECT_EQ(host.outcome("rejected"), 1);
}

TEST_F(ShareDelivery, version_1_gets_whole_batches_as_a_slice_of_the_log) {
  for (int i = 0; i < 4; ++i) host.append({.count = 5, .value = std::string(1000, 'v')});
  ann.version = 1;
  ann.request.share_acquire_mode = 0;
  ann.request.batch_size = 4;
  EXPECT_EQ(ann.fetch(6), "0-3x1 4-7x1 8-9x1");
  EXPECT_EQ(describe_records(ann.records).size(), 10U);
  EXPECT_EQ(host.sliced_bytes(), ann.records.size());
  EXPECT_EQ(ann.acknowledge({{0, 9, {kAccept}}}), "NONE");
  bob.request.max_bytes = 1;
  EXPECT_EQ(bob.fetch(100), "10-14x1");
}

TEST_F(ShareDelivery, a_few_records_of_a_batch_come_without_the_others) {
  using enum CompressionType;
  int64_t base = 0;
  for (const CompressionType codec : {none, gzip, snappy, lz4, zstd}) {
    host.append({.count = 100, .compression = codec});
    for (int i = 0; i < 3; ++i) {
      ann.fetch(1);
      EXPECT_EQ(describe_records(ann.records), Lines{std::to_string(base + i) + " key" + std::to_string(i) + "=value"});
    }
    ann.fetch(97);
    base += 100;
  }
  EXPECT_EQ(ann.fetch(9, {{7, 9, {kRelease, kAccept, kRelease}}, {420, 420, {kRelease}}}), "7-7x2 9-9x2 420-420x2");
  EXPECT_EQ(describe_records(ann.records), (Lines{"7 key7=value", "9 key9=value", "420 key20=value"}));
}

TEST_F(ShareDelivery, a_batch_that_is_too_large_to_unpack_is_sent_whole) {
  host.append({.count = 30, .value = std::string(100'000, 'v'), .compression = CompressionType::zstd});
  EXPECT_EQ(ann.fetch(1), "0-0x1");
  EXPECT_EQ(describe_records(ann.records).size(), 30U);
}

TEST_F(ShareDelivery, partitions_take_turns_and_share_max_records) {
  host.create_topic("wide", 2);
  host.use_topic("wide");
  ShareMember worker(host, "worker");
  worker.partitions = {0, 1};
  worker.request.max_wait_ms = 1;
  EXPECT_EQ(worker.fetch(3), "");
  for (const int32_t partition : {0, 1}) host.append({.count = 5}, partition);
  worker.partitions.clear();
  EXPECT_EQ(worker.fetch(3), "0-2x1");
  EXPECT_EQ(worker.fetch(3), "1:0-2x1");
  EXPECT_EQ(worker.fetch(3), "3-4x1 1:3-3x1");
}

TEST_F(ShareDelivery, a_million_records_finish_while_one_is_held) {
  host.append();
  EXPECT_EQ(ann.fetch(1), "0-0x1");
  const SinglePartitionProduce produce(
      "a", 0, make_batch({.count = 10'000, .value = "", .compression = CompressionType::lz4, .keys = false}));
  std::vector<Ack> done;
  for (int64_t next = 1; next <= 1'000'000; next += 1250) {
    if (next % 10'000 == 1) host.call<wire::ProduceResponse>(host.client, produce.request, 9);
    ASSERT_EQ(bob.fetch(1250, done), std::to_string(next) + "-" + std::to_string(next + 1249) + "x1");
    done = {{next, next + 1249, {kAccept}}};
  }
  EXPECT_EQ(bob.acknowledge(done), "NONE");
  EXPECT_EQ(host.progress().lag, 1);
  EXPECT_EQ(ann.acknowledge({{0, 0, {kAccept}}}), "NONE");
  EXPECT_EQ(host.progress().start_offset, 1'000'001);
}

TEST_F(ShareDelivery, unfinished_records_are_bounded_and_a_freed_place_wakes_a_fetch) {
  host.configure({{"share.partition.max.record.locks", "100"}});
  host.append({.count = 150});
  ann.request.share_acquire_mode = 0;
  EXPECT_EQ(ann.fetch(10), "0-99x1");
  bob.start_fetch(10);
  EXPECT_EQ(bob.fetched(), "waits");
  ann.acknowledge({{50, 51, {kAccept}}});
  EXPECT_EQ(bob.fetched(), "100-101x1");
}

TEST_F(ShareDelivery, an_append_and_a_release_wake_the_oldest_fetch) {
  EXPECT_EQ(ann.fetch(1), "");
  bob.start_fetch(1);
  ann.start_fetch(1);
  host.append();
  EXPECT_EQ(ann.fetched(), "waits");
  EXPECT_EQ(bob.fetched(), "0-0x1");
  bob.acknowledge({{0, 0, {kRelease}}});
  EXPECT_EQ(ann.fetched(), "0-0x2");
}

TEST_F(ShareDelivery, a_lock_expires_unless_it_is_renewed) {
  host.append({.count = 3});
  ann.fetch(3);
  bob.start_fetch(3);
  host.pass(Duration::from_s(29));
  ann.request.is_renew_ack = true;
  EXPECT_EQ(ann.acknowledge({{1, 2, {kRenew, kAccept}}}), "NONE");
  EXPECT_EQ(bob.fetched(), "waits");
  host.pass(Duration::from_s(1));
  EXPECT_EQ(bob.fetched(), "0-0x2");
  EXPECT_EQ(host.outcome("expired"), 1);
  EXPECT_EQ(ann.acknowledge({{0, 0, {kAccept}}}), "INVALID_RECORD_STATE");
  ann.request.max_wait_ms = ann.request.max_bytes = 0;
  EXPECT_EQ(ann.fetch(0, {{1, 1, {kRenew}}}), "");
  host.configure({{"share.renew.acknowledge.enable", "false"}});
  EXPECT_EQ(ann.fetch(0, {{1, 1, {kRenew}}}), "ack:INVALID_RECORD_STATE");
}

TEST_F(ShareDelivery, the_backoff_doubles_up_to_its_maximum_and_outlasts_the_sessions) {
  host.configure({{"ottla.share.retry.backoff.ms", "1000"}, {"ottla.share.retry.backoff.max.ms", "3000"}});
  host.append();
  ann.fetch(1);
  host.disconnect(ann.connection);
  host.settle();
  int attempt = 1;
  for (const int wait_ms : {1000, 2000, 3000}) {
    bob.start_fetch(1);
    host.pass(Duration::from_ms(wait_ms - 50));
    EXPECT_EQ(bob.fetched(), "waits");
    host.pass(Duration::from_ms(50));
    EXPECT_EQ(bob.fetched(), "0-0x" + std::to_string(++attempt));
    bob.acknowledge({{0, 0, {kRelease}}});
  }
}

TEST_F(ShareDelivery, a_last_attempt_is_alone_and_counts_survive_power_cuts) {
  host.configure({{"share.delivery.count.limit", "3"}});
  host.append({.count = 2});
  for (const char* expected : {"0-1x1", "0-1x2", "0-0x3", "1-1x3"}) {
    EXPECT_EQ(ShareMember(host, "worker").fetch(10), expected);
    host.cut_power();
    host.start_again();
  }
  ShareMember(host, "worker").start_fetch(10);
  EXPECT_EQ(host.progress().lag, 0);
  EXPECT_EQ(host.progress().ottla_dead, 2);
}

TEST_F(ShareDelivery, only_a_renewal_is_confirmed_before_a_commit) {
  host.append({.count = 3});
  ann.fetch(2);
  bob.fetch(0);
  ShareMember cat(host, "cat");
  host.jobs_run = false;
  ann.request.is_renew_ack = true;
  EXPECT_EQ(ann.acknowledge({{1, 1, {kRenew}}}), "NONE");
  EXPECT_EQ(ann.acknowledge({{0, 0, {kAccept}}}), "waits");
  EXPECT_EQ(bob.acknowledge({{0, 0, {kAccept}}}), "waits");
  EXPECT_EQ(cat.fetch(1), "waits");
  host.jobs_run = true;
  EXPECT_EQ(ann.acknowledged(), "NONE");
  EXPECT_EQ(bob.acknowledged(), "NONE");
  EXPECT_EQ(cat.fetched(), "2-2x1");
}

TEST_F(ShareDelivery, an_attempt_does_not_count_if_its_client_left_before_the_response) {
  host.append({.count = 2});
  bob.fetch(1);
  host.jobs_run = false;
  EXPECT_EQ(ann.fetch(1), "waits");
  host.disconnect(ann.connection);
  host.jobs_run = true;
  bob.start_fetch(1);
  EXPECT_EQ(bob.fetched(), "1-1x1");
}

TEST_F(ShareDelivery, a_save_that_times_out_confirms_and_delivers_nothing) {
  host.append({.count = 2});
  ann.fetch(1);
  host.jobs_run = false;
  ann.start_fetch(1, {{0, 0, {kAccept}}});
  host.pass(Duration::from_s(6));
  EXPECT_EQ(ann.fetched(), "ack:NOT_LEADER_OR_FOLLOWER NOT_LEADER_OR_FOLLOWER");
  EXPECT_EQ(host.metric("failed_saves_total"), 1);
  host.jobs_run = true;
  EXPECT_EQ(ann.fetch(1), "1-1x2");
}

TEST_F(ShareDelivery, an_idle_leader_notices_a_reset) {
  host.append({.count = 2});
  ann.fetch(2);
  ann.acknowledge({{0, 1, {kAccept}}});
  host.reset_to(1);
  bob.start_fetch(2);
  EXPECT_EQ(bob.fetched(), "1-1x1");
  bob.start_fetch(2, {{1, 1, {kAccept}}});
  host.reset_to(0);
  host.pass(Duration::from_s(61));
  EXPECT_EQ(bob.fetched(), "0-1x1");
}

TEST_F(ShareDelivery, a_new_group_starts_at_the_end_or_at_a_time) {
  host.configure({{"share.auto.offset.reset", "latest"}});
  host.append();
  ann.start_fetch(9);
  host.append();
  EXPECT_EQ(ann.fetched(), "1-1x1");
  host.configure({{"share.auto.offset.reset", "by_duration:PT1H"}});
  host.use_topic("b");
  for (const int age_s : {7200, 1800, 0}) host.append({.timestamp = host.wall() + Duration::from_s(-age_s)});
  EXPECT_EQ(ShareMember(host, "worker").fetch(9), "1-2x1");
}

TEST_F(ShareDelivery, read_committed_skips_markers_and_aborted_records_and_waits_for_open_ones) {
  host.configure({{"share.isolation.level", "read_committed"}});
  ProducerIdAndEpoch producer = host.init("id");
  int32_t sequence = 0;
  const auto write = [&](int count) {
    host.add("id", producer, "a");
    for (int i = 0; i < count; ++i) host.produce({.topic = "a", .producer = producer, .sequence = sequence++});
  };
  write(1100);  // more than one read looks at
  host.end("id", producer, false);
  write(1);
  host.append();
  ann.start_fetch(9);
  EXPECT_EQ(ann.fetched(), "waits");
  host.end("id", producer, true);
  EXPECT_EQ(ann.fetched(), "1101-1102x1");
  ann.acknowledge({{1101, 1102, {kAccept}}});
  EXPECT_EQ(host.progress().lag, 0);
  host.configure({{"share.isolation.level", "read_uncommitted"}});
  write(1);
  host.end("id", producer, false);
  EXPECT_EQ(ann.fetch(9), "1104-1104x1");
}

TEST_F(ShareDelivery, compacted_records_are_finished_without_delivery) {
  host.create_topic("table", 1,
                    {{"cleanup.policy", "compact"}, {"segment.ms", "1000"}, {"min.cleanable.dirty.ratio", "0"}});
  host.use_topic("table");
  ShareMember worker(host, "worker");
  for (const int count : {3, 3, 3, 1}) host.append({.count = count});
  EXPECT_EQ(worker.fetch(2), "0-1x1");
  host.pass(Duration::from_s(5));
  host.append({.timestamp = host.wall()});
  host.pass(Duration::from_s(60));
  EXPECT_EQ(worker.fetch(4), "6-9x1");
  EXPECT_EQ(describe_records(worker.records), (Lines{"7 key1=value", "8 key2=value", "9 key0=value"}));
  worker.acknowledge({{6, 6, {kGap}}, {7, 9, {kAccept}}});
  EXPECT_EQ(host.progress().start_offset, 10);
  EXPECT_EQ(host.outcome("skipped"), 7);
}

TEST_F(ShareDelivery, deleted_records_are_finished_and_reported) {
  host.append({.count = 10});
  ann.fetch(2);
  host.delete_records(6);
  EXPECT_EQ(ann.fetch(9, {{0, 1, {kAccept, kRelease}}}), "6-9x1");
  EXPECT_EQ(host.outcome("deleted"), 5);
  EXPECT_GE(host.log().count_of("records were deleted before a share group had finished them"), 1U);
}

TEST_F(ShareDelivery, records_that_are_not_in_memory_are_read_by_a_job) {
  EXPECT_EQ(ann.fetch(1), "");
  host.append({.count = 10, .value = std::string(1000, 'v')});
  ASSERT_TRUE(host.disk().sync_all().ok());
  host.disk().drop_cache();
  host.jobs_run = false;
  ann.start_fetch(10);
  for (int i = 0; i < 5; ++i) host.run_jobs("cold read"), host.settle();
  EXPECT_EQ(ann.fetched(), "waits");
  host.jobs_run = true;
  EXPECT_EQ(ann.fetched(), "0-9x1");
}

TEST_F(ShareDelivery, single_records_come_alone_even_if_their_batches_exceed_the_memory_for_them) {
  host.create_topic("wide", 20, {{"max.message.bytes", "3000000"}});
  host.use_topic("wide");
  const std::string value(10'000, 'v');
  for (int32_t partition = 0; partition < 20; ++partition) {
    host.append({.count = 200, .value = value}, partition);
    const std::string name = std::to_string(partition);
    ShareMember worker(host, name.c_str());
    worker.partitions = {partition};
    for (int i = 0; i < 6; ++i) {
      worker.fetch(1);
      ASSERT_TRUE(describe_records(worker.records) ==
                  Lines{std::to_string(i) + " key" + std::to_string(i) + "=" + value});
    }
  }
}

TEST_F(ShareDelivery, a_fetch_of_many_partitions_takes_several_turns) {
  host.create_topic("wide", 100);
  host.use_topic("wide");
  host.stop();
  host.turn_work_max = 10;
  host.start_again();
  ShareMember worker(host, "worker");
  for (int32_t partition = 1; partition < 100; ++partition) worker.partitions.push_back(partition);
  worker.request.max_wait_ms = 0;
  EXPECT_EQ(worker.fetch(1), "");
  host.append({}, 99);
  host.send(worker.connection, worker.request, 2);
  host.turn();
  EXPECT_LT(host.broker().turn_work(), 50);
  EXPECT_EQ(worker.fetched(), "99:0-0x1");
}

}  // namespace
}  // namespace ottla::share_test
