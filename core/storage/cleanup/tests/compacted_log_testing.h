// A compacted partition on a simulated disk. Producers send to it with and without transactions, compaction runs when a
// test says so, and committed() is what a consumer of committed records sees.
//
//   CompactedLog one;
//   write_transactions(one);
//   one.compact();
//   EXPECT_EQ(one.committed(), after_write_transactions());
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/storage/cleanup/compactor.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {

using ByKey = std::map<std::string, std::string>;

class CompactedLog {
 public:
  static LogSettings settings() {
    LogSettings settings;
    settings.compacts = true;
    settings.deletes = false;
    settings.segment_size_max = 1000;
    settings.index_interval = 200;
    settings.min_cleanable_dirty_ratio = 0;
    settings.delete_retention_ms = 1000;
    settings.file_delete_delay = Duration();
    return settings;
  }

  explicit CompactedLog(uint64_t seed = 1, const LogSettings& settings = CompactedLog::settings())
      : world(seed, settings), entropy_(seed) {
    world.external_job_handler = [this](JobId id, Job& job) { return compactor_->completed(id, job, world.now); };
    begin();
    world.create();
    world.run_until_idle();
  }

  void begin() { compactor_ = std::make_unique<Compactor>(world.directory(), entropy_, Compactor::Options{}); }
  Log& log() { return *world.directory().find({"t", PartitionIndex(0)}); }
  Log& ready() {
    begin();
    return world.ready();
  }

  void put(const std::vector<std::string>& values) { world.append(log(), values); }
  // Sends the next batch of a producer.
  void send(int64_t id, const std::vector<std::string>& values, bool transactional = false);
  void end_transaction(int64_t id, bool commit) {
    world.end_transaction(log(), commit, ProducerId(id), ProducerEpoch(0));
  }
  // Every producer repeats its last batch, which must be recognized, and then sends its next one.
  void expect_producers_continue();

  // Lets time pass, then compacts all closed segments.
  void compact(Duration after = Duration());
  // Begins a pass and lets it make so many steps. False when it was over before.
  bool begin_pass(int steps);
  [[nodiscard]] Offset compacted_end() { return log().compaction.compacted_end(); }
  // Allows larger segments from here on, so that compaction merges those that are there.
  void merge_up_to(int64_t size) {
    LogSettings changed = *world.settings();
    changed.segment_size_max = size;
    world.set_settings(changed);
  }
  void advance_one_minute() {
    world.now = world.now + Duration::from_s(61);
    world.directory().tick(world.now, world.wall);
    world.run_until_idle();
  }

  void for_each_batch(Log& log, const std::function<void(const BatchView&)>& visit);
  // The newest committed value of each key.
  ByKey committed();
  // The transaction markers by offset: true where they commit.
  std::map<int64_t, bool> markers();

  LogWorld world;

 private:
  struct SentBatch {
    std::vector<std::string> values;
    int32_t sequence = 0;
    Offset offset;
  };
  static ProducerFields producer_fields(int64_t id, int32_t sequence, bool transactional) {
    return {.id = ProducerId(id),
            .epoch = ProducerEpoch(0),
            .sequence = Sequence(sequence),
            .transactional = transactional};
  }

  std::map<int64_t, std::string> committed_by_offset(Log& log);

  sim::SeededEntropy entropy_;
  std::unique_ptr<Compactor> compactor_;
  std::map<int64_t, int32_t> sequences_;
  std::map<int64_t, SentBatch> last_sent_;
};

// Writes transactions that end either way, within a segment and across several; idempotent batches; and records without
// a producer id.
void write_transactions(CompactedLog& compacted);
ByKey after_write_transactions();

}  // namespace ottla::log_testing
