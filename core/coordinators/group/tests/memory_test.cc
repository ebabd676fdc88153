// What groups are charged, what happens at the limit, and what requests expand to.
#include <gtest/gtest.h>

#include "core/coordinators/group/tests/members_testing.h"
#include "core/coordinators/group/tests/request_testing.h"
#include "core/foundation/base/tests/alloc_count_testing.h"
#include "core/foundation/model/limits/groups.h"

namespace ottla::group_testing {
namespace {

const std::string kMetadata(2000, 'm');

class GroupMemoryTest : public testing::Test {
 protected:
  ErrorCode commit(const Member& member, int32_t partition, const std::string& metadata = "") {
    const ExchangePtr exchange = fixture.commit_offset(member, kTopicA, partition, 1, 9, metadata);
    fixture.commit();
    return error_from_wire(exchange->read<wire::OffsetCommitResponse>().topics[0].partitions[0].error_code);
  }
  ExchangePtr commit_many(std::string_view group, int32_t first, size_t count, int32_t step) {
    std::vector<wire::OffsetCommitRequest::Partition> partitions(count);
    for (auto& partition : partitions) partition.partition_index = std::exchange(first, first + step);
    wire::OffsetCommitRequest::Topic topic;
    topic.name = std::string_view(kTopicA);
    topic.partitions = partitions;
    wire::OffsetCommitRequest request;
    request.group_id = group;
    request.topics = std::span(&topic, 1);
    DecodedRequest sent(request, 9);
    fixture.groups().commit_offsets(*sent.request, sent.reply());
    fixture.commit();
    return sent.exchange;
  }
  // Makes groups of a user until one is refused. Returns how many.
  int fill_as(const std::string& user) {
    requesting_user = user;
    int count = 0;
    while (count < 1000 && commit(outsider(user + std::to_string(count)), 0, kMetadata) == ErrorCode::none) ++count;
    EXPECT_LT(count, 1000) << "nothing was refused";
    return count;
  }
  void TearDown() override { requesting_user.clear(); }
  static Member outsider(std::string group) { return {std::move(group), ""}; }

  GroupFixture fixture;
  CoordinatorMemory& memory = fixture.runtime->writer().memory();
};

TEST(GroupMemory, the_charge_is_about_what_unloading_frees) {
  using Fill = void (*)(GroupFixture&, const std::string&);
  const std::map<std::string, Fill> kinds = {
      {"offsets", [](GroupFixture& f, const std::string& id) { f.commit_offset({id, ""}, kTopicA, 0, 1, 9, id); }},
      {"pending offsets",
       [](GroupFixture& f, const std::string& id) { f.commit_in_transaction(1, {id, ""}, kTopicA, 0, 1); }},
      {"pending members", [](GroupFixture& f, const std::string& id) { f.join({.group = id}); }},
      {"classic",
       [](GroupFixture& f, const std::string& id) {
         f.stable_group(2, {.group = id, .protocols = {{"range", subscription_to({id})}}, .session_ms = 1'000'000});
       }},
      {"consumers", [](GroupFixture& f, const std::string& id) {
         f.consumer_heartbeat(
             {.group = id, .member = id, .topics = {{kTopicA, id}}, .owned = Partitions(), .pattern = ".*|" + id});
       }}};
  for (const auto& [kind, fill] : kinds) {
    for (const size_t size : {1, 1000}) {
      GroupFixture fixture;
      for (int i = 0; i < 80; ++i) fill(fixture, std::string(size, 'x') + std::to_string(i));
      fixture.commit();
      const MemoryAccount& account = fixture.runtime->writer().memory().all;
      const auto charged = static_cast<double>(account.size());
      const AllocCount count;
      fixture.runtime->stop(ErrorCode::not_coordinator);
      const double ratio = charged / static_cast<double>(-count.size());
      RecordProperty(kind + std::to_string(size), std::to_string(ratio));
      EXPECT_NEAR(ratio, 1, 0.25) << kind << " with names of " << size;
      EXPECT_EQ(account.size(), 0U);
    }
  }
}

TEST_F(GroupMemoryTest, at_the_limit_no_group_is_made_and_existing_groups_go_on) {
  memory.size_max = 100'000;
  const std::vector<Member> classic = fixture.stable_group(2, {.group = "classic"});
  Consumer a(fixture, "a", {kTopicA});
  a.join();
  const int count = fill_as("");
  EXPECT_EQ(fixture.sink.count_of("reached a limit"), 1U);
  EXPECT_NEAR(static_cast<double>(memory.all.size()), 75'000, 3000);
  EXPECT_EQ(commit(outsider("new"), 0, kMetadata), ErrorCode::invalid_commit_offset_size);
  EXPECT_EQ(fixture.fetch_offset("new", kTopicA, 0), std::nullopt);
  EXPECT_EQ(error_of(fixture.join({.group = "new", .protocols = {{"range", kMetadata + kMetadata}}})),
            ErrorCode::group_max_size_reached);

  EXPECT_EQ(commit(outsider("0"), 1, kMetadata), ErrorCode::none);
  EXPECT_EQ(commit(classic[0], 0), ErrorCode::none);
  Consumer b(fixture, "b", {kTopicA});
  EXPECT_EQ(b.join(), ErrorCode::none);
  for (Consumer* member : {&a, &a, &b}) EXPECT_EQ(member->heartbeat(), ErrorCode::none);
  EXPECT_EQ(b.owned().size(), 2U);
  fixture.leave("classic", {{classic[1].id, std::nullopt}});
  const JoinParams again{.group = "classic", .member = classic[0].id, .protocols = {{"range", kMetadata}}};
  const Member leader = member_of(again, fixture.join(again));
  const ExchangePtr synced = fixture.sync(leader, {{leader.id, kMetadata}});
  fixture.commit();
  EXPECT_EQ(error_of(synced), ErrorCode::none);

  for (int i = 0; i < count; ++i) EXPECT_EQ(fixture.delete_group(std::to_string(i)), ErrorCode::none);
  EXPECT_EQ(commit(outsider("new"), 0), ErrorCode::none);
  fixture.expect_replay_matches_at_every_batch();
}

TEST_F(GroupMemoryTest, the_user_who_holds_most_is_refused_first_also_after_a_failover) {
  memory.size_max = 400'000;
  const int count = fill_as("mallory");
  for (int round = 0; round < 3; ++round) {
    requesting_user = "alice";
    EXPECT_EQ(commit(outsider("of alice " + std::to_string(round)), 0), ErrorCode::none);
    fixture.fail_over();
    requesting_user = "mallory";
    EXPECT_EQ(commit(outsider("more"), 0, kMetadata), ErrorCode::invalid_commit_offset_size);
    EXPECT_EQ(memory.largest_holder().user, "mallory");
  }
  // Its existing groups grow further, and then get an error that clients retry.
  ErrorCode error = ErrorCode::none;
  for (int i = 0; i < count && error == ErrorCode::none; ++i)
    error = commit(outsider("mallory" + std::to_string(i)), 1, kMetadata);
  EXPECT_EQ(error, ErrorCode::coordinator_not_available);
  EXPECT_LE(memory.all.size(), memory.size_max);
  requesting_user = "alice";
  EXPECT_EQ(commit(outsider("of alice 0"), 1, kMetadata), ErrorCode::none);
  EXPECT_EQ(commit(outsider("another"), 0), ErrorCode::none);
}

TEST_F(GroupMemoryTest, members_of_classic_groups_count_for_their_own_user) {
  memory.size_max = 100'000;
  const auto is_refused = [&](const std::string& group) {
    const ExchangePtr joined = fixture.join({.group = group, .protocols = {{"range", kMetadata}}, .version = 3});
    return joined->has_response() && error_of(joined) == ErrorCode::group_max_size_reached;
  };
  requesting_user = "mallory";
  int count = 0;
  while (count < 100 && !is_refused(std::to_string(count))) ++count;
  ASSERT_LT(count, 100) << "nothing was refused";
  EXPECT_EQ(memory.largest_holder().user, "mallory");
  requesting_user = "alice";
  EXPECT_FALSE(is_refused("of alice"));
}

TEST_F(GroupMemoryTest, a_user_who_grows_after_each_failover_leaves_room_for_others) {
  memory.size_max = 200'000;
  const int count = fill_as("mallory");
  for (int32_t round = 1; round <= 3; ++round) {
    fixture.fail_over();
    requesting_user = "mallory";
    for (int i = 0; i < count; ++i) commit(outsider("mallory" + std::to_string(i)), round, kMetadata);
    requesting_user = "alice";
    EXPECT_EQ(commit(outsider("of alice " + std::to_string(round)), 0), ErrorCode::none);
  }
}

TEST_F(GroupMemoryTest, offsets_of_a_transaction_belong_to_its_user) {
  requesting_user = "alice";
  fixture.commit_in_transaction(1, outsider("g"), kTopicA, 0, 1);
  requesting_user = "";
  fixture.end_transaction(1, true);
  for (int load = 0; load < 2; ++load, fixture.fail_over()) {
    EXPECT_EQ(memory.largest_holder().user, "alice");
    EXPECT_EQ(memory.largest_holder().size, memory.all.size());
  }
}

TEST_F(GroupMemoryTest, more_than_the_limit_is_loaded_and_existing_groups_take_members) {
  const Member member = fixture.stable_group(1)[0];
  for (int i = 0; i < 100; ++i) commit(outsider(std::to_string(i)), 0, kMetadata);
  memory.size_max = 100'000;
  fixture.fail_over();
  EXPECT_EQ(fixture.fetch_offset("19", kTopicA, 0), 1);
  EXPECT_EQ(commit(member, 0), ErrorCode::none);
  EXPECT_EQ(fixture.stable_group(2, {.group = "19"}).size(), 2U);
  EXPECT_EQ(commit(outsider("new"), 0), ErrorCode::invalid_commit_offset_size);
}

TEST_F(GroupMemoryTest, writes_that_are_not_committed_are_bounded) {
  memory.size_max = 100'000;
  for (int i = 0; i < 200; ++i) fixture.commit_offset(outsider("g"), kTopicA, 0, i, 9, std::string(2000, 'm'));
  EXPECT_NEAR(static_cast<double>(memory.all.size()), 100'000, 3000);
  fixture.commit();
  EXPECT_EQ(memory.uncommitted.size(), 0U);
}

TEST_F(GroupMemoryTest, a_long_group_id_is_not_copied_for_every_partition) {
  const AllocCount count;
  const ExchangePtr refused = commit_many(std::string(limits::kGroupStringSizeMax, 'g'), 0, 5000, 0);
  EXPECT_LT(count.peak_size(), 5 << 20);
  EXPECT_EQ(error_from_wire(refused->read<wire::OffsetCommitResponse>().topics[0].partitions[0].error_code),
            ErrorCode::invalid_commit_offset_size);
}

TEST_F(GroupMemoryTest, a_group_with_a_long_id_can_be_deleted) {
  fixture.set_image(metadata_testing::cluster_of(1, 100));
  const std::string id(limits::kGroupStringSizeMax, 'g');
  for (const int32_t first : {0, 50}) commit_many(id, first, 50, 1);
  EXPECT_EQ(fixture.delete_group(id), ErrorCode::none);
  EXPECT_EQ(memory.all.size(), 0U);
}

TEST_F(GroupMemoryTest, protocols_and_subscriptions_are_bounded) {
  JoinParams params;
  params.protocols.resize(limits::kJoinProtocolsMax + 1);
  EXPECT_EQ(error_of(fixture.join(params)), ErrorCode::invalid_request);
  params.protocols = {{"range", std::string(limits::kClassicGroupSizeMax, 'm')}};
  EXPECT_EQ(error_of(fixture.join(params)), ErrorCode::group_max_size_reached);
  EXPECT_EQ(Consumer(fixture, "a", std::vector<std::string>(limits::kMemberTopicsMax + 1)).join(),
            ErrorCode::invalid_request);
  for (size_t i = 0; i <= limits::kGroupPatternsMax; ++i) {
    EXPECT_EQ(Consumer(fixture, std::to_string(i), {}, {}, std::to_string(i)).join(),
              i < limits::kGroupPatternsMax ? ErrorCode::none : ErrorCode::group_max_size_reached);
  }
}

}  // namespace
}  // namespace ottla::group_testing
