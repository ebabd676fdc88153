// How much of a log is durable, what no sync has taken yet, and the batches that memory keeps until they are durable.
// Each Segment knows itself whether its file has unsynced bytes (segment.h).
//
// A batch becomes durable in one of two ways: the journal takes a copy, or a round syncs the log's files. With a copy
// the files stay dirty until the next checkpoint. One sync of a log runs at a time, and copies go on beside it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "core/storage/log/sync/unsynced_batches.h"

namespace ottla {

struct SyncProgress {
  Offset end;        // all offsets below it are durable
  Offset log_start;  // that a crash cannot lower
  UnsyncedBatches batches{};

  // What the next sync has to take
  bool bytes_dirty = false;
  bool names_dirty = false;
  uint64_t sync_all_failures = 0;                         // as in ClosedFiles, before the first dirty byte
  std::shared_ptr<const std::atomic<bool>> has_failed{};  // of the sync that runs; null: none does
  bool is_background = false;                             // no producer waits for the sync that runs
  uint32_t failure_count = 0;                             // in a row

  // Each of these says that a queue of the host names the log, so that it is not added again.
  bool is_flush_requested = false;
  bool is_queued_for_round = false;
  bool is_queued_as_dirty = false;
  bool is_status_deferred = false;

  [[nodiscard]] bool dirty() const { return bytes_dirty || names_dirty; }
};

}  // namespace ottla
