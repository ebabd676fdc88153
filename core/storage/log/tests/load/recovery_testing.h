// The steps that tests of recovery share.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/io/whole_file.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::recovery_testing {

// Options with the smallest journal, for tests that start thousands of directories.
inline LogDirectoryOptions small_journal() {
  LogDirectoryOptions options;
  options.journal_file_size_max = 4 * kFrameAlignment;
  return options;
}

// Syncs all segments, seals the closed ones and checkpoints the journal, which then has no copies of batches.
inline void checkpoint(log_testing::LogWorld& world) {
  world.run_until_idle();
  world.directory().sync_files();
  world.run_until_idle();
  world.now = world.now + Duration::from_s(61);
  world.directory().tick(world.now, world.wall);
  world.run_until_idle();
  world.directory().checkpoint();
  world.run_until_idle();
}

// Shuts down cleanly, and does not start again.
inline void stop(log_testing::LogWorld& world) {
  world.run_until_idle();
  world.directory().stop();
  for (int turn = 0; turn < 100 && !world.directory().stopped(); ++turn) {
    world.directory().tick(world.now, world.wall);
    world.run_jobs();
  }
  ASSERT_TRUE(world.directory().stopped());
}

// The names of the journal's files, in order, without the spare one.
inline std::vector<std::string> journal_files(Disk& disk) {
  std::vector<std::string> found;
  const auto entries = disk.list("");
  for (const DirectoryEntry& entry : *entries) {
    if (JournalFile::parse(entry.name).has_value()) found.push_back(entry.name);
  }
  return found;
}

// The next start imports all logs.
inline void unlink_journal(Disk& disk) {
  for (const std::string& name : journal_files(disk)) ASSERT_TRUE(disk.unlink(name).ok());
  ASSERT_TRUE(disk.sync_directory("").ok());
}

// Makes a stopped directory look as if Kafka had used it since.
inline void mark_used_by_kafka(Disk& disk) {
  ASSERT_TRUE(replace_file(disk, kHighWatermarkFile, BytesView::of("0\n0\n")).ok());
}

}  // namespace ottla::recovery_testing
