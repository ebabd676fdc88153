#include "core/storage/log/segment/log_appender.h"

#include <algorithm>
#include <utility>

#include "core/foundation/base/endian.h"
#include "core/foundation/model/limit_report.h"
#include "core/foundation/model/limits/log.h"
#include "core/protocol/record/batch_patch.h"
#include "core/storage/log/load/load_job.h"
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

// A batch's header has all that producer state needs, except for a marker's kind: that is in the record.
std::optional<ProducerBatch> producer_of(const UnsyncedBatch& batch) {
  BytesBuffer whole(batch.header.size() + batch.body.size());
  whole.append(BytesView(batch.header));
  whole.append(batch.body);
  const auto view = BatchView::only(whole.view());
  OTTLA_ASSERT(view.ok());
  if (!view->has_producer()) return std::nullopt;
  auto producer_batch = ProducerBatch::of(*view);
  if (!producer_batch.ok()) return std::nullopt;
  return *producer_batch;
}

}  // namespace

LogAppender::~LogAppender() { host_.producers.count -= counted_producers_; }

BatchHeader LogAppender::stored_header(const LeaderAppend& append, Offset first) {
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

LogResult<AppendedBatch> LogAppender::append_as_leader(const LeaderAppend& append) {
  OTTLA_TRY_DONE(log_.check_open());
  const auto parsed = BatchView::only(append.batch);
  if (!parsed.ok()) return Failure(LogError::batch_malformed);
  const BatchView& batch = *parsed;
  if (append.epoch < log_.epochs().latest()) return Failure(LogError::epoch_too_old);
  if (batch.last_offset_delta() < 0) return Failure(LogError::batch_malformed);

  const Offset first = log_.log_end();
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
        report_limit(host_.sink, Limit::open_transactions, log_.directory());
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
      report_limit(host_.sink, Limit::producers, log_.directory());
      return Failure(LogError::no_room_for_producer);
    }
  }

  const auto size = static_cast<int64_t>(batch.size());
  // A follower takes a larger batch, into a segment of its own: segment.bytes may have been lowered since.
  if (size > log_.settings().segment_size_max) return Failure(LogError::batch_too_large);
  if (follows_time_advance({append.epoch, first})) OTTLA_TRY_DONE(roll());
  OTTLA_TRY_DONE(maybe_roll(size, first, last, append.max_timestamp, append.now));
  const BatchHeader header = stored_header(append, first);
  const BytesView parts[] = {BytesView(header), batch.body()};
  OTTLA_TRY_DONE(write(parts, size));
  apply_appended(header, producer,
                 append.batch.slice(batch_format::kHeaderSize, batch.size() - batch_format::kHeaderSize));
  return AppendedBatch{.first_offset = first, .last_offset = last, .timestamp = append.max_timestamp};
}

bool LogAppender::has_room(int64_t size, const LeaderAppend& last) const {
  return log_.check_open().ok() && !log_.segments.active().empty() &&
         log_.segments.active().size() + size <= log_.settings().segment_size_max &&
         !roll_reason(size, last.max_timestamp, last.now) &&
         !follows_time_advance({log_.epochs().latest(), log_.log_end()});
}

// Nothing changes before the write has succeeded. So a producer's second batch is checked against its first one here,
// and not against the state of the log.
size_t LogAppender::append_together(std::span<const LeaderAppend> appends, std::span<AppendedBatch> appended) {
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
  for (Offset first = log_.log_end(); count < appends.size(); ++count) {
    const LeaderAppend& append = appends[count];
    const auto batch = BatchView::only(append.batch);
    if (!batch.ok() || batch->last_offset_delta() < 0 || append.origin != BatchOrigin::client) break;
    if (!has_room(size + static_cast<int64_t>(batch->size()), append) || append.epoch != log_.epochs().latest()) break;
    const Offset last = first + batch->last_offset_delta();
    if (last - log_.segments.active().base() > INT32_MAX) break;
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

LogResult<> LogAppender::append_as_follower(const Bytes& batches, Timestamp now) {
  OTTLA_TRY_DONE(log_.check_open());
  // Batches for one segment go out in one write. They are checked first: the valid ones before a bad one are still
  // written.
  BytesView rest = batches;
  while (!rest.empty()) {
    BytesView run(rest.data(), 0);
    Offset end = log_.log_end();
    LeaderEpoch epoch = log_.epochs().latest();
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
      } else if (log_.segments.active().size() + static_cast<int64_t>(run.size()) + size >
                     log_.settings().segment_size_max ||
                 batch->last_offset() - log_.segments.active().base() > INT32_MAX) {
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

void LogAppender::apply_appended(const BatchHeader& header, const std::optional<ProducerBatch>& producer, Bytes body) {
  const StoredBatchHeader placed = StoredBatchHeader::of(BytesView(header));
  log_.segments.add_batch(placed, LeaderEpoch(load_be<int32_t>(header.data() + batch_format::kLeaderEpoch)));
  replay(producer, producers_, log_.segments.active().content(), host_.wall_time);
  count_producers();
  producers_.set_map_end(log_.log_end());
  log_.durability.on_appended(header, std::move(body), placed.base_offset);
}

LogResult<> LogAppender::write(std::span<const BytesView> parts, int64_t size) {
  OTTLA_ASSERT(log_.manifest().status.intent != Intent::truncate);  // a recovery would cut these bytes off
  Segment& segment = log_.segments.active();
  const auto file = log_.segments.open(segment, Access::read_write);
  if (!file.ok()) {
    if (!undo_offset_gap_roll()) log_.go_offline(describe(file.error(), log_.segments.path_of(segment)));
    return Failure(LogError(file.error()));
  }
  preallocate_ahead(**file, segment.size() + size);
  const auto written = (*file)->write(segment.size(), parts);
  if (!written.ok()) return roll_back_write(**file, written.error());
  append_failing_ = false;
  host_.written_size += size;
  OTTLA_ASSERT(segment.size() + size <= limits::kSegmentSizeMax, segment.size(), size);
  log_.durability.mark_dirty(segment);
  return {};
}

// In reserved space the file system works once for an extent, not for every page by which the file grows: on ext4 an
// append of 256 KiB then costs 0.14 s/GB instead of 0.23. A small segment reserves nothing, and no segment more than
// its own size. A full disk is noticed at the write.
void LogAppender::preallocate_ahead(File& file, int64_t end) {
  Segment& segment = log_.segments.active();
  if (end <= std::max(segment.reserved_end, log_.settings().reserve_from) || host_.low_on_disk_space) return;
  segment.reserved_end =
      std::max(end, std::min(end + std::min(end, kReserveStepMax), log_.settings().segment_size_max));
  host_.written_size += segment.reserved_end - end;
  if (file.preallocate(segment.reserved_end).ok()) host_.marks.hit(Mark::reserved_ahead);
}

void LogAppender::release_preallocation() {
  Segment& segment = log_.segments.active();
  if (segment.reserved_end == 0) return;
  const auto file = log_.segments.open(segment, Access::read_write);
  if (!file.ok()) return;
  // (If a failed write could not be truncated, the file is longer, and recovery deals with the rest.)
  if (const auto size = (*file)->size(); !size.ok() || *size != segment.size()) return;
  if ((*file)->truncate(segment.size()).ok()) segment.reserved_end = 0;
}

// A write failed half way, so some of its bytes may be in the file above the segment's end. Recovery would mistake them
// for a torn tail, which is harmless. But the next append would write over them, and no byte of a file is ever written
// twice.
LogResult<> LogAppender::roll_back_write(File& file, IoError cause) {
  Segment& segment = log_.segments.active();
  ++host_.io_error_count;
  // Logged once: on a full disk every producer tries again and again.
  if (!std::exchange(append_failing_, true)) {
    host_.sink.warn("cannot append to a log",
                    {{"error", describe(cause, file.path())}, {"offset", log_.log_end().value()}});
  }
  if (cause == IoError::no_space) host_.on_disk_full();
  if (segment.base() > log_.log_end()) {
    if (undo_offset_gap_roll()) return Failure(LogError(cause));
    log_.go_offline(describe(cause, file.path()));
    return Failure(LogError::offline);
  }
  if (file.truncate(segment.size()).ok()) {
    segment.reserved_end = 0;
    log_.durability.mark_dirty(segment);  // a crash could undo the truncation
    host_.marks.hit(Mark::failed_write_rolled_back);
    return Failure(LogError(cause));
  }
  // The log continues in a new file, whose base shows where this one ends. An empty segment cannot be rolled, because
  // the new file would have the same name.
  if (segment.empty() || !begin_segment(log_.log_end()).ok()) {
    log_.go_offline(describe(cause, file.path()));
    return Failure(LogError::offline);
  }
  host_.marks.hit(Mark::failed_write_rolled);
  return Failure(LogError(cause));
}

// After a failed sync: appends the batches that memory kept to the new file, and the next round makes them durable.
// Producers that wait for durable_end never notice.
void LogAppender::rewrite_unsynced() {
  for (const UnsyncedBatch& batch : log_.durability.take_unsynced()) {
    const StoredBatchHeader placed = StoredBatchHeader::of(BytesView(batch.header));
    OTTLA_ASSERT(batch.base_offset >= log_.log_end() || placed.last_offset < log_.log_end(), batch.base_offset,
                 log_.log_end());
    if (batch.base_offset < log_.log_end()) continue;  // it is in the log
    const BytesView parts[] = {BytesView(batch.header), batch.body};
    auto written = roll_for_offset_gap(batch.base_offset, placed.last_offset);
    if (written.ok()) written = write(parts, static_cast<int64_t>(batch.header.size() + batch.body.size()));
    if (!written.ok()) {
      return log_.go_offline("cannot write batches again after a failed sync: " +
                             std::string(text(written.error().code())));
    }
    apply_appended(batch.header, producer_of(batch), batch.body);
  }
  host_.marks.hit(Mark::failed_sync_rescued);
}

// --- Rolling: when a log begins a new segment

LogResult<> LogAppender::roll() {
  OTTLA_TRY_DONE(log_.check_open());
  if (log_.segments.active().empty()) return {};
  return begin_segment(log_.log_end());
}

bool LogAppender::follows_time_advance(RecordPosition batch) const {
  if (host_.time_advances == nullptr) return false;
  const RecordAges* ages = log_.segments.record_ages();
  return ages != nullptr && ages->at(batch) != log_.segments.added_age(log_.log_end() - 1);
}

LogResult<> LogAppender::maybe_roll(int64_t size, Offset first_offset, Offset last_offset, Timestamp largest,
                                    Timestamp now) {
  OTTLA_TRY_DONE(roll_for_offset_gap(first_offset, last_offset));
  if (log_.segments.active().empty()) return {};
  const std::optional<Mark> reason = roll_reason(size, largest, now);
  if (!reason.has_value()) return {};
  host_.marks.hit(*reason);
  OTTLA_TRY_DONE(begin_segment(log_.log_end()));
  return maybe_roll(size, first_offset, last_offset, largest, now);
}

std::optional<Mark> LogAppender::roll_reason(int64_t size, Timestamp largest, Timestamp now) const {
  const SegmentContent& content = log_.segments.active().content();
  const auto jitter = log_.settings().segment_jitter_max.ms();
  // Spread by the log's number and the segment's base, so that partitions that fill alike do not all roll at once.
  const int64_t earlier =
      jitter > 0 ? static_cast<int64_t>((log_.number().value() * 0x9e3779b97f4a7c15U + content.base().value()) %
                                        static_cast<uint64_t>(jitter))
                 : 0;
  const Timestamp first = content.first_timestamp();
  const Timestamp at = largest.ms() >= 0 ? largest : now;
  // Until the journal knows a new log, it rolls only where it must. A crash could keep the name of the second segment and
  // lose that of the first, and the import would take the log for one that begins later.
  const bool may_wait = log_.manifest().status.is_new && log_.segments.count() == 1 &&
                        log_.durability.synced_end() == content.base() && !log_.durability.is_journaled() &&
                        content.size() + size <= limits::kSegmentSizeMax;
  if (!may_wait && content.size() + size > log_.settings().segment_size_max) return Mark::rolled_by_size;
  if (static_cast<int64_t>(content.indexes()->offsets.encoded_size() + OffsetIndex::kEntrySize) >
          log_.settings().segment_index_size_max ||
      static_cast<int64_t>(content.indexes()->times.encoded_size() + 2 * TimeIndex::kEntrySize) >
          log_.settings().segment_index_size_max) {
    return Mark::rolled_by_index;
  }
  if (!may_wait && first.ms() >= 0 && at.ms() >= 0 &&
      (at - first).ms() > log_.settings().segment_age_max.ms() - earlier) {
    return Mark::rolled_by_time;
  }
  return std::nullopt;
}

// A follower's batch may lie so far above the segment's base that an index cannot express the distance. It gets a
// segment of its own. An empty segment before it stays: by that, recovery knows that nothing is missing below the jump
// (recovery_cases.h).
LogResult<> LogAppender::roll_for_offset_gap(Offset first_offset, Offset last_offset) {
  if (last_offset - log_.segments.active().base() <= INT32_MAX) return {};
  host_.marks.hit(Mark::rolled_by_offset);
  if (!log_.segments.active().empty()) OTTLA_TRY_DONE(begin_segment(log_.log_end()));
  if (last_offset - log_.segments.active().base() <= INT32_MAX) return {};
  return begin_segment(first_offset);
}

// The active segment was begun above the log end, for a batch that could not be written. Nothing else may go into it.
bool LogAppender::undo_offset_gap_roll() {
  if (log_.segments.active().base() <= log_.log_end()) return true;
  OTTLA_ASSERT(log_.segments.active().empty() && log_.segments.count() > 1);
  if (!host_.disk.unlink(log_.segments.path_of(log_.segments.active())).ok()) return false;
  log_.segments.remove_active();
  log_.durability.on_segment_removed();
  return true;
}

LogResult<> LogAppender::begin_first_segment(Offset base) {
  producers_.set_map_end(base);
  return begin_segment(base);
}

// The new segment's name and bytes may reach the disk while the old one's tail is unsynced, and a crash then leaves the
// old one torn below the new one's base. Recovery truncates the old segment and drops the new one with it: a batch
// counts only when every batch before it is there.
LogResult<> LogAppender::begin_segment(Offset base) {
  OTTLA_ASSERT(base >= log_.log_end() && (log_.segments.empty() || base > log_.segments.active().base()), base,
               log_.log_end());
  auto segment = std::make_unique<Segment>(base);
  const std::string path = log_.segments.path_of(*segment);
  auto file = host_.files.create(path);
  if (!file.ok() && file.error() == IoError::exists) {
    // An earlier attempt to roll may have left it. It holds nothing of the log: recovery knows every file that counts.
    if (const auto gone = host_.disk.unlink(path); !gone.ok()) return Failure(LogError(gone.error()));
    file = host_.files.create(path);
  }
  if (!file.ok()) return Failure(LogError(file.error()));
  if (log_.settings().preallocate) {
    const auto reserved = (*file)->preallocate(log_.settings().segment_size_max);
    if (!reserved.ok() && reserved.error() != IoError::unsupported) {
      host_.sink.warn("cannot preallocate a segment", {{"error", describe(reserved.error(), path)}});
    }
    segment->reserved_end = log_.settings().segment_size_max;
  }
  if (!log_.segments.empty()) {
    release_preallocation();
    log_.segments.active().content().complete_time_index();
    const uint32_t crc = log_.sealer.on_segment_closed();
    if (base == log_.log_end()) segment->snapshot_crc = crc;
  }
  host_.files.adopt(segment->file, std::move(*file));
  log_.segments.add(std::move(segment));
  log_.durability.on_segment_created();
  return {};
}

// --- Producers

// At the bound of one partition, every replica forgets the oldest idle producer for a new one.
bool LogAppender::has_room_for(ProducerId producer) {
  if (producers_.contains(producer)) return true;
  forget_excess_producers();
  if (producers_.displaces_another(producer)) return producers_.can_forget_below(log_.manifest().status.retries_start);
  return !host_.producers.refuses(producers_.count(), host_.log_count);
}

void LogAppender::expire_producers(Timestamp now) {
  if (log_.state() != LogState::ready) return;
  ProducerState::AddedAge added;
  if (log_.segments.record_ages() != nullptr) {
    added = [this](std::optional<Offset> data, Timestamp stamped) {
      return data.has_value() ? log_.segments.added_age(*data) : host_.time_advances->added_since(stamped);
    };
  }
  for (size_t left = producers_.expire(now, log_.settings().producer_expiration, added); left > 0; --left) {
    host_.marks.hit(Mark::producer_expired);
  }
  count_producers();
}

void LogAppender::limit_producers(Instant now) {
  if (log_.state() != LogState::ready || producers_.empty()) return;
  raise_retries_start(recent_ends_.advance(log_.manifest().status.retries_start, log_.log_end(), now, host_.producers));
}

void LogAppender::adopt_retries_start(Offset of_leader) {
  if (log_.state() == LogState::ready && of_leader > log_.manifest().status.retries_start)
    raise_retries_start(std::min(of_leader, log_.log_end()));
}

void LogAppender::raise_retries_start(Offset start) {
  if (start > log_.manifest().status.retries_start) {
    // A recovery reads the forgotten producers again, and must know that it may forget them at once.
    JournalRecord& record = log_.durability.begin_record(RecordKind::status);
    record.status.retries_start = start;
    log_.durability.append_record(record, Urgency::later);
  }
  forget_excess_producers();
}

void LogAppender::forget_excess_producers() {
  count_producers();
  if (!host_.producers.is_scarce()) return;
  producers_.forget_below(log_.manifest().status.retries_start, host_.producers.equal_part(host_.log_count));
  count_producers();
}

void LogAppender::count_producers() {
  host_.producers.count += producers_.count() - std::exchange(counted_producers_, producers_.count());
}

void LogAppender::on_log_start_raised() { producers_.truncate_start(log_.log_start()); }

void LogAppender::on_loaded(LoadedLog& loaded, bool is_truncation, bool is_rewrite) {
  ProducerState before = std::exchange(producers_, std::move(loaded.producers));
  if (is_rewrite) rewrite_unsynced();
  if (log_.state() != LogState::loading) return;
  // No file has what producers sent before their last batches. So after a rewrite the old state is the better one.
  if (is_rewrite && before.map_end() == producers_.map_end()) {
    producers_ = std::move(before);
  } else if (is_truncation) {
    producers_.merge_windows(before);
  }
  // No later snapshot at this offset would give these windows to the side file.
  if (is_truncation && loaded.snapshot.has_value() && loaded.snapshot->offset == log_.log_end()) {
    loaded.snapshot->windows = PendingSeal::Snapshot::of(producers_, log_.log_end()).windows;
    log_.sealer.reset(PendingSeal(std::move(loaded.snapshot), true));
  }
  recent_ends_.truncate_to(log_.log_end());
  forget_excess_producers();
}

void LogAppender::unload() {
  producers_ = ProducerState(log_.settings().producers_max);
  count_producers();
}

}  // namespace ottla
