// Writes a partition with batches of every kind and a compacted one to the real disk. If OTTLA_KEEP_DIRECTORY is set,
// the directory stays, and Kafka's own tool reads it: bindings-tests/broker/apache/dump_test.py.
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"
#include "core/storage/cleanup/compactor.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

Bytes compressed(LogWorld& world, CompressionType compression) {
  BatchBuilder builder;
  BytesBuffer out;
  builder.start({.compression = compression}, out);
  const HeaderView headers[] = {{BytesView::of("trace"), BytesView::of("abc")}, {BytesView::of("none"), std::nullopt}};
  const std::string long_value(300, 'o');
  builder.append({.timestamp = world.wall, .key = BytesView::of("k"), .value = BytesView::of(long_value)});
  builder.append({.timestamp = world.wall + Duration::from_ms(3), .headers = headers});
  builder.finish();
  return out.freeze();
}

void pass_time(LogWorld& world) { world.wall = world.wall + Duration::from_ms(7); }

void write_one_batch_of_each_codec(LogWorld& world, Log& log) {
  for (size_t codec = 0; codec < kCompressionTypeCount; ++codec) {
    pass_time(world);
    const Timestamp latest = world.wall + Duration::from_ms(3);
    ASSERT_TRUE(log.appender
                    .append_as_leader({.batch = compressed(world, static_cast<CompressionType>(codec)),
                                       .epoch = world.epoch,
                                       .max_timestamp = latest,
                                       .now = world.wall})
                    .ok());
  }
}

void write_sequences(LogWorld& world, Log& log, ProducerId id) {
  for (int32_t batch = 0; batch < 8; ++batch) {
    pass_time(world);
    world.append(log, {"key=" + std::string(200, 'x'), "other=" + std::to_string(batch), "gone=-"},
                 {.id = id, .epoch = ProducerEpoch(0), .sequence = Sequence(3 * batch)});
  }
}

void write_transactions(LogWorld& world, Log& log, ProducerId id) {
  int32_t sequence = 0;
  for (const bool commit : {true, false, true, false}) {
    for (int batch = 0; batch < 2; ++batch) {
      pass_time(world);
      world.append(log, {commit ? "committed" : "aborted"},
                   {.id = id, .epoch = ProducerEpoch(3), .sequence = Sequence(sequence++), .transactional = true});
    }
    pass_time(world);
    world.end_transaction(log, commit, id, ProducerEpoch(3));
  }
}

// Writes tombstones, committed and aborted transactions, and producers whose last batch is superseded. Compaction
// leaves batches with gaps, with a delete horizon, and without any record.
void write_and_compact(LogWorld& world, Log& log) {
  for (int i = 0; i < 40; ++i) {
    pass_time(world);
    const std::string number = std::to_string(i);
    world.append(log, {"k" + std::to_string(i % 6) + "=" + number + std::string(40, '.'), "once " + number + "=here"},
                 {.id = ProducerId(21 + i / 20), .epoch = ProducerEpoch(0), .sequence = Sequence(2 * (i % 20))});
    if (i % 8 == 5) world.append(log, {"k" + std::to_string(i % 6) + "=-"});
    if (i % 8 == 7) write_one_batch_of_each_codec(world, log);
  }
  write_transactions(world, log, ProducerId(25));
  world.append(log, {"k0=new", "k1=new", "k2=-"});
  ASSERT_TRUE(log.appender.roll().ok());
  world.append(log, {"k3=active"});
  world.run_until_idle();

  sim::SeededEntropy entropy(1);
  Compactor compactor(world.directory(), entropy, {});
  world.external_job_handler = [&](JobId id, Job& job) { return compactor.completed(id, job, world.now); };
  const Compactor::Candidate candidate{log.partition(), log.log_end()};
  const int64_t size = log.size();
  for (int tick = 0; tick < 60 && compactor.passes_count() == 0; ++tick) {
    compactor.compact(candidate, world.wall, world.now);
    world.run_until_idle();
  }
  world.external_job_handler = nullptr;
  ASSERT_EQ(compactor.passes_count(), 1U);
  ASSERT_LT(log.size(), size);
}

void copy(Disk& from, Disk& to, const std::string& directory) {
  const auto entries = from.list(directory);
  ASSERT_TRUE(entries.ok());
  for (const DirectoryEntry& entry : *entries) {
    const std::string path = directory.empty() ? entry.name : directory + "/" + entry.name;
    if (entry.is_directory) {
      ASSERT_TRUE(to.make_directory(path).ok());
      copy(from, to, path);
      continue;
    }
    const auto bytes = read_whole_file(from, path, 1 << 20);
    ASSERT_TRUE(bytes.ok()) << path;
    const auto file = to.create(path);
    ASSERT_TRUE(file.ok()) << path;
    ASSERT_TRUE(file.value()->write(0, bytes->view()).ok()) << path;
  }
}

size_t count_files(const std::filesystem::path& directory, std::string_view suffix) {
  size_t count = 0;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    if (entry.path().string().ends_with(suffix) && entry.file_size() > 0) ++count;
  }
  return count;
}

TEST(KafkaDirectory, holds_batches_of_every_kind) {
  LogSettings settings;
  settings.segment_size_max = 1'500;
  settings.index_interval = 300;
  settings.file_delete_delay = Duration();
  settings.min_cleanable_dirty_ratio = 0;
  LogWorld world(7, settings);
  Log& log = world.create("written");
  write_one_batch_of_each_codec(world, log);
  write_sequences(world, log, ProducerId(11));
  write_transactions(world, log, ProducerId(12));
  world.epoch = LeaderEpoch(4);
  ASSERT_TRUE(log.segments.begin_epoch(world.epoch).ok());
  const Offset kept = log.log_end();
  world.append(log, {"never acknowledged"});
  world.truncate(log, kept);
  write_sequences(world, log, ProducerId(13));
  write_transactions(world, log, ProducerId(14));
  world.append(log, {"in an open transaction"},
               {.id = ProducerId(15), .epoch = ProducerEpoch(0), .sequence = Sequence(0), .transactional = true});
  LogSettings compacts = settings;
  compacts.compacts = true;
  compacts.deletes = false;
  const auto compacted = world.directory().create({"compacted", PartitionIndex(0)}, LogWorld::topic_id("compacted"),
                                                  std::make_shared<const LogSettings>(compacts));
  ASSERT_TRUE(compacted.ok());
  write_and_compact(world, **compacted);
  if (HasFailure()) return;
  world.restart();
  EXPECT_GT(world.read(world.ready("compacted")).values.size(), 40U);
  const auto values = world.read(world.ready("written")).values;
  ASSERT_EQ(values.size(), 2 * 5 + 2 * 3 * 8 + 2 * 8 + 1U);
  // Kafka's checkpoints exist only while the directory is stopped.
  world.directory().stop();
  world.run_jobs();
  ASSERT_TRUE(world.directory().stopped());

  TemporaryDirectory scratch;
  const char* keep = std::getenv("OTTLA_KEEP_DIRECTORY");
  const std::string path = keep == nullptr ? scratch.path() : keep;
  auto disk = PosixDisk::open(path);
  ASSERT_TRUE(disk.ok()) << describe(disk.error(), path);
  copy(world.disk, **disk, "");

  const std::filesystem::path directory = path + "/written-0";
  EXPECT_GT(count_files(directory, ".log"), 3U);
  EXPECT_GT(count_files(directory, ".index"), 3U);
  EXPECT_GT(count_files(directory, ".timeindex"), 3U);
  EXPECT_GT(count_files(directory, ".txnindex"), 1U);
  EXPECT_GT(count_files(directory, ".snapshot"), 0U);
  EXPECT_EQ(count_files(directory, "leader-epoch-checkpoint"), 1U);
  EXPECT_EQ(count_files(directory, "partition.metadata"), 1U);
  EXPECT_EQ(count_files(directory, "ottla.sums"), 1U);
  EXPECT_EQ(count_files(path, kRecoveryPointFile), 1U);
  EXPECT_EQ(count_files(path, kLogStartFile), 1U);
  EXPECT_GT(count_files(path + "/compacted-0", ".log"), 1U);
}

}  // namespace
}  // namespace ottla::log_testing
