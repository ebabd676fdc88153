#include "core/replication/replica/replication_rules.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <vector>

#include "core/foundation/base/prng.h"

namespace ottla {
namespace {

ReplicaEnds ends(int64_t log_end, int64_t synced_end) { return {Offset(log_end), Offset(synced_end)}; }

// The leader has 9, an in-sync follower 7, and a third one, which is in the pending ISR, 5.
TEST(ReplicaRules, wait_for_the_maximal_isr) {
  std::array replicas{KnownReplica{.ends = ends(9, 6), .in_sync = true},
                      KnownReplica{.ends = ends(7, 7), .in_sync = true}, KnownReplica{.ends = ends(5, 5)}};
  EXPECT_EQ(next_high_watermark(Offset(2), replicas, 2, false), Offset(7));
  EXPECT_EQ(next_high_watermark(Offset(2), replicas, 2, true), Offset(6));
  EXPECT_EQ(next_high_watermark(Offset(8), replicas, 2, false), Offset(8));
  EXPECT_EQ(next_high_watermark(Offset(2), replicas, 3, false), Offset(2));
  replicas[2].in_pending_isr = true;
  EXPECT_EQ(next_high_watermark(Offset(2), replicas, 2, false), Offset(5));
  EXPECT_EQ(next_high_watermark(Offset(2), replicas, 3, false), Offset(2));
}

TEST(ReplicaRules, keep_the_effective_min_isr_while_replicas_are_added) {
  EXPECT_EQ(effective_min_isr(2, 3, 0), 2U);
  EXPECT_EQ(effective_min_isr(2, 1, 0), 1U);
  EXPECT_EQ(effective_min_isr(2, 3, 2), 1U);
  EXPECT_EQ(effective_min_isr(2, 2, 2), 1U);
}

TEST(ReplicaRules, need_two_replicas_from_three_on_if_nobody_has_set_min_isr) {
  EXPECT_EQ(effective_min_isr(kUnsetMinIsr, 1, 0), 1U);
  EXPECT_EQ(effective_min_isr(kUnsetMinIsr, 2, 0), 1U);
  EXPECT_EQ(effective_min_isr(kUnsetMinIsr, 3, 1), 1U);
  EXPECT_EQ(effective_min_isr(kUnsetMinIsr, 3, 0), 2U);
  EXPECT_EQ(effective_min_isr(kUnsetMinIsr, 5, 0), 2U);
}

TEST(ReplicaRules, truncate_fully_where_nothing_can_be_compared) {
  EXPECT_TRUE(needs_full_truncation(Offset(0), Offset(4), Offset(5)));
  EXPECT_TRUE(needs_full_truncation(Offset(0), Offset(5), Offset(5)));
  EXPECT_FALSE(needs_full_truncation(Offset(5), Offset(5), Offset(5)));
  EXPECT_FALSE(needs_full_truncation(Offset(0), Offset(6), Offset(5)));
  EXPECT_FALSE(needs_full_truncation(Offset(0), Offset(0), Offset(0)));
}

// A log is given here as the epochs of its records.
LeaderEpochs known_from(const std::vector<int32_t>& records) {
  LeaderEpochs result;
  for (size_t i = 0; i < records.size(); ++i) result.assign(LeaderEpoch(records[i]), Offset(static_cast<int64_t>(i)));
  return result;
}

// Two logs were equal at first. Then came epochs that only one of them, or neither, saw. The follower must end up
// with exactly the records that both have.
TEST(ReplicaRules, truncate_a_log_where_it_diverges_from_the_leaders) {
  size_t retried = 0;
  for (uint64_t seed = 1; seed <= 2'000; ++seed) {
    Prng prng(seed);
    std::vector<int32_t> leader;
    std::vector<int32_t> follower;
    int32_t epoch = 0;
    for (uint64_t left = prng.below(8); left > 0; --left) {
      epoch += static_cast<int32_t>(prng.between(1, 2));
      const bool together = leader == follower;
      auto& writes = prng.chance(1, 2) ? leader : follower;
      auto& applies_metadata = &writes == &leader ? follower : leader;
      const size_t count = prng.below(3) + 1;
      const size_t replicated = together ? prng.below(count + 1) : 0;
      writes.insert(writes.end(), count, epoch);
      applies_metadata.insert(applies_metadata.end(), replicated, epoch);
    }
    const auto common = std::ranges::mismatch(leader, follower).in1 - leader.begin();

    LeaderEpochs leaders = known_from(leader);
    const Offset leader_end(std::ssize(leader));
    leaders.assign(LeaderEpoch(epoch + 1), leader_end);  // it leads now
    LeaderEpochs own = known_from(follower);
    Offset end(std::ssize(follower));
    size_t requests = 0;
    for (bool accepted = false; !accepted; ++requests) {
      const EpochEnd there = leaders.end_of(own.latest(), leader_end);
      accepted = end == Offset(0) || (there.epoch == own.latest() && there.end_offset >= end);
      const Offset point = accepted ? end : truncation_point(end, there, own.end_of(there.epoch, end));
      ASSERT_TRUE(accepted || point < end) << "seed " << seed << ": it would retry for ever";
      end = point;
      own.truncate_end(end);
    }
    EXPECT_EQ(end, Offset(common)) << "seed " << seed;
    retried += requests > 2 ? 1 : 0;
  }
  EXPECT_GT(retried, 0U);
}

TEST(ReplicaRules, let_a_single_replica_wait_for_its_broker) {
  std::array replicas{ReplicaStatus{.broker = BrokerId(1), .in_sync = true, .available = true}};
  LeaderAndIsr partition{.replicas = replicas, .leader = BrokerId(1)};
  on_broker_restart(partition, BrokerId(1), ShutdownKind::power_lost);
  EXPECT_EQ(partition.leader, kNoBroker);
  EXPECT_EQ(choose_leader(partition), BrokerId(1));
}

TEST(ReplicaRules, replace_a_stalled_leader_only_by_a_replica_that_is_not_stalled) {
  for (const bool is_other_stalled : {false, true}) {
    std::array replicas{
        ReplicaStatus{.broker = BrokerId(1), .in_sync = true, .available = true, .stalled = true},
        ReplicaStatus{.broker = BrokerId(2), .in_sync = true, .available = true, .stalled = is_other_stalled}};
    LeaderAndIsr partition{.replicas = replicas, .leader = BrokerId(1)};
    remove_stalled_leader(partition);
    EXPECT_EQ(replicas[0].in_sync, is_other_stalled);
    EXPECT_EQ(choose_leader(partition), BrokerId(is_other_stalled ? 1 : 2));
  }
}

TEST(ReplicaRules, keep_a_stalled_leader_if_most_replicas_are_stalled) {
  std::array replicas{ReplicaStatus{.broker = BrokerId(1), .in_sync = true, .available = true, .stalled = true},
                      ReplicaStatus{.broker = BrokerId(2), .in_sync = true, .available = true, .stalled = true},
                      ReplicaStatus{.broker = BrokerId(3), .in_sync = true, .available = true}};
  LeaderAndIsr partition{.replicas = replicas, .leader = BrokerId(2)};
  remove_stalled_leader(partition);
  EXPECT_EQ(partition.leader, BrokerId(2));
}

TEST(ReplicaRules, let_a_witness_outside_the_isr_give_way_only_to_a_member_that_is_down) {
  for (const bool is_down : {false, true}) {
    std::array replicas{ReplicaStatus{.broker = BrokerId(1), .in_sync = true, .available = true},
                        ReplicaStatus{.broker = BrokerId(2), .available = true},
                        ReplicaStatus{.broker = BrokerId(3), .in_sync = true, .available = !is_down}};
    LeaderAndIsr partition{.replicas = replicas, .leader = BrokerId(1)};
    on_leader_forgot(partition, BrokerId(2));
    EXPECT_EQ(partition.leader, is_down ? kNoBroker : BrokerId(2));
    EXPECT_EQ(replicas[2].in_sync, is_down);
  }
}

}  // namespace
}  // namespace ottla
