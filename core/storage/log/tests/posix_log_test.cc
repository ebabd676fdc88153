// The log on the operating system's disk. These tests cover what the simulated disk cannot show.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "core/foundation/base/tests/alloc_count_testing.h"
#include "core/foundation/os/posix_disk.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {
namespace {

class PosixLog : public ::testing::Test {
 protected:
  PosixLog() : disk_(PosixDisk::open(directory_.path()).value()) { start(); }
  ~PosixLog() override {
    jobs_.drop_all();
    logs_.reset();
  }
  void start() {
    logs_.reset();
    logs_ = LogDirectory::start(*disk_, jobs_, lines_, marks_, entropy_, options_, Instant()).value();
  }
  void run_until_idle() {
    do {
      while (jobs_.count() > 0) {
        if (auto done = jobs_.step()) logs_->completed(done->first, std::move(done->second));
      }
      logs_->sync();
    } while (jobs_.count() > 0);
  }
  Bytes batch(size_t size) {
    BytesBuffer out;
    const std::string value(size, 'v');
    BatchBuilder builder;
    builder.start({}, out);
    builder.append({.timestamp = Timestamp::from_ms(1000), .value = BytesView::of(value)});
    builder.finish();
    return out.freeze();
  }
  static LeaderAppend append_of(const Bytes& bytes) {
    return {.batch = bytes, .epoch = LeaderEpoch(0), .max_timestamp = Timestamp::from_ms(1000)};
  }

  TemporaryDirectory directory_;
  std::unique_ptr<PosixDisk> disk_;
  TestJobs jobs_;
  Marks marks_;
  sim::SimLog lines_;
  sim::SeededEntropy entropy_{1};
  LogDirectoryOptions options_;
  std::unique_ptr<LogDirectory> logs_;
};

TEST_F(PosixLog, appends_syncs_and_starts_again) {
  Log& log = **logs_->create({"t", PartitionIndex(0)}, LogWorld::topic_id("t"), options_.settings);
  const Bytes sent = batch(1000);
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(log.appender.append_as_leader(append_of(sent)).ok());
  EXPECT_EQ(log.durable_end(), Offset(0));
  run_until_idle();
  EXPECT_EQ(log.durable_end(), Offset(100));
  start();
  Log* again = logs_->find({"t", PartitionIndex(0)});
  ASSERT_NE(again, nullptr);
  again->loader.load();
  run_until_idle();
  ASSERT_EQ(again->state(), LogState::ready) << again->failure_reason();
  EXPECT_EQ(again->log_end(), Offset(100));
  const auto read =
      again->reader.read({.offset = Offset(42), .end = Offset(100), .size_max = 1 << 20, .may_block = true});
  ASSERT_TRUE(read.ok() && !read->needs_cold_read);
  EXPECT_EQ(LogWorld::values_of(read->records).size(), 58U);
}

// The loop sends slices, and must not wait for the disk. Batches that were read before may have left memory since.
TEST_F(PosixLog, a_slice_whose_middle_has_left_memory_is_cold) {
  Log& log = **logs_->create({"t", PartitionIndex(0)}, LogWorld::topic_id("t"), options_.settings);
  const Bytes sent = batch(4'000'000);  // the system may only forget 2 MiB or more at once
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(log.appender.append_as_leader(append_of(sent)).ok());
  run_until_idle();
  const ReadRequest request{.offset = Offset(0), .end = Offset(3), .size_max = 16 << 20};
  const auto warm = log.reader.read(request);
  ASSERT_TRUE(warm.ok() && !warm->needs_cold_read);
  EXPECT_EQ(LogWorld::values_of(warm->records).size(), 3U);
  const File& file = *warm->records.file;
  // A look at missing bytes makes the system read them, and a fast disk may have them before the call returns.
  const auto ever_after_eviction = [&](const auto& is_missing) {
    for (int attempt = 0; attempt < 100; ++attempt) {
      EXPECT_EQ(::posix_fadvise(file.descriptor(), 5'000'000, 5'000'000, POSIX_FADV_DONTNEED), 0);
      if (is_missing()) return true;
    }
    return false;
  };
  uint8_t byte = 0;
  if (!ever_after_eviction([&] { return !file.read_cached(7'500'000, {&byte, 1}).ok(); })) {
    GTEST_SKIP() << "this machine cannot evict a temporary file from memory";
  }
  EXPECT_TRUE(ever_after_eviction([&] { return log.reader.read(request).value().needs_cold_read; }));
  ReadRequest blocking = request;
  blocking.may_block = true;
  const auto waited = log.reader.read(blocking);
  ASSERT_TRUE(waited.ok() && !waited->needs_cold_read);
  EXPECT_EQ(waited->records.size, warm->records.size);
}

// Looks at the space that a segment takes on the disk, as `du` does.
TEST_F(PosixLog, reserves_space_ahead_of_a_growing_segment_and_frees_it_when_it_closes) {
  LogSettings settings;
  settings.segment_size_max = 8 << 20;
  Log& log =
      **logs_->create({"t", PartitionIndex(0)}, LogWorld::topic_id("t"), std::make_shared<const LogSettings>(settings));
  const auto allocated = [&](const char* base) {
    struct stat status{};
    EXPECT_EQ(::stat((directory_.path() + "/t-0/" + base + ".log").c_str(), &status), 0);
    return static_cast<int64_t>(status.st_blocks) * 512;
  };
  const std::string first = "00000000000000000000";
  const Bytes small = batch(1000);
  ASSERT_TRUE(log.appender.append_as_leader(append_of(small)).ok());
  EXPECT_LT(allocated(first.c_str()), 100'000) << "a small segment reserves nothing";
  const Bytes sent = batch(700'000);
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(log.appender.append_as_leader(append_of(sent)).ok());
  const auto probe = disk_->create("probe");
  ASSERT_TRUE(probe.ok());
  if (const auto reserved = (*probe)->preallocate(4096); !reserved.ok() && reserved.error() == IoError::unsupported) {
    GTEST_SKIP() << "this machine cannot reserve space in a temporary file";
  }
  EXPECT_GT(marks_.count(Mark::reserved_ahead), 0U);
  EXPECT_GT(allocated(first.c_str()), log.segments.active().size() + 500'000);
  EXPECT_LE(allocated(first.c_str()), 2 * log.segments.active().size() + 100'000)
      << "it reserves no more than its own size";
  ASSERT_TRUE(log.appender.roll().ok());
  EXPECT_LT(allocated(first.c_str()), log.segments[0].size() + 100'000);

  // Space that a killed process reserved is freed when the segment closes.
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(log.appender.append_as_leader(append_of(sent)).ok());
  run_until_idle();
  start();
  Log& again = *logs_->find({"t", PartitionIndex(0)});
  again.loader.load();
  run_until_idle();
  ASSERT_EQ(again.state(), LogState::ready) << again.failure_reason();
  ASSERT_EQ(again.log_end(), Offset(7));
  const char* second = "00000000000000000004";
  EXPECT_GT(allocated(second), again.segments.active().size() + 500'000);
  ASSERT_TRUE(again.appender.roll().ok());
  EXPECT_LT(allocated(second), again.segments[1].size() + 100'000);

  // A shutdown also gives it back, and so does a full disk.
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(again.appender.append_as_leader(append_of(sent)).ok());
  const char* third = "00000000000000000007";
  EXPECT_GT(allocated(third), again.segments.active().size() + 500'000);
  logs_->on_disk_full();
  EXPECT_LT(allocated(third), again.segments.active().size() + 100'000);
  ASSERT_TRUE(again.appender.append_as_leader(append_of(sent)).ok());
  EXPECT_LT(allocated(third), again.segments.active().size() + 100'000) << "nothing is reserved again so soon";
  logs_->tick(Instant() + Duration::from_s(100), Timestamp::from_ms(1000));
  run_until_idle();
  ASSERT_TRUE(again.appender.append_as_leader(append_of(sent)).ok());
  EXPECT_GT(allocated(third), again.segments.active().size() + 500'000);
  run_until_idle();
  start();
  Log& last = *logs_->find({"t", PartitionIndex(0)});
  last.loader.load();
  run_until_idle();
  EXPECT_GT(allocated(third), last.segments.active().size() + 500'000) << "the killed process had reserved space";
  logs_->stop();
  run_until_idle();
  ASSERT_TRUE(logs_->stopped());
  EXPECT_LT(allocated(third), last.segments.active().size() + 100'000);
}

TEST_F(PosixLog, an_append_allocates_nothing) {
  Log& log = **logs_->create({"t", PartitionIndex(0)}, LogWorld::topic_id("t"), options_.settings);
  const Bytes sent = batch(100);
  // The ring of unsynced batches, the checksums and the indexes grow by doubling. After that an append allocates
  // nothing.
  for (int i = 0; i < 520; ++i) ASSERT_TRUE(log.appender.append_as_leader(append_of(sent)).ok());
  run_until_idle();
  const AllocCount count;
  for (int i = 0; i < 500; ++i) ASSERT_TRUE(log.appender.append_as_leader(append_of(sent)).ok());
  // 500 batches of 168 bytes fill 21 intervals of the sparse indexes, so each index's array doubles at most once.
  EXPECT_LE(count.so_far(), 2U);
}

}  // namespace
}  // namespace ottla::log_testing
