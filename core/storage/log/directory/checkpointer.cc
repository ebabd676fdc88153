#include "core/storage/log/directory/checkpointer.h"

#include <utility>

#include "core/foundation/model/limits/units.h"

namespace ottla {

void Checkpointer::begin_shutdown(bool has_unsynced_records) {
  OTTLA_ASSERT(shutdown_ == Shutdown::none && host_.closing);
  shutdown_ = Shutdown::checkpointing;
  has_unsynced_records_ = has_unsynced_records;
  is_requested_ = true;
  position_.reset();
}

// A log that has failed syncs nothing any more. The older file stays for its sake.
bool Checkpointer::waits_for_sync(const Log& log) const {
  const std::vector<JournalCopy>& copies = log.manifest().copies;
  if (copies.empty() || copies.front().address.file == host_.journal.files().back().number || host_.closing)
    return false;
  OTTLA_ASSERT(log.state() != LogState::ready || log.durability.dirty() || log.durability.syncing(),
               log.partition().topic);
  return log.state() == LogState::ready || log.state() == LogState::loading || log.has_running_jobs();
}

int64_t Checkpointer::advance(Instant now) {
  constexpr size_t kUnwrittenSizeMax = 256 * limits::kKiB;  // a producer's round may have to write this, too
  Journal& journal = host_.journal;
  const bool is_shutdown = shutdown_ == Shutdown::checkpointing;
  if (host_.closing && !is_shutdown) return 0;
  if (is_shutdown && !journal.is_idle() && !journal.is_writing() && journal.due() > now) {
    shutdown_ = Shutdown::over;  // the journal has warned already
    return 0;
  }
  if (!position_.has_value()) {
    if (!journal.is_idle() || !journal.is_durable(last_frame_)) return 0;
    if (is_shutdown && !is_requested_ && has_unsynced_records_) {
      host_.sink.warn("a log could not be synced, so the next start is treated as crash recovery",
                      {{"directory", host_.disk.name()}});
      shutdown_ = Shutdown::over;
      return 0;
    }
    if (is_shutdown && !is_requested_) {
      shutdown_ = Shutdown::exporting;
      export_job_ = jobs_.start(std::make_unique<ExportJob>(host_.disk, std::exchange(offsets_, {})));
      return 0;
    }
    if (!std::exchange(is_requested_, false) && !journal.needs_checkpoint()) return 0;
    journal.begin_checkpoint();
    rounds_.make_copied_due();
    position_.emplace();
  }
  size_t count = 0;
  Log* log = logs_.next_after(*position_);
  for (; log != nullptr && count < logs_per_turn_ && journal.unwritten_size() < kUnwrittenSizeMax; ++count) {
    if (waits_for_sync(*log)) {
      log->durability.request_flush();
      break;
    }
    log->durability.append_to_checkpoint(is_shutdown);
    if (is_shutdown) {
      has_unsynced_records_ |= log->durability.has_failed_unsynced();
      offsets_.recovery_points.push_back({log->partition(), log->manifest().end()});
      offsets_.log_starts.push_back({log->partition(), log->manifest().status.log_start});
    }
    log = logs_.next_after(*position_ = log->partition());
  }
  if (log == nullptr) {
    position_.reset();
    journal.end_checkpoint(is_shutdown);
    last_frame_ = journal.next_frame();
    host_.marks.hit(Mark::journal_checkpointed);
  }
  if (count > 0 || log == nullptr) rounds_.request_frame(JobPriority::sync);
  return static_cast<int64_t>(count + rounds_.start(now));
}

bool Checkpointer::completed(JobId id, const Job& job) {
  if (export_job_ != id) return false;
  shutdown_ = Shutdown::over;
  if (const std::optional<IoError>& error = finished<ExportJob>(job).error()) {
    ++host_.io_error_count;
    host_.sink.warn("cannot write the checkpoints", {{"error", describe(*error, "")}});
  }
  return true;
}

}  // namespace ottla
