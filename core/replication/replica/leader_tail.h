// Keeps the newest batches of a leader's log in memory until they are sent to the followers in the ISR, so that they
// need not be read back for each follower. The bytes are the same as in the log's file, and the messages to all
// followers share one copy.
//
// The tails of a node together hold at most Memory::size_max bytes. Batches that do not fit are read from the
// log. An empty tail holds almost no memory.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/model/limits/replicas.h"
#include "core/storage/log/log_types.h"

namespace ottla {

class LeaderTail {
 public:
  // One Memory is shared by every LeaderTail on this node, and must outlive them.
  struct Memory {
    size_t size = 0;
    size_t size_max = limits::kLeaderTailsSizeMax;
  };
  explicit LeaderTail(Memory& all) : all_(all) {}
  ~LeaderTail() { clear(); }
  LeaderTail(const LeaderTail&) = delete;
  LeaderTail& operator=(const LeaderTail&) = delete;

  // Copies the batches that one write has appended.
  void add(std::span<const LeaderAppend> appends, std::span<const AppendedBatch> appended);
  struct Batches {
    Bytes bytes;
    Offset end;
  };
  // Returns the batches from offset `start` on: at most `size_max` bytes, but at least one batch. Returns nothing if
  // the tail has no batch that begins at `start`.
  [[nodiscard]] std::optional<Batches> read(Offset start, size_t size_max) const;
  void drop_below(Offset offset);
  void clear() { drop_below(Offset(INT64_MAX)); }

 private:
  struct Run {
    Offset start;
    Offset end;
    Bytes bytes;
  };

  Memory& all_;
  // The runs of consecutive batches are sorted by offset, and offsets may be missing between two runs.
  std::vector<Run> runs_;
};

}  // namespace ottla
