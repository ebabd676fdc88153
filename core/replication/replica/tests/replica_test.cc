// The leader of one partition: which appends it accepts, what readers see, and which requests it refuses.
#include "core/replication/replica/replica.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "core/replication/replica/tests/replica_testing.h"

namespace ottla {
namespace {

using replica_testing::ReplicaWorld;
using replica_testing::Values;

TEST(Replica, is_usable_as_soon_as_its_topic_is_created) {
  ReplicaWorld world(1);
  world.create_topic("t", 1);
  Replica* replica = world.find("t");
  ASSERT_NE(replica, nullptr);
  EXPECT_TRUE(replica->ready());
  EXPECT_EQ(replica->state(), ReplicaState::leading);
  EXPECT_EQ(replica->check_leader(kNoLeaderEpoch), ErrorCode::none);
  EXPECT_TRUE(world.append("t", 0, {"a"}).ok());
}

TEST(Replica, shows_readers_only_synced_records_of_a_persisted_topic) {
  ReplicaWorld world(2);
  world.create_topic("t", 1, {{"ottla.durability", "persisted"}});
  Replica& replica = *world.find("t");
  ASSERT_TRUE(world.append("t", 0, {"a", "b"}).ok());
  EXPECT_EQ(replica.log_end(), Offset(2));
  EXPECT_EQ(replica.high_watermark(), Offset(0));
  EXPECT_EQ(replica.readable_end(Isolation::log_end), Offset(2));
  world.settle();
  EXPECT_EQ(replica.high_watermark(), Offset(2));
  EXPECT_EQ(world.values("t"), (Values{{0, "a"}, {1, "b"}}));
}

TEST(Replica, shows_readers_unsynced_records_of_a_replicated_topic) {
  ReplicaWorld world(3);
  world.create_topic("t", 1, {{"ottla.durability", "replicated"}});
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  EXPECT_EQ(world.find("t")->high_watermark(), Offset(1));
}

TEST(Replica, syncs_a_replicated_topic_only_with_a_checkpoint) {
  ReplicaWorld world(21);
  world.create_topic("t", 1, {{"ottla.durability", "replicated"}});
  world.settle();  // the name of its directory is durable
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  EXPECT_EQ(world.find("t")->log().durability.synced_end(), Offset(0));
  world.pass(Duration::from_s(61));
  world.settle();
  EXPECT_EQ(world.find("t")->log().durability.synced_end(), Offset(1));
  ASSERT_TRUE(world.append("t", 0, {"b"}).ok());
  world.set("t", "ottla.durability", "persisted");
  EXPECT_EQ(world.find("t")->durable_end(), Offset(1));
  world.settle();
  EXPECT_EQ(world.find("t")->durable_end(), Offset(2));
  EXPECT_EQ(world.find("t")->high_watermark(), Offset(2));
}

TEST(Replica, persists_a_topic_with_flush_messages_1) {
  ReplicaWorld world(4);
  world.create_topic("t", 1, {{"ottla.durability", "replicated"}, {"flush.messages", "1"}});
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  EXPECT_EQ(world.find("t")->high_watermark(), Offset(0));
}

TEST(Replica, gives_one_notice_for_all_changes_of_a_turn) {
  ReplicaWorld world(6);
  world.create_topic("t", 2);
  const LogNumber first = world.find("t", 0)->number();
  const LogNumber second = world.find("t", 1)->number();
  world.settle();
  world.noticed.clear();
  ASSERT_TRUE(world.append("t", 1, {"a"}).ok());
  ASSERT_TRUE(world.append("t", 0, {"b"}).ok());
  ASSERT_TRUE(world.append("t", 1, {"c"}).ok());
  world.take_change_events();
  EXPECT_EQ(world.noticed, (std::vector<LogNumber>{second, first}));
  world.settle();
  EXPECT_EQ(std::count(world.noticed.begin(), world.noticed.end(), first), 2);  // the second notice is of the sync
  world.noticed.clear();
  world.settle();
  EXPECT_TRUE(world.noticed.empty());
}

TEST(Replica, refuses_old_and_future_leader_epochs) {
  ReplicaWorld world(7);
  world.create_topic("t", 1);
  world.next_epoch("t", 0);
  world.next_epoch("t", 0);
  const Replica& replica = *world.find("t");
  EXPECT_EQ(replica.leader_epoch(), LeaderEpoch(2));
  EXPECT_EQ(replica.check_leader(LeaderEpoch(1)), ErrorCode::fenced_leader_epoch);
  EXPECT_EQ(replica.check_leader(LeaderEpoch(2)), ErrorCode::none);
  EXPECT_EQ(replica.check_leader(LeaderEpoch(3)), ErrorCode::unknown_leader_epoch);
}

TEST(Replica, ignores_metadata_that_lower_its_leader_epoch) {
  ReplicaWorld world(7);
  world.create_topic("t", 1);
  const Replica& replica = *world.find("t");
  world.next_epoch("t", 0);
  world.add_partitions("t", 0, 1);  // states the partition again, in epoch 0
  EXPECT_EQ(replica.leader_epoch(), LeaderEpoch(1));
  EXPECT_EQ(world.lines.count_of("ignored a partition change with an older leader epoch"), 1U);
}

TEST(Replica, remembers_where_each_epoch_ended) {
  ReplicaWorld world(8);
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.next_epoch("t", 0);
  ASSERT_TRUE(world.append("t", 0, {"b", "c"}).ok());
  world.next_epoch("t", 0);
  const Log& log = world.find("t")->log();
  EXPECT_EQ(log.segments.epoch_end(LeaderEpoch(0)), (EpochEnd{LeaderEpoch(0), Offset(1)}));
  EXPECT_EQ(log.segments.epoch_end(LeaderEpoch(1)), (EpochEnd{LeaderEpoch(1), Offset(3)}));
  EXPECT_EQ(log.segments.epoch_end(LeaderEpoch(2)), (EpochEnd{LeaderEpoch(2), Offset(3)}));
}

TEST(Replica, refuses_appends_while_another_broker_leads) {
  ReplicaWorld world(9);
  world.create_topic("t", 1);
  const Replica& replica = *world.find("t");
  RecordList records;
  wire::PartitionChangeRecord changed;
  changed.partition_id = 0;
  changed.topic_id = replica.topic_id();
  changed.leader = 2;
  records.add(changed);
  world.change(records);
  EXPECT_EQ(replica.state(), ReplicaState::following);
  EXPECT_EQ(replica.check_leader(kNoLeaderEpoch), ErrorCode::not_leader_or_follower);
  EXPECT_EQ(world.append("t", 0, {"a"}).error(), LogError::not_ready);
}

TEST(Replica, needs_no_more_in_sync_replicas_than_the_partition_has) {
  ReplicaWorld world(10);
  world.create_topic("t", 1, {{"min.insync.replicas", "2"}});
  EXPECT_TRUE(world.find("t")->has_min_isr());  // the partition has one replica
  const std::vector<int32_t> two = {1, 2};
  const std::vector<Uuid> directories(2, kUnassignedDirectory);
  RecordList records;
  wire::PartitionChangeRecord changed;
  changed.partition_id = 0;
  changed.topic_id = world.find("t")->topic_id();
  changed.replicas = wire::Array<int32_t>(two);
  changed.directories = wire::Array<Uuid>(directories);
  records.add(changed);
  world.change(records);
  EXPECT_FALSE(world.find("t")->has_min_isr());
  // State machines are refused, as producers with acks=all are.
  ReplicatedLog& log = world.find("t")->replicated();
  const Bytes batch = replica_testing::batch_of({"a"}, {}, world.wall);
  EXPECT_EQ(log.append(world.find("t")->leader_epoch(), batch).error(), LogError::not_enough_replicas);
  EXPECT_EQ(log.log_end(), Offset(0));
}

TEST(Replica, holds_the_high_watermark_back_for_its_followers) {
  ReplicaWorld world(11);
  world.create_topic("t", 1);
  world.assign("t", 0, {1, 2}, {1, 2});
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  EXPECT_EQ(world.find("t")->durable_end(), Offset(1));
  EXPECT_EQ(world.find("t")->high_watermark(), Offset(0));
}

// Another node is down when this one restarts, and two are needed.
TEST(Replica, shows_after_a_restart_what_could_be_read_before) {
  ReplicaWorld world(12);
  world.create_topic("t", 1, {{"min.insync.replicas", "1"}});
  world.assign("t", 0, {1, 2}, {1});
  ASSERT_TRUE(world.append("t", 0, {"a", "b", "c"}).ok());
  world.settle();
  ASSERT_EQ(world.ready("t").high_watermark(), Offset(3));
  world.set("t", "min.insync.replicas", "2");
  ASSERT_TRUE(world.append("t", 0, {"d"}).ok());
  world.settle();
  world.restart();
  EXPECT_EQ(world.ready("t").log_end(), Offset(4));
  EXPECT_EQ(world.ready("t").high_watermark(), Offset(3));
}

TEST(Replica, deletes_records_up_to_the_high_watermark) {
  ReplicaWorld world(12);
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"a", "b", "c"}).ok());
  Replica& replica = *world.find("t");
  EXPECT_EQ(replica.delete_records(Offset(1)).error(), LogError::offset_out_of_range);  // not synced yet
  world.settle();
  EXPECT_EQ(replica.delete_records(Offset(4)).error(), LogError::offset_out_of_range);
  EXPECT_EQ(replica.delete_records(Offset(-2)).error(), LogError::offset_out_of_range);
  ASSERT_TRUE(replica.delete_records(Offset(2)).ok());
  ASSERT_TRUE(replica.delete_records(Offset(1)).ok());
  EXPECT_EQ(replica.log_start(), Offset(2));
  EXPECT_EQ(world.values("t"), (Values{{2, "c"}}));
  ASSERT_TRUE(replica.delete_records(Offset(-1)).ok());
  EXPECT_EQ(replica.log_start(), Offset(3));
}

TEST(Replica, remembers_deleted_records_after_a_crash_a_second_later) {
  ReplicaWorld world(13);
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"a", "b", "c"}).ok());
  world.settle();
  ASSERT_TRUE(world.find("t")->delete_records(Offset(2)).ok());
  EXPECT_LE(world.replicas().next_deadline(), world.now);
  world.pass(Duration::from_ms(10));
  EXPECT_LE(world.replicas().next_deadline(), world.now + Duration::from_s(1));
  world.pass(Duration::from_s(1));
  world.settle();
  world.crash();
  EXPECT_EQ(world.ready("t").log_start(), Offset(2));
}

TEST(Replica, hides_an_open_transaction_from_committed_readers) {
  ReplicaWorld world(14);
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  ASSERT_TRUE(
      world
          .append("t", 0, {"b"},
                  {.id = ProducerId(7), .epoch = ProducerEpoch(0), .sequence = Sequence(0), .transactional = true})
          .ok());
  world.settle();
  const Replica& replica = *world.find("t");
  EXPECT_EQ(replica.readable_end(Isolation::uncommitted), Offset(2));
  EXPECT_EQ(replica.readable_end(Isolation::committed), Offset(1));
}

TEST(Replica, recognizes_a_repeated_batch_after_a_restart) {
  ReplicaWorld world(15);
  world.create_topic("t", 1);
  const log_testing::ProducerFields producer_fields{
      .id = ProducerId(7), .epoch = ProducerEpoch(0), .sequence = Sequence(0)};
  ASSERT_TRUE(world.append("t", 0, {"a", "b"}, producer_fields).ok());
  world.restart();
  const auto again = world.append("t", 0, {"a", "b"}, producer_fields);
  ASSERT_TRUE(again.ok());
  EXPECT_TRUE(again->duplicate);
  EXPECT_EQ(again->first_offset, Offset(0));
  EXPECT_EQ(world.values("t").size(), 2U);
}

TEST(Replica, serves_reads_and_refuses_appends_while_the_disk_is_full) {
  ReplicaWorld world(16);
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  world.disk().set_capacity(0);
  for (int i = 0; i < 3; ++i) {
    const auto refused = world.append("t", 0, {std::string(5000, 'x')});
    ASSERT_FALSE(refused.ok());
    EXPECT_EQ(refused.error(), LogError::no_space);
    EXPECT_EQ(error_code(refused.error()), ErrorCode::kafka_storage_error);
    world.settle();
    EXPECT_EQ(world.values("t"), (Values{{0, "a"}}));
  }
  world.disk().set_capacity(int64_t{1} << 40);
  const auto taken = world.append("t", 0, {"b"});
  ASSERT_TRUE(taken.ok());
  EXPECT_EQ(taken->first_offset, Offset(1));
  world.settle();
  world.crash();
  EXPECT_EQ(world.values("t"), (Values{{0, "a"}, {1, "b"}}));
}

TEST(Replica, returns_a_storage_error_when_its_log_is_damaged) {
  ReplicaWorld world(17);
  world.create_topic("t", 1);
  world.create_topic("u", 1);
  for (const char* topic : {"t", "u"}) ASSERT_TRUE(world.append(topic, 0, {"a", "b", "c"}).ok());
  world.restart();
  ASSERT_TRUE(world.disk().flip_bit("t-0/00000000000000000000.log", 70, 3));
  world.disk().drop_cache();
  Replica& damaged = world.ready("t");
  (void)world.values(damaged);
  EXPECT_EQ(damaged.state(), ReplicaState::failed);
  EXPECT_EQ(damaged.check_leader(kNoLeaderEpoch), ErrorCode::kafka_storage_error);
  EXPECT_FALSE(damaged.failure_reason().empty());
  EXPECT_EQ(world.values("u").size(), 3U);
}

TEST(Replica, fails_when_the_metadata_is_older_than_its_log) {
  ReplicaWorld world(18);
  world.create_topic("t", 1);
  const ImagePtr old = world.image;
  world.next_epoch("t", 0);
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  world.image = old;
  world.restart();
  Replica& replica = world.ready("t");
  EXPECT_EQ(replica.state(), ReplicaState::failed);
  EXPECT_EQ(replica.failure_reason(), "the log has leader epoch 1, but the metadata is at epoch 0");
  EXPECT_FALSE(world.append("t", 0, {"b"}).ok());
}

}  // namespace
}  // namespace ottla
