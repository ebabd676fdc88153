#include "core/storage/remote/reader.h"

#include <gtest/gtest.h>

#include "core/foundation/base/tests/environment_testing.h"
#include "core/protocol/record/batch_view.h"
#include "core/sim/sim_log.h"
#include "core/storage/remote/tests/remote_testing.h"

namespace ottla::remote::reader_test {
namespace {

using Outcome = RemoteRead::Outcome;

// Runs a reader whose jobs wait until the test lets them run.
class ReaderHost final : public Jobs {
 public:
  explicit ReaderHost(size_t memory_size_max = 1 << 20, uint64_t seed = 1)
      : folder(seed),
        reader({&folder.bucket, TestFolder::kLayout, memory_size_max, 1 << 20, [this](LogNumber) { ++wake_count; }},
               node, *this, sink, now) {
    folder.page_entry_count = 1024;
  }

  JobId start(std::unique_ptr<Job> job) override {
    jobs.emplace_back(JobId(++job_count), std::move(job));
    return jobs.back().first;
  }
  void run_job(size_t at = 0) {
    const auto [id, job] = std::move(jobs[at]);
    jobs.erase(jobs.begin() + static_cast<ptrdiff_t>(at));
    run_to_completion(*job);
    ASSERT_TRUE(reader.completed(id, *job));
  }
  void run_jobs() {
    while (!jobs.empty()) run_job();
  }
  void pass(Duration time) {
    const Instant until = now + time;
    while (now < until) {
      now = std::min(until, reader.next_deadline());
      reader.tick();
    }
  }

  [[nodiscard]] Source source(uint32_t log = 1) const {
    return {LogNumber(log), epoch, folder.log(), folder.record.end()};
  }
  RemoteRead try_read(int64_t offset, int64_t size_max = 1 << 20, uint32_t log = 1) {
    return reader.read(source(log), {.offset = Offset(offset), .end = folder.record.end(), .size_max = size_max});
  }
  RemoteRead read(int64_t offset, int64_t size_max = 1 << 20) {
    RemoteRead found = try_read(offset, size_max);
    for (; found.outcome == Outcome::pending && !jobs.empty(); found = try_read(offset, size_max)) run_job();
    return found;
  }
  // Compares what was read with the batches of the upload, and returns the offset to read next.
  int64_t check(int64_t offset, const RemoteRead& found) const {
    const FileSlice& slice = found.read.records;
    EXPECT_GT(slice.size, 0) << offset;
    std::vector<uint8_t> bytes(static_cast<size_t>(slice.size));
    EXPECT_TRUE(slice.size == 0 || read_exactly(*slice.file, slice.position, bytes).ok());
    BytesBuffer expected;
    while (expected.size() < bytes.size()) {
      expected.append(folder.batch_at(Offset(offset)));
      offset = BatchView::only(folder.batch_at(Offset(offset)))->next_offset().value();
    }
    EXPECT_TRUE(expected.view() == BytesView(bytes)) << "wrong bytes are served below offset " << offset;
    EXPECT_EQ(found.read.end_max.value(), offset);
    return bytes.empty() ? INT64_MAX : offset;
  }
  [[nodiscard]] uint64_t get_count() const { return folder.bucket.request_count(sim::BucketOperation::get); }
  void set(std::string_view name, std::string_view value) {
    ASSERT_TRUE(node.set(name, value, ConfigSource::static_broker).ok());
  }

  TestFolder folder;
  SettingValues node{SettingScope::node, SettingProfile::node};
  sim::SimLog sink;
  Instant now = Instant::from_ns(1);
  LeaderEpoch epoch{0};
  std::deque<std::pair<JobId, std::unique_ptr<Job>>> jobs;
  uint64_t job_count = 0;
  int wake_count = 0;
  Reader reader;
};

TEST(RemoteReader, loads_a_block_once_for_all_who_wait_and_forgets_it_after_a_while) {
  ReaderHost host;
  host.folder.upload(4);
  EXPECT_EQ(host.try_read(0).outcome, Outcome::pending);
  EXPECT_EQ(host.try_read(0).outcome, Outcome::pending);
  ASSERT_EQ(host.jobs.size(), 1U);
  host.run_jobs();
  EXPECT_EQ(host.wake_count, 1);
  for (const int64_t offset : {0, 3, 1, 0, 2}) EXPECT_EQ(host.check(offset, host.try_read(offset)), offset / 2 * 2 + 2);
  EXPECT_EQ(host.get_count(), 2U);
  EXPECT_EQ(host.reader.traffic().requests[Traffic::get], 2U);
  host.pass(Duration::from_s(70));
  EXPECT_EQ(host.reader.memory_size(), 0U);
  EXPECT_TRUE(host.reader.is_idle());
}

TEST(RemoteReader, keeps_the_limits_of_a_request) {
  ReaderHost host;
  host.folder.upload(4);
  EXPECT_EQ(host.check(0, host.read(0, 1)), 1);
  const auto size_of = [&](const ReadRequest& request) {
    return host.reader.read(host.source(), request).read.records.size / std::ssize(host.folder.batch_at(Offset(0)));
  };
  EXPECT_EQ(size_of({.offset = Offset(0), .end = Offset(4), .size_max = 1, .at_least_one = false}), 0);
  EXPECT_EQ(size_of({.offset = Offset(0), .end = Offset(4), .size_max = 300}), 1);
  EXPECT_EQ(size_of({.offset = Offset(0), .end = Offset(1), .size_max = 1000}), 1);
  EXPECT_EQ(size_of({.offset = Offset(0), .end = Offset(4), .size_max = 1000}), 2);
}

TEST(RemoteReader, reads_ahead_of_a_sequential_reader_with_one_request_for_four_blocks) {
  ReaderHost host;
  host.folder.upload(160);
  size_t running_max = 0;
  for (int64_t offset = 0; offset < 160;) {
    offset = host.check(offset, host.read(offset));
    running_max = std::max(running_max, host.jobs.size());
  }
  EXPECT_EQ(host.get_count(), 1U + 160 / 2 / 4);
  EXPECT_EQ(running_max, 4U);
}

TEST(RemoteReader, replaces_a_finished_load_as_soon_as_its_first_block_is_read) {
  ReaderHost host;
  host.folder.upload(160);
  for (int64_t offset = 0; offset < 120;) {
    offset = host.check(offset, host.read(offset));
    EXPECT_EQ(host.jobs.size(), 4U) << offset;
  }
}

TEST(RemoteReader, serves_a_seek_with_one_request_once_it_has_the_index) {
  ReaderHost host;
  host.folder.page_entry_count = 16;
  host.folder.upload(160);
  EXPECT_EQ(host.check(41, host.read(41)), 42);
  EXPECT_EQ(host.get_count(), 3U);
  EXPECT_EQ(host.check(55, host.read(55)), 56);
  EXPECT_EQ(host.get_count(), 4U);
  EXPECT_TRUE(host.jobs.empty()) << "a seek reads ahead";
}

// The offsets may have other records after an unclean election or a take-over.
TEST(RemoteReader, serves_no_block_that_was_loaded_in_another_epoch) {
  ReaderHost host;
  host.folder.upload(2);
  ASSERT_EQ(host.read(0).outcome, Outcome::found);
  host.epoch = LeaderEpoch(1);
  EXPECT_EQ(host.try_read(0).outcome, Outcome::pending);
}

TEST(RemoteReader, fails_during_an_outage_without_flooding_the_bucket_and_then_recovers) {
  ReaderHost host;
  host.folder.upload(4);
  host.folder.bucket.faults().outage = BucketError::unavailable;
  for (int attempt = 0; attempt < 100; ++attempt) EXPECT_EQ(host.read(0).outcome, Outcome::failed);
  EXPECT_EQ(host.job_count, 1U);
  EXPECT_EQ(host.reader.problems().size(), 1U);
  EXPECT_TRUE(host.reader.take_missed().empty());
  host.folder.bucket.faults().outage.reset();
  host.pass(Duration::from_s(1));
  EXPECT_EQ(host.check(0, host.read(0)), 2);
  EXPECT_TRUE(host.reader.problems().empty());
}

TEST(RemoteReader, tries_again_at_once_if_a_commit_has_replaced_the_root_that_it_missed) {
  ReaderHost host;
  host.folder.upload(4);
  ASSERT_EQ(host.try_read(0).outcome, Outcome::pending);
  host.folder.upload(4);
  host.folder.sweep(Sweep::Scope::roots);
  host.run_jobs();
  EXPECT_EQ(host.reader.take_missed(), std::vector{LogNumber(1)});
  EXPECT_EQ(host.check(0, host.read(0)), 2);
}

TEST(RemoteReader, fails_above_the_remote_end) {
  ReaderHost host;
  host.folder.upload(4);
  EXPECT_EQ(host.read(4).outcome, Outcome::failed);
}

TEST(RemoteReader, serves_the_blocks_around_a_damaged_one) {
  ReaderHost host;
  host.folder.upload(8);
  const IndexEntry& entry = host.folder.root->entries[1];
  host.folder.bucket.flip_bit(object_key(host.folder.record.folder, entry.object),
                              static_cast<size_t>(entry.position + entry.length / 2));
  EXPECT_EQ(host.check(0, host.read(0)), 2);
  EXPECT_EQ(host.read(2).outcome, Outcome::failed) << "a damaged block is served";
  host.pass(Duration::from_s(1));
  EXPECT_EQ(host.check(4, host.read(4)), 6);
}

TEST(RemoteReader, bounds_the_loads_of_a_partition_and_of_the_node) {
  ReaderHost host;
  host.set("remote.log.reader.threads", "20");
  host.folder.upload(100);
  for (int64_t offset = 0; offset < 100; ++offset) host.try_read(offset);
  EXPECT_EQ(host.jobs.size(), 16U);
  for (uint32_t log = 2; log < 12; ++log) host.try_read(0, 1, log);
  EXPECT_EQ(host.jobs.size(), 20U);
  host.run_jobs();
  EXPECT_EQ(host.wake_count, 26);
}

TEST(RemoteReader, keeps_the_rate_limit) {
  ReaderHost host;
  host.set("remote.log.manager.fetch.max.bytes.per.second", "3000");
  host.folder.upload(160);
  const Instant began = host.now;
  for (int64_t offset = 0; offset < 160 && host.now < began + Duration::from_s(60);) {
    const RemoteRead found = host.read(offset);
    if (found.outcome == Outcome::found) offset = host.check(offset, found);
    if (found.outcome != Outcome::found) host.pass(Duration::from_ms(10));
  }
  // The 80 blocks have 30,000 bytes. The first second's worth and the last load need no wait.
  EXPECT_NEAR(static_cast<double>((host.now - began).ms()), 8600, 400);
}

TEST(RemoteReader, makes_room_for_uploads) {
  ReaderHost host(10'000);
  host.folder.upload(40);
  for (int64_t offset = 0; offset < 40;) offset = host.check(offset, host.read(offset));
  ASSERT_GT(host.reader.memory_size(), 5000U);
  host.reader.set_upload_size(5000);
  EXPECT_LE(host.reader.memory_size(), 10'000U);
}

TEST(RemoteReader, runs_a_few_searches_at_a_time_and_drops_those_that_nobody_awaits) {
  ReaderHost host;
  host.folder.upload(40);
  std::vector<std::shared_ptr<const Search>> searches;
  for (int64_t ms = 1000; ms < 1010; ++ms) {
    searches.push_back(host.reader.search(
        host.source(), {TimestampSearch::first, Timestamp::from_ms(ms), Offset(0), Offset(40), INT32_MAX}));
  }
  EXPECT_EQ(host.jobs.size(), 4U);
  searches.erase(searches.begin(), searches.end() - 1);
  host.run_jobs();
  EXPECT_EQ(host.job_count, 5U);
  ASSERT_TRUE(searches[0]->is_done);
  EXPECT_EQ(searches[0]->records.found().value().offset, Offset(9));
}

// A consumer that waits asks again only after it was woken, so a lost wake-up fails this test, too.
TEST(RemoteReader, brings_all_consumers_to_the_end_with_any_memory_and_a_failing_bucket) {
  struct Consumer {
    int64_t offset = 0;
    uint32_t log = 0;
    int waits_since = -1;
  };
  for (uint64_t seed = first_seed(); seed < first_seed() + seed_count(40); ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    const size_t memory_size_max = std::array<size_t, 4>{0, 1000, 8000, 40'000}[seed % 4];
    ReaderHost host(memory_size_max, seed);
    host.folder.page_entry_count = 3;
    host.folder.is_irregular = true;
    for (int round = 0; round < 6; ++round) host.folder.upload(15);
    host.folder.bucket.faults().fail_per_mille = host.folder.bucket.faults().flip_per_mille = seed % 3 == 0 ? 0 : 250;
    const int64_t end = host.folder.record.end().value();
    std::vector<Consumer> consumers(1 + prng.below(24));
    for (Consumer& consumer : consumers)
      consumer = {prng.between(0, end - 1), static_cast<uint32_t>(1 + prng.below(1 + seed % 5))};
    for (int step = 0; !consumers.empty(); ++step) {
      ASSERT_LT(step, 200'000) << "the consumers make no progress";
      Consumer& consumer = prng.pick(std::span(consumers));
      if (consumer.waits_since != host.wake_count) {
        const RemoteRead found = host.try_read(consumer.offset, prng.between(1, 1000), consumer.log);
        if (found.outcome == Outcome::found) consumer.offset = host.check(consumer.offset, found);
        if (found.outcome == Outcome::pending) consumer.waits_since = host.wake_count;
      }
      std::erase_if(consumers, [&](const Consumer& each) { return each.offset >= end; });
      if (!host.jobs.empty() && prng.chance(1, 3)) host.run_job(prng.below(host.jobs.size()));
      host.pass(Duration::from_ms(20));
      // One load may exceed the limit, and the bookkeeping of tiny blocks is larger than they are.
      ASSERT_LE(host.reader.memory_size(), 2 * memory_size_max + 8 * TestFolder::kLayout.block_size);
    }
    host.run_jobs();
    host.pass(Duration::from_s(70));
    host.run_jobs();
    host.pass(Duration::from_s(70));
    EXPECT_EQ(host.reader.memory_size(), 0U);
  }
}

}  // namespace
}  // namespace ottla::remote::reader_test
