// A follower's log and what its leader sends.
#include "core/replication/replica/partition_follower.h"

#include <gtest/gtest.h>

#include "core/replication/replica/tests/replica_testing.h"

namespace ottla {
namespace {

using replica_testing::ReplicaWorld;

// This broker led in epoch 5 and wrote nothing. The next leader has a batch of epoch 0 that this one lacks.
TEST(PartitionFollower, forgets_an_epoch_in_which_it_wrote_nothing) {
  ReplicaWorld world(1);
  world.create_topic("t", 2);
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  ASSERT_TRUE(world.append("t", 0, {"b"}).ok());
  ASSERT_TRUE(world.append("t", 1, {"a"}).ok());
  const Log& leader = world.ready("t", 0).log();
  Log& log = world.ready("t", 1).log();
  ASSERT_TRUE(log.segments.begin_epoch(LeaderEpoch(5)).ok());

  PartitionFollower following(BrokerId(2), LeaderEpoch(6), TopicId(), PartitionIndex(1));
  const auto request = following.take_request(log, StreamNumber(1), 0, world.now);
  ASSERT_TRUE(request.has_value());
  EXPECT_EQ(request->last_epoch, LeaderEpoch(0));
  following.on_response({.stream = request->stream,
                         .verdict = ReplicationResponse::Verdict::accepted,
                         .epoch_end = leader.segments.epoch_end(LeaderEpoch(0)),
                         .log_start = Offset(0)},
                        log, world.now);
  RecordsReader reader;
  const auto read = reader.read(world.ready("t", 0).log(), Offset(1), Offset(2), 1000);
  ASSERT_TRUE(read.ok() && read->has_value());
  const ReplicationBatches::Partition data{.stream = request->stream,
                                           .start = Offset(1),
                                           .batches = (*read)->batches,
                                           .high_watermark = Offset(1),
                                           .log_start = Offset(0)};
  EXPECT_TRUE(following.on_batches(data, log, world.wall, world.now));
  EXPECT_EQ(log.log_end(), Offset(2));
  EXPECT_EQ(following.take_progress(log)->ends.log_end, Offset(2));
  EXPECT_FALSE(following.take_progress(log).has_value());  // nothing has changed
}

TEST(PartitionFollower, opens_its_stream_although_each_response_takes_longer_than_its_timeout) {
  ReplicaWorld world(1);
  world.create_topic("t", 1);
  Log& log = world.ready("t", 0).log();
  PartitionFollower following(BrokerId(2), LeaderEpoch(6), TopicId(), PartitionIndex(0));
  std::map<Instant, ReplicationResponse::Partition> responses;
  uint64_t request_count = 0;
  for (Instant now = world.now; now < world.now + Duration::from_s(60); now = now + Duration::from_ms(100)) {
    if (const auto response = responses.extract(now)) following.on_response(response.mapped(), log, now);
    if (const auto request = following.take_request(log, StreamNumber(request_count + 1), 0, now)) {
      ++request_count;
      responses[now + Duration::from_ms(3500)] = {.stream = request->stream,
                                                  .verdict = ReplicationResponse::Verdict::accepted,
                                                  .epoch_end = {},
                                                  .log_start = Offset(0)};
    }
  }
  EXPECT_EQ(following.next_deadline(), Instant::never()) << "the stream is not open";
  EXPECT_EQ(request_count, 4U);
}

}  // namespace
}  // namespace ottla
