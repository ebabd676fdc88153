// Says which records compaction may have removed from a log in a history: a record that a later one with its key
// replaces, data of an aborted transaction, and a tombstone or marker whose retention is over. It may remove nothing
// else, and never changes an offset.
#pragma once

#include <array>
#include <map>
#include <string>
#include <vector>

#include "core/foundation/base/time.h"
#include "core/protocol/record/batch_view.h"
#include "core/storage/log/log_settings.h"
#include "core/storage/log/tests/histories/model_testing.h"

namespace ottla::log_testing {

// Holds for one moment: the model must not change while this is in use.
class CompactionOracle {
 public:
  CompactionOracle(const LogModel& model, const LogSettings& settings, Timestamp now);

  // Whether the whole batch may be gone.
  [[nodiscard]] bool operator()(const ModelBatch& batch) const;
  [[nodiscard]] bool operator()(const ModelBatch& batch, size_t record) const;
  // Compares a stored batch with the batch that was `written`. Describes what compaction cannot have done; empty
  // when all is well. `left`: the numbers of the records that are still there.
  std::string compare(const ModelBatch& written, const BatchView& stored, std::vector<size_t>& left) const;

  // To be called for each batch of the log, with what is left of it. After that, resurrected() reports whether a
  // deleted or older value came back.
  void there(const ModelBatch& written, const std::vector<size_t>& left);
  [[nodiscard]] std::string resurrected() const;

 private:
  [[nodiscard]] bool in_reach(const ModelBatch& batch) const { return compacts_ && batch.last < below_; }
  // Whether the retention of a tombstone or marker from this time may be over. It begins with a pass after the append.
  [[nodiscard]] std::string why_not(const ModelBatch& batch, size_t record) const;
  [[nodiscard]] bool is_due(Timestamp written) const;

  bool compacts_;
  Offset below_;
  Offset log_start_;
  int64_t retention_ms_;
  Timestamp now_;
  std::array<Offset, ModelRecord::kKeys> newest_;  // of each key, in the compacted part of the log
  std::array<Offset, ModelRecord::kKeys> newest_present_;
  std::map<Offset, bool> aborted_;  // batches in transactions, by base; false: still open
};

}  // namespace ottla::log_testing
