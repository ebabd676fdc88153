// The readers of a log in a history, and the checks of what they get.
#include <algorithm>
#include <set>

#include "core/storage/log/read/offset_for_time.h"
#include "core/storage/log/tests/histories/run_testing.h"

namespace ottla::log_testing {

namespace {

std::string bytes_of(const FileSlice& slice) {
  std::string bytes(static_cast<size_t>(slice.size), '\0');
  const auto read = read_exactly(*slice.file, slice.position, {reinterpret_cast<uint8_t*>(bytes.data()), bytes.size()});
  return read.ok() ? bytes : "unreadable: " + describe(read.error(), slice.file->path());
}

bool is_only_in_journal(const Log& log, Offset offset) {
  size_t index = log.segments.count() - 1;
  while (index > 0 && log.segments[index].base() > offset) --index;
  return std::ranges::count(log.manifest().copies, log.segments[index].base(), &JournalCopy::base) > 0;
}

}  // namespace

// Reads, with cold reads if they are needed. None when that is impossible: the power was cut, or the log is not ready
// any more.
std::optional<LogRead> HistoryRun::read_warm(Log& log, const ReadRequest& request) {
  ReadRequest current = request;
  for (int attempt = 0; attempt < 6; ++attempt) {
    const auto read = log.reader.read(current);
    if (!read.ok()) {
      if (read.error() == LogError::quarantined && quarantine_allowed_) {
        outcome_.quarantined = 1;
      } else if (!had_fault()) {
        violate("a read fails: " + std::string(text(read.error().code())) + " " + log.failure_reason());
      }
      return std::nullopt;
    }
    if (!read->needs_cold_read) return *read;
    const auto started = log.reader.start_cold_read(current);
    if (!started.ok()) {
      if (!had_fault()) violate("a cold read does not start");
      return std::nullopt;
    }
    wait_for(*started);
    if (over() || !disk_.has_power()) return std::nullopt;
    if (log.state() == LogState::quarantined && quarantine_allowed_) outcome_.quarantined = 1;
    if (log.state() != LogState::ready) {
      if (outcome_.quarantined == 0 && recovering_) violate("a cold read fails the log: " + log.failure_reason());
      return std::nullopt;
    }
    current.may_block = true;
  }
  if (!had_fault()) violate("a cold read at " + number(request.offset) + " does not help");
  return std::nullopt;
}

void HistoryRun::read(Log& log, const Operation& operation) {
  const int64_t length = model_.log_end - model_.log_start;
  const uint32_t b = operation.b;
  constexpr int64_t kSizes[] = {1, 100, 1'000, 10'000, 1 << 20};
  ReadRequest request{.offset = model_.log_start + static_cast<int64_t>(operation.a % (length + 1)),
                      .end = model_.log_end,
                      .size_max = kSizes[b % 5],
                      .at_least_one = b / 5 % 4 != 0};
  if (b / 20 % 2 == 0) request.end = request.offset + static_cast<int64_t>(b / 40 % 20);
  const uint64_t changes = changes_;
  const auto got = read_warm(log, request);
  if (!got.has_value() || changes != changes_) return;
  ++outcome_.reads;
  if (check_read(*got, request, b / 40 % 3 == 0) || over()) return;
}

bool HistoryRun::check_read(const LogRead& read, const ReadRequest& request, bool hold) {
  std::optional<CompactionOracle> is_removable;
  if (model_.compacted_below > request.offset) is_removable.emplace(model_, settings_, now());
  const ModelBatch* batch = model_.first_from(request.offset, std::min(request.end, model_.log_end));
  const ModelBatch* const batches_end = model_.batches.data() + model_.batches.size();
  const auto skip_gone = [&](Offset below) {
    while (is_removable.has_value() && batch != nullptr && batch != batches_end && batch->base < below &&
           batch->last < request.end && (*is_removable)(*batch)) {
      ++batch;
    }
  };
  const std::string at = " at " + number(request.offset);
  if (read.records.size == 0) {
    skip_gone(request.end);
    if (batch == nullptr || batch == batches_end || batch->last >= request.end) return true;
    // (A batch that compaction may have removed may still be there, and be too large. And compaction may make a batch
    // longer, when it writes a delete horizon into it.)
    const bool fits = !is_removable.has_value() && static_cast<int64_t>(batch->bytes.size()) <= request.size_max;
    if (request.at_least_one || fits) {
      violate("nothing was read" + at);
    }
    return !over();
  }
  if (batch == nullptr) {
    violate("read a batch" + at + ", where nothing is");
    return false;
  }
  skip_gone(read.first_base);
  if (batch == batches_end || read.first_base != batch->base) {
    violate("read the wrong batch" + at);
    return false;
  }
  const std::string bytes = bytes_of(read.records);
  int count = 0;
  for (BytesView rest = BytesView::of(bytes); !rest.empty(); ++batch, ++count) {
    const auto stored = BatchView::first_of(rest);
    if (stored.ok()) skip_gone(stored->base_offset());
    if (batch == batches_end || batch->last >= request.end) {
      violate("read more than was asked for" + at);
      return false;
    }
    size_t size = batch->bytes.size();
    if (rest.text().substr(0, size) != batch->bytes) {
      // The disk did not take these bytes, and the kernel dropped them. The next sync will fail, and the log writes
      // them again.
      if (sync_failed_ && (batch->last >= model_.acknowledged || is_only_in_journal(*log(), batch->base))) return true;
      std::vector<size_t> left;
      const std::string wrong = !is_removable.has_value() || !stored.ok()
                                    ? "wrong bytes are read at " + number(batch->base)
                                    : is_removable->compare(*batch, *stored, left);
      if (!wrong.empty()) {
        violate(wrong);
        return false;
      }
      size = stored->size();
    }
    rest = rest.from(size);
  }
  if (count > 1 && static_cast<int64_t>(bytes.size()) > request.size_max) {
    violate("read too much" + at);
    return false;
  }
  if (hold) {
    held_.push_back({read.records, bytes});
    if (held_.size() > 4) held_.pop_front();
  }
  return true;
}

// A slice has the same bytes for as long as a reader holds it, whatever happens to the log.
void HistoryRun::read_held(bool all) {
  // After a failed sync the page cache may show anything in the place of unsynced bytes.
  if (!disk_.has_power() || sync_failed_) return held_.clear();
  while (!held_.empty()) {
    if (bytes_of(held_.front().slice) != held_.front().bytes && disk_.has_power()) {
      return violate("the bytes of a slice have changed");
    }
    held_.pop_front();
    if (!all) return;
  }
}

std::optional<std::vector<AbortedTransaction>> HistoryRun::aborted_warm(Log& log, Offset start, Offset end) {
  const uint64_t changes = changes_;
  for (int attempt = 0; attempt < 60; ++attempt) {
    const auto read = log.reader.aborted_in(start, end);
    if (!read.ok() || changes != changes_) return std::nullopt;
    if (!read->needs_cold_read) return read->aborted;
    const auto started =
        log.reader.start_cold_read({.offset = read->cold_offset, .end = model_.log_end, .size_max = 1});
    if (!started.ok()) return std::nullopt;
    wait_for(*started);
    if (over() || !disk_.has_power()) return std::nullopt;
  }
  if (!had_fault()) violate("cold reads for aborted transactions do not help");
  return std::nullopt;
}

// A reader of committed records sees no record of an aborted transaction, and all others.
void HistoryRun::read_aborted(Log& log, const Operation& operation) {
  const Offset start = model_.log_start + static_cast<int64_t>(operation.a % (model_.log_end - model_.log_start + 1));
  const Offset end = start + static_cast<int64_t>(operation.b % 20);
  const uint64_t changes = changes_;
  std::set<Offset> with_data;
  for (Offset at = start; settings_.compacts && at < end;) {
    const auto read = read_warm(log, {.offset = at, .end = model_.log_end, .size_max = 1 << 20});
    if (!read.has_value() || changes != changes_ || over()) return;
    if (read->records.size == 0) break;
    const std::string bytes = bytes_of(read->records);
    for (BytesView rest = BytesView::of(bytes); !rest.empty();) {
      const auto batch = BatchView::first_of(rest);
      if (!batch.ok()) return;  // check_read() looks for that
      if (batch->record_count() > 0) with_data.insert(batch->base_offset());
      at = batch->next_offset();
      rest = rest.from(batch->size());
    }
  }
  const auto aborted = aborted_warm(log, start, end);
  if (!aborted.has_value() || changes != changes_ || over()) return;
  std::string difference = compare_aborted(
      *aborted, model_, start, end, [&](Offset base) { return !settings_.compacts || with_data.contains(base); });
  if (!difference.empty()) violate(std::move(difference));
}

void HistoryRun::find_time(Log& log, const Operation& operation) {
  if (model_.batches.empty()) return;
  const ModelBatch& near = model_.batches[operation.a % model_.batches.size()];
  const Timestamp timestamp = near.first_timestamp + Duration::from_ms(static_cast<int64_t>(operation.b % 7) - 2);
  const auto started = log.reader.start_offset_for_time(timestamp, model_.log_end);
  if (started.ok()) searches_.push_back({*started, timestamp, changes_ + outcome_.appends});
}

void HistoryRun::check_found(const Search& search, Job& job) {
  const auto& done = finished<OffsetForTime>(job);
  Log* log = ready_log();
  if (log == nullptr || search.changes != changes_ + outcome_.appends || done.error().has_value()) return;
  if (done.damage().has_value()) {
    // A search that opens a segment by its name may get the file that compaction has put there. Its caller repeats it.
    const SegmentSummary& read = done.damaged_segment();
    bool is_current = read.base == log->segments.active().base();
    for (size_t index = 0; index < log->segments.count(); ++index)
      is_current |= log->segments[index].content().checksums().all() == read.chunks;
    if (is_current && !quarantine_allowed_ && !sync_failed_)
      violate("a search by time finds damage: " + *done.damage());
    return;
  }
  const CompactionOracle is_removable(model_, settings_, now());
  const std::string found = done.found().has_value() ? number(done.found()->offset) : "none";
  for (const ModelBatch& batch : model_.batches) {
    for (Offset at = batch.base; at <= batch.last; at = at + 1) {
      const Timestamp stamp = batch.first_timestamp + Duration::from_ms(at - batch.base);
      if (at < model_.log_start || stamp < search.timestamp) continue;
      if (number(at) == found) return;
      const bool marker = batch.ends != ModelBatch::MarkerType::nothing;
      const bool gone = batch.last < model_.compacted_below && settings_.compacts &&
                        (marker ? is_removable(batch) : is_removable(batch, static_cast<size_t>(at - batch.base)));
      if (!gone) {
        return violate("the first record at or after a time is " + number(at) + ", found " + found);
      }
    }
  }
  if (done.found().has_value()) violate("found a record by time at " + found + ", where none is");
}

}  // namespace ottla::log_testing
