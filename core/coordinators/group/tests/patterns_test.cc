// Subscriptions by regular expression.
#include <gtest/gtest.h>

#include "core/coordinators/group/tests/members_testing.h"
#include "core/metadata/tests/image_testing.h"
#include "core/protocol/wire/records/metadata_security.h"

namespace ottla::group_testing {
namespace {

using metadata_testing::cluster_of;

std::set<TopicId> topics_of(const Consumer& consumer) {
  std::set<TopicId> topics;
  for (const AssignedPartition& partition : consumer.owned()) topics.insert(partition.topic);
  return topics;
}

TEST(ConsumerPattern, a_member_reads_every_topic_that_matches) {
  GroupFixture fixture;
  Consumer a(fixture, "a", {}, {}, "topic-.*");
  EXPECT_EQ(a.join(), ErrorCode::none);
  EXPECT_EQ(topics_of(a).size(), 2U);
  EXPECT_EQ(a.owned().size(), 8U);
  Consumer full_request(fixture, "b", {}, {}, "opic-.*");
  EXPECT_EQ(full_request.join(), ErrorCode::none);
  for (int i = 0; i < 3; ++i) {
    a.heartbeat();
    full_request.heartbeat();
  }
  EXPECT_EQ(a.owned().size(), 8U) << "an expression has to match the whole name";
  EXPECT_TRUE(full_request.owned().empty());
  fixture.expect_replay_matches_at_every_batch();
}

TEST(ConsumerPattern, a_member_follows_topics_that_are_created_and_deleted) {
  GroupFixture fixture;
  Consumer a(fixture, "a", {}, {}, "topic-\\d+");
  a.join();
  ASSERT_EQ(a.owned().size(), 8U);
  fixture.set_image(cluster_of(5, 4));
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  EXPECT_EQ(a.owned().size(), 20U) << "at the very next heartbeat";
  EXPECT_EQ(a.epoch(), 3);
  fixture.set_image(cluster_of(1, 4));
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  EXPECT_EQ(a.owned().size(), 4U);
  const int32_t epoch = a.epoch();
  fixture.set_image(fixture.context.image);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  EXPECT_EQ(a.epoch(), epoch) << "nothing that it reads has changed";
  fixture.expect_replay_matches_at_every_batch();
}

TEST(ConsumerPattern, a_member_follows_the_acls_of_topics) {
  GroupFixture fixture;
  uint8_t acl_count = 0;
  const auto change_acls = [&](std::optional<std::string> denied) {
    fixture.denied_topic = std::move(denied);
    wire::AccessControlEntryRecord acl;
    acl.id = Uuid{{++acl_count}};
    acl.resource_type = acl.operation = acl.permission_type = 2;
    acl.pattern_type = 3;
    acl.resource_name = acl.host = "*";
    acl.principal = "User:ann";
    RecordList records;
    records.add(acl);
    const ImagePtr before = fixture.context.image;
    fixture.context.apply(*MetadataDelta::between(before, metadata_testing::applied(before, records)));
  };
  change_acls(kTopicB);
  Consumer a(fixture, "a", {}, {}, "topic-.*");
  a.join();
  EXPECT_EQ(topics_of(a).size(), 1U);
  change_acls(std::nullopt);
  a.heartbeat();
  EXPECT_EQ(topics_of(a).size(), 2U);
  change_acls(kTopicA);
  a.heartbeat();
  EXPECT_EQ(topics_of(a), std::set<TopicId>{fixture.context.image->find_topic(kTopicB)->id});
}

TEST(ConsumerPattern, the_topics_that_one_member_may_not_see_return_when_it_leaves) {
  GroupFixture fixture;
  Consumer restricted(fixture, "a", {}, {}, "topic-.*");
  Consumer other(fixture, "b", {}, {}, "topic-.*");
  fixture.denied_topic = kTopicB;
  restricted.join();
  fixture.denied_topic.reset();
  other.join();
  restricted.leave();
  other.heartbeat();
  EXPECT_EQ(topics_of(other).size(), 2U);
  fixture.expect_replay_matches_at_every_batch();
}

TEST(ConsumerPattern, a_member_may_join_with_an_empty_expression_alone) {
  GroupFixture fixture;
  const auto response = fixture.consumer_heartbeat({.member = "a", .owned = Partitions(), .pattern = ""});
  EXPECT_EQ(response->read<wire::ConsumerGroupHeartbeatResponse>().error_code, 0);
}

TEST(ConsumerPattern, only_new_topics_are_matched) {
  GroupFixture fixture;
  Consumer a(fixture, "a", {}, {}, "topic-.*");
  a.join();
  // The image has three more topics, and the list admits only to one.
  GroupContext& context = fixture.context;
  context.image = cluster_of(5, 4);
  context.topics_changed = context.topics_changed + 1;
  context.created_topics.emplace_back(context.topics_changed, metadata_testing::topic_name(3));
  context.created_topics.emplace_back(context.topics_changed, "topic-that-was-deleted-again");
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  EXPECT_EQ(topics_of(a).size(), 3U);
  fixture.set_image(context.image);
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  EXPECT_EQ(topics_of(a).size(), 5U) << "a group that has missed a part of the list matches all topics";
}

TEST(ConsumerPattern, the_matching_topics_are_hard_state) {
  GroupFixture fixture;
  Consumer a(fixture, "a", {}, {}, ".*-0*1");
  Consumer b(fixture, "b", {kTopicA});
  a.join();
  b.join();
  const ConsumerPattern* stored = fixture.groups().hard_state().consumer_patterns.find(PatternKeyView("g", ".*-0*1"));
  ASSERT_NE(stored, nullptr);
  EXPECT_EQ(stored->topics, std::vector{kTopicB});
  fixture.fail_over();
  EXPECT_EQ(a.heartbeat(), ErrorCode::none);
  EXPECT_EQ(topics_of(a), std::set<TopicId>{fixture.context.image->find_topic(kTopicB)->id});
  EXPECT_EQ(a.epoch(), 3) << "the next coordinator finds the topics that were written";
  EXPECT_EQ(a.leave(), ErrorCode::none);
  EXPECT_TRUE(fixture.groups().hard_state().consumer_patterns.empty()) << "no member subscribes by it any more";
  fixture.expect_replay_matches_at_every_batch();
}

TEST(ConsumerPattern, names_and_an_expression_add_up_and_both_may_change) {
  GroupFixture fixture;
  Consumer a(fixture, "a", {kTopicA}, {}, "nothing");
  a.join();
  EXPECT_EQ(a.owned().size(), 4U);
  a.subscribe({kTopicA}, "topic-.*");
  EXPECT_EQ(a.heartbeat(true), ErrorCode::none);
  EXPECT_EQ(a.owned().size(), 8U);
  a.subscribe({kTopicB});
  EXPECT_EQ(a.heartbeat(true), ErrorCode::none) << "an empty expression withdraws the previous one";
  a.heartbeat();
  EXPECT_EQ(topics_of(a), std::set<TopicId>{fixture.context.image->find_topic(kTopicB)->id});
  fixture.expect_replay_matches_at_every_batch();
}

TEST(ConsumerPattern, an_invalid_expression_is_refused_with_the_reason) {
  GroupFixture fixture;
  Consumer a(fixture, "a", {}, {}, "topic-(");
  EXPECT_EQ(a.join(), ErrorCode::invalid_regular_expression);
  EXPECT_EQ(a.message(), "SubscribedTopicRegex is not a valid regular expression: a group is not closed, at 6.");
  EXPECT_EQ(fixture.groups().hard_state().dump(), "");
  Consumer bomb(fixture, "b", {}, {}, "((a{1000}){1000}){1000}");
  EXPECT_EQ(bomb.join(), ErrorCode::invalid_regular_expression);
  Consumer fine(fixture, "c", {}, {}, "topic-.*");
  EXPECT_EQ(fine.join(), ErrorCode::none);
  fine.subscribe({}, "[");
  EXPECT_EQ(fine.heartbeat(true), ErrorCode::invalid_regular_expression);
  EXPECT_EQ(fine.heartbeat(), ErrorCode::none) << "the member keeps the expression it had";
}

TEST(ConsumerPattern, offsets_in_a_matching_topic_do_not_expire) {
  GroupFixture fixture;
  fixture.context.settings.offset_retention = Duration::from_s(60);
  fixture.context.settings.offset_check_interval = Duration::from_s(10);
  fixture.fail_over();
  Consumer a(fixture, "a", {}, {}, kTopicA);
  a.join();
  fixture.commit_offset(a.as_member(), kTopicA, 0, 7);
  fixture.commit_offset(a.as_member(), kTopicB, 0, 8);
  for (int i = 0; i < 8; ++i) {
    fixture.advance_time(Duration::from_s(20));
    ASSERT_EQ(a.heartbeat(), ErrorCode::none);
  }
  EXPECT_EQ(fixture.fetch_offset("g", kTopicA, 0), 7);
  EXPECT_EQ(fixture.fetch_offset("g", kTopicB, 0), std::nullopt);
}

TEST(ConsumerPattern, an_expensive_expression_is_resolved_over_several_heartbeats) {
  GroupFixture fixture;
  fixture.set_image(cluster_of(100, 1));
  Consumer a(fixture, "a", {}, {}, "(.*){1000}");
  EXPECT_EQ(a.join(), ErrorCode::none);
  EXPECT_TRUE(a.owned().empty());
  for (int i = 0; i < 5; ++i) a.heartbeat();
  EXPECT_EQ(a.owned().size(), 100U);
}

}  // namespace
}  // namespace ottla::group_testing
