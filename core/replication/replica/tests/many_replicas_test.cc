// A change of thousands of partitions takes many short turns, and no request sees a replica that lags the image.
#include <gtest/gtest.h>

#include "core/replication/replica/tests/replica_testing.h"

namespace ottla::replica_testing {
namespace {

constexpr int32_t kManyReplicas = 400;
constexpr int64_t kShortTurn = 200;

struct ShortTurnsWorld : ReplicaWorld {
  ShortTurnsWorld() : ReplicaWorld(1, {.turn_work_max = kShortTurn}) {}

  // Returns the most work of one turn.
  int64_t run_turns() {
    int64_t most = replicas().turn_work();
    do {
      pass(Duration());
      step();
      most = std::max(most, replicas().turn_work());
    } while (jobs.count() > 0 || replicas().next_deadline() <= now);
    return most;
  }
  size_t directories_named(std::string_view suffix) {
    return std::ranges::count_if(disk().list("").value(),
                                 [&](const DirectoryEntry& entry) { return entry.name.ends_with(suffix); });
  }
};

TEST(ManyReplicas, are_created_loaded_and_deleted_in_short_turns) {
  ShortTurnsWorld world;
  world.create_topic("t", kManyReplicas);
  EXPECT_LE(world.directory().partition_count(), 3U);
  EXPECT_LE(world.run_turns(), 5 * kShortTurn);
  EXPECT_EQ(world.directory().partition_count(), size_t{kManyReplicas});
  world.kill();
  EXPECT_LE(world.run_turns(), 5 * kShortTurn);
  world.delete_topic("t");
  EXPECT_GT(world.directory().partition_count(), size_t{kManyReplicas - 10});
  EXPECT_LE(world.run_turns(), 5 * kShortTurn);
  EXPECT_EQ(world.directory().partition_count(), 0U);
  EXPECT_EQ(world.directories_named("-delete") + world.directories_named("-stray"), 0U);
}

TEST(ManyReplicas, catch_up_with_the_image_when_a_request_needs_them) {
  ShortTurnsWorld world;
  world.create_topic("t", kManyReplicas, {{"ottla.durability", "replicated"}});
  const int32_t last = kManyReplicas - 1;
  ASSERT_TRUE(world.append("t", last, {"a"}).ok());  // long before its turn
  world.run_turns();

  world.set("t", "ottla.durability", "persisted");
  ASSERT_TRUE(world.replicas().applier().is_applying());
  EXPECT_TRUE(world.find("t", last)->log().settings().persisted) << "served with old settings";
  world.assign("t", last, {1, 2}, {1, 2}, 2);
  ASSERT_TRUE(world.replicas().applier().is_applying());
  EXPECT_FALSE(world.find("t", last)->is_leader()) << "leads in an old epoch";

  const ImagePtr before = world.image;
  world.delete_topic("t");
  ASSERT_NE(world.directory().find({"t", PartitionIndex(last)}), nullptr);
  EXPECT_EQ(world.replicas().find(*before->find_topic("t"), PartitionIndex(last)), nullptr);
}

TEST(ManyReplicas, of_a_deleted_topic_are_no_strays_after_a_stop) {
  ShortTurnsWorld world;
  world.create_topic("t", kManyReplicas);
  world.run_turns();
  world.delete_topic("t");
  world.replicas().stop();
  world.run_turns();
  ASSERT_TRUE(world.replicas().stopped());
  world.kill();
  world.run_turns();
  EXPECT_EQ(world.directories_named("-delete") + world.directories_named("-stray"), 0U);
}

TEST(ManyReplicas, take_a_new_log_start_while_the_start_still_sets_strays_aside) {
  ShortTurnsWorld world;
  world.create_topic("a", 1);
  world.create_topic("stray", kManyReplicas);
  world.run_turns();
  ASSERT_TRUE(world.append("a", 0, {"x", "y"}).ok());
  world.run_turns();
  world.end_process();
  world.delete_topic("stray");
  ASSERT_TRUE(world.start());
  ASSERT_TRUE(world.ready("a").delete_records(Offset(1)).ok());
  ASSERT_TRUE(world.replicas().applier().is_applying());
  world.run_turns();
  world.pass(Duration::from_s(2));
  world.run_turns();
  world.crash();
  EXPECT_EQ(world.ready("a").log_start(), Offset(1));
}

TEST(ManyReplicas, of_a_deleted_topic_do_not_reach_a_new_one_of_its_name) {
  ShortTurnsWorld world;
  world.create_topic("t", kManyReplicas);
  world.run_turns();
  ASSERT_TRUE(world.append("t", kManyReplicas - 1, {"old"}).ok());
  world.run_turns();
  // The deletion comes while the start has yet to compare its logs with the first image.
  world.kill();
  world.delete_topic("t");
  world.create_topic("t", kManyReplicas);
  world.run_turns();
  EXPECT_EQ(world.values("t", kManyReplicas - 1), Values{});
  EXPECT_EQ(world.directories_named("-delete") + world.directories_named("-stray"), 0U);
}

}  // namespace
}  // namespace ottla::replica_testing
