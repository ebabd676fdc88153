// flush.ms and flush.messages on a topic whose records are not synced before they are acknowledged.
#include <gtest/gtest.h>

#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

LogSettings unpersisted() {
  LogSettings settings;
  settings.persisted = false;
  return settings;
}

void pass(LogWorld& world, Duration time) {
  world.now = world.now + time;
  world.directory().tick(world.now, world.wall);
  world.directory().sync_due();
  world.run_jobs();
}

TEST(FlushSchedule, a_log_is_synced_when_flush_ms_has_passed) {
  LogSettings settings = unpersisted();
  settings.flush_interval = Duration::from_ms(200);
  LogWorld world(1, settings);
  Log& log = world.create();
  world.append(log, {"a"});
  pass(world, Duration());
  EXPECT_EQ(log.durability.synced_end(), Offset(0));
  EXPECT_LE(world.directory().next_deadline(), world.now + Duration::from_ms(200));
  pass(world, Duration::from_ms(199));
  EXPECT_EQ(log.durability.synced_end(), Offset(0));
  pass(world, Duration::from_ms(1));
  EXPECT_EQ(log.durability.synced_end(), Offset(1));
  // Nothing is unsynced, so nothing is due.
  pass(world, Duration::from_ms(200));
  EXPECT_GT(world.directory().next_deadline(), world.now + Duration::from_ms(200));
  world.append(log, {"b"});
  pass(world, Duration::from_ms(200));
  EXPECT_EQ(log.durability.synced_end(), Offset(2));
}

TEST(FlushSchedule, a_log_is_synced_after_flush_messages_records) {
  LogSettings settings = unpersisted();
  settings.flush_records = 3;
  LogWorld world(1, settings);
  Log& log = world.create();
  world.append(log, {"a", "b"});
  pass(world, Duration::from_ms(1));
  EXPECT_EQ(log.durability.synced_end(), Offset(0));
  world.append(log, {"c"});
  pass(world, Duration::from_ms(1));
  EXPECT_EQ(log.durability.synced_end(), Offset(3));
}

TEST(FlushSchedule, a_log_without_these_settings_waits_for_a_checkpoint) {
  LogWorld world(1, unpersisted());
  Log& log = world.create();
  world.append(log, {"a"});
  pass(world, Duration::from_s(30));
  EXPECT_EQ(log.durability.synced_end(), Offset(0));
  pass(world, Duration::from_s(31));
  EXPECT_EQ(log.durability.synced_end(), Offset(1));
}

}  // namespace
}  // namespace ottla::log_testing
