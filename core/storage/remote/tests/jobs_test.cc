// The jobs of uploads, sweeps, searches and listings, on a simulated bucket.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <set>

#include "core/foundation/base/tests/environment_testing.h"
#include "core/protocol/record/batch_view.h"
#include "core/storage/remote/tests/remote_testing.h"
#include "core/storage/remote/upload_jobs.h"

namespace ottla::remote::jobs_test {
namespace {

using Scope = Sweep::Scope;
using sim::BucketOperation;
using testing::HasSubstr;

template <class J, class... Arguments>
std::unique_ptr<J> run(Arguments&&... arguments) {
  auto job = std::make_unique<J>(std::forward<Arguments>(arguments)...);
  run_to_completion(*job);
  return job;
}

size_t object_count(const TestFolder& folder, const UploadId& upload) {
  return folder.bucket.keys(data_folder(folder.record.folder) + "/" + upload_name(upload)).size();
}

std::vector<std::string> removals_of(TestFolder& folder, const std::function<void()>& work) {
  std::vector<std::string> keys;
  folder.bucket.observe([&](BucketOperation operation, const std::string& key) {
    if (operation == BucketOperation::remove) keys.push_back(key);
  });
  work();
  folder.bucket.observe(nullptr);
  return keys;
}

// --- EncodeObject

class Encoding : public testing::Test {
 protected:
  void add(int64_t base, int32_t epoch, size_t count = 1) {
    batches.append(test_batch(Offset(base), LeaderEpoch(epoch), std::vector<int64_t>(count, 1000 + base)));
  }
  std::unique_ptr<EncodeObject> encode(int64_t start, int64_t end) {
    return run<EncodeObject>(EncodeObject::Input{
        {{Offset(end), 1, {}}, 0}, slice_of(batches.view()), Offset(start), Offset(end), LeaderEpoch(9), aborted, 400});
  }
  static std::vector<Block> blocks_of(EncodeObject& job) {
    EXPECT_EQ(job.error(), "");
    const Bytes bytes = job.take_bytes();
    std::vector<Block> blocks;
    for (const IndexEntry& entry : job.entries()) {
      const BytesView part = bytes.view().slice(static_cast<size_t>(entry.position), static_cast<size_t>(entry.length));
      blocks.push_back(decode_block(entry, part).value());
    }
    return blocks;
  }

  BytesBuffer batches;
  std::vector<AbortedTransaction> aborted;
};

TEST_F(Encoding, ends_a_block_at_its_size_and_at_an_epoch_and_keeps_a_large_batch_whole) {
  for (const int64_t base : {0, 1, 2}) add(base, 1);
  add(3, 2);
  add(4, 2, 10);
  add(20, 2);
  aborted = {{ProducerId(7), Offset(2), Offset(3), Offset(0)}};
  const auto job = encode(0, 21);
  std::vector<std::tuple<int64_t, int64_t, int32_t, int64_t, bool>> entries;
  for (const IndexEntry& entry : job->entries()) {
    entries.emplace_back(entry.start.value(), entry.end.value(), entry.last_epoch.value(), entry.largest_timestamp.ms(),
                         entry.ends_span);
  }
  EXPECT_EQ(entries, (decltype(entries){{0, 2, 1, 1001, false},
                                        {2, 3, 1, 1002, false},
                                        {3, 4, 2, 1003, false},
                                        {4, 14, 2, 1004, false},
                                        {14, 21, 2, 1020, true}}));
  BytesBuffer all;
  std::vector<size_t> aborted_counts;
  for (const Block& block : blocks_of(*job)) {
    all.append(block.batches);
    aborted_counts.push_back(block.aborted.size());
  }
  EXPECT_TRUE(all.view() == batches.view());
  EXPECT_EQ(aborted_counts, (std::vector<size_t>{0, 1, 1, 0, 0}));
}

TEST_F(Encoding, may_begin_in_the_middle_of_a_batch) {
  add(0, 1, 3);
  const std::vector<Block> blocks = blocks_of(*encode(2, 3));
  ASSERT_EQ(blocks.size(), 1U);
  EXPECT_EQ(blocks[0].start, Offset(2));
}

TEST_F(Encoding, writes_an_empty_batch_for_offsets_without_batches) {
  const std::vector<Block> blocks = blocks_of(*encode(5, 9));
  ASSERT_EQ(blocks.size(), 1U);
  const BatchView batch = BatchView::only(blocks[0].batches).value();
  EXPECT_EQ(batch.next_offset(), Offset(9));
  EXPECT_EQ(batch.record_count(), 0);
  EXPECT_EQ(batch.leader_epoch(), LeaderEpoch(9));
}

// A batch's checksum leaves out its offset and its epoch. The order of the offsets protects the first, but not the second.
TEST_F(Encoding, refuses_a_batch_with_a_damaged_byte) {
  for (const int64_t base : {0, 1, 2}) add(base, 1);
  const size_t batch_size = batches.size() / 3;
  for (size_t at = 0; at < batches.size(); ++at) {
    if (at % batch_size >= batch_format::kLeaderEpoch && at % batch_size < batch_format::kLeaderEpoch + 4) continue;
    batches.data()[at] ^= 0x10;
    EXPECT_NE(encode(0, 3)->error(), "") << "a damaged batch is uploaded: byte " << at;
    batches.data()[at] ^= 0x10;
  }
}

TEST_F(Encoding, refuses_batches_outside_its_offsets) {
  for (const int64_t base : {0, 1, 2}) add(base, 1);
  EXPECT_THAT(encode(0, 2)->error(), HasSubstr("offset 2"));
  EXPECT_THAT(encode(1, 3)->error(), HasSubstr("offset 1"));
}

// --- All jobs

TEST(BucketJob, repeats_a_request_only_if_its_failure_may_pass) {
  TestFolder folder;
  for (const auto& [kind, count] : {std::pair(BucketError::unavailable, 3U), std::pair(BucketError::refused, 1U)}) {
    folder.bucket.faults().outage = kind;
    const auto job = run<PutObject>(folder.bucket, "key", Bytes::copy_of(BytesView::of("x")));
    EXPECT_EQ(job->error().value().kind, kind);
    EXPECT_EQ(job->traffic().failures[Traffic::put], count);
  }
}

TEST(BucketJob, makes_no_request_after_it_was_stopped) {
  TestFolder folder;
  for (int count = 0; count < 3; ++count) folder.upload(1);
  Sweep sweep(folder.bucket, folder.log(), folder.roots(), Scope::roots, nullptr);
  const auto stop = std::make_shared<std::atomic<bool>>(false);
  sweep.set_stop_flag(stop);
  ASSERT_EQ(sweep.step(), Job::Step::more);
  *stop = true;
  EXPECT_EQ(sweep.step(), Job::Step::done);
  EXPECT_TRUE(sweep.error().has_value());
  EXPECT_EQ(folder.roots().size(), 2U);
}

// --- WriteRoot

// A root has less than two pages of entries for each level of the tree.
size_t entry_count_max(const TestFolder& folder) {
  const auto count = static_cast<double>(folder.page_entry_count);
  const auto levels = static_cast<size_t>(std::log(static_cast<double>(folder.records.size() + 1)) / std::log(count));
  return 2 * folder.page_entry_count * (levels + 1);
}

void change_randomly(TestFolder& folder, Prng& prng) {
  if (prng.chance(1, 5)) (void)folder.write(static_cast<int>(prng.below(20)));
  if (prng.chance(1, 4)) {
    const int64_t start = folder.record.start.value();
    const int64_t end = std::ssize(folder.records);
    folder.raise_start(Offset(prng.between(start, prng.chance(1, 8) ? end : start + (end - start) / 4)));
  }
  folder.upload(static_cast<int>(prng.below(prng.chance(1, 10) ? 100 : 8)));
}

TEST(WriteRoot, keeps_every_batch_and_a_small_root_through_random_uploads_deletions_and_sweeps) {
  for (uint64_t seed = first_seed(); seed < first_seed() + seed_count(30); ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    TestFolder folder(seed);
    folder.is_irregular = true;
    folder.page_entry_count = 2 + seed % 4;
    for (int round = 0; round < 40; ++round) {
      change_randomly(folder, prng);
      if (prng.chance(1, 2)) {
        ASSERT_EQ(folder.sweep(static_cast<Scope>(prng.below(3))), RemoteRange());
      }
      ASSERT_LE(folder.root->entries.size(), entry_count_max(folder));
      ASSERT_EQ(folder.root->start, folder.record.start);
      if (round % 8 == 7) {
        ASSERT_NO_FATAL_FAILURE(folder.expect_readable());
      }
    }
    // Once the log has passed the failed uploads, deleting everything leaves only the last root.
    folder.upload(20);
    folder.raise_start(folder.record.end());
    folder.upload(0);
    folder.sweep(Scope::expired);
    EXPECT_EQ(folder.bucket.keys(), std::vector{root_key(folder.record.folder, folder.root->upload)});
  }
}

TEST(WriteRoot, sums_the_sizes_and_timestamps_of_a_deep_tree_and_writes_each_key_once) {
  TestFolder folder;
  std::set<std::string> keys;
  folder.bucket.observe([&](BucketOperation operation, const std::string& key) {
    EXPECT_TRUE(operation != BucketOperation::put || keys.insert(key).second) << key;
  });
  for (int round = 0; round < 300; ++round) folder.upload(2);
  EXPECT_GE(std::ranges::max(folder.root->entries, {}, &IndexEntry::level).level, 4);
  EXPECT_LT(keys.size(), 300U + 300 / 2) << "pages are rewritten";
  const int64_t size = 600 * std::ssize(folder.batch_at(Offset(0)));
  EXPECT_EQ(folder.record.root.all, (RemoteSpan{Offset(600), LeaderEpoch(0), size, Timestamp::from_ms(1599)}));
  folder.raise_start(Offset(300));
  folder.upload(0);
  EXPECT_EQ(folder.record.root.all.size, size / 2);
  EXPECT_EQ(folder.record.root.oldest.end, Offset(302));
}

// --- InspectFolder

RootPtr inspected(TestFolder& folder, RemoteLogState state) {
  const auto job = run<InspectFolder>(folder.bucket, folder.log(state), nullptr);
  EXPECT_FALSE(job->error().has_value()) << job->error()->text;
  EXPECT_EQ(job->roots(), folder.roots());
  return job->root();
}

TEST(InspectFolder, finds_the_committed_root_for_an_owner_and_the_highest_for_anybody_else) {
  TestFolder folder;
  EXPECT_EQ(inspected(folder, RemoteLogState::owned), nullptr);
  EXPECT_EQ(inspected(folder, RemoteLogState::attached), nullptr);
  for (int round = 0; round < 5; ++round) folder.upload(3);
  const RootPtr uncommitted = folder.write(100);
  folder.upload(3);
  folder.bucket.objects()[roots_folder(folder.record.folder) + "/notes.txt"] = {};
  EXPECT_EQ(*inspected(folder, RemoteLogState::owned), *folder.root);
  EXPECT_EQ(*inspected(folder, RemoteLogState::attached), *uncommitted);
  folder.bucket.objects().erase(root_key(folder.record.folder, folder.root->upload));
  EXPECT_EQ(inspected(folder, RemoteLogState::owned), nullptr);
}

TEST(InspectFolder, finds_a_deletion_that_is_newer_than_the_highest_root) {
  TestFolder folder;
  folder.upload(5);
  const RootPtr failed = folder.write(5);
  folder.raise_start(Offset(3));
  folder.upload(0);
  const auto job = run<InspectFolder>(folder.bucket, folder.log(RemoteLogState::attached), nullptr);
  EXPECT_EQ(*job->root(), *failed);
  EXPECT_EQ(job->log_start(), Offset(3));
}

TEST(InspectFolder, skips_a_root_whose_upload_lacks_any_object) {
  TestFolder folder;
  folder.upload(3);
  const RootPtr late = folder.write(60);
  for (int32_t number = 0; number < late->object_count; ++number) {
    auto object = folder.bucket.objects().extract(object_key(folder.record.folder, {late->upload, number}));
    EXPECT_EQ(*inspected(folder, RemoteLogState::claiming), *folder.root) << number;
    folder.bucket.objects().insert(std::move(object));
  }
}

TEST(InspectFolder, finds_a_root_whose_own_objects_have_expired) {
  TestFolder folder;
  Root root = *folder.write(3);
  root.start = root.upload.end;
  folder.commit(run<WriteRoot>(folder.bucket, root, folder.page_entry_count)->root());
  folder.sweep(Scope::expired);
  ASSERT_EQ(object_count(folder, root.upload), 0U);
  EXPECT_NE(inspected(folder, RemoteLogState::attached), nullptr) << "the committed root counts as incomplete";
}

TEST(InspectFolder, refuses_another_root_under_the_committed_key) {
  TestFolder folder;
  folder.upload(3);
  Root other = *folder.root;
  other.start = Offset(1);
  folder.bucket.objects()[root_key(other.folder, other.upload)] = encode_root(other);
  EXPECT_EQ(run<InspectFolder>(folder.bucket, folder.log(), nullptr)->error().value().kind, BucketError::damaged);
}

// --- Sweep

TEST(Sweep, deletes_more_with_each_scope_and_spares_what_may_yet_count) {
  TestFolder folder;
  folder.upload(4);
  const UploadId expired = folder.root->upload;
  const UploadId failed = folder.write(4)->upload;
  const UploadId longer = folder.write(12)->upload;
  folder.upload(4);
  folder.raise_start(Offset(4));
  folder.upload(0);
  const UploadId running = folder.write(0)->upload;
  const std::string foreign = data_folder(folder.record.folder) + "/0-notes.txt";
  folder.bucket.objects()[foreign] = {};

  folder.sweep(Scope::roots);
  EXPECT_EQ(folder.roots(), (std::vector{folder.root->upload, running, longer}));
  EXPECT_GT(object_count(folder, expired), 0U);
  folder.sweep(Scope::expired);
  EXPECT_EQ(object_count(folder, expired), 0U);
  EXPECT_GT(object_count(folder, failed), 0U);
  EXPECT_EQ(folder.sweep(Scope::everything), RemoteRange());
  EXPECT_EQ(object_count(folder, failed), 0U);
  EXPECT_GT(object_count(folder, longer), 0U);
  EXPECT_TRUE(folder.bucket.objects().contains(foreign));
  folder.expect_readable();
}

TEST(Sweep, deletes_no_object_before_a_root_has_the_new_start_and_then_the_roots_first) {
  TestFolder folder;
  folder.upload(4);
  folder.upload(4);
  folder.raise_start(Offset(4));
  const std::vector<std::string> objects = folder.bucket.keys(data_folder(folder.record.folder));
  folder.sweep(Scope::expired);
  EXPECT_EQ(folder.bucket.keys(data_folder(folder.record.folder)), objects);
  folder.upload(0);
  EXPECT_THAT(removals_of(folder, [&] { folder.sweep(Scope::expired); }),
              testing::ElementsAre(HasSubstr("/roots/"), objects[0]));
}

TEST(Sweep, lists_only_the_expired_part_of_a_long_history) {
  TestFolder folder;
  for (int round = 0; round < 100; ++round) folder.upload(1);
  folder.raise_start(Offset(1));
  folder.upload(0);
  folder.sweep(Scope::expired);
  EXPECT_EQ(folder.bucket.request_count(BucketOperation::list), 1U);
}

TEST(Sweep, names_missing_blocks_and_deletes_no_object_if_a_page_is_missing) {
  TestFolder folder;
  folder.upload(4);
  folder.upload(64);
  const UploadId upload = folder.root->upload;
  folder.bucket.objects().erase(object_key(folder.record.folder, {upload, 1}));
  EXPECT_EQ(folder.sweep(Scope::everything), (RemoteRange{Offset(4), Offset(68)}));
  folder.bucket.objects().erase(object_key(folder.record.folder, {upload, 4}));
  const std::vector<std::string> keys = folder.bucket.keys();
  const auto job = run<Sweep>(folder.bucket, folder.log(), folder.roots(), Scope::everything, nullptr);
  EXPECT_EQ(job->error().value().kind, BucketError::missing);
  EXPECT_EQ(folder.bucket.keys(), keys);
}

// --- EmptyFolder

TEST(EmptyFolder, can_be_interrupted_anywhere_and_leaves_only_foreign_objects) {
  for (int step_count = 0, is_done = 0; is_done == 0; ++step_count) {
    TestFolder folder;
    for (int round = 0; round < 3; ++round) folder.upload(20);
    (void)folder.write(5);
    const std::string foreign = data_folder(folder.record.folder) + "/notes.txt";
    folder.bucket.objects()[foreign] = {};
    EmptyFolder first(folder.bucket, folder.log(RemoteLogState::emptying));
    for (int step = 0; step < step_count && is_done == 0; ++step) is_done = first.step() == Job::Step::done ? 1 : 0;
    (void)run<EmptyFolder>(folder.bucket, folder.log(RemoteLogState::emptying));
    ASSERT_EQ(folder.bucket.keys(), std::vector{foreign}) << step_count;
  }
}

TEST(EmptyFolder, leaves_a_folder_that_may_belong_to_somebody_else) {
  TestFolder folder;
  const auto expect_skip = [&](const RemoteLogPtr& tombstone, const char* why) {
    EXPECT_THAT(run<EmptyFolder>(folder.bucket, tombstone)->skip_reason(), HasSubstr(why));
    EXPECT_EQ(folder.bucket.request_count(BucketOperation::remove), 0U) << "a foreign folder is emptied";
  };
  folder.upload(1);
  const RemoteLogPtr old = folder.log(RemoteLogState::emptying);
  folder.upload(1);
  folder.upload(1);
  expect_skip(old, "version 3");
  folder.record.halt_reason = "it was halted";
  expect_skip(folder.log(RemoteLogState::emptying), "it was halted");
  folder.record.halt_reason.clear();
  folder.bucket.objects().erase(root_key(folder.record.folder, folder.root->upload));
  expect_skip(folder.log(RemoteLogState::emptying), "lacks the root");
}

TEST(EmptyFolder, stops_when_another_cluster_takes_the_folder_over) {
  TestFolder folder;
  folder.upload(200);
  EmptyFolder job(folder.bucket, folder.log(RemoteLogState::emptying));
  for (int step = 0; step < 3; ++step) ASSERT_EQ(job.step(), Job::Step::more);
  folder.bucket.objects()[root_key(folder.record.folder, {Offset(200), 1000, {}})] = {};
  run_to_completion(job);
  EXPECT_NE(job.skip_reason(), "");
  EXPECT_LE(folder.bucket.request_count(BucketOperation::remove), 3U);
}

// --- SearchByTime

std::optional<RecordSearch::Found> scan(const TestFolder& folder, TimestampSearch wanted, Timestamp timestamp,
                                        int64_t start, int64_t end) {
  std::optional<RecordSearch::Found> found;
  for (int64_t offset = start; offset < end; ++offset) {
    const RecordSearch::Found& record = folder.records[static_cast<size_t>(offset)];
    const bool is_better = !found || (wanted == TimestampSearch::latest && record.timestamp > found->timestamp);
    if (record.timestamp >= timestamp && is_better) found = record;
  }
  return found;
}

TEST(SearchByTime, finds_what_a_scan_of_all_records_finds) {
  for (uint64_t seed = first_seed(); seed < first_seed() + seed_count(20); ++seed) {
    Prng prng(seed);
    TestFolder folder(seed);
    folder.is_irregular = true;
    for (int round = 0; round < 15; ++round) change_randomly(folder, prng);
    folder.upload(5);
    for (int round = 0; round < 100; ++round) {
      const int64_t start = prng.between(folder.record.start.value(), folder.record.end().value() - 1);
      const int64_t end = prng.between(start + 1, folder.record.end().value());
      const TimestampSearch wanted = round % 2 == 0 ? TimestampSearch::first : TimestampSearch::latest;
      const Timestamp timestamp = Timestamp::from_ms(prng.between(950 + start, 1050 + end));
      const auto job =
          run<SearchByTime>(folder.bucket, folder.log(), round % 3 == 0 ? nullptr : folder.root,
                            RecordSearch(wanted, timestamp, Offset(start), Offset(end), INT32_MAX), 1U << 20);
      ASSERT_FALSE(job->error().has_value()) << job->error()->text;
      ASSERT_EQ(job->search().found(), scan(folder, wanted, timestamp, start, end)) << seed << " " << round;
    }
  }
}

TEST(SearchByTime, reads_one_path_of_the_index) {
  TestFolder folder;
  folder.upload(600);
  const size_t depth = std::ranges::max(folder.root->entries, {}, &IndexEntry::level).level;
  for (const TimestampSearch wanted : {TimestampSearch::first, TimestampSearch::latest}) {
    const RecordSearch search(wanted, Timestamp::from_ms(1200), Offset(0), Offset(600), INT32_MAX);
    const auto job = run<SearchByTime>(folder.bucket, folder.log(), folder.root, search, 1U << 20);
    EXPECT_EQ(job->search().found().value().offset, Offset(wanted == TimestampSearch::first ? 200 : 599));
    EXPECT_LE(job->traffic().requests[Traffic::get], depth + 1);
  }
}

// --- ListTopics

class Listing : public testing::Test {
 protected:
  // Adds a folder with one upload, or with only an object if `batch_count` is negative. Returns the root's key.
  std::string add(uint8_t topic, int32_t index, uint8_t id, int batch_count, std::string name = "clicks") {
    TestFolder folder(id);
    folder.record.folder = {TopicId{{topic}}, PartitionIndex(index), Uuid{{id}}};
    folder.topic = {std::move(name), 3, {}};
    folder.upload(std::abs(batch_count));
    const std::string key = root_key(folder.record.folder, folder.root->upload);
    if (batch_count < 0) folder.bucket.objects().erase(key);
    bucket.objects().merge(folder.bucket.objects());
    return key;
  }
  std::vector<ListTopics::Topic> list(size_t count_max = 2) {
    std::vector<ListTopics::Topic> topics;
    std::string cursor;
    do {
      const auto job = run<ListTopics>(bucket, cursor, count_max);
      EXPECT_FALSE(job->error().has_value()) << job->error()->text;
      EXPECT_LE(job->topics().size(), count_max);
      topics.insert(topics.end(), job->topics().begin(), job->topics().end());
      cursor = job->next_cursor();
    } while (!cursor.empty());
    return topics;
  }

  sim::SimClock clock;
  sim::SimBucket bucket{clock, 1};
};

TEST_F(Listing, has_each_topic_once_and_nothing_else) {
  EXPECT_TRUE(list().empty());
  for (uint8_t topic = 1; topic <= 7; ++topic) add(topic, 0, topic, 1, std::to_string(topic));
  add(8, 0, 8, -1);
  bucket.objects()["Backups/2026/file"] = bucket.objects()["file"] = {};
  for (const size_t count_max : {1U, 2U, 3U, 32U}) {
    std::multiset<std::string> names;
    for (const ListTopics::Topic& topic : list(count_max)) names.insert(topic.root->topic.name);
    EXPECT_EQ(names, (std::multiset<std::string>{"1", "2", "3", "4", "5", "6", "7"})) << count_max;
  }
}

TEST_F(Listing, chooses_the_newest_folder_of_each_partition) {
  add(1, 0, 10, 2, "old");
  add(1, 0, 11, 5, "new");
  add(1, 0, 12, -9);
  add(1, 2, 13, 7);
  add(1, 2, 14, 1);
  add(1, 4, 15, 1);
  const std::vector<ListTopics::Topic> topics = list();
  ASSERT_EQ(topics.size(), 1U);
  EXPECT_EQ(topics[0].root->topic.name, "new");
  EXPECT_EQ(topics[0].folder_ids, (std::vector{Uuid{{11}}, Uuid(), Uuid{{13}}, Uuid(), Uuid{{15}}}));
}

TEST_F(Listing, describes_a_topic_by_any_intact_root_and_otherwise_names_the_damage) {
  bucket.flip_bit(add(1, 0, 10, 1), 20);
  EXPECT_THAT(list().at(0).problem, HasSubstr("is damaged"));
  add(1, 1, 11, 1);
  EXPECT_EQ(list().at(0).problem, "");
  EXPECT_EQ(list().at(0).folder_ids, (std::vector{Uuid{{10}}, Uuid{{11}}, Uuid()}));
}

}  // namespace
}  // namespace ottla::remote::jobs_test
