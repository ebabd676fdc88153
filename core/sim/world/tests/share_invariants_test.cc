#include "core/sim/world/invariants/share_invariants.h"

#include <gtest/gtest.h>

namespace ottla::sim {
namespace {

// All tests are about offset 0, which has record 7. Each request takes a millisecond.
class ShareInvariantsTest : public testing::Test {
 protected:
  using Ack = ShareInvariants::Ack;
  using Outcome = ShareInvariants::Outcome;

  static Instant ms(int64_t count) { return Instant() + Duration::from_ms(count); }
  size_t deliver(int16_t count, int64_t at_ms, int64_t session_end_ms = 60'000) {
    const size_t session = shares.open_session();
    shares.session_was_alive(session, ms(session_end_ms));
    return shares.acquired({jobs, Offset(0), 7, count, session, {ms(at_ms), ms(at_ms + 1)}});
  }
  void acknowledge(size_t acquisition, Ack ack, int64_t at_ms, Outcome outcome = Outcome::confirmed) {
    shares.acknowledged(acquisition, ack, {ms(at_ms), ms(at_ms + 1)}, outcome);
  }
  std::string history() {
    shares.check_history();
    return all.violation();
  }
  std::string final_state(RecordNumber record = 7) {
    shares.check_final_state(jobs, {{Offset(0), record}});
    return all.violation();
  }

  const TopicPartition jobs{"jobs", PartitionIndex(0)};
  Invariants all{1};
  TransactionInvariants transactions{all};
  ShareInvariants shares{all,
                         transactions,
                         {.delivery_limit = 3,
                          .backoff = Duration::from_ms(100),
                          .backoff_max = Duration::from_s(1),
                          .read_committed = true,
                          .has_dead_letters = true,
                          .copies_records = true,
                          .may_truncate = true}};
};

TEST_F(ShareInvariantsTest, allow_a_record_to_use_up_its_attempts) {
  deliver(1, 0);
  deliver(2, 1'100, 1'200);
  shares.fetch_failed(jobs, ms(1'500));
  shares.dead_letter_found(jobs, Offset(0), {.count = 3, .record = 7});
  EXPECT_EQ(history(), "");
  EXPECT_EQ(final_state(), "");
}

TEST_F(ShareInvariantsTest, notice_a_lost_record) {
  acknowledge(deliver(1, 0), Ack::accept, 10, Outcome::refused);
  EXPECT_EQ(final_state(),
            "jobs-0 at 0: record 7 is lost: it was neither accepted nor rejected, and has attempts left");
}

TEST_F(ShareInvariantsTest, notice_a_new_record_that_counts_as_finished_at_an_old_offset) {
  acknowledge(deliver(1, 0), Ack::accept, 10, Outcome::unknown);
  EXPECT_EQ(final_state(), "");
  EXPECT_TRUE(final_state(8).starts_with("jobs-0 at 0: record 8 is lost"));
}

TEST_F(ShareInvariantsTest, notice_a_reset_without_effect) {
  acknowledge(deliver(1, 0), Ack::accept, 10);
  shares.reset(jobs, Offset(0), {ms(20), ms(21)});
  EXPECT_TRUE(final_state().starts_with("jobs-0 at 0: record 7 is lost"));
}

TEST_F(ShareInvariantsTest, notice_a_missing_dead_letter) {
  acknowledge(deliver(1, 0), Ack::reject, 10);
  EXPECT_EQ(final_state(), "jobs-0 at 0: record 7 is lost: it was not accepted, and has no dead letter");
}

TEST_F(ShareInvariantsTest, notice_a_dead_letter_without_its_value) {
  acknowledge(deliver(1, 0), Ack::reject, 10);
  shares.dead_letter_found(jobs, Offset(0), {.is_rejected = true, .count = 1});
  EXPECT_EQ(final_state(), "jobs-0 at 0: its dead letter has a wrong value");
}

TEST_F(ShareInvariantsTest, notice_a_finished_record_that_comes_again_even_after_a_failover) {
  shares.observe_log(jobs, LeaderEpoch(0), Offset(0), Offset(0), Offset(5));
  acknowledge(deliver(1, 0), Ack::accept, 10);
  shares.observe_log(jobs, LeaderEpoch(1), Offset(1), Offset(0), Offset(5));
  shares.loaded(ms(15));
  deliver(2, 20);
  EXPECT_EQ(history(), "jobs-0 at 0: it was confirmed as finished at 11 ms, and came again in delivery 2 at 21 ms");
}

TEST_F(ShareInvariantsTest, allow_a_finished_record_to_come_again_after_a_reset_or_a_truncation) {
  shares.observe_log(jobs, LeaderEpoch(0), Offset(0), Offset(0), Offset(5));
  acknowledge(deliver(1, 0), Ack::accept, 10);
  shares.reset(jobs, Offset(0), {ms(20), ms(21)});
  acknowledge(deliver(1, 30), Ack::accept, 40);
  EXPECT_EQ(history(), "");
  shares.observe_log(jobs, LeaderEpoch(1), Offset(0), Offset(0), Offset(5));
  deliver(1, 50);
  EXPECT_EQ(history(), "");
}

TEST_F(ShareInvariantsTest, notice_a_delivery_count_that_does_not_rise) {
  deliver(1, 0);
  shares.loaded(ms(5));
  deliver(2, 10);
  EXPECT_EQ(history(), "");
  shares.loaded(ms(15));
  deliver(2, 20);
  EXPECT_EQ(history(), "jobs-0 at 0: its delivery count does not rise: delivery 2 at 11 ms, delivery 2 at 21 ms");
}

TEST_F(ShareInvariantsTest, notice_a_delivery_beyond_the_limit) {
  deliver(4, 0);
  EXPECT_EQ(all.violation(), "jobs-0 at 0: delivery 4 at 1 ms is not within the limit");
}

TEST_F(ShareInvariantsTest, notice_a_second_lock_while_a_renewed_one_is_live) {
  acknowledge(deliver(1, 0), Ack::renew, 500);
  deliver(2, 1'400);
  EXPECT_TRUE(history().starts_with("jobs-0 at 0: it has two live locks: delivery 1 at 1 ms was locked until 1500 ms"));
}

TEST_F(ShareInvariantsTest, notice_a_record_of_a_transaction_that_is_not_committed) {
  transactions.record_write(transactions.begin(1, Offset(0)), 7, std::nullopt);
  deliver(1, 0);
  EXPECT_TRUE(all.violation().starts_with("record 7 was read as committed"));
}

TEST_F(ShareInvariantsTest, notice_a_back_off_that_does_not_double) {
  acknowledge(deliver(1, 0), Ack::release, 10);
  acknowledge(deliver(2, 110), Ack::release, 120);
  EXPECT_EQ(history(), "");
  deliver(3, 300);
  EXPECT_TRUE(history().starts_with("jobs-0 at 0: it came before its back-off ended: delivery 2"));
}

}  // namespace
}  // namespace ottla::sim
