// Tiered partitions whose disks are damaged or restored. The seeds have neither damage that no replica can mend, nor a
// metadata log that goes back.
#include "core/protocol/wire/messages/1008_take_over_remote_topic.h"
#include "core/sim/world/tests/repair_testing.h"

namespace ottla::sim {
namespace {

class TieredRepair : public Repair {
 protected:
  void begin_tiered(size_t node_count, const std::string& local_retention_bytes = "-2") {
    begin(1, {.node_count = node_count,
              .factor = static_cast<int16_t>(node_count),
              .settings = {{"ottla.default.durability", "persisted"},
                           {"min.insync.replicas", "1"},
                           {"log.flush.offset.checkpoint.interval.ms", "100"},
                           {"log.retention.check.interval.ms", "100"},
                           {"remote.log.manager.task.interval.ms", "100"},
                           {"ottla.remote.upload.ms", "100"}},
              .topic_settings = {{"remote.storage.enable", "true"}, {"local.retention.bytes", local_retention_bytes}}});
  }
  const Replica* replica() { return machine(leader()).broker().replica(*image().find_topic("t"), PartitionIndex(0)); }
  RemoteLog record() { return *image().remote_log(image().find_topic("t")->id, PartitionIndex(0)); }
  // The journal has copies of the latest batches for a moment, which would repair the damage.
  void write_and_settle() {
    write_some_pages();
    world_->run(Duration::from_s(1));
  }
};

TEST_F(TieredRepair, loses_nothing_and_needs_no_operator_if_the_bucket_has_the_damaged_records) {
  for (const size_t node_count : {1, 3}) {
    SCOPED_TRACE(node_count);
    ASSERT_NO_FATAL_FAILURE(begin_tiered(node_count));
    write_and_settle();
    for (size_t node = 0; node < node_count; ++node) damage_records(node);
    ASSERT_TRUE(until([&] { return logged("repaired a damaged replica") >= node_count && is_in_sync(); }, 60))
        << "the partition waits for an operator";
    EXPECT_TRUE(keeps_writing());
    EXPECT_GT(replica()->local_start(), Offset(0));
    expect_all_records();
    for (size_t node = 0; node < node_count; ++node) EXPECT_EQ(count_files(node, kLossReportPrefix), 0U);
  }
}

TEST_F(TieredRepair, gives_up_no_record_of_the_only_replica_that_the_bucket_lacks) {
  ASSERT_NO_FATAL_FAILURE(begin_tiered(1));
  ASSERT_TRUE(until([&] { return record().has_records(); }));
  world_->bucket().faults().outage = BucketError::unavailable;
  const int64_t page = machine(0).disk().status(kSegment)->size / kPageSize + 2;
  ASSERT_TRUE(until([&] { return machine(0).disk().status(kSegment)->size > (page + 4) * kPageSize; }));
  write_and_settle();
  damage_records(0, page);
  ASSERT_TRUE(until([&] { return logged("the bucket lacks the damaged records") > 0; }));
  EXPECT_EQ(replica()->state(), ReplicaState::failed);
  EXPECT_EQ(count_files(0, kLossReportPrefix), 0U);
}

TEST_F(TieredRepair, halts_after_a_rollback_of_its_disks_and_gets_the_history_back_by_a_take_over) {
  ASSERT_NO_FATAL_FAILURE(begin_tiered(1, "1"));
  ASSERT_TRUE(until([&] { return record().has_records(); }));
  const std::vector<DiskImage> old_disks = machine(0).copy_disks();
  const int64_t old_version = record().version();
  ASSERT_TRUE(until([&] { return record().version() > old_version + 3; }));
  stop_writing();
  ASSERT_TRUE(until([&] { return record().end() == replica()->log_end(); }));
  machine(0).cut_power();
  machine(0).restore_disks(old_disks);
  const std::vector<std::string> keys = world_->bucket().keys();
  ASSERT_TRUE(machine(0).start());
  ASSERT_TRUE(until([&] { return machine(0).ready() && record().is_halted(); })) << "it does not halt";
  world_->run(Duration::from_s(2));
  EXPECT_EQ(world_->bucket().keys(), keys);

  world_->add_client().call<wire::TakeOverRemoteTopicRequest, wire::TakeOverRemoteTopicResponse>(
      Duration::from_s(10), [](auto& request, wire::Arena&) { request.name = "t"; }, [](ErrorCode, const auto&) {});
  ASSERT_TRUE(until([&] { return !record().is_halted() && replica()->ready(); })) << "it does not resume";
  expect_all_records();
}

}  // namespace
}  // namespace ottla::sim
