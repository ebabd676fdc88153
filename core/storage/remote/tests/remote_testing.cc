#include "core/storage/remote/tests/remote_testing.h"

#include <gtest/gtest.h>

#include "core/foundation/io/memory_file.h"
#include "core/protocol/record/batch_builder.h"
#include "core/storage/remote/rules.h"
#include "core/storage/remote/upload_jobs.h"

namespace ottla::remote {

Bytes test_batch(Offset base, LeaderEpoch epoch, const std::vector<int64_t>& timestamps_ms) {
  BytesBuffer out;
  BatchBuilder builder;
  builder.start({.base_offset = base, .leader_epoch = epoch}, out);
  const std::string value(100, 'v');
  for (const int64_t ms : timestamps_ms)
    builder.append({.timestamp = Timestamp::from_ms(ms), .value = BytesView::of(value)});
  builder.finish();
  return out.freeze();
}

FileSlice slice_of(BytesView bytes) {
  return {std::make_shared<MemoryFile>(Bytes::copy_of(bytes)), 0, std::ssize(bytes)};
}

TestFolder::TestFolder(uint64_t seed) : bucket(clock, seed), prng_(seed), entropy_(seed) {
  record.topic = Uuid::random(entropy_);
  record.index = PartitionIndex(0);
  record.folder = {record.topic, record.index, Uuid::random(entropy_)};
}

void TestFolder::append_batch() {
  if (is_irregular && prng_.chance(1, 8)) epoch_ = epoch_ + 1;
  const Offset base(std::ssize(records));
  std::vector<int64_t> timestamps(is_irregular ? 1 + prng_.below(5) : 1);
  for (int64_t& ms : timestamps) {
    ms = 1000 + std::ssize(records) + (is_irregular ? prng_.between(-30, 30) : 0);
    records.push_back({Offset(std::ssize(records)), Timestamp::from_ms(ms), epoch_});
  }
  batches_.emplace(Offset(std::ssize(records)), test_batch(base, epoch_, timestamps));
}

RootPtr TestFolder::write(int batch_count) {
  Offset next = record.upload_offset();
  Offset end = next;
  for (int count = 0; count < batch_count; ++count) {
    while (batches_.upper_bound(end) == batches_.end()) append_batch();
    end = batches_.upper_bound(end)->first;
  }
  Root made{.folder = record.folder,
            .upload = {end, record.version() + 1, Uuid::random(entropy_)},
            .start = record.start,
            .topic = topic,
            .entries = root == nullptr ? IndexPage() : root->entries};
  while (next < end) {
    BytesBuffer batches;
    const Offset start = next;
    do {
      batches.append(batch_at(next));
      next = batches_.upper_bound(next)->first;
    } while (next < end && std::ssize(batches.view()) + std::ssize(batch_at(next)) <= kLayout.object_size);
    const ObjectId object{made.upload, made.object_count++};
    EncodeObject encode({.object = object,
                         .batches = slice_of(batches.view()),
                         .start = start,
                         .end_max = end,
                         .block_size = kLayout.block_size});
    run_to_completion(encode);
    OTTLA_ASSERT(encode.error().empty(), encode.error());
    made.entries.insert(made.entries.end(), encode.entries().begin(), encode.entries().end());
    bucket.objects()[object_key(record.folder, object)] = encode.take_bytes();
  }
  WriteRoot job(bucket, std::move(made), page_entry_count);
  run_to_completion(job);
  OTTLA_ASSERT(!job.error().has_value(), job.error()->text);
  return job.root();
}

void TestFolder::commit(const RootPtr& committed) {
  RemoteLog changed = record;
  changed.root = committed->summary();
  record = apply_change(&record, epoch_, {RemoteLogChange::Kind::upload, changed, epoch_, record.version()}).value();
  root = committed;
}

void TestFolder::raise_start(Offset start) { record.start = std::max(record.start, start); }

RemoteRange TestFolder::sweep(Sweep::Scope scope) {
  Sweep job(bucket, log(), roots(), scope, nullptr);
  run_to_completion(job);
  EXPECT_FALSE(job.error().has_value()) << job.error()->text;
  return job.missing();
}

RemoteLogPtr TestFolder::log(RemoteLogState state) const {
  auto copy = std::make_shared<RemoteLog>(record);
  copy->state = state;
  return copy;
}

std::vector<UploadId> TestFolder::roots() const {
  const std::string prefix = roots_folder(record.folder) + "/";
  std::vector<UploadId> found;
  for (const std::string& key : bucket.keys(prefix)) {
    if (const auto upload = parse_root_name(key.substr(prefix.size()))) found.push_back(*upload);
  }
  return found;
}

BytesView TestFolder::batch_at(Offset offset) const { return batches_.upper_bound(offset)->second; }

void TestFolder::expect_readable() {
  for (Offset offset = record.start; offset < record.end();) {
    LoadBlocks load(bucket, log(), nullptr, offset, 4 * kLayout.block_size);
    run_to_completion(load);
    ASSERT_FALSE(load.error().has_value()) << "offset " << offset.value() << ": " << load.error()->text;
    const std::vector<Block> blocks = load.take_blocks();
    ASSERT_FALSE(blocks.empty());
    for (const Block& block : blocks) {
      ASSERT_TRUE(block.start <= offset && offset < block.end) << offset.value();
      BytesBuffer expected;
      for (offset = block.start; offset < block.end; offset = batches_.upper_bound(offset)->first)
        expected.append(batch_at(offset));
      ASSERT_TRUE(block.batches.view() == expected.view()) << "the block at " << block.start.value();
    }
  }
}

}  // namespace ottla::remote
