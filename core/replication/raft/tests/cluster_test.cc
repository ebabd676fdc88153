// Quorums of several nodes, on disks and links that fail.
#include <gtest/gtest.h>

#include "core/foundation/base/tests/environment_testing.h"
#include "core/replication/raft/tests/cluster_testing.h"

namespace ottla {
namespace {

using raft_testing::QuorumCluster;
using raft_testing::Values;

TEST(Quorum, of_three_elects_commits_and_replicates) {
  QuorumCluster cluster(1, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  for (int i = 0; i < 50; ++i) {
    EXPECT_TRUE(cluster.append("value " + std::to_string(i)));
    cluster.run(Duration::from_ms(i % 7));
  }
  cluster.run(Duration::from_ms(100));
  EXPECT_EQ(cluster.committed.size(), 50U);
  EXPECT_EQ(cluster.check_complete(), "");
  EXPECT_EQ(cluster.leaders.size(), 1U);
}

TEST(Quorum, commits_nothing_that_only_the_leader_has_synced) {
  QuorumCluster cluster(1, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.run(Duration::from_ms(100));
  for (size_t node = 0; node < 3; ++node) {
    if (node != *cluster.leader()) cluster[node].jobs_wait_until = cluster.now + Duration::from_ms(500);
  }
  ASSERT_TRUE(cluster.append("value"));
  cluster.run(Duration::from_ms(400));
  EXPECT_EQ(cluster.committed.size(), 0U) << "it is committed too early";
  cluster.run(Duration::from_ms(200));
  EXPECT_EQ(cluster.committed.size(), 1U);
}

// Messages and disks have their own delays here, so this is far above what a real network needs.
TEST(Quorum, has_a_new_leader_soon_after_the_old_one_exited) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    QuorumCluster cluster(seed, 3);
    ASSERT_TRUE(cluster.run_until_leader());
    ASSERT_TRUE(cluster.append("before"));
    cluster.run(Duration::from_ms(50));
    const size_t old = *cluster.leader();
    cluster.kill(old);
    const Instant ended = cluster.now;
    ASSERT_TRUE(cluster.run_until_leader());
    EXPECT_LT((cluster.now - ended).ms(), 200) << "seed " << seed;
    ASSERT_TRUE(cluster.append("after"));
    cluster.start(old);
    cluster.run(Duration::from_s(1));
    EXPECT_EQ(cluster.committed.size(), 2U);
    EXPECT_EQ(cluster.check_complete(), "") << "seed " << seed;
    EXPECT_EQ(cluster.leaders.size(), 2U) << "a node that comes back does not disturb the others";
  }
}

TEST(Quorum, replaces_a_partitioned_leader) {
  QuorumCluster cluster(3, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  const size_t old = *cluster.leader();
  cluster.isolate(old);
  EXPECT_TRUE(cluster.append("is not replicated"));
  cluster.run(Duration::from_s(3));
  EXPECT_FALSE(cluster[old].quorum->leading().has_value());
  ASSERT_NE(cluster.leader(), old);
  ASSERT_TRUE(cluster.append("instead"));
  cluster.isolate(old, false);
  cluster.run(Duration::from_s(3));
  EXPECT_EQ(cluster.check_complete(), "");
  EXPECT_EQ(cluster.committed.size(), 1U);
  EXPECT_EQ(cluster.truncations, 1U);
  EXPECT_EQ(cluster[old].consumer->lost.size(), 1U);
}

TEST(Quorum, confirms_that_its_leader_leads_and_no_other_node) {
  QuorumCluster cluster(5, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  const size_t old = *cluster.leader();
  Quorum& leader = *cluster[old].quorum;
  const uint64_t check = leader.request_leadership_check();
  EXPECT_LT(leader.confirmed_leadership_check(), check);
  cluster.run(Duration::from_ms(100));
  EXPECT_GE(leader.confirmed_leadership_check(), check);

  cluster.isolate(old);
  cluster.run(Duration::from_ms(1));
  const uint64_t isolated_check = leader.request_leadership_check();
  ASSERT_GT(isolated_check, check);
  for (int i = 0; i < 3000 && cluster.leader() == old; ++i) {
    cluster.run(Duration::from_ms(1));
    EXPECT_LT(leader.confirmed_leadership_check(), isolated_check);
  }
  EXPECT_NE(cluster.leader(), old);
  cluster.isolate(old, false);
  cluster.run(Duration::from_s(1));
  EXPECT_LT(leader.confirmed_leadership_check(), isolated_check);
}

TEST(Quorum, knows_when_no_majority_is_left) {
  QuorumCluster cluster(6, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.run(Duration::from_ms(100));
  cluster.kill(0);
  EXPECT_FALSE(cluster[1].quorum->has_lost_majority());
  cluster.kill(1);
  EXPECT_TRUE(cluster[2].quorum->has_lost_majority());
  cluster.start(0);
  cluster.run(Duration::from_s(1));
  EXPECT_FALSE(cluster[2].quorum->has_lost_majority());
}

// The leader drops what two snapshots cover. A node that was away, and one that comes for the first time, get one.
TEST(Quorum, sends_a_snapshot_to_a_follower_behind_the_log_start) {
  QuorumCluster cluster(4, 4, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.crash(1);
  cluster.crash(3);
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(cluster.append("value " + std::to_string(i)));
    cluster.run(Duration::from_ms(10));
    EXPECT_EQ(i % 50 == 49 && cluster.save_snapshot(0), i % 50 == 49);
  }
  EXPECT_GT(cluster[0].quorum->log_start(), Offset(100));
  cluster.start(1);
  cluster.start(3);
  cluster.run(Duration::from_s(1));
  EXPECT_EQ(cluster.check_complete(), "");
  EXPECT_EQ(cluster.snapshots, 2U);
  EXPECT_EQ(cluster[3].quorum->log_start(), cluster[1].quorum->log_start());
  // The snapshot names the voters, so a node that has it can lead.
  cluster.kill(0);
  ASSERT_TRUE(cluster.run_until_leader());
  ASSERT_TRUE(cluster.append("after"));
  cluster.start(0);
  cluster.run(Duration::from_s(1));
  EXPECT_EQ(cluster.check_complete(), "");
}

VoterSet voters_of(QuorumCluster& cluster) { return cluster[*cluster.leader()].quorum->voters(); }

TEST(Quorum, bootstraps_when_all_configured_voters_are_up) {
  QuorumCluster cluster(5, 3);
  cluster.kill(2);
  cluster.run(Duration::from_s(20));
  EXPECT_FALSE(cluster.leader().has_value());
  EXPECT_EQ(cluster[0].lines.count_of("waiting for the other voters"), 2U);
  cluster.start(2);
  ASSERT_TRUE(cluster.run_until_leader());
  EXPECT_EQ(voters_of(cluster).count(), 3U);
}

TEST(Quorum, of_one_becomes_one_of_three_at_once) {
  QuorumCluster cluster(6, 4, 1);
  cluster.kill(2);
  cluster.kill(3);
  ASSERT_TRUE(cluster.run_until_leader());
  ASSERT_TRUE(cluster.append("alone"));
  cluster.run(Duration::from_s(5));
  EXPECT_EQ(voters_of(cluster).count(), 1U);
  EXPECT_EQ(cluster[0].quorum->add_voter(cluster[1].voter), VoterChange::awaits_third_voter);
  cluster.kill(1);  // it does no harm
  ASSERT_TRUE(cluster.append("still alone"));
  cluster.run(Duration::from_s(1));
  EXPECT_EQ(cluster.committed.size(), 2U);
  for (const size_t node : {1, 2}) cluster.start(node);
  cluster.run(Duration::from_s(1));
  cluster.start(3);
  cluster.run(Duration::from_s(2));
  EXPECT_EQ(voters_of(cluster), (VoterSet{cluster[0].voter, cluster[1].voter, cluster[2].voter}));
  cluster.kill(0);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.start(0);
  cluster.run(Duration::from_s(1));
  EXPECT_EQ(cluster.check_complete(), "");
}

// Node 1 bootstraps the cluster alone, and awaits these voters. All other nodes are down.
void bootstrap_awaiting(QuorumCluster& cluster, size_t node_count, std::vector<BrokerId> voters) {
  for (size_t node = 0; node < node_count; ++node) cluster.kill(node);
  cluster.awaited_voters = std::move(voters);
  cluster.start(0);
  cluster.awaited_voters.clear();
  cluster.run(Duration::from_s(1));
}

// Starts the nodes one after the other, and returns the ids of the voters then.
std::string voters_after_starting(QuorumCluster& cluster, std::initializer_list<size_t> ids) {
  for (const size_t id : ids) {
    cluster.start(id - 1);
    cluster.run(Duration::from_s(3));
  }
  std::string voters;
  for (const Voter& voter : voters_of(cluster)) voters += std::to_string(voter.id.value());
  return voters;
}

TEST(Quorum, keeps_the_places_of_its_initial_voters_across_restarts_and_leaders) {
  QuorumCluster cluster(6, 7, 1);
  bootstrap_awaiting(cluster, 7, {BrokerId(1), BrokerId(4), BrokerId(5), BrokerId(6), BrokerId(7)});
  EXPECT_EQ(voters_after_starting(cluster, {2, 3, 7}), "1") << "another node took the place of an initial voter";
  ASSERT_TRUE(cluster.append("value"));
  cluster.run(Duration::from_ms(100));
  ASSERT_TRUE(cluster.save_snapshot(0));
  cluster.run(Duration::from_ms(100));
  cluster.crash(0);
  EXPECT_EQ(voters_after_starting(cluster, {1}), "1");
  EXPECT_EQ(voters_after_starting(cluster, {5}), "157");
  cluster.kill(0);
  EXPECT_EQ(voters_after_starting(cluster, {6, 4}), "14567");

  // A voter that an operator has removed is not awaited again.
  const size_t removed = *cluster.leader() == 3 ? 4 : 3;
  ASSERT_EQ(cluster[*cluster.leader()].quorum->remove_voter(cluster[removed].voter), VoterChange::written);
  EXPECT_EQ(voters_after_starting(cluster, {1}).size(), 4U);
  EXPECT_EQ(cluster.check_complete(), "");
}

TEST(Quorum, with_two_initial_voters_leaves_the_third_place_to_any_node) {
  QuorumCluster cluster(6, 4, 1);
  bootstrap_awaiting(cluster, 4, {BrokerId(1), BrokerId(4)});
  EXPECT_EQ(voters_after_starting(cluster, {2, 3}), "1");
  EXPECT_EQ(voters_after_starting(cluster, {4}), "124");
}

TEST(Quorum, lets_an_operator_fill_the_place_of_an_initial_voter_that_never_joins) {
  QuorumCluster cluster(6, 5, 1);
  bootstrap_awaiting(cluster, 5, {BrokerId(1), BrokerId(2), BrokerId(3)});
  EXPECT_EQ(voters_after_starting(cluster, {2, 4, 5}), "1");
  EXPECT_EQ(cluster[0].quorum->add_voter(cluster[4].voter), VoterChange::awaits_third_voter);
  cluster.run(Duration::from_s(1));
  EXPECT_EQ(voters_after_starting(cluster, {}), "125");
}

// The round trip is longer than the time after which a request is repeated.
TEST(Quorum, of_distant_nodes_fails_over_and_commits_while_its_log_grows) {
  for (const int64_t round_trip_ms : {250, 300, 400, 600}) {
    SCOPED_TRACE(round_trip_ms);
    QuorumCluster cluster(6, 3);
    cluster.added_delay = Duration::from_ms(round_trip_ms / 2);
    const auto write_for_10_s = [&] {
      for (int i = 0; i < 200; ++i) {
        if (cluster.leader().has_value()) (void)cluster.append("value");
        cluster.run(Duration::from_ms(50));
      }
    };
    write_for_10_s();
    ASSERT_TRUE(cluster.leader().has_value());
    const size_t first = *cluster.leader();
    cluster.kill(first);
    write_for_10_s();
    cluster.start(first);
    write_for_10_s();
    // From now on each commit needs the node that has asked for its stream while the log grew.
    ASSERT_TRUE(cluster.leader().has_value() && *cluster.leader() != first);
    cluster.kill(3 - first - *cluster.leader());
    const size_t committed = cluster.committed.size();
    const size_t elections = cluster.leaders.size();
    write_for_10_s();
    EXPECT_GE(cluster.committed.size(), committed + 190) << "distant voters commit nothing";
    EXPECT_EQ(cluster.leaders.size(), elections);
    EXPECT_EQ(cluster.check(), "");
  }
}

TEST(Quorum, replaces_the_directory_of_a_voter_with_a_new_disk) {
  QuorumCluster cluster(7, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  ASSERT_TRUE(cluster.append("before"));
  cluster.run(Duration::from_ms(100));
  ASSERT_TRUE(cluster.may_lose_disk());
  cluster.lose_disk(0);
  cluster.run(Duration::from_s(1));
  EXPECT_EQ(cluster.check_complete(), "");
  EXPECT_EQ(voters_of(cluster), (VoterSet{cluster[0].voter, cluster[1].voter, cluster[2].voter}));
}

// Five voters stay five. The leader exits between the two changes, so its successor must know whose vote is missing.
TEST(Quorum, gives_the_vote_back_to_a_replaced_voter_of_five_under_another_leader) {
  QuorumCluster cluster(7, 5);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.run(Duration::from_ms(100));
  const size_t leader = *cluster.leader();
  const size_t wiped = (leader + 1) % 5;
  cluster.lose_disk(wiped);
  for (int i = 0; i < 2'000 && voters_of(cluster).count() == 5; ++i) cluster.run(Duration::from_ms(1));
  ASSERT_EQ(voters_of(cluster).count(), 4U);
  EXPECT_TRUE(cluster[leader].quorum->is_becoming_voter(cluster[wiped].voter.id));
  cluster.kill(wiped);
  cluster.run(Duration::from_ms(100));
  ASSERT_EQ(voters_of(cluster).count(), 4U);
  cluster.kill(leader);
  cluster.start(wiped);
  cluster.run(Duration::from_s(1));
  ASSERT_TRUE(cluster.run_until_leader());
  EXPECT_EQ(voters_of(cluster).count(), 5U);
  EXPECT_TRUE(voters_of(cluster).has(cluster[wiped].voter));
  EXPECT_FALSE(cluster[*cluster.leader()].quorum->is_becoming_voter(cluster[wiped].voter.id));
}

TEST(Quorum, does_not_promote_a_removed_voter_until_an_operator_adds_it) {
  QuorumCluster cluster(8, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.run(Duration::from_ms(100));
  const size_t leader = *cluster.leader();
  const size_t other = (leader + 1) % 3;
  EXPECT_EQ(cluster[leader].quorum->remove_voter(cluster[other].voter), VoterChange::written);
  EXPECT_EQ(cluster[leader].quorum->add_voter(cluster[other].voter), VoterChange::retry_later);
  cluster[leader].needs_turn = true;
  cluster.run(Duration::from_s(3));
  cluster.crash(other);
  cluster.start(other);
  cluster.run(Duration::from_s(3));
  EXPECT_EQ(voters_of(cluster).count(), 2U);
  EXPECT_EQ(cluster[leader].quorum->add_voter(cluster[other].voter), VoterChange::written);
  cluster[leader].needs_turn = true;
  cluster.run(Duration::from_s(3));
  EXPECT_EQ(voters_of(cluster).count(), 3U);
  EXPECT_TRUE(cluster[leader].quorum->voters_committed());
}

TEST(Quorum, has_a_new_leader_at_once_when_the_old_one_resigns) {
  QuorumCluster cluster(9, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  for (int i = 0; i < 20; ++i) {
    cluster.append("value " + std::to_string(i));
    cluster.run(Duration::from_ms(3));
  }
  const size_t old = *cluster.leader();
  cluster[old].quorum->resign();
  cluster[old].needs_turn = true;
  const Instant before = cluster.now;
  while (cluster.leader() == old && cluster.now < before + Duration::from_s(1)) cluster.run(Duration::from_ms(1));
  EXPECT_LT((cluster.now - before).ms(), 40);
  cluster.run(Duration::from_ms(200));
  EXPECT_EQ(cluster.check_complete(), "");
  EXPECT_EQ(cluster.truncations, 0U);
  EXPECT_EQ(cluster.committed.size(), 20U);
}

TEST(Quorum, tells_the_observers_the_new_leader_when_the_old_one_resigns) {
  QuorumCluster cluster(9, 5, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.run(Duration::from_s(1));
  const size_t old = *cluster.leader();
  cluster[old].quorum->resign();
  cluster[old].needs_turn = true;
  cluster.run(Duration::from_ms(100));
  ASSERT_NE(cluster.leader().value(), old);
  for (const size_t observer : {3, 4})
    EXPECT_EQ(cluster[observer].quorum->leader(), cluster[*cluster.leader()].quorum->leader())
        << "it has not been told";
}

// One voter's vote is enough, and the other may still be saving its own when the new leader announces itself.
TEST(Quorum, tells_all_voters_the_new_leader_before_its_first_heartbeat) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    QuorumCluster cluster(seed, 3);
    ASSERT_TRUE(cluster.run_until_leader());
    cluster.run(Duration::from_s(1));
    const size_t old = *cluster.leader();
    cluster[old].quorum->resign();
    cluster[old].needs_turn = true;
    cluster[(old + seed) % 3].jobs_wait_until = cluster.now + Duration::from_ms(40);
    cluster.run(Duration::from_ms(150));
    for (size_t node = 0; node < 3; ++node)
      ASSERT_NE(cluster[node].quorum->leader(), kNoBroker) << "a voter knows no leader, with seed " << seed;
    ASSERT_NE(cluster.leader(), old);
  }
}

TEST(Quorum, keeps_its_invariants_whatever_fails) {
  raft_testing::ClusterCounts counts;
  const uint64_t seeds = seed_count(400);
  for (uint64_t seed = first_seed(); seed < first_seed() + seeds; ++seed)
    ASSERT_EQ(raft_testing::run_cluster_workload(seed, counts), "") << "seed " << seed;
  std::printf("%zu elections, %zu truncations, %zu snapshots taken, %zu disks lost, %zu voters changed, %zu values\n",
              counts.elections, counts.truncations, counts.snapshots, counts.disks_lost, counts.voters_changed,
              counts.committed);
  EXPECT_GT(counts.elections, seeds * 5 / 2);
  EXPECT_GT(counts.truncations, seeds / 8);
}

}  // namespace
}  // namespace ottla
