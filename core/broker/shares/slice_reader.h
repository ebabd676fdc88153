// Finds the batches at an offset of a log, and starts a cold read if they are not in memory. The log sends a
// notification when that read ends, and the caller then tries again.
#pragma once

#include <optional>

#include "core/broker/partitions/cold_reads.h"
#include "core/storage/log/log.h"
#include "core/storage/remote/reader.h"

namespace ottla {

class Replica;

enum class ReadStop : uint8_t { cold, failed };

class SliceReader {
 public:
  struct Slice : LogRead {
    // If the slice comes from the bucket, this block has its aborted transactions.
    std::shared_ptr<const remote::Block> block{};
  };

  SliceReader(ColdReads& cold_reads, remote::Reader& remote) : cold_reads_(cold_reads), remote_(remote) {}

  // Returns at least one batch, which may lie above the high watermark, or no batch and a `first_base` above `offset`.
  // Either way the log has no record from `offset` up to `first_base`. The offset must be in the log.
  Result<Slice, ReadStop> read(Replica& replica, Offset offset, int64_t size_max);

  // --- For the slice of the latest read()
  [[nodiscard]] bool may_block() const { return request_.may_block; }
  [[nodiscard]] IoResult<> copy(const FileSlice& slice, BytesBuffer& out) const;
  // Handles an error in reading the slice's bytes, and starts a cold read if they were just not in memory.
  ReadStop on_error(Log& log, IoError error);

 private:
  ReadStop start_cold_read(Log& log);

  ColdReads& cold_reads_;
  remote::Reader& remote_;
  ReadRequest request_;
  std::optional<Offset> cold_offset_;
};

}  // namespace ottla
