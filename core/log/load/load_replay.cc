#include "core/log/load/load_replay.h"

#include <algorithm>

namespace ottla {

LogReplay::LogReplay(const PartitionDirectory& directory, const LoadPlan& plan, LogSettingsPtr settings,
                     ProducerState producers, std::unique_ptr<SegmentIndexes> active_indexes)
    : directory_(directory),
      plan_(plan),
      settings_(std::move(settings)),
      producers_(log_.producers),
      active_indexes_(std::move(active_indexes)) {
  log_.epochs = plan.epochs;
  log_.epochs_unsaved_from = plan.epochs_unsaved_from;
  log_.producers = std::move(producers);
}

// A batch whose epoch is not the one that the epoch entries give its offset is damaged: the field stands outside the
// batch's checksum, and both were synced.
bool LogReplay::accept(const BatchView& batch) {
  const LeaderEpoch epoch = batch.leader_epoch();
  const LeaderEpochs& trusted = plan_.epochs;
  if (batch.base_offset() < plan_.trusted_end && epoch >= LeaderEpoch(0) && !trusted.empty() &&
      batch.base_offset() >= trusted.lines().front().start_offset && trusted.at(batch.base_offset()) != epoch) {
    return false;
  }
  return producers_.accept(batch);
}

void LogReplay::visit(const BatchView& batch, SegmentContent& content) {
  record_trusted_size(content);
  producers_.visit(batch, content);
  const LeaderEpoch epoch = batch.leader_epoch();
  const Offset trusted_end = plan_.trusted_end;
  if (content.end() < std::min(batch.base_offset(), trusted_end) && batch.last_offset() >= trusted_end) {
    // A gap that compaction has left may hold the trusted end, if the log starts there or an epoch begins there.
    const bool begins_epoch = batch.base_offset() == trusted_end && epoch > log_.epochs.at(trusted_end - 1);
    const bool has_gap_size = trusted_end - content.end() == batch.next_offset() - batch.base_offset();
    jump_ = {.end = batch.next_offset(), .fits_gap = has_gap_size && !begins_epoch && plan_.log_start < trusted_end};
  }
  if (epoch <= log_.epochs.latest() || !log_.epochs.assign(epoch, batch.base_offset())) return;
  if (!log_.epochs_unsaved_from.has_value()) log_.epochs_unsaved_from = batch.base_offset();
}

LoadResult<bool> LogReplay::step() {
  const size_t index = log_.segments.size();
  if (ended_ || index == plan_.segments.size()) return false;
  const PlannedSegment& segment = plan_.segments[index];
  if (!segment.read) {
    LoadedSegment listed{.content = SegmentContent(*segment.listed), .verified = false, .sealed = true};
    if (index + 1 == plan_.segments.size()) listed.content.set_indexes(std::move(active_indexes_));
    log_.add(std::move(listed), plan_.truncate_to.has_value());
    return true;
  }
  if (!scan_.has_value()) return begin_scan(segment);
  OTTLA_TRY(const bool more, scan_->step());
  return more ? true : end_scan();
}

LoadResult<bool> LogReplay::begin_scan(const PlannedSegment& segment) {
  // Only a few of the files that were read stay open until the sync at the end.
  if (open_.size() >= kOpenMax) {
    OTTLA_TRY_DONE(open_.front().file->sync());
    open_.erase(open_.begin());
    return true;
  }
  OTTLA_TRY(FilePtr file, directory_.disk.open(directory_.path(segment.base, kLogSuffix), Access::read_write));
  const Offset next_base = plan_.next_base(log_.segments.size());
  trusted_size_ = -1;
  jump_.reset();
  const SegmentScan::Bounds bounds{.offset_max = std::min(next_base, plan_.truncate_to.value_or(next_base)),
                                   .size_max = segment.size_max,
                                   .epoch_min = last_epoch_,
                                   .index_interval = settings_->index_interval};
  scan_.emplace(file, segment.base, bounds, static_cast<SegmentScan::Visitor*>(this));
  open_.push_back({.base = segment.base, .file = std::move(file)});
  return true;
}

LoadResult<bool> LogReplay::end_scan() {
  record_trusted_size(scan_->content());
  const SegmentRead read{.content = scan_->content(),
                         .stop = scan_->stop(),
                         .file_size = scan_->file_size(),
                         .trusted_size = trusted_size_,
                         .jump = jump_};
  OTTLA_TRY(const ContinueReplay continues,
            check_segment_end(directory_.name, plan_, log_.segments.size(), read, directory_.marks));
  last_epoch_ = scan_->last_epoch();
  log_.stop = read.stop;
  log_.add({.content = scan_->take_content(), .verified = true, .sealed = false}, false);
  scan_.reset();
  ended_ = continues == ContinueReplay::no;
  return true;
}

}  // namespace ottla
