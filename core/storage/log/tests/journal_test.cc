// The journal of a data directory: its rounds and checkpoints, crashes in every change of structure, and journals that
// are damaged, missing or old.
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/units.h"
#include "core/storage/cleanup/compactor.h"
#include "core/storage/log/journal/journal_recovery.h"
#include "core/storage/log/tests/faults/matrix_testing.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing::journal_tests {

using Values = std::map<int64_t, std::string>;

LogSettings settings_of(bool persisted) {
  LogSettings settings;
  settings.persisted = persisted;
  settings.compacts = true;
  settings.min_cleanable_dirty_ratio = 0;
  settings.file_delete_delay = Duration();
  return settings;
}

LogDirectoryOptions small_journal() {
  LogDirectoryOptions options;
  options.journal_file_size_max = 64 * limits::kKiB;
  return options;
}

uint64_t count_of(const LogWorld& world, IoOperation operation) { return world.disk.counters().of(operation); }
uint64_t sync_count(const LogWorld& world) {
  return count_of(world, IoOperation::sync) + count_of(world, IoOperation::sync_directory) +
         count_of(world, IoOperation::sync_all);
}
std::vector<JournalFile> journal_files(LogWorld& world) { return find_journal_files(world.disk.list("").value()); }
void turn(LogWorld& world, Duration after) {
  world.now = world.now + after;
  world.directory().tick(world.now, world.wall);
  world.directory().sync_due();
  world.run_jobs();
}

// --- Rounds

TEST(Journal, one_write_and_one_sync_make_all_logs_durable) {
  LogWorld world(1, settings_of(true));
  std::vector<Log*> logs;
  for (int32_t index = 0; index < 300; ++index) logs.push_back(&world.create_unsynced("t", index));
  world.run_until_idle();
  for (Log* log : logs) world.append(*log, {"a"});
  const uint64_t syncs = sync_count(world);
  const uint64_t writes = count_of(world, IoOperation::write);
  turn(world, {});
  EXPECT_EQ(sync_count(world) - syncs, 1U);
  EXPECT_EQ(count_of(world, IoOperation::write) - writes, 1U);
  for (const Log* log : logs) ASSERT_EQ(log->durable_end(), Offset(1));
  world.crash();
  for (int32_t index = 0; index < 300; ++index)
    ASSERT_EQ(world.read(world.ready("t", index)).values, (Values{{0, "a"}}));
}

TEST(Journal, copies_neither_bulk_data_nor_logs_that_are_not_persisted) {
  for (const bool persisted : {true, false}) {
    LogWorld world(2, settings_of(persisted));
    Log& log = world.create();
    world.append(log, {std::string(persisted ? 200'000 : 10, 'x')});
    world.run_until_idle();
    EXPECT_EQ(log.durability.synced_end(), Offset(1));
    EXPECT_EQ(world.directory().journal.metrics().copied_size, 0U);
  }
}

TEST(Journal, stores_the_high_watermark_within_100_ms_and_then_writes_nothing) {
  LogWorld world(3, settings_of(true));
  Log& log = world.create();
  world.append(log, {"a", "b"});
  turn(world, {});
  log.advance_high_watermark(Offset(2));
  EXPECT_EQ(world.directory().next_deadline(), world.now + Duration::from_ms(100));
  turn(world, Duration::from_ms(100));
  const uint64_t changes = world.disk.change_count();
  for (int second = 0; second < 50; ++second) turn(world, Duration::from_s(1));
  EXPECT_EQ(world.disk.change_count(), changes);
  world.crash();
  EXPECT_EQ(world.ready().last_high_watermark(), Offset(2));
}

TEST(Journal, a_frame_in_flight_does_not_delay_the_metadata_log) {
  LogWorld world(4, settings_of(true));
  Log& metadata = world.create(std::string(kMetadataTopic));
  world.append(world.create(), {"data"});
  world.directory().sync_due();
  ASSERT_EQ(world.jobs.count(), 1U);
  world.append(metadata, {"vote"});
  world.directory().sync_due();
  for (bool is_done = false; !is_done;) {
    auto done = world.jobs.step(1);
    is_done = done.has_value() && world.directory().completed(done->first, std::move(done->second));
  }
  EXPECT_EQ(metadata.durable_end(), Offset(1));
}

// --- Checkpoints

TEST(Journal, stays_bounded_and_reuses_its_files) {
  LogWorld world(5, settings_of(true), small_journal());
  Log& log = world.create();
  Values written;
  for (int64_t offset = 0; offset < 500; ++offset) {
    world.append(log, {written[offset] = std::string(1000, static_cast<char>('a' + offset % 26))});
    world.run_until_idle();
    ASSERT_LE(world.directory().journal.metrics().size, 160 * 1024);
    ASSERT_LE(journal_files(world).size(), 2U);
  }
  EXPECT_GT(world.directory().journal.metrics().checkpoint_count, 20U);
  EXPECT_LT(count_of(world, IoOperation::create), 8U);
  world.crash();
  EXPECT_EQ(world.read(world.ready()).values, written);
}

TEST(Journal, a_failed_write_back_is_noticed_before_the_copies_are_freed) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    LogWorld world(seed, settings_of(true), small_journal());
    Log& log = world.create();
    const Values written{{0, std::string(6000, 'x')}};
    world.append(log, {written.at(0)});
    world.run_until_idle();
    ASSERT_TRUE(world.disk.fail_write_back("t-0/" + log.segments.active().file_name()));
    const JournalFile first = journal_files(world).front();
    world.directory().checkpoint();
    world.run_until_idle();
    EXPECT_EQ(world.marks.count(Mark::failed_sync_rescued), 1U);
    EXPECT_FALSE(world.disk.status(first.name()).ok());
    world.crash();
    ASSERT_EQ(world.read(world.ready()).values, written) << seed;
  }
}

TEST(Journal, keeps_the_copies_of_a_failed_log_and_frees_the_later_files) {
  LogWorld world(6, settings_of(true), small_journal(), {.write_back_per_mille = 0});
  Log& failing = world.create("failing");
  Log& healthy = world.create("healthy");
  world.append(failing, {"acknowledged"});
  world.run_until_idle();
  world.disk.faults().add({.operation = IoOperation::sync, .permanent = true, .path_contains = "failing"});
  for (int round = 0; round < 100; ++round) {
    world.append(healthy, {"a"});
    world.run_until_idle();
  }
  EXPECT_EQ(failing.state(), LogState::offline);
  EXPECT_EQ(healthy.durable_end(), Offset(100));
  EXPECT_GT(world.directory().journal.metrics().checkpoint_count, 3U);
  EXPECT_EQ(journal_files(world).size(), 2U);
  world.disk.faults().clear();
  ASSERT_TRUE(world.disk.unlink("failing-0/" + offset_file_name(Offset(0), kLogSuffix)).ok());
  world.crash();
  EXPECT_EQ(world.read(world.ready("failing")).values, (Values{{0, "acknowledged"}}));
  EXPECT_FALSE(world.ready("failing").may_lack_records());
  EXPECT_EQ(world.ready("healthy").log_end(), Offset(100));
}

TEST(Journal, lets_retention_work_on_a_disk_that_stays_full) {
  LogWorld world(7, settings_of(true), small_journal());
  Log& log = world.create();
  for (int segment = 0; segment < 200; ++segment) {
    world.append(log, {"a"});
    ASSERT_TRUE(log.appender.roll().ok());
  }
  world.run_until_idle();
  for (int64_t start = 1; start <= 200; ++start) {
    // Another program takes all that is free.
    const DiskSpace space = world.disk.space().value();
    world.disk.set_capacity(space.capacity - space.available);
    ASSERT_TRUE(log.segments.raise_log_start(Offset(start)).ok());
    ASSERT_EQ(log.segments.release_below_log_start(world.now), 1U);
    world.run_until_idle();
    ASSERT_EQ(log.durability.durable_log_start(), Offset(start));
    turn(world, Duration::from_ms(1));
    ASSERT_FALSE(world.disk.status("t-0/" + offset_file_name(Offset(start - 1), kLogSuffix)).ok()) << start;
  }
  EXPECT_TRUE(world.directory().journal.failure().empty());
}

TEST(Journal, reports_a_disk_that_keeps_failing) {
  LogWorld world(8, settings_of(true));
  Log& log = world.create();
  world.disk.faults().add({.operation = IoOperation::sync, .permanent = true, .path_contains = "ottla.journal"});
  world.append(log, {"a"});
  turn(world, {});
  EXPECT_EQ(log.durable_end(), Offset(0));
  EXPECT_NE(world.directory().journal.failure().find("ottla.journal"), std::string::npos);
  world.directory().stop();
  for (int left = 10; left > 0 && !world.directory().stopped(); --left) turn(world, {});
  EXPECT_TRUE(world.directory().stopped());
}

// --- A crash at every disk operation of every change

struct Content {
  bool exists = true;
  Offset start{};
  Offset end{};
  Values values{};

  friend bool operator==(const Content&, const Content&) = default;
};

// Returns nothing if the power was cut meanwhile.
std::optional<Content> content_of(LogWorld& world) {
  if (world.directory().find({"t", PartitionIndex(0)}) == nullptr) return Content{.exists = false};
  Log& log = world.load();
  if (!world.disk.has_power()) return std::nullopt;
  EXPECT_EQ(text(log.state()), "ready") << log.failure_reason();
  return Content{.start = log.log_start(), .end = log.log_end(), .values = world.read(log).values};
}

// Three closed segments, and an active one whose batches are durable only in the journal.
Log& fill(LogWorld& world) {
  Log& log = world.create();
  for (int index = 0; index < 12; ++index) {
    world.append(log, {"k" + std::to_string(index % 2) + "=" + std::to_string(index)});
    if (index % 3 == 2 && index < 9) OTTLA_ASSERT(log.appender.roll().ok());
    world.run_until_idle();
  }
  return log;
}

void compact(LogWorld& world, Log& log) {
  sim::SeededEntropy entropy(1);
  Compactor compactor(world.directory(), entropy, {.map_size_max = 1 << 12});
  world.external_job_handler = [&](JobId id, Job& job) { return compactor.completed(id, job, world.now); };
  const Compactor::Candidate candidate{.partition = log.partition(), .high_watermark = log.log_end()};
  compactor.compact(candidate, world.wall, world.now);
  world.run_jobs();
  world.external_job_handler = nullptr;
}

struct Change {
  std::string_view name;
  std::function<void(LogWorld&, Log&)> make;
};
const Change kChanges[] = {
    {"roll and append",
     [](LogWorld& world, Log& log) { (void)(log.appender.roll().ok() && world.try_append(log, {"k=new"}).ok()); }},
    {"truncation", [](LogWorld&, Log& log) { (void)log.loader.truncate_to(Offset(4)).ok(); }},
    {"truncation under a reader",
     [](LogWorld& world, Log& log) {
       (void)world.read(log);
       (void)log.loader.truncate_to(Offset(10)).ok();
     }},
    {"restart above", [](LogWorld&, Log& log) { (void)log.loader.restart_at(Offset(12)).ok(); }},
    {"restart below", [](LogWorld&, Log& log) { (void)log.loader.restart_at(Offset(3)).ok(); }},
    {"retention",
     [](LogWorld& world, Log& log) {
       if (log.segments.raise_log_start(Offset(7)).ok()) log.segments.release_below_log_start(world.now);
     }},
    {"compaction", compact},
    {"removal",
     [](LogWorld& world, Log& log) { (void)world.directory().remove(TopicPartition(log.partition())).ok(); }},
    {"checkpoint", [](LogWorld& world, Log&) { world.directory().checkpoint(); }},
    {"shutdown", [](LogWorld& world, Log&) { world.directory().stop(); }},
};

void make(const Change& change, LogWorld& world, Log& log) {
  change.make(world, log);
  for (int left = 3; left > 0; --left) turn(world, {});
}

TEST(Journal, a_crash_in_a_change_or_in_its_recovery_leaves_the_log_as_before_or_as_after) {
  uint64_t crash_count = 0;
  for (const Change& change : kChanges) {
    LogWorld whole(1, settings_of(true), small_journal());
    Log& unchanged = fill(whole);
    Content old{.end = Offset(12)};
    for (int index = 0; index < 12; ++index)
      old.values[index] = "k" + std::to_string(index % 2) + "=" + std::to_string(index);
    const uint64_t begin = whole.disk.change_count();
    make(change, whole, unchanged);
    const uint64_t change_count = whole.disk.change_count() - begin;
    ASSERT_GT(change_count, 2U) << change.name;
    whole.kill();
    const Content changed = content_of(whole).value();
    for (uint64_t cut = 0; cut <= change_count; ++cut) {
      for (uint64_t second_cut = 0, is_recovered = 0; is_recovered == 0; ++second_cut, ++crash_count) {
        SCOPED_TRACE(testing::Message() << change.name << ", cut after " << cut << " and " << second_cut);
        LogWorld world(cut * 100 + second_cut, settings_of(true), small_journal());
        Log& log = fill(world);
        world.disk.cut_power_after(cut);
        make(change, world, log);
        const bool is_finished = world.disk.has_power();
        world.jobs.drop_all();
        world.disk.crash();
        world.disk.cut_power_after(second_cut);
        const std::optional<Content> first = world.start().ok() ? content_of(world) : std::nullopt;
        is_recovered = world.disk.has_power() ? 1 : 0;
        world.crash();
        const Content found = content_of(world).value();
        ASSERT_TRUE(found == changed || (found == old && !is_finished))
            << found.start.value() << " " << found.end.value();
        ASSERT_TRUE(first.value_or(found) == found) << "a second crash has changed what the first recovery served";
      }
    }
  }
  std::printf("[ JOURNAL  ] %lu pairs of crashes\n", static_cast<unsigned long>(crash_count));
}

TEST(Journal, another_spelling_of_a_name_waits_for_the_removal_if_the_disk_ignores_case) {
  const TopicPartition upper{"T", PartitionIndex(0)};
  for (uint64_t cut = 0, is_finished = 0; is_finished == 0; ++cut) {
    for (uint64_t seed = 1; seed <= 8; ++seed) {
      LogWorld world(seed, settings_of(true), small_journal(), {.ignores_case = true});
      const TopicPartition lower = fill(world).partition();
      const auto create = [&] { return world.directory().create(upper, LogWorld::topic_id("T"), world.settings()); };
      ASSERT_FALSE(create().ok());
      world.disk.cut_power_after(cut);
      const bool is_removed = world.directory().remove(lower).ok();
      bool is_created = false;
      for (int left = 3; is_removed && left > 0 && !is_created; --left) {
        is_created = create().ok();
        turn(world, {});
      }
      is_finished = world.disk.has_power() ? 1 : 0;
      ASSERT_TRUE(is_created || is_finished == 0);
      world.crash();
      ASSERT_TRUE(world.directory().find(lower) == nullptr || world.directory().find(upper) == nullptr) << cut;
    }
  }
}

TEST(Journal, a_name_is_used_again_only_when_the_removal_is_durable) {
  for (uint64_t cut = 0, is_finished = 0; is_finished == 0; ++cut) {
    for (uint64_t seed = 1; seed <= 8; ++seed) {
      LogWorld world(seed, settings_of(true), small_journal());
      const TopicPartition partition = fill(world).partition();
      world.disk.cut_power_after(cut);
      bool is_acknowledged = false;
      const bool is_removed = world.directory().remove(partition).ok();
      for (int left = 3; is_removed && left > 0 && world.directory().find(partition) == nullptr; --left) {
        const auto log = world.directory().create(partition, LogWorld::topic_id("t"), world.settings());
        const bool is_appended = log.ok() && world.try_append(**log, {"k=new"}).ok();
        turn(world, {});
        is_acknowledged = is_appended && (*log)->durable_end() == Offset(1);
      }
      is_finished = world.disk.has_power() ? 1 : 0;
      ASSERT_TRUE(is_acknowledged || is_finished == 0);
      world.crash();
      const Content found = content_of(world).value();
      const bool is_new = found.values == Values{{0, "k=new"}};
      ASSERT_TRUE(is_new || (!is_acknowledged && (found.values.empty() || found.values.size() == 12))) << cut;
    }
  }
}

// --- A journal that is damaged, missing or old

void expect_no_segment_deleted(const DiskImage& image, LogWorld& world) {
  for (const std::string& path : image.paths("", kLogSuffix)) EXPECT_TRUE(world.disk.status(path).ok()) << path;
}

// Replaces the world's files.
void start_on(LogWorld& world, const DiskImage& image) {
  world.jobs.drop_all();
  image.write_to(world.disk);
  ASSERT_TRUE(world.start().ok());
}

TEST(Journal, a_damaged_block_costs_no_record_that_the_segments_have_and_hides_no_loss) {
  LogWorld origin(9, settings_of(true), small_journal(), {.write_back_per_mille = 0});
  Log& first = origin.create("first");
  Log& second = origin.create("second");
  Values written;
  for (int64_t offset = 0; offset < 6; ++offset) {
    written[offset] = std::string(offset == 3 ? 6000 : 10, static_cast<char>('a' + offset));
    for (Log* log : {&first, &second}) {
      origin.append(*log, {written[offset]});
      origin.run_until_idle();
    }
    if (offset == 1) origin.directory().checkpoint();
    origin.run_until_idle();
  }
  turn(origin, Duration::from_ms(100));
  const DiskImage whole = DiskImage::of(origin.disk);
  const std::string journal = journal_files(origin).back().name();
  size_t loss_count = 0;
  for (size_t block = 0; block < whole.files.at(journal).size(); block += kFrameAlignment) {
    for (const size_t flipped : {0, 12, 20, 50, 100, 4096}) {
      for (const bool has_page_cache : {true, false}) {
        SCOPED_TRACE(testing::Message() << "block at " << block << ", byte " << flipped << ", " << has_page_cache);
        DiskImage image = whole;
        std::string& bytes = image.files[journal];
        flipped < 4096 ? (void)(bytes[block + flipped] ^= 4) : (void)bytes.replace(block, 4096, 4096, '\0');
        for (const Log* log : {&first, &second}) {
          if (!has_page_cache)
            image.files[log->directory() + "/" + log->segments.active().file_name()].resize(
                log->manifest().copies.front().position);
        }
        LogWorld world(1, settings_of(true), small_journal());
        start_on(world, image);
        for (const char* topic : {"first", "second"}) {
          const Values found = world.read(world.ready(topic)).values;
          ASSERT_TRUE(std::equal(found.begin(), found.end(), written.begin()));
          if (found == written) continue;
          ++loss_count;
          ASSERT_FALSE(has_page_cache);
          world.crash();
          ASSERT_TRUE(world.ready(topic).may_lack_records());
        }
        expect_no_segment_deleted(image, world);
      }
    }
  }
  EXPECT_GT(loss_count, 20U);
}

TEST(Journal, a_bad_last_frame_puts_only_its_logs_in_doubt) {
  LogWorld origin(10, settings_of(true), small_journal());
  origin.create("idle");
  origin.append(origin.create("busy"), {"a"});
  turn(origin, {});
  DiskImage image = DiskImage::of(origin.disk);
  const auto last = static_cast<size_t>(origin.directory().journal.metrics().size - kFrameAlignment);
  image.files[journal_files(origin).back().name()][last + kFrameHeaderSize] ^= 1;
  LogWorld world(1, settings_of(true), small_journal());
  start_on(world, image);
  EXPECT_FALSE(world.ready("idle").may_lack_records());
  EXPECT_TRUE(world.ready("busy").may_lack_records());
  world.ready("busy").durability.set_complete();
  world.restart();
  EXPECT_FALSE(world.ready("busy").may_lack_records());
}

TEST(Journal, a_lost_removal_leaves_the_folder_to_the_later_spelling_if_the_disk_ignores_case) {
  LogWorld origin(12, settings_of(true), small_journal(), {.ignores_case = true});
  ASSERT_TRUE(origin.directory().remove(TopicPartition(origin.create("t").partition())).ok());
  origin.run_until_idle();
  origin.append(origin.create("T"), {"new"});
  origin.run_until_idle();
  turn(origin, Duration::from_ms(100));
  const DiskImage whole = DiskImage::of(origin.disk);
  const std::string journal = journal_files(origin).back().name();
  for (size_t first = kFrameAlignment; first < whole.files.at(journal).size(); first += kFrameAlignment) {
    for (const size_t size : {size_t{kFrameAlignment}, whole.files.at(journal).size() - first}) {
      SCOPED_TRACE(testing::Message() << size << " bytes at " << first);
      DiskImage image = whole;
      image.files[journal].replace(first, size, size, '\0');
      LogWorld world(1, settings_of(true), small_journal(), {.ignores_case = true});
      start_on(world, image);
      ASSERT_EQ(world.directory().partitions(), (std::vector<TopicPartition>{{"T", PartitionIndex(0)}}));
      ASSERT_EQ(world.read(world.ready("T")).values, (Values{{0, "new"}}));
    }
  }
}

TEST(Journal, an_older_or_missing_journal_deletes_nothing_and_brings_nothing_back) {
  LogWorld origin(11, settings_of(true), small_journal());
  Log& log = fill(origin);
  std::vector<DiskImage> earlier(1);
  origin.external_job_handler = [&](JobId, Job&) {
    earlier.push_back(DiskImage::of(origin.disk));
    return false;
  };
  origin.truncate(log, Offset(4));
  for (int index = 0; index < 9; ++index) {
    origin.append(log, {"k" + std::to_string(index % 3) + "=other"});
    if (index % 3 == 2) OTTLA_ASSERT(log.appender.roll().ok());
    origin.run_until_idle();
  }
  ASSERT_TRUE(log.segments.raise_log_start(Offset(3)).ok());
  ASSERT_EQ(log.segments.release_below_log_start(origin.now), 1U);
  origin.run_until_idle();
  turn(origin, {});
  for (const bool is_compacted : {false, true}) {
    if (is_compacted) compact(origin, log);
    const Content expected = content_of(origin).value();
    const DiskImage latest = DiskImage::of(origin.disk);
    for (size_t at = 0; at < earlier.size(); ++at) {
      SCOPED_TRACE(testing::Message() << "journal " << at << ", compacted " << is_compacted);
      DiskImage image = latest;
      for (const std::string& path : latest.paths("ottla.journal", "")) image.files.erase(path);
      for (const std::string& path : earlier[at].paths("ottla.journal", ""))
        image.files[path] = earlier[at].files[path];
      LogWorld world(1, settings_of(true), small_journal());
      start_on(world, image);
      const Content found = content_of(world).value();
      ASSERT_TRUE(found == expected) << found.start.value() << " " << found.end.value();
      expect_no_segment_deleted(image, world);
    }
  }
  EXPECT_GT(earlier.size(), 10U);
}

TEST(Journal, an_older_journal_with_copies_of_a_deleted_segment_deletes_nothing) {
  LogWorld origin(14, settings_of(true), small_journal());
  Log& log = origin.create();
  origin.append(log, {"a"});
  origin.run_until_idle();
  DiskImage earlier = DiskImage::of(origin.disk);
  origin.append(log, {"b"});
  ASSERT_TRUE(log.appender.roll().ok());
  origin.append(log, {"c"});
  origin.run_until_idle();
  ASSERT_TRUE(log.segments.raise_log_start(Offset(2)).ok());
  ASSERT_EQ(log.segments.release_below_log_start(origin.now), 1U);
  origin.run_until_idle();
  turn(origin, {});
  DiskImage image = DiskImage::of(origin.disk);
  ASSERT_EQ(image.paths("t-0/", kLogSuffix).size(), 1U);
  for (const std::string& path : earlier.paths("ottla.journal", "")) image.files[path] = earlier.files[path];
  LogWorld world(1, settings_of(true), small_journal());
  start_on(world, image);
  EXPECT_EQ(world.read(world.ready()).values, (Values{{2, "c"}}));
}

TEST(Journal, an_older_journal_without_side_files_overwrites_no_later_batches) {
  LogWorld origin(15, settings_of(true), small_journal());
  Log& log = origin.create();
  for (const char* value : {"a", "old"}) origin.append(log, {value});
  origin.run_until_idle();
  DiskImage earlier = DiskImage::of(origin.disk);
  origin.truncate(log, Offset(1));
  origin.epoch = LeaderEpoch(1);
  for (const char* value : {"a longer one", "b"}) origin.append(log, {value});
  origin.sync_files();
  DiskImage image = DiskImage::of(origin.disk);
  for (const std::string& path : earlier.paths("ottla.journal", "")) image.files[path] = earlier.files[path];
  ASSERT_EQ(image.files.erase("t-0/ottla.sums"), 1U);
  LogWorld world(1, settings_of(true), small_journal());
  start_on(world, image);
  EXPECT_EQ(world.load().state(), LogState::quarantined) << "an older journal goes unnoticed";
  const std::string segment = "t-0/" + offset_file_name(Offset(0), kLogSuffix);
  EXPECT_TRUE(DiskImage::of(world.disk).files[segment] == image.files[segment]);
}

TEST(Journal, a_missing_metadata_log_is_lost_although_the_journal_calls_it_new) {
  for (const bool has_other_log : {false, true}) {
    LogWorld origin(1, settings_of(true), small_journal());
    const std::string folder = origin.create_unsynced(std::string(kMetadataTopic)).directory();
    const uint64_t frame = origin.directory().journal.next_frame();
    origin.directory().sync_due();
    while (!origin.directory().journal.is_durable(frame)) {
      ASSERT_GT(origin.jobs.count(), 0U);
      if (auto done = origin.jobs.step()) origin.directory().completed(done->first, std::move(done->second));
    }
    if (has_other_log) origin.create_unsynced();
    DiskImage image = DiskImage::of(origin.disk);
    image.remove_folder(folder);
    LogWorld world(1, settings_of(true), small_journal());
    start_on(world, image);
    EXPECT_EQ(world.directory().has_lost_metadata_log, has_other_log) << "whether the node takes a new voter id";
  }
}

TEST(Journal, an_older_journal_does_not_overwrite_the_same_records_of_a_later_epoch) {
  LogWorld origin(15, settings_of(true), small_journal());
  Log& log = origin.create();
  for (const char* value : {"a", "retried"}) origin.append(log, {value});
  origin.run_until_idle();
  DiskImage earlier = DiskImage::of(origin.disk);
  origin.truncate(log, Offset(1));
  origin.epoch = LeaderEpoch(1);
  for (const char* value : {"retried", "b"}) origin.append(log, {value});
  origin.sync_files();
  DiskImage image = DiskImage::of(origin.disk);
  for (const std::string& path : earlier.paths("ottla.journal", "")) image.files[path] = earlier.files[path];
  ASSERT_EQ(image.files.erase("t-0/ottla.sums"), 1U);
  LogWorld world(1, settings_of(true), small_journal());
  start_on(world, image);
  EXPECT_EQ(world.load().state(), LogState::quarantined) << "an older journal goes unnoticed";
  const std::string segment = "t-0/" + offset_file_name(Offset(0), kLogSuffix);
  EXPECT_TRUE(DiskImage::of(world.disk).files[segment] == image.files[segment]);
}

// Only the last batch of a file can pass for a later one, and only if its offset is still within the segment's reach.
TEST(Journal, a_damaged_offset_or_epoch_is_repaired_from_its_copy_or_reported) {
  LogWorld origin(19, settings_of(true), small_journal());
  Log& log = origin.create();
  for (const char* value : {"a", "b"}) origin.append(log, {value});
  origin.run_until_idle();
  const DiskImage whole = DiskImage::of(origin.disk);
  const std::string segment = "t-0/" + offset_file_name(Offset(0), kLogSuffix);
  for (const size_t batch : {size_t{0}, whole.files.at(segment).size() / 2}) {
    for (size_t at = 0; at < batch_format::kLeaderEpoch + sizeof(int32_t); ++at) {
      SCOPED_TRACE(batch + at);
      DiskImage image = whole;
      image.files[segment][batch + at] ^= 4;
      LogWorld world(1, settings_of(true), small_journal());
      start_on(world, image);
      if (world.load().state() == LogState::quarantined && batch > 0 && at >= sizeof(int32_t)) continue;
      ASSERT_EQ(world.load().state(), LogState::ready);
      ASSERT_TRUE(DiskImage::of(world.disk).files[segment] == whole.files.at(segment));
    }
  }
}

TEST(Journal, a_damaged_epoch_before_a_torn_batch_costs_no_copy) {
  LogWorld origin(19, settings_of(true), small_journal());
  Log& log = origin.create();
  for (const char* value : {"a", "b"}) origin.append(log, {value});
  origin.run_until_idle();
  const DiskImage whole = DiskImage::of(origin.disk);
  const std::string segment = "t-0/" + offset_file_name(Offset(0), kLogSuffix);
  const size_t batch_size = whole.files.at(segment).size() / 2;
  for (const size_t zeros : {size_t{0}, batch_size}) {
    DiskImage image = whole;
    image.files[segment][batch_format::kLeaderEpoch + 3] ^= 4;
    image.files[segment].resize(batch_size);
    image.files[segment].resize(batch_size + zeros);
    LogWorld world(1, settings_of(true), small_journal());
    start_on(world, image);
    ASSERT_EQ(world.load().state(), LogState::ready) << "the copies are dropped";
    EXPECT_TRUE(DiskImage::of(world.disk).files[segment] == whole.files.at(segment));
  }
}

TEST(Journal, an_import_keeps_the_bytes_from_a_wrong_batch_on) {
  LogWorld origin(16, settings_of(true), small_journal());
  Log& log = origin.create();
  origin.append(log, {"a"});
  const auto first_size = static_cast<size_t>(log.size());
  for (const char* value : {"b", "c"}) origin.append(log, {value});
  origin.run_until_idle();
  DiskImage image = DiskImage::of(origin.disk);
  for (const std::string& path : image.paths("ottla.journal", "")) image.files.erase(path);
  const std::string segment = "t-0/" + offset_file_name(Offset(0), kLogSuffix);
  image.files[segment][2 * first_size - 1] ^= 1;
  LogWorld world(1, settings_of(true), small_journal());
  start_on(world, image);
  EXPECT_EQ(world.lines.count_of("the journal is missing"), 1U);
  EXPECT_EQ(world.ready().log_end(), Offset(1));
  EXPECT_TRUE(DiskImage::of(world.disk).files[segment + ".stray"] == image.files[segment].substr(first_size));
}

TEST(Journal, a_retried_batch_is_a_duplicate_after_an_import_and_a_restart) {
  const auto sent = [](int32_t sequence) {
    return ProducerFields{.id = ProducerId(5), .epoch = ProducerEpoch(0), .sequence = Sequence(sequence)};
  };
  LogWorld origin(18, settings_of(true), small_journal());
  Log& log = origin.create();
  for (int32_t sequence = 0; sequence < 4; ++sequence) {
    if (sequence == 3) {
      ASSERT_TRUE(log.appender.roll().ok());
    }
    origin.append(log, {"a"}, sent(sequence));
    origin.run_until_idle();
  }
  DiskImage image = DiskImage::of(origin.disk);
  for (const std::string& path : image.paths("ottla.journal", "")) image.files.erase(path);
  LogWorld world(1, settings_of(true), small_journal());
  start_on(world, image);
  ASSERT_EQ(world.ready().log_end(), Offset(4));
  world.run_until_idle();
  world.crash();
  for (int32_t sequence = 0; sequence < 4; ++sequence)
    EXPECT_TRUE(world.append(world.ready(), {"a"}, sent(sequence)).duplicate) << sequence;
}

TEST(Journal, an_import_sets_aside_the_segments_behind_a_torn_one) {
  LogWorld origin(12, settings_of(true), small_journal());
  fill(origin);
  DiskImage image = DiskImage::of(origin.disk);
  for (const std::string& path : image.paths("ottla.journal", "")) image.files.erase(path);
  image.files["t-0/" + offset_file_name(Offset(3), kLogSuffix)].pop_back();
  LogWorld world(1, settings_of(true), small_journal());
  start_on(world, image);
  EXPECT_EQ(world.ready().log_end(), Offset(5));
  EXPECT_TRUE(world.ready().may_lack_records());
  EXPECT_EQ(DiskImage::of(world.disk).paths("t-0/", ".log.stray").size(), 2U);
}

TEST(Journal, reserves_space_for_the_manifests_of_an_import) {
  LogWorld origin(17, settings_of(false), small_journal());
  Log& filled = origin.create();
  for (int segment = 0; segment < 3000; ++segment) {
    origin.append(filled, {"a"});
    ASSERT_TRUE(filled.appender.roll().ok());
  }
  origin.run_until_idle();
  DiskImage image = DiskImage::of(origin.disk);
  for (const std::string& path : image.paths("ottla.journal", "")) image.files.erase(path);
  LogDirectoryOptions options;
  options.journal_file_size_max = 128 * limits::kKiB;
  LogWorld world(1, settings_of(false), options);
  start_on(world, image);
  Log& log = world.ready();
  for (int64_t start = 1; start <= 20; ++start) {
    const DiskSpace space = world.disk.space().value();
    world.disk.set_capacity(space.capacity - space.available);
    ASSERT_TRUE(log.segments.raise_log_start(Offset(start)).ok());
    world.run_until_idle();
    ASSERT_EQ(log.durability.durable_log_start(), Offset(start));
  }
  EXPECT_GT(world.directory().journal.metrics().checkpoint_count, 0U);
}

TEST(Journal, of_a_later_version_ends_the_start) {
  LogWorld origin(13, settings_of(true), small_journal());
  origin.create();
  DiskImage image = DiskImage::of(origin.disk);
  std::string& bytes = image.files[journal_files(origin).back().name()];
  BytesBuffer header;
  FramedFileWriter frame("otjl", 2, header);
  header.append(BytesView::of(bytes).first(kFrameHeaderSize).from(header.size()));
  frame.finish();
  bytes.replace(0, kFrameHeaderSize, header.view().text());
  LogWorld world(1);
  image.write_to(world.disk);
  EXPECT_EQ(world.start().error(), IoError::unsupported);
}

TEST(Journal, a_directory_from_before_it_ends_the_start_and_stays_unchanged) {
  LogWorld origin(13, settings_of(true), small_journal());
  origin.create();
  DiskImage image = DiskImage::of(origin.disk);
  for (const JournalFile& file : journal_files(origin)) image.files.erase(file.name());
  image.files["ottla.checkpoint"] = "otck";
  image.files[std::string(kCleanShutdownFile)] = "{}";
  LogWorld world(1);
  image.write_to(world.disk);
  EXPECT_EQ(world.start().error(), IoError::unsupported);
  EXPECT_EQ(DiskImage::of(world.disk).files, image.files);
}

}  // namespace ottla::log_testing::journal_tests
