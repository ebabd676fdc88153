#include "core/broker/shares/record_acquirer.h"

#include <algorithm>

#include "core/foundation/model/limits/shares.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/model/limits/wire.h"
#include "core/replication/replica/replica.h"

namespace ottla {

Result<Acquisition, ReadStop> RecordAcquirer::acquire(Replica& replica, Offset end, ShareFetchLimits& limits,
                                                      TurnBudget& budget) {
  Acquisition found;
  const Offset first = state_.first_available().value_or(end);
  if (first >= end) return found;
  work_ = 2;
  if (!acquire_unpacked(first, limits, found)) {
    const auto walked = walk(replica, {first, end}, limits, found);
    if (!found.ranges.empty()) {
      choose_bytes(found);
    } else if (!walked.ok()) {
      return Failure(walked.error());
    }
  }
  trim_unpacked();
  if (!found.ranges.empty()) limits.size_left -= found.slice.size + static_cast<int64_t>(found.bytes.size());
  budget.spend(work_);
  return found;
}

// Serves a fetch from the unpacked batch, so a consumer that takes a few records at a time causes no system call until
// that batch is used up.
bool RecordAcquirer::acquire_unpacked(Offset first, ShareFetchLimits& limits, Acquisition& found) {
  if (!unpacked_.has_value() || first < unpacked_header_.base || !limits.demand.is_exact) return false;
  // Records for redelivery may be scattered over many batches, so a fetch for several of them has to walk the log.
  if (limits.demand.count > 1 && first != state_.next()) return false;
  const std::optional<Offset> record = unpacked_->first_record(first);
  if (!record.has_value() || *record + limits.demand.count > unpacked_header_.last + 1) return false;
  const Offset end = *record + limits.demand.count;
  const size_t size = batch_format::kHeaderSize + unpacked_->records(first, end).bytes.size();
  if (static_cast<int64_t>(size) > std::min(limits.size_left, unpacked_header_.size)) return false;
  state_.skip({first, *record});
  found.save = state_.acquire(limits.session, {*record, end}, limits.demand, found.ranges);
  context_.rebuilt.clear();
  append_unpacked(found.ranges);
  found.bytes = context_.rebuilt.view();
  return true;
}

// --- The walk over batch headers

Result<void, ReadStop> RecordAcquirer::walk(Replica& replica, SharePartition::Offsets offsets, ShareFetchLimits& limits,
                                            Acquisition& found) {
  // The read is kept close to the expected size of the records to acquire, because the log checks that all of it is in
  // memory.
  constexpr int64_t kReadSizeMin = 64 * limits::kKiB;
  constexpr int64_t kReadSizeMax = 16 * limits::kMiB;
  const int64_t expected = record_size_ == 0 ? int64_t{limits::kMiB} : 2 * limits.demand.count * record_size_;
  const int64_t size = std::clamp(std::min(expected, limits.size_left), kReadSizeMin, kReadSizeMax);
  OTTLA_TRY(const SliceReader::Slice read, reader_.read(replica, offsets.first, size));
  Log& log = replica.log();
  work_ += 8 + read.records.size / kReadSizeMin;
  state_.skip({offsets.first, std::min(read.first_base, offsets.end)});
  if (read.records.size == 0) return {};
  found.slice = read.records;
  batches_.clear();
  acquired_size_ = 0;
  BatchHeaderIterator headers(*found.slice.file, found.slice.position, found.slice.position + found.slice.size,
                              reader_.may_block());
  Offset from = offsets.first;
  for (size_t count = 0; count < limits::kShareBatchesPerReadMax && from < offsets.end; ++count, ++work_) {
    Header batch;
    const auto more = headers.next(batch);
    if (!more.ok()) return Failure(reader_.on_error(log, more.error()));
    if (!*more) break;
    if (batch.last < from) continue;
    state_.skip({from, std::min(batch.base, offsets.end)});
    if (batch.last >= offsets.end) break;
    OTTLA_TRY(const bool deliverable, is_deliverable(log, read.block.get(), batch, offsets.end));
    if (!deliverable) state_.skip({batch.base, batch.last + 1});
    if (deliverable && !take(batch, limits, found)) break;
    from = state_.first_available(from).value_or(offsets.end);
    // The scan continues after a transactional batch even if the response is full, in order to skip the transaction
    // marker that follows. That marker would otherwise count as lag until the next fetch.
    if (from <= batch.last || (limits.demand.count <= 0 && !batch.attributes.transactional())) break;
  }
  return {};
}

// Acquires the batch's available records. Returns false if the batch does not fit into the response.
bool RecordAcquirer::take(const Header& batch, ShareFetchLimits& limits, Acquisition& found) {
  const int64_t start = batches_.empty() ? batch.position : batches_.front().position;
  if (limits.demand.has_records && batch.position + batch.size - start > limits.size_left) return false;
  const auto count_in_batch = [&] {
    int64_t count = 0;
    for (auto range = found.ranges.rbegin(); range != found.ranges.rend() && range->end > batch.base; ++range) {
      count += range->end - std::max(range->first, batch.base);
    }
    return count;
  };
  const SaveSequence save = state_.acquire(limits.session, {batch.base, batch.last + 1}, limits.demand, found.ranges);
  if (count_in_batch() == 0) return true;
  found.save = save;
  batches_.push_back(batch);
  record_size_ = batch.size / batch.record_count + 1;
  acquired_size_ += batch.size * count_in_batch() / (batch.last - batch.base + 1);
  return true;
}

// All transactions below `end` have committed or aborted, so the cached list of aborted transactions stays correct.
Result<bool, ReadStop> RecordAcquirer::is_deliverable(Log& log, const remote::Block* block, const Header& batch,
                                                      Offset end) {
  constexpr int64_t kOffsetsPerList = 4096;
  if (batch.attributes.control() || batch.record_count <= 0) return false;
  if (!skips_aborted_ || !batch.attributes.transactional()) return true;
  if (block == nullptr && (batch.last < aborted_known_.first || batch.last >= aborted_known_.end)) {
    const SharePartition::Offsets offsets{batch.last, std::min(batch.last + kOffsetsPerList, end)};
    auto list = log.reader.aborted_in(offsets.first, offsets.end);
    if (!list.ok()) return Failure(ReadStop::failed);
    if (list->needs_cold_read) {
      const bool runs = context_.cold_reads.start(log, {.offset = list->cold_offset, .end = end, .size_max = 1});
      return Failure(runs ? ReadStop::cold : ReadStop::failed);
    }
    aborted_ = std::move(list->aborted);
    aborted_known_ = offsets;
  }
  return std::ranges::none_of(block != nullptr ? block->aborted : aborted_, [&](const AbortedTransaction& aborted) {
    return aborted.producer_id == batch.producer && aborted.first_offset <= batch.last &&
           batch.last < aborted.last_offset;
  });
}

// --- The bytes

// A small slice is copied into the response, because a separate system call to send it would cost more.
void RecordAcquirer::choose_bytes(Acquisition& found) {
  found.slice.position = batches_.front().position;
  found.slice.size = batches_.back().position + batches_.back().size - found.slice.position;
  const bool is_sparse = acquired_size_ * 4 < found.slice.size;
  const bool is_small = found.slice.size < int64_t{limits::kSliceSizeMin};
  if ((is_sparse && rebuild(found)) || (is_small && reader_.copy(found.slice, context_.rebuilt).ok())) {
    found.slice = {};
    found.bytes = context_.rebuilt.view();
  }
}

// Builds new batches from only the acquired records. Returns false if that fails or is no smaller than the slice.
bool RecordAcquirer::rebuild(const Acquisition& found) {
  context_.rebuilt.clear();
  size_t total_size = 0;
  for (const Header& batch : batches_) {
    if (total_size > limits::kUnpackedBatchSizeMax) return false;
    if (!unpack(batch, {found.slice.file, batch.position, batch.size})) return false;
    total_size += unpacked_->memory_size();
    append_unpacked(found.ranges);
  }
  return !context_.rebuilt.empty() && static_cast<int64_t>(context_.rebuilt.size()) < found.slice.size;
}

bool RecordAcquirer::unpack(const Header& batch, const FileSlice& bytes) {
  if (unpacked_.has_value() && unpacked_header_.base == batch.base && unpacked_header_.last == batch.last) return true;
  drop_unpacked();
  if (batch.size > int64_t{limits::kUnpackedBatchSizeMax} || batch.base == too_large_) return false;
  BytesBuffer stored;
  if (context_.unpacked_size >= limits::kUnpackedBatchesSizeMax || !reader_.copy(bytes, stored).ok()) return false;
  unpacked_ = UnpackedBatch::of(stored.freeze(), context_.decompression, limits::kUnpackedBatchSizeMax);
  if (!unpacked_.has_value()) {
    too_large_ = batch.base;
    return false;
  }
  unpacked_header_ = batch;
  context_.unpacked_size += unpacked_->memory_size();
  work_ += static_cast<int64_t>(unpacked_->memory_size() / limits::kKiB);
  return true;
}

void RecordAcquirer::append_unpacked(std::span<const UnfinishedRange> ranges) {
  runs_.clear();
  auto range = std::ranges::upper_bound(ranges, unpacked_header_.base, {}, &UnfinishedRange::end);
  for (; range != ranges.end() && range->first <= unpacked_header_.last; ++range) {
    runs_.push_back(unpacked_->records(range->first, range->end));
  }
  unpacked_->append_batch(runs_, context_.rebuilt);
}

// Whole unpacked batches may use half of the node's memory for unpacking. Beyond that, each partition keeps only a
// small window, so that many more partitions fit.
void RecordAcquirer::trim_unpacked() {
  constexpr size_t kWindowSize = 32 * limits::kKiB;
  if (!unpacked_.has_value()) return;
  const Offset first = std::max(state_.first_available().value_or(state_.next()), unpacked_header_.base);
  if (first > unpacked_header_.last) return drop_unpacked();
  if (context_.unpacked_size <= limits::kUnpackedBatchesSizeMax / 2) return;
  if (unpacked_->records(unpacked_header_.base, unpacked_header_.last + 1).bytes.size() <= kWindowSize) return;
  context_.unpacked_size -= unpacked_->memory_size();
  unpacked_header_.base = first;
  unpacked_header_.last = unpacked_->shrink(first, kWindowSize) - 1;
  context_.unpacked_size += unpacked_->memory_size();
}

void RecordAcquirer::drop_unpacked() {
  if (unpacked_.has_value()) context_.unpacked_size -= unpacked_->memory_size();
  unpacked_.reset();
}

}  // namespace ottla
