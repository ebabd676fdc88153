// Kills a node with kill -9 while clients produce, fifty times on the same directory.
#include <gtest/gtest.h>

#include "cluster/server/node/tests/kill_rounds_testing.h"
#include "cluster/server/node/tests/write_back_disk_testing.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {
namespace {

constexpr int kRounds = 50;

IoResult<std::unique_ptr<Disk>> open_write_back_disk(const std::string& directory) {
  OTTLA_TRY(std::unique_ptr<Disk> base, open_posix_disk(directory));
  OTTLA_TRY(std::unique_ptr<Disk> disk, WriteBackDisk::open(std::move(base)));
  return disk;
}

KillRounds::Counts run_rounds(KillRounds::Options options) {
  const TemporaryDirectory directory;
  options.directory = directory / "data";
  // Segments are small, so that some kills happen while a segment is rolled, sealed or checkpointed.
  options.settings.push_back("log.segment.bytes=1048576");
  options.settings.push_back("log.flush.offset.checkpoint.interval.ms=20");
  KillRounds rounds(options);
  if (!rounds.start()) return {};
  for (int round = 0; round < kRounds; ++round) {
    if (!rounds.round()) {
      ADD_FAILURE() << "in round " << round << ", seed " << options.seed;
      return {};
    }
  }
  rounds.finish();
  const KillRounds::Counts counts = rounds.counts();
  if (options.guarantee == KillRounds::Guarantee::acknowledged) {
    EXPECT_GE(counts.cut_off, kRounds / 5) << "kills came between requests";
  }
  EXPECT_GE(counts.acknowledged, uint64_t{100} * kRounds);
  return counts;
}

TEST(KilledNode, keeps_every_acknowledged_record_once_and_in_order) {
  run_rounds({.settings = {"ottla.default.durability=persisted"}, .seed = 11});
}

// The system keeps the pages that a killed process has written, so nothing is lost. A power failure would be different.
TEST(KilledNode, serves_only_whole_records_when_they_were_not_persisted) {
  run_rounds({.settings = {"ottla.default.durability=replicated"}, .seed = 12});
}

// Unsynced writes are lost with the process. So this test proves that the node syncs before it responds.
TEST(KilledNode, keeps_every_acknowledged_record_when_unsynced_writes_are_lost) {
  run_rounds({.settings = {"ottla.default.durability=persisted"}, .open_disk = open_write_back_disk, .seed = 13});
}

TEST(KilledNode, serves_only_whole_records_when_unsynced_writes_are_lost) {
  const auto counts = run_rounds({.settings = {"ottla.default.durability=replicated"},
                                  .open_disk = open_write_back_disk,
                                  .guarantee = KillRounds::Guarantee::whole,
                                  .seed = 14});
  EXPECT_GT(counts.lost, 0u) << "the disk holds nothing back";
}

}  // namespace
}  // namespace ottla
