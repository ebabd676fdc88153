// A remote log in a simulated bucket, which a test writes as a leader and its controller would.
//
//   TestFolder folder;
//   folder.upload(40);                  // 40 more batches, and a commit
//   folder.raise_start(Offset(7));
//   folder.upload(0);                   // a root with the new start
//   folder.sweep(Sweep::Scope::expired);
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/foundation/io/file.h"
#include "core/sim/seeded_entropy.h"
#include "core/sim/sim_bucket.h"
#include "core/storage/remote/layout.h"
#include "core/storage/remote/read_jobs.h"
#include "core/storage/remote/sweep_jobs.h"

namespace ottla::remote {

// Returns a batch that has a record of 100 bytes for each timestamp.
Bytes test_batch(Offset base, LeaderEpoch epoch, const std::vector<int64_t>& timestamps_ms);
FileSlice slice_of(BytesView bytes);

class TestFolder {
 public:
  // With batches of one record, a block has two batches and an object has eight blocks.
  static constexpr Layout kLayout{.block_size = 400, .object_size = 2800, .page_entry_count = 3};

  explicit TestFolder(uint64_t seed = 1);

  // Puts the objects of the next batches and a root, and commits nothing.
  RootPtr write(int batch_count);
  void commit(const RootPtr& root);
  void upload(int batch_count) { commit(write(batch_count)); }
  void raise_start(Offset start);
  // Returns what the sweep has missed.
  RemoteRange sweep(Sweep::Scope scope);

  [[nodiscard]] RemoteLogPtr log(RemoteLogState state = RemoteLogState::owned) const;
  [[nodiscard]] std::vector<UploadId> roots() const;
  // Returns the batch that has this offset.
  [[nodiscard]] BytesView batch_at(Offset offset) const;
  // Reads the committed log from its start with LoadBlocks, and fails the test unless it has the batches of the uploads.
  void expect_readable();

  sim::SimClock clock;
  sim::SimBucket bucket;
  RemoteLog record;
  RootPtr root;
  TopicDescription topic{"clicks", 1, {{"retention.ms", "-1"}}};
  size_t page_entry_count = kLayout.page_entry_count;
  // The next batches have several records, changing epochs, and timestamps that are out of order.
  bool is_irregular = false;
  // The vector is indexed by offset.
  std::vector<RecordSearch::Found> records;

 private:
  void append_batch();

  Prng prng_;
  sim::SeededEntropy entropy_;
  LeaderEpoch epoch_{0};
  // The batches are found by their ends.
  std::map<Offset, Bytes> batches_;
};

}  // namespace ottla::remote
