// A scrub compares the replicas. These tests plant differences that no checksum shows: they alter the files of a stopped
// node, and make it import them.
#include <gmock/gmock.h>

#include "core/broker/health/replica_comparisons.h"
#include "core/foundation/base/crc32c.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/limits/units.h"
#include "core/replication/replica/replica.h"
#include "core/sim/world/tests/repair_testing.h"
#include "core/storage/cleanup/digest_pass.h"
#include "core/storage/log/read/cold_read.h"

namespace ottla::sim {
namespace {

using testing::HasSubstr;

class Comparison : public Repair {
 protected:
  void write_records(bool is_compacted, std::map<std::string, std::string> settings = {}) {
    if (is_compacted) {
      settings.insert({{"log.cleanup.policy", "compact"},
                       {"log.roll.ms", "100"},
                       {"log.cleaner.backoff.ms", "10"},
                       {"log.cleaner.min.cleanable.ratio", "0.001"},
                       {"log.cleaner.delete.retention.ms", "10"}});
    }
    begin(1, {.node_count = 4, .controller_count = 1, .settings = std::move(settings), .has_producer = false});
    if (is_compacted) invariants_->add_topic("t", {.compacted = true, .has_tombstones = true});
    producer_.emplace(*world_, *invariants_, 1, partitions_, ProducerOptions(), Duration::from_ms(10));
    world_->run(Duration::from_s(3));
    stop_writing();
    world_->run(Duration::from_s(1));
  }
  void stop(size_t node) {
    machine(node).stop(Duration::from_s(5));
    ASSERT_TRUE(until([&] { return !machine(node).running(); }));
  }
  void start(size_t node) {
    ASSERT_TRUE(machine(node).start());
    ASSERT_TRUE(until([&] { return machine(node).ready() && is_in_sync(); }));
  }
  // Changes the value of the newest record that has one. Returns the base offset of its batch.
  Offset alter_a_value(size_t node) {
    stop(node);
    Disk& disk = machine(node).disk();
    Offset altered;
    BatchPlace at;
    std::string bytes;
    for_each_stored_batch(machine(node), partitions_[0], [&](const BatchView& batch, const BatchPlace& place) {
      DecompressionScratch scratch;
      RecordIterator records(batch, scratch);
      for (RecordView record; records.next(record).value();) {
        if (!record.has_value() || record.value()->empty()) continue;
        std::tie(altered, at, bytes) = std::tuple(batch.base_offset(), place, std::string(batch.bytes().text()));
        bytes[static_cast<size_t>(record.value()->data() - batch.bytes().data())] ^= 1;
      }
    });
    store_be(reinterpret_cast<uint8_t*>(bytes.data()) + batch_format::kCrc,
             crc32c(BytesView::of(bytes).from(batch_format::kAttributes)));
    EXPECT_TRUE(disk.open(at.path, Access::read_write).value()->write(at.position, BytesView::of(bytes)).ok());
    for (const JournalFile& file : find_journal_files(disk.list("").value()))
      EXPECT_TRUE(disk.unlink(file.name()).ok());
    const auto files = disk.list("t-0");
    for (const DirectoryEntry& file : *files) {
      if (file.name.ends_with(".log") || file.name == "partition.metadata") continue;
      EXPECT_TRUE(disk.unlink("t-0/" + file.name).ok());
    }
    start(node);
    return altered;
  }
  // Returns the code and the text of each condition of the brokers.
  std::string conditions() {
    std::string text;
    for (size_t node = 0; node < 3; ++node) {
      if (!machine(node).ready()) continue;
      for (const ConditionReport& each : machine(node).broker().conditions()) {
        if (each.code.starts_with("replicas_")) text += each.code + ": " + each.problem + "\n";
      }
    }
    return text;
  }
  std::string conditions_after_a_scrub() {
    world_->run(Duration::from_s(3));
    return conditions();
  }
  const Log& log_of(size_t node) {
    return machine(node).broker().replica(*image().find_topic("t"), PartitionIndex(0))->log();
  }
  size_t comparing_node() { return World::index_of(partition().replicas()[0]); }
};

TEST_F(Comparison, names_the_replica_and_the_offset_of_an_altered_batch) {
  for (size_t node = 0; node < 3; ++node) {
    write_records(false);
    ASSERT_EQ(conditions(), "");
    const Offset offset = alter_a_value(node);
    const std::string found = conditions_after_a_scrub();
    EXPECT_THAT(found, HasSubstr("replicas_differ: The replicas of partition t-0 differ: node " +
                                 std::to_string(node + 1) + " disagrees with nodes "));
    EXPECT_THAT(found, HasSubstr("about the batch at offset " + std::to_string(offset.value()) + "."));
    EXPECT_FALSE(replicas_are_equal()) << "it was repaired without an operator";
  }
}

TEST_F(Comparison, finds_an_altered_value_in_a_compacted_log) {
  write_records(true);
  ASSERT_EQ(conditions(), "");
  alter_a_value(1);
  EXPECT_THAT(conditions_after_a_scrub(),
              HasSubstr("node 2 disagrees with nodes 1 and 3 about the newest record of a key"));
}

TEST_F(Comparison, keeps_a_difference_while_nodes_restart_or_are_down) {
  write_records(false);
  const size_t comparing = comparing_node();
  const size_t altered = (comparing + 1) % 3;
  alter_a_value(altered);
  ASSERT_THAT(conditions_after_a_scrub(), HasSubstr("replicas_differ"));
  stop(altered);
  EXPECT_THAT(conditions_after_a_scrub(), HasSubstr("replicas_differ"));
  stop(comparing);
  stop((comparing + 2) % 3);
  ASSERT_TRUE(machine(comparing).start());
  EXPECT_THAT(conditions_after_a_scrub(), HasSubstr("replicas_differ"));
}

TEST_F(Comparison, keeps_a_difference_when_the_comparing_node_loses_its_disk) {
  write_records(false);
  const size_t comparing = comparing_node();
  alter_a_value((comparing + 1) % 3);
  ASSERT_THAT(conditions_after_a_scrub(), HasSubstr("replicas_differ"));
  stop(comparing);
  EXPECT_THAT(conditions(), HasSubstr("replicas_differ"));
  machine(comparing).replace_disks();
  machine(comparing).write_setting("ottla.scrub.interval.ms", "-1");
  start(comparing);
  EXPECT_THAT(conditions_after_a_scrub(), HasSubstr("replicas_differ"));
}

TEST_F(Comparison, says_which_replica_it_has_not_compared_until_that_is_back) {
  write_records(false);
  const size_t absent = (comparing_node() + 1) % 3;
  stop(absent);
  EXPECT_THAT(conditions_after_a_scrub(), HasSubstr("node " + std::to_string(absent + 1) + " is not in sync"));
  start(absent);
  EXPECT_EQ(conditions_after_a_scrub(), "");
}

TEST_F(Comparison, keeps_a_partition_that_was_not_compared_across_a_restart) {
  write_records(false);
  const size_t comparing = comparing_node();
  stop((comparing + 1) % 3);
  ASSERT_THAT(conditions_after_a_scrub(), HasSubstr("is not in sync"));
  stop(comparing);
  machine(comparing).write_setting("ottla.scrub.interval.ms", "-1");
  ASSERT_TRUE(machine(comparing).start());
  world_->run(Duration::from_s(3));
  EXPECT_THAT(machine(comparing).broker().conditions(),
              testing::Contains(testing::Field(&ConditionReport::code, "replicas_not_compared")));
}

TEST_F(Comparison, begins_again_after_a_restart_has_interrupted_it) {
  write_records(false);
  const size_t comparing = comparing_node();
  machine(comparing).jobs().slow_down(DigestJob::kName, Duration::from_s(3600));
  world_->run(Duration::from_s(2));
  alter_a_value((comparing + 1) % 3);
  world_->run(Duration::from_s(2));
  machine(comparing).kill();
  machine(comparing).jobs().slow_down(DigestJob::kName, Duration());
  for (size_t node = 0; node < 3; ++node) {
    if (machine(node).running()) stop(node);
    machine(node).write_setting("ottla.scrub.interval.ms", "604800000");
  }
  for (size_t node = 0; node < 3; ++node) ASSERT_TRUE(machine(node).start());
  world_->run(Duration::from_s(70));
  EXPECT_THAT(conditions(), HasSubstr("replicas_differ"));
}

TEST_F(Comparison, brings_no_damaged_bytes_into_the_cache_that_are_then_served) {
  begin(1, {.settings = {{"ottla.scrub.interval.ms", "-1"}}});
  write_some_pages();
  const size_t damaged = leader();
  machine(damaged).jobs().slow_down(ColdRead::kName, Duration::from_s(1));
  damage_records(damaged);
  machine(comparing_node()).broker().comparisons().request_all();
  world_->run(Duration::from_ms(100));
  stop_writing();
  (void)read_all(*world_, world_->add_client(), *invariants_, partitions_[0], Duration::from_s(30));
  EXPECT_EQ(invariants_->violation(), "");
  EXPECT_TRUE(until([&] { return is_in_sync() && replicas_are_equal(); }));
}

TEST_F(Comparison, sends_no_request_before_the_upgrade_is_finalized) {
  write_records(false, {{"ottla.initial.version", "1"}});
  world_->links().on_send = [](BrokerId, const PeerMessage& message) {
    EXPECT_FALSE(std::holds_alternative<DigestRequest>(message.what));
  };
  EXPECT_THAT(conditions_after_a_scrub(), HasSubstr("the upgrade is not finalized"));
}

TEST_F(Comparison, raises_no_alarm_for_a_topic_that_is_no_longer_compacted) {
  write_records(true);
  stop(0);
  machine(0).write_setting("log.cleanup.policy", "delete");
  start(0);
  producer_.emplace(*world_, *invariants_, 2, partitions_, ProducerOptions(), Duration::from_ms(10));
  world_->run(Duration::from_s(2));
  stop_writing();
  EXPECT_EQ(conditions_after_a_scrub(), "");
  for (const size_t node : {size_t{1}, size_t{2}}) {
    stop(node);
    machine(node).write_setting("log.cleanup.policy", "delete");
    start(node);
  }
  EXPECT_THAT(conditions_after_a_scrub(), HasSubstr("they agree about each key"));
  EXPECT_EQ(logged("replicas of a partition differ"), 0U);
}

TEST_F(Comparison, computes_the_same_digest_with_any_amount_of_memory) {
  write_records(true);
  const DigestRange range{Offset(0), log_of(0).log_end(), true};
  const auto digest_with = [&](size_t map_size_max) {
    DigestPass pass({.disk = &machine(0).disk(),
                     .directory = "t-0",
                     .sources = DigestPass::sources_of(log_of(0), range),
                     .range = range,
                     .aborted = {},
                     .secret = {map_size_max, 1},
                     .map_size_max = map_size_max});
    const std::atomic<bool> is_cancelled = false;
    int64_t read_size = 0;
    while (!pass.has_ended()) read_size += pass.step(is_cancelled);
    EXPECT_EQ(pass.error(), "");
    return std::pair(pass.digest().sums[0], read_size);
  };
  const auto [sum, read_size] = digest_with(limits::kMiB);
  const auto [sum_of_passes, read_size_of_passes] = digest_with(100);
  EXPECT_NE(sum, 0U);
  EXPECT_EQ(sum_of_passes, sum);
  EXPECT_EQ(read_size, log_of(0).size());
  EXPECT_GT(read_size_of_passes, 4 * read_size);
}

}  // namespace
}  // namespace ottla::sim
