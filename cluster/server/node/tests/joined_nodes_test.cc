// One node bootstraps a cluster, and others join it. Then nodes are killed, paused, or lose their disks.
#include <gmock/gmock.h>
#include <signal.h>

#include <filesystem>

#include "cluster/server/node/tests/several_nodes_testing.h"

namespace ottla {
namespace {

using testing::ElementsAre;
using testing::UnorderedElementsAre;

class JoinedNodes : public SeveralNodes {
 protected:
  NodeProcess& add(std::vector<std::string> settings = {}) {
    const std::string directory = directory_ / ("data-" + std::to_string(nodes_.size()));
    if (!nodes_.empty()) settings.push_back("ottla.join=127.0.0.1:" + std::to_string(nodes_[0]->port()));
    nodes_.push_back(std::make_unique<NodeProcess>(directory, std::move(settings)));
    return *nodes_.back();
  }
  // Two nodes join at the same moment, and become voters some time later.
  void make_three() {
    ASSERT_TRUE(add().start());
    add().begin();
    add().begin();
    ASSERT_TRUE(nodes_[1]->await_ready());
    ASSERT_TRUE(nodes_[2]->await_ready());
    ASSERT_TRUE(await_quorum(0, [](const QuorumInfo& seen) { return seen.voters.size() == 3; }));
    ASSERT_TRUE(create(0, "first"));  // once this is acknowledged, another node knows the voters, too
  }
  void restart(size_t node) { ASSERT_TRUE(nodes_[node]->start()); }
};

TEST_F(JoinedNodes, stay_available_when_any_of_them_is_killed) {
  make_three();
  EXPECT_THAT(quorum(1).voters, ElementsAre(1, 2, 3));
  EXPECT_THAT((std::vector{nodes_[1]->node_id(), nodes_[2]->node_id()}), UnorderedElementsAre(2, 3));
  for (size_t node = 0; node < 3; ++node) {
    const int id = nodes_[node]->node_id();
    nodes_[node]->kill();
    EXPECT_TRUE(create_eventually((node + 1) % 3, "without-" + std::to_string(node)));
    restart(node);
    EXPECT_EQ(nodes_[node]->node_id(), id);
    expect_all_topics(node);
  }
  // All nodes stop at once, and the first stays down. The others have learned each other's addresses only from it.
  for (const auto& node : nodes_) node->kill();
  nodes_[1]->begin();
  nodes_[2]->begin();
  ASSERT_TRUE(nodes_[1]->await_ready());
  ASSERT_TRUE(nodes_[2]->await_ready());
  EXPECT_TRUE(create_eventually(1, "without-the-first"));
  restart(0);
  for (size_t node = 0; node < 3; ++node) expect_all_topics(node);
}

TEST_F(JoinedNodes, stay_available_when_one_is_paused) {
  make_three();
  const size_t paused = find_leader();
  const size_t other = (paused + 1) % 3;
  nodes_[paused]->signal(SIGSTOP);
  EXPECT_TRUE(create_eventually(other, "while-paused"));
  nodes_[paused]->signal(SIGCONT);
  for (size_t node = 0; node < 3; ++node) expect_all_topics(node);
  EXPECT_TRUE(create_eventually(paused, "resumed"));
}

TEST_F(JoinedNodes, keep_what_a_wiped_disk_had_offline) {
  make_three();
  int32_t leader = -1;
  std::string lost;
  for (int i = 0; i < 50 && leader != 1; ++i) {  // a topic on the first node
    lost = "topic-" + std::to_string(i);
    ASSERT_TRUE(create(0, lost));
    leader = partition_of(0, lost).leader;
  }
  ASSERT_EQ(leader, 1);
  nodes_[0]->kill();
  std::filesystem::remove_all(directory_ / "data-0");
  // With its empty disk it bootstraps another cluster, which the others refuse.
  ASSERT_TRUE(nodes_[0]->start());
  expect_all_topics(1);
  nodes_[0]->kill();

  std::filesystem::remove_all(directory_ / "data-0");
  nodes_[0] = std::make_unique<NodeProcess>(
      directory_ / "data-0",
      std::vector<std::string>{"node.id=1", "ottla.join=127.0.0.1:" + std::to_string(nodes_[1]->port())});
  ASSERT_TRUE(nodes_[0]->start());
  expect_all_topics(0);
  EXPECT_EQ(partition_of(1, lost).leader, -1);
  EXPECT_TRUE(
      await_quorum(1, [](const QuorumInfo& seen) { return seen.voters.size() == 3 && seen.observers.empty(); }));
  EXPECT_EQ(partition_of(0, lost).leader, -1);
}

TEST_F(JoinedNodes, are_unaffected_by_a_node_with_a_duplicate_id) {
  ASSERT_TRUE(add().start());
  ASSERT_TRUE(add().start());
  ASSERT_EQ(nodes_[1]->node_id(), 2);
  NodeProcess& duplicate = add({"node.id=2"});
  EXPECT_FALSE(duplicate.start());
  EXPECT_TRUE(create(1, "unaffected"));
  EXPECT_TRUE(nodes_[1]->alive());
}

}  // namespace
}  // namespace ottla
