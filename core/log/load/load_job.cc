#include "core/log/load/load_job.h"

#include <algorithm>
#include <utility>

#include "core/log/load/load_auxiliary_files.h"

namespace ottla {

LoadJob::LoadJob(Input input)
    : input_(std::move(input)),
      directory_{.disk = *input_.disk, .marks = *input_.marks, .name = input_.directory},
      phase_(Phase::prepare) {
  read_.log.topic_id = input_.topic_id;
}

std::optional<IoError> LoadJob::error() const {
  const IoError* error = error_.has_value() ? std::get_if<IoError>(&*error_) : nullptr;
  return error == nullptr ? std::nullopt : std::optional(*error);
}

std::optional<std::string> LoadJob::damage() const {
  const Damage* damage = error_.has_value() ? std::get_if<Damage>(&*error_) : nullptr;
  return damage == nullptr ? std::nullopt : std::optional(damage->what);
}

Job::Step LoadJob::step() {
  const Next next = [&] {
    switch (phase_) {
      case Phase::prepare: return prepare();
      case Phase::resolve_leftover: return resolve_leftover();
      case Phase::plan: return plan();
      case Phase::replay: return replay();
      case Phase::change: return change();
      case Phase::over: break;
    }
    OTTLA_UNREACHABLE("a step after the last");
  }();
  if (!next.ok()) {
    error_ = next.error();
    return Step::done;
  }
  phase_ = *next;
  return phase_ == Phase::over ? Step::done : Step::more;
}

// Recovery finds out which topic the partition directory belongs to. A truncation first syncs what the loaded log has
// not synced yet.
LoadJob::Next LoadJob::prepare() {
  if (!input_.known.has_value()) {
    OTTLA_TRY(read_.log.topic_id,
              identify_topic(directory_, input_.topic_id, input_.exact.has_value() || input_.is_synced));
  } else if (auto& files = input_.known->unsynced; !files.empty()) {
    OTTLA_TRY_DONE(files.back()->sync());
    files.pop_back();
    return Phase::prepare;
  } else if (!input_.known->closed.paths.empty()) {
    OTTLA_TRY_DONE(std::exchange(input_.known->closed, {}).sync(directory_.disk));
    return Phase::prepare;
  }
  OTTLA_TRY(listing_, list_partition_directory(directory_));
  // While the log is loaded, leftovers are compaction's, which cleans up after itself.
  return input_.known.has_value() || listing_.leftovers.empty() ? Phase::plan : Phase::resolve_leftover;
}

LoadJob::Next LoadJob::resolve_leftover() {
  if (listing_.leftovers.empty()) {
    OTTLA_TRY_DONE(directory_.sync());
    return Phase::plan;
  }
  OTTLA_TRY_DONE(ottla::resolve_leftover(listing_.leftovers.front(), directory_, listing_.files));
  listing_.leftovers.erase(listing_.leftovers.begin());
  return Phase::resolve_leftover;
}

LoadJob::Next LoadJob::plan() {
  std::sort(listing_.files.segments.begin(), listing_.files.segments.end(),
            [](const SegmentFile& a, const SegmentFile& b) { return a.base < b.base; });
  if (input_.restart_at.has_value()) return start_empty_at(*input_.restart_at);
  OTTLA_TRY(read_.side_file, read_side_file(directory_, read_.log.topic_id));
  return input_.known.has_value() ? plan_truncation() : plan_recovery();
}

// A crash may undo a deletion of records whose epochs are already gone from the epochs' file. A compacted log may have
// no batches before its first epoch, so it is read again only if no epoch is left.
bool LoadJob::lacks_first_epochs(const LeaderEpochs& written) const {
  if (input_.exact.has_value() || written.lines().empty() || listing_.files.segments.empty()) return false;
  const Offset start = std::max(input_.log_start, listing_.files.segments.front().base);
  const Offset first = written.lines().front().start_offset;
  return start < std::min(first, input_.trusted_end) && (!input_.settings->compacts || first >= input_.trusted_end);
}

LoadJob::Next LoadJob::plan_recovery() {
  for (SegmentFile& segment : listing_.files.segments) {
    OTTLA_TRY(const FileStatus status, directory_.disk.status(directory_.path(segment.base, kLogSuffix)));
    segment.size = status.size;
  }
  AuxiliaryFiles auxiliary;
  auxiliary.side_file = read_.side_file.has_value() ? &*read_.side_file : nullptr;
  OTTLA_TRY(auxiliary.epochs, read_epochs(directory_, auxiliary.side_file));
  if (auxiliary.epochs.has_value() && lacks_first_epochs(*auxiliary.epochs)) auxiliary.epochs.reset();
  std::unique_ptr<SegmentIndexes> active_indexes;
  if (input_.exact.has_value() && auxiliary.side_file != nullptr) {
    OTTLA_TRY(active_indexes, read_active_indexes(directory_, *input_.exact, *auxiliary.side_file));
  }
  auxiliary.active_indexes_are_valid = active_indexes != nullptr;
  const CheckpointedOffsets known{.log_start = input_.log_start,
                                  .trusted_end = input_.trusted_end,
                                  .exact = input_.exact,
                                  .is_reload = input_.is_reload,
                                  .synced = input_.synced};
  OTTLA_TRY(plan_, ottla::plan_recovery(directory_.name, listing_.files, auxiliary, known, directory_.marks));
  if (plan_.segments.empty()) return start_empty_at(input_.log_start);
  return begin_replay(std::move(active_indexes));
}

LoadJob::Next LoadJob::plan_truncation() {
  const Known& known = *input_.known;
  plan_ = ottla::plan_truncation(known.segments, known.epochs, *input_.truncate_to, listing_.files.snapshots);
  return begin_replay(nullptr);
}

LoadJob::Next LoadJob::start_empty_at(Offset start) {
  std::vector<Offset> bases;
  for (const SegmentFile& file : listing_.files.segments) bases.push_back(file.base);
  if (input_.known.has_value()) {
    // Files that left the log earlier are deleted first. Compaction's file loses its replacement note when it is
    // deleted. If a crash came then, an original that is still there would count again.
    const auto& current = input_.known->segments;
    std::stable_partition(bases.begin(), bases.end(), [&](Offset base) {
      return std::none_of(current.begin(), current.end(),
                          [&](const SegmentSummary& summary) { return summary.base == base; });
    });
  }
  const bool is_log_end = input_.restart_at == input_.trusted_end;
  return begin_changes(start_empty(start, bases, is_log_end, listing_.files, read_));
}

// Producer state starts from the first of the plan's snapshots that is whole, or else from the log's first batch.
LoadJob::Next LoadJob::begin_replay(std::unique_ptr<SegmentIndexes> active_indexes) {
  const size_t producers_max = input_.settings->producers_max;
  ProducerState producers(producers_max);
  for (const Offset at : plan_.snapshots) {
    OTTLA_TRY(auto snapshot, read_snapshot(directory_, at, producers_max));
    if (!snapshot.has_value()) {
      directory_.marks.hit(Mark::snapshot_damaged);
      continue;
    }
    producers = std::move(*snapshot);
    loaded_snapshot_ = at;
    break;
  }
  const Offset from = loaded_snapshot_.value_or(plan_.segments.front().base);
  if (!loaded_snapshot_.has_value() && from > Offset(0)) directory_.marks.hit(Mark::snapshot_missing);
  producers.set_map_end(from);
  restore_windows(producers);
  plan_.read_from(from);
  replay_ =
      std::make_unique<LogReplay>(directory_, plan_, input_.settings, std::move(producers), std::move(active_indexes));
  return Phase::replay;
}

LoadJob::Next LoadJob::replay() {
  OTTLA_TRY(const bool more, replay_->step());
  if (more) return Phase::replay;
  open_ = replay_->take_open();
  for (const OpenSegment& segment : open_) read_.unsynced.push_back(segment.base);
  const TopicId topic_id = read_.log.topic_id;
  read_.log = replay_->take_log();
  read_.log.topic_id = topic_id;
  read_.log.log_start = input_.log_start;
  replay_.reset();
  if (!input_.known.has_value()) {
    return begin_changes(changes_after_recovery(plan_, listing_.files, input_.log_start, directory_.marks, read_));
  }
  // Damage has raised the offset of a batch, so that it looks like the first one to remove.
  if (const SegmentContent& last = read_.log.segments.back().content; last.end() < input_.kept_end) {
    return Failure(Damage{"batches damaged in " + directory_.path(last.base(), kLogSuffix) + " at " +
                          std::to_string(last.size())});
  }
  const Truncation truncation{.served_end = input_.known->served_ends[plan_.segments.size() - 1],
                              .rewrite = input_.rewrite};
  return begin_changes(changes_after_truncation(plan_, listing_.files, truncation, directory_.marks, read_));
}

LoadJob::Next LoadJob::begin_changes(FileOperations changes) {
  changes_ = std::move(changes);
  using Kind = FileOperation::Kind;
  const auto is_sync = [](const FileOperation& change) {
    return change.kind == Kind::sync_file || change.kind == Kind::sync_partition_directory ||
           change.kind == Kind::sync_data_directory;
  };
  const auto needs_no_sync = [&](const FileOperation& change) {
    return is_sync(change) || change.kind == Kind::unlink_note ||
           change.kind == Kind::write_side_file;  // they sync themselves
  };
  if (input_.is_synced && std::ranges::all_of(changes_, needs_no_sync)) std::erase_if(changes_, is_sync);
  std::reverse(changes_.begin(), changes_.end());
  return Phase::change;
}

LoadJob::Next LoadJob::change() {
  if (!changes_.empty()) {
    OTTLA_TRY_DONE(apply(changes_.back(), directory_, open_));
    changes_.pop_back();
    return Phase::change;
  }
  finish();
  return Phase::over;
}

void LoadJob::finish() {
  LoadedLog& log = read_.log;
  log.log_start = std::max(log.log_start, log.segments.front().content.base());
  // A log that restarted empty has a default state, which does not know the setting yet.
  if (log.producers.empty()) log.producers = ProducerState(input_.settings->producers_max);
  log.producers.set_map_end(log.log_end);
  restore_windows(log.producers);
  if (!input_.known.has_value() && log.epochs.truncate_start(log.log_start) && !log.epochs_unsaved_from.has_value()) {
    log.epochs_unsaved_from = log.log_end;  // as in Log::raise_log_start()
  }
  if (!read_.side_file.has_value() || read_.side_file->windows_offset < Offset(0)) return;
  // The next side file keeps these windows as long as their snapshot stands. Otherwise the snapshot is written again.
  const Offset at = read_.side_file->windows_offset;
  bool is_intact = at == loaded_snapshot_;
  if (!is_intact) {
    const auto snapshot = read_snapshot(directory_, at, input_.settings->producers_max);
    is_intact = snapshot.ok() && snapshot->has_value();
  }
  if (is_intact) log.windows.emplace(at, std::move(read_.side_file->windows));
}

// A snapshot has one batch of each producer. The side file has the earlier ones, but only of the snapshot that it was
// written with. A replay from an older snapshot takes what these windows have below it. If the windows do not fit, they
// are from before a truncation, and only the last batches stay known.
void LoadJob::restore_windows(ProducerState& producers) const {
  if (!read_.side_file.has_value() || read_.side_file->windows_offset < producers.map_end()) return;
  (void)producers.restore_windows(read_.side_file->windows);
}

}  // namespace ottla
