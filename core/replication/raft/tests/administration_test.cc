// What operators request from a quorum: the state of its replicas, and changes of its voters.
#include <gtest/gtest.h>

#include <optional>
#include <set>

#include "core/replication/raft/tests/cluster_testing.h"

namespace ottla {
namespace {

using raft_testing::QuorumCluster;

class Administration : public testing::Test {
 protected:
  static Quorum& leader(QuorumCluster& cluster) {
    auto& machine = cluster[*cluster.leader()];
    machine.needs_turn = true;
    return *machine.quorum;
  }
  // Retries until the change is accepted or rejected, as the broker does.
  static VoterChange retry_change(QuorumCluster& cluster, const auto& change) {
    VoterChange result = VoterChange::retry_later;
    for (int i = 0; i < 3000 && result == VoterChange::retry_later; ++i) {
      if (cluster.leader().has_value()) result = change(leader(cluster));
      if (result == VoterChange::not_leader) result = VoterChange::retry_later;
      cluster.run(Duration::from_ms(1));
    }
    cluster.run(Duration::from_ms(100));
    return result;
  }
  static VoterChange add(QuorumCluster& cluster, size_t node) {
    return retry_change(cluster, [&](Quorum& quorum) { return quorum.add_voter(cluster[node].voter); });
  }
  static VoterChange remove(QuorumCluster& cluster, size_t node) {
    return retry_change(cluster, [&](Quorum& quorum) { return quorum.remove_voter(cluster[node].voter); });
  }
  static size_t voter_count(QuorumCluster& cluster) { return leader(cluster).voters().count(); }
};

TEST_F(Administration, is_not_needed_to_spread_the_voters_over_machines) {
  QuorumCluster cluster(1, 9, 1);
  for (size_t node = 0; node < 9; ++node) {
    cluster.kill(node);
    cluster[node].name = "machine " + std::to_string(node / 3);
  }
  for (size_t node = 0; node < 6; ++node) cluster.start(node);
  cluster.run(Duration::from_s(3));
  ASSERT_EQ(leader(cluster).nodes().size(), 6U);
  EXPECT_EQ(voter_count(cluster), 1U) << "with two machines, one would have the majority";
  for (size_t node = 1; node < 6; ++node) EXPECT_FALSE(leader(cluster).is_becoming_voter(cluster[node].voter.id));

  for (size_t node = 6; node < 9; ++node) cluster.start(node);
  cluster.run(Duration::from_s(3));
  std::multiset<std::string> voting;
  for (size_t node = 0; node < 9; ++node) {
    if (leader(cluster).voters().has(cluster[node].voter)) voting.insert(cluster[node].name);
  }
  EXPECT_EQ(voting, (std::multiset<std::string>{"machine 0", "machine 1", "machine 2"}));
  EXPECT_EQ(cluster.check(), "");
}

TEST_F(Administration, an_observer_knows_that_the_only_voter_has_exited) {
  QuorumCluster cluster(1, 2, 1);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.run(Duration::from_s(1));
  EXPECT_FALSE(cluster[1].quorum->has_lost_majority());
  cluster.kill(0);
  cluster.run(Duration::from_ms(100));
  EXPECT_TRUE(cluster[1].quorum->has_lost_majority()) << "so it need not wait for a controller before it stops";
}

// Of three voters two are removed. The request to add one of them again survives a power loss, and waits for the other.
TEST_F(Administration, remembers_a_requested_voter_until_a_third_node_can_vote) {
  QuorumCluster cluster(1, 3, 1);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.run(Duration::from_s(2));
  ASSERT_EQ(voter_count(cluster), 3U);
  ASSERT_EQ(cluster.leader(), 0U);
  EXPECT_EQ(remove(cluster, 1), VoterChange::written);
  EXPECT_EQ(remove(cluster, 2), VoterChange::written);
  EXPECT_EQ(remove(cluster, 0), VoterChange::last_voter);
  cluster.run(Duration::from_s(3));
  EXPECT_EQ(voter_count(cluster), 1U) << "a voter that an operator removed is not promoted again";

  EXPECT_EQ(add(cluster, 1), VoterChange::awaits_third_voter);
  EXPECT_EQ(add(cluster, 1), VoterChange::awaits_third_voter);
  EXPECT_TRUE(leader(cluster).voters_committed());
  ASSERT_TRUE(cluster.append("so that a snapshot has it"));
  cluster.run(Duration::from_ms(100));
  ASSERT_TRUE(cluster.save_snapshot(0));
  cluster.run(Duration::from_ms(100));
  for (const size_t node : {0, 1, 2}) cluster.crash(node);
  for (const size_t node : {0, 1, 2}) cluster.start(node);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.run(Duration::from_s(3));
  EXPECT_EQ(voter_count(cluster), 1U);
  EXPECT_EQ(add(cluster, 2), VoterChange::awaits_third_voter);
  cluster.run(Duration::from_s(3));
  EXPECT_EQ(voter_count(cluster), 3U);
  EXPECT_EQ(cluster.check_complete(), "");
}

// The log has room for nine removed nodes. The tenth takes the place of one that is down.
TEST_F(Administration, forgets_removed_nodes_that_are_gone_first) {
  QuorumCluster cluster(6, 12, 1);
  ASSERT_TRUE(cluster.run_until_leader());
  std::set<size_t> removed;
  std::optional<size_t> gone;
  while (removed.size() < 10) {
    for (int i = 0; i < 60 && voter_count(cluster) < 3; ++i) cluster.run(Duration::from_ms(500));
    ASSERT_EQ(voter_count(cluster), 3U);
    size_t node = 1;  // the bootstrapping node leads
    while (!leader(cluster).voters().has(cluster[node].voter)) ++node;
    if (removed.size() == 9) cluster.crash(*(gone = *std::next(removed.begin(), 5)));
    if (gone.has_value()) cluster.run(Duration::from_s(3));
    ASSERT_EQ(remove(cluster, node), VoterChange::written);
    removed.insert(node);
  }
  cluster.run(Duration::from_s(5));
  for (const size_t node : removed) EXPECT_FALSE(leader(cluster).voters().has(cluster[node].voter)) << node;
  cluster.start(*gone);
  cluster.run(Duration::from_s(5));
  EXPECT_TRUE(leader(cluster).voters().has(cluster[*gone].voter)) << "it was forgotten";
  EXPECT_EQ(cluster.check_complete(), "");
}

// It transfers the leadership first, so the next leader does it.
TEST_F(Administration, removes_the_leader) {
  QuorumCluster cluster(2, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.run(Duration::from_ms(100));
  const size_t old = *cluster.leader();
  EXPECT_EQ(remove(cluster, old), VoterChange::written);
  EXPECT_NE(cluster.leader(), old);
  EXPECT_EQ(voter_count(cluster), 2U);
  cluster.run(Duration::from_s(3));
  EXPECT_EQ(voter_count(cluster), 2U);
  EXPECT_EQ(cluster.leaders.size(), 2U);
  EXPECT_EQ(cluster.check_complete(), "");
}

TEST_F(Administration, reports_why_a_node_cannot_vote) {
  QuorumCluster cluster(3, 4, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.run(Duration::from_ms(100));
  Voter unknown = cluster[3].voter;
  unknown.directory.bytes[5] = 1;
  EXPECT_EQ(leader(cluster).add_voter(unknown), VoterChange::unreachable);
  Voter other_disk = cluster[1].voter;
  other_disk.directory.bytes[5] = 1;
  EXPECT_EQ(leader(cluster).add_voter(other_disk), VoterChange::other_directory);
  EXPECT_EQ(leader(cluster).add_voter(cluster[1].voter), VoterChange::no_change);
  EXPECT_EQ(leader(cluster).remove_voter(cluster[3].voter), VoterChange::no_change);
  EXPECT_EQ(cluster[(*cluster.leader() + 1) % 3].quorum->add_voter(cluster[3].voter), VoterChange::not_leader);
  EXPECT_EQ(add(cluster, 3), VoterChange::written);
  EXPECT_EQ(voter_count(cluster), 4U);
}

TEST_F(Administration, reports_the_progress_of_each_node) {
  QuorumCluster cluster(4, 4, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  const size_t at = *cluster.leader();
  const size_t away = (at + 1) % 3;
  cluster.run(Duration::from_ms(500));
  cluster.crash(away);
  ASSERT_TRUE(cluster.append("more"));
  cluster.run(Duration::from_ms(1'000));
  const Offset end = leader(cluster).log_end();
  std::vector<QuorumNode> nodes = leader(cluster).nodes();
  ASSERT_EQ(nodes.size(), 4U);
  for (size_t node = 0; node < 4; ++node) {
    EXPECT_EQ(nodes[node].node, cluster[node].voter);
    EXPECT_EQ(nodes[node].is_voter, node < 3);
    EXPECT_EQ(nodes[node].log_end, node == away ? end - 1 : end);
    const Duration since_contact = nodes[at].last_contact - nodes[node].last_contact;
    EXPECT_EQ(since_contact < Duration::from_ms(500), node != away) << node;
    EXPECT_EQ(nodes[at].last_caught_up - nodes[node].last_caught_up < Duration::from_ms(500), node != away) << node;
  }
  EXPECT_TRUE(cluster[away == 0 ? 1 : 0].quorum->nodes().empty() || at == (away == 0 ? 1U : 0U));

  cluster.crash(3);
  cluster.run(Duration::from_s(301));
  nodes = leader(cluster).nodes();
  EXPECT_EQ(nodes.size(), 3U) << "voters are never forgotten";
  cluster.start(3);
  cluster.run(Duration::from_s(2));
  EXPECT_EQ(leader(cluster).nodes().size(), 4U) << "it has found the leader";
}

// The disk takes the batch that removes the node from the voters only at the second try.
TEST_F(Administration, does_not_apply_a_voter_change_that_was_not_written) {
  QuorumCluster cluster(5, 4, 3);
  ASSERT_TRUE(cluster.run_until_leader());
  cluster.run(Duration::from_ms(100));
  const size_t other = (*cluster.leader() + 1) % 3;
  cluster[other].disk.faults().add({.operation = IoOperation::write, .code = IoError::no_space});
  ASSERT_EQ(leader(cluster).remove_voter(cluster[other].voter), VoterChange::written);
  const auto failed = [&] { return cluster[other].lines.count_of("cannot append to the metadata log") > 0; };
  for (int i = 0; i < 1000 && !failed(); ++i) cluster.run(Duration::from_ms(1));
  ASSERT_TRUE(failed());
  EXPECT_TRUE(cluster[other].quorum->voters().has(cluster[other].voter));
  cluster.run(Duration::from_s(2));
  EXPECT_FALSE(cluster[other].quorum->voters().has(cluster[other].voter));
  EXPECT_EQ(cluster.check_complete(), "");
}

}  // namespace
}  // namespace ottla
