// Tests of steps that name roles, or several nodes.
#include "core/sim/lab/tests/lab_testing.h"

namespace ottla::sim {
namespace {

class LabRoles : public LabTest {
 protected:
  std::string states() { return execute("state 1") + ", " + execute("state 2") + ", " + execute("state 3"); }
  std::string last_resolved() { return lab_->recorded_steps().back().resolved; }
};

TEST_F(LabRoles, name_the_nodes_that_have_them_on_every_seed) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    open({.seed = seed, .node_count = 3});
    execute_all({"topic orders replicas=1,2,3", "topic invoices partitions=2 replicas=2,3", "run 10"});
    EXPECT_EQ(execute("node leader"), "1");
    EXPECT_EQ(execute("node leader topic=invoices partition=1"), "3");
    EXPECT_EQ(execute("node follower topic=invoices"), "3");
    const std::string controller = execute("node controller");
    EXPECT_EQ(execute("node follower"), controller == "2" ? "3" : "2");
    execute("latency leader follower 1 topic=invoices");
    EXPECT_EQ(last_resolved(), "latency 2 3 1");
    execute_all({"kill controller", "run 3000"});
    EXPECT_EQ(execute("state " + controller), "killed");
    EXPECT_NE(execute("node controller"), controller);
  }
}

TEST_F(LabRoles, apply_a_step_for_all_to_the_nodes_that_it_fits) {
  begin(1);
  execute_all({"run 20", "kill 1", "pause 2", "restart all"});
  EXPECT_EQ(last_resolved(), "restart 1");
  EXPECT_EQ(states(), "running, paused, running");
  execute_all({"kill 3", "resume all"});
  EXPECT_EQ(states(), "running, running, killed");
  EXPECT_EQ(error_of("kill 1,3"), "node 3 is already stopped");
  execute("power-cut all");
  EXPECT_EQ(states(), "powered off, powered off, killed");
}

TEST_F(LabRoles, isolate_a_node_until_it_is_healed) {
  open({.seed = 1, .node_count = 3});
  execute_all({"topic orders replicas=1,2,3", "producer orders every_ms=100", "run 20", "isolate leader", "run 5000"});
  EXPECT_NE(execute("node leader"), "1");
  const size_t isolated = table("log orders node=1").size();
  EXPECT_LT(isolated, table("log orders").size());
  execute_all({"heal 1", "stop producer-1", "run 5000"});
  EXPECT_EQ(texts("log orders node=1", "record"), texts("log orders", "record"));
}

TEST_F(LabRoles, stop_a_leader_only_after_it_has_handed_over) {
  open({.seed = 1, .node_count = 3});
  execute_all({"topic orders replicas=1,2,3", "producer orders count=50", "run 20", "stop leader"});
  EXPECT_EQ(execute("state 1"), "stopping");
  EXPECT_EQ(error_of("restart 1"), "node 1 is still shutting down");
  for (int i = 0; i < 10'000 && execute("state 1") == "stopping"; ++i) execute("run 1");
  EXPECT_EQ(execute("state 1"), "stopped");
  EXPECT_NE(execute("node leader"), "1");
  execute_all({"restart all", "run 3000", "stop all", "run 1000"});
  EXPECT_EQ(states(), "stopped, stopped, stopped");
  EXPECT_EQ(table("log orders node=1").size(), 50U);
}

}  // namespace
}  // namespace ottla::sim
