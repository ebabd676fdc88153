// A broker with replicas of partitions that another one has too. The test plays the other one.
#include "core/replica/replication_traffic.h"

#include <gtest/gtest.h>

#include "core/log/files/framed_file.h"
#include "core/replica/tests/replica_testing.h"

namespace ottla::replica_testing {
namespace {

constexpr BrokerId kOther{2};

class ReplicationTrafficTest : public testing::Test {
 protected:
  // The messages that this broker sends in a turn.
  std::vector<ReplicationMessage> turn() {
    world.take_change_events();
    std::vector<ReplicationEnvelope> sent;
    world.replicas().drain_messages(sent);
    std::vector<ReplicationMessage> messages;
    for (ReplicationEnvelope& one : sent) messages.push_back(std::move(one.message));
    return messages;
  }
  // Those of one kind.
  template <class Message>
  std::vector<typename Message::Partition> sent() {
    std::vector<typename Message::Partition> all;
    for (const ReplicationMessage& message : turn()) {
      const auto* one = std::get_if<Message>(&message);
      if (one != nullptr) all.insert(all.end(), one->partitions.begin(), one->partitions.end());
    }
    return all;
  }
  [[nodiscard]] ReplicationStream stream(int32_t partition, uint64_t number) const {
    return {
        .topic = world.image->find_topic("t")->id, .index = PartitionIndex(partition), .number = StreamNumber(number)};
  }
  // The other broker subscribes to partitions from their beginning.
  void follow(int32_t partitions, uint64_t number = 1) {
    ReplicationRequest request{.broker_epoch = 5, .partitions = {}};
    for (int32_t index = 0; index < partitions; ++index) {
      const PartitionImage& image = *world.image->find_topic("t")->find(PartitionIndex(index));
      request.partitions.push_back({.stream = stream(index, number),
                                    .leader_epoch = image.leader_epoch,
                                    .partition_epoch = image.partition_epoch,
                                    .log_start = {},
                                    .log_end = {}});
    }
    world.replicas().receive(kOther, request);
  }

  // The other broker reports its progress.
  void report_progress(int32_t partition, const ReplicaEnds& ends, uint64_t leadership_check = 0) {
    const ReplicationProgress::Partition progress{
        .stream = stream(partition, 1), .ends = ends, .leadership_check = leadership_check};
    world.replicas().receive(kOther, ReplicationProgress{.partitions = {progress}, .received = {}});
    world.take_change_events();
  }

  ReplicaWorld world{1};
};

// It is catching up with a partition when it joins its ISR. The window for others that catch up is full.
TEST_F(ReplicationTrafficTest, sends_new_records_at_once_to_a_follower_that_has_just_joined) {
  constexpr int32_t kPartitions = 30;
  world.create_topic("t", kPartitions);
  const std::string big(250'000, 'x');
  for (int32_t index = 0; index < kPartitions; ++index) {
    world.assign("t", index, {1, 2}, {1});
    ASSERT_TRUE(world.append("t", index, {index == 0 ? "a" : big}).ok());
  }
  world.settle();
  follow(kPartitions);
  const auto first = sent<ReplicationBatches>();
  ASSERT_LT(first.size(), static_cast<size_t>(kPartitions));
  ASSERT_EQ(first.front().stream.index, PartitionIndex(0));

  ASSERT_TRUE(world.append("t", 0, {"b"}).ok());
  EXPECT_TRUE(sent<ReplicationBatches>().empty());
  world.assign("t", 0, {1, 2}, {1, 2});
  const auto next = sent<ReplicationBatches>();
  ASSERT_EQ(next.size(), 1U);
  EXPECT_EQ(next.front().start, Offset(1));
  EXPECT_FALSE(next.front().batches.empty());
}

// The log is being written again after a failed sync when the replica is added.
TEST_F(ReplicationTrafficTest, serves_a_replica_that_was_added_while_the_log_was_not_ready) {
  world.create_topic("t", 1);
  const Replica& replica = world.ready("t");
  world.disk().faults().add({.operation = IoOperation::sync, .path_contains = ".log"});
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  while (replica.state() == ReplicaState::leading) ASSERT_TRUE(world.step());
  ASSERT_EQ(replica.state(), ReplicaState::loading);
  world.assign("t", 0, {1, 2}, {1});
  world.settle();
  ASSERT_EQ(replica.state(), ReplicaState::leading);
  follow(1);
  const auto responses = sent<ReplicationResponse>();
  ASSERT_EQ(responses.size(), 1U);
  EXPECT_EQ(responses.front().verdict, ReplicationResponse::Verdict::accepted);
}

// Before the response arrives, the controller may have added the follower and elected it.
TEST_F(ReplicationTrafficTest, includes_the_pending_isr_in_a_leadership_check) {
  world.create_topic("t", 1);
  world.assign("t", 0, {1, 2}, {1});
  Replica& replica = world.ready("t");
  EXPECT_EQ(replica.request_leadership_check(), 0U);
  follow(1);
  sent<ReplicationResponse>();
  report_progress(0, {Offset(0), Offset(0)});
  ASSERT_EQ(world.replicas().take_alter_isr_requests().size(), 1U);
  const uint64_t leadership_check = replica.request_leadership_check();
  ASSERT_NE(leadership_check, 0U);
  const auto messages_sent = sent<ReplicationBatches>();
  ASSERT_EQ(messages_sent.size(), 1U);
  EXPECT_EQ(messages_sent.front().leadership_check, leadership_check);
  EXPECT_FALSE(replica.has_confirmed(leadership_check));
  report_progress(0, {Offset(0), Offset(0)}, leadership_check);
  EXPECT_TRUE(replica.has_confirmed(leadership_check));
}

// Otherwise each record of a slow producer would cost a second message to every follower.
TEST_F(ReplicationTrafficTest, lets_a_new_high_watermark_wait_for_the_next_records) {
  world.create_topic("t", 1);
  world.assign("t", 0, {1, 2}, {1, 2});
  world.settle();
  follow(1);
  sent<ReplicationResponse>();
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  ASSERT_EQ(sent<ReplicationBatches>().size(), 1U);
  report_progress(0, {Offset(1), Offset(1)});
  ASSERT_EQ(world.ready("t").high_watermark(), Offset(1));
  EXPECT_TRUE(sent<ReplicationBatches>().empty());
  ASSERT_TRUE(world.append("t", 0, {"b"}).ok());
  world.settle();
  const auto next = sent<ReplicationBatches>();
  ASSERT_EQ(next.size(), 1U);
  EXPECT_EQ(next.front().high_watermark, Offset(1));

  report_progress(0, {Offset(2), Offset(2)});
  EXPECT_TRUE(sent<ReplicationBatches>().empty());
  EXPECT_LE(world.replicas().next_deadline(), world.now + Duration::from_ms(5));
  world.pass(Duration::from_ms(5));
  const auto last = sent<ReplicationBatches>();
  ASSERT_EQ(last.size(), 1U);
  EXPECT_EQ(last.front().high_watermark, Offset(2));
  EXPECT_TRUE(last.front().batches.empty());
}

// So a follower that has confirmed a leadership check knows of all that was deleted before it.
TEST_F(ReplicationTrafficTest, sends_a_new_log_start_together_with_the_next_leadership_check) {
  world.create_topic("t", 1);
  world.assign("t", 0, {1, 2}, {1, 2});
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  follow(1);
  sent<ReplicationBatches>();
  report_progress(0, {Offset(1), Offset(1)});
  Replica& replica = world.ready("t");
  ASSERT_EQ(replica.high_watermark(), Offset(1));
  ASSERT_TRUE(replica.delete_records(Offset(1)).ok());
  const uint64_t leadership_check = replica.request_leadership_check();
  const auto messages_sent = sent<ReplicationBatches>();
  ASSERT_EQ(messages_sent.size(), 1U);
  EXPECT_EQ(messages_sent.front().leadership_check, leadership_check);
  EXPECT_EQ(messages_sent.front().log_start, Offset(1));
}

// The metadata leave the leader out of its ISR, and the follower reports records that do not exist.
TEST_F(ReplicationTrafficTest, keeps_the_high_watermark_within_the_log_whatever_others_report) {
  world.create_topic("t", 1, {{"min.insync.replicas", "1"}});
  world.assign("t", 0, {1, 2}, {2});
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  follow(1);
  report_progress(0, {Offset(9), Offset(9)});
  EXPECT_EQ(world.ready("t").high_watermark(), Offset(1));
}

// Another node may be broken, or of another version.
TEST_F(ReplicationTrafficTest, survives_offsets_that_cannot_be) {
  world.create_topic("t", 1);
  world.assign("t", 0, {1, 2}, {2}, 2);
  world.ready("t");
  const auto respond = [&](ReplicationResponse::Verdict verdict, Offset start) {
    world.pass(Duration::from_s(1));
    const auto messages_sent = sent<ReplicationRequest>();
    ASSERT_EQ(messages_sent.size(), 1U);
    const ReplicationResponse::Partition one{
        .stream = messages_sent.front().stream, .verdict = verdict, .epoch_end = {}, .log_start = start};
    world.replicas().receive(kOther, ReplicationResponse{.partitions = {one}});
    world.settle();
    if (verdict != ReplicationResponse::Verdict::accepted) return;
    BytesBuffer changed;
    append_be(changed, int64_t{-1});  // the base offset
    changed.append(batch_of({"a"}, {}, world.wall).view().from(8));
    const ReplicationBatches::Partition data{.stream = messages_sent.front().stream,
                                             .start = {},
                                             .batches = changed.freeze(),
                                             .high_watermark = {},
                                             .log_start = {}};
    world.replicas().receive(kOther, ReplicationBatches{.partitions = {data}});
    world.settle();
  };
  respond(ReplicationResponse::Verdict::needs_full_truncation, Offset(-5));
  respond(ReplicationResponse::Verdict::accepted, Offset(0));
  EXPECT_EQ(world.ready("t").log_end(), Offset(0));
  EXPECT_EQ(world.ready("t").state(), ReplicaState::following);
}

TEST_F(ReplicationTrafficTest, backs_off_while_the_leader_is_not_ready) {
  world.create_topic("t", 1);
  world.assign("t", 0, {1, 2}, {2}, 2);
  world.ready("t");
  size_t requests = 0;
  for (int step = 0; step < 1000; ++step) {
    world.pass(Duration::from_ms(10));
    for (const ReplicationRequest::Partition& one : sent<ReplicationRequest>()) {
      ++requests;
      const ReplicationResponse::Partition no{.stream = one.stream, .epoch_end = {}, .log_start = {}};
      world.replicas().receive(kOther, ReplicationResponse{.partitions = {no}});
    }
  }
  EXPECT_GE(requests, 10U);
  EXPECT_LE(requests, 20U);
}

// Its leader would send consumers here for records that are gone.
TEST_F(ReplicationTrafficTest, keeps_what_its_leader_keeps) {
  world.create_topic("t", 1, {{"retention.ms", "1000"}, {"segment.ms", "1000"}});
  for (int count = 0; count < 3; ++count) {
    ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
    world.settle();
    world.wall = world.wall + Duration::from_s(10);
  }
  world.assign("t", 0, {1, 2}, {1, 2}, 2);
  for (int minute = 0; minute < 20; ++minute) {
    world.pass(Duration::from_s(60));
    world.settle();
  }
  EXPECT_EQ(world.ready("t").log_start(), Offset(0));
  world.assign("t", 0, {1, 2}, {1}, 1);
  for (int minute = 0; minute < 20; ++minute) {
    world.pass(Duration::from_s(60));
    world.settle();
  }
  EXPECT_GT(world.ready("t").log_start(), Offset(0));
}

}  // namespace
}  // namespace ottla::replica_testing
