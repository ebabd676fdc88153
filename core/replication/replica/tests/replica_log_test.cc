// A replica as the log of a state machine: when its observer is called, and how it reads.
#include "core/replication/replica/replica_log.h"

#include <gtest/gtest.h>

#include "core/replication/replica/tests/replica_testing.h"

namespace ottla {
namespace {

using replica_testing::ReplicaWorld;

// Writes down each call that an observer gets.
class Listener final : public ReplicatedLog::Observer {
 public:
  void committed(Offset end) override { calls.push_back("committed " + std::to_string(end.value())); }
  void leadership_gained(LeaderEpoch epoch, Offset start) override {
    calls.push_back("leads " + std::to_string(epoch.value()) + " from " + std::to_string(start.value()));
  }
  void leadership_lost(LeaderEpoch epoch) override { calls.push_back("lost " + std::to_string(epoch.value())); }
  void truncated(Offset) override { calls.emplace_back("truncated"); }
  void snapshot_needed(Offset) override { calls.emplace_back("snapshot"); }
  void readable(Offset offset) override { calls.push_back("readable " + std::to_string(offset.value())); }
  void failed(LogError) override { calls.emplace_back("failed"); }
  std::vector<std::string> calls;
};

TEST(ReplicaLog, lets_its_observer_load_again_if_tombstones_ahead_of_it_were_removed) {
  ReplicaWorld world(1);
  world.create_topic("t", 1);
  for (const char* value : {"a", "b", "c"}) ASSERT_TRUE(world.append("t", 0, {value}).ok());
  world.settle();
  Listener listener;
  ReplicatedLog& log = world.find("t")->replicated();
  log.observe(&listener);
  world.take_change_events();
  listener.calls.clear();
  ASSERT_TRUE(log.read(Offset(0), 1).value().has_value());
  world.find("t")->log().compaction.tombstones_removed_below(Offset(2));
  EXPECT_FALSE(log.read(Offset(1), 1).value().has_value());
  world.take_change_events();
  EXPECT_EQ(listener.calls, (std::vector<std::string>{"leads 0 from 3"}));
  EXPECT_TRUE(log.read(Offset(0), 1).value().has_value());
  log.observe(nullptr);
}

TEST(ReplicaLog, calls_its_observer_only_from_take_notices) {
  ReplicaWorld world(19);
  world.create_topic("t", 1);
  Listener listener;
  ReplicatedLog& log = world.find("t")->replicated();
  log.observe(&listener);
  EXPECT_TRUE(listener.calls.empty());
  world.take_change_events();
  EXPECT_EQ(listener.calls, (std::vector<std::string>{"leads 0 from 0"}));
  listener.calls.clear();
  const auto appended = log.append(LeaderEpoch(0), replica_testing::batch_of({"a", "b"}, {}, world.wall));
  ASSERT_TRUE(appended.ok());
  EXPECT_EQ(appended->last_offset, Offset(1));
  EXPECT_EQ(log.append(LeaderEpoch(1), replica_testing::batch_of({"c"}, {}, world.wall)).error(),
            LogError::epoch_too_old);
  EXPECT_TRUE(listener.calls.empty());
  world.settle();
  EXPECT_EQ(listener.calls, (std::vector<std::string>{"committed 2"}));
  listener.calls.clear();
  world.next_epoch("t", 0);
  world.take_change_events();
  EXPECT_EQ(listener.calls, (std::vector<std::string>{"lost 0", "leads 1 from 2"}));
  log.observe(nullptr);
}

// A state machine that was notified of a lost leadership would wait for a new epoch, and none would come.
TEST(ReplicaLog, keeps_its_leadership_while_the_log_is_rewritten_after_a_failed_sync) {
  ReplicaWorld world(21);
  world.create_topic("t", 1);
  Listener listener;
  Replica& replica = world.ready("t");
  ReplicatedLog& log = replica.replicated();
  log.observe(&listener);
  world.take_change_events();
  const auto append = [&] { return log.append(LeaderEpoch(0), replica_testing::batch_of({"a"}, {}, world.wall)); };
  world.disk().faults().add({.operation = IoOperation::sync, .path_contains = ".log"});
  ASSERT_TRUE(append().ok());
  replica.log().durability.request_flush();
  while (replica.state() == ReplicaState::leading) ASSERT_TRUE(world.step());
  ASSERT_EQ(replica.state(), ReplicaState::loading);
  EXPECT_EQ(append().error(), LogError::not_ready);
  world.settle();
  ASSERT_TRUE(append().ok());
  world.settle();
  EXPECT_EQ(listener.calls, (std::vector<std::string>{"leads 0 from 0", "committed 1", "committed 2"}));
  log.observe(nullptr);
}

// A coordinator that is loading would take an error for the end of the log.
TEST(ReplicaLog, repeats_a_read_that_came_while_the_log_was_rewritten) {
  ReplicaWorld world(22);
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"a"}).ok());
  world.settle();
  Listener listener;
  Replica& replica = world.ready("t");
  ReplicatedLog& log = replica.replicated();
  log.observe(&listener);
  world.take_change_events();
  world.disk().faults().add({.operation = IoOperation::sync, .path_contains = ".log"});
  ASSERT_TRUE(world.append("t", 0, {"b"}).ok());
  replica.log().durability.request_flush();
  while (replica.state() == ReplicaState::leading) ASSERT_TRUE(world.step());
  EXPECT_EQ(std::exchange(listener.calls, {}).back(), "committed 2") << "by the journal's copy";
  const auto later = log.read(Offset(0), 1000);
  ASSERT_TRUE(later.ok());
  EXPECT_FALSE(later->has_value());
  world.settle();
  EXPECT_EQ(listener.calls, std::vector<std::string>{"readable 0"});
  const auto records = log.read(Offset(0), 1000);
  EXPECT_TRUE(records.ok() && records->has_value());
  log.observe(nullptr);
}

TEST(ReplicaLog, reads_from_the_disk_by_a_cold_read) {
  ReplicaWorld world(20);
  world.create_topic("t", 1);
  ASSERT_TRUE(world.append("t", 0, {"a", "b"}).ok());
  world.restart();
  world.disk().drop_cache();
  Replica& replica = world.ready("t");
  Listener listener;
  ReplicatedLog& log = replica.replicated();
  log.observe(&listener);
  world.take_change_events();
  const auto nothing = log.read(Offset(0), 1000);
  ASSERT_TRUE(nothing.ok());
  EXPECT_FALSE(nothing->has_value());
  world.settle();
  EXPECT_EQ(listener.calls.back(), "readable 0");
  const auto records = log.read(Offset(0), 1000);
  ASSERT_TRUE(records.ok() && records->has_value());
  EXPECT_EQ(BatchView::only((*records)->batches)->record_count(), 2);
  const auto end = log.read(Offset(2), 1000);
  ASSERT_TRUE(end.ok() && end->has_value());
  EXPECT_TRUE((*end)->batches.empty());
  log.observe(nullptr);
}

}  // namespace
}  // namespace ottla
