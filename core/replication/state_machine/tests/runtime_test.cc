#include "core/replication/state_machine/coordinator_runtime.h"

#include <gtest/gtest.h>

#include "core/protocol/record/control_records.h"
#include "core/replication/state_machine/tests/runtime_testing.h"

namespace ottla {
namespace {

using coordinator_testing::Outcome;
using coordinator_testing::OutcomeReply;
using coordinator_testing::RuntimeFixture;
using State = CoordinatorRuntime::State;
using Plain = std::map<std::string, int>;

constexpr LeaderEpoch kFirst{1};

TEST(CoordinatorRuntime, a_response_is_sent_when_its_records_are_committed) {
  RuntimeFixture fixture;
  fixture.lead();
  Outcome outcome;
  fixture.set("a", 1, outcome);
  EXPECT_EQ(fixture.counters().newest(), (Plain{{"a", 1}})) << "replayed at once";
  EXPECT_EQ(fixture.counters().committed(), Plain());
  EXPECT_TRUE(fixture.runtime.flush());
  EXPECT_FALSE(fixture.runtime.flush());
  EXPECT_EQ(outcome.sent, 0);
  fixture.log.commit();
  EXPECT_EQ(outcome.sent, 1);
  EXPECT_EQ(fixture.counters().committed(), (Plain{{"a", 1}}));
}

TEST(CoordinatorRuntime, an_operation_that_only_reads_waits_for_the_records_that_it_saw) {
  RuntimeFixture fixture;
  fixture.lead();
  Outcome nothing_to_see;
  fixture.counters().read(nothing_to_see);
  EXPECT_EQ(nothing_to_see.sent, 1) << "everything is committed already";
  Outcome outcome;
  fixture.set("a", 1, outcome);
  Outcome looked;
  fixture.counters().read(looked);
  fixture.runtime.flush();
  EXPECT_EQ(looked.sent, 0);
  fixture.log.commit();
  EXPECT_EQ(looked.sent, 1);
}

TEST(CoordinatorRuntime, operations_of_a_turn_share_a_batch_until_it_is_full) {
  RuntimeFixture fixture;
  fixture.lead();
  const size_t before = fixture.log.batch_count();
  Outcome outcome;
  for (int i = 0; i < 10; ++i) fixture.set("name", i, outcome);
  fixture.runtime.flush();
  EXPECT_EQ(fixture.log.batch_count(), before + 1);
  for (int i = 0; i < 10; ++i) fixture.set(std::string(300, 'n'), i, outcome);
  fixture.runtime.flush();
  EXPECT_EQ(fixture.log.batch_count(), before + 1 + 5) << "two records of that size fit a batch";
  fixture.log.commit();
  EXPECT_EQ(outcome.sent, 20);
}

TEST(CoordinatorRuntime, records_too_large_for_a_batch_are_refused_and_change_nothing) {
  RuntimeFixture fixture;
  fixture.lead();
  Outcome outcome;
  fixture.set(std::string(1000, 'n'), 1, outcome);
  EXPECT_EQ(outcome.error, ErrorCode::message_too_large);
  EXPECT_EQ(fixture.counters().newest(), Plain());
  EXPECT_FALSE(fixture.runtime.flush());
}

TEST(CoordinatorRuntime, a_batch_that_the_log_refuses_is_rolled_back) {
  RuntimeFixture fixture;
  fixture.lead();
  Outcome kept;
  fixture.set("a", 1, kept);
  fixture.runtime.flush();  // appended, not committed
  Outcome lost;
  Outcome waiting;
  fixture.counters().wait("b", waiting);
  fixture.set("a", 2, lost);
  fixture.log.fail_next_append(LogError::no_space);
  fixture.runtime.flush();
  EXPECT_EQ(lost.error, ErrorCode::coordinator_not_available);
  EXPECT_EQ(waiting.refused, 1);
  EXPECT_EQ(fixture.counters().newest(), (Plain{{"a", 1}}));
  EXPECT_EQ(fixture.counters().rolled_back_count(), 1);
  fixture.log.commit();
  EXPECT_EQ(kept.sent, 1);
  Outcome after;
  fixture.set("a", 3, after);
  fixture.runtime.flush();
  fixture.log.commit();
  EXPECT_EQ(after.sent, 1);
  EXPECT_EQ(fixture.counters().committed(), (Plain{{"a", 3}}));
}

TEST(CoordinatorRuntime, a_full_batch_that_is_refused_in_the_middle_of_an_operation_refuses_the_rest) {
  RuntimeFixture fixture;
  fixture.lead();
  Outcome outcome[5];
  fixture.log.fail_next_append(LogError::no_space);
  for (Outcome& result : outcome) fixture.counters().set({{std::string(300, 'n'), 1}}, result);
  fixture.runtime.flush();
  for (Outcome& result : outcome) EXPECT_EQ(result.refused + result.sent, 1);
  for (Outcome& result : outcome) EXPECT_EQ(result.error, ErrorCode::coordinator_not_available);
  EXPECT_EQ(fixture.counters().newest(), Plain());
}

TEST(CoordinatorRuntime, lost_leadership_refuses_every_request_and_drops_the_state) {
  RuntimeFixture fixture;
  fixture.lead();
  Outcome appended;
  Outcome gathered;
  Outcome waiting;
  fixture.set("a", 1, appended);
  fixture.runtime.flush();
  fixture.set("b", 1, gathered);
  fixture.counters().wait("c", waiting);
  fixture.log.lose();
  EXPECT_EQ(fixture.runtime.state(), State::idle);
  EXPECT_EQ(fixture.runtime.check(), ErrorCode::not_coordinator);
  for (const Outcome* outcome : {&appended, &gathered, &waiting}) {
    EXPECT_EQ(outcome->refused, 1);
    EXPECT_EQ(outcome->error, ErrorCode::not_coordinator);
  }
  fixture.lead(LeaderEpoch(2));
  EXPECT_EQ(fixture.counters().newest(), Plain()) << "neither was committed";
}

TEST(CoordinatorRuntime, a_refused_append_may_show_that_leadership_is_lost) {
  RuntimeFixture fixture;
  fixture.lead();
  Outcome outcome;
  fixture.set("a", 1, outcome);
  fixture.log.fail_next_append(LogError::epoch_too_old);
  fixture.runtime.flush();
  EXPECT_EQ(outcome.error, ErrorCode::not_coordinator);
  EXPECT_EQ(fixture.runtime.state(), State::idle);
  fixture.log.lose();
}

TEST(CoordinatorRuntime, serves_once_the_whole_log_is_committed_and_read) {
  RuntimeFixture fixture;
  EXPECT_EQ(fixture.runtime.check(), ErrorCode::not_coordinator);
  fixture.log.hold_reads(true);
  fixture.log.lead(kFirst);
  EXPECT_EQ(fixture.runtime.check(), ErrorCode::coordinator_load_in_progress) << "its own start is not committed";
  fixture.log.commit();
  EXPECT_EQ(fixture.runtime.check(), ErrorCode::coordinator_load_in_progress) << "the disk is slow";
  EXPECT_EQ(fixture.runtime.next_deadline(), Instant::never()) << "it waits for a call of the log";
  fixture.log.hold_reads(false);
  fixture.tick();
  EXPECT_EQ(fixture.runtime.check(), ErrorCode::none);
  EXPECT_EQ(fixture.counters().loaded_count(), 1);
}

TEST(CoordinatorRuntime, a_load_goes_on_after_a_read_has_failed) {
  RuntimeFixture fixture;
  fixture.log.fail_next_read(LogError::io);
  fixture.log.lead(kFirst);
  fixture.log.commit();
  fixture.tick();
  ASSERT_EQ(fixture.runtime.check(), ErrorCode::coordinator_load_in_progress) << "it has given up";
  for (int seconds = 1; seconds < 10; ++seconds) {
    EXPECT_EQ(fixture.runtime.failure(), "");
    fixture.log.fail_next_read(LogError::io);
    fixture.tick(Instant() + Duration::from_s(seconds));
  }
  EXPECT_EQ(fixture.runtime.failure(), "disk operation failed");
  fixture.tick(Instant() + Duration::from_s(10));
  EXPECT_EQ(fixture.runtime.check(), ErrorCode::none);
  EXPECT_EQ(fixture.runtime.failure(), "");
}

TEST(CoordinatorRuntime, a_long_log_is_read_a_step_a_turn) {
  RuntimeFixture fixture(1);  // reads one batch a step
  fixture.lead();
  Outcome outcome;
  for (int i = 0; i < 20; ++i) {
    fixture.set("a" + std::to_string(i % 3), i, outcome);
    fixture.runtime.flush();
  }
  fixture.log.commit();
  const Plain before = fixture.counters().newest();
  fixture.log.lose();
  fixture.log.lead(LeaderEpoch(2));
  fixture.log.commit();
  int turns = 0;
  while (fixture.runtime.check() == ErrorCode::coordinator_load_in_progress) {
    ASSERT_LT(++turns, 100);
    EXPECT_EQ(fixture.runtime.next_deadline(), Instant()) << "at once";
    fixture.tick();
  }
  EXPECT_GE(turns, 18);
  EXPECT_EQ(fixture.counters().committed(), before);
  EXPECT_EQ(fixture.factory.made, 2);
}

TEST(CoordinatorRuntime, a_reply_is_refused_when_its_commit_takes_too_long) {
  RuntimeFixture fixture;
  fixture.lead();
  Outcome outcome;
  fixture.set("a", 1, outcome);
  fixture.runtime.flush();
  EXPECT_EQ(fixture.runtime.next_deadline(), Instant() + Duration::from_s(5));
  fixture.tick(Instant() + Duration::from_ms(4999));
  EXPECT_EQ(outcome.refused, 0);
  fixture.tick(Instant() + Duration::from_s(5));
  EXPECT_EQ(outcome.error, ErrorCode::coordinator_not_available);
  fixture.log.commit();
  EXPECT_EQ(outcome.sent, 0);
  EXPECT_EQ(fixture.counters().committed(), (Plain{{"a", 1}}));
}

TEST(CoordinatorRuntime, records_of_another_writer_are_read_before_the_next_operation) {
  RuntimeFixture fixture;
  fixture.lead();
  RuntimeFixture tool;  // an administrator's tool, which makes a batch of its own
  tool.lead();
  Outcome outcome;
  tool.set("a", 7, outcome);
  tool.runtime.flush();
  tool.log.commit();
  const auto foreign = tool.log.read(Offset(1), 1000);
  ASSERT_TRUE(fixture.log.append(kFirst, (*foreign)->batches).ok());
  Outcome ours;
  fixture.counters().set({{"b", 1}}, ours);
  EXPECT_EQ(ours.error, ErrorCode::coordinator_load_in_progress);
  fixture.runtime.flush();
  fixture.log.commit();
  fixture.tick();
  ASSERT_EQ(fixture.runtime.check(), ErrorCode::none);
  EXPECT_EQ(fixture.counters().newest(), (Plain{{"a", 7}}));
}

TEST(CoordinatorRuntime, records_of_a_transaction_get_their_own_batch_and_take_effect_when_it_ends) {
  RuntimeFixture fixture;
  fixture.lead();
  const ProducerIdAndEpoch transaction{ProducerId(5), ProducerEpoch(2)};
  Outcome plain;
  Outcome of_transaction;
  fixture.set("a", 1, plain);
  fixture.counters().set({{"b", 1}}, of_transaction, transaction);
  fixture.runtime.flush();
  fixture.log.commit();
  EXPECT_EQ(plain.sent + of_transaction.sent, 2);
  EXPECT_EQ(fixture.counters().newest(), (Plain{{"a", 1}}));

  BatchBuilder builder;
  BytesBuffer out;
  append_transaction_end({.type = ControlRecordType::commit,
                          .marker = {},
                          .producer_id = transaction.producer,
                          .producer_epoch = transaction.epoch,
                          .timestamp = Timestamp::from_ms(1)},
                         builder, out);
  fixture.log.lose();
  fixture.log.lead(LeaderEpoch(2));
  ASSERT_TRUE(fixture.log.append(LeaderEpoch(2), out.freeze()).ok());
  fixture.log.commit();
  fixture.tick();
  ASSERT_EQ(fixture.runtime.check(), ErrorCode::none);
  EXPECT_EQ(fixture.counters().newest(), (Plain{{"a", 1}, {"b", 1}})) << "the records and the marker were loaded";
}

TransactionEnd end_of(const ProducerIdAndEpoch& transaction, bool commit) {
  return {.type = commit ? ControlRecordType::commit : ControlRecordType::abort,
          .marker = {},
          .producer_id = transaction.producer,
          .producer_epoch = transaction.epoch,
          .timestamp = Timestamp()};
}

TEST(CoordinatorRuntime, a_marker_has_the_same_effect_when_it_is_written_and_when_it_is_loaded) {
  RuntimeFixture fixture;
  fixture.lead();
  const ProducerIdAndEpoch first{ProducerId(5), ProducerEpoch(2)};
  const ProducerIdAndEpoch second{ProducerId(6), ProducerEpoch(0)};
  Outcome outcome;
  fixture.counters().set({{"a", 1}}, outcome, first);
  fixture.counters().set({{"b", 1}}, outcome, second);
  fixture.set("c", 1, outcome);  // gathered and not appended yet; the markers have to follow it
  for (const auto& [transaction, commit] : {std::pair(first, true), std::pair(second, false)}) {
    ReplyPtr reply = std::make_unique<OutcomeReply>(outcome);
    EXPECT_EQ(fixture.runtime.end_transaction(end_of(transaction, commit), 0, reply), ErrorCode::none);
  }
  fixture.set("d", 1, outcome);
  fixture.runtime.flush();
  EXPECT_EQ(outcome.sent, 0);
  const Plain ended{{"a", 1}, {"c", 1}, {"d", 1}};
  EXPECT_EQ(fixture.counters().newest(), ended);
  EXPECT_EQ(fixture.counters().committed(), Plain());
  fixture.log.commit();
  EXPECT_EQ(outcome.sent, 6);
  EXPECT_EQ(fixture.counters().committed(), ended);
  fixture.log.lose();
  fixture.lead(LeaderEpoch(2));
  EXPECT_EQ(fixture.counters().newest(), ended);
}

TEST(CoordinatorRuntime, a_marker_that_the_log_refuses_changes_nothing) {
  RuntimeFixture fixture;
  fixture.lead();
  const ProducerIdAndEpoch transaction{ProducerId(5), ProducerEpoch(2)};
  Outcome outcome;
  fixture.counters().set({{"a", 1}}, outcome, transaction);
  fixture.runtime.flush();
  const std::pair<LogError, ErrorCode> injected_errors[] = {
      {LogError::producer_fenced, ErrorCode::invalid_producer_epoch},
      {LogError::coordinator_fenced, ErrorCode::transaction_coordinator_fenced},
      {LogError::no_space, ErrorCode::coordinator_not_available},
      {LogError::epoch_too_old, ErrorCode::not_coordinator}};
  for (const auto& [reason, expected] : injected_errors) {
    fixture.log.fail_next_append(reason);
    Outcome marker;
    ReplyPtr reply = std::make_unique<OutcomeReply>(marker);
    EXPECT_EQ(fixture.runtime.end_transaction(end_of(transaction, true), 0, reply), expected);
    EXPECT_NE(reply, nullptr) << "the caller still has to respond";
    EXPECT_EQ(fixture.counters().newest(), Plain());
  }
  fixture.set("b", 1, outcome);
  fixture.runtime.flush();
  fixture.log.commit();
  EXPECT_EQ(outcome.sent, 2);
  EXPECT_EQ(fixture.counters().committed(), (Plain{{"b", 1}}));
}

TEST(CoordinatorRuntime, a_marker_behind_lost_records_is_refused) {
  RuntimeFixture fixture;
  fixture.lead();
  Outcome lost;
  fixture.set("a", 1, lost);
  fixture.log.fail_next_append(LogError::no_space);
  Outcome marker;
  ReplyPtr reply = std::make_unique<OutcomeReply>(marker);
  EXPECT_EQ(fixture.runtime.end_transaction(end_of({ProducerId(5), ProducerEpoch(0)}, true), 0, reply),
            ErrorCode::coordinator_not_available);
  fixture.runtime.flush();
  EXPECT_EQ(lost.refused, 1);
  EXPECT_EQ(fixture.counters().rolled_back_count(), 1);
}

TEST(CoordinatorRuntime, abandoning_the_log_unloads_the_shard) {
  RuntimeFixture fixture;
  fixture.lead();
  Outcome waiting;
  fixture.counters().wait("a", waiting);
  fixture.runtime.abandon();
  EXPECT_EQ(waiting.error, ErrorCode::not_coordinator);
  EXPECT_EQ(fixture.runtime.check(), ErrorCode::not_coordinator);
  fixture.log.observe(nullptr);
}

}  // namespace
}  // namespace ottla
