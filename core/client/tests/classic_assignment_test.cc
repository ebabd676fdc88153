#include "core/client/membership/classic_assignment.h"

#include <gtest/gtest.h>

namespace ottla {
namespace {

const MemberPartitions kSome = {{"a", PartitionIndex(0)}, {"a", PartitionIndex(2)}, {"b", PartitionIndex(1)}};

TEST(ClassicAssignment, subscriptions_round_trip) {
  const MemberSubscription sent{.id = {}, .topics = {"a", "b"}, .owned = kSome, .generation = 7, .rack = "r1"};
  const std::string bytes = write_subscription(sent);
  const auto read = read_subscription(bytes);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->topics, sent.topics);
  EXPECT_EQ(read->owned, kSome);
  EXPECT_EQ(read->generation, 7);
  EXPECT_EQ(read->rack, "r1");
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_FALSE(read_subscription(bytes.substr(0, size))) << size;
}

// Version 1 has the generation in the data of cooperative-sticky.
TEST(ClassicAssignment, reads_subscriptions_of_version_1) {
  using namespace std::string_view_literals;
  const auto read = read_subscription(
      "\0\1"
      "\0\0\0\1\0\1t"
      "\0\0\0\4\0\0\0\5"
      "\0\0\0\1\0\1t\0\0\0\1\0\0\0\3"sv);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->topics, (std::vector<std::string>{"t"}));
  EXPECT_EQ(read->owned, (MemberPartitions{{"t", PartitionIndex(3)}}));
  EXPECT_EQ(read->generation, 5);
}

TEST(ClassicAssignment, assignments_round_trip) {
  const std::string bytes = write_assignment(kSome);
  EXPECT_EQ(read_assignment(bytes), kSome);
  EXPECT_EQ(read_assignment(""), MemberPartitions());
  for (size_t size = 1; size < bytes.size(); ++size) EXPECT_FALSE(read_assignment(bytes.substr(0, size))) << size;
}

TEST(ClassicAssignment, members_get_only_topics_that_they_subscribe_to) {
  const std::vector<MemberSubscription> members = {{.id = "x", .topics = {"a", "b"}}, {.id = "y", .topics = {"a"}}};
  for (const auto assignor :
       {ClassicAssignor::range, ClassicAssignor::round_robin, ClassicAssignor::cooperative_sticky}) {
    const auto assignments = assign_partitions(assignor, members, {{"a", 2}, {"b", 2}, {"gone", 0}});
    ASSERT_EQ(assignments.size(), 2U);
    EXPECT_EQ(assignments[0].size() + assignments[1].size(), 4U) << name_of(assignor);
    for (const TopicPartition& partition : assignments[1]) EXPECT_EQ(partition.topic, "a") << name_of(assignor);
    EXPECT_EQ(find_classic_assignor(name_of(assignor)), assignor);
  }
  EXPECT_FALSE(find_classic_assignor("sticky"));
}

}  // namespace
}  // namespace ottla
