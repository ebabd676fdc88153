#include "core/replication/raft/rules.h"

#include <gtest/gtest.h>

#include <cstdio>

#include "core/replication/raft/tests/model_check_testing.h"

namespace ottla {
namespace {

using raft_testing::ModelOptions;

Voter voter(int32_t id, uint8_t directory = 1) {
  Voter voter{.id = BrokerId(id), .directory = {}};
  voter.directory.bytes[0] = directory;
  return voter;
}

TEST(VoterSet, keeps_one_directory_for_each_id_in_order) {
  VoterSet set{voter(3), voter(1), voter(2)};
  EXPECT_EQ(set, (VoterSet{voter(1), voter(2), voter(3)}));
  EXPECT_TRUE(set.has(voter(2)));
  set.put(voter(2, 7));
  EXPECT_EQ(set.count(), 3U);
  EXPECT_FALSE(set.has(voter(2)));
  EXPECT_EQ(*set.find(BrokerId(2)), voter(2, 7));
  EXPECT_EQ(set.without(BrokerId(1)).without(BrokerId(9)), (VoterSet{voter(2, 7), voter(3)}));
}

// Five nodes have 9, 8, 7, 3 and 0. The voters are the last four: two of four are no majority.
TEST(Rules, commit_what_a_majority_of_the_voters_has) {
  const SyncedNode nodes[] = {{voter(1), Offset(9)},
                              {voter(2), Offset(8)},
                              {voter(3), Offset(7)},
                              {voter(4), Offset(3)},
                              {voter(5), Offset(0)}};
  const VoterSet voters{voter(2), voter(3), voter(4), voter(5)};
  Leadership leader;
  leader.self = voter(2);
  leader.epoch_start = Offset(2);
  EXPECT_EQ(majority_high_watermark(leader, voters, nodes), Offset(3));
  EXPECT_EQ(majority_high_watermark(leader, voters.with(voter(1)), nodes), Offset(7));
  leader.epoch_start = Offset(7);
  EXPECT_EQ(majority_high_watermark(leader, voters.with(voter(1)), nodes), Offset(0));
}

TEST(Rules, add_voters_up_to_the_wanted_count) {
  const Voter ready[] = {voter(1), voter(2), voter(3), voter(4), voter(5)};
  const VoterSet one{voter(1)};
  EXPECT_EQ(next_voters(one, std::span(ready, 2), 3), one);
  const VoterSet three = next_voters(one, ready, 3);
  EXPECT_EQ(three, (VoterSet{voter(1), voter(2), voter(3)}));
  EXPECT_EQ(next_voters(three, ready, 3), three);
  EXPECT_EQ(next_voters(three, ready, 5), three.with(voter(4)));
}

// Each line is complete: every state within its bounds was seen.
TEST(Rules, keep_their_invariants_in_every_order) {
  const raft_testing::NamedModel kModels[] = {
      {"one", {.configured = 1, .epochs = 6, .entries = 6}},
      {"two bootstrap, one joins", {.configured = 2, .joiners = 1, .epochs = 4, .disks = 1, .removals = true}},
      {"three bootstrap", {.epochs = 4, .disks = 2}},
      {"three bootstrap, any disk", {.disks = 3, .any_disk = true}},
      {"three bootstrap, any disk, late", {.disks = 1, .any_disk = true, .late = true}},
      {"three", {.bootstrapped = true, .epochs = 4, .entries = 5, .appends = true}},
      {"three, late", {.bootstrapped = true, .epochs = 4, .late = true}},
      {"three, disks", {.bootstrapped = true, .epochs = 4, .entries = 5, .disks = 2}},
      {"three, one restored", {.bootstrapped = true, .entries = 3, .stores = true, .restores = true}},
      {"one grows", {.configured = 1, .joiners = 2, .epochs = 4, .entries = 5, .disks = 2}},
      {"one grows, removals", {.configured = 1, .joiners = 2, .entries = 5, .disks = 1, .removals = true}},
      {"one grows, removals, synced late",
       {.configured = 1, .joiners = 2, .entries = 5, .appends = true, .removals = true, .syncs_late = true}},
      {"three and a spare", {.joiners = 1, .bootstrapped = true, .disks = 1, .removals = true}},
      {"three become four", {.joiners = 1, .bootstrapped = true, .removals = true, .voters_max = 4}},
  };
  for (const auto& [name, options] : kModels) {
    const auto result = raft_testing::check_model(options);
    const std::string report = describe(name, result);
    std::fputs(report.c_str(), stdout);
    EXPECT_TRUE(result.holds()) << report;
  }
}

}  // namespace
}  // namespace ottla
