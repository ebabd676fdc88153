// A follower that begins at its leader's log start gets the producers of the deleted batches.
#include <gtest/gtest.h>

#include "core/replication/replica/tests/replica_testing.h"

namespace ottla::replica_testing {
namespace {

class FollowerAtLogStart : public testing::Test {
 protected:
  static constexpr size_t kWindowSize = 1024;

  static log_testing::ProducerFields sent(int32_t sequence) {
    return {.id = ProducerId(7), .epoch = ProducerEpoch(0), .sequence = Sequence(sequence)};
  }
  // Each partition gets five batches of two records.
  void create(int32_t count = 1) {
    leader.create_topic("t", count, {{"min.insync.replicas", "1"}});
    for (int32_t index = 0; index < count; ++index) leader.assign("t", index, {1, 2}, {1});
    follower.image = leader.image;
    follower.restart();
    for (int32_t index = 0; index < count; ++index) {
      for (int32_t sequence = 0; sequence < 10; sequence += 2)
        ASSERT_TRUE(leader.append("t", index, {"a", "b"}, sent(sequence)).ok());
      follower.ready("t", index);
    }
    leader.settle();
  }
  // Returns the bytes of producer state among the messages.
  size_t deliver(ReplicaWorld& from, ReplicaWorld& to) {
    from.pass(Duration::from_ms(50));
    from.settle();
    std::vector<ReplicationEnvelope> envelopes;
    from.replicas().drain_messages(envelopes);
    size_t size = 0;
    for (const ReplicationEnvelope& envelope : envelopes) {
      if (const auto* response = std::get_if<ReplicationResponse>(&envelope.message)) {
        for (const auto& partition : response->partitions) size += partition.producers.size();
      }
      to.replicas().receive(BrokerId(&from == &leader ? 1 : 2), envelope.message);
    }
    return size;
  }
  // Returns the most bytes of producer state that were in flight.
  size_t replicate() {
    size_t most = 0;
    for (int round = 0; round < 40; ++round) {
      deliver(follower, leader);
      most = std::max(most, deliver(leader, follower));
    }
    return most;
  }
  void expect_duplicates_after_failover(int32_t count = 1) {
    follower.crash();
    for (int32_t index = 0; index < count; ++index) {
      follower.assign("t", index, {1, 2}, {2}, 2);
      ASSERT_EQ(follower.ready("t", index).log_end(), Offset(10));
      for (int32_t sequence = 0; sequence < 10; sequence += 2) {
        const auto retry = follower.append("t", index, {"a", "b"}, sent(sequence));
        ASSERT_TRUE(retry.ok()) << "a retry is refused";
        ASSERT_EQ(retry->first_offset, Offset(sequence)) << "a retry is stored again";
      }
    }
  }

  ReplicaWorld leader{1, {.replication_window_size = kWindowSize}};
  ReplicaWorld follower{2, {.id = BrokerId(2)}};
};

TEST_F(FollowerAtLogStart, gets_the_producers_of_many_partitions_a_window_at_a_time) {
  create(20);
  for (int32_t index = 0; index < 20; ++index) ASSERT_TRUE(leader.ready("t", index).delete_records(Offset(10)).ok());
  EXPECT_LT(replicate(), 2 * kWindowSize) << "too much is in flight";
  expect_duplicates_after_failover(20);
}

TEST_F(FollowerAtLogStart, keeps_the_producers_if_the_start_lies_inside_a_batch) {
  create();
  ASSERT_TRUE(leader.ready("t").delete_records(Offset(5)).ok());
  replicate();
  expect_duplicates_after_failover();
}

// A crash, a full disk and a divergence below its own log start all leave such a log.
TEST_F(FollowerAtLogStart, gets_the_producers_after_it_was_emptied_without_them) {
  create();
  ASSERT_TRUE(leader.ready("t").delete_records(Offset(6)).ok());
  ASSERT_TRUE(follower.ready("t").log().loader.restart_at(Offset(6)).ok());
  replicate();
  expect_duplicates_after_failover();
}

TEST_F(FollowerAtLogStart, keeps_its_own_producers_if_it_may_be_elected) {
  create();
  replicate();
  for (ReplicaWorld* world : {&leader, &follower}) {
    world->assign("t", 0, {1, 2}, {1, 2});
    world->next_epoch("t", 0);
  }
  ASSERT_TRUE(leader.ready("t").delete_records(Offset(10)).ok());
  EXPECT_EQ(replicate(), 0U) << "it was without producers for a while";
  EXPECT_EQ(follower.ready("t").log_start(), Offset(10));
  expect_duplicates_after_failover();
}

}  // namespace
}  // namespace ottla::replica_testing
