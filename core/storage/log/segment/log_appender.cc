// Appends to a Log, and the rolling of its segments.
#include <algorithm>
#include <utility>

#include "core/foundation/base/endian.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits.h"
#include "core/protocol/record/batch_patch.h"
#include "core/storage/log/log.h"
#include "core/storage/log/producer_replay.h"

namespace ottla {

namespace {

constexpr int64_t kReserveStepMax = int64_t{16} << 20;

// Checks the header's fields that the log's own state depends on. The caller has checked the rest.
bool is_valid(const BatchView& batch) {
  return batch.base_offset().value() >= 0 && batch.last_offset_delta() >= 0 &&
         batch.base_offset().value() <= INT64_MAX - 1 - batch.last_offset_delta();
}

// Whether the checks of the producer accept `next` once `before` is appended.
bool continues(const ProducerBatch& before, const ProducerBatch& next) {
  return next.epoch == before.epoch && next.transactional == before.transactional &&
         before.last_sequence != kNoSequence && next.first_sequence == sequence_after(before.last_sequence, 1);
}

}  // namespace

Log::BatchHeader Log::stored_header(const LeaderAppend& append, Offset first) {
  const BatchView batch = BatchView::only(append.batch).value();
  BatchHeader header;
  std::copy_n(append.batch.data(), batch_format::kHeaderSize, header.begin());
  set_base_offset(header, first);
  set_leader_epoch(header, append.epoch);
  if (append.timestamp_type != batch.attributes().timestamp_type() || append.max_timestamp != batch.max_timestamp()) {
    set_timestamp(header, batch.size(), append.timestamp_type, append.max_timestamp);
  }
  return header;
}

LogResult<AppendedBatch> Log::append_as_leader(const LeaderAppend& append) {
  OTTLA_TRY_DONE(check_open());
  const auto parsed = BatchView::only(append.batch);
  if (!parsed.ok()) return Failure(LogError::batch_malformed);
  const BatchView& batch = *parsed;
  if (append.epoch < epochs_.latest()) return Failure(LogError::epoch_too_old);
  if (batch.last_offset_delta() < 0) return Failure(LogError::batch_malformed);

  const Offset first = log_end_;
  const Offset last = first + batch.last_offset_delta();
  std::optional<ProducerBatch> producer;
  if (batch.has_producer()) {
    OTTLA_TRY(producer, ProducerBatch::of(batch));
    producer->first_offset = first;
    producer->last_offset = last;
    producer->timestamp = append.max_timestamp;
    if (producer->marker.has_value()) producer->marker->transaction_version = append.transaction_version;
    if (append.origin == BatchOrigin::client && producers_.reuses_sequence(*producer))
      return Failure(LogError::reused_sequence);
    const auto check_result = producers_.check(*producer, append.origin, append.guard, append.verification_required);
    if (!check_result.ok()) {
      if (check_result.error() == LogError::out_of_order_sequence) host_.marks.hit(Mark::sequence_gap_rejected);
      if (check_result.error() == LogError::invalid_producer_epoch) host_.marks.hit(Mark::old_producer_fenced);
      if (check_result.error() == LogError::too_many_producers) {
        report_limit(host_.sink, Limit::open_transactions, directory());
      }
      return Failure(check_result.error());
    }
    if (check_result->duplicate.has_value()) {
      host_.marks.hit(Mark::duplicate_detected);
      const auto& original = *check_result->duplicate;
      return AppendedBatch{.first_offset = original.first_offset,
                           .last_offset = original.last_offset,
                           .timestamp = original.timestamp,
                           .duplicate = true};
    }
    if (append.origin == BatchOrigin::client && !has_room_for(producer->producer_id)) {
      report_limit(host_.sink, Limit::producers, directory());
      return Failure(LogError::no_room_for_producer);
    }
  }

  const auto size = static_cast<int64_t>(batch.size());
  // A follower takes a larger batch, into a segment of its own: segment.bytes may have been lowered since.
  if (size > settings_->segment_size_max) return Failure(LogError::batch_too_large);
  if (follows_time_advance({append.epoch, first})) OTTLA_TRY_DONE(roll());
  OTTLA_TRY_DONE(maybe_roll(size, first, last, append.max_timestamp, append.now));
  const BatchHeader header = stored_header(append, first);
  const BytesView parts[] = {BytesView(header), batch.body()};
  OTTLA_TRY_DONE(write(parts, size));
  apply_appended(header, producer,
                 append.batch.slice(batch_format::kHeaderSize, batch.size() - batch_format::kHeaderSize));
  return AppendedBatch{.first_offset = first, .last_offset = last, .timestamp = append.max_timestamp};
}

// At the bound of one partition, every replica forgets the oldest idle producer for a new one.
bool Log::has_room_for(ProducerId producer) {
  if (producers_.contains(producer)) return true;
  forget_excess_producers();
  if (producers_.displaces_another(producer)) return producers_.can_forget_below(manifest_.status.retries_start);
  return !host_.producers.refuses(producers_.count(), host_.log_count);
}

bool Log::has_room(int64_t size, const LeaderAppend& last) const {
  return check_open().ok() && !active().empty() && active().size() + size <= settings_->segment_size_max &&
         !roll_reason(size, last.max_timestamp, last.now) && !follows_time_advance({epochs_.latest(), log_end_});
}

// Nothing changes before the write has succeeded. So a producer's second batch is checked against its first one here,
// and not against the state of the log.
size_t Log::append_together(std::span<const LeaderAppend> appends, std::span<AppendedBatch> appended) {
  constexpr size_t kCountMax = limits::kBatchesInWriteMax;
  OTTLA_ASSERT(appends.size() <= std::min(kCountMax, appended.size()), appends.size(), appended.size());
  std::array<BatchHeader, kCountMax> headers;
  std::array<std::optional<ProducerBatch>, kCountMax> producers;
  std::array<BytesView, 2 * kCountMax> parts;
  size_t count = 0;
  const auto is_accepted = [&](const ProducerBatch& next, const LeaderAppend& append) {
    for (size_t at = count; at-- > 0;) {
      if (producers[at] && producers[at]->producer_id == next.producer_id) return continues(*producers[at], next);
    }
    // A new producer counts against the limits.
    if (count > 0 ? !producers_.contains(next.producer_id) : !has_room_for(next.producer_id)) return false;
    const auto checked = producers_.check(next, append.origin, append.guard, append.verification_required);
    return checked.ok() && !checked->duplicate.has_value();
  };

  int64_t size = 0;
  for (Offset first = log_end_; count < appends.size(); ++count) {
    const LeaderAppend& append = appends[count];
    const auto batch = BatchView::only(append.batch);
    if (!batch.ok() || batch->last_offset_delta() < 0 || append.origin != BatchOrigin::client) break;
    if (!has_room(size + static_cast<int64_t>(batch->size()), append) || append.epoch != epochs_.latest()) break;
    const Offset last = first + batch->last_offset_delta();
    if (last - active().base() > INT32_MAX) break;
    if (batch->has_producer()) {
      auto producer = ProducerBatch::of(*batch);
      if (!producer.ok() || producer->control || !is_accepted(*producer, append)) break;
      producer->first_offset = first;
      producer->last_offset = last;
      producer->timestamp = append.max_timestamp;
      producers[count] = *producer;
    }
    headers[count] = stored_header(append, first);
    parts[2 * count] = BytesView(headers[count]);
    parts[2 * count + 1] = batch->body();
    appended[count] = {.first_offset = first, .last_offset = last, .timestamp = append.max_timestamp};
    size += static_cast<int64_t>(batch->size());
    first = last + 1;
  }
  if (count == 0 || !write(std::span(parts).first(2 * count), size).ok()) return 0;
  for (size_t at = 0; at < count; ++at) {
    apply_appended(headers[at], producers[at], appends[at].batch.slice_of(parts[2 * at + 1]));
  }
  return count;
}

LogResult<> Log::append_as_follower(const Bytes& batches, Timestamp now) {
  OTTLA_TRY_DONE(check_open());
  // Batches for one segment go out in one write. They are checked first: the valid ones before a bad one are still
  // written.
  BytesView rest = batches;
  while (!rest.empty()) {
    BytesView run(rest.data(), 0);
    Offset end = log_end_;
    LeaderEpoch epoch = epochs_.latest();
    std::optional<LogError> rejection;
    while (run.size() < rest.size()) {
      const auto batch = BatchView::first_of(rest.from(run.size()));
      if (!batch.ok() || !is_valid(*batch)) {
        rejection = LogError::batch_malformed;
      } else if (batch->base_offset() < end) {
        rejection = LogError::offset_not_after_end;
      } else if (batch->leader_epoch() < epoch) {
        rejection = LogError::epoch_too_old;
      }
      if (rejection.has_value()) break;
      const auto size = static_cast<int64_t>(batch->size());
      if (follows_time_advance({batch->leader_epoch(), batch->base_offset()})) {
        if (!run.empty()) break;
        OTTLA_TRY_DONE(roll());
      }
      if (run.empty()) {
        OTTLA_TRY_DONE(maybe_roll(size, batch->base_offset(), batch->last_offset(), batch->max_timestamp(), now));
      } else if (active().size() + static_cast<int64_t>(run.size()) + size > settings_->segment_size_max ||
                 batch->last_offset() - active().base() > INT32_MAX) {
        break;
      }
      run = rest.first(run.size() + batch->size());
      end = batch->next_offset();
      epoch = batch->leader_epoch();
    }
    if (run.empty()) return Failure(*rejection);
    OTTLA_TRY_DONE(write({&run, 1}, static_cast<int64_t>(run.size())));
    for (BytesView left = run; !left.empty();) {
      const BatchView batch = BatchView::first_of(left).value();
      std::optional<ProducerBatch> producer;
      if (batch.has_producer()) {
        // The leader accepted it, and the caller's check rejects a marker that cannot be read.
        if (auto producer_batch = ProducerBatch::of(batch); producer_batch.ok()) producer = *producer_batch;
      }
      BatchHeader header;
      std::copy_n(batch.bytes().data(), batch_format::kHeaderSize, header.begin());
      apply_appended(header, producer, batches.slice_of(batch.body()));
      left = left.from(batch.size());
    }
    rest = rest.from(run.size());
    if (rejection.has_value()) return Failure(*rejection);
  }
  return {};
}

void Log::apply_appended(const BatchHeader& header, const std::optional<ProducerBatch>& producer, Bytes body) {
  const StoredBatchHeader placed = StoredBatchHeader::of(BytesView(header));
  OTTLA_ASSERT(placed.base_offset >= log_end_, placed.base_offset, log_end_);
  Segment& segment = active_segment();
  OTTLA_ASSERT(segment.dirty && placed.last_offset - segment.base() <= INT32_MAX, segment.base(), placed.last_offset);
  segment.append(placed, settings_->index_interval);
  const LeaderEpoch epoch(load_be<int32_t>(header.data() + batch_format::kLeaderEpoch));
  // The first epoch begins with the log, also if compaction has removed its first batches.
  const Offset epoch_start = epochs_.empty() && log_start() == log_end_ ? log_end_ : placed.base_offset;
  if (epoch > epochs_.latest() && epochs_.assign(epoch, epoch_start)) pending_seal_.set_dirty(true);
  log_end_ = placed.last_offset + 1;
  replay(producer, producers_, segment.content());
  count_producers();
  producers_.set_map_end(log_end_);
  if (settings_->persisted) {
    sync_.batches.push(header, std::move(body), placed.base_offset);
    constexpr size_t kAlwaysKeptSize = 64 * limits::kKiB;  // so that a quiet log does not pay for the busy ones
    if (host_.unsynced_memory.size() > host_.unsynced_size_max && sync_.batches.size() > kAlwaysKeptSize &&
        !is_metadata_log())
      sync_.batches.forget(placed.base_offset + 1);
    request_round();
  } else if (log_end_ - synced_end() >= settings_->flush_records) {
    request_flush();
  }
}

LogResult<> Log::write(std::span<const BytesView> parts, int64_t size) {
  OTTLA_ASSERT(manifest_.status.intent != Intent::truncate);  // a recovery would cut these bytes off
  Segment& segment = active_segment();
  const auto file = host_.files.use(segment.file, Access::read_write, [&] { return path_of(segment); });
  if (!file.ok()) {
    if (!undo_offset_gap_roll()) go_offline(describe(file.error(), path_of(segment)));
    return Failure(LogError(file.error()));
  }
  preallocate_ahead(**file, segment.size() + size);
  const auto written = (*file)->write(segment.size(), parts);
  if (!written.ok()) return roll_back_write(**file, written.error());
  append_failing_ = false;
  host_.written_size += size;
  OTTLA_ASSERT(segment.size() + size <= limits::kSegmentSizeMax, segment.size(), size);
  mark_dirty(segment);
  return {};
}

// In reserved space the file system works once for an extent, not for every page by which the file grows: on ext4 an
// append of 256 KiB then costs 0.14 s/GB instead of 0.23. A small segment reserves nothing, and no segment more than
// its own size. A full disk is noticed at the write.
void Log::preallocate_ahead(File& file, int64_t end) {
  Segment& segment = active_segment();
  if (end <= std::max(segment.reserved_end, settings_->reserve_from) || host_.low_on_disk_space) return;
  segment.reserved_end = std::max(end, std::min(end + std::min(end, kReserveStepMax), settings_->segment_size_max));
  host_.written_size += segment.reserved_end - end;
  if (file.preallocate(segment.reserved_end).ok()) host_.marks.hit(Mark::reserved_ahead);
}

void Log::release_preallocation() {
  Segment& segment = active_segment();
  if (segment.reserved_end == 0) return;
  const auto file = host_.files.use(segment.file, Access::read_write, [&] { return path_of(segment); });
  if (!file.ok()) return;
  // (If a failed write could not be truncated, the file is longer, and recovery deals with the rest.)
  if (const auto size = (*file)->size(); !size.ok() || *size != segment.size()) return;
  if ((*file)->truncate(segment.size()).ok()) segment.reserved_end = 0;
}

// A write failed half way, so some of its bytes may be in the file above the segment's end. Recovery would mistake them
// for a torn tail, which is harmless. But the next append would write over them, and no byte of a file is ever written
// twice.
LogResult<> Log::roll_back_write(File& file, IoError cause) {
  Segment& segment = active_segment();
  ++host_.io_error_count;
  // Logged once: on a full disk every producer tries again and again.
  if (!std::exchange(append_failing_, true)) {
    host_.sink.warn("cannot append to a log", {{"error", describe(cause, file.path())}, {"offset", log_end_.value()}});
  }
  if (cause == IoError::no_space) host_.on_disk_full();
  if (segment.base() > log_end_) {
    if (undo_offset_gap_roll()) return Failure(LogError(cause));
    go_offline(describe(cause, file.path()));
    return Failure(LogError::offline);
  }
  if (file.truncate(segment.size()).ok()) {
    segment.reserved_end = 0;
    mark_dirty(segment);  // a crash could undo the truncation
    host_.marks.hit(Mark::failed_write_rolled_back);
    return Failure(LogError(cause));
  }
  // The log continues in a new file, whose base shows where this one ends. An empty segment cannot be rolled, because
  // the new file would have the same name.
  if (segment.empty() || !begin_segment(log_end_).ok()) {
    go_offline(describe(cause, file.path()));
    return Failure(LogError::offline);
  }
  host_.marks.hit(Mark::failed_write_rolled);
  return Failure(LogError(cause));
}

void Log::mark_dirty(Segment& segment) {
  if (segment.dirty) return;
  segment.dirty = true;
  if (host_.may_pin(*this)) host_.files.pin(segment.file);
  if (std::exchange(sync_.bytes_dirty, true)) return;
  sync_.sync_all_failures = host_.sync_all_failures;
  host_.on_dirty(*this);
}

// --- Rolling: when a log begins a new segment

LogResult<> Log::roll() {
  OTTLA_TRY_DONE(check_open());
  if (active().empty()) return {};
  return begin_segment(log_end_);
}

LogResult<> Log::maybe_roll(int64_t size, Offset first_offset, Offset last_offset, Timestamp largest, Timestamp now) {
  OTTLA_TRY_DONE(roll_for_offset_gap(first_offset, last_offset));
  if (active().empty()) return {};
  const std::optional<Mark> reason = roll_reason(size, largest, now);
  if (!reason.has_value()) return {};
  host_.marks.hit(*reason);
  OTTLA_TRY_DONE(begin_segment(log_end_));
  return maybe_roll(size, first_offset, last_offset, largest, now);
}

std::optional<Mark> Log::roll_reason(int64_t size, Timestamp largest, Timestamp now) const {
  const SegmentContent& content = active().content();
  const auto jitter = settings_->segment_jitter_max.ms();
  // Spread by the log's number and the segment's base, so that partitions that fill alike do not all roll at once.
  const int64_t earlier = jitter > 0
                              ? static_cast<int64_t>((number_.value() * 0x9e3779b97f4a7c15U + content.base().value()) %
                                                     static_cast<uint64_t>(jitter))
                              : 0;
  const Timestamp first = content.first_timestamp();
  const Timestamp at = largest.ms() >= 0 ? largest : now;
  // Until the journal knows a new log, it rolls only where it must. A crash could keep the name of the second segment and
  // lose that of the first, and the import would take the log for one that begins later.
  const bool may_wait = manifest_.status.is_new && segments_.size() == 1 && synced_end() == content.base() &&
                        !host_.journal.is_durable(awaited_frame_) && content.size() + size <= limits::kSegmentSizeMax;
  if (!may_wait && content.size() + size > settings_->segment_size_max) return Mark::rolled_by_size;
  if (static_cast<int64_t>(content.indexes()->offsets.encoded_size() + OffsetIndex::kEntrySize) >
          settings_->segment_index_size_max ||
      static_cast<int64_t>(content.indexes()->times.encoded_size() + 2 * TimeIndex::kEntrySize) >
          settings_->segment_index_size_max) {
    return Mark::rolled_by_index;
  }
  if (!may_wait && first.ms() >= 0 && at.ms() >= 0 && (at - first).ms() > settings_->segment_age_max.ms() - earlier) {
    return Mark::rolled_by_time;
  }
  return std::nullopt;
}

// A follower's batch may lie so far above the segment's base that an index cannot express the distance. It gets a
// segment of its own. An empty segment before it stays: by that, recovery knows that nothing is missing below the jump
// (recovery_cases.h).
LogResult<> Log::roll_for_offset_gap(Offset first_offset, Offset last_offset) {
  if (last_offset - active().base() <= INT32_MAX) return {};
  host_.marks.hit(Mark::rolled_by_offset);
  if (!active().empty()) OTTLA_TRY_DONE(begin_segment(log_end_));
  if (last_offset - active().base() <= INT32_MAX) return {};
  return begin_segment(first_offset);
}

// The active segment was begun above the log end, for a batch that could not be written. Nothing else may go into it.
bool Log::undo_offset_gap_roll() {
  if (active().base() <= log_end_) return true;
  OTTLA_ASSERT(active().empty() && segments_.size() > 1);
  if (!host_.disk.unlink(path_of(active())).ok()) return false;
  segments_.pop_back();
  sync_.names_dirty = true;
  return true;
}

// The new segment's name and bytes may reach the disk while the old one's tail is unsynced, and a crash then leaves the
// old one torn below the new one's base. Recovery truncates the old segment and drops the new one with it: a batch
// counts only when every batch before it is there.
LogResult<> Log::begin_segment(Offset base) {
  OTTLA_ASSERT(base >= log_end_ && (segments_.empty() || base > active().base()), base, log_end_);
  auto segment = std::make_unique<Segment>(base);
  const std::string path = path_of(*segment);
  auto file = host_.files.create(path);
  if (!file.ok() && file.error() == IoError::exists) {
    // An earlier attempt to roll may have left it. It holds nothing of the log: recovery knows every file that counts.
    if (const auto gone = host_.disk.unlink(path); !gone.ok()) return Failure(LogError(gone.error()));
    file = host_.files.create(path);
  }
  if (!file.ok()) return Failure(LogError(file.error()));
  if (settings_->preallocate) {
    const auto reserved = (*file)->preallocate(settings_->segment_size_max);
    if (!reserved.ok() && reserved.error() != IoError::unsupported) {
      host_.sink.warn("cannot preallocate a segment", {{"error", describe(reserved.error(), path)}});
    }
    segment->reserved_end = settings_->segment_size_max;
  }
  if (!segments_.empty()) {
    release_preallocation();
    active_segment().content().complete_time_index();
    const uint32_t crc = pending_seal_.segment_closed(active().size(), producers_, log_end_);
    if (base == log_end_) segment->snapshot_crc = crc;
  }
  host_.files.adopt(segment->file, std::move(*file));
  segments_.push_back(std::move(segment));
  sync_.names_dirty = true;
  host_.on_new_segment(*this);
  return {};
}

}  // namespace ottla
