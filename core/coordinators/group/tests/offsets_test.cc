#include <gtest/gtest.h>

#include "core/coordinators/group/tests/group_testing.h"
#include "core/metadata/tests/image_testing.h"
#include "core/protocol/record/control_records.h"

namespace ottla::group_testing {
namespace {

const Member kStandalone{};  // not a member: a client that assigns its partitions manually

ErrorCode committed(const ExchangePtr& exchange) {
  return error_from_wire(exchange->read<wire::OffsetCommitResponse>().topics[0].partitions[0].error_code);
}

TEST(GroupOffsets, a_commit_is_acknowledged_and_visible_once_its_record_is_committed) {
  GroupFixture fixture;
  const auto exchange = fixture.commit_offset(kStandalone, kTopicA, 1, 42);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 1), std::nullopt);
  fixture.runtime->flush();
  EXPECT_FALSE(exchange->has_response());
  fixture.log.commit();
  EXPECT_EQ(committed(exchange), ErrorCode::none);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 1), 42);
  fixture.fail_over();
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 1), 42);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 2), std::nullopt);
  EXPECT_EQ(fixture.fetch_offset("h", kTopicA, 1), std::nullopt);
  EXPECT_EQ(fixture.state_of("g"), "Empty");
}

TEST(GroupOffsets, a_commit_that_cannot_be_written_is_refused_and_never_visible) {
  GroupFixture fixture;
  fixture.commit_offset(kStandalone, kTopicA, 0, 1);
  fixture.commit();
  const auto exchange = fixture.commit_offset(kStandalone, kTopicA, 0, 2);
  fixture.log.fail_next_append(LogError::no_space);
  fixture.runtime->flush();
  EXPECT_EQ(exchange->refused, ErrorCode::coordinator_not_available);
  fixture.commit();
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), 1);
}

TEST(GroupOffsets, unknown_partitions_and_long_metadata_are_refused) {
  GroupFixture fixture;
  const auto unknown = fixture.commit_offset(kStandalone, "nowhere", 0, 1);
  const auto beyond = fixture.commit_offset(kStandalone, kTopicA, 99, 1);
  fixture.context.settings.offset_metadata_size_max = 4;
  const auto long_note = fixture.commit_offset(kStandalone, kTopicA, 0, 1, 9, "abcde");
  fixture.commit();
  EXPECT_EQ(committed(long_note), ErrorCode::offset_metadata_too_large);
  EXPECT_EQ(committed(unknown), ErrorCode::unknown_topic_or_partition);
  EXPECT_EQ(committed(beyond), ErrorCode::unknown_topic_or_partition);
  EXPECT_EQ(fixture.state_of("g"), "Dead");
}

TEST(GroupOffsets, only_members_of_the_generation_commit_while_there_are_members) {
  GroupFixture fixture;
  const auto members = fixture.stable_group(2);
  const auto standalone = fixture.commit_offset(kStandalone, kTopicA, 0, 1);
  Member old = members[0];
  --old.generation;
  const auto zombie = fixture.commit_offset(old, kTopicA, 0, 1);
  Member nobody = members[0];
  nobody.id = "nobody";
  const auto unknown = fixture.commit_offset(nobody, kTopicA, 0, 1);
  const auto right = fixture.commit_offset(members[1], kTopicA, 0, 7);
  const auto no_group = fixture.commit_offset({"other", "m", 1}, kTopicA, 0, 1);
  const auto no_group_old = fixture.commit_offset({"other", "m", 1}, kTopicA, 0, 1, 8);
  fixture.commit();
  EXPECT_EQ(committed(standalone), ErrorCode::unknown_member_id);
  EXPECT_EQ(committed(zombie), ErrorCode::illegal_generation);
  EXPECT_EQ(committed(unknown), ErrorCode::unknown_member_id);
  EXPECT_EQ(committed(right), ErrorCode::none);
  EXPECT_EQ(committed(no_group), ErrorCode::group_id_not_found);
  EXPECT_EQ(committed(no_group_old), ErrorCode::illegal_generation);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), 7);
}

TEST(GroupOffsets, expire_some_time_after_the_last_member_left) {
  GroupFixture fixture;
  fixture.context.settings.offset_retention = Duration::from_s(100);
  fixture.context.settings.offset_check_interval = Duration::from_s(10);
  fixture.fail_over();  // so that the new settings hold from the first check on
  const auto members = fixture.stable_group(1, {.protocols = {{"range", subscription_to({kTopicA})}}});
  fixture.commit_offset(members[0], kTopicA, 0, 5);
  fixture.commit();
  for (int i = 0; i < 30; ++i) {
    fixture.advance_time(Duration::from_s(5));
    ASSERT_EQ(fixture.heartbeat(members[0]), ErrorCode::none);
  }
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), 5) << "a member reads the topic";
  fixture.leave("g", {{members[0].id, std::nullopt}});
  EXPECT_EQ(fixture.state_of("g"), "Empty");
  fixture.advance_time(Duration::from_s(80));
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), 5);
  fixture.advance_time(Duration::from_s(40));
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), std::nullopt);
  EXPECT_EQ(fixture.state_of("g"), "Dead") << "the group goes with its last offset";
  fixture.expect_replay_matches_at_every_batch();
}

TEST(GroupOffsets, can_be_deleted_only_in_topics_that_no_member_subscribes_to) {
  GroupFixture fixture;
  const auto members = fixture.stable_group(1, {.protocols = {{"range", subscription_to({kTopicA})}}});
  fixture.commit_offset(members[0], kTopicA, 0, 5);
  fixture.commit_offset(members[0], kTopicB, 0, 6);
  fixture.commit();
  const auto error = [](const ExchangePtr& exchange) {
    return error_from_wire(exchange->read<wire::OffsetDeleteResponse>().topics[0].partitions[0].error_code);
  };
  EXPECT_EQ(error(fixture.delete_offset("g", kTopicA, 0)), ErrorCode::group_subscribed_to_topic);
  EXPECT_EQ(error(fixture.delete_offset("g", kTopicB, 0)), ErrorCode::none);
  EXPECT_EQ(error(fixture.delete_offset("g", kTopicB, 99)), ErrorCode::unknown_topic_or_partition);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), 5);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicB, 0), std::nullopt);
}

TEST(GroupOffsets, are_deleted_with_their_group_which_must_be_empty) {
  GroupFixture fixture;
  const auto members = fixture.stable_group(1);
  for (int32_t partition = 0; partition < 4; ++partition) fixture.commit_offset(members[0], kTopicA, partition, 5);
  fixture.commit();
  EXPECT_EQ(fixture.delete_group("g"), ErrorCode::non_empty_group);
  EXPECT_EQ(fixture.delete_group("h"), ErrorCode::group_id_not_found);
  fixture.leave("g", {{members[0].id, std::nullopt}});
  EXPECT_EQ(fixture.delete_group("g"), ErrorCode::none);
  EXPECT_EQ(fixture.groups().hard_state().dump(), "");
  EXPECT_EQ(fixture.state_of("g"), "Dead");
  fixture.expect_replay_matches_at_every_batch();
}

TEST(GroupOffsets, expire_over_several_turns) {
  constexpr int32_t kPartitions = 2200;
  GroupFixture fixture;
  fixture.set_image(metadata_testing::cluster_of(1, kPartitions));
  for (const char* group : {"g", "h"}) {
    for (int32_t index = 0; index < kPartitions; ++index)
      fixture.commit_offset({.group = group, .id = ""}, kTopicA, index, 5);
  }
  fixture.commit();
  fixture.now = fixture.now + fixture.context.settings.offset_check_interval;
  fixture.wall = fixture.wall + fixture.context.settings.offset_retention;
  int turns = 0;
  for (; turns < 100 && fixture.runtime->next_deadline() <= fixture.now; ++turns) {
    fixture.runtime->tick(fixture.now, fixture.wall);
    fixture.commit();
  }
  EXPECT_GT(turns, 1);
  EXPECT_TRUE(fixture.groups().hard_state().offsets.empty());
}

TEST(GroupOffsets, are_deleted_with_their_topic) {
  GroupFixture fixture;
  fixture.commit_offset(kStandalone, kTopicA, 0, 5);
  fixture.commit_offset(kStandalone, kTopicB, 0, 6);
  for (const int32_t index : {0, 1}) {
    for (const std::string& topic : {kTopicA, kTopicB})
      fixture.commit_offset({.group = "h", .id = ""}, topic, index, 7);
  }
  fixture.groups().on_topics_deleted({kTopicA});
  fixture.commit();
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), std::nullopt);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicB, 0), 6);
  EXPECT_EQ(fixture.groups().hard_state().offsets.size(), 3U);
  fixture.commit_offset({.group = "h", .id = ""}, kTopicA, 0, 8);
  fixture.groups().on_topics_deleted({kTopicB});
  fixture.commit();
  EXPECT_EQ(fixture.fetch_offset("h", kTopicA, 0), 8);
  EXPECT_EQ(fixture.groups().hard_state().offsets.size(), 1U);
}

TEST(GroupOffsets, leave_a_group_that_never_had_members_until_it_is_deleted_or_expires) {
  GroupFixture fixture;
  constexpr size_t kOfTopicB = 120;  // more than one batch
  fixture.commit_offset(kStandalone, kTopicA, 0, 5);
  for (size_t i = 0; i < kOfTopicB; ++i)
    fixture.commit_offset({.group = "h" + std::to_string(i), .id = ""}, kTopicB, 0, 6);
  fixture.delete_offset("g", kTopicA, 0);
  fixture.groups().on_topics_deleted({kTopicB});
  fixture.commit();
  EXPECT_TRUE(fixture.groups().hard_state().offsets.empty());
  EXPECT_EQ(fixture.groups().list().size(), 1 + kOfTopicB);
  EXPECT_EQ(fixture.state_of("g"), "Empty");
  EXPECT_EQ(fixture.delete_group("g"), ErrorCode::none);
  EXPECT_EQ(fixture.delete_group("g"), ErrorCode::group_id_not_found);
  fixture.fail_over();
  EXPECT_EQ(fixture.delete_group("h0"), ErrorCode::none);
  EXPECT_EQ(fixture.state_of("h1"), "Empty");
  fixture.advance_time(fixture.context.settings.offset_check_interval * 2);
  EXPECT_EQ(fixture.groups().hard_state().dump(), "");
  fixture.expect_replay_matches_at_every_batch();
}

// Writes the marker that ends the transaction.
TEST(GroupOffsets, in_a_transaction_are_visible_once_it_is_committed) {
  GroupFixture fixture;
  fixture.commit_offset(kStandalone, kTopicA, 0, 1);
  fixture.commit();
  fixture.commit_in_transaction(7, kStandalone, kTopicA, 0, 10);
  fixture.commit_in_transaction(8, kStandalone, kTopicA, 1, 20);
  fixture.commit();
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), 1);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0, true), GroupFixture::kUnstable);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 2, true), std::nullopt);
  fixture.end_transaction(7, true);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0, true), 10);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 1, true), GroupFixture::kUnstable);
  fixture.end_transaction(8, false);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 1, true), std::nullopt);
  fixture.expect_replay_matches_at_every_batch();
  fixture.fail_over();
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0, true), 10);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 1, true), std::nullopt);
}

// The marker is written but not committed. A client that requires stable offsets has to wait for that too.
TEST(GroupOffsets, in_a_transaction_are_unstable_until_its_marker_is_committed) {
  GroupFixture fixture;
  fixture.commit_in_transaction(7, kStandalone, kTopicA, 0, 10);
  fixture.commit();
  const auto exchange = std::make_shared<Exchange>();
  ReplyPtr reply = fixture.plain_reply(exchange);
  const TransactionEnd end{.type = ControlRecordType::commit,
                           .marker = {},
                           .producer_id = ProducerId(7),
                           .producer_epoch = ProducerEpoch(0),
                           .timestamp = fixture.wall};
  ASSERT_EQ(fixture.runtime->end_transaction(end, 0, reply), ErrorCode::none);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0, true), GroupFixture::kUnstable);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), std::nullopt);
  fixture.log.commit();
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0, true), 10);
}

TEST(GroupOffsets, of_all_partitions_are_unstable_where_a_transaction_brings_the_first) {
  GroupFixture fixture;
  const auto errors = [&](bool require_stable) {
    wire::OffsetFetchRequest::Group request;
    request.group_id = "g";
    request.topics = wire::null;
    wire::Arena arena;
    wire::OffsetFetchResponse::Group response;
    fixture.groups().fetch_offsets(request, require_stable, arena, response);
    std::vector<ErrorCode> found;
    for (const auto& topic : response.topics) {
      for (const auto& partition : topic.partitions) found.push_back(error_from_wire(partition.error_code));
    }
    return found;
  };
  fixture.commit_offset(kStandalone, kTopicA, 1, 1);
  fixture.commit_in_transaction(7, kStandalone, kTopicA, 0, 10);
  fixture.commit();
  EXPECT_EQ(errors(false), std::vector{ErrorCode::none});
  EXPECT_EQ(errors(true), (std::vector{ErrorCode::unstable_offset_commit, ErrorCode::none}));
  fixture.end_transaction(7, true);
  EXPECT_EQ(errors(true), (std::vector{ErrorCode::none, ErrorCode::none}));
}

TEST(GroupOffsets, in_two_transactions_are_unstable_until_both_have_ended) {
  GroupFixture fixture;
  fixture.commit_in_transaction(7, kStandalone, kTopicA, 0, 10);
  fixture.commit_in_transaction(8, kStandalone, kTopicA, 0, 20);
  fixture.commit();
  fixture.end_transaction(8, true);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0, true), GroupFixture::kUnstable);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), 20);
  fixture.end_transaction(7, true);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0, true), 20) << "it was staged later";
  fixture.expect_replay_matches_at_every_batch();
}

TEST(GroupOffsets, that_were_deleted_do_not_come_back_when_a_transaction_ends) {
  GroupFixture fixture;
  fixture.commit_in_transaction(7, kStandalone, kTopicA, 0, 10);
  fixture.commit_in_transaction(7, kStandalone, kTopicB, 0, 10);
  fixture.commit();
  EXPECT_EQ(fixture.fetch_offset("g", kTopicB, 0, true), GroupFixture::kUnstable);
  fixture.delete_offset("g", kTopicB, 0);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicB, 0, true), std::nullopt);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0, true), GroupFixture::kUnstable);
  EXPECT_EQ(fixture.delete_group("g"), ErrorCode::none);
  EXPECT_EQ(fixture.groups().hard_state().dump(), "");
  fixture.end_transaction(7, true);
  EXPECT_EQ(fixture.groups().hard_state().dump(), "");
  fixture.commit_in_transaction(8, kStandalone, kTopicA, 1, 10);
  fixture.groups().on_topics_deleted({kTopicA});
  fixture.advance_time(fixture.context.settings.offset_check_interval);
  EXPECT_EQ(fixture.groups().hard_state().dump(), "");
  fixture.expect_replay_matches_at_every_batch();
}

TEST(GroupOffsets, do_not_expire_while_an_open_transaction_has_an_offset_for_the_partition) {
  GroupFixture fixture;
  fixture.context.settings.offset_retention = Duration::from_s(100);
  fixture.context.settings.offset_check_interval = Duration::from_s(10);
  fixture.fail_over();
  const auto members = fixture.stable_group(1, {.protocols = {{"range", subscription_to({kTopicA})}}});
  fixture.commit_offset(members[0], kTopicA, 0, 5);
  fixture.commit_offset(members[0], kTopicA, 1, 5);
  fixture.leave("g", {{members[0].id, std::nullopt}});
  fixture.commit_in_transaction(7, kStandalone, kTopicA, 0, 10);
  fixture.advance_time(Duration::from_s(200));
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), 5);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 1), std::nullopt);
  EXPECT_EQ(fixture.state_of("g"), "Empty");
  fixture.end_transaction(7, false);
  fixture.advance_time(Duration::from_s(20));
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), std::nullopt);
  EXPECT_EQ(fixture.state_of("g"), "Dead");
  fixture.expect_replay_matches_at_every_batch();
}

// KIP-447: newer producers name the member and its generation, which are checked. Older ones do not know them.
TEST(GroupOffsets, in_a_transaction_are_taken_from_members_of_the_generation_and_from_unnamed_clients) {
  GroupFixture fixture;
  const auto members = fixture.stable_group(1);
  Member old = members[0];
  --old.generation;
  Member nobody = members[0];
  nobody.id = "nobody";
  const auto error = [&](const Member& member) {
    const auto exchange = fixture.commit_in_transaction(7, member, kTopicA, 0, 10);
    fixture.commit();
    return error_from_wire(exchange->read<wire::TxnOffsetCommitResponse>().topics[0].partitions[0].error_code);
  };
  EXPECT_EQ(error(old), ErrorCode::illegal_generation);
  EXPECT_EQ(error(nobody), ErrorCode::unknown_member_id);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0, true), std::nullopt);
  EXPECT_EQ(error(members[0]), ErrorCode::none);
  EXPECT_EQ(error(kStandalone), ErrorCode::none);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0, true), GroupFixture::kUnstable);
}

TEST(GroupOffsets, committed_after_those_of_a_transaction_were_staged_stay_when_it_ends) {
  GroupFixture fixture;
  fixture.commit_in_transaction(7, kStandalone, kTopicA, 0, 10);
  fixture.commit_offset(kStandalone, kTopicA, 0, 30);
  fixture.commit();
  fixture.end_transaction(7, true);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), 30);
}

}  // namespace
}  // namespace ottla::group_testing
