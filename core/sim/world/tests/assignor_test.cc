#include "core/sim/world/workloads/assignor.h"

#include <gtest/gtest.h>

namespace ottla::sim {
namespace {

TopicPartition t(int32_t index) { return {"t", PartitionIndex(index)}; }

TEST(Assignor, decodes_what_it_encodes) {
  const MemberSubscription subscription{.topics = {"s", "t"}, .owned = {t(0), t(3)}, .generation = 7};
  const MemberSubscription read = decode_subscription(encode(subscription));
  EXPECT_EQ(read.topics, subscription.topics);
  EXPECT_EQ(read.owned, subscription.owned);
  EXPECT_EQ(read.generation, 7);
  EXPECT_EQ(decode_assignment(encode(subscription.owned)), subscription.owned);
  EXPECT_EQ(decode_assignment(""), PartitionSet());
}

TEST(Assignor, gives_each_member_its_share) {
  const auto assignments = assign_partitions({{"a", {}}, {"b", {}}, {"c", {}}}, {{"t", 5}});
  EXPECT_EQ(assignments.at("a"), (PartitionSet{t(0), t(3)}));
  EXPECT_EQ(assignments.at("b"), (PartitionSet{t(1), t(4)}));
  EXPECT_EQ(assignments.at("c"), (PartitionSet{t(2)}));
}

TEST(Assignor, does_not_reassign_a_partition_before_it_was_revoked) {
  const auto assignments =
      assign_partitions({{"a", {.topics = {}, .owned = {t(0), t(1), t(2), t(3)}}}, {"b", {}}}, {{"t", 4}});
  EXPECT_EQ(assignments.at("a"), (PartitionSet{t(0), t(1)}));
  EXPECT_EQ(assignments.at("b"), PartitionSet());
}

TEST(Assignor, trusts_the_claim_with_the_newest_generation) {
  const auto assignments = assign_partitions({{"a", {.topics = {}, .owned = {t(0)}, .generation = 1}},
                                              {"b", {.topics = {}, .owned = {t(0)}, .generation = 2}}},
                                             {{"t", 1}});
  EXPECT_EQ(assignments.at("a"), PartitionSet());
  EXPECT_EQ(assignments.at("b"), PartitionSet{t(0)});
}

}  // namespace
}  // namespace ottla::sim
