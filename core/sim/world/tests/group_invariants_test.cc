#include "core/sim/world/invariants/group_invariants.h"

#include <gtest/gtest.h>

namespace ottla::sim {
namespace {

const TopicPartition kFirst{"t", PartitionIndex(0)};
const TopicPartition kSecond{"t", PartitionIndex(1)};
constexpr Instant at(int64_t ms) { return Instant() + Duration::from_ms(ms); }

class GroupInvariantsTest : public testing::Test {
 protected:
  GroupInvariantsTest() : groups(all) {
    for (const char* member : {"a", "b"}) groups.extend_session("g", member, at(1'000));
    groups.assigned("g", kFirst, "a", at(10));
  }
  Invariants all{1};
  GroupInvariants groups;
};

TEST_F(GroupInvariantsTest, notice_two_owners_of_a_partition) {
  groups.assigned("g", kSecond, "b", at(10));
  groups.assigned("g", kFirst, "a", at(10));
  groups.assigned("another", kFirst, "b", at(10));
  EXPECT_EQ(all.violation(), "");
  groups.assigned("g", kFirst, "b", at(999));
  EXPECT_EQ(all.violation(), "t-0 of g has two owners: b was given what a has");
}

TEST_F(GroupInvariantsTest, allow_a_new_owner_after_a_revocation) {
  groups.revoked("g", kFirst, "a");
  groups.assigned("g", kFirst, "b", at(20));
  groups.left_group("g", "b");
  groups.assigned("g", kFirst, "a", at(30));
  EXPECT_EQ(all.violation(), "");
}

TEST_F(GroupInvariantsTest, allow_a_new_owner_after_a_session_timeout) {
  groups.extend_session("g", "b", at(2'000));
  groups.assigned("g", kFirst, "b", at(1'000));
  EXPECT_EQ(all.violation(), "");
  // Its own session has timed out too, so its assignment is stale.
  groups.assigned("g", kFirst, "a", at(1'001));
  EXPECT_EQ(all.violation(), "");
}

TEST_F(GroupInvariantsTest, notice_a_committed_offset_that_regresses) {
  groups.read("g", kFirst, Offset(9));
  groups.commit_acknowledged("g", kFirst, Offset(9), Offset(0));
  EXPECT_EQ(groups.acknowledged("g", kFirst), Offset(9));
  groups.offset_fetched("g", kFirst, Offset(9), Offset(9));
  EXPECT_EQ(all.violation(), "");
  groups.offset_fetched("g", kFirst, Offset(8), Offset(9));
  EXPECT_EQ(all.violation(), "t-0 of g: the committed offset regressed to 8 from 9");
}

TEST_F(GroupInvariantsTest, notice_skipped_records) {
  groups.read("g", kFirst, Offset(4));
  groups.offset_fetched("g", kFirst, Offset(5), Offset(0));
  EXPECT_EQ(all.violation(), "t-0 of g: records are skipped, from 4 to 5");
}

TEST_F(GroupInvariantsTest, notice_an_accepted_commit_of_a_zombie) {
  groups.commit_acknowledged("g", kFirst, Offset(9), Offset(0));
  groups.commit_acknowledged("g", kFirst, Offset(7), Offset(9));
  EXPECT_EQ(all.violation(), "t-0 of g: a zombie's commit was accepted: of 7 behind 9");
}

TEST_F(GroupInvariantsTest, know_which_identities_are_stale) {
  Prng prng(1);
  EXPECT_FALSE(groups.pick_stale(prng).has_value());
  groups.record_generation({"g", "a", 3});
  for (int i = 0; i < 20; ++i) EXPECT_FALSE(groups.pick_stale(prng).has_value()) << "it is the latest";
  groups.record_generation({"g", "b", 4});
  std::set<std::string> over;
  for (int i = 0; i < 20; ++i) {
    if (const auto stale = groups.pick_stale(prng)) over.insert(stale->member);
  }
  EXPECT_EQ(over, (std::set<std::string>{"a"}));
  groups.mark_stale({"g", "c", 1});
  for (int i = 0; i < 30; ++i) {
    if (const auto stale = groups.pick_stale(prng)) over.insert(stale->member);
  }
  EXPECT_EQ(over, (std::set<std::string>{"a", "c"}));
  EXPECT_TRUE(groups.is_stale({"g", "a", 3}));
  EXPECT_TRUE(groups.is_stale({"g", "c", 1}));
  EXPECT_FALSE(groups.is_stale({"g", "b", 4}));
  groups.mark_current({"g", "c", 5});
  EXPECT_TRUE(groups.is_stale({"g", "c", 1}));
}

TEST_F(GroupInvariantsTest, forget_that_an_epoch_is_stale_when_the_member_gets_it_again) {
  groups.mark_stale({"g", "c", 1});
  groups.mark_current({"g", "c", 1});
  EXPECT_FALSE(groups.is_stale({"g", "c", 1}));
}

}  // namespace
}  // namespace ottla::sim
