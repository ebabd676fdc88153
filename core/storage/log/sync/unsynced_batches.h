// The batches of a persisted log that are not durable yet. The journal's copies are made from these. If a sync fails,
// the page cache is not trusted, and they are written again to a new file. They refer to the clients' bytes, and have a
// copy of the patched header. Nothing is allocated once the ring has grown to what gathers during a sync round.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/memory_account.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/record/batch_format.h"

namespace ottla {

struct UnsyncedBatch {
  // The header is as it was written to the file, and the body is the rest of the batch.
  std::array<uint8_t, batch_format::kHeaderSize> header{};
  Bytes body;
  Offset base_offset;
};

class UnsyncedBatches {
 public:
  // The memory account must outlive this object.
  void charge_to(MemoryAccount& account) { memory_.set_parent(&account); }
  void push(const std::array<uint8_t, batch_format::kHeaderSize>& header, Bytes body, Offset base_offset);
  // Drops the batches below `durable_end`.
  void release(Offset durable_end);
  void clear();
  // Drops all batches from memory. Until the log is durable up to `end`, it cannot write them again after a failed
  // sync. Later batches are kept as usual.
  void forget(Offset end) {
    clear();
    missing_end_ = end;
  }
  // Frees the ring's memory if it is empty.
  void shrink() {
    if (count_ > 0) return;
    ring_ = decltype(ring_)();
    first_ = 0;
  }
  // Takes out all batches, in order.
  std::vector<UnsyncedBatch> take();

  // Returns false if a batch between the durable end and the log end is not in memory. That happens when this log
  // exceeds limits::kUnsyncedRetainedMax, or all logs together exceed LogHost::unsynced_size_max.
  [[nodiscard]] bool complete() const { return !missing_end_.has_value(); }
  [[nodiscard]] size_t count() const { return count_; }
  [[nodiscard]] const UnsyncedBatch& operator[](size_t index) const { return ring_[(first_ + index) % ring_.size()]; }
  [[nodiscard]] size_t size() const { return memory_.size(); }

 private:
  std::vector<UnsyncedBatch> ring_;
  size_t first_ = 0;
  size_t count_ = 0;
  MemoryAccount memory_;
  std::optional<Offset> missing_end_;
};

}  // namespace ottla
