// All that a log's owner does to it except appends: one function for each operation, with its expected result.
#include <algorithm>

#include "core/foundation/io/whole_file.h"
#include "core/storage/cleanup/retention.h"
#include "core/storage/log/tests/histories/run_testing.h"

namespace ottla::log_testing {

void HistoryRun::apply(const Operation& operation) {
  const uint32_t a = operation.a;
  switch (operation.kind) {
    case OperationKind::wait:
      if (a % 4 == 0) epoch_time_ = epoch_time_ + Duration::from_ms(a % 1'000);
      return advance(97 * (a % 3));
    case OperationKind::drop_cache: return disk_.drop_cache();
    case OperationKind::cut_power: return disk_.cut_power_after(a % (a % 3 == 0 ? 6 : 60));
    case OperationKind::crash:
      ++outcome_.crashes;
      end_process(Shutdown::power, std::nullopt);
      return;
    case OperationKind::kill: ++outcome_.kills; return end_process(Shutdown::kill, std::nullopt);
    case OperationKind::stop: ++outcome_.stops; return end_process(Shutdown::stop, std::nullopt);
    case OperationKind::stop_and_damage:
      ++outcome_.stops;
      return end_process(Shutdown::stop, Damage{.log = false, .a = a, .b = operation.b});
    case OperationKind::crash_and_damage:
      ++outcome_.crashes;
      return end_process(Shutdown::power, Damage{.log = false, .a = a, .b = operation.b});
    case OperationKind::bit_rot:
      ++outcome_.stops;
      return end_process(Shutdown::stop, Damage{.log = true, .a = a, .b = operation.b});
    case OperationKind::fail_sync:
      disk_.faults().add(
          {.operation = a % 2 == 0 ? IoOperation::sync : IoOperation::sync_directory, .nth = 1 + a / 2 % 4});
      disk_.faults().add({.operation = IoOperation::sync_all, .nth = 1});
      sync_failed_ = true;
      return;
    case OperationKind::fail_write:
      disk_.faults().add({.operation = IoOperation::write, .nth = 1 + a % 3});
      if (a % 5 == 0) disk_.faults().add({.operation = IoOperation::truncate, .nth = 1});
      return;
    case OperationKind::fill_disk:
      disk_full_ = !disk_full_;
      was_full_ = true;
      disk_.set_capacity(
          disk_full_ ? (disk_.space().ok() ? (*disk_.space()).capacity - (*disk_.space()).available : 0) + a % 2'000
                     : int64_t{1} << 40);
      return;
    case OperationKind::sync: return directory_->sync();
    case OperationKind::checkpoint: return a % 2 == 0 ? directory_->checkpoint() : directory_->sync_files();
    default: break;
  }
  if (operation.kind == OperationKind::truncate && log() != nullptr && log()->state() == LogState::dormant &&
      a % 2 == 0) {
    return truncate(*log(), operation);  // this reloads an unloaded log
  }
  reload();
  if (over()) return;
  Log* found = ready_log();
  if (found == nullptr) {
    // A failed log can do nothing before the next startup.
    if (log() != nullptr && log()->state() == LogState::offline) {
      ++outcome_.crashes;
      end_process(Shutdown::power, std::nullopt);
    }
    return;
  }
  Log& log = *found;
  epoch_ = std::max(epoch_, log.epochs().latest());  // a crash may have undone a truncation
  switch (operation.kind) {
    case OperationKind::append: append(log, operation); break;
    case OperationKind::append_idempotent: append_idempotent(log, operation); break;
    case OperationKind::append_transactional: append_transactional(log, operation); break;
    case OperationKind::append_replicated: append_replicated(log, operation); break;
    case OperationKind::append_invalid: append_invalid(log, operation); break;
    case OperationKind::begin_epoch:
      epoch_ = LeaderEpoch(epoch_.value() + 1);
      if (!log.segments.begin_epoch(epoch_).ok()) violate("a new epoch is rejected");
      break;
    case OperationKind::roll:
      if (!log.appender.roll().ok() && !had_fault()) violate("rolling fails");
      break;
    case OperationKind::read: read(log, operation); break;
    case OperationKind::read_held: read_held(false); break;
    case OperationKind::read_aborted: read_aborted(log, operation); break;
    case OperationKind::find_time: find_time(log, operation); break;
    case OperationKind::scrub: (void)log.reader.start_scrub(a % log.segments.count()); break;
    case OperationKind::fail_write_back:
      disk_.fail_write_back(log.directory() + "/" + log.segments.active().file_name());
      sync_failed_ = true;
      break;
    case OperationKind::truncate: truncate(log, operation); break;
    case OperationKind::restart_at:
      ++outcome_.truncations;
      model_.restarting = model_.log_end + static_cast<int64_t>(a % 10);
      if (!log.loader.restart_at(*model_.restarting).ok()) violate("a restart is refused");
      break;
    case OperationKind::raise_log_start: {
      const Offset start = model_.log_start + static_cast<int64_t>(a % (model_.log_end - model_.log_start + 1));
      if (!log.segments.raise_log_start(start).ok()) violate("the log start does not rise");
      model_.log_start = start;
      model_.highest_log_start = std::max(model_.highest_log_start, start);
      ++changes_;
      break;
    }
    case OperationKind::release: release(log); break;
    case OperationKind::retain: retain(log); break;
    case OperationKind::compact: compact(operation); break;
    default: OTTLA_UNREACHABLE("an unhandled operation");
  }
  observe();
}

// --- Removal

void HistoryRun::truncate(Log& log, const Operation& operation) {
  const int64_t length = model_.log_end - model_.log_start;
  // Mostly a short piece, as a follower truncates it for the leader of a new epoch.
  const int64_t back = operation.a % (operation.b % 4 == 0 ? length + 1 : std::min<int64_t>(length, 8) + 1);
  const Offset end = std::max(model_.log_end - back, std::min(model_.committed, model_.log_end));
  if (end < model_.log_end) {
    ++outcome_.truncations;
    model_.truncating = end;
    model_.acknowledged = std::min(model_.acknowledged, model_.min_truncation_end(end));
  }
  // The new leader may have more batches of the last epoch that remains.
  if (operation.b % 3 == 1 && log.epochs().at(end - 1) != kNoLeaderEpoch) epoch_ = log.epochs().at(end - 1);
  if (!log.loader.truncate_to(end).ok()) violate("a truncation is refused");
}

void HistoryRun::release(Log& log) {
  if (log.segments.release_below_log_start(clock_.now()) == 0) return;
  ++changes_;
  model_.forget_below(log.segments[0].base());
}

void HistoryRun::retain(Log& log) {
  const Offset before = log.log_start();
  const auto count = apply_retention(log, high_watermark(), now(), clock_.now(), marks_);
  if (!count.ok() && !had_fault()) return violate("retention fails");
  const Offset start = log.log_start();
  if (start < before || start > std::max(before, high_watermark())) return violate("retention goes too far");
  if (start == before && (!count.ok() || *count == 0)) return;
  model_.log_start = start;
  model_.highest_log_start = std::max(model_.highest_log_start, start);
  model_.forget_below(log.segments[0].base());
  ++changes_;
}

// Runs compaction up to the high watermark, which is the durable end here, and up to the first open transaction. Mostly
// it gets something to compact and the time for it; otherwise it takes what is there, and may be interrupted.
void HistoryRun::compact(const Operation& operation) {
  if (!settings_.compacts) return;
  const bool blocking = operation.a % 4 != 0;
  const int events_max = operation.b % 3 == 0 ? static_cast<int>(operation.b / 3 % 60) : 300;
  if (blocking) {
    end_transactions(operation.a);
    Log* log = ready_log();
    if (log == nullptr || over()) return;
    if (!log->appender.roll().ok() && !had_fault()) return violate("rolling fails");
    directory_->sync_files();
    run_while([this] { return directory_->syncing(); }, 100);
  }
  if (operation.b % 8 == 1) disk_.cut_power_after(operation.b / 8 % 60);
  // The first ticks may only fetch indexes.
  for (int attempt = 0; attempt < (blocking ? 4 : 1); ++attempt) {
    const Log* log = ready_log();
    if (log == nullptr || over()) return;
    if (!cleaner_->compacting()) {
      const Offset below = std::min(log->last_stable_offset(model_.acknowledged), log->segments.active().base());
      model_.compacted_below = std::max(model_.compacted_below, below);
      model_.committed = std::max(model_.committed, model_.acknowledged);
    }
    const Compactor::Candidate candidate{.partition = partition_, .high_watermark = high_watermark()};
    const uint64_t passes = cleaner_->passes_count();
    cleaner_->compact(candidate, now(), clock_.now());
    if (!blocking) return;
    run_while([&] { return cleaner_->is_compacting(*log); }, events_max);
    if (cleaner_->passes_count() > passes) return;
  }
}

}  // namespace ottla::log_testing
