// A fake log, for tests of compaction. It has segment files on a simulated disk, the transactions and producers
// that a real log would know, and a reader that sees what a consumer of committed records sees.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/io/disk.h"
#include "core/foundation/model/limits/cleanup.h"
#include "core/protocol/record/batch_builder.h"
#include "core/storage/cleanup/compaction_pass.h"
#include "core/storage/log/files/aborted_index.h"
#include "core/storage/log/marks.h"
#include "core/storage/log/producer_state.h"

namespace ottla::log_testing {

constexpr Timestamp at_ms(int64_t ms) { return Timestamp::from_ms(ms); }

struct CompactedRecord {
  Offset offset;
  std::optional<std::string> key;
  std::optional<std::string> value;

  friend bool operator==(const CompactedRecord&, const CompactedRecord&) = default;
};

// The newest value of each key: what a consumer has when it has read everything.
std::map<std::string, std::string> newest(const std::vector<CompactedRecord>& records);
std::vector<int64_t> offsets(const std::vector<CompactedRecord>& records);

struct WrittenBatch {
  std::vector<std::pair<std::optional<std::string>, std::optional<std::string>>> records;
  Timestamp timestamp = Timestamp::from_ms(1000);
  CompressionType compression = CompressionType::none;
  ProducerId producer = kNoProducer;
  bool transactional = false;
};

class FakeLog {
 public:
  static constexpr std::string_view kPartitionDirectory = "t-0";

  explicit FakeLog(Disk& disk);

  void write(const WrittenBatch& batch);
  void put(std::string_view key, std::string_view value) {
    write({.records = {{std::string(key), std::string(value)}}});
  }
  void remove(std::string_view key) { write({.records = {{std::string(key), std::nullopt}}}); }
  // Writes the marker that ends the producer's transaction.
  void end_transaction(ProducerId producer, bool commit);
  // Closes and syncs the segment, and begins the next one.
  void roll();

  [[nodiscard]] Offset end() const { return end_; }
  [[nodiscard]] size_t closed_count() const { return sources_.size(); }
  [[nodiscard]] const std::vector<CompactionSource>& sources() const { return sources_; }
  [[nodiscard]] const ProducerState& producers() const { return producers_; }
  [[nodiscard]] std::vector<AbortedTransaction> aborted() const;
  [[nodiscard]] Offset compacted_end() const { return compacted_end_; }
  void set_compacted_end(Offset end) { compacted_end_ = end; }

  // The input of a pass over all closed segments.
  CompactionInput input(Timestamp now, const LogSettings& settings);
  // Makes a whole pass and takes each group over as Log does. False when the pass failed.
  bool compact(Timestamp now, const LogSettings& settings = {}, size_t map_size_max = limits::kCleanerMapSizeMax);
  // Does what LogCompaction::replace_segments and the jobs after it do.
  IoResult<> replace(CompactedGroup group);
  [[nodiscard]] const FilterCounts& last_counts() const { return last_counts_; }

  // Reads the files of the closed segments as recovery does: in the order of their names, each up to the base of the
  // next. Fails the running test on bytes that are no batch.
  struct Content {
    std::vector<CompactedRecord> records;      // the committed ones
    std::vector<CompactedRecord> uncommitted;  // those of aborted transactions
    std::vector<std::string> batches;          // every batch's bytes
    ProducerState producers;
    Offset end;
    size_t file_count = 0;
  };
  static Content read(Disk& disk);

  Marks marks;

 private:
  void append(BytesView batch);

  Disk& disk_;
  BatchBuilder builder_;
  BytesBuffer bytes_;  // the segment that is being written
  SegmentContent content_{Offset(0)};
  Offset end_{0};
  std::vector<CompactionSource> sources_;
  std::map<Offset, std::vector<AbortedTransaction>> aborted_;  // by the segment's base
  ProducerState producers_;
  std::map<ProducerId, int32_t> sequences_;
  Offset compacted_end_{0};
  FilterCounts last_counts_;
};

}  // namespace ottla::log_testing
