#include "core/sim/world/invariants/stored_replica.h"

#include <gtest/gtest.h>

namespace ottla::sim {
namespace {

// Replicas are written as the offsets of their batches with a digit each, which stands for the content.
StoredReplica replica_of(const std::map<int64_t, uint32_t>& batches) {
  StoredReplica replica;
  for (const auto& [offset, content] : batches) replica[Offset(offset)] = content;
  return replica;
}

int64_t difference(const std::map<int64_t, uint32_t>& left, const std::map<int64_t, uint32_t>& right) {
  return first_difference({replica_of(left), replica_of(left), replica_of(right)}, Offset(0), Offset(10)).value();
}

TEST(StoredReplica, differs_from_the_first_batch_that_another_replica_lacks) {
  EXPECT_EQ(difference({{0, 1}, {3, 2}}, {{0, 1}, {3, 2}}), -1);
  EXPECT_EQ(difference({{0, 1}, {3, 2}}, {{0, 1}, {3, 7}}), 3);
  EXPECT_EQ(difference({{0, 1}, {3, 2}}, {{0, 1}}), 3);
  EXPECT_EQ(difference({{0, 1}}, {{0, 1}, {3, 2}}), 3);
  EXPECT_EQ(difference({{0, 1}}, {}), 0);
}

TEST(StoredReplica, may_have_lost_its_beginning_and_have_more_than_is_committed) {
  EXPECT_EQ(difference({{0, 1}, {3, 2}}, {{3, 2}}), -1);
  EXPECT_EQ(difference({{3, 2}}, {{0, 1}, {3, 2}, {10, 4}}), -1);
}

}  // namespace
}  // namespace ottla::sim
