// What the nodes of a quorum say to each other, as text to be read. The first column is the time in milliseconds.
#include <gtest/gtest.h>

#include "core/raft/tests/cluster_testing.h"

namespace ottla {
namespace {

using raft_testing::QuorumCluster;

// Where every message takes a millisecond, and every job less.
class Trace : public testing::Test {
 protected:
  Trace() : cluster_(1, 3) { cluster_.has_fixed_delays = true; }

  // What was said in this time.
  std::string trace_of(int64_t ms) {
    std::string trace = "\n";
    cluster_.trace = &trace;
    cluster_.run(Duration::from_ms(ms));
    cluster_.trace = nullptr;
    return trace;
  }

  QuorumCluster cluster_;
};

TEST_F(Trace, of_a_founding) {
  EXPECT_EQ(trace_of(13), R"(
    1  1 to 2: who leads?
    1  1 to 3: who leads?
    1  1 to 2: are you empty?
    1  1 to 3: are you empty?
    1  2 to 1: who leads?
    1  2 to 3: who leads?
    1  3 to 1: who leads?
    1  3 to 2: who leads?
    2  1 to 2: are you empty?
    2  1 to 3: are you empty?
    2  2 to 1: I am empty
    2  3 to 1: I am empty
    3  1 to 2: are you empty?
    3  1 to 3: are you empty?
    3  2 to 1: I am empty
    3  3 to 1: I am empty
    4  2 to 1: I am empty
    4  3 to 1: I am empty
    6  1 to 2: I lead epoch 1
    6  1 to 3: I lead epoch 1
    6  1 leads epoch 1
    7  2 to 1: my log is empty
    7  3 to 1: my log is empty
    8  1 to 2: go on
    8  1 to 3: go on
    8  1 to 2: batches from 0, committed 0
    8  1 to 3: batches from 0, committed 0
    9  2 to 1: I have 3, synced 0
    9  3 to 1: I have 3, synced 0
   10  2 to 1: I have 3, synced 3
   10  3 to 1: I have 3, synced 3
   11  1 to 2: nothing from 3, committed 3
   11  1 to 3: nothing from 3, committed 3
   12  2 to 1: I have 3, synced 3
   12  3 to 1: I have 3, synced 3
)");
}

TEST_F(Trace, of_a_failover) {
  ASSERT_TRUE(cluster_.run_until_leader());
  cluster_.run(Duration::from_ms(100));
  cluster_.kill(0);
  EXPECT_EQ(trace_of(12), R"(
  112  2 to 1: would you vote for me in epoch 2? my log ends at 3, in epoch 1
  112  2 to 3: would you vote for me in epoch 2? my log ends at 3, in epoch 1
  113  3 to 2: I would
  114  2 to 1: do you vote for me in epoch 2? my log ends at 3, in epoch 1
  114  2 to 3: do you vote for me in epoch 2? my log ends at 3, in epoch 1
  115  3 to 2: I do
  116  2 to 1: I lead epoch 2
  116  2 to 3: I lead epoch 2
  116  2 leads epoch 2
  117  3 to 2: my log ends at 3, in epoch 1
  118  2 to 3: go on
  118  2 to 3: batches from 3, committed 3
  119  3 to 2: I have 4, synced 3
  120  3 to 2: I have 4, synced 4
  121  2 to 3: nothing from 4, committed 4
  122  3 to 2: I have 4, synced 4
)");
}

TEST_F(Trace, of_a_divergence) {
  ASSERT_TRUE(cluster_.run_until_leader());
  cluster_.run(Duration::from_ms(100));
  cluster_.isolate(0);
  cluster_.append("nobody hears this");
  cluster_.run(Duration::from_s(2));
  cluster_.append("instead");
  cluster_.run(Duration::from_ms(350));
  cluster_.isolate(0, false);
  EXPECT_EQ(trace_of(300), R"(
 2466  2 to 1: I lead epoch 2
 2466  2 to 3: nothing from 5, committed 5
 2467  1 to 2: my log ends at 4, in epoch 1
 2467  3 to 2: I have 5, synced 5
 2468  2 to 1: epoch 1 ends at 3 here
 2469  1 to 2: my log ends at 3, in epoch 1
 2470  2 to 1: go on
 2470  2 to 1: batches from 3, committed 5
 2471  1 to 2: I have 5, synced 3
 2472  1 to 2: I have 5, synced 5
)");
}

}  // namespace
}  // namespace ottla
