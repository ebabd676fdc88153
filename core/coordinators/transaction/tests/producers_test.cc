// InitProducerId.
#include "core/coordinators/transaction/tests/transaction_testing.h"

namespace ottla::transaction_testing {
namespace {

constexpr ProducerEpoch kLastGiven{INT16_MAX - 1};

TEST(TransactionalProducers, get_an_id_and_an_epoch_that_is_bumped_for_each_new_producer) {
  TransactionFixture fixture;
  const auto request = fixture.send_init("t");
  EXPECT_FALSE(request->has_response());  // the record may still be lost
  fixture.commit();
  const ProducerIdAndEpoch first = request->producer();
  EXPECT_EQ(first.epoch, ProducerEpoch(0));
  EXPECT_EQ(fixture.init("t")->producer(), bumped(first));
  EXPECT_NE(fixture.init("u")->producer().producer, first.producer);
  fixture.fail_over();
  EXPECT_EQ(fixture.init("t")->producer(), bumped(first, 2));
  fixture.expect_replay_matches_at_every_batch();
}

TEST(TransactionalProducers, need_a_transactional_id_and_a_valid_timeout) {
  TransactionFixture fixture;
  EXPECT_EQ(fixture.init("")->error(), ErrorCode::invalid_request);
  for (const int64_t ms : {int64_t{0}, int64_t{-1}, int64_t{900'001}}) {
    EXPECT_EQ(fixture.init("t", std::nullopt, Duration::from_ms(ms))->error(), ErrorCode::invalid_transaction_timeout);
  }
  EXPECT_EQ(fixture.status("t"), "TRANSACTIONAL_ID_NOT_FOUND");
}

TEST(TransactionalProducers, get_a_retriable_error_while_no_producer_id_is_available) {
  TransactionFixture fixture;
  fixture.ids_left = 0;
  EXPECT_EQ(fixture.init("t")->error(), ErrorCode::coordinator_load_in_progress);
  fixture.ids_left = 1;
  EXPECT_EQ(fixture.init("t")->error(), ErrorCode::none);
  EXPECT_EQ(fixture.init("t")->error(), ErrorCode::none);  // needs a new epoch only
}

// KIP-360.
TEST(TransactionalProducers, get_a_bumped_epoch_after_an_error_and_may_retry_the_request) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch first = fixture.init("t")->producer();
  EXPECT_EQ(fixture.init("t", first)->producer(), bumped(first));
  EXPECT_EQ(fixture.init("t", first)->producer(), bumped(first));  // the response was lost
  fixture.fail_over();
  EXPECT_EQ(fixture.init("t", first)->producer(), bumped(first));
  EXPECT_EQ(fixture.init("t", bumped(first))->producer(), bumped(first, 2));
  EXPECT_EQ(fixture.init("t", first)->error(), ErrorCode::producer_fenced);
  fixture.expect_replay_matches_at_every_batch();
}

TEST(TransactionalProducers, are_fenced_when_another_took_over_their_id) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch first = fixture.init("t")->producer();
  const ProducerIdAndEpoch second = fixture.init("t")->producer();
  EXPECT_EQ(fixture.init("t", first)->error(), ErrorCode::producer_fenced);
  EXPECT_EQ(fixture.init("t", ProducerIdAndEpoch{ProducerId(7), ProducerEpoch(0)})->error(),
            ErrorCode::producer_fenced);
  EXPECT_EQ(fixture.init("t", second)->producer(), bumped(second));
}

// The coordinator removes expired transactional ids.
TEST(TransactionalProducers, get_a_new_producer_id_when_theirs_has_expired) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch given = fixture.init("t", ProducerIdAndEpoch{ProducerId(7), ProducerEpoch(3)})->producer();
  EXPECT_EQ(given.epoch, ProducerEpoch(0));
  EXPECT_NE(given.producer, ProducerId(7));
}

TEST(TransactionalProducers, get_a_new_id_when_the_epoch_is_exhausted) {
  for (const bool continued : {true, false}) {
    TransactionFixture fixture;
    const ProducerIdAndEpoch last{ProducerId(5), kLastGiven};
    fixture.inject("t", {.producer = last.producer, .epoch = last.epoch, .timeout = Duration::from_s(1)});
    std::optional<ProducerIdAndEpoch> known;
    if (continued) known = last;
    const ProducerIdAndEpoch next = fixture.init("t", known)->producer();
    EXPECT_NE(next.producer, last.producer);
    EXPECT_EQ(next.epoch, ProducerEpoch(0));
    fixture.fail_over();
    const auto again = fixture.init("t", last);
    if (continued) {
      EXPECT_EQ(again->producer(), next);
    } else {
      EXPECT_EQ(again->error(), ErrorCode::producer_fenced);
    }
    fixture.expect_replay_matches_at_every_batch();
  }
}

TEST(TransactionalProducers, abort_the_open_transaction_of_the_producer_before_them) {
  for (const int16_t level : {int16_t{0}, int16_t{1}, kTransactionsV2}) {
    TransactionFixture fixture(level);
    const ProducerIdAndEpoch old = fixture.begin("t", {kA0, kB1});
    fixture.markers.hold = true;
    EXPECT_EQ(fixture.init("t")->error(), ErrorCode::concurrent_transactions);
    EXPECT_EQ(fixture.status("t"), "PrepareAbort");
    EXPECT_EQ(fixture.init("t")->error(), ErrorCode::concurrent_transactions);
    // The old producer is fenced for good, but Kafka does not look at its epoch before the abort is complete.
    EXPECT_EQ(fixture.add("t", old, {kA3})->error(), ErrorCode::concurrent_transactions);
    EXPECT_EQ(fixture.end("t", old, true)->error(), ErrorCode::concurrent_transactions);
    fixture.markers.take_waiting();
    fixture.run_until_idle();
    EXPECT_EQ(fixture.status("t"), "CompleteAbort");
    EXPECT_EQ(fixture.markers.end_of(bumped(old), kA0), false);
    EXPECT_EQ(fixture.markers.end_of(bumped(old), kB1), false);
    EXPECT_EQ(fixture.init("t")->producer(), bumped(old, 2));
    EXPECT_EQ(fixture.add("t", old, {kA3})->error(), ErrorCode::producer_fenced);
    EXPECT_EQ(fixture.end("t", old, true)->error(), ErrorCode::producer_fenced);
    fixture.expect_replay_matches_at_every_batch();
  }
}

TEST(TransactionalProducers, do_not_abort_their_new_transaction_by_an_old_request) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch first = fixture.init("t")->producer();
  const ProducerIdAndEpoch next = fixture.init("t", first)->producer();
  EXPECT_EQ(fixture.add("t", next, {kA0})->error(), ErrorCode::none);
  EXPECT_EQ(fixture.init("t", first)->error(), ErrorCode::producer_fenced);
  EXPECT_EQ(fixture.status("t"), "Ongoing");
  EXPECT_EQ(fixture.end("t", next, true)->error(), ErrorCode::none);
}

TEST(TransactionalProducers, get_concurrent_transactions_while_a_transaction_is_ending) {
  TransactionFixture fixture;
  const ProducerIdAndEpoch producer = fixture.begin("t", {kA0});
  fixture.markers.hold = true;
  const ProducerIdAndEpoch next = fixture.end("t", producer, true)->producer();
  EXPECT_EQ(fixture.init("t")->error(), ErrorCode::concurrent_transactions);
  EXPECT_EQ(fixture.add("t", next, {kA0})->error(), ErrorCode::concurrent_transactions);
  EXPECT_EQ(fixture.coordinator().verify("t", next, kA0), ErrorCode::concurrent_transactions);
  fixture.markers.take_waiting();
  fixture.run_until_idle();
  EXPECT_EQ(fixture.init("t")->producer(), bumped(next));
}

TEST(TransactionalProducers, expire_over_several_turns) {
  TransactionFixture fixture;
  for (int id = 0; id < 3000; ++id) fixture.send_init("id-" + std::to_string(id));
  fixture.commit();
  fixture.now = fixture.now + fixture.context.settings.id_check_interval;
  fixture.wall = fixture.wall + fixture.context.settings.id_retention;
  int turns = 0;
  for (; turns < 100 && fixture.runtime->next_deadline() <= fixture.now; ++turns) {
    fixture.runtime->tick(fixture.now, fixture.wall);
    fixture.commit();
  }
  EXPECT_GT(turns, 1);
  EXPECT_TRUE(fixture.coordinator().hard_state().transactions.empty());
}

TEST(TransactionalProducers, expire_unless_they_have_an_open_transaction) {
  TransactionFixture fixture;
  fixture.context.settings.id_retention = Duration::from_s(100);
  fixture.context.settings.id_check_interval = Duration::from_s(10);
  fixture.fail_over();  // intervals count from a load
  fixture.init("unused");
  const ProducerIdAndEpoch producer = fixture.begin("open", {kA0}, Duration::from_s(900));
  fixture.advance_time(Duration::from_s(90));
  EXPECT_EQ(fixture.status("unused"), "Empty");
  fixture.advance_time(Duration::from_s(30));
  EXPECT_EQ(fixture.status("unused"), "TRANSACTIONAL_ID_NOT_FOUND");
  EXPECT_EQ(fixture.status("open"), "Ongoing");
  EXPECT_EQ(fixture.end("open", producer, true)->error(), ErrorCode::none);
  EXPECT_EQ(fixture.status("open"), "CompleteCommit");
  fixture.advance_time(Duration::from_s(120));
  EXPECT_EQ(fixture.status("open"), "TRANSACTIONAL_ID_NOT_FOUND");
  fixture.expect_replay_matches_at_every_batch();
}

}  // namespace
}  // namespace ottla::transaction_testing
