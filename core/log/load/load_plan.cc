// The plan of a recovery: see load_plan.h. Each state that a crash or a shutdown can leave has its own function.
#include "core/log/load/load_plan.h"

#include <algorithm>
#include <utility>

#include "core/log/files/segment_files.h"

namespace ottla {

void LoadPlan::read_from(Offset offset) {
  for (size_t index = 0; index < segments.size(); ++index) {
    if (end_of(index) > offset) segments[index].read = true;
  }
}

// The newest snapshot at or below the trusted end is the best start for producer state. A snapshot above the trusted
// end may be older than a truncation that a crash half undid. It would know sequences that were never kept, and reject
// what a producer sends again.
void LoadPlan::choose_snapshots(const std::vector<Offset>& in_directory) {
  Offset newest = std::min(trusted_end, truncate_to.value_or(trusted_end));
  // The aborted index of a segment that is read comes from the replay of all its batches, so the replay starts there.
  const auto first_read =
      std::find_if(segments.begin(), segments.end(), [](const auto& segment) { return segment.read; });
  if (first_read != segments.end()) newest = std::min(newest, first_read->base);
  // If producer state started from a snapshot inside a segment, the segment would have to be read for the batches
  // behind it.
  const auto lies_inside_a_segment = [&](Offset at) {
    for (size_t index = 0; index < segments.size() && segments[index].base < at; ++index) {
      if (end_of(index) > at) return true;
    }
    return false;
  };
  for (const Offset at : in_directory) {
    if (at <= newest && at >= segments.front().base && !lies_inside_a_segment(at)) snapshots.push_back(at);
  }
}

namespace {

class RecoveryPlanner {
 public:
  RecoveryPlanner(const std::string& directory, const PartitionFiles& files, const AuxiliaryFiles& auxiliary,
                  const CheckpointedOffsets& known, Marks& marks)
      : directory_(directory), files_(files), side_file_(auxiliary.side_file), known_(known), marks_(marks) {
    plan_.trusted_end = known.trusted_end;
    plan_.log_start = known.log_start;
    plan_.has_side_file = side_file_ != nullptr;
    plan_.synced = known.synced;
    for (const SegmentFile& file : files.segments) {
      plan_.segments.push_back({.base = file.base,
                                .listed = file.replaced ? nullptr : listed(file.base),
                                .replaced = file.replaced,
                                .file_size = file.size});
    }
  }

  LoadResult<LoadPlan> plan(const AuxiliaryFiles& auxiliary) {
    if (known_.exact.has_value()) compare_with_clean_shutdown(*known_.exact);
    adopt_epochs(auxiliary.epochs);
    drop_below_log_start();
    OTTLA_TRY_DONE(find_missing_segments());
    if (plan_.segments.empty()) {
      OTTLA_TRY_DONE(check_log_was_empty());
      return std::move(plan_);
    }
    for (size_t index = 0; index < plan_.segments.size(); ++index) {
      OTTLA_TRY(plan_.segments[index].read, needs_replay(index));
    }
    // The active segment keeps growing, so it needs its indexes in memory.
    PlannedSegment& active = plan_.segments.back();
    if (!auxiliary.active_indexes_are_valid) active.read = true;
    if (plan_.exact) active.size_max = known_.exact->active_size;
    if (!auxiliary.epochs.has_value()) plan_.read_from(Offset(0));
    if (plan_.exact && (files_.snapshots.empty() || files_.snapshots.front() < plan_.trusted_end)) {
      marks_.hit(Mark::snapshot_missing);
    }
    plan_.choose_snapshots(files_.snapshots);
    return std::move(plan_);
  }

 private:
  // After a clean shutdown everything is recorded, and nothing else needs to be read. Only the sizes are compared.
  //
  // The checkpoint may be older than the log: somebody has restored it from a backup. So if the files extend beyond its
  // end, it is only a recovery point, and the rest is read as after a crash. After an unload that cannot happen: such
  // bytes are left from an append that failed.
  void compare_with_clean_shutdown(const PartitionCheckpoint& exact) {
    if (!plan_.segments.empty()) {
      const auto found = std::pair(plan_.segments.back().base, plan_.segments.back().file_size);
      const auto written = std::pair(exact.active_base, exact.active_size);
      plan_.exceeds_checkpoint = found > written && !known_.is_reload;
      plan_.exact =
          found.first == written.first && found >= written && !plan_.exceeds_checkpoint && side_file_ != nullptr;
    }
    // Without a side file, only the checkpoint can show that damage has changed the offset of the last batch.
    if (side_file_ == nullptr && exact.active_size > 0)
      plan_.synced = {.base = exact.active_base, .size = exact.active_size};
    plan_.trusted_end = std::max(plan_.trusted_end, exact.log_end);
    marks_.hit(plan_.exact ? Mark::clean_shutdown : Mark::size_differs_from_checkpoint);
  }
  [[nodiscard]] bool ends_at_checkpoint() const { return known_.exact.has_value() && !plan_.exceeds_checkpoint; }

  void adopt_epochs(const std::optional<LeaderEpochs>& written) {
    if (!written.has_value()) {
      plan_.epochs_unsaved_from = Offset(0);
      return;
    }
    plan_.epochs = *written;
    if (!ends_at_checkpoint()) drop_epoch_entries_ahead_of_log();
  }

  // An epoch entry is written when a leader begins, perhaps long before its first batch is durable. Say the log was
  // truncated to 8 and the entry (3, from 10) was dropped with it, in memory. Then epoch 4 wrote from 8 to 20, and the
  // crash came before the epochs' file was written again. The entry for 10 is still in it and would claim epoch 4's
  // batches for epoch 3: followers would truncate where the logs agree, or not truncate where they diverge. So entries
  // from the trusted end on are dropped. The batches above it carry their epochs, and restore the correct entries.
  void drop_epoch_entries_ahead_of_log() {
    if (!plan_.epochs.truncate_end(plan_.trusted_end)) return;
    marks_.hit(Mark::epoch_entry_ahead_of_log);
    plan_.epochs_unsaved_from = plan_.trusted_end;
  }

  // Retention had released these segments, and a crash or a shutdown came before their files were unlinked.
  void drop_below_log_start() {
    auto& segments = plan_.segments;
    while (segments.size() > 1 && segments[1].base <= known_.log_start && segments[1].base <= plan_.trusted_end) {
      marks_.hit(Mark::segment_below_log_start);
      plan_.dropped.push_back(segments.front().base);
      segments.erase(segments.begin());
    }
  }

  // The side file lists a segment whose end was synced, and there is no such file. Retention and compaction take a
  // segment out of the side file, durably, before they unlink it, so this one was lost. A missing empty
  // segment is damage, too: its name shows where the segment before it ends.
  LoadResult<> find_missing_segments() {
    if (side_file_ == nullptr) return {};
    for (const SegmentSummary& summary : side_file_->segments) {
      if (summary.end > plan_.trusted_end) continue;
      if (summary.size == 0 ? summary.end < known_.log_start : summary.end <= known_.log_start) continue;
      // If a crash interrupted a truncation, an empty segment at the very end may be gone.
      if (summary.size == 0 && summary.end == plan_.trusted_end && !ends_at_checkpoint()) continue;
      if (std::any_of(files_.segments.begin(), files_.segments.end(),
                      [&](const SegmentFile& file) { return file.base == summary.base; })) {
        continue;
      }
      if (std::any_of(files_.compacted.begin(), files_.compacted.end(), [&](const CompactedRange& range) {
            return range.base < summary.base && summary.base < range.end;
          })) {
        continue;
      }
      marks_.hit(Mark::gap_below_recovery_point);
      return Failure(Damage{segment_file_path(directory_, summary.base, kLogSuffix) + " is missing"});
    }
    return {};
  }

  // There is no segment. Either the partition is new and its first file was not durable yet, or all that it had is
  // gone.
  LoadResult<> check_log_was_empty() {
    if (plan_.trusted_end <= known_.log_start) return {};
    marks_.hit(Mark::missing_segment_at_recovery_point);
    return Failure(
        Damage{directory_ + " has no segments, and had batches up to " + std::to_string(plan_.trusted_end.value())});
  }

  // A segment need not be read when the side file knows it and nothing contradicts it.
  LoadResult<bool> needs_replay(size_t index) {
    const PlannedSegment& segment = plan_.segments[index];
    const SegmentSummary* summary = segment.listed;
    const Offset next_base = plan_.next_base(index);
    if (summary == nullptr || summary->end > std::min(next_base, plan_.trusted_end)) return true;
    if (segment.file_size < summary->size) {
      marks_.hit(Mark::damage_below_recovery_point);
      return Failure(Damage{segment_file_path(directory_, segment.base, kLogSuffix) + " is shorter than it was"});
    }
    const bool last = index + 1 == plan_.segments.size();
    if (last && plan_.exact) {
      // A clean shutdown whose side file could not be written leaves an older one, which knows less of this segment.
      if (summary->size == known_.exact->active_size) return false;
      marks_.hit(Mark::side_file_stale);
      return true;
    }
    // A file that is longer than its segment either grew after the side file was written, or a truncation left it so.
    // After a reload it can only be the latter: the side file is as new as the log.
    const bool was_truncated = known_.is_reload && !last && summary->end == next_base;
    if (segment.file_size > summary->size && !was_truncated) {
      marks_.hit(Mark::side_file_stale);
      return true;
    }
    // The active segment has grown since the side file was written.
    if (last) return true;
    // The file has the size that is recorded, and was longer when the next one began: a crash took the rest.
    return summary->end < next_base && next_base > plan_.trusted_end;
  }

  [[nodiscard]] const SegmentSummary* listed(Offset base) const {
    if (side_file_ == nullptr) return nullptr;
    const auto& all = side_file_->segments;
    const auto found =
        std::find_if(all.begin(), all.end(), [&](const SegmentSummary& summary) { return summary.base == base; });
    return found == all.end() ? nullptr : &*found;
  }

  const std::string& directory_;
  const PartitionFiles& files_;
  const SideFileContent* const side_file_;
  const CheckpointedOffsets& known_;
  Marks& marks_;
  LoadPlan plan_;
};

}  // namespace

LoadResult<LoadPlan> plan_recovery(const std::string& directory, const PartitionFiles& files,
                                   const AuxiliaryFiles& auxiliary, const CheckpointedOffsets& known, Marks& marks) {
  return RecoveryPlanner(directory, files, auxiliary, known, marks).plan(auxiliary);
}

}  // namespace ottla
