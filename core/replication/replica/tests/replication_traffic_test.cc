// A broker with replicas of partitions that another one has too. The test plays the other one.
#include "core/replication/replica/replication_traffic.h"

#include <gtest/gtest.h>

#include "core/foundation/model/limits/replicas.h"
#include "core/foundation/model/limits/units.h"
#include "core/replication/replica/tests/replica_testing.h"
#include "core/storage/log/files/framed_file.h"

namespace ottla::replica_testing {
namespace {

constexpr BrokerId kOther{2};

class ReplicationTrafficTest : public testing::Test {
 protected:
  explicit ReplicationTrafficTest(const ReplicaWorld::Options& options = {}) : world(1, options) {}

  // A topic whose partitions this broker leads, and the other one follows.
  void create_followed(int32_t partitions, const std::vector<int32_t>& isr, const Configs& configs = {}) {
    world.create_topic("t", partitions, configs);
    for (int32_t index = 0; index < partitions; ++index) world.assign("t", index, {1, 2}, isr);
    world.settle();
    follow(partitions);
    turn();
  }
  [[nodiscard]] uint64_t bytes_read() { return world.disk().counters().bytes_read; }

  // The messages that this broker sends in a turn.
  std::vector<ReplicationMessage> turn() {
    world.take_change_events();
    std::vector<ReplicationEnvelope> sent;
    world.replicas().drain_messages(sent);
    std::vector<ReplicationMessage> messages;
    for (ReplicationEnvelope& envelope : sent) messages.push_back(std::move(envelope.message));
    return messages;
  }
  // Those of one kind.
  template <class Message>
  std::vector<typename Message::Partition> sent() {
    std::vector<typename Message::Partition> all;
    for (const ReplicationMessage& message : turn()) {
      const auto* typed = std::get_if<Message>(&message);
      if (typed != nullptr) all.insert(all.end(), typed->partitions.begin(), typed->partitions.end());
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

  ReplicaWorld world;
};

TEST_F(ReplicationTrafficTest, reports_how_long_commits_have_waited_for_a_follower_without_a_stream) {
  create_followed(1, {1, 2});
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  world.pass(Duration::from_s(2));
  const auto stats = [&] { return world.replicas().replication_stats().followers.at(kOther); };
  EXPECT_GE(stats().lag_time, Duration::from_s(2));
  EXPECT_EQ(stats().streamless_lag_time, Duration());
  world.replicas().peer_closed(kOther);
  EXPECT_EQ(stats().streamless_lag_time, stats().lag_time);
}

// The leader's timer is set for the end of the extra time, and its producers send nothing more while they wait.
TEST_F(ReplicationTrafficTest, a_follower_with_extra_time_leaves_the_isr_when_its_link_closes) {
  create_followed(1, {1, 2}, {{"ottla.durability", "replicated"}});
  ASSERT_TRUE(world.append("t", 0, {std::string(512 * limits::kKiB, 'a')}).ok());
  world.settle();
  ASSERT_FALSE(sent<ReplicationBatches>().empty());
  world.pass(Duration::from_s(4));
  turn();
  ASSERT_TRUE(world.replicas().take_alter_isr_requests().empty());

  world.replicas().peer_closed(kOther);
  turn();
  world.pass(Duration::from_s(3));
  const std::vector<AlterIsrRequest> requests = world.replicas().take_alter_isr_requests();
  ASSERT_EQ(requests.size(), 1U);
  EXPECT_EQ(requests[0].members.size(), 1U);
}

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
  world.directory().sync_files();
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
TEST_F(ReplicationTrafficTest, commits_without_another_write_when_the_controller_refuses_a_follower) {
  world.create_topic("t", 1, {{"ottla.durability", "replicated"}});
  world.assign("t", 0, {1, 2}, {1});
  const Replica& replica = world.ready("t");
  follow(1);
  sent<ReplicationResponse>();
  report_progress(0, {Offset(0), Offset(0)});
  const std::vector<AlterIsrRequest> requests = world.replicas().take_alter_isr_requests();
  ASSERT_EQ(requests.size(), 1U);
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  EXPECT_EQ(replica.high_watermark(), Offset(0)) << "the controller may have added the follower";
  world.replicas().on_alter_isr_result(requests.front(), AlterIsrResult::refused);
  EXPECT_EQ(replica.high_watermark(), Offset(1));
}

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
    const ReplicationResponse::Partition response{
        .stream = messages_sent.front().stream, .verdict = verdict, .epoch_end = {}, .log_start = start};
    world.replicas().receive(kOther, ReplicationResponse{.partitions = {response}});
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
    for (const ReplicationRequest::Partition& request : sent<ReplicationRequest>()) {
      ++requests;
      const ReplicationResponse::Partition no{.stream = request.stream, .epoch_end = {}, .log_start = {}};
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

TEST_F(ReplicationTrafficTest, sends_new_batches_from_memory_as_they_are_in_the_log) {
  create_followed(1, {1, 2});
  for (const char* value : {"a", "b", "c"}) ASSERT_TRUE(world.append("t", 0, {value}).ok());
  const uint64_t before = bytes_read();
  const auto chunks = sent<ReplicationBatches>();
  EXPECT_EQ(bytes_read(), before);
  ASSERT_EQ(chunks.size(), 1U);
  const auto stored = RecordsReader().read(world.ready("t").log(), Offset(0), Offset(3), 1 << 20);
  ASSERT_TRUE(stored.ok() && stored->has_value());
  EXPECT_TRUE(chunks.front().batches.view() == (*stored)->batches.view());
}

TEST_F(ReplicationTrafficTest, reads_what_exceeds_the_tails_from_the_log_and_frees_what_is_sent) {
  create_followed(1, {1, 2});
  const std::string big(1'000'000, 'x');
  const auto count = static_cast<int64_t>(limits::kLeaderTailsSizeMax / big.size()) + 2;
  for (int64_t i = 0; i < count; ++i) ASSERT_TRUE(world.append("t", 0, {big}).ok());
  const uint64_t before = bytes_read();
  ReplicationProgress progress;
  Offset end;
  for (int round = 0; round < 100 && end < Offset(count); ++round) {
    world.pass({});
    for (const auto& chunk : sent<ReplicationBatches>()) {
      ASSERT_EQ(BatchView::only(chunk.batches)->base_offset(), end);
      end = end + 1;
      progress.received[0] += chunk.batches.size();
    }
    world.replicas().receive(kOther, progress);
  }
  EXPECT_EQ(end, Offset(count));
  EXPECT_EQ((bytes_read() - before) / big.size(), 2U);

  const uint64_t after = bytes_read();
  world.pass({});
  ASSERT_TRUE(world.append("t", 0, {big}).ok());
  EXPECT_EQ(sent<ReplicationBatches>().size(), 1U);
  EXPECT_EQ(bytes_read(), after);
}

TEST(LeaderTail, serves_whole_batches_from_any_of_its_batches_and_never_across_a_gap) {
  LeaderTail::Memory tails;
  const LeaderAppend two{.batch = batch_of({"a", "b"}, {}, Timestamp::from_ms(1)), .epoch = LeaderEpoch(1)};
  const size_t size = two.batch.size();
  const auto at = [](int64_t first) { return AppendedBatch{Offset(first), Offset(first + 1)}; };
  {
    LeaderTail tail(tails);
    tail.add(std::vector{two, two, two}, std::vector{at(0), at(2), at(4)});
    tail.add(std::vector{two}, std::vector{at(6)});
    tail.add(std::vector{two}, std::vector{at(10)});
    const auto end_from = [&](int64_t start, size_t size_max) -> int64_t {
      const auto found = tail.read(Offset(start), size_max);
      if (!found.has_value()) return -1;
      EXPECT_EQ(BatchView::first_of(found->bytes)->base_offset(), Offset(start));
      EXPECT_EQ(found->bytes.size(), static_cast<size_t>(found->end - Offset(start)) / 2 * size);
      return found->end.value();
    };
    EXPECT_EQ(end_from(0, 1), 2);
    EXPECT_EQ(end_from(0, 2 * size), 4);
    EXPECT_EQ(end_from(2, 100 * size), 8);
    EXPECT_EQ(end_from(1, 100 * size), -1);
    EXPECT_EQ(end_from(8, 100 * size), -1);
    EXPECT_EQ(end_from(12, 100 * size), -1);
    tail.drop_below(Offset(7));
    EXPECT_EQ(end_from(4, size), -1);
    EXPECT_EQ(end_from(6, size), 8);
  }
  EXPECT_EQ(tails.size, 0U);
}

TEST_F(ReplicationTrafficTest, limits_the_rate_for_catching_up_but_not_for_the_isr) {
  ASSERT_TRUE(
      world.node.set("ottla.replication.catch.up.bytes.per.second", "400000", ConfigSource::static_broker).ok());
  world.create_topic("t", 2);
  world.assign("t", 0, {1, 2}, {1});
  world.assign("t", 1, {1, 2}, {1, 2});
  world.settle();
  const std::string big(200'000, 'x');
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(world.append("t", 0, {big}).ok());
  follow(2);
  world.settle();
  uint64_t received = 0;
  const auto receive = [&] {
    const auto messages = sent<ReplicationBatches>();
    for (const ReplicationBatches::Partition& message : messages) received += message.batches.size();
    world.replicas().receive(kOther, ReplicationProgress{.partitions = {}, .received = {0, received}});
    return messages.size();
  };
  size_t count = receive();
  ASSERT_TRUE(world.append("t", 1, {"a"}).ok());
  EXPECT_EQ(sent<ReplicationBatches>().size(), 1U);
  EXPECT_LE(world.replicas().next_deadline(), world.now + Duration::from_ms(501));
  for (int step = 0; step < 22; ++step) {
    world.pass(Duration::from_ms(100));
    count += receive();
  }
  EXPECT_EQ(count, 5U);  // one at once, and two in each second
  // What producers add meanwhile comes on top. Otherwise a follower of a busy partition would never catch up.
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(world.append("t", 0, {big}).ok());
  for (int step = 0; step < 10; ++step) {
    world.pass(Duration::from_ms(100));
    count += receive();
  }
  EXPECT_EQ(count, 5U + 2U + 3U);
}

TEST_F(ReplicationTrafficTest, a_raised_throttle_shortens_the_pause_in_proportion) {
  constexpr std::string_view kRate = "leader.replication.throttled.rate";
  ASSERT_TRUE(world.node.set(kRate, "1", ConfigSource::dynamic_broker).ok());
  world.create_topic("t", 1);
  world.assign("t", 0, {1, 2}, {1});
  world.settle();
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(world.append("t", 0, {std::string(200'000, 'x')}).ok());
  follow(1);
  world.settle();
  ASSERT_EQ(sent<ReplicationBatches>().size(), 1U);
  ASSERT_TRUE(world.node.set(kRate, "400000", ConfigSource::dynamic_broker).ok());
  const auto count_within = [&](int steps) {
    size_t count = sent<ReplicationBatches>().size();
    for (int step = 0; step < steps; ++step) {
      world.pass(Duration::from_ms(100));
      count += sent<ReplicationBatches>().size();
    }
    return count;
  };
  EXPECT_EQ(count_within(4), 0U) << "the first batch takes half a second at the new rate";
  EXPECT_EQ(count_within(3), 1U);
}

TEST_F(ReplicationTrafficTest, splits_messages_with_many_partitions) {
  world.create_topic("t", 1);
  ReplicationRequest request;
  request.partitions.resize(limits::kReplicationPartitionsMax + 1);
  world.replicas().receive(kOther, request);
  const auto messages = turn();
  ASSERT_EQ(messages.size(), 2U);
  EXPECT_EQ(std::get<ReplicationResponse>(messages[0]).partitions.size(), limits::kReplicationPartitionsMax);
  EXPECT_EQ(std::get<ReplicationResponse>(messages[1]).partitions.size(), 1U);
}

class ShortTurns : public ReplicationTrafficTest {
 protected:
  static constexpr int32_t kPartitions = 100;
  static constexpr size_t kPartitionsInTurnMax = 10;
  ShortTurns() : ReplicationTrafficTest({.turn_work_max = 20}) {
    world.create_topic("t", kPartitions);
    for (int turns = 0; turns < kPartitions; ++turns) next_turn();
  }
  void next_turn() {
    world.pass({});
    world.settle();
  }
  // The number of partitions in messages of this kind, until no turn is due any more.
  template <class Message>
  size_t count_until_idle() {
    size_t count = 0;
    for (int turns = 0; turns < 10 * kPartitions; ++turns) {
      auto in_turn = sent<Message>();
      EXPECT_LE(in_turn.size(), kPartitionsInTurnMax);
      if constexpr (std::is_same_v<Message, ReplicationBatches>) {
        std::erase_if(in_turn, [](const auto& chunk) { return chunk.batches.empty(); });  // only a high watermark
      }
      count += in_turn.size();
      if (world.replicas().next_deadline() > world.now) return count;
      next_turn();
    }
    ADD_FAILURE() << "does not become idle";
    return count;
  }
};

TEST_F(ShortTurns, respond_to_a_follower_that_reconnects_and_send_its_batches) {
  for (int32_t index = 0; index < kPartitions; ++index) {
    world.assign("t", index, {1, 2}, {1});
    next_turn();
  }
  follow(kPartitions);
  EXPECT_EQ(count_until_idle<ReplicationResponse>(), size_t{kPartitions});
  for (int32_t index = 0; index < kPartitions; ++index) ASSERT_TRUE(world.append("t", index, {"a"}).ok());
  EXPECT_EQ(count_until_idle<ReplicationBatches>(), size_t{kPartitions});
}

TEST_F(ShortTurns, send_the_requests_to_a_new_leader) {
  for (int32_t index = 0; index < kPartitions; ++index) world.assign("t", index, {1, 2}, {1, 2}, 2);
  EXPECT_EQ(count_until_idle<ReplicationRequest>(), size_t{kPartitions});
}

// The follower's next connection would get responses and batches for streams that it has given up.
TEST_F(ShortTurns, drop_the_messages_of_a_closed_connection) {
  follow(kPartitions);
  world.replicas().peer_closed(kOther);
  EXPECT_EQ(count_until_idle<ReplicationResponse>(), 0U);
}

}  // namespace
}  // namespace ottla::replica_testing
