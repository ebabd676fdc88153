// Support for the fault matrix. RecordedLog records what is true of a log after every batch, DiskImage holds the
// files of a data directory as values, and start_on() checks what recovery makes of damaged files.
//
//   RecordedLog scenario(settings);
//   scenario.append({"a", "b"});                      // and notes what is true of the log now
//   DiskImage image = scenario.image();
//   image.files[path].resize(17);                 // damage
//   const Found found = scenario.start_on(image);     // asserts that nothing wrong is served
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/sim/disk_image.h"
#include "core/storage/log/tests/log_testing.h"

namespace ottla::log_testing {

using sim::DiskImage;

// The positions at which the batches of a segment start, and the end of the last one.
std::vector<size_t> batch_bounds(std::string_view segment);

// Everything that a log reports about itself and its records.
struct LogView {
  Offset log_start;
  Offset log_end;
  Offset last_stable_offset;
  std::map<int64_t, std::string> values;
  std::vector<AbortedTransaction> aborted;
  std::vector<EpochStart> epochs;
  std::string producers;                       // as a snapshot
  std::vector<std::optional<Offset>> by_time;  // for a few timestamps: the first record at or after each

  // Queries a ready log, with cold reads where it needs them. Nothing when the log turned out damaged.
  static std::optional<LogView> of(LogWorld& world, Log& log, const std::vector<Timestamp>& times);

  friend bool operator==(const LogView&, const LogView&) = default;
};
std::string describe(const LogView& view);

// The result of recovery on damaged files.
struct Found {
  enum Result : uint8_t { served, quarantined } result;
  Offset log_end;              // if served
  std::string failure_reason;  // if quarantined
  std::string lines{};         // that the start has logged, if served
};

// The recorded history of the partition t-0. A second one, "sound-0", is never damaged.
class RecordedLog {
 public:
  static constexpr std::string_view kPartitionDirectory = "t-0/";

  explicit RecordedLog(const LogSettings& settings, uint64_t seed = 7);

  LogWorld world;
  Log& log() { return *world.directory().find({"t", PartitionIndex(0)}); }

  // --- Writing. Timestamps rise from batch to batch.
  void append(const std::vector<std::string>& values, const ProducerFields& producer_fields = {});
  // Sends the next batch of an idempotent or transactional producer.
  void produce(int64_t id, const std::vector<std::string>& values, bool transactional = false);
  void end_transaction(int64_t id, bool commit);
  void truncate(Offset end);
  // Syncs and seals everything so far, and checkpoints the journal.
  void checkpoint();
  // Makes everything so far durable through copies in the journal.
  void sync();
  // Does checkpoint(), then shuts down cleanly.
  void stop();
  // Does checkpoint(). From here on only what is in the log now counts: for use after compaction or retention.
  void reset_baseline();

  // --- What is to be found
  [[nodiscard]] DiskImage image() { return DiskImage::of(world.disk); }
  // Everything below was acknowledged.
  [[nodiscard]] Offset acknowledged_end() const { return acknowledged_end_; }
  [[nodiscard]] Offset log_end() const { return batch_records_.back().view.log_end; }
  // The end of the last batch up to which every byte is as it was written. Nothing when bytes are damaged that were
  // written before the first noted batch.
  [[nodiscard]] std::optional<Offset> intact_end(const DiskImage& image) const;

  // Starts on the files, and fails the running test unless all of this holds:
  //   The healthy partition serves everything it had.
  //   t-0 is either quarantined and says why, or in every respect as it was when its end was the one found.
  //   If it is served, it takes what its producers send next, and has that after a crash.
  Found start_on(const DiskImage& image);

 private:
  // A batch, and what was true of the log once it was written.
  struct BatchRecord {
    std::string path;
    size_t start = 0;
    std::string bytes;
    std::vector<Timestamp> times;
    LogView view;
  };
  void note(size_t start);
  [[nodiscard]] std::vector<Timestamp> sample_timestamps() const;
  void expect_healthy(LogWorld& again) const;
  static void expect_appends_continue(LogWorld& again, std::map<int64_t, std::string> expected);

  LogSettings settings_;
  std::map<int64_t, int32_t> sequences_;
  LogView healthy_;
  std::vector<Timestamp> times_;  // of the data batches
  std::vector<BatchRecord> batch_records_;
  DiskImage past_;
  Offset acknowledged_end_{0};
};

}  // namespace ottla::log_testing
