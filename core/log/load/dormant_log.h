// The state that a log keeps while none of its files is open: from the directory's checkpoint, or from when it was
// unloaded. A loaded log has an empty one.
#pragma once

#include <cstdint>
#include <optional>

#include "core/log/files/checkpoints.h"
#include "core/log/log_types.h"

namespace ottla {

struct DormantLog {
  enum class Cause : uint8_t {
    unclean_shutdown,  // the log may extend beyond what is known here
    clean_shutdown,    // everything here is exact
    unload,            // everything here is exact, and this process has unloaded the log
  };

  // As found at the startup of a data directory.
  static DormantLog found(const CheckpointedLogState& origin) {
    if (origin.exact.has_value()) return of(*origin.exact, Cause::clean_shutdown, false);
    DormantLog log;
    if (!origin.synced.has_value()) return log;
    // The load compares the active segment's file with this: see synced().
    log.active_base = origin.synced->base;
    log.active_size = log.total_size = origin.synced->size;
    return log;
  }
  // `served`: readers may still hold slices of its files.
  static DormantLog unloaded(const PartitionCheckpoint& at, bool served) { return of(at, Cause::unload, served); }

  [[nodiscard]] bool is_exact() const { return cause != Cause::unclean_shutdown; }
  // After an unclean shutdown: how much of the active segment the last checkpoint knew to be synced.
  [[nodiscard]] std::optional<SyncedPosition> synced() const {
    if (is_exact() || active_size == 0) return std::nullopt;
    return SyncedPosition{.base = active_base, .size = active_size};
  }

  Cause cause = Cause::unclean_shutdown;
  Offset active_base;
  int64_t active_size = 0;
  int64_t total_size = 0;  // of all segments; after an unclean shutdown at least this
  std::optional<OldestSegment> oldest = std::nullopt;
  bool served = false;

 private:
  static DormantLog of(const PartitionCheckpoint& at, Cause cause, bool served) {
    DormantLog log;
    log.cause = cause;
    log.active_base = at.active_base;
    log.active_size = at.active_size;
    log.total_size = at.total_size;
    log.oldest = at.oldest;
    log.served = served;
    return log;
  }
};

}  // namespace ottla
