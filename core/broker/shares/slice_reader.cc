#include "core/broker/shares/slice_reader.h"

#include <algorithm>
#include <utility>

#include "core/broker/partitions/remote_access.h"
#include "core/foundation/model/limits/units.h"
#include "core/replication/replica/replica.h"

namespace ottla {
namespace {

// Returns the base offset of the first non-empty segment that ends after `offset`. Compaction can leave a segment
// without batches.
Offset base_of_next_batches(const Log& log, Offset offset) {
  for (size_t at = 0; at < log.segments.count(); ++at) {
    const Segment& segment = log.segments[at];
    if (!segment.empty() && segment.end() > offset) return segment.base();
  }
  return log.log_end();
}

}  // namespace

Result<SliceReader::Slice, ReadStop> SliceReader::read(Replica& replica, Offset offset, int64_t size_max) {
  Log& log = replica.log();
  if (offset < replica.local_start() && offset >= replica.log_start()) {
    using Outcome = remote::RemoteRead::Outcome;
    request_ = {.offset = offset, .end = log.log_end(), .size_max = size_max};
    remote::RemoteRead found = remote_.read(remote_source(replica), request_);
    if (found.outcome == Outcome::pending) return Failure(ReadStop::cold);
    if (found.read.records.size == 0) return Failure(ReadStop::failed);
    return Slice{std::move(found.read), std::move(found.block)};
  }
  if (cold_offset_ == offset && cold_reads_.pending(log.number(), offset)) return Failure(ReadStop::cold);
  request_ = {.offset = offset,
              .end = log.log_end(),
              .size_max = size_max,
              .may_block = std::exchange(cold_offset_, std::nullopt) == offset,
              .is_kept = true};
  auto found = log.reader.read(request_);
  if (!found.ok()) return Failure(ReadStop::failed);
  if (found->needs_cold_read) return Failure(start_cold_read(log));
  if (found->records.size == 0) {
    found->first_base = base_of_next_batches(log, offset);
    if (found->first_base <= offset) return Failure(ReadStop::failed);
  }
  return Slice{std::move(*found)};
}

// If a cold read has just ended and the bytes are still not there, the disk cannot read them.
ReadStop SliceReader::start_cold_read(Log& log) {
  constexpr int64_t kReadAhead = limits::kMiB;
  request_.size_max = std::max(request_.size_max, kReadAhead);
  if (request_.may_block || !cold_reads_.start(log, request_)) return ReadStop::failed;
  cold_offset_ = request_.offset;
  return ReadStop::cold;
}

IoResult<> SliceReader::copy(const FileSlice& slice, BytesBuffer& out) const {
  out.resize(static_cast<size_t>(slice.size));
  const std::span<uint8_t> bytes(out.data(), out.size());
  if (may_block()) return read_exactly(*slice.file, slice.position, bytes);
  OTTLA_TRY(const size_t size, slice.file->read_cached(slice.position, bytes));
  if (size != bytes.size()) return Failure(IoError(IoError::short_read, IoOperation::read_cached));
  return {};
}

ReadStop SliceReader::on_error(Log& log, IoError error) {
  return error == IoError::would_block ? start_cold_read(log) : ReadStop::failed;
}

}  // namespace ottla
