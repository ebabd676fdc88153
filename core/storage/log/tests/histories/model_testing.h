// The simple model of a log: a row of batches in memory. The histories (history_testing.h) do the same things to a Log
// and to this, and compare them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log.h"

namespace ottla::log_testing {

struct ModelRecord {
  static constexpr size_t kKeys = 7;
  size_t key = 0;
  bool tombstone = false;
};

struct ModelBatch {
  Offset base;
  Offset last;
  LeaderEpoch epoch = kNoLeaderEpoch;
  std::string bytes;  // as they are in the file
  ProducerId producer = kNoProducer;
  ProducerEpoch producer_epoch = kNoProducerEpoch;
  Sequence first_sequence = kNoSequence;
  Sequence last_sequence = kNoSequence;
  bool transactional = false;
  enum class MarkerType : uint8_t { nothing, committed, aborted } ends = MarkerType::nothing;  // if it is a marker
  Timestamp first_timestamp;  // each further record is a millisecond later
  std::vector<ModelRecord> records;
  bool gone = false;  // compaction had removed it when the log was loaded; a crash may bring it back
};

// A transaction that still has some of its data in the row.
struct ModelTransaction {
  ProducerId producer = kNoProducer;
  Offset first;                  // of the data that is left
  std::optional<Offset> marker;  // none while it is open
  bool aborted = false;
};

struct ModelProducer {
  struct SentBatch {
    Sequence first = kNoSequence;
    Sequence last = kNoSequence;
    Offset first_offset;
    Offset last_offset;
  };
  ProducerEpoch epoch = kNoProducerEpoch;
  std::deque<SentBatch> window;  // of this epoch, newest last, at most limits::kProducerWindow
  // How many of the newest batches the log must recognise as duplicates. After a crash it knows at least the last batch
  // of each producer and everything after the snapshot.
  size_t guaranteed_count = 0;
  // All of the producer's batches may be gone, and the log may know anything or nothing of it.
  bool unknown = true;
  std::optional<Offset> transaction_first;

  // The log has only been truncated, so it still knows what it knew `before` of the batches that are left.
  void restore_window(const ModelProducer& before);
  [[nodiscard]] Sequence next_sequence() const {
    return window.empty() ? Sequence(0) : sequence_after(window.back().last, 1);
  }
};

class LogModel {
 public:
  std::vector<ModelBatch> batches;   // from the first segment's base on
  std::vector<ModelBatch> released;  // below that, and perhaps still on the disk
  // Appends that failed while the disk was failing. They were never acknowledged: after a crash they may be there.
  std::vector<ModelBatch> indeterminate;
  std::map<ProducerId, ModelProducer> producers;
  Offset log_start;
  // A crash may lower the log start again. Epochs below the highest one stay forgotten.
  Offset highest_log_start;
  Offset durable_log_start;  // was reported as durable
  Offset log_end;
  Offset acknowledged;     // everything below was reported as durable
  Offset compacted_below;  // compaction may have been at work up to here
  Offset committed;        // the high watermark that compaction was given; no truncation goes below it
  std::optional<Offset> truncating;
  std::optional<Offset> restarting;

  void append(ModelBatch batch);
  // Drops batches that reach `end`, and what the producers' state knows of them.
  void truncate_model(Offset end);
  // Starts empty at `start`.
  void restart(Offset start);
  // The lowest end that a truncation may lead to. A truncation inside a gap between batches may end below the gap, and
  // a truncation that removes the batch with the log start in it removes everything.
  [[nodiscard]] Offset min_truncation_end(Offset offset) const;
  // Batches below `base` left the log with their segment.
  void forget_below(Offset base);
  // The log was read again, so it knows what its batches say.
  void rebuild_producers();

  [[nodiscard]] const ModelBatch* at(Offset base) const;
  // The batch that a reader from `offset` gets first, if it does not reach `end`.
  [[nodiscard]] const ModelBatch* first_from(Offset offset, Offset end) const;
  // The log end after a truncation of everything at and above `offset`.
  [[nodiscard]] Offset boundary(Offset offset) const;
  [[nodiscard]] std::vector<ModelTransaction> transactions() const;
  // The log may or may not know of an open transaction whose beginning is gone.
  bool lost_transaction_start = false;

 private:
  void apply_to_producer(const ModelBatch& batch);
};

inline std::string number(Offset offset) { return std::to_string(offset.value()); }

// These describe how the log differs from the model, and return an empty string when they agree. The log
// must be ready.
std::string compare_epochs(const Log& log, const LogModel& model);
std::string compare_producers(const Log& log, const LogModel& model);
std::string compare_stable_end(const Log& log, const LogModel& model);
// `has_data`: whether the batch at this base still has records that a reader could take for committed.
std::string compare_aborted(const std::vector<AbortedTransaction>& aborted, const LogModel& model, Offset start,
                            Offset end, const std::function<bool(Offset)>& has_data);

}  // namespace ottla::log_testing
