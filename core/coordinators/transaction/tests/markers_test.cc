// Markers reach every partition of a transaction, whatever happens, without a request from the producer.
#include <gmock/gmock.h>

#include "core/coordinators/transaction/tests/transaction_testing.h"

namespace ottla::transaction_testing {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

TEST(TransactionMarkers, are_retried_after_an_error) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch producer = fixture.begin("t", {kA0, kB1});
  fixture.markers.injected_errors = {{kB1, ErrorCode::not_leader_or_follower}};
  fixture.end("t", producer, true);
  EXPECT_EQ(fixture.markers.end_of(bumped(producer), kA0), true);
  EXPECT_THAT(fixture.described_partitions("t"), ElementsAre(kB1));
  fixture.advance_time(Duration::from_s(10));
  EXPECT_EQ(fixture.status("t"), "PrepareCommit");
  // The backoff grows from 20 ms to a second.
  EXPECT_GT(fixture.markers.requests().size(), 10U);
  EXPECT_LT(fixture.markers.requests().size(), 20U);
  EXPECT_THAT(fixture.markers.requests().back().partitions, ElementsAre(kB1));
  fixture.markers.injected_errors.clear();
  fixture.advance_time(Duration::from_s(2));
  EXPECT_EQ(fixture.markers.end_of(bumped(producer), kB1), true);
  EXPECT_EQ(fixture.status("t"), "CompleteCommit");
}

TEST(TransactionMarkers, are_retried_when_no_response_comes) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch producer = fixture.begin("t", {kA0});
  fixture.markers.hold = true;
  fixture.end("t", producer, false);
  fixture.advance_time(Duration::from_s(60));
  EXPECT_EQ(fixture.markers.requests().size(), 1U);  // one request at a time
  fixture.markers.hold = false;
  fixture.markers.drop_waiting();
  fixture.advance_time(Duration::from_s(1));
  EXPECT_EQ(fixture.status("t"), "CompleteAbort");
}

TEST(TransactionMarkers, are_not_needed_in_partitions_that_are_gone_or_saw_a_newer_epoch) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch producer =
      fixture.begin("t", {kA0, {"deleted", PartitionIndex(0)}, {kA0.topic, PartitionIndex(99)}});
  fixture.markers.injected_errors = {{kA0, ErrorCode::invalid_producer_epoch}};
  fixture.end("t", producer, true);
  EXPECT_EQ(fixture.status("t"), "CompleteCommit");
  EXPECT_THAT(fixture.markers.requests().at(0).partitions, ElementsAre(kA0));
}

TEST(TransactionMarkers, are_given_up_when_their_partition_is_deleted) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch producer = fixture.begin("t", {kA0, kB1});
  fixture.markers.injected_errors = {{kB1, ErrorCode::unknown_topic_or_partition}};
  fixture.end("t", producer, true);
  fixture.advance_time(Duration::from_s(5));
  EXPECT_EQ(fixture.status("t"), "PrepareCommit");  // the coordinator's image still has it
  fixture.context.image = metadata_testing::cluster_of(1, 4);
  fixture.advance_time(Duration::from_s(2));
  EXPECT_EQ(fixture.status("t"), "CompleteCommit");
}

TEST(TransactionMarkers, carry_the_epoch_of_their_coordinator) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch producer = fixture.begin("t", {kA0});
  fixture.markers.injected_errors = {{kA0, ErrorCode::transaction_coordinator_fenced}};
  fixture.end("t", producer, true);
  const LeaderEpoch first = fixture.markers.requests().back().coordinator_epoch;
  EXPECT_EQ(first, fixture.log.leading());
  fixture.markers.injected_errors.clear();
  fixture.fail_over();
  fixture.run_until_idle();
  EXPECT_GT(fixture.markers.requests().back().coordinator_epoch, first);
  EXPECT_EQ(fixture.status("t"), "CompleteCommit");
}

TEST(TransactionMarkers, below_version_2_wait_for_a_committed_record_of_the_next_coordinator) {
  TransactionFixture fixture(1);
  const ProducerIdAndEpoch producer = fixture.begin("t", {kA0});
  fixture.markers.hold = true;
  fixture.end("t", producer, true);
  fixture.fail_over();
  fixture.markers.hold = false;
  fixture.markers.take_waiting();
  fixture.runtime->tick(fixture.now, fixture.wall);
  EXPECT_EQ(fixture.markers.requests().size(), 1U) << "a coordinator that may be replaced has sent markers";
  fixture.run_until_idle();
  EXPECT_EQ(fixture.markers.requests().size(), 2U);
  EXPECT_EQ(fixture.status("t"), "CompleteCommit");
}

TEST(TransactionMarkers, are_requested_by_the_next_coordinator) {
  for (const bool commits : {true, false}) {
    TransactionFixture fixture;
    const ProducerIdAndEpoch producer = fixture.begin("t", {kA0, kB1});
    fixture.markers.hold = true;
    const ProducerIdAndEpoch next = fixture.end("t", producer, commits)->producer();
    fixture.fail_over();
    fixture.markers.hold = false;
    fixture.markers.take_waiting();  // the old coordinator's request: nobody takes the responses
    EXPECT_EQ(fixture.status("t"), commits ? "PrepareCommit" : "PrepareAbort");
    fixture.run_until_idle();
    EXPECT_EQ(fixture.status("t"), commits ? "CompleteCommit" : "CompleteAbort");
    EXPECT_EQ(fixture.markers.requests().size(), 2U);
    EXPECT_EQ(fixture.markers.end_of(next, kB1), commits);
    EXPECT_EQ(fixture.add("t", next, {kA0})->error(), ErrorCode::none);
    fixture.expect_replay_matches_at_every_batch();
  }
}

TEST(TransactionMarkers, complete_the_transaction_after_its_last_record_was_lost) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch producer = fixture.begin("t", {kA0});
  fixture.markers.hold = true;
  fixture.end("t", producer, true);
  fixture.log.fail_next_append(LogError::no_space);
  fixture.markers.take_waiting();
  fixture.runtime->flush();  // loses the CompleteCommit record
  EXPECT_EQ(fixture.status("t"), "PrepareCommit");
  fixture.markers.hold = false;
  fixture.advance_time(Duration::from_s(2));
  EXPECT_EQ(fixture.status("t"), "CompleteCommit");
}

TEST(TransactionTimeouts, abort_the_transaction_and_fence_its_producer) {
  for (const int16_t level : {int16_t{0}, int16_t{1}, kTransactionsV2}) {
    TransactionFixture fixture(level);
    const ProducerIdAndEpoch producer = fixture.begin("t", {kA0}, Duration::from_s(10));
    fixture.advance_time(Duration::from_ms(9'500));
    EXPECT_EQ(fixture.add("t", producer, {kB1})->error(), ErrorCode::none);  // does not prolong it
    EXPECT_EQ(fixture.status("t"), "Ongoing");
    fixture.advance_time(Duration::from_ms(500));
    EXPECT_EQ(fixture.status("t"), "CompleteAbort");
    EXPECT_EQ(fixture.markers.end_of(bumped(producer), kA0), false);
    EXPECT_EQ(fixture.markers.end_of(bumped(producer), kB1), false);
    EXPECT_EQ(fixture.add("t", producer, {kA0})->error(), ErrorCode::producer_fenced);
    const bool v2 = level == kTransactionsV2;
    EXPECT_EQ(fixture.end("t", producer, true)->error(),
              v2 ? ErrorCode::invalid_txn_state : ErrorCode::producer_fenced);
    fixture.expect_replay_matches_at_every_batch();
  }
}

TEST(TransactionTimeouts, survive_a_coordinator_failover_and_a_wall_clock_that_jumps) {
  TransactionFixture fixture;
  fixture.begin("t", {kA0}, Duration::from_s(10));
  fixture.advance_time(Duration::from_s(6));
  fixture.fail_over();
  fixture.advance_time(Duration::from_ms(3'500));
  EXPECT_EQ(fixture.status("t"), "Ongoing");
  fixture.advance_time(Duration::from_ms(500));
  EXPECT_EQ(fixture.status("t"), "CompleteAbort");

  fixture.begin("u", {kA0}, Duration::from_s(10));
  fixture.wall = fixture.wall + Duration::from_s(-100'000);
  fixture.fail_over();
  fixture.advance_time(Duration::from_s(10));
  EXPECT_EQ(fixture.status("u"), "CompleteAbort");
}

TEST(TransactionTimeouts, wait_for_a_new_producer_id_when_the_epoch_is_exhausted) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch last{ProducerId(5), ProducerEpoch(INT16_MAX - 1)};
  fixture.inject("t", {.producer = last.producer, .epoch = last.epoch, .timeout = Duration::from_s(1)});
  EXPECT_EQ(fixture.add("t", last, {kA0})->error(), ErrorCode::none);
  fixture.ids_left = 0;
  fixture.advance_time(Duration::from_s(5));
  EXPECT_EQ(fixture.status("t"), "Ongoing");
  fixture.ids_left = 1;
  fixture.advance_time(Duration::from_s(2));
  EXPECT_EQ(fixture.status("t"), "CompleteAbort");
  EXPECT_EQ(fixture.find("t")->epoch, ProducerEpoch(0));
  EXPECT_EQ(fixture.markers.end_of(bumped(last), kA0), false);
}

TEST(TransactionTimeouts, abort_again_when_the_first_abort_is_lost) {
  TransactionFixture fixture;
  fixture.begin("t", {kA0}, Duration::from_s(1));
  fixture.now = fixture.now + Duration::from_s(1);
  fixture.wall = fixture.wall + Duration::from_s(1);
  fixture.log.fail_next_append(LogError::no_space);
  fixture.runtime->tick(fixture.now, fixture.wall);
  fixture.runtime->flush();
  EXPECT_EQ(fixture.status("t"), "Ongoing");
  EXPECT_THAT(fixture.markers.requests(), IsEmpty());
  fixture.run_until_idle();
  EXPECT_EQ(fixture.status("t"), "CompleteAbort");
}

}  // namespace
}  // namespace ottla::transaction_testing
