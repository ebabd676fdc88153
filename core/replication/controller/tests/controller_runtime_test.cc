#include "core/replication/controller/controller_runtime.h"

#include <gtest/gtest.h>

#include "core/foundation/model/limits/quorum.h"
#include "core/metadata/snapshot.h"
#include "core/protocol/wire/records/metadata_settings.h"
#include "core/replication/controller/operations/operations.h"
#include "core/replication/controller/tests/cluster_testing.h"

namespace ottla {
namespace {

using namespace controller_testing;

ForwardedRequest creation(std::string_view name, int32_t partitions = 1) {
  wire::CreateTopicsRequest::Topic topic;
  topic.name = name;
  topic.num_partitions = partitions;
  topic.replication_factor = 1;
  wire::CreateTopicsRequest request;
  request.topics = std::span(&topic, 1);
  return TestCluster::forwarded(request, 7);
}

int16_t first_error(const ControllerResponse& response) {
  wire::Arena arena;
  wire::CreateTopicsResponse decoded;
  EXPECT_TRUE(wire::decode(response.body, 7, arena, decoded).ok());
  return decoded.topics[0].error_code;
}

TEST(ControllerRuntime, a_new_log_begins_with_the_level_of_its_records) {
  TestCluster cluster(0);
  EXPECT_EQ(cluster.image().feature(kMetadataVersion), 30);
  EXPECT_TRUE(cluster.runtime->is_active());
  EXPECT_EQ(cluster.replayed(), cluster.image().dump());
}

TEST(ControllerRuntime, responds_when_the_records_are_committed_and_published) {
  TestCluster cluster;
  const ControllerRequestId id = cluster.send({creation("a")});
  cluster.publish();
  EXPECT_EQ(cluster.response_to(id), nullptr);
  EXPECT_EQ(cluster.image().find_topic("a"), nullptr);
  cluster.turn();
  ASSERT_NE(cluster.response_to(id), nullptr);
  EXPECT_EQ(cluster.response_to(id)->applied_end, cluster.image().end());
  EXPECT_NE(cluster.image().find_topic("a"), nullptr);
}

TEST(ControllerRuntime, a_request_sees_uncommitted_records_and_waits_for_them) {
  TestCluster cluster;
  const ControllerRequestId first = cluster.send({creation("a")});
  const ControllerRequestId second = cluster.send({creation("a")});
  cluster.publish();
  EXPECT_EQ(cluster.response_to(first), nullptr);
  EXPECT_EQ(cluster.response_to(second), nullptr);
  cluster.turn();
  ASSERT_NE(cluster.response_to(first), nullptr);
  ASSERT_NE(cluster.response_to(second), nullptr);
  EXPECT_EQ(first_error(*cluster.response_to(first)), 0);
  EXPECT_EQ(first_error(*cluster.response_to(second)), static_cast<int16_t>(ErrorCode::topic_already_exists));
  EXPECT_EQ(cluster.response_to(second)->applied_end, cluster.response_to(first)->applied_end);
}

TEST(ControllerRuntime, a_leader_does_not_read_its_own_records) {
  TestCluster cluster;
  const size_t reads = cluster.log.read_count();
  for (int number = 0; number < 100; ++number) {
    EXPECT_EQ(first_error(cluster.request_and_wait({creation("t" + std::to_string(number))})), 0);
  }
  EXPECT_EQ(cluster.log.read_count(), reads);
  EXPECT_EQ(cluster.replayed(), cluster.image().dump());
}

TEST(ControllerRuntime, published_images_equal_a_replay_of_the_log) {
  TestCluster cluster;
  for (int number = 0; number < 20; ++number)
    cluster.request_and_wait({creation("t" + std::to_string(number), number % 3 + 1)});
  for (const ImagePtr& image : cluster.images) EXPECT_EQ(cluster.replayed(image->end()), image->dump());
}

TEST(ControllerRuntime, losing_the_leadership_drops_uncommitted_records) {
  TestCluster cluster;
  cluster.request_and_wait({creation("kept")});
  const ControllerRequestId unread = cluster.send({creation("kept")});
  const ControllerRequestId lost = cluster.send({creation("lost")});
  const ControllerRequestId repeated = cluster.send({creation("lost")});
  cluster.log.lose();
  cluster.publish();
  ASSERT_NE(cluster.response_to(unread), nullptr);
  EXPECT_EQ(cluster.response_to(unread)->error, ErrorCode::not_controller)
      << "the next leader may have deleted the topic";
  ASSERT_NE(cluster.response_to(lost), nullptr);
  EXPECT_EQ(cluster.response_to(lost)->error, ErrorCode::request_timed_out) << "the next leader may have the topic";
  ASSERT_NE(cluster.response_to(repeated), nullptr);
  EXPECT_EQ(cluster.response_to(repeated)->error, ErrorCode::not_controller) << "it wrote nothing";
  EXPECT_EQ(cluster.request_and_wait({creation("never")}).error, ErrorCode::not_controller);

  cluster.log.lead(LeaderEpoch(2));
  cluster.turn();
  EXPECT_EQ(first_error(cluster.request_and_wait({creation("kept")})),
            static_cast<int16_t>(ErrorCode::topic_already_exists));
  EXPECT_EQ(first_error(cluster.request_and_wait({creation("lost")})), 0);
  EXPECT_EQ(cluster.replayed(), cluster.image().dump());
}

TEST(ControllerRuntime, publishes_what_is_committed_whichever_node_leads) {
  for (const bool committed_first : {false, true}) {
    SCOPED_TRACE(committed_first);
    TestCluster cluster;
    const ControllerRequestId lost = cluster.send({creation("lost")});
    cluster.lose_leadership(LeaderEpoch(2), "theirs", committed_first);
    cluster.publish();
    EXPECT_EQ(cluster.image().find_topic("lost"), nullptr);
    EXPECT_NE(cluster.image().find_topic("theirs"), nullptr);
    EXPECT_EQ(cluster.replayed(), cluster.image().dump());
    ASSERT_NE(cluster.response_to(lost), nullptr);
    EXPECT_EQ(cluster.response_to(lost)->error, ErrorCode::request_timed_out);
    EXPECT_FALSE(cluster.runtime->is_active());
  }
}

TEST(ControllerRuntime, a_node_that_never_leads_publishes_too) {
  TestCluster cluster;
  cluster.runtime = nullptr;
  cluster.images.clear();
  cluster.make_runtime();
  cluster.publish();
  EXPECT_TRUE(cluster.images.empty()) << "it does not know yet what is committed";
  cluster.log.notify_observer();
  cluster.publish();
  ASSERT_EQ(cluster.images.size(), 1U);
  cluster.lose_leadership(LeaderEpoch(2), "theirs", false);
  cluster.publish();
  ASSERT_EQ(cluster.images.size(), 2U);
  EXPECT_EQ(cluster.replayed(), cluster.image().dump());
}

TEST(ControllerRuntime, the_first_image_has_the_registration_of_the_nodes_own_broker) {
  TestCluster cluster;
  const RegisterBroker self = TestCluster::registration(1, 77);
  cluster.incarnation = self.incarnation;
  cluster.restart(LeaderEpoch(2));
  EXPECT_TRUE(cluster.images.empty());
  EXPECT_TRUE(cluster.runtime->is_active());
  EXPECT_EQ(cluster.request_and_wait({self}).error, ErrorCode::none);
  ASSERT_EQ(cluster.images.size(), 1U);
  EXPECT_EQ(cluster.image().find_broker(BrokerId(1))->incarnation, self.incarnation);
  EXPECT_EQ(cluster.replayed(), cluster.image().dump());
}

// The first image comes only when this broker is registered, so the refusal must not wait for it.
TEST(ControllerRuntime, reports_a_full_disk_to_the_nodes_own_broker_at_once) {
  TestCluster cluster;
  const RegisterBroker self = TestCluster::registration(1, 77);
  cluster.incarnation = self.incarnation;
  cluster.restart(LeaderEpoch(2));
  cluster.log.fail_next_append(LogError::no_space);
  const ControllerRequestId first = cluster.send({self});
  cluster.turn();
  ASSERT_NE(cluster.response_to(first), nullptr);
  EXPECT_EQ(cluster.response_to(first)->error, error_code(LogError::no_space));
  EXPECT_EQ(cluster.request_and_wait({self}).error, ErrorCode::none);
}

TEST(ControllerRuntime, a_restart_reads_the_log_and_publishes_one_whole_image_first) {
  TestCluster cluster;
  for (int number = 0; number < 10; ++number) cluster.request_and_wait({creation("t" + std::to_string(number))});
  const std::string before = cluster.image().dump();
  cluster.restart(LeaderEpoch(2));
  ASSERT_FALSE(cluster.images.empty());
  EXPECT_EQ(cluster.images.front()->topic_count(), 10U);
  EXPECT_EQ(cluster.image().feature(kMetadataVersion), 30);
  // Only the end and the epoch have changed, because of the new leader's control batch.
  const auto body = [](const std::string& dump) { return dump.substr(dump.find('\n')); };
  EXPECT_EQ(body(cluster.image().dump()), body(before));
}

TEST(ControllerRuntime, decides_and_publishes_nothing_before_the_log_is_read) {
  TestCluster cluster;
  cluster.request_and_wait({creation("a")});
  cluster.runtime = nullptr;
  cluster.images.clear();
  cluster.make_runtime();
  cluster.log.hold_reads(true);
  cluster.log.notify_observer();
  cluster.log.lead(LeaderEpoch(2));
  cluster.turn();
  EXPECT_TRUE(cluster.images.empty());
  EXPECT_FALSE(cluster.runtime->is_active());
  EXPECT_EQ(cluster.request_and_wait({creation("a")}).error, ErrorCode::not_controller);
  cluster.log.hold_reads(false);
  cluster.turn();
  EXPECT_TRUE(cluster.runtime->is_active());
  EXPECT_EQ(first_error(cluster.request_and_wait({creation("a")})),
            static_cast<int16_t>(ErrorCode::topic_already_exists));
}

TEST(ControllerRuntime, reads_later_what_the_log_cannot_show_now) {
  TestCluster cluster;
  cluster.request_and_wait({creation("a")});
  cluster.runtime = nullptr;
  cluster.make_runtime();
  cluster.log.fail_next_read(LogError::not_ready);
  cluster.log.notify_observer();
  cluster.log.lead(LeaderEpoch(2));
  cluster.turn();
  cluster.pass(Duration::from_ms(10));
  cluster.turn();
  EXPECT_TRUE(cluster.runtime->is_active());
  EXPECT_NE(cluster.image().find_topic("a"), nullptr);
}

// Another node may lead since, and have the topic.
TEST(ControllerRuntime, refuses_nothing_before_others_have_confirmed_that_it_leads) {
  TestCluster cluster;
  cluster.request_and_wait({creation("a")});
  cluster.log.set_partitioned(true);
  const ControllerRequestId first = cluster.send({creation("a")});
  cluster.turn();
  EXPECT_EQ(cluster.response_to(first), nullptr);
  cluster.log.set_partitioned(false);
  cluster.turn();
  ASSERT_NE(cluster.response_to(first), nullptr);
  EXPECT_EQ(cluster.response_to(first)->error, ErrorCode::none) << "the error is the topic's";

  cluster.log.set_partitioned(true);
  const ControllerRequestId second = cluster.send({creation("a")});
  cluster.turn();
  cluster.log.lose();
  cluster.turn();
  ASSERT_NE(cluster.response_to(second), nullptr);
  EXPECT_EQ(cluster.response_to(second)->error, ErrorCode::not_controller);
}

TEST(ControllerRuntime, a_failed_append_changes_nothing) {
  TestCluster cluster;
  const std::string before = cluster.image().dump();
  cluster.log.fail_next_append(LogError::no_space);
  const ControllerResponse refused = cluster.request_and_wait({creation("a")});
  EXPECT_EQ(refused.error, error_code(LogError::no_space));
  cluster.log.fail_next_append(LogError::not_ready);
  EXPECT_EQ(cluster.request_and_wait({creation("a")}).error, ErrorCode::not_controller);
  EXPECT_EQ(cluster.image().dump(), before);
  EXPECT_EQ(first_error(cluster.request_and_wait({creation("a")})), 0);
}

TEST(ControllerRuntime, a_request_that_waits_too_long_times_out) {
  TestCluster cluster;
  const ControllerRequestId id = cluster.send({creation("a")});
  const Instant deadline = cluster.now + Duration::from_s(30);
  EXPECT_LE(cluster.runtime->next_deadline(), deadline);
  cluster.runtime->tick(deadline, Timestamp::from_ms(1));
  cluster.publish();
  ASSERT_NE(cluster.response_to(id), nullptr);
  EXPECT_EQ(cluster.response_to(id)->error, ErrorCode::request_timed_out);
  cluster.turn();
  EXPECT_NE(cluster.image().find_topic("a"), nullptr);
  EXPECT_EQ(cluster.replies.size(), 1U);
  EXPECT_GT(cluster.runtime->next_deadline(), deadline);
}

TEST(ControllerRuntime, a_snapshot_replaces_the_log_before_it) {
  TestCluster cluster;
  for (int number = 0; number < 10; ++number) cluster.request_and_wait({creation("t" + std::to_string(number))});
  cluster.log.want_snapshot();
  cluster.request_and_wait({creation("last")});
  ASSERT_TRUE(cluster.log.snapshot().has_value());
  EXPECT_EQ(cluster.log.snapshot()->end, cluster.image().end());
  cluster.request_and_wait({creation("after")});
  const std::string before = cluster.image().dump();
  ASSERT_TRUE(cluster.log.drop_prefix(cluster.log.snapshot()->end).ok());
  cluster.restart(LeaderEpoch(2));
  ASSERT_FALSE(cluster.runtime->failed().has_value());
  const auto body = [](const std::string& dump) { return dump.substr(dump.find('\n')); };
  EXPECT_EQ(body(cluster.image().dump()), body(before));
  EXPECT_EQ(cluster.images.front()->topic_count(), 12U);
}

TEST(ControllerRuntime, an_impossible_record_stops_it) {
  TestCluster cluster;
  cluster.log.lose();
  RecordList records;
  wire::RemoveTopicRecord record;
  record.topic_id = Uuid{{9}};
  records.add(record);
  BatchBuilder builder;
  cluster.log.lead(LeaderEpoch(2));
  ASSERT_TRUE(cluster.log.append(LeaderEpoch(2), records.batch(builder, {})).ok());
  cluster.turn();
  ASSERT_TRUE(cluster.runtime->failed().has_value());
  EXPECT_NE(cluster.runtime->failed()->find("no topic"), std::string::npos) << *cluster.runtime->failed();
  EXPECT_EQ(cluster.request_and_wait({creation("a")}).error, ErrorCode::not_controller);
}

TEST(ControllerRuntime, an_unsupported_metadata_version_stops_it) {
  for (const int16_t level : {int16_t{29}, int16_t{31}}) {
    TestCluster cluster(0);
    RecordList records;
    wire::FeatureLevelRecord record;
    record.name = kMetadataVersion;
    record.feature_level = level;
    records.add(record);
    BatchBuilder builder;
    ASSERT_TRUE(cluster.log.append(LeaderEpoch(1), records.batch(builder, {})).ok());
    cluster.log.commit();
    cluster.restart(LeaderEpoch(2));
    ASSERT_TRUE(cluster.runtime->failed().has_value());
    EXPECT_NE(cluster.runtime->failed()->find(std::to_string(level)), std::string::npos);
  }
}

TEST(ControllerRuntime, too_many_requests_at_once_are_refused) {
  TestCluster cluster;
  std::vector<ControllerRequestId> ids;
  for (size_t number = 0; number <= limits::kControllerRequestsMax; ++number) {
    ids.push_back(cluster.send({BrokerHeartbeat{BrokerId(99), 0, Offset(0), false, false}}));
  }
  // All accepted requests get a response.
  cluster.publish();
  ASSERT_NE(cluster.response_to(ids.back()), nullptr);
  EXPECT_EQ(cluster.response_to(ids.back())->error, ErrorCode::request_timed_out);
  EXPECT_EQ(cluster.response_to(ids.front())->error, ErrorCode::broker_id_not_registered);
}

}  // namespace
}  // namespace ottla
