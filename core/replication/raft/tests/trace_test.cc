// The messages between the nodes of a quorum, as text to be read. The first column is the time in milliseconds.
#include <gtest/gtest.h>

#include "core/replication/raft/tests/cluster_testing.h"

namespace ottla {
namespace {

using raft_testing::QuorumCluster;

// Where every message takes a millisecond, and every job less.
class Trace : public testing::Test {
 protected:
  Trace() : cluster_(1, 3) { cluster_.has_fixed_delays = true; }

  // What was sent in this time.
  std::string trace_of(int64_t ms) {
    std::string trace = "\n";
    cluster_.trace = &trace;
    cluster_.run(Duration::from_ms(ms));
    cluster_.trace = nullptr;
    return trace;
  }

  QuorumCluster cluster_;
};

TEST_F(Trace, of_a_bootstrap) {
  EXPECT_EQ(trace_of(13), R"(
    1  1 to 2: FindLeaderRequest
    1  1 to 3: FindLeaderRequest
    1  1 to 2: BootstrapRequest
    1  1 to 3: BootstrapRequest
    1  2 to 1: FindLeaderRequest
    1  2 to 3: FindLeaderRequest
    1  3 to 1: FindLeaderRequest
    1  3 to 2: FindLeaderRequest
    2  1 to 2: BootstrapRequest
    2  1 to 3: BootstrapRequest
    2  2 to 1: BootstrapResponse empty
    2  3 to 1: BootstrapResponse empty
    3  1 to 2: BootstrapRequest
    3  1 to 3: BootstrapRequest
    3  2 to 1: BootstrapResponse empty
    3  3 to 1: BootstrapResponse empty
    4  2 to 1: BootstrapResponse empty
    4  3 to 1: BootstrapResponse empty
    6  1 to 2: BeginQuorumEpoch epoch 1
    6  1 to 3: BeginQuorumEpoch epoch 1
    6  1 leads epoch 1
    7  2 to 1: StreamRequest log is empty
    7  3 to 1: StreamRequest log is empty
    8  1 to 2: StreamResponse matches
    8  1 to 3: StreamResponse matches
    8  1 to 2: AppendEntriesRequest batches from 0, high watermark 0
    8  1 to 3: AppendEntriesRequest batches from 0, high watermark 0
    9  2 to 1: AppendEntriesResponse log end 3, synced 0
    9  3 to 1: AppendEntriesResponse log end 3, synced 0
   10  2 to 1: AppendEntriesResponse log end 3, synced 3
   10  3 to 1: AppendEntriesResponse log end 3, synced 3
   11  1 to 2: AppendEntriesRequest heartbeat at 3, high watermark 3
   11  1 to 3: AppendEntriesRequest heartbeat at 3, high watermark 3
   12  2 to 1: AppendEntriesResponse log end 3, synced 3
   12  3 to 1: AppendEntriesResponse log end 3, synced 3
)");
}

TEST_F(Trace, of_a_failover) {
  ASSERT_TRUE(cluster_.run_until_leader());
  cluster_.run(Duration::from_ms(100));
  cluster_.kill(0);
  EXPECT_EQ(trace_of(12), R"(
  112  2 to 1: VoteRequest pre-vote, epoch 2, log ends at 3 in epoch 1
  112  2 to 3: VoteRequest pre-vote, epoch 2, log ends at 3 in epoch 1
  113  3 to 2: VoteResponse pre-vote, granted
  114  2 to 1: VoteRequest epoch 2, log ends at 3 in epoch 1
  114  2 to 3: VoteRequest epoch 2, log ends at 3 in epoch 1
  115  3 to 2: VoteResponse granted
  116  2 to 1: BeginQuorumEpoch epoch 2
  116  2 to 3: BeginQuorumEpoch epoch 2
  116  2 leads epoch 2
  117  3 to 2: StreamRequest log ends at 3 in epoch 1
  118  2 to 3: StreamResponse matches
  118  2 to 3: AppendEntriesRequest batches from 3, high watermark 3
  119  3 to 2: AppendEntriesResponse log end 4, synced 3
  120  3 to 2: AppendEntriesResponse log end 4, synced 4
  121  2 to 3: AppendEntriesRequest heartbeat at 4, high watermark 4
  122  3 to 2: AppendEntriesResponse log end 4, synced 4
)");
}

TEST_F(Trace, of_a_divergence) {
  ASSERT_TRUE(cluster_.run_until_leader());
  cluster_.run(Duration::from_ms(100));
  cluster_.isolate(0);
  cluster_.append("is not replicated");
  cluster_.run(Duration::from_s(2));
  cluster_.append("instead");
  cluster_.run(Duration::from_ms(350));
  cluster_.isolate(0, false);
  EXPECT_EQ(trace_of(300), R"(
 2466  2 to 1: BeginQuorumEpoch epoch 2
 2466  2 to 3: AppendEntriesRequest heartbeat at 5, high watermark 5
 2467  1 to 2: StreamRequest log ends at 4 in epoch 1
 2467  3 to 2: AppendEntriesResponse log end 5, synced 5
 2468  2 to 1: StreamResponse diverges, epoch 1 ends at 3
 2469  1 to 2: StreamRequest log ends at 3 in epoch 1
 2470  2 to 1: StreamResponse matches
 2470  2 to 1: AppendEntriesRequest batches from 3, high watermark 5
 2471  1 to 2: AppendEntriesResponse log end 5, synced 3
 2472  1 to 2: AppendEntriesResponse log end 5, synced 5
)");
}

}  // namespace
}  // namespace ottla
