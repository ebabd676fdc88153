#include "core/storage/cleanup/compaction_pass.h"

#include <algorithm>
#include <utility>

#include "core/foundation/model/limits/compression.h"
#include "core/foundation/model/limits/log.h"
#include "core/protocol/record/record_iterator.h"
#include "core/storage/log/files/segment_files.h"

namespace ottla {
namespace {

// Space for a placeholder at a group's end.
constexpr auto kPlaceholderSize = static_cast<int64_t>(batch_format::kHeaderSize);

}  // namespace

class CompactionPass::MapVisitor final : public SegmentScan::Visitor {
 public:
  explicit MapVisitor(CompactionPass& pass) : pass_(pass) {}
  void visit(const BatchView& batch, SegmentContent&) override { pass_.map_batch(batch); }

 private:
  CompactionPass& pass_;
};

class CompactionPass::CopyVisitor final : public SegmentScan::Visitor {
 public:
  explicit CopyVisitor(CompactionPass& pass) : pass_(pass) {}
  void visit(const BatchView& batch, SegmentContent&) override { pass_.copy_batch(batch); }

 private:
  CompactionPass& pass_;
};

CompactionPass::CompactionPass(CompactionInput input)
    : input_(std::move(input)), keys_(input_.secret, input_.map_size_max), mapped_end_(input_.first_dirty) {
  map_transactions_.emplace(input_.aborted);
  while (source_ < input_.sources.size() && input_.sources[source_].info.end <= input_.first_dirty) ++source_;
}

CompactionPass::Progress CompactionPass::step() {
  if (is_cancelled()) return fail();
  progress_ = Progress::more;
  run_phase();
  return error_.has_value() || has_bad_batch() ? fail() : progress_;
}

void CompactionPass::run_phase() {
  switch (phase_) {
    case Phase::mapping: return note(map_step());
    case Phase::opening:
      if (group_index_ < groups_.size()) return note(open_group());
      phase_ = Phase::over;
      progress_ = Progress::finished;
      return;
    case Phase::copying: return source_ == group().end ? note(close_compacted_file()) : copy_step();
    case Phase::syncing: phase_ = Phase::naming; return note(compacted_file_->sync());
    case Phase::naming: return note(sync_name());
    case Phase::over: break;
  }
  OTTLA_UNREACHABLE("a step after the last");
}

void CompactionPass::note(const IoResult<>& done) {
  if (!done.ok()) error_ = done.error();
}

// The file that was being written may be what filled the disk, so it is deleted. If that fails, the next pass or
// startup removes it.
CompactionPass::Progress CompactionPass::fail() {
  if (compacted_file_ != nullptr) (void)input_.disk->unlink(path_of(content_->base(), kCleanedLogSuffix)).ok();
  compacted_file_.reset();
  phase_ = Phase::over;
  return Progress::failed;
}

std::string CompactionPass::path_of(Offset base, std::string_view suffix) const {
  return input_.directory + "/" + offset_file_name(base, suffix);
}

IoResult<> CompactionPass::open_source(SegmentScan::Visitor& visitor) {
  const SegmentInfo& info = input_.sources[source_].info;
  OTTLA_TRY(const FilePtr file, input_.disk->open(path_of(info.base), Access::read));
  SegmentScan::Bounds bounds;
  bounds.size_max = info.size;
  scan_.emplace(file, info.base, bounds, &visitor);
  return {};
}

bool CompactionPass::is_intact(const CompactionSource& source) {
  const SegmentContent& read = scan_->content();
  if (!has_bad_batch() && !source.matches(read)) {
    damage_ = path_of(source.info.base) + " is damaged " + (read.size() == source.info.size ? "below " : "at ") +
              std::to_string(read.size());
  }
  return !has_bad_batch();
}

void CompactionPass::reject(const BatchView& batch, BatchError why) {
  if (why.kind == BatchErrorKind::record_too_large) {
    oversized_batch_ = batch.base_offset();
  } else {
    damage_ = path_of(input_.sources[source_].info.base) + ": the batch at offset " +
              std::to_string(batch.base_offset().value()) + " cannot be read";
  }
}

// --- The map

IoResult<bool> CompactionPass::scan_step() {
  const int64_t before = scan_->content().size();
  OTTLA_TRY(const bool more, scan_->step());
  io_size_ += scan_->content().size() - before;
  return more;
}

IoResult<> CompactionPass::map_step() {
  if (!scan_.has_value()) {
    if (source_ == input_.sources.size() || map_full_) {
      begin_compaction();
      return {};
    }
    visitor_ = std::make_unique<MapVisitor>(*this);
    return open_source(*visitor_);
  }
  OTTLA_TRY(const bool more, scan_step());
  if (more && !map_full_ && !has_bad_batch()) return {};
  const CompactionSource& source = input_.sources[source_];
  if (!map_full_ && is_intact(source)) mapped_end_ = std::max(mapped_end_, source.info.end);
  scan_.reset();
  ++source_;
  return {};
}

void CompactionPass::map_batch(const BatchView& batch) {
  if (map_full_ || has_bad_batch() || is_cancelled()) return;
  if (batch.attributes().control()) {
    std::optional<ControlRecordType> type;
    RecordIterator records(batch, scratch_);
    RecordView record;
    const auto more = records.next(record);
    if (more.ok() && *more && record.has_key()) {
      if (const auto read = read_control_key(*record.key()); read.ok()) type = *read;
    }
    (void)map_transactions_->on_control_batch(batch, type);
  } else if (!map_transactions_->on_data_batch(batch)) {
    RecordIterator records(batch, scratch_);
    records.limit_record_size(input_.settings->record_size_max);
    RecordView record;
    for (;;) {
      const auto more = records.next(record);
      if (!more.ok()) return reject(batch, more.error());
      if (!*more) break;
      if (!record.has_key() || record.offset() < input_.first_dirty) continue;
      while (!keys_.put(*record.key(), record.offset())) {
        // The pass ends before this batch, unless it is the first one. That one is mapped whole, whatever memory it
        // takes. Otherwise its tombstones would expire without having removed anything. A batch's size bounds its keys.
        if (mapped_end_ > input_.first_dirty) {
          map_full_ = true;
          return;
        }
        keys_.raise_capacity();
      }
    }
  }
  if (!batch.attributes().control() && batch.has_producer()) last_offsets_[batch.producer_id()] = batch.last_offset();
  if (batch.last_offset() >= input_.first_dirty) mapped_end_ = std::max(mapped_end_, batch.next_offset());
}

// --- The groups

void CompactionPass::begin_compaction() {
  mapped_end_ = std::min(mapped_end_, std::max(input_.compactable_end, input_.first_dirty));
  map_transactions_.reset();
  std::vector<SegmentInfo> info;
  info.reserve(input_.sources.size());
  for (const CompactionSource& source : input_.sources) info.push_back(source.info);
  groups_ = group_segments(info, mapped_end_, *input_.settings);
  for (const ProducerId id : last_offsets_.sorted_keys()) {
    LastRecordOfProducer* remembered = input_.producers.find(id);
    // A producer that is known by markers alone has a newer epoch than its data, which only the marker records.
    if (remembered == nullptr || (remembered->last_offset < Offset(0) && !remembered->last_unknown)) continue;
    remembered->last_offset = *last_offsets_.find(id);
    remembered->last_unknown = false;
  }
  transactions_.emplace(std::move(input_.aborted));
  filter_.emplace(keys_, *transactions_, input_.producers,
                  FilterOptions{.now = input_.now,
                                .delete_retention_ms = input_.settings->delete_retention_ms,
                                .mapped_end = mapped_end_,
                                .read_from = input_.read_from,
                                .ages = std::move(input_.ages),
                                .min_compaction_lag_ms = input_.settings->min_compaction_lag_ms,
                                .record_size_max = input_.settings->record_size_max},
                  *input_.marks);
  phase_ = Phase::opening;
}

IoResult<> CompactionPass::open_group() {
  source_ = group().first;
  const Offset base = input_.sources[source_].info.base;
  const std::string path = path_of(base, kCleanedLogSuffix);
  OTTLA_TRY_DONE(unlink_if_exists(*input_.disk, path));
  content_.emplace(base);
  changed_ = group().end - group().first > 1;
  unread_ = 0;
  for (size_t i = group().first; i < group().end; ++i) unread_ += input_.sources[i].info.size;
  dropped_header_.clear();
  OTTLA_TRY(compacted_file_, input_.disk->create(path));
  visitor_ = std::make_unique<CopyVisitor>(*this);
  phase_ = Phase::copying;
  return {};
}

void CompactionPass::copy_step() {
  if (!scan_.has_value()) return note(open_source(*visitor_));
  const int64_t position = content_->size();
  const auto more = scan_step();
  if (!more.ok()) {
    error_ = more.error();
    return;
  }
  note(write_out(position));
  if ((!*more || has_bad_batch()) && is_intact(input_.sources[source_])) {
    scan_.reset();
    ++source_;
  }
}

IoResult<> CompactionPass::write_out(int64_t position) {
  if (out_.empty()) return {};
  OTTLA_TRY_DONE(compacted_file_->write(position, out_.view()));
  io_size_ += static_cast<int64_t>(out_.size());
  out_.clear();
  if (out_.capacity() > limits::kScratchRetainedSizeMax) out_ = BytesBuffer();
  return {};
}

void CompactionPass::copy_batch(const BatchView& batch) {
  // The batches of one step may expand to gigabytes. The next step of a cancelled pass fails, and drops its file.
  if (has_bad_batch() || is_cancelled()) return;
  unread_ -= static_cast<int64_t>(batch.size());
  // The rest of the group must fit the file even if none of it is dropped.
  const int64_t size_left = limits::kSegmentSizeMax - content_->size() - unread_ - kPlaceholderSize;
  const auto outcome = filter_->apply(batch, static_cast<size_t>(std::max<int64_t>(size_left, 0)), out_);
  if (!outcome.ok()) return reject(batch, outcome.error());
  dropped_header_.clear();
  if (!outcome->kept.empty()) {
    keep(outcome->kept);
    if (outcome->still_aborted.has_value()) content_->append_aborted(*outcome->still_aborted);
  } else if (is_at_epoch_bound(batch)) {
    keep(append_placeholder(batch.bytes(), out_));
  } else {
    dropped_header_.append(batch.bytes().first(batch_format::kHeaderSize));
  }
  if (!outcome->verbatim) changed_ = true;
}

// A replica that copies this log learns the leader epochs from its batches. As a leader, it needs them exactly. Otherwise
// a follower could keep records that were never committed, or truncate committed ones unnoticed.
bool CompactionPass::is_at_epoch_bound(const BatchView& batch) const {
  return std::ranges::binary_search(input_.epoch_bounds, batch.base_offset()) ||
         std::ranges::binary_search(input_.epoch_bounds, batch.next_offset());
}

void CompactionPass::keep(BytesView batch) {
  content_->append(StoredBatchHeader::of(batch), input_.settings->index_interval);
}

IoResult<> CompactionPass::close_compacted_file() {
  if (!dropped_header_.empty()) {
    const int64_t position = content_->size();
    keep(append_placeholder(dropped_header_.view(), out_));
    OTTLA_TRY_DONE(write_out(position));
  }
  content_->complete_time_index();
  if (content_->empty() || !changed_) {
    compacted_file_.reset();
    const Offset base = content_->base();
    content_.reset();
    ++group_index_;
    phase_ = Phase::opening;
    return input_.disk->unlink(path_of(base, kCleanedLogSuffix));
  }
  phase_ = Phase::syncing;
  return {};
}

IoResult<> CompactionPass::sync_name() {
  OTTLA_TRY_DONE(input_.disk->sync_directory(input_.directory));
  compacted_file_.reset();
  progress_ = Progress::group_done;
  return {};
}

CompactedGroup CompactionPass::take_group() {
  OTTLA_ASSERT(phase_ == Phase::naming && content_.has_value());
  CompactedGroup result{.first = content_->base(),
                        .end = input_.sources[group().end - 1].info.end,
                        .segment = {.content = std::move(*content_), .verified = true, .sealed = false},
                        .removed_tombstones_end = filter_->counts().removed_tombstones_end};
  for (size_t i = group().first; i < group().end; ++i) result.size_before += input_.sources[i].info.size;
  content_.reset();
  ++group_index_;
  phase_ = Phase::opening;
  input_.marks->hit(Mark::segments_compacted);
  return result;
}

Job::Step CompactionJob::step() {
  const int64_t before = pass_->io_size();
  pass_->job_cancelled = &is_cancelled();
  progress_ = pass_->step();
  pass_->job_cancelled = nullptr;
  io_size_ += pass_->io_size() - before;
  return progress_ == CompactionPass::Progress::more && io_size_ < size_max_ ? Step::more : Step::done;
}

}  // namespace ottla
